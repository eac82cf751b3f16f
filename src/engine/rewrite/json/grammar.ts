/**
 * Finds the end of a JSON value or token, and validates it on the way (docs/contract/codecs.md). Each function takes
 * the start position, and accepts no byte at or after `end`.
 */
import type { DecoderLimits } from '../../codec/walker.js';
import { MALFORMED } from '../../../core/record/verdict.js';
import { utf8Length } from '../../../core/utf8.js';
import { RewriteFault, tooDeep } from '../fault.js';

const SHORT_ESCAPES = new TextEncoder().encode('"\\/bfnrt');

/** 1 for the bytes that stand for themselves in a text. */
const IS_PLAIN = Uint8Array.from({ length: 256 }, (_, byte) =>
  Number(byte >= 0x20 && byte < 0x80 && byte !== 0x22 && byte !== 0x5c),
);

const WORDS = ['null', 'true', 'false'];
const WORDS_WITH_NON_FINITE = [...WORDS, 'NaN', 'Infinity', '-Infinity'];

export function spaceEnd(bytes: Uint8Array, start: number, end: number): number {
  let at = start;
  while (at < end && (bytes[at] === 0x20 || bytes[at] === 0x0a || bytes[at] === 0x0d || bytes[at] === 0x09)) at++;
  return at;
}

/** Returns the position of the next byte that is no white space. There must be one. */
export function tokenStart(bytes: Uint8Array, start: number, end: number): number {
  const at = start < end && bytes[start]! > 0x20 ? start : spaceEnd(bytes, start, end);
  return at < end ? at : broken();
}

export type JsonLeniency = Pick<DecoderLimits, 'isLenientJson' | 'allowsNonFinite'>;

/** `levels` is how deep the value's objects and lists may be nested. */
export function valueEnd(
  bytes: Uint8Array,
  start: number,
  end: number,
  levels: number,
  leniency: JsonLeniency,
): number {
  const { isLenientJson = false, allowsNonFinite = isLenientJson } = leniency;
  const first = bytes[start]!;
  if (first === 0x22 /* " */) return textEnd(bytes, start, end, isLenientJson);
  if (first !== 0x7b /* { */ && first !== 0x5b /* [ */) return scalarEnd(bytes, start, end, allowsNonFinite);
  if (levels <= 0) tooDeep();
  // In ASCII, each closing bracket comes two after its opening one.
  const closer = first + 2;
  let at = tokenStart(bytes, start + 1, end);
  if (bytes[at] === closer) return at + 1;
  for (;;) {
    if (first === 0x7b /* { */) at = memberValueStart(bytes, textEnd(bytes, at, end, isLenientJson), end);
    at = tokenStart(bytes, valueEnd(bytes, at, end, levels - 1, leniency), end);
    if (bytes[at] !== 0x2c /* , */) return bytes[at] === closer ? at + 1 : broken();
    at = tokenStart(bytes, at + 1, end);
  }
}

/** Skips the colon after a member's name, and returns where its value starts. */
export function memberValueStart(bytes: Uint8Array, nameEnd: number, end: number): number {
  const at = tokenStart(bytes, nameEnd, end);
  return bytes[at] === 0x3a /* : */ ? tokenStart(bytes, at + 1, end) : broken();
}

/** Returns the position after the closing quote. */
export function textEnd(bytes: Uint8Array, start: number, end: number, isLenientJson: boolean): number {
  if (bytes[start] !== 0x22 /* " */) broken();
  let at = plainEnd(bytes, start + 1, end);
  while (bytes[at] !== 0x22 /* " */) at = plainEnd(bytes, oddCharacterEnd(bytes, at, end, isLenientJson), end);
  return at + 1;
}

/** Inside a string: skips the ASCII characters that need no escape. Throws if it reaches `end`. */
export function plainEnd(bytes: Uint8Array, start: number, end: number): number {
  for (let at = start; at < end; at++) if (IS_PLAIN[bytes[at]!] === 0) return at;
  return broken();
}

function oddCharacterEnd(bytes: Uint8Array, at: number, end: number, isLenientJson: boolean): number {
  if (bytes[at] !== 0x5c /* \ */) {
    const length = bytes[at]! >= 0x80 ? utf8Length(bytes, at, end) : -1;
    return length < 0 ? broken() : at + length;
  }
  if (at + 1 < end && SHORT_ESCAPES.includes(bytes[at + 1]!)) return at + 2;
  const unit = unitAt(bytes, at, end);
  if (unit < 0xd800 || unit > 0xdfff || isLenientJson) return at + 6;
  const next = unitAt(bytes, at + 6, end);
  return unit < 0xdc00 && next >= 0xdc00 && next <= 0xdfff ? at + 12 : broken();
}

/** Reads `\uXXXX`. */
function unitAt(bytes: Uint8Array, at: number, end: number): number {
  if (at + 6 > end || bytes[at] !== 0x5c /* \ */ || bytes[at + 1] !== 0x75 /* u */) broken();
  let unit = 0;
  for (let digit = at + 2; digit < at + 6; digit++) {
    const letter = (bytes[digit]! | 0x20) - 0x61; /* a */
    if (isDigit(bytes[digit]!)) unit = 16 * unit + (bytes[digit]! & 0xf);
    else unit = letter >= 0 && letter < 6 ? 16 * unit + 10 + letter : broken();
  }
  return unit;
}

function scalarEnd(bytes: Uint8Array, start: number, end: number, allowsNonFinite: boolean): number {
  let at = bytes[start] === 0x2d /* - */ ? start + 1 : start;
  if (at === end || !isDigit(bytes[at]!))
    return wordEnd(bytes, start, end, allowsNonFinite ? WORDS_WITH_NON_FINITE : WORDS);
  at = bytes[at] === 0x30 /* 0 */ ? at + 1 : digitsEnd(bytes, at, end);
  if (at < end && bytes[at] === 0x2e /* . */) at = digitsEnd(bytes, at + 1, end);
  if (at === end || (bytes[at]! | 0x20) !== 0x65 /* e */) return at;
  const hasSign = bytes[at + 1] === 0x2b /* + */ || bytes[at + 1] === 0x2d; /* - */
  return digitsEnd(bytes, at + (hasSign ? 2 : 1), end);
}

function digitsEnd(bytes: Uint8Array, start: number, end: number): number {
  let at = start;
  while (at < end && isDigit(bytes[at]!)) at++;
  return at > start ? at : broken();
}

function wordEnd(bytes: Uint8Array, start: number, end: number, words: readonly string[]): number {
  for (const word of words) {
    let length = 0;
    while (length < word.length && start + length < end && bytes[start + length] === word.charCodeAt(length)) length++;
    if (length === word.length) return start + length;
  }
  return broken();
}

function isDigit(byte: number): boolean {
  return byte >= 0x30 && byte <= 0x39;
}

/** PERF: one shared error. A record can have many strings that only begin like JSON, and stack traces are slow. */
const BROKEN = new RewriteFault(MALFORMED, 'it is not valid JSON');

export function broken(): never {
  throw BROKEN;
}
