/** Decodes the UTF-8 strings in one binary payload, for the JavaScript decoders that build whole values. */
import { isUtf8 } from 'node:buffer';
import { bufferOf } from '../../core/record/buffer-of.js';
import { Fault, MALFORMED } from '../../core/record/verdict.js';

const UTF8 = new TextDecoder('utf-8', { ignoreBOM: true });

/** How many bytes are converted at once. Kept small, because in V8 a slice keeps its whole parent string alive. */
const STRETCH_BYTES = 1024;

/** For a longer string, calling `TextDecoder` is cheaper than checking here that each byte is ASCII. */
const SHORT_BYTES_MAX = 128;

/**
 * PERF: each conversion from bytes to a string is costly. So a stretch of the payload is converted once, and short
 * ASCII strings are sliced from the result.
 */
export class PayloadTexts {
  /** True if a string had invalid UTF-8, which became U+FFFD. */
  isRepaired = false;
  readonly #bytes: Uint8Array;
  readonly #repairs: boolean;
  /** The current stretch of the payload as Latin-1, and its position in the payload. */
  #stretch = '';
  #start = 0;

  constructor(bytes: Uint8Array, repairs: boolean = false) {
    this.#bytes = bytes;
    this.#repairs = repairs;
  }

  /** Throws a `Fault` unless the bytes are UTF-8, or `repairs` was given. */
  between(start: number, end: number): string {
    const bytes = this.#bytes;
    if (end - start > SHORT_BYTES_MAX || !isAscii(bytes, start, end)) return this.#decode(bytes.subarray(start, end));
    if (start < this.#start || end > this.#start + this.#stretch.length) {
      this.#start = start;
      this.#stretch = bufferOf(bytes).toString('latin1', start, start + STRETCH_BYTES);
    }
    return this.#stretch.slice(start - this.#start, end - this.#start);
  }

  #decode(bytes: Uint8Array): string {
    const text = UTF8.decode(bytes);
    if (!text.includes('\uFFFD') || isUtf8(bytes)) return text;
    if (!this.#repairs) throw new Fault(MALFORMED, 'a string that is not UTF-8');
    this.isRepaired = true;
    return text;
  }
}

function isAscii(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at]! >= 0x80) return false;
  return true;
}
