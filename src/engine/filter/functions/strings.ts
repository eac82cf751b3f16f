/**
 * CEL's strings extension. An index counts code points, from 0 to the string's size. Any other index is a mismatch,
 * except that `indexOf` starts at the end if its index is past the end.
 */
import { REFERENCE_CALL_WORK, PIECE_WORK, TEXT_CALL_SURCHARGE } from '../../../core/limits/expression-limits.js';
import { unwrapped, type Value } from '../../codec/value.js';
import { SAME_BYTES } from '../text/text-search.js';
import { type CelFunction, type Cost, overload } from './declaration.js';
import { formatted, formatWork, TEMPLATE } from './format.js';
import { INTEGER, LIST, TEXT } from './parameters.js';
import { addSurcharge } from './surcharge.js';
import { endOfFirst, forEachOccurrence, indexAt, positionOf, type Utf8Text } from './utf8-texts.js';

/** The cost of a function that takes linear time, and whose result is no longer than its input. */
const LINEAR: Cost = { work: 2 * REFERENCE_CALL_WORK, surcharge: TEXT_CALL_SURCHARGE, score: 500, growth: 1 };
/** The cost of a function whose overloads compute their extra work from the arguments. */
const MEASURED: Cost = { work: 2 * REFERENCE_CALL_WORK, surcharge: TEXT_CALL_SURCHARGE, score: 1000 };

/** Work units per character in `reverse` and `strings.quote`, which take up to 60 ns a character. */
export const LETTER_WORK = 8;

export const UPPER_ASCII = SAME_BYTES.map((byte) => (byte >= 0x61 && byte <= 0x7a ? byte - 0x20 : byte));

/** Unicode's White_Space. JavaScript's `trim` also takes U+FEFF, and leaves U+0085. */
const LEADING_SPACES = /^[\t-\r \x85\xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]*/;
/** It reads backwards from `lastIndex`. With `$` instead, each run of spaces would take quadratic time. */
const TRAILING_SPACES = /(?<=([\t-\r \x85\xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]*))/y;

const ESCAPES: ReadonlyMap<string, string> = new Map(
  Array.from('\x07\b\f\n\r\t\v\\"', (letter, at) => [letter, `\\${'abfnrtv\\"'[at]}`]),
);

export const STRING_FUNCTIONS: readonly CelFunction[] = [
  {
    name: 'upperAscii',
    form: 'method',
    description: 'the string with a to z in upper case',
    example: { call: 'name.upperAscii()', payload: '{"name":"Sat-é"}', gives: '"SAT-é"' },
    isConversion: true,
    cost: LINEAR,
    overloads: [overload([TEXT], 'a string', upperAscii)],
  },
  {
    name: 'trim',
    form: 'method',
    description: 'the string without white space at its ends',
    example: { call: 'name.trim()', payload: '{"name":" a b "}', gives: '"a b"' },
    cost: LINEAR,
    overloads: [overload([TEXT], 'a string', trim)],
  },
  {
    name: 'charAt',
    form: 'method',
    description: 'the character at an index',
    example: { call: 'name.charAt(1)', payload: '{"name":"éa"}', gives: '"a"' },
    cost: LINEAR,
    overloads: [
      overload([TEXT, INTEGER], 'a string', (text, at) => substring(text, at, at + 1n) ?? substring(text, at)),
    ],
  },
  {
    name: 'substring',
    form: 'method',
    description: 'the string from an index on, or up to before a second one',
    example: { call: 'id.substring(4, 6)', payload: '{"id":"ord-eu-7"}', gives: '"eu"' },
    cost: LINEAR,
    overloads: [
      overload([TEXT, INTEGER], 'a string', substring),
      overload([TEXT, INTEGER, INTEGER], 'a string', substring),
    ],
  },
  {
    name: 'indexOf',
    form: 'method',
    description: 'where a string first begins in it, at or after an index, or -1',
    example: { call: 'id.indexOf("-")', payload: '{"id":"ord-eu-7"}', gives: '3' },
    cost: LINEAR,
    overloads: [overload([TEXT, TEXT], 'an integer', indexOf), overload([TEXT, TEXT, INTEGER], 'an integer', indexOf)],
  },
  {
    name: 'lastIndexOf',
    form: 'method',
    description: 'where a string last begins in it, at or before an index, or -1',
    example: { call: 'id.lastIndexOf("-")', payload: '{"id":"ord-eu-7"}', gives: '6' },
    cost: LINEAR,
    overloads: [
      overload([TEXT, TEXT], 'an integer', lastIndexOf),
      overload([TEXT, TEXT, INTEGER], 'an integer', lastIndexOf),
    ],
  },
  {
    name: 'replace',
    form: 'method',
    description: 'the string with one part in place of another, everywhere or so many times',
    example: { call: 'id.replace("-", "")', payload: '{"id":"ord-eu-7"}', gives: '"ordeu7"' },
    cost: MEASURED,
    overloads: [
      overload([TEXT, TEXT, TEXT], 'a string', replace, replaceWork),
      overload([TEXT, TEXT, TEXT, INTEGER], 'a string', replace, replaceWork),
    ],
  },
  {
    name: 'split',
    form: 'method',
    description: 'the parts between a separator, all or at most so many',
    example: { call: 'ref.split("/")', payload: '{"ref":"tags/v1"}', gives: '["tags", "v1"]' },
    cost: MEASURED,
    overloads: [
      overload([TEXT, TEXT], 'a list or an object', split, splitWork),
      overload([TEXT, TEXT, INTEGER], 'a list or an object', split, splitWork),
    ],
  },
  {
    name: 'join',
    form: 'method',
    description: 'the strings of a list as one, with a separator or without',
    example: { call: 'tags.join(",")', payload: '{"tags":["a","b"]}', gives: '"a,b"' },
    cost: MEASURED,
    overloads: [
      overload([LIST, TEXT], 'a string', join, (list, separator) => list.length * Buffer.byteLength(separator)),
      overload([LIST], 'a string', join),
    ],
  },
  {
    name: 'reverse',
    form: 'method',
    description: 'the string backwards',
    example: { call: 'name.reverse()', payload: '{"name":"abé"}', gives: '"éba"' },
    cost: MEASURED,
    overloads: [overload([TEXT], 'a string', (text) => Array.from(text).reverse().join(''), letterWork)],
  },
  {
    name: 'format',
    form: 'method',
    description: 'the string with values in place of %s, %d, %f, %e, %x, %X, %o and %b',
    example: { call: '"%s: %.1f".format([id, kg])', payload: '{"id":"a","kg":2.26}', gives: '"a: 2.3"' },
    completion: '[|]',
    cost: MEASURED,
    overloads: [overload([TEMPLATE, LIST], 'a string', formatted, formatWork)],
  },
  {
    name: 'strings.quote',
    form: 'function',
    description: 'the string in quotes, with escapes',
    example: { call: 'strings.quote(name)', payload: '{"name":"a"}', gives: `'"a"'` },
    cost: MEASURED,
    overloads: [overload([TEXT], 'a string', quote, letterWork)],
  },
];

function upperAscii(text: string): string {
  const bytes = Buffer.from(text);
  for (let at = 0; at < bytes.length; at++) bytes[at] = UPPER_ASCII[bytes[at]!]!;
  return bytes.toString();
}

function trim(text: string): string {
  const rest = text.replace(LEADING_SPACES, '');
  TRAILING_SPACES.lastIndex = rest.length;
  return rest.slice(0, rest.length - TRAILING_SPACES.exec(rest)![1]!.length);
}

function quote(text: string): string {
  return `"${Array.from(text)
    .map((letter) => ESCAPES.get(letter) ?? letter)
    .join('')}"`;
}

function letterWork(text: string): number {
  addSurcharge(LETTER_WORK * text.length);
  return LETTER_WORK * text.length;
}

function substring(text: string, from: bigint, to?: bigint): string | undefined {
  const utf8 = encode(text);
  const start = positionOf(utf8, Number(from));
  const end = to === undefined ? utf8.end : positionOf(utf8, Number(to));
  return start < 0 || end < start ? undefined : utf8.bytes.toString('utf8', start, end);
}

function indexOf(text: string, part: string, from: bigint = 0n): bigint | undefined {
  const [utf8, sought] = [encode(text), encode(part)];
  if (from < 0n) return undefined;
  const start = positionOf(utf8, Number(from));
  const end = endOfFirst(utf8, sought, start < 0 ? utf8.end : start);
  return BigInt(end < 0 ? -1 : indexAt(utf8, end - sought.end));
}

/** The last occurrence is the first in the reversed bytes. */
function lastIndexOf(text: string, part: string, upTo?: bigint): bigint | undefined {
  const [utf8, sought] = [encode(text), encode(part)];
  const latest = upTo === undefined ? utf8.end : positionOf(utf8, Number(upTo));
  if (latest < 0) return undefined;
  const reversed = Buffer.from(utf8.bytes.subarray(0, latest + sought.end)).reverse();
  sought.bytes.reverse();
  const end = endOfFirst({ bytes: reversed, start: 0, end: reversed.length }, sought, 0);
  return BigInt(end < 0 ? -1 : indexAt(utf8, reversed.length - end));
}

/** A negative count means all. The empty text occurs before each character, and at the end. */
function replace(text: string, part: string, instead: string, count: bigint = -1n): string {
  return splitAtOccurrences(text, part, count).join(instead);
}

function replaceWork(text: string, part: string, instead: string, count: bigint = -1n): number {
  return countOccurrences(text, part, count) * (PIECE_WORK + Buffer.byteLength(instead));
}

/** A negative count means all. Otherwise the last part is the rest. The empty separator gives the characters. */
function split(text: string, separator: string, count: bigint = -1n): string[] {
  if (count === 0n) return [];
  return separator === ''
    ? splitAtOccurrences(text, '', count).filter((piece) => piece !== '')
    : splitAtOccurrences(text, separator, count - 1n);
}

function splitWork(text: string, separator: string, count: bigint = -1n): number {
  return countOccurrences(text, separator, count) * PIECE_WORK;
}

function join(list: readonly Value[], separator: string = ''): string | undefined {
  const texts = list.map((element) => TEXT.read(unwrapped(element)));
  return texts.includes(undefined) ? undefined : texts.join(separator);
}

/** Splits `text` at the first `count` occurrences of `part`. */
function splitAtOccurrences(text: string, part: string, count: bigint): string[] {
  const utf8 = encode(text);
  const pieces: string[] = [];
  let from = 0;
  forEachOccurrence(utf8, encode(part), Number(count), (start, end) => {
    addSurcharge(PIECE_WORK);
    pieces.push(utf8.bytes.toString('utf8', from, start));
    from = end;
  });
  pieces.push(utf8.bytes.toString('utf8', from));
  return pieces;
}

function countOccurrences(text: string, part: string, count: bigint): number {
  return forEachOccurrence(encode(text), encode(part), Number(count));
}

function encode(text: string): Utf8Text & { readonly bytes: Buffer } {
  const bytes = Buffer.from(text);
  return { bytes, start: 0, end: bytes.length };
}
