/**
 * Reads and writes Fetch and ShareFetch with one flat list of partitions in place of their lists of topics.
 *
 * Invariant: a message names each partition only once, so a partition's key identifies its entry.
 */
import { TOPIC_NAME_CHARS_MAX } from '../../core/limits/fetch-limits.js';
import type { Writable, ValueOf } from '../../connectors/kafka/protocol/fields.js';
import { BrokenMessage } from '../../connectors/kafka/protocol/message-reader.js';
import { CONSUMER_ID, FETCH, FETCH_TOPIC_IDS_FROM, SHARE_FETCH } from '../../connectors/kafka/protocol/messages.js';

/** `topic` is a name, or 32 hex digits in versions that have topic ids. */
export interface FetchedPartitionName {
  readonly topic: string;
  readonly index: number;
}

interface Topic<Partition> {
  readonly name: string;
  readonly id: string;
  readonly partitions: readonly Partition[];
}

type PartitionOf<Of> = ValueOf<Of> extends { topics: readonly Topic<infer One>[] } ? One & FetchedPartitionName : never;
type Flat<Of> = ValueOf<Of> & { readonly partitions: readonly PartitionOf<Of>[] };

export type FetchRequest = Flat<typeof FETCH.request>;
export type RequestedPartition = PartitionOf<typeof FETCH.request>;
export type FetchedPartition = PartitionOf<typeof FETCH.reply>;
export type ReplyTopic = Topic<Writable<FetchedPartition>>;
/** A Fetch that the proxy builds itself. Omitted fields get their default values. */
export type OwnFetch = Partial<Omit<FetchRequest, 'partitions'>> & {
  readonly partitions: readonly (Partial<RequestedPartition> & FetchedPartitionName)[];
};
export type ShareRequest = Flat<typeof SHARE_FETCH.request> & { readonly dropped: readonly FetchedPartitionName[] };
export type AcquiredPartition = PartitionOf<typeof SHARE_FETCH.reply>;
export type AcquiredRange = AcquiredPartition['acquired'][number];
/** A partition in a reply to be written. If the broker wasn't asked for it, it has only a name and an error code. */
export type Answered<Partition> = Writable<Partition> & FetchedPartitionName;

/** A partition as the client requested it (`asked`) and as it is requested from the broker (`sent`). */
export interface PartitionToServe {
  readonly key: string;
  readonly asked: RequestedPartition;
  readonly sent: RequestedPartition;
}

export function keyOf({ topic, index }: FetchedPartitionName): string {
  return `${index} ${topic}`;
}

/**
 * Returns the answer to each partition of `asked`, in that order. PERF: brokers usually answer in the order of the
 * request, and then no Map is built.
 */
export function inOrderOf(
  asked: readonly FetchedPartitionName[],
  answers: readonly FetchedPartition[],
): readonly (FetchedPartition | undefined)[] {
  if (asked.every(({ topic, index }, at) => answers[at]?.index === index && answers[at].topic === topic))
    return answers;
  const byKey = new Map(answers.map((answer) => [keyOf(answer), answer]));
  return asked.map((one) => byKey.get(keyOf(one)));
}

/** Throws for a Fetch from a follower broker, which would store the filtered log as if it were complete. */
export function readFetchRequest(body: Buffer, version: number): FetchRequest {
  const request = FETCH.request.read(body, version);
  const replicaId = request.replicaId === CONSUMER_ID ? (request.replica?.replicaId ?? CONSUMER_ID) : request.replicaId;
  if (replicaId !== CONSUMER_ID) throw new BrokenMessage(`a fetch of replica ${replicaId}, which must use the broker`);
  const hasIds = version >= FETCH_TOPIC_IDS_FROM;
  if (request.forgotten.length > 0) flattenForgotten(request.forgotten, hasIds);
  return Object.assign(request, { partitions: flatten(request.topics, hasIds) });
}

/** Writes a Fetch for at most `bytesMax`, without a fetch session. So the client lists all its offsets each time. */
export function writeFetchRequest(request: OwnFetch, version: number, bytesMax = 2 ** 31 - 1): Uint8Array {
  const { replicaId, waitMs, bytesMin, isCommitted, rack, replica, tags = [], partitions } = request;
  const limit = Math.min(request.bytesMax ?? Infinity, bytesMax);
  return FETCH.request.write(
    { replicaId, waitMs, bytesMin, bytesMax: limit, isCommitted, topics: topicsOf(partitions), rack, replica, tags },
    version,
  );
}

export function readFetchReply(body: Buffer, version: number): Flat<typeof FETCH.reply> {
  const reply = FETCH.reply.read(body, version);
  return Object.assign(reply, { partitions: flatten(reply.topics, version >= FETCH_TOPIC_IDS_FROM) });
}

/** If the broker wasn't asked for a partition, its offsets default to −1, so no client thinks it is at the end. */
export function writeFetchReply(
  { throttleMs, error, topics, endpoints }: Writable<ValueOf<typeof FETCH.reply>>,
  version: number,
): Uint8Array[] {
  const named = topics?.filter(({ partitions }) => partitions?.length);
  return FETCH.reply.parts(
    { throttleMs, error, topics: named, endpoints: endpoints?.length ? endpoints : undefined },
    version,
  );
}

/** `dropped` is the flat list of the partitions in the request's `forgotten` topics. */
export function readShareRequest(body: Buffer, version: number): ShareRequest {
  const request = SHARE_FETCH.request.read(body, version);
  return { ...request, partitions: flatten(request.topics, true), dropped: flattenForgotten(request.forgotten, true) };
}

export function writeShareRequest(
  request: ShareRequest,
  partitions: readonly FetchedPartitionName[],
  dropped: readonly FetchedPartitionName[],
  version: number,
): Uint8Array {
  const forgotten = topicsOf(byTopic(dropped)).map((one) => ({
    ...one,
    partitions: one.partitions.map(({ index }) => index),
  }));
  return SHARE_FETCH.request.write({ ...request, topics: topicsOf(byTopic(partitions)), forgotten }, version);
}

export function readShareReply(body: Buffer, version: number): Flat<typeof SHARE_FETCH.reply> {
  const reply = SHARE_FETCH.reply.read(body, version);
  return { ...reply, partitions: flatten(reply.topics, true) };
}

export function writeShareReply(
  reply: Writable<ValueOf<typeof SHARE_FETCH.reply>>,
  partitions: readonly Answered<AcquiredPartition>[],
  version: number,
): Uint8Array[] {
  return SHARE_FETCH.reply.parts({ ...reply, topics: topicsOf(byTopic(partitions)) }, version);
}

/** Lists the partitions of all topics, and sets `topic` on each. A topic may appear several times. */
function flatten<One extends { readonly index: number }>(
  topics: readonly Topic<One>[],
  hasIds: boolean,
): (One & FetchedPartitionName)[] {
  const all: (One & FetchedPartitionName)[] = [];
  const highest = new Map<string, number>();
  let isAscending = true;
  for (const { name, id, partitions } of topics) {
    if (name.length > TOPIC_NAME_CHARS_MAX) throw new BrokenMessage(`a topic name of ${name.length} characters`);
    const topic = hasIds ? id : name;
    let last = highest.get(topic) ?? -Infinity;
    for (const one of partitions as readonly (One & { topic: string })[]) {
      one.topic = topic;
      all.push(one);
      isAscending &&= one.index > last;
      last = one.index;
    }
    highest.set(topic, last);
  }
  if (!isAscending && hasRepeats(all)) throw new BrokenMessage('a partition that is listed twice');
  return all;
}

function hasRepeats(partitions: readonly FetchedPartitionName[]): boolean {
  const seen = new Map<string, Set<number>>();
  for (const { topic, index } of partitions) {
    let indexes = seen.get(topic);
    if (indexes === undefined) seen.set(topic, (indexes = new Set()));
    if (indexes.size === indexes.add(index).size) return true;
  }
  return false;
}

function flattenForgotten(topics: readonly Topic<number>[], hasIds: boolean): FetchedPartitionName[] {
  return flatten(
    topics.map((one) => ({ ...one, partitions: one.partitions.map((index) => ({ index })) })),
    hasIds,
  );
}

/** Groups adjacent partitions by topic. Keeps their order, because a broker fills its reply in that order. */
function topicsOf<One extends FetchedPartitionName>(partitions: readonly One[]): Topic<One>[] {
  const topics: (Topic<One> & { partitions: One[] })[] = [];
  for (const one of partitions) {
    // Set both fields: each protocol version writes only the name or only the id.
    if (topics.at(-1)?.name === one.topic) topics.at(-1)!.partitions.push(one);
    else topics.push({ name: one.topic, id: one.topic, partitions: [one] });
  }
  return topics;
}

/** Sorts by topic, because topics are the keys of a map in ShareFetch, so each may appear only once. */
function byTopic<One extends FetchedPartitionName>(partitions: readonly One[]): One[] {
  return partitions.toSorted((a, b) => Number(a.topic > b.topic) - Number(a.topic < b.topic));
}
