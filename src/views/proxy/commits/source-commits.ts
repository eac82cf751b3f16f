/** Finds where a group that has switched to a view left off on the source topic (docs/contract/kafka-progress.md). */
import type { StoredView } from '../../../server/catalog/views/view.js';
import { asRefusal, Refusal } from '../../../core/error-codes.js';
import { REPLY_HELD_MS_MAX } from '../../../core/limits/start-limits.js';
import { describeGroups } from '../../../connectors/kafka/client/group-members.js';
import { nextOffsetOf } from '../../../connectors/kafka/floor.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { tryRequest } from '../../../connectors/remote/retries.js';
import { FORBIDDEN, type FoundCommit, readCommits, Unanswered } from './group-commits.js';
import type { GroupSide } from './group-side.js';

export interface SourceCommits {
  /** By `keyOf` the source topic's partition. */
  readonly commits: ReadonlyMap<string, FoundCommit>;
  /** False if the consumer may read the view beside its source topic. Only the log's start is safe then. */
  readonly isSwitch: boolean;
}

/** `bare` are the view's partitions without a commit. Returns undefined if the group isn't switching. */
export async function findSourceCommits(
  side: GroupSide,
  group: string,
  view: StoredView,
  bare: readonly { readonly index: number }[],
): Promise<SourceCommits | undefined> {
  const commits = await readSourceCommits(side, group, view, bare);
  if (![...commits.values()].some((one) => nextOffsetOf(one, undefined) !== undefined)) return undefined;
  // A consumer that adds the view to its topics asks only about the view, so the subscription decides.
  const [described] = await describeGroups(side.send, [group]);
  const own = side.memberOf(group)?.member;
  const members = described?.members ?? [];
  const member =
    members.find(({ memberId }) => memberId === own) ??
    members.find(({ clientId }) => own === undefined && clientId === side.options.client.clientId);
  if (own === undefined && member === undefined) return { commits, isSwitch: !side.hasAsked(group, view.topic) };
  if (member?.subscribed?.includes(view.topic)) return undefined;
  return { commits, isSwitch: member?.subscribed !== undefined };
}

/** A private view's reader may have lost its right on the source topic, so Winnow's own principal asks first. */
async function readSourceCommits(
  side: GroupSide,
  group: string,
  view: StoredView,
  bare: readonly { readonly index: number }[],
): Promise<Map<string, FoundCommit>> {
  const { keeper } = side.options;
  const partitions = bare.map(({ index }) => ({ topic: view.topic, index }));
  const isForbidden = (found: Map<string, FoundCommit>): boolean =>
    [...found.values()].some(({ error }) => FORBIDDEN.includes(error));
  const askWinnow = (): Promise<Map<string, FoundCommit> | Refusal> =>
    keeper.options.admin
      .offsetsOf(group)
      .atCoordinator((send) => readCommits(send, group, partitions))
      .catch(asRefusal);
  const ofWinnow = view.private ? await tryRequest(AbortSignal.timeout(REPLY_HELD_MS_MAX), askWinnow) : undefined;
  const isAnswered = ofWinnow instanceof Map && !isForbidden(ofWinnow);
  const found = isAnswered ? ofWinnow : await readCommits(side.send, group, partitions);
  if (!isForbidden(found)) {
    if ([...found.values()].every(({ error }) => error === KAFKA_ERRORS.none)) return found;
    throw new Unanswered("its commits on the view's source topic can't be read yet");
  }
  if (!view.private) return new Map();
  if (!(ofWinnow instanceof Map || (ofWinnow instanceof Refusal && ofWinnow.problem.retryable === false)))
    throw new Unanswered("the broker hasn't told Winnow its commits on the view's source topic");
  if (!(await mayBeSwitching(side, group, view))) return new Map();
  const reason = `it waits until the principal in kafka.broker has Describe on the group, because the group may have a commit on the source topic of ${view.name}`;
  keeper.noteMissingAcl({ group, topic: view.name, reason, waits: true });
  throw new Unanswered(reason);
}

/** False for a group that reads the view already, or that didn't exist before its present members joined. */
async function mayBeSwitching(side: GroupSide, group: string, view: StoredView): Promise<boolean> {
  if ([...(await readCommits(side.send, group)).values()].some(({ topic }) => topic === view.name)) return false;
  const [member, [described]] = [side.memberOf(group), await describeGroups(side.send, [group])];
  if (member === undefined) return described?.state !== 'Dead';
  // With KIP-848, the epoch begins at 0 or 1, and rises whenever a member joins or leaves.
  const newest = { classic: 1, consumer: (described?.members.length ?? 0) + 1, streams: Infinity }[member.protocol];
  return member.generation > newest;
}
