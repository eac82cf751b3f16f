/**
 * Limits the CPU work of rewriting one record, so that a pathological record fails before its worker is killed.
 *
 * Plain parsing isn't counted, because the payload size limit bounds it. Only steps that cost far more than their bytes
 * are counted: creating a rule, parsing JSON inside a string, and hashing. A thread rewrites one record at a time, so
 * one counter is enough.
 *
 * The length of a field name and the number of its dots don't count. Examples that exceed the limit:
 * - a MiB of JSON inside six strings, one within the other;
 * - with 1,000 names under `**`, 90 kB of strings such as `User{id=7}`, each of which is searched for every name;
 * - thousands of names that each combine the paths with wildcards in a new way.
 */
import { TOO_LARGE } from '../../core/record/verdict.js';
import { RewriteFault } from './fault.js';

/**
 * A unit takes about 1 µs, and a worker's task (a slice of a scan) is killed after 2 s for each MiB of its largest
 * record. A MiB of the smallest strings with JSON in them needs 630,000 units.
 */
const WORK_PER_MIB = 700_000;

let left = Infinity;

/** Sets the budget for one record, until `endWork`. A record smaller than 1 MiB gets the budget of 1 MiB. */
export function beginWork(recordBytes: number): void {
  left = WORK_PER_MIB * Math.max(1, recordBytes / 2 ** 20);
}

export function endWork(): void {
  left = Infinity;
}

/** Throws the fault `too_large` if the record has used up its work. */
export function spend(units: number): void {
  left -= units;
  if (left < 0) throw new RewriteFault(TOO_LARGE, 'hiding its fields takes too much work; use fewer or narrower paths');
}

/**
 * Runs `look`, a check that queries field rules, with the budget of 1 MiB. Returns undefined if the budget runs out.
 */
export function withinWork<Result>(look: () => Result): Result | undefined {
  beginWork(0);
  try {
    return look();
  } catch (thrown) {
    if (left >= 0) throw thrown;
    return undefined;
  } finally {
    endWork();
  }
}
