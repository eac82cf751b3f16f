/**
 * Parses the JSON inside a string, for `json(text)`, onto a tape (a flat array with one cell per value). It follows the
 * rules for JSON payloads. The WebAssembly parser can't be used, because its memory still holds the batch's payloads.
 *
 * The text is first copied to the scratch buffer `arena`. Strings are then unescaped in place, because an escape is
 * never shorter than its character. Numbers are validated, but converted only when the expression needs them.
 */
import { EMBEDDED_JSON_DEPTH_MAX } from '../../../../core/limits/expression-limits.js';
import { pastByteOrderMark } from '../../../../core/record/byte-order-mark.js';
import {
  SLOT_ARRAY,
  SLOT_FALSE,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_TRUE,
} from '../../../../core/record/slots.js';
import type { ValueTape } from '../../../../core/record/value-tape.js';
import { writeUtf8 } from '../../../../core/utf8.js';
import { isInfinite, numberEnd } from './number-text.js';
import { IS_MISMATCH, IS_TOO_DEEP, Operand } from './operand.js';
import type { TextArena } from './term-texts.js';

/** The kind of a cell whose number is still text, at `starts`…`ends`. */
export const UNREAD_NUMBER = SLOT_OBJECT + 1;

const SPACE = 0x20;
const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const OPEN_LIST = 0x5b;
const CLOSE_LIST = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
const END = 0;

/** For each byte: what it stands for after a backslash, and as a hex digit. −1 if it can't be there. */
const ESCAPES = tableOf((letter) => '"\\/\b\f\n\r\t'.charCodeAt('"\\/bfnrt'.indexOf(letter)));
const HEX_DIGITS = tableOf((letter) => Number.parseInt(letter, 16));

function tableOf(meaningOf: (letter: string) => number): Int8Array {
  return Int8Array.from({ length: 256 }, (_, byte) => {
    const meaning = meaningOf(String.fromCharCode(byte));
    return Number.isNaN(meaning) ? -1 : meaning;
  });
}

export class EmbeddedJson {
  private readonly tape: ValueTape;
  private readonly arena: TextArena;
  private readonly scratch = new Operand();
  private at = 0;
  private end = 0;
  /** If true, a leading byte order mark is skipped, and an unpaired surrogate is U+FFFD. */
  private isLenient = false;

  constructor(tape: ValueTape, arena: TextArena) {
    this.tape = tape;
    this.arena = arena;
  }

  /** Appends the text's value to the tape and returns null, or returns why it has none. */
  writeTape(text: Operand, isLenient: boolean): Operand | null {
    this.isLenient = isLenient;
    this.at = this.arena.copy(text.bytes, text.start, text.end, this.scratch).start;
    this.end = this.arena.used;
    if (isLenient) this.at = pastByteOrderMark(this.arena.bytes, this.at, this.end);
    if (this.element(0) && this.at === this.end) return null;
    return isTooDeep(text) ? IS_TOO_DEEP : IS_MISMATCH;
  }

  /** Unescapes a valid string into `arena`. The range begins after the opening quote, and includes the closing one. */
  unescape(bytes: Uint8Array, start: number, end: number, out: Operand): Operand {
    this.at = this.arena.copy(bytes, start, end, out).start;
    this.end = out.end;
    this.isLenient = true;
    out.end = this.string();
    return out;
  }

  /** Reads a value and the space around it. */
  private element(depth: number): boolean {
    const { tape } = this;
    const cell = tape.add();
    this.skipSpace();
    const kind = this.value(cell, depth);
    tape.slots.kinds[cell] = kind;
    tape.past[cell] = tape.count;
    this.skipSpace();
    return kind >= 0;
  }

  /** Returns the value's kind, or −1. */
  private value(cell: number, depth: number): number {
    if (this.take(OPEN_LIST)) return this.entries(CLOSE_LIST, depth + 1) ? SLOT_ARRAY : -1;
    if (this.take(OPEN_OBJECT)) return this.entries(CLOSE_OBJECT, depth + 1) ? SLOT_OBJECT : -1;
    const { starts, ends } = this.tape.slots;
    if (this.take(QUOTE)) {
      starts[cell] = this.at;
      ends[cell] = this.string();
      return ends[cell] < 0 ? -1 : SLOT_STRING;
    }
    if (this.takeWord('true')) return SLOT_TRUE;
    if (this.takeWord('false')) return SLOT_FALSE;
    if (this.takeWord('null')) return SLOT_NULL;
    const end = numberEnd(this.arena.bytes, this.at, this.end);
    if (end < 0 || isInfinite(this.arena.bytes, this.at, end, this.scratch)) return -1;
    starts[cell] = this.at;
    ends[cell] = this.at = end;
    return UNREAD_NUMBER;
  }

  private entries(close: number, depth: number): boolean {
    if (depth > EMBEDDED_JSON_DEPTH_MAX) return false;
    this.skipSpace();
    if (this.take(close)) return true;
    do {
      if (!(close === CLOSE_LIST ? this.element(depth) : this.member(depth))) return false;
    } while (this.take(COMMA));
    return this.take(close);
  }

  private member(depth: number): boolean {
    const { tape } = this;
    const cell = tape.count;
    this.skipSpace();
    if (!this.take(QUOTE)) return false;
    const start = this.at;
    const end = this.string();
    this.skipSpace();
    if (end < 0 || !this.take(COLON) || !this.element(depth)) return false;
    tape.keyKinds[cell] = SLOT_STRING;
    tape.keyStarts[cell] = start;
    tape.keyEnds[cell] = end;
    return true;
  }

  /** Decodes the rest of a string. Returns where the decoded bytes end, or −1. */
  private string(): number {
    const { bytes } = this.arena;
    let to = this.at;
    for (let byte = this.next(); byte !== QUOTE; byte = this.next()) {
      if (byte < SPACE) return -1;
      if (byte === BACKSLASH) {
        const point = this.takeWord('u') ? this.codePoint() : ESCAPES[this.next()]!;
        if (point < 0) return -1;
        to = writeUtf8(point, bytes, to);
      } else {
        bytes[to++] = byte;
      }
    }
    return to;
  }

  /** Reads what follows `\u`. The result is negative for bad digits, and in strict JSON for an unpaired surrogate. */
  private codePoint(): number {
    const high = this.fourHex();
    if (high < 0xd800 || high > 0xdfff) return high;
    const end = this.at;
    const low = high < 0xdc00 && this.takeWord('\\u') ? this.fourHex() : -1;
    if (low >= 0xdc00 && low <= 0xdfff) return 0x1_0000 + ((high - 0xd800) << 10) + (low - 0xdc00);
    this.at = end;
    return this.isLenient ? 0xfffd : -1;
  }

  private fourHex(): number {
    let unit = 0;
    for (let left = 4; left > 0; left--) unit = (unit << 4) | HEX_DIGITS[this.next()]!;
    return unit;
  }

  private skipSpace(): void {
    const { bytes } = this.arena;
    for (; this.at < this.end; this.at++) {
      const byte = bytes[this.at];
      if (byte !== SPACE && byte !== 0x09 && byte !== 0x0a && byte !== 0x0d) return;
    }
  }

  private next(): number {
    return this.at < this.end ? this.arena.bytes[this.at++]! : END;
  }

  private take(byte: number): boolean {
    if (this.at === this.end || this.arena.bytes[this.at] !== byte) return false;
    this.at += 1;
    return true;
  }

  private takeWord(word: string): boolean {
    if (this.at + word.length > this.end) return false;
    for (let at = 0; at < word.length; at++) if (this.arena.bytes[this.at + at] !== word.charCodeAt(at)) return false;
    this.at += word.length;
    return true;
  }
}

/** Counts the open brackets outside strings. As in a payload, "too deep" is reported in preference to other errors. */
function isTooDeep({ bytes, start, end }: Operand): boolean {
  let depth = 0;
  let isInString = false;
  for (let at = start; at < end && depth <= EMBEDDED_JSON_DEPTH_MAX; at++) {
    const byte = bytes[at];
    if (byte === QUOTE) isInString = !isInString;
    else if (isInString) at += byte === BACKSLASH ? 1 : 0;
    else if (byte === OPEN_LIST || byte === OPEN_OBJECT) depth += 1;
    else if (byte === CLOSE_LIST || byte === CLOSE_OBJECT) depth = Math.max(depth - 1, 0);
  }
  return depth > EMBEDDED_JSON_DEPTH_MAX;
}
