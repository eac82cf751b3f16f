/**
 * Bounds the work of rewriting one record, so that an odd record becomes a fault before it costs a worker.
 *
 * A plain walk isn't counted, because the limit of payloads bounds it. Steps that cost far more than their bytes are:
 * making a rule, entering a text, and hashing. A thread rewrites one record at a time, so it has one counter.
 *
 * These exceed the bound, while the length of a name and the number of its dots don't count:
 * - a MiB of JSON inside six strings, one within the other;
 * - with 1,000 names under `**`, 90 kB of strings such as `User{id=7}`, each of which is searched for every name;
 * - thousands of names that each combine the paths with wildcards in a new way.
 */
import { TOO_LARGE } from '../../core/record/verdict.js';
import { RewriteFault } from './fault.js';

/**
 * A unit takes about 1 µs, and a slice is killed after 2 s for each MiB of its largest record. A MiB of the smallest JSON
 * texts needs 630,000.
 */
const WORK_PER_MIB = 700_000;

let left = Infinity;

/** Counts from here to `endWork`. A record below a MiB gets as much as one of a MiB. */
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

/** For a check that asks rules about a record. If `look` takes more than a MiB may, it ends and gives undefined. */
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
