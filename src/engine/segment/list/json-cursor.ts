/**
 * Reads JSON from its UTF-8 bytes, one token at a time, without a string of the whole text or a tree of nodes.
 *
 * Invariants:
 * - It writes no error messages. At a syntax error or a limit it throws `GIVE_UP`, and the ordinary reader
 *   (`core/json/`) takes the whole body.
 * - It counts values and depth exactly as the ordinary reader does.
 * - Its strings are copies, so keeping one doesn't keep the body.
 */
import { isWellFormed } from '../../../core/json/json-node.js';
import { JSON_DEPTH_MAX, JSON_VALUES_MAX } from '../../../core/limits/limits.js';

export const GIVE_UP: Error = new Error('The ordinary reader must take this body.');

export const QUOTE = 0x22;
export const BACKSLASH = 0x5c;
export const OPEN_OBJECT = 0x7b;
export const CLOSE_OBJECT = 0x7d;
export const OPEN_ARRAY = 0x5b;
export const CLOSE_ARRAY = 0x5d;
export const COLON = 0x3a;
export const END_OF_TEXT = -1;
const COMMA = 0x2c;
const MINUS = 0x2d;
const ZERO = 0x30;
const NINE = 0x39;

/** Names that were read before, by a hash of their length and two letters. Filters repeat a few names. */
const recentNames: string[] = Array.from({ length: 256 }, () => '');
const RECENT_NAME = /^\w{1,32}$/;

export class JsonCursor {
  readonly bytes: Buffer;
  /** The position of the next byte. */
  at = 0;
  /** How many values have begun so far. */
  values = 0;
  /** The cursor gives up at a value that begins after this position. It bounds the main thread's work. */
  giveUpAt: number;

  /** `bytes` must be valid UTF-8. */
  constructor(bytes: Buffer, giveUpAt: number) {
    this.bytes = bytes;
    this.giveUpAt = giveUpAt;
  }

  /** Skips white space, and returns the next byte without consuming it. */
  peek(): number {
    const { bytes } = this;
    for (let { at } = this; at < bytes.length; at += 1) {
      const code = bytes[at]!;
      if (code > 0x20 || (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09)) {
        this.at = at;
        return code;
      }
    }
    this.at = bytes.length;
    return END_OF_TEXT;
  }

  expect(code: number): void {
    if (this.peek() !== code) throw GIVE_UP;
    this.at += 1;
  }

  /** Call it once for each value. The methods that read a whole value of any type do so themselves. */
  countValue(): void {
    this.values += 1;
    if (this.values > JSON_VALUES_MAX || this.at > this.giveUpAt) throw GIVE_UP;
  }

  /** Steps into an array or object. Returns false, and steps out again, if it is empty. */
  enter(open: number, close: number): boolean {
    this.countValue();
    this.expect(open);
    if (this.peek() !== close) return true;
    this.at += 1;
    return false;
  }

  /** Consumes the comma or the closing bracket after an item or member. Returns true for a comma. */
  hasNext(close: number): boolean {
    const code = this.peek();
    if (code !== COMMA && code !== close) throw GIVE_UP;
    this.at += 1;
    return code === COMMA;
  }

  /** Reads a member's name and its colon. `members` has the earlier members of the same object. */
  newName(members: object): string {
    const name = this.#name();
    this.expect(COLON);
    const first = name.charCodeAt(0);
    // The ordinary reader refuses a repeated name, limits names that are numbers, and defines `__proto__` safely.
    if (Object.hasOwn(members, name) || (first >= ZERO && first <= NINE) || name === '__proto__') throw GIVE_UP;
    return name;
  }

  /** Reads any value, as `readJsonBody` would. `depth` is the number of arrays and objects around it. */
  plain(depth: number): unknown {
    const code = this.peek();
    if (code !== OPEN_ARRAY && code !== OPEN_OBJECT) return this.scalar();
    if (depth >= JSON_DEPTH_MAX) throw GIVE_UP;
    if (code === OPEN_ARRAY) return this.array(() => this.plain(depth + 1));
    return this.object(() => this.plain(depth + 1));
  }

  array(readItem: () => unknown): unknown[] {
    const items: unknown[] = [];
    for (let more = this.enter(OPEN_ARRAY, CLOSE_ARRAY); more; more = this.hasNext(CLOSE_ARRAY)) items.push(readItem());
    return items;
  }

  object(readMember: (name: string) => unknown): Record<string, unknown> {
    const members: Record<string, unknown> = {};
    for (let more = this.enter(OPEN_OBJECT, CLOSE_OBJECT); more; more = this.hasNext(CLOSE_OBJECT)) {
      const name = this.newName(members);
      members[name] = readMember(name);
    }
    return members;
  }

  /** Returns the next value as it is written. Only its syntax is checked, so it may repeat a member. */
  source(depth: number): string {
    this.peek();
    const start = this.at;
    this.#skip(depth);
    return this.bytes.toString('utf8', start, this.at);
  }

  /** An integer beyond ±(2^53−1) becomes its decimal text. */
  scalar(): string | number | boolean | null {
    this.countValue();
    switch (this.peek()) {
      case QUOTE:
        return this.string();
      case 0x74:
        return this.#word('true', true);
      case 0x66:
        return this.#word('false', false);
      case 0x6e:
        return this.#word('null', null);
      default:
        return this.#number();
    }
  }

  /** Reads a name, or a string value that has been counted. */
  string(): string {
    this.expect(QUOTE);
    const { bytes, at: start } = this;
    let hasEscape = false;
    let at = start;
    for (; ; at += 1) {
      if (at >= bytes.length) throw GIVE_UP;
      const code = bytes[at]!;
      if (code === QUOTE) break;
      if (code < 0x20) throw GIVE_UP;
      if (code === BACKSLASH) {
        hasEscape = true;
        at += 1;
      }
    }
    this.at = at + 1;
    return hasEscape ? parseString(bytes.toString('utf8', start - 1, at + 1)) : bytes.toString('utf8', start, at);
  }

  /** PERF: a recent name needs no new string, and V8 has already interned it as a property key. */
  #name(): string {
    if (this.peek() !== QUOTE) throw GIVE_UP;
    const { bytes } = this;
    const start = this.at + 1;
    let end = start;
    while (end < bytes.length && bytes[end] !== QUOTE) end += 1;
    const slot = (31 * (end - start) + 7 * bytes[start]! + bytes[end - 1]!) & 0xff;
    const recent = recentNames[slot]!;
    let same = 0;
    while (same < recent.length && recent.charCodeAt(same) === bytes[start + same]) same += 1;
    if (same === recent.length && start + same === end && end < bytes.length) {
      this.at = end + 1;
      return recent;
    }
    const name = this.string();
    if (RECENT_NAME.test(name)) recentNames[slot] = name;
    return name;
  }

  #skip(depth: number): void {
    const open = this.peek();
    if (open !== OPEN_ARRAY && open !== OPEN_OBJECT) return void this.scalar();
    if (depth >= JSON_DEPTH_MAX) throw GIVE_UP;
    const close = open === OPEN_ARRAY ? CLOSE_ARRAY : CLOSE_OBJECT;
    for (let more = this.enter(open, close); more; more = this.hasNext(close)) {
      if (open === OPEN_OBJECT) {
        this.string();
        this.expect(COLON);
      }
      this.#skip(depth + 1);
    }
  }

  #word<Value>(word: string, value: Value): Value {
    for (let at = 0; at < word.length; at += 1) if (this.bytes[this.at + at] !== word.charCodeAt(at)) throw GIVE_UP;
    this.at += word.length;
    return value;
  }

  #number(): number | string {
    const { bytes, at: start } = this;
    if (bytes[start] === MINUS) this.at += 1;
    const digitsStart = this.at;
    const whole = this.#digits();
    if (bytes[digitsStart] === ZERO && this.at > digitsStart + 1) throw GIVE_UP;
    const wholeEnd = this.at;
    if (bytes[this.at] === 0x2e) {
      this.at += 1;
      this.#digits();
    }
    if (bytes[this.at] === 0x65 || bytes[this.at] === 0x45) {
      this.at += bytes[this.at + 1] === 0x2b || bytes[this.at + 1] === MINUS ? 2 : 1;
      this.#digits();
    }
    const isInteger = this.at === wholeEnd;
    if (isInteger && whole <= Number.MAX_SAFE_INTEGER) return digitsStart === start ? whole : -whole;
    const text = bytes.toString('latin1', start, this.at);
    if (isInteger) return text;
    if (!Number.isFinite(Number(text))) throw GIVE_UP;
    return Number(text);
  }

  /** Reads one or more digits. The result is exact if it is a safe integer. */
  #digits(): number {
    const { bytes } = this;
    let value = 0;
    let { at } = this;
    for (; at < bytes.length && bytes[at]! >= ZERO && bytes[at]! <= NINE; at += 1)
      value = value * 10 + (bytes[at]! - ZERO);
    if (at === this.at) throw GIVE_UP;
    this.at = at;
    return value;
  }
}

/** Undoes the escapes of a string literal, which includes its quotes. */
export function parseString(literal: string): string {
  let text: string;
  try {
    text = JSON.parse(literal) as string;
  } catch {
    throw GIVE_UP;
  }
  if (!isWellFormed(text)) throw GIVE_UP;
  return text;
}
