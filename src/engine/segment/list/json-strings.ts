/**
 * Decodes the JSON strings of one record to bytes: text to its UTF-8, and base64 to what it stands for. A payload's
 * text never becomes a JavaScript string, which would cost several times as much as the scan.
 *
 * Invariant: a span is valid until `reset`, or until another body is read on this thread.
 */
import { decodeBase64 } from '../../../core/base64.js';
import { Span } from './frame-writer.js';
import { BACKSLASH, GIVE_UP, type JsonCursor, parseString, QUOTE } from './json-cursor.js';

/** Fits nearly every record, and stays in the CPU's cache. A body with a larger record gets memory of its own. */
const SCRATCH = Buffer.allocUnsafeSlow(256 * 1024);
const SCRATCH_VIEW = new DataView(SCRATCH.buffer);

/** Text is copied four bytes at a time, so up to this many bytes after its end are read and written too. */
const WORD_BYTES = 4;

/** By the letter after a backslash: the byte that the escape stands for, or 0. */
const ESCAPED_BYTES = new Uint8Array(256);
for (const letter of '"\\/bfnrt')
  ESCAPED_BYTES[letter.charCodeAt(0)] = (JSON.parse(`"\\${letter}"`) as string).charCodeAt(0);

/** By character: its value as a hexadecimal digit, or −1. */
const HEX_DIGITS = Int8Array.from({ length: 256 }, (_, code) => {
  const digit = Number.parseInt(String.fromCharCode(code), 16);
  return Number.isNaN(digit) ? -1 : digit;
});

/** By character: its value as a digit of base64, or −1. */
const BASE64_DIGITS = Int8Array.from({ length: 128 }, (_, code) =>
  'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'.indexOf(String.fromCharCode(code)),
);

/** Longer base64 is cheaper to decode natively. Most keys and header values are shorter. */
const SHORT_BASE64_LENGTH_MAX = 96;

const LETTER_U = 0x75;
/** As in `\u00e9`. */
const UNICODE_ESCAPE_BYTES = 6;

export class JsonStrings {
  readonly #cursor: JsonCursor;
  readonly #body: DataView;
  #scratch: Buffer = SCRATCH;
  #view: DataView = SCRATCH_VIEW;
  #used = 0;

  constructor(cursor: JsonCursor) {
    const { buffer, byteOffset, length } = cursor.bytes;
    this.#cursor = cursor;
    this.#body = new DataView(buffer, byteOffset, length);
  }

  /** Call it before each record. */
  reset(): void {
    this.#used = 0;
  }

  /** Reads a string value, and returns its UTF-8 bytes. */
  text(): Span {
    this.#cursor.countValue();
    this.#cursor.expect(QUOTE);
    let text = this.#unescape();
    if (text === undefined) {
      this.#grow();
      text = this.#unescape();
    }
    if (text === undefined) throw GIVE_UP;
    return text;
  }

  /** Reads a string value that should be base64. PERF: a native search finds its end, since base64 has no quotes. */
  base64Text(): string {
    const cursor = this.#cursor;
    cursor.countValue();
    cursor.expect(QUOTE);
    const end = cursor.bytes.indexOf(QUOTE, cursor.at);
    if (end < 0) throw GIVE_UP;
    if (end - cursor.at > this.#scratch.length - this.#used) this.#grow();
    const written = cursor.bytes.toString('latin1', cursor.at, end);
    cursor.at = end + 1;
    return written.includes('\\') ? parseString(`"${written}"`) : written;
  }

  /** Decodes what `base64Text` has just returned. */
  decode(base64: string): Span {
    const start = this.#used;
    if (base64.length <= SHORT_BASE64_LENGTH_MAX) this.#decodeShort(base64);
    else if (decodeBase64(base64, this.#allocate) === undefined) throw GIVE_UP;
    return new Span(this.#view, start, this.#used - start, false);
  }

  #decodeShort(base64: string): void {
    if (base64.length % 4 !== 0) throw GIVE_UP;
    const padding = base64.endsWith('==') ? 2 : Number(base64.endsWith('='));
    let bits = 0;
    for (let at = 0; at < base64.length - padding; at += 1) {
      const digit = BASE64_DIGITS[base64.charCodeAt(at)] ?? -1;
      if (digit < 0) throw GIVE_UP;
      bits = (bits << 6) | digit;
      // The second, third and fourth digit of a group each complete a byte, and leave 4, 2 and 0 bits over.
      if (at % 4 !== 0) this.#view.setUint8(this.#used++, bits >> (6 - 2 * (at % 4)));
    }
  }

  readonly #allocate = (length: number): Buffer => this.#scratch.subarray(this.#used, (this.#used += length));

  /** Changes to memory that fits the rest of the body. Earlier spans keep the old memory. */
  #grow(): void {
    this.#scratch = Buffer.allocUnsafeSlow(this.#cursor.bytes.length - this.#cursor.at + WORD_BYTES);
    this.#view = new DataView(this.#scratch.buffer);
    this.#used = 0;
  }

  /**
   * Returns undefined if the scratch memory or the body ends first. In a valid body, at least `}]}]}` follows a
   * record's string, so a whole word can be read at its closing quote.
   */
  #unescape(): Span | undefined {
    const body = this.#body;
    const into = this.#view;
    const start = this.#used;
    let { at } = this.#cursor;
    let to = start;
    // No escape is shorter than its bytes, so this one bound also keeps the writes inside the scratch memory.
    const last = Math.min(body.byteLength, at + into.byteLength - start) - WORD_BYTES;
    while (at <= last) {
      const word = body.getInt32(at, true);
      into.setInt32(to, word, true);
      // `(x - n) & ~x` sets the top bit of the first byte of x that is below n. Flipping bit 1 turns a quote into
      // 0x20 and keeps control characters below that, so one test finds both. The other test finds a backslash.
      const low = word ^ 0x02020202;
      const slash = word ^ 0x5c5c5c5c;
      const stops = (((low - 0x21212121) & ~low) | ((slash - 0x01010101) & ~slash)) & 0x80808080;
      if (stops === 0) {
        at += WORD_BYTES;
        to += WORD_BYTES;
        continue;
      }
      const plainBits = (31 - Math.clz32(stops & (~stops + 1))) & 24;
      at += plainBits >> 3;
      to += plainBits >> 3;
      const code = (word >> plainBits) & 0xff;
      if (code === QUOTE) {
        this.#cursor.at = at + 1;
        this.#used = to;
        return new Span(into, start, to - start, true);
      }
      if (code !== BACKSLASH) throw GIVE_UP;
      if (at > last) break;
      const escaped = ESCAPED_BYTES[body.getUint8(at + 1)]!;
      if (escaped !== 0) {
        into.setUint8(to, escaped);
        at += 2;
        to += 1;
      } else {
        const codePoint = readCodePoint(body, at);
        at += codePoint > 0xffff ? 2 * UNICODE_ESCAPE_BYTES : UNICODE_ESCAPE_BYTES;
        to = writeUtf8(into, to, codePoint);
      }
    }
    return undefined;
  }
}

/** Reads one `\u` escape, or the two of a surrogate pair. */
function readCodePoint(body: DataView, at: number): number {
  const first = readCodeUnit(body, at);
  if (first < 0xd800 || first > 0xdfff) return first;
  const second = readCodeUnit(body, at + UNICODE_ESCAPE_BYTES);
  if (first > 0xdbff || second < 0xdc00 || second > 0xdfff) throw GIVE_UP;
  return 0x10000 + ((first - 0xd800) << 10) + (second - 0xdc00);
}

function readCodeUnit(body: DataView, at: number): number {
  if (at + UNICODE_ESCAPE_BYTES > body.byteLength) throw GIVE_UP;
  if (body.getUint8(at) !== BACKSLASH || body.getUint8(at + 1) !== LETTER_U) throw GIVE_UP;
  let unit = 0;
  // A wrong digit is −1, which makes the result negative.
  for (let digit = 2; digit < UNICODE_ESCAPE_BYTES; digit += 1)
    unit = (unit << 4) | HEX_DIGITS[body.getUint8(at + digit)]!;
  if (unit < 0) throw GIVE_UP;
  return unit;
}

/** Returns the position after the character. */
function writeUtf8(into: DataView, at: number, codePoint: number): number {
  if (codePoint < 0x80) {
    into.setUint8(at, codePoint);
    return at + 1;
  }
  const length = codePoint < 0x800 ? 2 : codePoint < 0x10000 ? 3 : 4;
  // The first byte begins with as many ones as the character has bytes. Each further byte has six bits.
  into.setUint8(at, (0xff00 >> length) | (codePoint >> (6 * (length - 1))));
  for (let index = 1; index < length; index += 1)
    into.setUint8(at + index, 0x80 | ((codePoint >> (6 * (length - 1 - index))) & 0x3f));
  return at + length;
}
