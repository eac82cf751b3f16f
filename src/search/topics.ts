/**
 * Looks up offsets, record counts and sizes for the topic list of a broker or a store (docs/contract/logs.md §7).
 *
 * Invariant: a figure that isn't known is absent, and so is every sum that it is a part of.
 */
import { setMaxListeners } from 'node:events';
import { asRefusal, Refusal } from '../core/error-codes.js';
import { problemFor } from '../server/status/lag-figures.js';
import { OtherViewTopic } from '../server/run/logs/empty-topics.js';
import type { Log, MeasuredTopic } from '../server/run/logs/log.js';
import type { RequestContext } from '../server/run/run-request.js';
import type { Runner } from '../server/run/runner.js';
import type { LogName } from '../engine/scan/plan/query.js';
import type { FoundTopic } from '../engine/source/files/listed-partition.js';
import type { Range, RemoteView } from '../connectors/remote/remote-log.js';
import type { Storage } from '../connectors/remote/storage.js';
import type { TopicEntry, TopicPartition } from '../api/browse/topics.js';

/** How many topics are looked up at once. That hides the round trips, and queues few requests ahead of scans. */
const TOPICS_AT_ONCE = 16;

/** How long a list waits for sizes and settings. It is well below the time after which a page of topics ends. */
const STORAGE_MS_MAX = 3000;

/** For another Winnow's view. The text is short: a list has no room for the advice that reading the topic gives. */
const OTHER_VIEW = {
  is_other_view: true,
  problem: { code: 'invalid_request', detail: 'view of another Winnow' },
} as const;

export interface ListedTopic extends FoundTopic {
  /** Set if the name is to be read as a view. */
  readonly openView?: () => Promise<RemoteView>;
}

/** Returns a topic's entry without figures. */
export function entryOf({ stream, topic, ids, openView }: ListedTopic): TopicEntry {
  return { stream, topic, partition_count: ids.length, ...(openView && { is_view: true }) };
}

/** Yields an entry with figures for each topic, in their order. A broker that is down delays it only once. */
export async function* measureTopics(
  runner: Runner,
  name: LogName,
  topics: readonly ListedTopic[],
  asker: RequestContext,
  signal: AbortSignal,
): AsyncGenerator<TopicEntry> {
  const log = runner.logs.of(name);
  const measure = runner.logs.measure(log, { ...asker, signal });
  const rangesOf = async ({ ids: _ids, openView, ...source }: ListedTopic): Promise<MeasuredTopic> => {
    const place = { ...name, source, view: await openView?.() };
    const own = place.view && runner.logs.measure(runner.logs.of(place), { ...asker, signal });
    return (own ?? measure)(place, { wantsNewest: true });
  };
  const measured = async (found: ListedTopic): Promise<TopicEntry> => {
    if (found.ids.length === 0 && log.listsFaultyTopics !== true) return summed(found, []);
    const topic = await rangesOf(found).catch(asRefusal);
    if (topic instanceof OtherViewTopic) return { ...entryOf(found), ...OTHER_VIEW };
    if (topic instanceof Refusal) return { ...entryOf(found), ...problemFor(topic) };
    const partitions: TopicPartition[] = [];
    for (const id of topic.ids) partitions.push(figuresOf(id, await topic.rangeOf(id).catch(asRefusal)));
    return summed(found, partitions);
  };
  const atOnce = log.isDistant === true ? TOPICS_AT_ONCE : 1;
  let storage: Promise<Storage[]> | undefined;
  for (let at = 0; at < topics.length && !signal.aborted; at += atOnce) {
    storage ??= storageOf(log, topics);
    const [told, ...entries] = await Promise.all([storage, ...topics.slice(at, at + atOnce).map(measured)]);
    yield* entries.map((entry, index) => withStorage(entry, told[at + index]));
  }
}

/** True for a view, and for its empty placeholder topic on the broker. No other listed topic gets `invalid_request`. */
function isViewEntry({ is_view, problem }: TopicEntry): boolean {
  return is_view === true || problem?.code === 'invalid_request';
}

async function storageOf(log: Log, topics: readonly FoundTopic[]): Promise<Storage[]> {
  const until = AbortSignal.timeout(STORAGE_MS_MAX);
  // The request to each broker adds an abort listener.
  setMaxListeners(0, until);
  return log.storage?.(topics, until) ?? [];
}

/**
 * Adds size and retention, except to a view: its placeholder topic's would mislead, and its source topic's may be
 * private.
 */
function withStorage(entry: TopicEntry, storage: Storage | undefined): TopicEntry {
  if (storage === undefined || isViewEntry(entry)) return entry;
  const { isCompacted, retentionMs, retentionBytes, sizeBytes } = storage;
  // Records but no bytes means that they are stored elsewhere, as for a view listed through the Kafka proxy.
  const isElsewhere = sizeBytes === 0 && entry.records !== 0;
  return {
    ...entry,
    ...(isCompacted !== undefined && { is_compacted: isCompacted }),
    ...(retentionMs !== undefined && { retention_ms: retentionMs }),
    ...(retentionBytes !== undefined && { retention_bytes: retentionBytes }),
    ...(sizeBytes !== undefined && !isElsewhere && { size_bytes: sizeBytes }),
  };
}

function figuresOf(partition: number, range: Range | Refusal): TopicPartition {
  if (range instanceof Refusal) return { partition, ...problemFor(range) };
  const { start, end, newestUs = 0n } = range;
  const newest_timestamp = newestUs > Number.MAX_SAFE_INTEGER ? String(newestUs) : Number(newestUs);
  const newest = start < end && newestUs > 0n && { newest_timestamp };
  return { partition, start_offset: start, end_offset: end, records: end - start, ...newest };
}

function summed(found: ListedTopic, partitions: TopicPartition[]): TopicEntry {
  const entry = { ...entryOf(found), partition_count: partitions.length };
  const problem = partitions.find((one) => one.problem !== undefined)?.problem;
  if (problem !== undefined) return { ...entry, problem, partitions };
  const times = partitions.flatMap((one) => one.newest_timestamp ?? []);
  const [newest_timestamp] = times.toSorted((a, b) => Number(b) - Number(a));
  const records = partitions.reduce((sum, one) => sum + one.records!, 0);
  return { ...entry, records, ...(newest_timestamp !== undefined && { newest_timestamp }), partitions };
}
