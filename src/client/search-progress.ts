/** Adds up what the replies of one search have counted (docs/contract/search.md §3). It changes none of its inputs. */
import type { SearchFrame } from '../api/browse/search.js';

/** A search's progress. Totals and counts cover all its requests, but `histogram` only the current request. */
export type SearchProgress = Omit<SearchFrame<'progress'>, 'frame'>;
/** The matches of one interval, one combination of values, or both. */
export type SearchCount = NonNullable<SearchProgress['counts']>[number];
/** The most frequent values at one path of `count_each`. */
export type SearchFieldCounts = NonNullable<SearchProgress['field_counts']>[number];

type Topics = NonNullable<SearchProgress['topics']>;

/** Caps the distinct counts, which a live search could grow for ever. */
const COUNTS_MAX = 100_000;

/** Far more values than a top list shows, so that dropping the rest barely affects the counts that are shown. */
const FIELD_VALUES_MAX = 2000;

/** Adds a progress frame to `before`, the sum of all earlier replies. A frame is cumulative within its own reply. */
export function sumOfProgress(frame: SearchProgress, before: SearchProgress | undefined): SearchProgress {
  if (before === undefined) return frame;
  const { totals, topics, counts, field_counts: fields } = frame;
  const undecoded = (frame.counts_undecoded ?? 0) + (before.counts_undecoded ?? 0);
  return {
    ...frame,
    totals: sumOf(totals, before.totals),
    ...(topics && { topics: sumOfTopics(topics, before.topics) }),
    ...(counts && sumOfCounts(counts, before)),
    ...(undecoded > 0 && { counts_undecoded: undecoded }),
    ...(fields && { field_counts: fields.map((field) => sumOfField(field, before)) }),
  };
}

/** Adds up numbers, also those in nested objects. */
function sumOf<Totals extends object>(totals: Totals, before: Totals | undefined): Totals {
  const sum: Record<string, unknown> = { ...before };
  for (const [name, count] of Object.entries(totals))
    sum[name] = typeof count === 'number' ? count + Number(sum[name] ?? 0) : sumOf(count, sum[name]);
  return sum as Totals;
}

function sumOfTopics(topics: Topics, before: Topics = []): Topics {
  const sums = new Map(before.map((entry) => [entry.topic, entry]));
  for (const entry of topics)
    sums.set(entry.topic, { ...entry, totals: sumOf(entry.totals, sums.get(entry.topic)?.totals) });
  return [...sums.values()];
}

function sumOfCounts(
  counts: SearchCount[],
  before: SearchProgress,
): Pick<SearchProgress, 'counts' | 'counts_approximate'> {
  const all = merged([...(before.counts ?? []), ...counts], (one) => JSON.stringify([one.timestamp, one.values_json]));
  const isApproximate = before.counts_approximate === true || all.length > COUNTS_MAX;
  return {
    counts: all.slice(0, COUNTS_MAX).toSorted((a, b) => startOf(a) - startOf(b)),
    ...(isApproximate && { counts_approximate: true }),
  };
}

/** Matches without a time come last. */
function startOf({ timestamp }: SearchCount): number {
  return timestamp ?? Number.MAX_VALUE;
}

function sumOfField(field: SearchFieldCounts, before: SearchProgress): SearchFieldCounts {
  const earlier = before.field_counts?.find(({ path }) => path === field.path);
  if (earlier === undefined) return field;
  const all = merged([...earlier.values, ...field.values], (one) => one.value_json!);
  const isApproximate = earlier.is_approximate === true || all.length > FIELD_VALUES_MAX;
  return {
    ...field,
    present: earlier.present + field.present,
    values: all.slice(0, FIELD_VALUES_MAX),
    ...(isApproximate && { is_approximate: true }),
  };
}

/** Adds up the entries that have the same key, and puts the most frequent first. */
function merged<Entry extends { count: number }>(entries: readonly Entry[], keyOf: (entry: Entry) => string): Entry[] {
  const sums = new Map<string, Entry>();
  for (const entry of entries) {
    const key = keyOf(entry);
    const known = sums.get(key);
    sums.set(key, known === undefined ? entry : { ...known, count: known.count + entry.count });
  }
  return [...sums]
    .toSorted(([keyA, a], [keyB, b]) => b.count - a.count || (keyA < keyB ? -1 : 1))
    .map(([, sum]) => sum);
}
