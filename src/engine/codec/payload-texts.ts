/** Reads the texts in one binary payload, for the plain decoders. */
import { bufferOf } from '../../core/record/buffer-of.js';
import { Fault, MALFORMED } from '../../core/record/verdict.js';

const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** A text that is cut from a string keeps all of that string in memory, so it must be short. */
const STRETCH_BYTES = 1024;

/** For a longer text, a call of the decoder costs less than looking at each byte here. */
const SHORT_BYTES_MAX = 128;

/** PERF: each call that makes a string from bytes is costly. So short ASCII texts are cut from one such string. */
export class PayloadTexts {
  readonly #bytes: Uint8Array;
  /** Some bytes as Latin-1, and where they start. */
  #stretch = '';
  #start = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Throws a `Fault` unless the bytes are UTF-8. */
  between(start: number, end: number): string {
    const bytes = this.#bytes;
    if (end - start > SHORT_BYTES_MAX || !isAscii(bytes, start, end)) return decoded(bytes.subarray(start, end));
    if (start < this.#start || end > this.#start + this.#stretch.length) {
      this.#start = start;
      this.#stretch = bufferOf(bytes).toString('latin1', start, start + STRETCH_BYTES);
    }
    return this.#stretch.slice(start - this.#start, end - this.#start);
  }
}

function isAscii(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at]! >= 0x80) return false;
  return true;
}

function decoded(bytes: Uint8Array): string {
  try {
    return UTF8.decode(bytes);
  } catch {
    throw new Fault(MALFORMED);
  }
}
