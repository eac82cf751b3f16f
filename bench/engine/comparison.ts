/** Compares two builds, and works out whether each difference in time exceeds the noise. */
import { spreadOf } from '../support/harness.js';
import type { BenchReport } from './report.js';

type Results = Pick<BenchReport, 'results'>;

/** The results of both builds from one turn. */
export interface Turn {
  readonly a: Results;
  readonly b: Results;
}

export interface Compared {
  /** The case and its engine. */
  readonly key: string;
  /** What B is of A: above 1 is more. */
  readonly change: number;
  /** How far from 1 the change may be by chance: 0.05 is ±5 %. */
  readonly noise: number;
  readonly verdict: 'same' | 'better' | 'worse';
}

/** Compares the time per record of judged sides. It takes two turns to know the noise. */
export function compareTurns(turns: readonly Turn[], band: number): Compared[] {
  return turns[0]!.b.results.flatMap((one): Compared[] => {
    const key = keyOf(one);
    const before = turns.flatMap(({ a }) => medianIn(a, key) ?? []);
    if (before.length < turns.length) return [];
    const after = turns.map(({ b }) => medianIn(b, key)!);
    const change = spreadOf(after.map((value, turn) => value / before[turn]!)).median;
    const noise = Math.max(band, unrest(before), unrest(after));
    return [{ key, change, noise, verdict: verdictOn(change, noise) }];
  });
}

/** One row each, those that differ first. */
export function comparedMarkdown(compared: readonly Compared[], heading: string): string {
  const order = [...compared].sort((a, b) => Number(a.verdict === 'same') - Number(b.verdict === 'same'));
  const percent = (value: number): string => `${(100 * value).toFixed(1)} %`;
  const rows = order.map(({ key, change, noise, verdict }) => {
    const sign = change >= 1 ? '+' : '−';
    return `| ${key} | ${sign}${percent(Math.abs(change - 1))} | ±${percent(noise)} | ${verdict} |`;
  });
  return [`| case | ${heading} | noise | verdict |`, '|---|---|---|---|', ...rows].join('\n');
}

function verdictOn(change: number, noise: number): Compared['verdict'] {
  // The band is symmetric in ratios: twice as fast and half as fast are equally far from the same.
  if (change <= 1 + noise && change >= 1 / (1 + noise)) return 'same';
  return change < 1 ? 'better' : 'worse';
}

function keyOf({ name, engine }: { readonly name: string; readonly engine: string }): string {
  return `${name} (${engine})`;
}

function medianIn({ results }: Results, key: string): number | undefined {
  return results.find((one) => keyOf(one) === key)?.sides[0]!.nsPerRecord.median;
}

/** The median step from one value to the next, as a share: what a thing differs from itself. */
function unrest(values: readonly number[]): number {
  const steps = values
    .slice(1)
    .map((value, index) => Math.max(value, values[index]!) / Math.min(value, values[index]!) - 1);
  return steps.length === 0 ? 0 : spreadOf(steps).median;
}
