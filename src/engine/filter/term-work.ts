/** The work of terms and values, by the rules in `core/limits/expression-limits.ts`. */
import { plainOf, unwrapped, type Value } from '../codec/value.js';
import {
  ENTRY_WORK,
  EXPRESSION_WORK_MAX,
  FILTER_WORK_MAX,
  MEMBER_WORK,
  OBVIOUS_CALL_WORK,
  PATTERN_CALL_WORK,
  PATTERN_SEARCHES_MAX,
  PRINT_WORK,
  TERM_WORK,
} from '../../core/limits/expression-limits.js';
import { isNanos, isNumeric } from './term-values.js';
import type { Term } from './term.js';
import { isContainer, shownAs, textInBytes } from './typed-values.js';

/** The work that a term costs before it is evaluated. */
export function callWork(term: Term): number {
  if (term.term === 'matches_computed') return OBVIOUS_CALL_WORK;
  if (term.term !== 'call') return term.term === 'matches' ? PATTERN_CALL_WORK : 0;
  const { callee, args, overloads } = term;
  const more = (arg: Term, at: number): number =>
    arg.term === 'constant' ? 0 : (overloads[0]!.takes[at]!.computedWork ?? 0);
  return args.reduce((work, arg, at) => work + more(arg, at), callee.cost.work);
}

/** The work of one `matches` on a text of `bytes`, for a pattern that reads at most `subjectBytesMax`. */
export function patternWork(bytes: number, subjectBytesMax: number): number {
  return Math.floor((bytes * (EXPRESSION_WORK_MAX / PATTERN_SEARCHES_MAX)) / subjectBytesMax);
}

/** The size of a result, without what its entries hold. */
export function sizeWork(result: unknown): number {
  const plain = plainOf(result);
  if (typeof plain === 'string' || plain instanceof Uint8Array) return Buffer.byteLength(plain);
  if (plain instanceof Map) return MEMBER_WORK * plain.size;
  return Array.isArray(plain) ? ENTRY_WORK * plain.length : 0;
}

/**
 * The size of a value and of all keys and values in it. It stops adding once no filter could pay, because a schema can
 * repeat a name of 100 KB half a million times.
 */
export function deepWork(whole: Value): number {
  const value = plainOf(whole);
  let work = sizeWork(value);
  if (value instanceof Map) for (const key of value.keys()) work += sizeWork(key);
  if (!isContainer(value)) return work;
  for (const inner of value.values()) {
    if (work > FILTER_WORK_MAX) break;
    work += deepWork(inner);
  }
  return work;
}

/**
 * The work of going through a value as people see it. With `readsBytes`, bytes that hold a text are one value. It stops
 * where `deepWork` does.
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
