/** All functions that a filter can call, in the order in which the console and the docs list them. */
import { BIT_FUNCTIONS } from './bits.js';
import { CONVERSIONS } from './conversions.js';
import type { CelFunction } from './declaration.js';
import { ENCODINGS } from './encodings.js';
import { IP_FUNCTIONS } from './ip-addresses.js';
import { LIST_FUNCTIONS } from './lists.js';
import { OPTIONAL_METHODS } from './optionals.js';
import { RECORD_FUNCTIONS } from './records.js';
import { STRING_FUNCTIONS } from './strings.js';
import { TEXT_FUNCTIONS } from './texts.js';
import { TIME_PARTS } from './time-parts.js';
import { TIME_FUNCTIONS } from './times.js';
import { TYPE } from './type-names.js';
import type { Types } from './value-types.js';

/** The console offers functions in this order, so those that are used most come first. */
const GROUPS = [
  RECORD_FUNCTIONS,
  CONVERSIONS,
  [TYPE],
  TIME_FUNCTIONS,
  TIME_PARTS,
  ENCODINGS,
  TEXT_FUNCTIONS,
  LIST_FUNCTIONS,
  STRING_FUNCTIONS,
  OPTIONAL_METHODS,
  IP_FUNCTIONS,
  BIT_FUNCTIONS,
];

export const FUNCTIONS: ReadonlyMap<string, CelFunction> = new Map(GROUPS.flat().map((one) => [one.name, one]));

/** Returns the function with this name, or undefined for a macro, an operator or an unknown name. */
export function calleeNamed(name: string): Exclude<CelFunction, { isMacro: true }> | undefined {
  const declared = FUNCTIONS.get(name);
  return declared === undefined || 'isMacro' in declared ? undefined : declared;
}

/** True for a function that is no macro, and whose result always has one of these types. */
export function givesOnly(name: string, types: Types): boolean {
  return calleeNamed(name)?.overloads.every(({ gives }) => gives.every((type) => types.includes(type))) ?? false;
}

/** Returns the kind of substring test for `startsWith`, `endsWith` and `contains`; undefined for other names. */
export function textTestOf(name: string): 'prefix' | 'suffix' | 'contains' | undefined {
  return calleeNamed(name)?.textTest;
}
