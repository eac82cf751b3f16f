/**
 * Splits the benchmarks into parts that each run in one process. A part is either a single-threaded case, or all the
 * cases of the column cache.
 */
import { type Case, type CaseResult, measure } from '../../support/harness.js';
import { columnsPart } from '../macro/column-cases.js';
import { codecCases } from './codec-cases.js';
import { jsonCases } from './json-cases.js';
import { manyCases } from './many-cases.js';

export interface RunOptions {
  /** 1 is the real size. */
  readonly scale: number;
  readonly rounds: number;
  readonly warmups: number;
  /** Only what has this text in its name. */
  readonly only: string;
}

export interface PartResult {
  readonly results: readonly CaseResult[];
  /** What this machine cannot measure, by name and with the reason. */
  readonly leftOut?: readonly string[];
}

export interface Part {
  /** Unique. */
  readonly key: string;
  /** Names of what is in it; `only` is looked for in them. */
  readonly names: readonly string[];
  run(options: RunOptions): Promise<PartResult>;
}

/** All parts at a scale, in the order in which they are reported. */
export function partsAt(scale: number): Part[] {
  return [...casesAt(scale).map(casePart), columnsPart(scale)];
}

/** The cases that run on one thread. */
export function casesAt(scale: number): Case[] {
  const cases = [...jsonCases(scale), ...codecCases(scale), ...manyCases(scale)];
  return cases.map((one) => ({ ...one, isOneThread: true }));
}

function casePart(one: Case): Part {
  return {
    key: `${one.engine}: ${one.name}`,
    names: [one.name],
    async run({ rounds, warmups }) {
      return { results: [await measure(one, rounds, warmups)] };
    },
  };
}
