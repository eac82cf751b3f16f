/**
 * Takes stopped Kafka groups back to where they stood at a change of their view, with Winnow's own login.
 * `rewind-plan.ts` chooses the offsets.
 *
 * Invariants:
 * - All groups are checked before the first one moves.
 * - Kafka has no conditional commit, so a group's commits are read last, just before they are replaced.
 * - The same request finishes what a failure has left.
 */
import type { Catalog } from '../catalog/catalog.js';
import { noteDigest } from '../catalog/groups/start-note.js';
import { beginsAtFloor, startsEarlier } from '../catalog/groups/start-rules.js';
import type { KnownOffset, StoredView } from '../catalog/views/view.js';
import { WALL_CLOCK } from '../core/clock.js';
import { asRefusal, Refusal, refuse } from '../core/error-codes.js';
import { listedPartitions } from '../core/partition-list.js';
import type { StoredOffset } from '../kafka/client/group-offsets.js';
import { commitOf, floorOf } from '../kafka/floor.js';
import type { Range } from '../source/remote/remote-log.js';
import type { HistoryEntry } from '../wire/view-history.js';
import type { RewindRequest } from '../wire/view-rewind.js';
import { causeOf, obstaclesToCommit } from './move.js';
import { editKnownOffsets, knownOffsetsOf } from './trail.js';
import { hasPlace } from './plans/copy-plan.js';
import { changeNumbered, haveSameFilter, knowsGroup, type PlannedRewind, planRewind } from './plans/rewind-plan.js';
import type { TopicAdmin } from '../views/topic-admin.js';

/** Changes a group's note, so that a watch which still holds the old commits can't save them. The next one drops it. */
const NO_PARTITION: KnownOffset = { partition: -1, offset: 0 };

export interface Rewinding {
  readonly admin: TopicAdmin;
  readonly catalog: Pick<Catalog, 'history' | 'starts' | 'topicNotes'>;
  readonly view: StoredView;
  readonly history: readonly HistoryEntry[];
  readonly request: RewindRequest;
  readonly author: string | undefined;
  readonly warn: (reason: string, hint: string) => void;
  readonly log: (fields: object) => void;
}

export interface GroupPlan {
  readonly group: string;
  /** These two are by partition. A place is the present commit or floor. */
  readonly partitions: readonly PlannedRewind[];
  readonly places: (number | null)[];
}

export async function rewindGroups(job: Rewinding): Promise<{ plans: GroupPlan[]; obstacles: string[] }> {
  const { admin, view, history, request, warn } = job;
  const { to_change, dry_run } = request;
  if (haveSameFilter(changeNumbered(history, to_change), history.at(-1)!))
    warn(
      'not_undone',
      `The view runs the filter of change ${to_change}. If it is wrong, undo it before consumers start.`,
    );
  const groups = [...new Set(request.groups)];
  const ranges = await rangesOf(job);
  const obstacles: string[] = [];
  for (const group of groups) {
    const { ofMembers, ofRights } = await obstaclesToCommit(admin, { group, topic: view.name });
    for (const obstacle of [...ofMembers, ...ofRights]) obstacles.push(obstacle);
    if (![...(await admin.offsetsOf(group).read(view.name)).values()].some(hasPlace))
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

async function rangesOf({ admin, view }: Rewinding): Promise<Range[]> {
  const { id, partitions } = await admin.offsetLookup().ranges({ topic: view.topic, isCommitted: false }, {});
  if (id !== view.base_id)
    refuse('conflict', `No group was moved. ${view.topic} was created again, so the history's offsets don't fit it.`);
  return partitions.map((range) => {
    if (range instanceof Refusal) throw range;
    return range;
  });
}

async function planOf(job: Rewinding, group: string, ranges: readonly Range[]): Promise<GroupPlan> {
  const { admin, catalog, view, history, request } = job;
  const notes = await catalog.starts.ofGroup(noteDigest(view.stream, group), view.name);
  const floors = new Map(notes.filter(beginsAtFloor).map(({ partition, floor }) => [partition, floor]));
  const isEarliest = startsEarlier(notes);
  const known = await knownOffsetsOf(catalog.topicNotes, { topicId: view.topic_id, group });
  const trails = new Map(known.map((one) => [one.partition, one]));
  const onBase = await admin.offsetsOf(group).read(view.topic);
  const stored = await admin.offsetsOf(group).read(view.name);
  const partitions = ranges.map(({ start: logStart }, partition) => {
    const seen = isEarliest ? 'earliest' : floors.has(partition) ? 'latest' : undefined;
    return planRewind(history, request.to_change, {
      group,
      partition,
      logStart,
      commit: stored.has(partition) ? commitOf(stored.get(partition)!) : undefined,
      policy: request.auto_offset_reset ?? seen,
      firstFloor: floors.get(partition),
      placeOnBase: placeOf(onBase.get(partition)),
      trail: trails.get(partition),
    });
  });
  const fallen = known.map(({ partition }) => partition).filter((partition) => partitions[partition]?.before === 0);
  if (fallen.length > 0)
    job.warn(
      'fell_to_zero',
      `The offset of ${group} fell to 0 in ${listedPartitions(fallen)}, so it gets all matches there. If you restore ` +
        'it as "winnow view show" advises, rewind it again afterwards.',
    );
  return { group, partitions, places: ranges.map((_, partition) => placeOf(stored.get(partition)) ?? null) };
}

function placeOf(stored: StoredOffset | undefined): number | undefined {
  return stored && (commitOf(stored) ?? floorOf(stored));
}

async function write(job: Rewinding, plan: GroupPlan, ranges: readonly Range[]): Promise<void> {
  const { admin, view } = job;
  const { group, partitions } = plan;
  const commits = partitions
    .filter(isMoved)
    .map(({ partition_id: index, offset }) => ({ index, offset: BigInt(offset!), metadata: '' }));
  if (commits.length === 0) return;
  await forgetOffsets(job, plan);
  const errors = await admin.offsetsOf(group).write(view.name, commits);
  const offsets = partitions.map((one) => (isMoved(one) && !errors.has(one.partition_id) ? one.offset! : null));
  if (errors.size < commits.length) {
    job.log({ group, before: plan.places, offsets });
    const noted = await note(job, plan, offsets, ranges).catch(asRefusal);
    if (noted instanceof Refusal)
      job.warn('not_noted', `The group ${group} has moved, but the catalog may not say so. ${noted.problem.detail}`);
  }
  const [error] = errors.values();
  if (error === undefined) return;
  refuse(
    'conflict',
    `The rewind ended at the group ${group}, which didn't move in ${listedPartitions([...errors.keys()])}. Run it ` +
      `again before consumers start. ${await causeOf(error, admin, { group, topic: view.name })}`,
  );
}

async function note(
  job: Rewinding,
  plan: GroupPlan,
  offsets: (number | null)[],
  ranges: readonly Range[],
): Promise<void> {
  const { catalog, view, request, author } = job;
  const { group, partitions, places } = plan;
  await forgetOffsets(job, plan, [NO_PARTITION]);
  const floor_partitions = partitions.flatMap(({ basis }, at) => (basis === 'none' && places[at] !== null ? at : []));
  const snapshot = {
    at_micros: Math.floor(WALL_CLOCK.unixMs() * 1000),
    end_offsets: ranges.map(({ end }) => end),
    groups: [{ group, has_members: false, offsets: places, floor_partitions }],
  };
  await catalog.history.noteRewind(view, {
    author,
    snapshot,
    rewind: { group, to_change: request.to_change, offsets },
  });
}

/** Keeps `offset-watch.ts` from taking a rewind to 0 for a fall. It runs before the commit and after it. */
async function forgetOffsets(
  { catalog: { topicNotes }, view: { topic_id: topicId } }: Rewinding,
  { group, partitions }: GroupPlan,
  more: readonly KnownOffset[] = [],
): Promise<void> {
  const zeros = new Set(partitions.filter((one) => isMoved(one) && one.offset === 0).map((one) => one.partition_id));
  if (zeros.size === 0) return;
  await editKnownOffsets(topicNotes, { topicId, group }, (before) => [
    ...more,
    ...before.filter(({ partition }) => !zeros.has(partition)),
  ]);
}

function isMoved({ offset, before }: PlannedRewind): boolean {
  return offset !== before;
}

function warnOf({ history, request: { to_change, dry_run }, warn }: Rewinding, plan: GroupPlan): void {
  const { group, partitions, places } = plan;
  const where = (test: (one: PlannedRewind) => boolean): string | false =>
    partitions.some(test) && listedPartitions(partitions.filter(test).map((one) => one.partition_id));
  if (!knowsGroup(changeNumbered(history, to_change), group))
    warn(
      'offsets_unknown',
      `The offsets of ${group} at change ${to_change} are unknown, so it goes back to the last known ones, or to the log start.`,
    );
  const unsure = where(({ lacksPolicy }) => lacksPolicy);
  const advice = dry_run ? ' If its consumers began at the end, add --auto-offset-reset latest.' : '';
  if (unsure)
    warn('start_unknown', `The group ${group} had no commit in ${unsure}, so it gets all matches there.${advice}`);
  const unplaced = where(({ partition_id }) => places[partition_id] === null);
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
