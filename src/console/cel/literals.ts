/** The kinds of value that a condition can hold, and how each is written in CEL. Digits stay text throughout. */
import { tryParseJson } from '../../core/json/is-json.js';

export interface Kind {
  readonly name: string;
  /** The types of `POST /v1/fields` that it fits. */
  readonly types: readonly string[];
  /** What to type. */
  readonly hint: string;
  /** For numbers: what to type in place of a number that is too long. */
  readonly limit?: string;
  /** Returns undefined if what was typed is no such value. */
  readonly write: (typed: string) => string | undefined;
  /** The reverse of `write`. It may return anything for a literal of another kind. */
  readonly read: (literal: string) => string;
}

/** A double holds every number of this many digits. */
export const DOUBLE_DIGITS = 15;
/** Its groups are the sign with the whole part, the fraction with its point, and the exponent. */
const NUMBER_SYNTAX = /^(?=-?\.?\d)(-?\d*)(\.\d+)?(e[+-]?\d{1,3})?$/i;
const RFC_3339 = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:\.\d{1,9})?(?:Z|[+-]\d\d:\d\d)$/;

const asWritten = (literal: string): string => literal;

function call(name: string, pattern: RegExp): Pick<Kind, 'write' | 'read'> {
  return {
    write: (typed) => (pattern.test(typed.trim()) ? `${name}("${typed.trim()}")` : undefined),
    read: (literal) => literal.slice(name.length + 2, -2),
  };
}

export const TEXT: Kind = {
  name: 'text',
  types: ['string', 'enum'],
  hint: 'a string',
  // An input can't hold a line break.
  write: (typed) => (typed === '' || /[\n\r]/.test(typed) ? undefined : JSON.stringify(typed)),
  read(literal) {
    return literal.startsWith('"') ? ((tryParseJson(literal) as string | undefined) ?? '') : '';
  },
};
export const NUMBER: Kind = {
  name: 'number',
  types: ['int', 'double'],
  hint: 'a number such as 1000 or -0.5, without a comma, space or unit',
  limit: `an integer of 64 bits, or a number of up to ${DOUBLE_DIGITS} digits`,
  write: numberLiteral,
  read: asWritten,
};
export const DECIMAL: Kind = {
  ...NUMBER,
  name: 'decimal',
  types: ['decimal'],
  limit: 'a number with up to 18 digits on each side of the point',
};
export const BOOL: Kind = {
  name: 'true or false',
  types: ['bool'],
  hint: 'true or false',
  write: (typed) => (typed === 'true' || typed === 'false' ? typed : undefined),
  read: asWritten,
};
export const TIME: Kind = {
  name: 'time',
  types: ['timestamp'],
  hint: 'a time such as 2026-01-31T08:00:00Z',
  ...call('timestamp', RFC_3339),
};
/** A time in a string field. JSON has no time type, so the condition wraps the field in `timestamp()`. */
export const TIME_IN_TEXT: Kind = { ...TIME, name: 'time in a string', types: [] };
export const DURATION: Kind = {
  name: 'duration',
  types: ['duration'],
  hint: 'a duration such as 1m30s',
  ...call('duration', /^-?(?:\d+(?:\.\d+)?(?:h|[mun]?s|m))+$/),
};
export const BYTES: Kind = {
  name: 'bytes',
  types: ['bytes'],
  hint: 'bytes in hex, such as 00c8',
  write: (typed) =>
    /^(?:[\da-f]{2})+$/i.test(typed.trim()) ? `b"${typed.trim().replaceAll(/../g, '\\x$&')}"` : undefined,
  read: (literal) => literal.slice(2, -1).replaceAll('\\x', ''),
};

export const KINDS = [TEXT, NUMBER, DECIMAL, BOOL, TIME, TIME_IN_TEXT, DURATION, BYTES];

/** Says what to type in place of `typed`, which `kind` can't write. */
export function hintFor({ hint, limit = hint }: Kind, typed: string): string {
  return NUMBER_SYNTAX.test(typed.trim()) ? limit : hint;
}

export function fits64Bits(integer: string): boolean {
  return BigInt(integer) >= -(2n ** 63n) && BigInt(integer) < 2n ** 64n;
}

/** Returns undefined if the service would round the number. */
function numberLiteral(typed: string): string | undefined {
  const [, whole, fraction = '', exponent] = NUMBER_SYNTAX.exec(typed.trim()) ?? [];
  if (whole === undefined) return undefined;
  const isShort = (whole + fraction).replaceAll(/^[-0.]+|\.|0+$/g, '').length <= DOUBLE_DIGITS;
  if (exponent === undefined && !/[1-9]/.test(fraction)) {
    if (whole.length <= DOUBLE_DIGITS) return typed.trim();
    // With its point, a long integer would become a double.
    return fits64Bits(whole) ? whole : undefined;
  }
  return isShort || String(Number(typed)) === typed.trim() ? typed.trim() : undefined;
}

/**
 * Writes an exact comparison with a decimal that is too long for a double, using integers only. For example, `a > 1.25`
 * would become `(a - 1) * 100 > 25`. The service subtracts and multiplies decimals exactly.
 */
export function longComparison(path: string, relation: string, typed: string): string | undefined {
  const [, sign, whole, fraction] = /^(-?)(\d{0,18})\.(\d{1,18})$/.exec(typed.trim()) ?? [];
  if (fraction === undefined) return undefined;
  return `(${path} ${sign ? '+' : '-'} ${whole || 0}) * 1${'0'.repeat(fraction.length)} ${relation} ${sign}${BigInt(fraction)}`;
}

/** Returns the filter that finds a plain text, in any letter case. */
export function textSearch(text: string): string {
  return `search(${JSON.stringify(text)}, "i")`;
}

/** The reverse of `textSearch`. It is empty for any other filter. */
export function searchedText(filter: string): string {
  return TEXT.read(/^search\((".*"), "i"\)$/.exec(filter)?.[1] ?? '');
}
