/** Computes the work units that CEL expressions charge to a record's budget (`core/limits/expression-limits.ts`). */
import { plainOf, unwrapped, type Value } from '../codec/value.js';
import {
  COMPARE_CHARGE,
  ENTRY_WORK,
  EXPRESSION_WORK_MAX,
  FILTER_WORK_MAX,
  MEMBER_WORK,
  REFERENCE_CALL_WORK,
  PATTERN_CALL_WORK,
  PATTERN_SEARCHES_MAX,
  PRINT_WORK,
  TERM_CHARGE,
  TERM_WORK,
  VISIT_CHARGE_FACTOR,
} from '../../core/limits/expression-limits.js';
import { type Arithmetic, isNanos, isNumeric } from './term-values.js';
import type { Term } from './term.js';
import { isContainer, shownAs, textInBytes } from './typed-values.js';

/** The work that a term costs before it is evaluated. */
export function callWork(term: Term): number {
  if (term.term === 'matches_computed') return REFERENCE_CALL_WORK;
  if (term.term !== 'call') return term.term === 'matches' ? PATTERN_CALL_WORK : 0;
  const { callee, args, overloads } = term;
  const more = (arg: Term, at: number): number =>
    arg.term === 'constant' ? 0 : (overloads[0]!.takes[at]!.computedWork ?? 0);
  return args.reduce((work, arg, at) => work + more(arg, at), callee.cost.work);
}

/** The charge that goes with `callWork`. */
export function callCharge(term: Term): number {
  const cost = term.term === 'call' ? term.callee.cost : undefined;
  return (callWork(term) >> 1) + (cost?.surcharge ?? 0);
}

/** The charge for a term whose result has this `sizeWork`. Most uses of a text read little of it, or read it fast. */
export function resultCharge(size: number): number {
  return TERM_CHARGE + (size >> 2);
}

/** The charge for one value with this `sizeWork`, in a walk through all keys and values of a container. */
export function visitCharge(size: number, hasEntries: boolean): number {
  return hasEntries ? VISIT_CHARGE_FACTOR * size : size > 0 ? COMPARE_CHARGE + (size >> 2) : 0;
}

/** True for the operations that are charged `WIDE_NUMBER_CHARGE` on integers beyond 2^53. */
export function mayBeWide(op: Arithmetic): boolean {
  return op !== 'add' && op !== 'subtract';
}

/** The work of one `matches` on a text of `bytes`, for a pattern that reads at most `subjectBytesMax`. */
export function patternWork(bytes: number, subjectBytesMax: number): number {
  return Math.floor((bytes * (EXPRESSION_WORK_MAX / PATTERN_SEARCHES_MAX)) / subjectBytesMax);
}

/** The work for the size of a result. For a list or map, only the number of entries counts. */
export function sizeWork(result: unknown): number {
  const plain = plainOf(result);
  if (typeof plain === 'string' || plain instanceof Uint8Array) return Buffer.byteLength(plain);
  if (plain instanceof Map) return MEMBER_WORK * plain.size;
  return Array.isArray(plain) ? ENTRY_WORK * plain.length : 0;
}

/**
 * The work for the size of a value, including all nested keys and values. It stops adding above `FILTER_WORK_MAX`,
 * because a schema can repeat a field name of 100 KB half a million times.
 */
export function deepWork(whole: Value, price: typeof visitCharge = (size) => size): number {
  const value = plainOf(whole);
  let work = price(sizeWork(value), isContainer(value));
  if (value instanceof Map) for (const key of value.keys()) work += price(sizeWork(key), false);
  if (!isContainer(value)) return work;
  for (const inner of value.values()) {
    if (work > FILTER_WORK_MAX) break;
    work += deepWork(inner, price);
  }
  return work;
}

/**
 * The work of visiting a value in its display form, as `string()` and `search()` do. With `readsBytes`, bytes that are
 * UTF-8 count as one value instead of a list. Like `deepWork`, it stops above `FILTER_WORK_MAX`.
 */
export function shownWork(whole: Value, printsNumbers: boolean, readsBytes: boolean = false): number {
  const value = shownAs(whole);
  const isSlow = typeof value === 'bigint' ? !Number.isSafeInteger(Number(value)) : isNumeric(value) || isNanos(value);
  let work = TERM_WORK + sizeWork(unwrapped(whole)) + (isSlow && printsNumbers ? PRINT_WORK : 0);
  if (!isContainer(value) || (readsBytes && textInBytes(unwrapped(whole)) !== undefined)) return work;
  for (const inner of value.values()) {
    if (work > FILTER_WORK_MAX) break;
    work += shownWork(inner, printsNumbers, readsBytes);
  }
  return work;
}
