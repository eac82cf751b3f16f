/**
 * Chooses the partitions that a search with `key` reads first (docs/contract/search.md §9): those that common Kafka
 * clients hash the key to. It samples the keys at both ends of each partition's range. If a sampled key isn't where one
 * of those clients would put it, the search reads all partitions together.
 *
 * Invariant: the choice only brings the first match sooner. The other partitions are read afterwards.
 */
import { asRefusal } from '../../core/error-codes.js';
import { type KeyEncoding, keyEncodingOf } from '../../core/record/key-encoding.js';
import type { TopicCursors } from '../miss-warnings.js';
import type { InnerSearch, SearchQuery } from '../query.js';
import { usualPartitions } from './partitioners.js';

/** With N partitions, a misplaced key fits one of the three hashes with a chance of 3 in N, so a few keys suffice. */
const SAMPLED_OFFSETS = 16;

/** The time limit for sampling. A broker sends whole batches of up to 1 MiB, and a partial sample is enough. */
const SAMPLE_MS_MAX = 2000;

/** A topic with at most this many offsets per partition is read at once. That is just as fast. */
const FEW_OFFSETS = 64;

interface KeySample {
  readonly encodings: Set<KeyEncoding | undefined>;
  isUsual: boolean;
}

/** Sets each topic's `keyChoice`. It stays unset if the key's encoding fits, and nothing else was found out. */
export async function chooseByKey(
  query: SearchQuery,
  all: readonly TopicCursors[],
  search: InnerSearch,
): Promise<void> {
  const key = Buffer.from(query.key!);
  // Clients disagree about an empty key.
  if (key.length === 0 || query.follow === true) return;
  const samples = await sampleKeys(
    query,
    new Map(all.map(({ topic, cursors }) => [topic.name, cursors.length])),
    search,
  );
  // The matches of postponed partitions come out of order. Among several topics, that would be most matches. And a
  // newest-first search must begin with the newest match, wherever that is. With `latest` there is only one match.
  const mayPostpone = all.length === 1 && (query.order !== 'newest' || query.latest === true);
  for (const { topic, cursors } of all) {
    const sample = samples.get(topic.name);
    if (sample === undefined) continue;
    const [encoding] = sample.encodings;
    const partitions = usualPartitions(key, cursors.length);
    const offsets = cursors.reduce((sum, { progress }) => sum + (progress?.all ?? 0), 0);
    const isWholeTopic = query.log.partitions === undefined && cursors.at(-1)!.partition === cursors.length - 1;
    const savesTime = partitions.length < cursors.length && offsets > FEW_OFFSETS * cursors.length;
    if (!sample.encodings.has(keyEncodingOf(key))) topic.keyChoice = { why: encoding ?? 'plain text' };
    // A view that hides or hashes keys doesn't show the keys by which the producers chose the partitions.
    else if (mayPostpone && isWholeTopic && savesTime && topic.place.view?.hidesFields !== true)
      topic.keyChoice = sample.isUsual ? { partitions, of: cursors.length } : {};
  }
}

/** `counts` has each topic's number of partitions. A topic in which no key was seen has no sample. */
async function sampleKeys(
  query: SearchQuery,
  counts: ReadonlyMap<string, number>,
  search: InnerSearch,
): Promise<Map<string, KeySample>> {
  const samples = new Map<string, KeySample>();
  const takeKeys: SearchQuery['takeKeys'] = (slices, { topic: { name }, partition }) => {
    for (const { bytes, ends } of slices) {
      for (const [at, end] of ends.entries()) {
        const key = Buffer.from(bytes.subarray(ends[at - 1] ?? 0, end));
        if (key.length === 0 || !counts.has(name)) continue;
        const sample = samples.getOrInsertComputed(name, () => ({ encodings: new Set(), isUsual: true }));
        sample.encodings.add(keyEncodingOf(key));
        sample.isUsual &&= usualPartitions(key, counts.get(name)!).includes(partition);
      }
    }
  };
  const { log, topics, filter, schemas, sinceUs, untilUs, offsets, mayRead, checkOwner } = query;
  const range = { log, topics, sinceUs, untilUs, offsets, offsetsEach: SAMPLED_OFFSETS };
  const partitions = [...counts.values()].reduce((sum, count) => sum + count, 0);
  // Only the budget ends the sample of a single file, which has no range.
  const budgets = { examined: FEW_OFFSETS * partitions, deadlineMs: SAMPLE_MS_MAX, leaderWaitMs: 0 };
  const hooks = { takeKeys, ...(mayRead && { mayRead }), ...(checkOwner && { checkOwner }) };
  const read = async (order: 'oldest' | 'newest'): Promise<void> => {
    const events = search({ ...range, ...hooks, filter, schemas, order, budgets, countsOnly: true });
    while ((await events.next()).done !== true);
  };
  // Errors are ignored here, because the main search hits and reports them too.
  await Promise.all([read('oldest').catch(asRefusal), partitions > 1 && read('newest').catch(asRefusal)]);
  return samples;
}
