/**
 * Commits offsets for a Kafka group with Winnow's own principal, which no other module does. If Winnow can't commit,
 * the result says why and what to do.
 *
 * Invariant: a move on a view is recorded in the group's trail (its commit history, `trail.ts`) before the request
 * ends, so the background check in `watch.ts` doesn't take the move for an accident.
 */
import type { KnownOffset } from '../../server/catalog/views/view.js';
import { asRefusal, Refusal } from '../../core/error-codes.js';
import { listedPartitions } from '../../api/partition-list.js';
import { shellWord } from '../../core/shell-word.js';
import type { StoredOffset } from '../../connectors/kafka/client/group-offsets.js';
import { commitOf, RESET_MARK } from '../../connectors/kafka/floor.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { groupRight, hasAcls } from '../../connectors/kafka/rights-kind.js';
import { grantOptions } from '../topics/acl-rules.js';
import { askOwnPrincipal } from '../topics/own-principal.js';
import type { TopicAdmin } from '../topics/topic-admin.js';
import type { GroupOnTopic, GroupPositions, Sources } from './read.js';
import { extended, isParked, replaceTrails } from './trail.js';

/**
 * Errors for a non-member's commit to a running group: ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, REBALANCE_IN_PROGRESS.
 */
const MEMBER_ERRORS: readonly number[] = [22, 25, 27];

export interface Move {
  /** The group's positions, read just before the move. */
  readonly from: GroupPositions;
  readonly commits: readonly StoredOffset[];
  /** True if the offsets are copied: the records before them were read on another topic or by another group. */
  readonly isCopy?: boolean;
  /** Appended to the advice "Stop its consumers", such as ", or copy to a new group id". */
  readonly otherWay?: string;
  /**
   * Called with the partitions that moved, even if others failed. If it throws a refusal, that only sets `notNoted`.
   */
  onMoved?(partitions: ReadonlySet<number>): unknown;
}

export interface Moved {
  readonly partitions: ReadonlySet<number>;
  /** `where` lists the partitions that haven't moved. Repeating the move finishes them. */
  readonly failure?: { readonly where: string; readonly cause: string; readonly error: number };
  /** A warning that the offsets were committed, but the catalog may not have recorded the move. */
  readonly notNoted?: string;
}

export async function moveGroup(sources: Sources, move: Move): Promise<Moved> {
  const { admin } = sources;
  const { from, otherWay } = move;
  const commits = move.commits.map((one) => marked(one, from));
  const errors = commits.length === 0 ? new Map() : await admin.offsetsOf(from.group).write(from.topic, commits);
  const written = commits.filter(({ index }) => !errors.has(index));
  const partitions = new Set(written.map(({ index }) => index));
  const noted = written.length > 0 && (await noteMove(sources, move, written, partitions).catch(asRefusal));
  const [error] = errors.values();
  const where = listedPartitions([...errors.keys()]);
  return {
    partitions,
    ...(error !== undefined && { failure: { where, error, cause: await causeOf(error, admin, from, otherWay) } }),
    ...(noted instanceof Refusal && {
      notNoted: `The group ${from.group} has moved, but the catalog may not say so. ${noted.problem.detail}`,
    }),
  };
}

/**
 * Marks a commit of 0 on a view as deliberate, if it replaces a higher commit. Unmarked, it would look like a *fall*:
 * the 0 that a consumer commits when it bypasses Winnow and finds the view empty at the broker.
 */
function marked(commit: StoredOffset, { viewId, at }: GroupPositions): StoredOffset {
  const looksFallen = commitOf(commit) === 0 && !commit.metadata && (at(commit.index).commit ?? 0) > 0;
  return looksFallen && viewId !== undefined ? { ...commit, metadata: RESET_MARK } : commit;
}

async function noteMove(
  { catalog }: Sources,
  move: Move,
  written: readonly StoredOffset[],
  partitions: ReadonlySet<number>,
): Promise<void> {
  const { group, viewId } = move.from;
  await move.onMoved?.(partitions);
  if (catalog === undefined || viewId === undefined) return;
  const trails = new Map(written.map((commit) => [commit.index, trailAfter(commit, move)]));
  await replaceTrails(catalog.topicNotes, viewId, group, trails);
}

function trailAfter(written: StoredOffset, { from, isCopy }: Move): KnownOffset | undefined {
  const [{ index: partition }, offset] = [written, Number(written.offset)];
  const { commit, trail } = from.at(partition);
  if (isCopy && trail === undefined && commit === undefined && offset > 0)
    return { partition, offset, began: offset, isCopied: true };
  const after = extended(trail, partition, { commit: offset, isReset: true, isUnwatched: isCopy });
  // After a deliberate move to 0, forget the previous commit, so that nothing restores it later.
  return after && isParked(after) ? { ...after, offset: 0 } : after;
}

/** Checks for running members and missing permissions, without committing. `otherWay` is as in {@link Move}. */
export async function obstaclesToCommit(
  admin: TopicAdmin,
  to: GroupOnTopic,
  otherWay = '',
): Promise<{ ofMembers: string[]; ofRights: string[] }> {
  const offsets = admin.offsetsOf(to.group);
  const [hasMembers, mayUseGroup, readable] = await Promise.all([
    offsets.hasMembers(),
    offsets.isWritable(),
    admin.readable([to.topic]),
  ]);
  const lacks = { group: mayUseGroup === false, topic: readable.get(to.topic) === false };
  return {
    ofMembers: hasMembers ? [membersText(to, otherWay)] : [],
    ofRights: lacks.group || lacks.topic ? [await rightsText(admin, to, lacks)] : [],
  };
}

async function causeOf(error: number, admin: TopicAdmin, to: GroupOnTopic, otherWay = ''): Promise<string> {
  if (MEMBER_ERRORS.includes(error)) return membersText(to, otherWay);
  const lacks = { group: error === KAFKA_ERRORS.groupForbidden, topic: error === KAFKA_ERRORS.topicForbidden };
  if (lacks.group || lacks.topic) return rightsText(admin, to, lacks);
  if (error === KAFKA_ERRORS.groupNotFound) return `The group ${to.group} is no consumer group. Choose another id.`;
  return `The broker refused the commit with Kafka error ${error}.`;
}

function membersText({ group }: GroupOnTopic, otherWay: string): string {
  return `The group ${group} has members. Stop its consumers${otherWay}. A consumer that was killed stays a member until its session times out.`;
}

/** Names only the missing permissions: on a cluster that is open by default, a first ACL locks the consumers out. */
async function rightsText(
  admin: TopicAdmin,
  { topic, group }: GroupOnTopic,
  lacks: { group: boolean; topic: boolean },
): Promise<string> {
  const { rightsKind } = admin;
  const rights = [
    ...(lacks.group ? [`${groupRight(rightsKind, 'Read')} on the group ${group}`] : []),
    ...(lacks.topic ? [`${admin.right('Read')} on the topic ${topic}`] : []),
  ];
  const fact = `To commit, ${admin.who} needs ${rights.join(' and ')}.`;
  const onGroup = lacks.group ? `--group=${shellWord(group)} ` : '';
  const grant = onGroup + grantOptions((await askOwnPrincipal(admin)).name, ['Read']);
  return hasAcls(rightsKind) ? `${fact} ${admin.advice('acls', lacks.topic ? topic : undefined, grant)}` : fact;
}
