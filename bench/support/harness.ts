/**
 * Measures a benchmark case: runs its sides (the things being compared) alternately and reports medians with spread.
 *
 * Shared machines are noisy, so a case's result is the ratio of two sides in the same round. Absolute times are only a
 * guide. If the sides select different records, their checksums differ and the case throws instead of reporting.
 */

import type { EngineName } from '../../src/core/engine.js';
import { clockNanoseconds, threadNanoseconds } from '../../test/support/process-usage.js';

/**
 * One thing to time. `run` does the whole work once and returns a checksum of what it selected, or what works that out
 * once the clock has stopped.
 */
export interface Side {
  readonly name: string;
  /** True for a side that selects nothing and is printed for orientation: its result is not compared. */
  readonly isAside?: boolean;
  /** Nanoseconds that this side is timed by, where its work is done in a process of its own; else as its case says. */
  readonly now?: () => number;
  run(): number | Promise<number | (() => number)>;
}

/** The side that is judged comes first, the one it is measured against second; further ones are printed only. */
export type Sides = readonly [Side, Side, ...Side[]];

/** Which of the two ways to read payloads and headers a case is about. */
export type Engine = EngineName;

export interface Case {
  /** Unique together with `engine`. */
  readonly name: string;
  /** The engine of the judged side. */
  readonly engine: Engine;
  /** Records and bytes that one run passes over, for the per-record and MB/s columns. */
  readonly size: () => { readonly records: number; readonly bytes: number };
  /** Made when the case is measured and not kept, so that a run of few cases builds only theirs. */
  readonly sides: () => Sides | Promise<Sides>;
  /** How the ratio is formed: `speedup` = time of the second ÷ time of the first, `cost` = the inverse. */
  readonly ratio: 'speedup' | 'cost';
  /**
   * True where both sides do all their work on this thread: then its processor time is taken, which a busy machine
   * disturbs least. Else the clock.
   */
  readonly isOneThread?: boolean;
}

export interface Spread {
  readonly median: number;
  readonly min: number;
  readonly max: number;
}

export interface SideResult {
  readonly name: string;
  readonly nsPerRecord: Spread;
  readonly mbPerSecond: number;
}

export interface CaseResult {
  readonly name: string;
  readonly engine: Engine;
  readonly ratio: Spread;
  readonly kind: 'speedup' | 'cost';
  readonly checksum: number | null;
  readonly sides: readonly SideResult[];
}

/** Median with the extremes. `values` is not empty. */
export function spreadOf(values: readonly number[]): Spread {
  const sorted = [...values].sort((a, b) => a - b);
  const median = (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
  return { median, min: sorted[0]!, max: sorted.at(-1)! };
}

/** The value that `share` of the values lie below, such as 0.99. NaN if there are none. */
export function quantileOf(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor(share * values.length)] ?? Number.NaN;
}

/** Order-sensitive 32-bit checksum (FNV-1a over the offsets' low words): equal selections give equal sums. */
export class Checksum {
  #hash = 0x811c9dc5;

  add(offset: number): void {
    this.#hash = Math.imul(this.#hash ^ offset, 0x01000193) >>> 0;
  }

  get value(): number {
    return this.#hash;
  }
}

/** Runs each side once a round, in alternating order. Returns the results by side, and then by round. */
export async function inTurns<One, Result>(
  sides: readonly One[],
  rounds: number,
  run: (side: One, round: number) => Promise<Result>,
): Promise<Result[][]> {
  const turns = sides.map((side) => ({ side, results: [] as Result[] }));
  for (let round = 0; round < rounds; round += 1)
    for (const { side, results } of round % 2 === 0 ? turns : turns.toReversed()) results.push(await run(side, round));
  return turns.map(({ results }) => results);
}

/** Runs one case: `warmups` unmeasured rounds, then `rounds` measured ones in which every side runs once. */
export async function measure(one: Case, rounds: number, warmups: number): Promise<CaseResult> {
  const sides = await one.sides();
  const { records, bytes } = one.size();
  const nowOfCase = one.isOneThread === true ? threadNanoseconds : clockNanoseconds;
  const times: number[][] = sides.map(() => []);
  let checksum: number | null = null;
  for (let round = 0; round < warmups + rounds; round++) {
    for (const [index, side] of sides.entries()) {
      const { now = nowOfCase } = side;
      const from = now();
      const result = await side.run();
      const took = now() - from;
      const sum = typeof result === 'function' ? result() : result;
      if (!side.isAside) {
        checksum ??= sum;
        if (sum !== checksum) throw new Error(`${one.name}: ${side.name} selected other records than ${sides[0].name}`);
      }
      if (round >= warmups) times[index]!.push(took);
    }
  }
  const ratioOf = (first: number, second: number): number =>
    one.ratio === 'speedup' ? second / first : first / second;
  const ratio = spreadOf(times[0]!.map((first, round) => ratioOf(first, times[1]![round]!)));
  const results = sides.map((side, index): SideResult => {
    const nsPerRecord = spreadOf(times[index]!.map((took) => took / records));
    return { name: side.name, nsPerRecord, mbPerSecond: bytes / records / (nsPerRecord.median / 1000) };
  });
  return {
    name: one.name,
    engine: one.engine,
    ratio,
    kind: one.ratio,
    checksum,
    sides: results,
  };
}

/** The results as a Markdown table, one row a case. */
export function toMarkdown(results: readonly CaseResult[]): string {
  const rows = results.map((result) => {
    const sides = result.sides
      .map((side) => `${side.name} ${nanoseconds(side.nsPerRecord.median)} (${side.mbPerSecond.toFixed(0)} MB/s)`)
      .join(' · ');
    const { median, min, max } = result.ratio;
    const ratio = `${median.toFixed(2)}× (${min.toFixed(2)}–${max.toFixed(2)})`;
    return `| ${result.name} | ${result.engine} | ${ratio} | ${sides} | ${result.checksum?.toString(16) ?? '–'} |`;
  });
  return [
    '| case | engine | median ratio (min–max) | sides, median per record | checksum |',
    '|---|---|---|---|---|',
    ...rows,
  ].join('\n');
}

function nanoseconds(value: number): string {
  return value < 100 ? `${value.toFixed(1)} ns` : `${value.toFixed(0)} ns`;
}
