/** Applies a declared function to values. Both evaluators do it here, unless the engine has a fast body. */
import { plainOf, Typed } from '../../codec/value.js';
import { nanosOf } from '../term-times.js';
import { isNanos } from '../term-values.js';
import { isContainer, meantOf, type TermValue } from '../typed-values.js';
import type { Callee, Overload, Parameter, Result, Signature } from './declaration.js';

/** A function as one place in a filter calls it. */
export interface Call {
  readonly callee: Callee;
  /** The callee's overloads that fit the number of arguments and the words. */
  readonly overloads: readonly Overload[];
  /** The last arguments, if they choose among words, as "ms" does in `timestamp(at, "ms")`. They are never evaluated. */
  readonly words: readonly string[];
  /** Set on a call of `json` under the codec `auto`. See `LENIENT_JSON`. */
  readonly isLenientJson?: true;
}

/** `count` is the number of the arguments that are not words. */
export function callOf(callee: Callee, count: number, words: readonly string[] = []): Call {
  return { callee, overloads: overloadsFor(callee.overloads, count, words), words };
}

export function overloadsFor<One extends Signature>(
  overloads: readonly One[],
  count: number,
  words: readonly (string | undefined)[],
): One[] {
  const takesWords = ({ takes }: One): boolean =>
    words.every((word, at) => takes[count + at]!.words?.some((known) => known === word));
  return overloads.filter((one) => one.takes.length === count + words.length && takesWords(one));
}

/** Of so many arguments, how many come before the words. */
export function countBeforeWords(overloads: readonly Signature[], count: number): number {
  const { takes } = overloads.find((one) => one.takes.length === count)!;
  return takes.filter(({ words }) => words === undefined).length;
}

/** The parameters that an argument can meet. */
export function parametersAt(overloads: readonly Signature[], at: number): Parameter[] {
  return overloads.flatMap(({ takes }) => takes[at] ?? []);
}

/**
 * Returns the result for these values, which are no wrappers, or undefined if the function doesn't take them. `spend` is
 * given the work that depends on the values, and throws to end the call.
 */
export function resultOf(call: Call, values: readonly TermValue[], spend: (work: number) => void): Result | undefined {
  values.forEach((value, at) => spendOnEntries(call, value, at, spend));
  const given = [...values, ...call.words];
  for (const { takes, body, work } of call.overloads) {
    const taken = takes.map(({ read }, at) => read(given[at]!));
    if (taken.includes(undefined)) continue;
    if (taken.some((reading, at) => given[at] instanceof Typed && isBeyondRange(reading))) return undefined;
    if (work !== undefined) spend(work(...taken));
    return body(...taken);
  }
  return undefined;
}

/** It is spent whichever overload takes the call, because the engine has copied the entries by then. */
function spendOnEntries({ overloads }: Call, value: TermValue, at: number, spend: (work: number) => void): void {
  const plain = plainOf(value);
  // A decimal or a time may be stored as a list or an object, but a short one.
  if (!isContainer(plain) || meantOf(value) !== undefined) return;
  const reader = parametersAt(overloads, at).find(({ entriesWork }) => entriesWork !== undefined);
  if (reader !== undefined) spend(reader.entriesWork!(plain));
}

/** A schema's time or duration may be one that CEL doesn't have. */
function isBeyondRange(reading: unknown): boolean {
  return isNanos(reading) && nanosOf(reading.kind, reading.nanos) === undefined;
}
