/**
 * A cursor over JSON bytes that validates everything it passes.
 *
 * If the WebAssembly kernel has validated the whole value, the kernel skips values and members, with the same results.
 * The values that it extracts for filters are of no use here: they show neither where a name is, nor if it repeats.
 */
import type { Kernel, KernelExports } from '../../../core/kernel.js';
import { bufferOf } from '../../../core/record/buffer-of.js';
import { pastByteOrderMark } from '../../../core/record/byte-order-mark.js';
import { malformed, tooDeep } from '../fault.js';
import {
  broken,
  type JsonLeniency,
  memberValueStart,
  plainEnd,
  spaceEnd,
  textEnd,
  tokenStart,
  valueEnd,
} from './grammar.js';

export const OPEN_OBJECT = 0x7b;
export const CLOSE_OBJECT = 0x7d;
export const OPEN_LIST = 0x5b;
export const CLOSE_LIST = 0x5d;
export const QUOTE = 0x22;
export const NULL_START = 0x6e;
export const TRUE_START = 0x74;
export const FALSE_START = 0x66;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;

export interface JsonLimits extends JsonLeniency {
  readonly maxDepth: number;
}

/** Steps over a byte order mark, if the limits allow one. */
export function jsonStart(bytes: Uint8Array, start: number, end: number, limits: JsonLimits): number {
  return limits.isLenientJson === true ? pastByteOrderMark(bytes, start, end) : start;
}

export class JsonTokens {
  readonly bytes: Uint8Array;
  /** Where the value begins, or the white space before it. */
  readonly start: number;
  readonly end: number;
  at: number;
  /** What lies between the quotes of the last text or name. */
  textStart = 0;
  textEnd = 0;
  hasEscapes = false;
  private kernel: KernelExports | null = null;
  private readonly limits: JsonLimits;

  constructor(bytes: Uint8Array, start: number, end: number, limits: JsonLimits) {
    this.bytes = bytes;
    this.start = jsonStart(bytes, start, end, limits);
    this.at = this.start;
    this.end = end;
    this.limits = limits;
  }

  /** Uses the kernel if the value is valid and in its buffer. The kernel must not parse other JSON meanwhile. */
  mapWith(kernel: Kernel | undefined): void {
    if (this.bytes !== kernel?.readBuffer) return;
    const { maxDepth, isLenientJson = false } = this.limits;
    if (kernel.exports.mapJson(this.start, this.end, maxDepth, isLenientJson) === 1) this.kernel = kernel.exports;
  }

  /** The last text or name, without its escapes. An unpaired surrogate is U+FFFD, as it is for filters. */
  get text(): string {
    const written = bufferOf(this.bytes).toString('utf8', this.textStart, this.textEnd);
    return this.hasEscapes ? (JSON.parse(`"${written}"`) as string).replaceAll(/\p{Surrogate}/gu, '\uFFFD') : written;
  }

  /** Steps over white space, and returns the next byte. There must be one. */
  peek(): number {
    this.at = tokenStart(this.bytes, this.at, this.end);
    return this.bytes[this.at]!;
  }

  /** Enters the object or list at `at`, nested `depth` deep. If it is empty, moves past it and returns false. */
  open(closer: number, depth: number): boolean {
    if (depth >= this.limits.maxDepth) tooDeep();
    this.at += 1;
    if (this.peek() !== closer) return true;
    this.at += 1;
    return false;
  }

  /** Consumes a comma and returns true, or consumes the closing bracket and returns false. */
  hasMore(closer: number): boolean {
    const byte = this.peek();
    if (byte !== COMMA && byte !== closer) broken();
    this.at += 1;
    return byte === COMMA;
  }

  /** Consumes a member's name and its colon. */
  name(): void {
    this.peek();
    this.skipText();
    this.at = memberValueStart(this.bytes, this.at, this.end);
  }

  /** Consumes a value that is nested `depth` levels deep. */
  skipValue(depth: number): void {
    this.peek();
    const { bytes, at, end, limits, kernel } = this;
    if (kernel !== null && depth > 0) this.at = kernel.skipJsonValue(at);
    else this.at = valueEnd(bytes, at, end, limits.maxDepth - depth, limits);
  }

  /** Lets the kernel skip members whose names the bit mask `FieldRule.nameBits` rules out. True if any were skipped. */
  skipMembers(nameBits: number): boolean {
    if (this.kernel === null) return false;
    const start = tokenStart(this.bytes, this.at, this.end);
    this.at = this.kernel.skipJsonMembers(start, nameBits);
    return this.at > start;
  }

  /** Consumes the string whose opening quote is at `at`. */
  skipText(): void {
    const { bytes, at, end } = this;
    const afterPlain = plainEnd(bytes, at + 1, end);
    const isPlain = bytes[at] === QUOTE && bytes[afterPlain] === QUOTE;
    this.at = isPlain ? afterPlain + 1 : textEnd(bytes, at, end, this.limits.isLenientJson === true);
    this.textStart = at + 1;
    this.textEnd = this.at - 1;
    this.hasEscapes = !isPlain && bytes.subarray(afterPlain, this.at).includes(BACKSLASH);
  }

  /** Rejects trailing bytes. Some deserializers ignore them, so they could leak data unnoticed. */
  expectEnd(): void {
    if (spaceEnd(this.bytes, this.at, this.end) < this.end) malformed('bytes follow the JSON value');
  }
}
