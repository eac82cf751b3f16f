/**
 * Removes Winnow's commit metadata from an OffsetFetch reply, because a program may parse that metadata or commit it
 * again. There are two kinds: the mark of a deliberate reset to 0, and a *floor*, which records where a group began in
 * a partition for which it has no real commit.
 *
 * A consumer asks for specific partitions, and sees a floor as "no commit". An admin tool asks for all of a group's
 * commits, and sees a floor as a plain commit. Otherwise the partition would be missing from `--all-topics`, and
 * `--to-current` would move it to the log's end. Both see a plain commit if the floor may come from another cluster.
 */
import { FLOOR_PREFIX, floorOf, NO_OFFSET, RESET_MARK } from '../../../connectors/kafka/floor.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import type { ValueOf } from '../../../connectors/kafka/protocol/fields.js';
import { OFFSET_FETCH_FULL } from '../../../connectors/kafka/protocol/group-messages.js';
import { ifReadable } from '../../../connectors/kafka/protocol/message-reader.js';
import type { ViewCall } from '../views/bases.js';

type Reply = ValueOf<typeof OFFSET_FETCH_FULL.reply>;
type Topic = Reply['topics'][number];
type Stored = ReturnType<Topic['partitions']['decode']>[number];

/** A group's partitions with a floor but no real commit. The API version decides whether `name` or `id` is set. */
export interface Floored extends Pick<Topic, 'name' | 'id'> {
  readonly group: string;
  readonly partitions: readonly number[];
  /** True if the client has asked for all of the group's commits. */
  readonly isListed: boolean;
}

/** Returns the offset that the client is told for a stored floor. */
export type ShowsFloor = (stored: Stored) => bigint;

export interface FloorReader {
  /** Returns false if the member must ask again, because its resume offsets aren't stored yet. */
  noteOffsetFetch(call: ViewCall, floored: readonly Floored[]): Promise<boolean>;
  /** Returns one function for each entry of `floored`. */
  showing(call: ViewCall, floored: readonly Floored[]): Promise<ShowsFloor[]>;
}

/**
 * Returns the rewritten reply, or undefined if it has no floor and no reset mark. Without `reader`, a floor is shown as
 * "no commit", and is left out of a list of all commits.
 */
export async function hideFloors(call: ViewCall, body: Buffer, reader?: FloorReader): Promise<Uint8Array | undefined> {
  const { version } = call.request;
  const reply = body.includes(FLOOR_PREFIX) ? ifReadable(() => OFFSET_FETCH_FULL.reply.read(body, version)) : undefined;
  if (reply === undefined) return undefined;
  const request = ifReadable(() => OFFSET_FETCH_FULL.request.read(call.request.body, version));
  const asked = request === undefined ? [] : request.groups.length > 0 ? request.groups : [request];
  const inFull = new Set(asked.filter(({ topics }) => topics === null).map(({ group }) => group));
  const floored = [{ ...reply, group: request?.group ?? '' }, ...reply.groups].flatMap(({ group, topics }) =>
    topics.flatMap((topic) => {
      const partitions = topic.partitions.decode().flatMap((one) => (floorOf(one) === undefined ? [] : one.index));
      return partitions.length === 0 ? [] : { ...topic, topic, group, partitions, isListed: inFull.has(group) };
    }),
  );
  // Only tools ask for several groups at once.
  const mayBeMember = asked.length === 1 && inFull.size === 0;
  if (mayBeMember && (await reader?.noteOffsetFetch(call, floored)) === false) return buildRetryReply(reply, version);
  const showing = await reader?.showing(call, floored);
  const byTopic = new Map(floored.map(({ topic, isListed }, at) => [topic, { isListed, show: showing?.[at] }]));
  const hidden = withCommits(reply, (stored, topic) => {
    if (floorOf(stored) === undefined) return [stored.metadata === RESET_MARK ? { ...stored, metadata: '' } : stored];
    const { isListed, show } = byTopic.get(topic)!;
    return show === undefined && isListed ? [] : [plain(stored, show?.(stored) ?? NO_OFFSET)];
  });
  return OFFSET_FETCH_FULL.reply.write(hidden, version);
}

/** Makes the client retry. Each partition gets the error too: some clients, and versions 0 and 1, see no other. */
function buildRetryReply(reply: Reply, version: number): Uint8Array {
  const error = KAFKA_ERRORS.coordinatorLoading;
  const failed = withCommits(reply, (stored) => [{ ...plain(stored, NO_OFFSET), error }]);
  const groups = failed.groups.map((group) => ({ ...group, error }));
  return OFFSET_FETCH_FULL.reply.write({ ...failed, error, groups }, version);
}

function plain(stored: Stored, offset: bigint): Stored {
  return { ...stored, offset, leaderEpoch: -1, metadata: '' };
}

function withCommits(reply: Reply, change: (stored: Stored, topic: Topic) => Stored[]): Reply {
  const changed = (topic: Topic): Topic[] => {
    const commits = topic.partitions.decode().flatMap((stored) => change(stored, topic));
    return commits.length === 0 ? [] : [{ ...topic, partitions: { decode: () => commits } }];
  };
  const groups = reply.groups.map((group) => ({ ...group, topics: group.topics.flatMap(changed) }));
  return { ...reply, topics: reply.topics.flatMap(changed), groups };
}
