/** What a feature of the benchmark is, and how its answers are compared. */
import { hash } from 'node:crypto';
import type { Stage } from './stage.js';

export interface Run {
  /** CPU time of all threads. */
  readonly cpuMs: number;
  /** What the job found, as lines. It has nothing that may differ between two runs, such as a duration. */
  readonly answer: string;
}

export interface Job {
  /** Its name in the column of peers. */
  readonly name: string;
  /** True if a process that stays does the work. Such a job is warmed up, and is repeated on the small input. */
  readonly isWarm?: boolean;
  readonly needsDuckdb?: boolean;
  run(stage: Stage, records: number): Promise<Run>;
}

/** Reduces an answer to the part that the peer's answer must share. */
export type Comparison = (answer: string) => string | number;

export interface Feature {
  readonly name: string;
  /** The records of its large input. Without them, the feature has only the small input. */
  readonly records?: number;
  readonly job: Job;
  /** Another tool that does the same work, or a floor: the least that the work could cost. */
  readonly peer: Job;
  /** Absent if the peer answers another question. */
  readonly compare?: Comparison;
  /** True for the features that `--only goals` selects. */
  readonly isGoal?: boolean;
}

const splitLines = (answer: string): string[] => answer.split(/\r?\n/).filter((line) => line !== '');

export const checksumOf = (text: string): string => hash('sha1', text).slice(0, 8);

/** The same lines in any order. */
export const sameLines: Comparison = (answer) => checksumOf(splitLines(answer).sort().join('\n'));
export const sameLineCount: Comparison = (answer) => splitLines(answer).length;
/** For several files, `grep -c` prints a line such as `1.ndjson:7` for each. */
export const sameTotal: Comparison = (answer) =>
  (answer.match(/\d+$/gm) ?? []).reduce((sum, count) => sum + Number(count), 0);
export const sameFirstColumn: Comparison = (answer) => sameLines(answer.replaceAll(/\t.*/g, ''));

export function goals(...features: Feature[]): Feature[] {
  return features.map((feature) => ({ ...feature, isGoal: true }));
}
