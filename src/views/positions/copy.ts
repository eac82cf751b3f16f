/**
 * Copies a Kafka group's offsets between a view (a filtered virtual topic) and its base (the source topic), with
 * Winnow's own login (docs/contract/views.md "Copying a group's offsets"). `plans/copy-plan.ts` chooses the offsets.
 *
 * A commit *falls* to 0 when a consumer bypasses Winnow's Kafka proxy, because at the broker a view is
 * an empty topic. A group's *trail* is the catalog's record of its earlier commits (`trail.ts`).
 *
 * Invariants:
 * - Everything that can be checked is checked before the one request that writes.
 * - The source offsets never change, and a partition that already has the right offset isn't written. So repeating a
 *   failed request finishes the copy.
 */
import type { StoredView } from '../../server/catalog/views/view.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { listedPartitions } from '../../api/partition-list.js';
import { shellWord } from '../../core/shell-word.js';
import type { WarningCode } from '../../api/warning-codes.js';
import type { Commits } from '../../connectors/kafka/client/requests.js';
import { floorOf, isReset, metadataOf } from '../../connectors/kafka/floor.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { check } from '../topics/empty-topic.js';
import type { TopicAdmin } from '../topics/topic-admin.js';
import { mismatchesOf } from '../topics/view-problems.js';
import { warning } from '../../api/findings.js';
import type { CopiedPartition, CopyOffsetsRequest, OffsetCopy } from '../../api/offset-copy.js';
import type { Warning } from '../../api/warnings.js';
import { moveGroup, obstaclesToCommit } from './move.js';
import { planOffset, type PlannedOffset } from './plans/copy-plan.js';
import { type GroupPositions, readPositions, type Sources } from './read.js';
import { isDeleted } from './trail.js';

const OTHER_WAY = ', or copy to a new group id';

type Side = OffsetCopy['to'];
type Sides = Pick<OffsetCopy, 'from' | 'to'>;
type Planned = PlannedOffset & Pick<CopiedPartition, 'partition_id'> & { readonly fellFrom?: number | undefined };

export interface CopiedView extends Pick<StoredView, 'name' | 'topic'>, Partial<Pick<StoredView, 'topic_id'>> {
  /** Used without a catalog: offsets that the group is known to have reached, to restore commits that fell to 0. */
  readonly reached?: Commits;
}

export function sidesOf(view: Pick<StoredView, 'name' | 'topic'>, request: CopyOffsetsRequest): Sides {
  const { group, to_group = group, to_base } = request;
  const [from, to] = to_base ? [view.name, view.topic] : [view.topic, view.name];
  return { from: { topic: from, group }, to: { topic: to, group: to_group } };
}

/**
 * The caller must have checked both topics, as {@link checkTopics} does. `onWritten` is called with the partitions
 * whose offsets were written, even if other partitions failed.
 */
export async function copyOffsets(
  sources: Sources,
  view: CopiedView,
  request: CopyOffsetsRequest,
  onWritten?: (partitions: readonly CopiedPartition[]) => void,
): Promise<OffsetCopy> {
  const { admin } = sources;
  const { from, to } = sidesOf(view, request);
  const read = (side: Side): Promise<GroupPositions> =>
    readPositions(sources, { ...side, viewId: side.topic === view.name ? view.topic_id : undefined });
  const [source, destination] = await Promise.all([read(from), read(to)]);
  const plan = await planOf(admin, view, source, destination, request);
  const changes = plan.filter(({ offset, before }) => offset !== before);
  const obstacles = [...fallTexts(plan, from, request), ...(await obstaclesTo(admin, { from, to }, changes, request))];
  const sourceRuns = from.group !== to.group && (await admin.offsetsOf(from.group).hasMembers());
  const warnings = warningsOf(plan, { from, to }, request, sourceRuns);
  const reply = { from, to, partitions: plan.map(inReply), warnings, obstacles };
  if (request.dry_run === true) return reply;
  if (obstacles.length > 0) refuse('conflict', `Nothing was copied. ${obstacles.join(' ')}`);
  const { partitions, failure, notNoted } = await moveGroup(sources, {
    from: destination,
    // Copy the commit's metadata too: Kafka Streams, for example, stores its stream time there.
    commits: changes.map(({ partition_id: index, offset, basis }) => ({
      index,
      offset: BigInt(offset!),
      metadata: basis === 'commit' ? metadataOf(source.stored.get(index)!) : '',
    })),
    isCopy: true,
    otherWay: OTHER_WAY,
    onMoved: (moved) => onWritten?.(reply.partitions.filter(({ partition_id }) => moved.has(partition_id))),
  });
  if (notNoted !== undefined) warnings.push(warning('not_noted', notNoted));
  if (failure === undefined) return reply;
  const outcome =
    partitions.size === 0
      ? 'Nothing was copied.'
      : `The copy failed for ${failure.where}. Don't start the consumers before a second run has copied the rest.`;
  return refuse('conflict', `${outcome} ${failure.cause}`);
}

/** Refuses unless both topics are those that the view was created with: offsets don't fit a re-created topic. */
export async function checkTopics(admin: TopicAdmin, view: StoredView, to: Side): Promise<void> {
  const [own, base] = await admin.topics([view.name, view.topic], [view.topic_id, view.base_id]);
  const advice = `Allow it ${admin.right('Describe')} there.`;
  for (const [name, topic] of [
    [view.name, own!],
    [view.topic, base!],
  ] as const)
    if (topic.error === KAFKA_ERRORS.topicForbidden) check(topic, 'describe', name, advice);
  const problems = [...mismatchesOf(admin, { view, own: own!, base: base! })];
  const problem = problems.find(({ code }) => code !== 'topic_too_large');
  if (problem !== undefined) refuse('conflict', `Nothing was copied. ${problem.detail}`);
  if (to.topic === view.name && own!.leaders.length < base!.leaders.length)
    refuse(
      'conflict',
      `Nothing was copied, because the view has fewer partitions than ${view.topic}. Try again in a few seconds. If ` +
        'that lasts, "winnow view show" says what to do.',
    );
}

async function planOf(
  admin: TopicAdmin,
  view: CopiedView,
  source: GroupPositions,
  destination: GroupPositions,
  request: CopyOffsetsRequest,
): Promise<Planned[]> {
  const { group, topic } = source;
  if (source.stored.size === 0)
    refuse('not_found', `The group ${group} has no offsets on ${topic}. Check its name and the direction.`, {
      field: '/group',
    });
  // Use the last stable offset as the log end, so that no consumer skips records, whatever its isolation level.
  const { partitions } = await admin.offsetLookup().ranges({ topic: view.topic, isCommitted: true }, {});
  return partitions.map((range, partition_id) => {
    if (range instanceof Refusal) throw range;
    const fellFrom = fallIn(source, partition_id, view, request);
    const facts = { source: source.at(partition_id), destination: destination.at(partition_id), range, fellFrom };
    return { partition_id, fellFrom, ...planOffset(facts, request.auto_offset_reset) };
  });
}

/**
 * If the partition's commit fell to 0, returns the earlier commit. A deliberate reset to 0 through the proxy counts
 * as a fall only if the request has `if_fallen: 'restore'`.
 */
function fallIn(
  source: GroupPositions,
  partition: number,
  { reached }: CopiedView,
  { if_fallen }: CopyOffsetsRequest,
): number | undefined {
  const { commit, trail } = source.at(partition);
  const stored = source.stored.get(partition)!;
  if (commit !== 0 || floorOf(stored) !== undefined) return undefined;
  if (if_fallen === 'copy' || (trail !== undefined && isDeleted(trail))) return undefined;
  const hasFallen = trail === undefined ? !isReset(stored) : trail.hasFallen;
  const earlier = trail?.offset ?? reached?.get(partition) ?? 0;
  return earlier > 0 && (hasFallen || if_fallen === 'restore') ? earlier : undefined;
}

/**
 * Asks the user to choose `if_fallen` if a commit fell to 0. A deliberate reset at the broker looks the same as a fall,
 * and restoring the earlier commit would then skip records that the user wants to read again.
 */
function fallTexts(plan: readonly Planned[], from: Side, request: CopyOffsetsRequest): string[] {
  const fallen = plan.filter(({ fellFrom }) => fellFrom !== undefined);
  const [first] = fallen;
  if (first === undefined || request.if_fallen !== undefined) return [];
  return [
    `The group's offset on ${from.topic} fell to 0 in ${listed(fallen)}, as when a consumer reads a view at the ` +
      `broker. In partition ${first.partition_id} it had reached ${first.fellFrom}. To go on from the earlier commits, ` +
      'add --if-fallen restore, or "if_fallen" in the request. If it was reset on purpose, add --if-fallen copy.',
  ];
}

/** Lists what prevents the copy. Missing permissions come last, because their message ends in a shell command. */
async function obstaclesTo(
  admin: TopicAdmin,
  { from, to }: Sides,
  changes: readonly Planned[],
  request: CopyOffsetsRequest,
): Promise<string[]> {
  const { ofMembers: obstacles, ofRights } = await obstaclesToCommit(admin, to, OTHER_WAY);
  const replaced = changes.filter(({ before }) => before !== undefined);
  if (replaced.length > 0 && request.overwrite !== true)
    obstacles.push(
      [
        `The group ${to.group} already has other commits on ${to.topic}, in ${listed(replaced)}. A dry run shows them.`,
        ...rewindTexts(replaced, { from, to }, request),
        'To replace the commits, add --overwrite, or "overwrite": true in the request.',
      ].join(' '),
    );
  return [...obstacles, ...ofRights];
}

/** Warns if the copy would move the group backwards, which usually means that the user chose the wrong direction. */
function rewindTexts(plan: readonly Planned[], { from, to }: Sides, request: CopyOffsetsRequest): string[] {
  const rewound = plan.filter(isRewound);
  if (rewound.length === 0) return [];
  const fact = `In ${listed(rewound)} it is further on there than the source, so this copy would repeat records.`;
  if (from.group !== to.group) return [fact];
  const flag = request.to_base === true ? 'leave out --to-base' : 'add --to-base';
  return [fact, `To copy from ${to.topic} to ${from.topic} instead, ${flag}.`];
}

function isRewound({ offset, before }: Planned): boolean {
  return offset !== undefined && before !== undefined && offset < before;
}

/**
 * Says how to start the group at the log start. After a real copy that takes a reset with Kafka's own tool, because a
 * second copy would keep the offset that the first copy committed.
 */
function earliestAdvice(partitions: readonly Planned[], to: Side, request: CopyOffsetsRequest): string {
  if (request.dry_run === true) return 'copy with --auto-offset-reset earliest.';
  const where = `${to.topic}:${partitions.map(({ partition_id }) => partition_id).join()}`;
  return (
    `give kafka-consumer-groups the address of ${request.to_base === true ? 'the broker' : "Winnow's listener"}, and: ` +
    `--group=${shellWord(to.group)} --topic ${shellWord(where)} --reset-offsets --to-earliest --execute`
  );
}

function warningsOf(
  plan: readonly Planned[],
  { from, to }: Sides,
  request: CopyOffsetsRequest,
  sourceRuns: boolean,
): Warning[] {
  const warnings: Warning[] = [];
  const warn = (reason: WarningCode, hint: string): void => void warnings.push(warning(reason, hint));
  const rewound = plan.filter(isRewound);
  if (rewound.length > 0 && request.overwrite === true)
    warn(
      'repeats_records',
      request.dry_run === true
        ? [`The group ${to.group} has commits on ${to.topic}.`, ...rewindTexts(plan, { from, to }, request)].join(' ')
        : `The group ${to.group} was further on in ${listed(rewound)} of ${to.topic}, so it will repeat records. If ` +
            `you meant the other direction (${request.to_base === true ? 'without' : 'with'} --to-base), first ` +
            'restore the offsets under "before" with kafka-consumer-groups --reset-offsets.',
    );
  const unplaced = plan.filter(({ basis }) => basis === 'none');
  if (unplaced.length > 0)
    warn(
      'no_commit',
      `The group has no commit in ${listed(unplaced)}, so auto.offset.reset decides there. With latest, it misses ` +
        'all that arrives before it starts. A copy with --auto-offset-reset latest keeps what arrives after that ' +
        'copy, but skips what has arrived since the consumers stopped. One with earliest gets those records too, ' +
        'with all older ones.',
    );
  const ended = plan.filter(({ basis, offset }) => basis === 'log_end' && offset !== 0);
  if (ended.length > 0)
    warn(
      'at_log_end',
      `The group has no commit in ${listed(ended)}, so it goes on at the log end. That skips any records that have ` +
        `arrived there since its consumers stopped. To get them, with all older ones, ${earliestAdvice(ended, to, request)}`,
    );
  const raised = plan.filter(({ isRaised }) => isRaised);
  if (raised.length > 0)
    warn(
      'below_log_start',
      `The log no longer has the group's offset in ${listed(raised)}, so it goes on at the oldest record. Any ` +
        'records that it had yet to read before that are deleted.',
    );
  if (sourceRuns)
    warn(
      'source_runs',
      `The group ${from.group} still has members. Both groups get the records from these offsets on.`,
    );
  return warnings;
}

function inReply({ isRaised: _isRaised, fellFrom: _fellFrom, ...partition }: Planned): CopiedPartition {
  return partition;
}

function listed(partitions: readonly Planned[]): string {
  return listedPartitions(partitions.map(({ partition_id }) => partition_id));
}
