/**
 * Measures the topics of a broker or a store (docs/contract/topics.md).
 *
 * Invariant: a figure that isn't known is absent, and so is every sum that it is a part of.
 */
import { asRefusal, Refusal } from '../core/error-codes.js';
import { problemFor } from '../run/groups/kafka-lag.js';
import type { Asker } from '../run/run-request.js';
import type { Runner } from '../run/runner.js';
import { storedRange } from '../run/stored-range.js';
import type { FoundTopic, LogName } from '../run/topic-partitions.js';
import { partsOf, recordsOf } from '../scan/pages/plain-page.js';
import type { Range } from '../source/remote/remote-log.js';
import type { TopicEntry, TopicPartition } from '../wire/browse/topics.js';
import { probeOf } from './ranges.js';

/** The topics that are asked of a broker at once. It hides the round trips without queueing much in front of scans. */
const TOPICS_AT_ONCE = 16;

/** Returns a topic's entry without figures. */
export function entryOf({ stream, topic, ids }: FoundTopic): TopicEntry {
  return { stream, topic, partition_count: ids.length };
}

/** Yields an entry with figures for each topic, in their order. A broker that is down delays it only once. */
export async function* measureTopics(
  runner: Runner,
  log: LogName,
  topics: readonly FoundTopic[],
  asker: Asker,
  signal: AbortSignal,
): AsyncGenerator<TopicEntry> {
  const remote = 'broker' in log ? runner.topics.remoteOf(log.broker) : undefined;
  const lookup = remote?.offsetLookup(signal);
  const measure = async (found: FoundTopic): Promise<TopicEntry> => {
    const { ids, ...source } = found;
    if (lookup !== undefined) {
      const measured = lookup.ranges({ ...source, isCommitted: true }, { wantsNewest: true });
      const asked = { ...asker, remote, topic: source.topic, signal };
      const ranges = await measured.then((all) => runner.emptyTopics.unlessView(all, asked)).catch(asRefusal);
      if (ranges instanceof Refusal) return { ...entryOf(found), ...problemFor(ranges) };
      return summed(
        found,
        ranges.partitions.map((range, id) => figuresOf(id, range, 'end' in range ? range.newestUs : undefined)),
      );
    }
    const partitions: TopicPartition[] = [];
    for (const id of ids) {
      const probe = (reply?: 'headers') => probeOf(runner, { source, ...log }, id, asker, signal, reply);
      const range = await storedRange(probe()).catch(asRefusal);
      const last = await probe('headers')('last').catch(asRefusal);
      const [record] = last instanceof Refusal ? [] : recordsOf(last);
      partitions.push(figuresOf(id, range, record && partsOf(record).timestamp));
    }
    return summed(found, partitions);
  };
  const atOnce = lookup === undefined ? 1 : TOPICS_AT_ONCE;
  for (let at = 0; at < topics.length && !signal.aborted; at += atOnce)
    yield* await Promise.all(topics.slice(at, at + atOnce).map(measure));
}

function figuresOf(partition: number, range: Range | Refusal, newestUs = 0n): TopicPartition {
  if (range instanceof Refusal) return { partition, ...problemFor(range) };
  const { start, end } = range;
  const newest_timestamp = newestUs > Number.MAX_SAFE_INTEGER ? String(newestUs) : Number(newestUs);
  const newest = start < end && newestUs > 0n && { newest_timestamp };
  return { partition, start_offset: start, end_offset: end, records: end - start, ...newest };
}

function summed(found: FoundTopic, partitions: TopicPartition[]): TopicEntry {
  const entry = { ...entryOf(found), partition_count: partitions.length };
  const problem = partitions.find((one) => one.problem !== undefined)?.problem;
  if (problem !== undefined) return { ...entry, problem, partitions };
  const times = partitions.flatMap((one) => one.newest_timestamp ?? []);
  const [newest_timestamp] = times.toSorted((a, b) => Number(b) - Number(a));
  const records = partitions.reduce((sum, one) => sum + one.records!, 0);
  return { ...entry, records, ...(newest_timestamp !== undefined && { newest_timestamp }), partitions };
}
