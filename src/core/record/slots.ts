/**
 * Slots hold the values that a walker (a decoder that extracts only the paths that filters read) finds in one payload
 * or header block. They are flat typed arrays that are reused for every record, so nothing is allocated.
 *
 * Slot `i` describes the value at wanted path `i`: its kind, its byte range and, for a number, its value. Every codec's
 * walker (TypeScript or WebAssembly) and the header walker write slots, and the program reads them. They are in `core`
 * because three layers share them.
 *
 * Invariant: only the fields that a kind's comment mentions are meaningful for that kind. The kernel's JSON walker
 * also puts the range of a number's text into `starts`…`ends`.
 */

/** The path leads nowhere in this payload. */
export const SLOT_MISSING = 0;
export const SLOT_NULL = 1;
export const SLOT_FALSE = 2;
export const SLOT_TRUE = 3;
/**
 * Integer within ±(2^53−1): exact in `numbers`. In a header `high` is 1 if the value's kind is an unsigned one, else 0.
 */
export const SLOT_INTEGER = 4;
/** A larger positive integer, up to 2^64−1, in `high` and `low`. */
export const SLOT_INTEGER_WIDE = 5;
/** A smaller negative integer, down to −2^63, as two's complement in `high` and `low`. */
export const SLOT_NEGATIVE_WIDE = 6;
/** Double in `numbers`. It may be NaN or infinite in a header, and in a payload that is read for `cel`. */
export const SLOT_DOUBLE = 7;
/** Text, with its UTF-8 bytes at `starts`…`ends` (quotes excluded). */
export const SLOT_STRING = 8;
/**
 * Text that needs decoding, such as a JSON string with escapes or an enum symbol. Pass `starts`…`ends` to the walker's
 * `unescape`.
 */
export const SLOT_STRING_ESCAPED = 9;
/** Array: its whole encoded bytes at `starts`…`ends`. */
export const SLOT_ARRAY = 10;
/** Object: its whole encoded bytes at `starts`…`ends`. In a header: bytes that are neither text nor a number. */
export const SLOT_OBJECT = 11;

/**
 * Added to the kind of a value that has a logical type (`meaning.ts`). `ends`, or `high` for a string, then holds that
 * type's index in the walker's `meanings`. A payload's walker writes such kinds only with `isTyped` in its limits.
 */
export const SLOT_TYPED = 16;
/** `kind & SLOT_PLAIN` is the kind without SLOT_TYPED. */
export const SLOT_PLAIN = SLOT_TYPED - 1;
/** A Protobuf wrapper that isn't set. It is missing, but compares as null. */
export const SLOT_UNSET = SLOT_TYPED + SLOT_MISSING;
/**
 * A 32-bit float in `numbers`. That is a double's only logical type, so it needs no index. Header walkers always write
 * this kind, because filters of all languages share their slots.
 */
export const SLOT_FLOAT = SLOT_TYPED + SLOT_DOUBLE;

/** Bytes that one slot takes. */
export const SLOT_BYTES = 25;

/** External memory for slots: `rows * count * SLOT_BYTES` bytes starting at `at`, which must be a multiple of 8. */
export interface SlotMemory {
  readonly buffer: ArrayBuffer;
  readonly at: number;
  readonly rows: number;
}

/**
 * Extracted values, with one row of `count` slots per record of a batch. Slot `i` of the current record is at index
 * `base + i` of every array. `starts` and `ends` are half-open ranges in the buffer that the walker was given.
 */
export class Slots {
  /** Slots of one record. */
  readonly count: number;
  readonly rows: number;
  /** Where the current record's row begins, a multiple of `count`. A walker that fills rows in advance moves it. */
  base = 0;
  readonly numbers: Float64Array;
  readonly high: Uint32Array;
  readonly low: Uint32Array;
  readonly starts: Int32Array;
  readonly ends: Int32Array;
  readonly kinds: Uint8Array;

  /** Allocates one row, or uses the rows of `memory`. The kernel depends on this order of columns. */
  constructor(count: number, memory?: SlotMemory) {
    this.count = count;
    this.rows = memory?.rows ?? 1;
    const cells = count * this.rows;
    const { buffer, at } = memory ?? { buffer: new ArrayBuffer(cells * SLOT_BYTES), at: 0 };
    this.numbers = new Float64Array(buffer, at, cells);
    this.high = new Uint32Array(buffer, at + cells * 8, cells);
    this.low = new Uint32Array(buffer, at + cells * 12, cells);
    this.starts = new Int32Array(buffer, at + cells * 16, cells);
    this.ends = new Int32Array(buffer, at + cells * 20, cells);
    this.kinds = new Uint8Array(buffer, at + cells * 24, cells);
  }

  /** Makes every slot of the current row missing. */
  clearRow(): void {
    this.kinds.fill(SLOT_MISSING, this.base, this.base + this.count);
  }

  /** Copies the current row of `from`, which must have the same `count`. Allocates nothing. */
  takeRow(from: Slots): void {
    for (let slot = 0; slot < this.count; slot++) this.take(this.base + slot, from, from.base + slot);
  }

  /** Copies the value at index `at` of `from` to the index `to`. */
  take(to: number, from: Slots, at: number): void {
    this.numbers[to] = from.numbers[at]!;
    this.high[to] = from.high[at]!;
    this.low[to] = from.low[at]!;
    this.starts[to] = from.starts[at]!;
    this.ends[to] = from.ends[at]!;
    this.kinds[to] = from.kinds[at]!;
  }
}
