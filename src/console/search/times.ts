/** Adds up the histograms of several replies, and lays them out as bars. */
import type { SearchProgress } from '../../client/client.js';

export type Times = NonNullable<SearchProgress['histogram']>;

/** What fits the chart at 800 pixels. It also bounds what a live search keeps. */
const BARS_MAX = 128;

/** Widths are powers of two, and buckets start at their multiples, so a narrow one lies in exactly one wider one. */
export function sumOfTimes(parts: readonly (Times | undefined)[], leastWidthUs: number = 0): Times | undefined {
  const given = parts.filter((part) => part !== undefined);
  if (given.length === 0) return undefined;
  let width = given.reduce((widest, part) => Math.max(widest, part.width_us), 0);
  while (width < leastWidthUs) width *= 2;
  const sums = new Map<number, Times['buckets'][number]>();
  for (const { timestamp: start, examined, matched } of given.flatMap((part) => part.buckets)) {
    const timestamp = start - (start % width);
    const sum = sums.get(timestamp) ?? { examined: 0, matched: 0 };
    sums.set(timestamp, { timestamp, examined: sum.examined + examined, matched: sum.matched + matched });
  }
  if (sums.size > BARS_MAX) return sumOfTimes(given, width * 2);
  return { width_us: width, buckets: [...sums.values()].toSorted((a, b) => a.timestamp - b.timestamp) };
}

/** Times are in microseconds. */
export interface Chart extends Times {
  readonly from: number;
  readonly to: number;
  /** The time that wasn't read in every partition. */
  readonly unread: readonly [number, number] | undefined;
}

interface Coverage {
  readonly sinceUs: number | undefined;
  readonly untilUs: number | undefined;
  readonly isNewestFirst: boolean;
  /** How far all partitions were read. */
  readonly reached: number | 'end' | 'unknown';
}

/** Where the range has no bound, nobody knows how much time is unread. It then gets this share of the time that was. */
const OPEN_END_SHARE = 0.15;

export function chartOf(
  times: Times | undefined,
  { sinceUs, untilUs, isNewestFirst, reached }: Coverage,
): Chart | undefined {
  const [first, last] = [times?.buckets[0], times?.buckets.at(-1)];
  if (times === undefined || first === undefined || last === undefined) return undefined;
  let from = Math.min(first.timestamp, sinceUs ?? Infinity);
  let to = Math.max(last.timestamp + times.width_us, untilUs ?? 0);
  const bars = sumOfTimes([times], (to - from) / BARS_MAX)!;
  from = Math.min(from, bars.buckets[0]!.timestamp);
  to = Math.max(to, bars.buckets.at(-1)!.timestamp + bars.width_us);
  if (reached === 'end') return { ...bars, from, to, unread: undefined };
  const open = (to - from) * OPEN_END_SHARE;
  if (isNewestFirst && sinceUs === undefined) from -= open;
  if (!isNewestFirst && untilUs === undefined) to += open;
  if (reached === 'unknown') return { ...bars, from, to, unread: [from, to] };
  const edge = Math.min(Math.max(reached, from), to);
  return { ...bars, from, to, unread: isNewestFirst ? [from, edge] : [edge, to] };
}
