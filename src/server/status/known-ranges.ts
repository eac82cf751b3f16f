/** Remembers the ranges of a broker's topics for one list or scrape, because many groups read the same topic. */
import type { Refusal } from '../../core/error-codes.js';
import type { OffsetLookup, Range, RemoteTopic, TopicRanges } from '../../connectors/remote/remote-log.js';

/** `reached` has a reader's next offset by partition. If one is beyond a cached end, the ranges are fetched again. */
export type KnownRanges = (topic: RemoteTopic, reached: ReadonlyMap<number, number>) => Promise<TopicRanges>;

export function knownRanges(lookup: OffsetLookup): KnownRanges {
  const found = new Map<string, Promise<TopicRanges>>();
  return async (topic, reached) => {
    const key = JSON.stringify([topic.stream, topic.topic, topic.isCommitted]);
    const known = await found.get(key);
    const isOld = (range: Range | Refusal, id: number): boolean => 'end' in range && (reached.get(id) ?? 0) > range.end;
    if (known?.partitions.some(isOld) ?? true) found.set(key, lookup.ranges(topic));
    return found.get(key)!;
  };
}
