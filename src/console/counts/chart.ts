/** Lays counts out as bars that start at round times. Times are in milliseconds. It needs no DOM. */
import { sumOf, zoneText } from '../parts/format.js';
import { addTo, type MatchCounts, mostFrequent } from './match-counts.js';

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

const UNITS = [
  { name: 'ms', ms: 1, steps: [1, 2, 5, 10, 20, 50, 100, 200, 500] },
  { name: 's', ms: SECOND, steps: [1, 2, 5, 10, 30] },
  { name: 'min', ms: MINUTE, steps: [1, 2, 5, 10, 15, 30] },
  { name: 'h', ms: HOUR, steps: [1, 2, 3, 6, 12] },
  { name: 'd', ms: DAY, steps: [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000, 50_000] },
];
const STEPS = UNITS.flatMap(({ ms, steps }) => steps.map((step) => step * ms));

/** Intervals to request. Far more than there are bars, because the matches may be a short burst in a long range. */
const INTERVALS_MAX = 1000;

/** The same if the chart is split by a field. That field has up to 64 values, and the service keeps 10,000 counts. */
const SPLIT_INTERVALS_MAX = 150;

/** The latest time that a request can hold as exact microseconds, in the year 2255. A record's time may be later. */
export const TIME_MS_MAX = Math.floor(Number.MAX_SAFE_INTEGER / 1000);

/** More colours can't be told apart. As in counts.css. */
const SERIES_MAX = 6;

/** The least room for a bar and for a time on the axis, in pixels. */
const BAR_WIDTH = 9;
const TICK_WIDTH = 80;

/** If the range is open-ended, the unread time is unknown. It is drawn as this share of the time that was read. */
const OPEN_END_SHARE = 0.15;

export interface ChartFrame {
  readonly sinceMs: number | undefined;
  readonly untilMs: number | undefined;
  readonly isNewestFirst: boolean;
  /** The time up to which all partitions were counted. */
  readonly reached: number | 'end' | 'unknown';
  /** In pixels. */
  readonly width: number;
}

export interface Chart {
  readonly from: number;
  readonly to: number;
  readonly barMs: number;
  /** By its start, each bar's count for each of the series. */
  readonly bars: ReadonlyMap<number, readonly number[]>;
  /** The most frequent values of the split field. The last has no `value`, and stands for all other matches. */
  readonly series: readonly { readonly value?: string; readonly count: number }[];
  /** The round count at the top of the scale. */
  readonly top: number;
  readonly ticks: readonly { readonly time: number; readonly label: string }[];
  /** One UTC offset (`aheadMs`) applies to the whole chart, so that bars stay equally long across a DST change. */
  readonly zone: string;
  readonly aheadMs: number;
  /** The time that wasn't counted in every partition. */
  readonly unread: readonly [number, number] | undefined;
  /** The matches that have no time, or none that can be drawn. */
  readonly timeless: number;
}

/** The intervals in which the service should count the records between two times. */
export function intervalFor(firstMs: number, lastMs: number, isSplit: boolean): number {
  return stepFrom(Math.abs(lastMs - firstMs) / (isSplit ? SPLIT_INTERVALS_MAX : INTERVALS_MAX), 1);
}

export function chartOf(counts: Pick<MatchCounts, 'intervals' | 'everyMs'>, frame: ChartFrame): Chart | undefined {
  const { sinceMs, untilMs, isNewestFirst, reached, width } = frame;
  const timed = counts.intervals.filter(({ startMs }) => startMs > 0 && startMs < TIME_MS_MAX);
  if (timed.length === 0) return undefined;
  let first = timed.reduce((least, { startMs }) => Math.min(least, startMs), sinceMs ?? Infinity);
  let last = timed.reduce((most, { startMs }) => Math.max(most, startMs + counts.everyMs), untilMs ?? 0);
  const open = reached === 'end' ? 0 : (last - first) * OPEN_END_SHARE;
  if (isNewestFirst && sinceMs === undefined) first -= open;
  if (!isNewestFirst && untilMs === undefined) last += open;

  // The service's intervals are aligned to UTC. If they don't align with local time too, the chart stays in UTC.
  const localMs = -new Date(last).getTimezoneOffset() * MINUTE;
  const aheadMs = localMs % counts.everyMs === 0 ? localMs : 0;
  const roundDown = (time: number, step: number): number => Math.floor((time + aheadMs) / step) * step - aheadMs;
  const barMs = stepFrom(((last - first) * BAR_WIDTH) / width, counts.everyMs);
  const [from, to] = [roundDown(first, barMs), roundDown(last - 1, barMs) + barMs];

  const totals = new Map<string, number>();
  for (const { value, count } of timed) if (value !== undefined) addTo(totals, value, count);
  const named = mostFrequent(totals, SERIES_MAX).map(([value, count]) => ({ value, count }));
  const series = [...named, { count: totalOf(timed) - totalOf(named) }];
  const bars = new Map<number, number[]>();
  for (const { startMs, value, count } of timed) {
    const start = roundDown(startMs, barMs);
    const parts = bars.get(start) ?? series.map(() => 0);
    const at = named.findIndex((one) => one.value === value);
    parts[at < 0 ? named.length : at]! += count;
    bars.set(start, parts);
  }

  const tickMs = stepFrom(((to - from) * TICK_WIDTH) / width, barMs);
  const ticks = [];
  for (let time = roundDown(from - 1, tickMs) + tickMs; time < to; time += tickMs)
    ticks.push({ time, label: tickText(time + aheadMs, tickMs) });
  return {
    from,
    to,
    barMs,
    bars,
    series,
    top: roundCountFrom(Array.from(bars.values(), sumOf).reduce((most, sum) => Math.max(most, sum), 0)),
    ticks,
    zone: aheadMs === 0 ? 'UTC' : zoneText(last * 1000),
    aheadMs,
    unread: unreadOf(from, to, frame),
    timeless: totalOf(counts.intervals) - totalOf(timed),
  };
}

/** Such as "5 min". */
export function stepText(stepMs: number): string {
  const { name, ms } = UNITS.findLast((unit) => unit.ms <= stepMs)!;
  return `${stepMs / ms} ${name}`;
}

/** Writes a time in the chart's zone, as exactly as its bars need. */
export function chartTimeText({ aheadMs, barMs }: Chart, time: number): string {
  return clockText(time + aheadMs, barMs);
}

function clockText(shiftedMs: number, stepMs: number): string {
  const length = stepMs < SECOND ? 23 : stepMs < MINUTE ? 19 : 16;
  return new Date(shiftedMs).toISOString().slice(0, length).replace('T', ' ');
}

/** Midnight is named by its day. */
function tickText(shiftedMs: number, stepMs: number): string {
  const [day, clock] = clockText(shiftedMs, stepMs).split(' ');
  return shiftedMs % DAY === 0 ? day! : clock!;
}

function stepFrom(leastMs: number, divisorMs: number): number {
  return STEPS.find((step) => step >= leastMs && step % divisorMs === 0) ?? STEPS.at(-1)!;
}

/** Rounds up to a round, even count, so that the middle of the scale is a whole number too. */
function roundCountFrom(least: number): number {
  const power = 10 ** Math.floor(Math.log10(least));
  return [1, 2, 3, 4, 6, 8, 10].map((digit) => digit * power).find((count) => count >= least && count % 2 === 0)!;
}

function totalOf(parts: readonly { readonly count: number }[]): number {
  return sumOf(parts.map(({ count }) => count));
}

function unreadOf(from: number, to: number, { reached, isNewestFirst }: ChartFrame): Chart['unread'] {
  if (reached === 'end') return undefined;
  if (reached === 'unknown') return [from, to];
  const edge = Math.min(Math.max(reached, from), to);
  return isNewestFirst ? [from, edge] : [edge, to];
}
