/**
 * Steps through JSON in place, and validates all that it passes (docs/contract/codecs.md). The kernel can't do this job:
 * it tells neither where a member's name is, nor that a name is repeated.
 */
import { bufferOf } from '../../core/record/buffer-of.js';
import { utf8Length } from '../../core/utf8.js';
import { malformed, tooDeep } from '../fault.js';

export const OPEN_OBJECT = 0x7b;
export const CLOSE_OBJECT = 0x7d;
export const OPEN_LIST = 0x5b;
export const CLOSE_LIST = 0x5d;
export const QUOTE = 0x22;
export const NULL_START = 0x6e;
export const TRUE_START = 0x74;
export const FALSE_START = 0x66;
const END = -1;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const COLON = 0x3a;
const MINUS = 0x2d;
const PLUS = 0x2b;
const POINT = 0x2e;
const ZERO = 0x30;

const SHORT_ESCAPES = Buffer.from('"\\/bfnrt');

/** 1 for the bytes that stand for themselves in a text. */
const IS_PLAIN = Uint8Array.from({ length: 256 }, (_, byte) =>
  Number(byte >= 0x20 && byte < 0x80 && byte !== QUOTE && byte !== BACKSLASH),
);

export interface JsonLimits {
  readonly maxDepth: number;
  /** If true, `NaN`, `Infinity` and `-Infinity` are numbers. */
  readonly allowsNonFinite?: boolean;
}

export class JsonTokens {
  readonly bytes: Uint8Array;
  readonly end: number;
  at: number;
  /** What lies between the quotes of the last text or name. */
  textStart = 0;
  textEnd = 0;
  hasEscapes = false;
  private readonly limits: JsonLimits;

  constructor(bytes: Uint8Array, start: number, end: number, limits: JsonLimits) {
    this.bytes = bytes;
    this.at = start;
    this.end = end;
    this.limits = limits;
  }

  /** The last text or name, without its escapes. */
  get text(): string {
    const written = bufferOf(this.bytes).toString('utf8', this.textStart, this.textEnd);
    return this.hasEscapes ? (JSON.parse(`"${written}"`) as string) : written;
  }

  /** Steps over white space, and returns the next byte, or −1 at the end. */
  peek(): number {
    for (; this.at < this.end; this.at++) {
      const byte = this.bytes[this.at]!;
      if (byte > 0x20 || (byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09)) return byte;
    }
    return END;
  }

  /** Enters the object or list at `at`, which is inside `depth` others. Returns false, and leaves it, if it is empty. */
  open(closer: number, depth: number): boolean {
    if (depth >= this.limits.maxDepth) tooDeep();
    this.at += 1;
    if (this.peek() !== closer) return true;
    this.at += 1;
    return false;
  }

  /** Takes the comma and returns true, or takes the closing bracket. */
  hasMore(closer: number): boolean {
    const byte = this.peek();
    if (byte !== COMMA && byte !== closer) broken();
    this.at += 1;
    return byte === COMMA;
  }

  /** Takes a member's name and its colon. */
  name(): void {
    if (this.peek() !== QUOTE) broken();
    this.skipText();
    if (this.peek() !== COLON) broken();
    this.at += 1;
  }

  /** Takes a value that is inside `depth` objects and lists. */
  skipValue(depth: number): void {
    switch (this.peek()) {
      case QUOTE:
        return this.skipText();
      case OPEN_OBJECT:
        for (let has = this.open(CLOSE_OBJECT, depth); has; has = this.hasMore(CLOSE_OBJECT)) {
          this.name();
          this.skipValue(depth + 1);
        }
        return;
      case OPEN_LIST:
        for (let has = this.open(CLOSE_LIST, depth); has; has = this.hasMore(CLOSE_LIST)) this.skipValue(depth + 1);
        return;
      case NULL_START:
        return this.skipWord('null');
      case TRUE_START:
        return this.skipWord('true');
      case FALSE_START:
        return this.skipWord('false');
      default:
        return this.skipNumber();
    }
  }

  /** Takes the text whose quote is at `at`. */
  skipText(): void {
    const { bytes, end } = this;
    let at = (this.textStart = this.at + 1);
    this.hasEscapes = false;
    for (;;) {
      while (at < end && IS_PLAIN[bytes[at]!] === 1) at++;
      const byte = at < end ? bytes[at]! : END;
      if (byte === QUOTE) break;
      const length = byte === BACKSLASH ? this.escapeLength(at) : byte >= 0x80 ? utf8Length(bytes, at, end) : -1;
      if (length < 0) broken();
      at += length;
    }
    this.textEnd = at;
    this.at = at + 1;
  }

  /** Some deserializers ignore bytes after the value, so nobody would notice what they hold. */
  expectEnd(): void {
    if (this.peek() !== END) malformed('bytes follow the JSON value');
  }

  private escapeLength(at: number): number {
    this.hasEscapes = true;
    if (at + 1 < this.end && SHORT_ESCAPES.includes(this.bytes[at + 1]!)) return 2;
    const unit = this.unitAt(at);
    if (unit < 0xd800 || unit > 0xdfff) return 6;
    const next = this.unitAt(at + 6);
    return unit < 0xdc00 && next >= 0xdc00 && next <= 0xdfff ? 12 : broken();
  }

  /** Reads `\uXXXX`. */
  private unitAt(at: number): number {
    const { bytes } = this;
    if (at + 6 > this.end || bytes[at] !== BACKSLASH || bytes[at + 1] !== 0x75) broken();
    let unit = 0;
    for (let digit = at + 2; digit < at + 6; digit++) {
      const letter = (bytes[digit]! | 0x20) - 0x61;
      if (isDigit(bytes[digit]!)) unit = 16 * unit + bytes[digit]! - ZERO;
      else unit = letter >= 0 && letter < 6 ? 16 * unit + 10 + letter : broken();
    }
    return unit;
  }

  private skipNumber(): void {
    const isNegative = this.take(MINUS);
    if (this.limits.allowsNonFinite === true && !isDigit(this.bytes[this.at]!))
      return this.skipWord(isNegative || this.bytes[this.at] === 0x49 ? 'Infinity' : 'NaN');
    if (!this.take(ZERO)) this.skipDigits();
    if (this.take(POINT)) this.skipDigits();
    if (!this.take(0x65) && !this.take(0x45)) return;
    if (!this.take(PLUS)) this.take(MINUS);
    this.skipDigits();
  }

  private skipDigits(): void {
    const start = this.at;
    while (this.at < this.end && isDigit(this.bytes[this.at]!)) this.at++;
    if (this.at === start) broken();
  }

  private skipWord(word: string): void {
    for (let letter = 0; letter < word.length; letter++) if (!this.take(word.charCodeAt(letter))) broken();
  }

  private take(byte: number): boolean {
    if (this.at >= this.end || this.bytes[this.at] !== byte) return false;
    this.at += 1;
    return true;
  }
}

function isDigit(byte: number): boolean {
  return byte >= ZERO && byte <= ZERO + 9;
}

function broken(): never {
  malformed('it is not valid JSON');
}
