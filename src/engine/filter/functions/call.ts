/** Calls a declared CEL function. The reference evaluator always uses this; the fast one if it has no fast body. */
import { plainOf, Typed } from '../../codec/value.js';
import { nanosOf } from '../term-times.js';
import { isNanos } from '../term-values.js';
import { isContainer, meantOf, type TermValue } from '../typed-values.js';
import type { Callee, Overload, Parameter, Result, Signature } from './declaration.js';
import { type Spend, takeSurcharge } from './surcharge.js';

/** One call site of a function in a filter. */
export interface Call {
  readonly callee: Callee;
  /** The callee's overloads that match the number of arguments and the `words`. */
  readonly overloads: readonly Overload[];
  /** Trailing keyword arguments: literals from a fixed set, like "ms" in `timestamp(at, "ms")`. Never evaluated. */
  readonly words: readonly string[];
  /** Set on a call of `json` under the codec `auto`. See `LENIENT_JSON`. */
  readonly isLenientJson?: true;
  /** Set if `overloads` have the further mismatches of `cel_version: 1`. A fast body must have them too. */
  readonly isVersion1?: true;
}

/** Creates a call site. `count` is the number of arguments before the keyword arguments `words`. */
export function createCall(callee: Callee, count: number, words: readonly string[] = []): Call {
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

/** For a call with `count` arguments, returns how many of them come before the keyword arguments. */
export function countBeforeWords(overloads: readonly Signature[], count: number): number {
  const { takes } = overloads.find((one) => one.takes.length === count)!;
  return takes.filter(({ words }) => words === undefined).length;
}

/** Returns the parameter that each overload has at the index `at`. */
export function parametersAt(overloads: readonly Signature[], at: number): Parameter[] {
  return overloads.flatMap(({ takes }) => takes[at] ?? []);
}

/**
 * Runs the first overload that accepts `values`; returns undefined if none does. The values must be `unwrapped`.
 * `spend` charges the work that depends on the values to the record's work budget, and throws if that is used up.
 */
export function applyCall(call: Call, values: readonly TermValue[], spend: Spend): Result | undefined {
  values.forEach((value, at) => spendOnEntries(call, value, at, spend));
  const given = [...values, ...call.words];
  for (const { takes, body, work } of call.overloads) {
    const taken = takes.map(({ read }, at) => read(given[at]!));
    if (taken.includes(undefined)) continue;
    if (taken.some((reading, at) => given[at] instanceof Typed && isBeyondRange(reading))) return undefined;
    takeSurcharge();
    const declared = work?.(...taken) ?? 0;
    spend(declared, Math.floor(declared / 2) + takeSurcharge());
    const result = body(...taken);
    spend(0, takeSurcharge());
    return result;
  }
  return undefined;
}

/** Charges for the entries of a list or map argument, whichever overload runs: the engine has already copied them. */
function spendOnEntries({ overloads }: Call, value: TermValue, at: number, spend: Spend): void {
  const plain = plainOf(value);
  // A decimal or a time may be stored as a list or an object, but a short one.
  if (!isContainer(plain) || meantOf(value) !== undefined) return;
  const reader = parametersAt(overloads, at).find(({ entriesWork }) => entriesWork !== undefined);
  if (reader !== undefined) spend(reader.entriesWork!(plain), reader.entriesCharge!(plain));
}

/** True for a time or duration outside CEL's range. Schema types such as Avro's timestamps can hold such values. */
function isBeyondRange(reading: unknown): boolean {
  return isNanos(reading) && nanosOf(reading.kind, reading.nanos) === undefined;
}
