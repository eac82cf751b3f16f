/**
 * Moves stopped Kafka groups back to where they stood when their view's filter was changed, or to a timestamp, with
 * Winnow's own login. `plans/rewind-plan.ts` chooses the offsets.
 *
 * Invariants:
 * - All groups are checked before the first one moves.
 * - Kafka has no compare-and-set for commits, so a group's commits are read last, just before they are replaced.
 * - Repeating a failed request finishes the rewind.
 */
import type { Catalog } from '../../server/catalog/catalog.js';
import type { StoredView } from '../../server/catalog/views/view.js';
import { WALL_CLOCK } from '../../core/clock.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { tableFormOf } from '../../core/options/filter-options.js';
import type { Remedy } from '../../core/remedy.js';
import { listedPartitions } from '../../api/partition-list.js';
import type { WarningCode } from '../../api/warning-codes.js';
import { haveSameFilter } from '../../api/view-undo.js';
import type { Range } from '../../connectors/remote/remote-log.js';
import type { HistoryEntry } from '../../api/view-history.js';
import type { RewindRequest } from '../../api/view-rewind.js';
import { moveGroup, obstaclesToCommit } from './move.js';
import { changeAt, changeNumbered, type PlannedRewind, planRewind, planRewindToTime } from './plans/rewind-plan.js';
import { type GroupPositions, readPositions, type Sources } from './read.js';
import { knowsGroup } from './timeline.js';

export interface Rewinding extends Sources {
  readonly catalog: Pick<Catalog, 'history' | 'starts' | 'topicNotes'>;
  readonly view: StoredView;
  readonly history: readonly HistoryEntry[];
  readonly request: RewindRequest;
  readonly author: string | undefined;
  readonly warn: (reason: WarningCode, hint: string, remedy?: Remedy) => void;
  readonly log: (fields: object) => void;
}

export interface GroupPlan {
  readonly group: string;
  readonly from: GroupPositions;
  /** Indexed by partition, like `commits`, which are those before the rewind. */
  readonly partitions: readonly PlannedRewind[];
  readonly commits: (number | null)[];
}

const STATUS: Remedy = { cli: '"winnow view show"', console: "the view's page" };
const GO_LESS_FAR: Remedy = { cli: ' To go back less far, use --since.', console: '' };

export async function rewindGroups(job: Rewinding): Promise<{ plans: GroupPlan[]; obstacles: string[] }> {
  const { admin, view, history, request, warn } = job;
  const { since_micros, dry_run } = request;
  const change = targetChange(job);
  const suspects = since_micros === undefined ? [change] : history.slice(history.indexOf(change));
  const remedy = since_micros === undefined ? 'undo' : 'correct';
  if (suspects.every((entry) => haveSameFilter(entry, history.at(-1)!)))
    warn(
      'not_undone',
      `The view runs the filter of change ${change.number}. If it is wrong, ${remedy} it before consumers start.`,
    );
  if (tableFormOf(history.at(-1)!.definition?.beside ?? {}) === 'debezium')
    warn(
      'table_changed',
      "A rewind doesn't delete the rows that only a wrong filter selected. If it selected any, rebuild each reader's " +
        'table instead: stop the reader, empty the table, and reset its group to the earliest offset.',
    );
  const groups = [...new Set(request.groups)];
  const ranges = await rangesOf(job);
  const cut = ranges.flatMap(({ lostBeforeUs }, partition) => (lostBeforeUs === undefined ? [] : partition));
  if (cut.length > 0)
    warn(
      'below_log_start',
      `Retention has deleted all records before that time in ${listedPartitions(cut)}, and perhaps later ones. Their matches are gone.`,
    );
  const obstacles: string[] = [];
  for (const group of groups) {
    const { ofMembers, ofRights } = await obstaclesToCommit(admin, { group, topic: view.name });
    for (const obstacle of [...ofMembers, ...ofRights]) obstacles.push(obstacle);
    if ((await readPositions(job, { group, topic: view.name })).stored.size === 0)
      obstacles.push(`The group ${group} has no offsets on ${view.name}. Check its name, or leave it out.`);
  }
  if (obstacles.length > 0 && !dry_run) refuse('conflict', `No group was moved. ${obstacles.join(' ')}`);
  const plans: GroupPlan[] = [];
  for (const group of groups) {
    const plan = await planOf(job, group, ranges);
    if (!dry_run) await write(job, plan, ranges);
    warnOf(job, plan);
    plans.push(plan);
  }
  return { plans, obstacles };
}

/** The change that the request names, or the change that was in effect at the request's time. */
function targetChange({ history, request: { to_change, since_micros } }: Rewinding): HistoryEntry {
  return to_change === undefined ? changeAt(history, since_micros!) : changeNumbered(history, to_change);
}

/**
 * With `since_micros`, each range starts at its lowest offset with that timestamp or a later one, in whatever order the
 * timestamps are. The lookup includes open transactions, because a group may read uncommitted records.
 */
async function rangesOf({ admin, view, request: { since_micros } }: Rewinding): Promise<Range[]> {
  const wanted = { sinceUs: since_micros, wantsLoss: since_micros !== undefined };
  const { id, partitions } = await admin.offsetLookup().ranges({ topic: view.topic, isCommitted: false }, wanted);
  if (id !== view.base_id)
    refuse('conflict', `No group was moved. ${view.topic} was created again, so the history's offsets don't fit it.`);
  return partitions.map((range) => {
    if (range instanceof Refusal) throw range;
    return range;
  });
}

async function planOf(job: Rewinding, group: string, ranges: readonly Range[]): Promise<GroupPlan> {
  const { view, history, request } = job;
  const onBase = await readPositions(job, { group, topic: view.topic });
  const from = await readPositions(job, { group, topic: view.name, viewId: view.topic_id });
  const partitions = ranges.map(({ start }, partition) => {
    const placeOnBase = onBase.at(partition).commit;
    // A rewind to a time ignores all offsets before `start`, so for its plan the log starts there.
    const facts = { ...from.at(partition), group, partition, logStart: start, placeOnBase };
    return request.to_change === undefined
      ? planRewindToTime(history, start, facts)
      : planRewind(history, request.to_change, facts);
  });
  const fallen = [...from.stored.keys()].filter((partition) => from.at(partition).trail?.hasFallen);
  if (fallen.length > 0)
    job.warn(
      'fell_to_zero',
      `The offset of ${group} fell to 0 in ${listedPartitions(fallen)}, so it gets all matches there. If you restore ` +
        `it as ${STATUS.cli} advises, rewind it again afterwards.`,
      STATUS,
    );
  return {
    group,
    from,
    partitions,
    commits: ranges.map((_, partition) => from.at(partition).commit ?? null),
  };
}

async function write(job: Rewinding, plan: GroupPlan, ranges: readonly Range[]): Promise<void> {
  const { group, from, partitions } = plan;
  const commits = partitions
    .filter(isMoved)
    .map(({ partition_id: index, offset }) => ({ index, offset: BigInt(offset!), metadata: '' }));
  const onMoved = (moved: ReadonlySet<number>): Promise<void> => note(job, plan, moved, ranges);
  const { failure, notNoted } = await moveGroup(job, { from, commits, onMoved });
  if (notNoted !== undefined) job.warn('not_noted', notNoted);
  if (failure === undefined) return;
  refuse(
    'conflict',
    `The rewind ended at the group ${group}, which didn't move in ${failure.where}. Run it again before consumers ` +
      `start. ${failure.cause}`,
  );
}

async function note(
  job: Rewinding,
  { group, partitions, commits }: GroupPlan,
  moved: ReadonlySet<number>,
  ranges: readonly Range[],
): Promise<void> {
  const { catalog, view, request, author, log } = job;
  const since = request.since_micros !== undefined && { since_micros: request.since_micros };
  const offsets = partitions.map(({ partition_id, offset }) => (moved.has(partition_id) ? offset! : null));
  log({ group, before: commits, offsets });
  const snapshot = {
    at_micros: Math.floor(WALL_CLOCK.unixMs() * 1000),
    end_offsets: ranges.map(({ end }) => end),
    groups: [{ group, has_members: false, offsets: commits }],
  };
  await catalog.history.noteRewind(view, {
    author,
    snapshot,
    rewind: { group, to_change: targetChange(job).number, ...since, offsets },
  });
}

function isMoved({ offset, before }: PlannedRewind): boolean {
  return offset !== before;
}

function warnOf({ history, request: { to_change, dry_run }, warn }: Rewinding, plan: GroupPlan): void {
  const { group, partitions } = plan;
  const where = (test: (one: PlannedRewind) => boolean): string | false =>
    partitions.some(test) && listedPartitions(partitions.filter(test).map((one) => one.partition_id));
  if (to_change !== undefined && !knowsGroup(changeNumbered(history, to_change), group))
    warn(
      'offsets_unknown',
      `The offsets of ${group} at change ${to_change} are unknown, so it goes back to the last known ones, or to the log start.`,
    );
  const unsure = where(({ lacksStart }) => lacksStart);
  const advice = dry_run ? GO_LESS_FAR : undefined;
  if (unsure)
    warn(
      'start_unknown',
      `The group ${group} had no commit in ${unsure}, so it gets all matches there.${advice?.cli ?? ''}`,
      advice,
    );
  const unplaced = where(({ before }) => before === undefined);
  if (unplaced)
    warn('no_commit', `The group ${group} has no offset in ${unplaced}, so auto.offset.reset decides there.`);
  const lost = where(({ deleted }) => deleted !== undefined);
  const count = partitions.reduce((sum, { deleted = 0 }) => sum + deleted, 0);
  if (lost)
    warn(
      'below_log_start',
      `Retention has taken ${count} of the offsets that ${group} should read again, in ${lost}. Their matches are gone, and aren't counted.`,
    );
}
