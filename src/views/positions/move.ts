/**
 * The only place where Winnow's own principal commits for a Kafka group. It also says why it can't, and what to do.
 *
 * Invariant: a view's trails have each move before the request ends, so the watch takes none for an accident.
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

/** What a tool's commit gets from a group with members: ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, REBALANCE_IN_PROGRESS. */
const MEMBER_ERRORS: readonly number[] = [22, 25, 27];

export interface Move {
  /** As read just before. */
  readonly from: GroupPositions;
  readonly commits: readonly StoredOffset[];
  /** True if the group has passed the offsets up to its new commits somewhere else. */
  readonly isCopy?: boolean;
  /** Goes on from "Stop its consumers". */
  readonly otherWay?: string;
  /** Hears of the partitions that have moved, even if others then fail. A refusal from it only gives `notNoted`. */
  onMoved?(partitions: ReadonlySet<number>): unknown;
}

export interface Moved {
  readonly partitions: ReadonlySet<number>;
  /** `where` lists the partitions that haven't moved. The same move finishes them. */
  readonly failure?: { readonly where: string; readonly cause: string; readonly error: number };
  /** Says that the catalog may lack the move. */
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

/** Only a 0 that replaces a higher commit can be taken for a fall. */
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
  // Nothing may restore the commit that a move to 0 has replaced.
  return after && isParked(after) ? { ...after, offset: 0 } : after;
}

/** Finds what shows without a commit. `otherWay` goes on from "Stop its consumers". */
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

/** Names only what is missing: on a cluster that is open by default, a first ACL would lock the consumers out. */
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
