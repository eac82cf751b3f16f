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
export type AskedPartition = PartitionOf<typeof FETCH.request>;
export type FetchedPartition = PartitionOf<typeof FETCH.reply>;
export type ReplyTopic = Topic<Writable<FetchedPartition>>;
/** A Fetch of the listener's own. What it leaves out has the default. */
export type OwnFetch = Partial<Omit<FetchRequest, 'partitions'>> & {
  readonly partitions: readonly (Partial<AskedPartition> & FetchedPartitionName)[];
};
export type ShareRequest = Flat<typeof SHARE_FETCH.request> & { readonly dropped: readonly FetchedPartitionName[] };
export type AcquiredPartition = PartitionOf<typeof SHARE_FETCH.reply>;
export type AcquiredRange = AcquiredPartition['acquired'][number];
/** A partition to write. One that the broker wasn't asked for has only a name and an error. */
export type Answered<Partition> = Writable<Partition> & FetchedPartitionName;

/** A partition as the client asks for it, with its key, and as the broker is asked. */
export interface PartitionToServe {
  readonly key: string;
  readonly asked: AskedPartition;
  readonly sent: AskedPartition;
}

export function keyOf({ topic, index }: FetchedPartitionName): string {
  return `${index} ${topic}`;
}

/** Returns the answer to each partition. PERF: a broker mostly answers in the order of the request, and that needs no table. */
export function inOrderOf(
  asked: readonly FetchedPartitionName[],
  answers: readonly FetchedPartition[],
): readonly (FetchedPartition | undefined)[] {
  if (asked.every(({ topic, index }, at) => answers[at]?.index === index && answers[at].topic === topic))
    return answers;
  const byKey = new Map(answers.map((answer) => [keyOf(answer), answer]));
  return asked.map((one) => byKey.get(keyOf(one)));
}

/** Throws for the fetch of a replica, which would store a filtered log as if it were whole. */
export function readFetchRequest(body: Buffer, version: number): FetchRequest {
  const request = FETCH.request.read(body, version);
  const replicaId = request.replicaId === CONSUMER_ID ? (request.replica?.replicaId ?? CONSUMER_ID) : request.replicaId;
  if (replicaId !== CONSUMER_ID) throw new BrokenMessage(`a fetch of replica ${replicaId}, which must use the broker`);
  const hasIds = version >= FETCH_TOPIC_IDS_FROM;
  if (request.forgotten.length > 0) flattenForgotten(request.forgotten, hasIds);
  return Object.assign(request, { partitions: flatten(request.topics, hasIds) });
}

/** Asks for no session, and for at most `bytesMax`. The client then lists all its offsets in every request. */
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

/** The offsets of an unasked partition default to −1, so no client believes that it has read it all. */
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

/** `dropped` has the partitions of `forgotten`. */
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

/** Adds `topic` to each partition. A topic may come several times. */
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

/** Keeps the order, because a broker fills a reply in that order. Neighbours of one topic share an entry. */
function topicsOf<One extends FetchedPartitionName>(partitions: readonly One[]): Topic<One>[] {
  const topics: (Topic<One> & { partitions: One[] })[] = [];
  for (const one of partitions) {
    // A version has either the name or the id, and the other isn't written.
    if (topics.at(-1)?.name === one.topic) topics.at(-1)!.partitions.push(one);
    else topics.push({ name: one.topic, id: one.topic, partitions: [one] });
  }
  return topics;
}

/** Topics are the keys of a map in ShareFetch, so each may come only once. */
function byTopic<One extends FetchedPartitionName>(partitions: readonly One[]): One[] {
  return partitions.toSorted((a, b) => Number(a.topic > b.topic) - Number(a.topic < b.topic));
}
