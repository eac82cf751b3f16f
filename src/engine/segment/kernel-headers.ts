/**
 * Reads record headers like `header-walker.ts`, but in the WebAssembly module (the kernel) and for many records per
 * call (docs/contract/formats.md §3).
 *
 * The kernel's frame table has one row for each record that the kernel has located in its read buffer. When the headers
 * of one row are needed, the following rows are read ahead. Each call reads twice as many rows as were used from the
 * previous call, which bounds the wasted work.
 *
 * The JavaScript `HeaderWalker` fills the same slots for a record that has no row (it is outside the read buffer, or
 * was read alone), and for headers that break Iggy's rules (an "odd" block, see `plain-frame.ts`).
 *
 * Invariants: nothing is allocated per record. All readers share one region of kernel memory, but never see each
 * other's results, because a reader reloads the region if another reader used it last.
 */
import type { Kernel } from '../../core/kernel.js';
import { Slots, SLOT_BYTES } from '../../core/record/slots.js';
import { HeaderWalker } from './header-walker.js';

const WHOLE = -1;
const NOTHING_READ = -2;

/** Sizes in the image: the hash table of wanted keys for the kernel. `workers/kernel/headers.ts` has its layout. */
const IMAGE_HEADER_BYTES = 16;
const KEY_ROW_BYTES = 32;
/** A key of up to this many bytes is stored inside its row of the image. */
const ROW_KEY_BYTES = 16;

/** Creates a reader for `keys`. It uses the kernel if there is one and the keys fit in it. */
export function headerReader(keys: readonly string[], kernel: Kernel | undefined): HeaderWalker | KernelHeaders {
  if (kernel === undefined) return new HeaderWalker(keys);
  const rows = Math.min(kernel.frames.rows, slotRows(keys.length, kernel));
  const image = rows > 0 ? headerImage(keys, rows, kernel.exports.HEADER_IMAGE_BYTES.value) : null;
  return image === null ? new HeaderWalker(keys) : new KernelHeaders(keys, rows, image, kernel);
}

function slotRows(keys: number, { exports }: Kernel): number {
  return Math.floor(exports.HEADER_SLOTS_BYTES.value / (keys * SLOT_BYTES));
}

export class KernelHeaders {
  /** Slot `i` holds the value of key `i`, as in `HeaderWalker`. There is a row of slots for each record read ahead. */
  readonly slots: Slots;
  private readonly kernel: Kernel;
  private readonly image: Uint8Array;
  private readonly portable: HeaderWalker;
  private readonly rowsMax: number;
  /**
   * The slots hold rows `first`…`end` of the batch `batch`. `what` says which headers were read: the slot number of one
   * key, WHOLE for all keys, or NOTHING_READ.
   */
  private what = NOTHING_READ;
  private batch = 0;
  private first = 0;
  private end = 0;
  /** How many of those rows were used. */
  private used = 0;
  private lastAsked = 0;

  /** `image` is {@link headerImage} of the keys for slots of `rows` rows. */
  constructor(keys: readonly string[], rows: number, image: Uint8Array, kernel: Kernel) {
    this.kernel = kernel;
    this.image = image;
    this.rowsMax = rows;
    this.slots = new Slots(keys.length, { buffer: kernel.buffer, at: kernel.exports.HEADER_SLOTS_AT.value, rows });
    this.portable = new HeaderWalker(keys, this.slots);
  }

  /** Reads the whole block `bytes[start, end)`; false if any of it is malformed. */
  readAll(bytes: Uint8Array, start: number, end: number, isOdd = false): boolean {
    if (!isOdd && this.isRow(bytes, start, end)) return this.isRowGood(this.kernel.frames.row, WHOLE);
    this.leaveRows();
    return this.portable.readAll(bytes, start, end, isOdd);
  }

  /** See {@link HeaderWalker.readOnly}. */
  readOnly(slot: number, bytes: Uint8Array, start: number, end: number, isOdd = false): boolean {
    if (!isOdd && this.isRow(bytes, start, end)) return this.isRowGood(this.kernel.frames.row, slot);
    this.leaveRows();
    return this.portable.readOnly(slot, bytes, start, end, isOdd);
  }

  /** Reads the headers of one or more of the rows `[from, end)`. Returns the first row not read. See `HeaderReader`. */
  readRows(from: number, end: number): number {
    this.isRowGood(from, WHOLE);
    const past = Math.min(this.end, end);
    this.used = Math.max(this.used, past - this.first);
    return past;
  }

  /** True if the block is that of the current row of the frame table. */
  private isRow(bytes: Uint8Array, start: number, end: number): boolean {
    const { readBuffer, frames } = this.kernel;
    return bytes === readBuffer && frames.isHeaderBlock(start, end);
  }

  private isRowGood(row: number, what: number): boolean {
    const { kernel } = this;
    const isRead =
      row < this.end &&
      row >= this.first &&
      what === this.what &&
      kernel.frames.batch === this.batch &&
      kernel.headerOwner === this;
    if (!isRead) this.readFrom(row, what);
    else if (row !== this.lastAsked) this.used++;
    this.lastAsked = row;
    this.slots.base = (row - this.first) * this.slots.count;
    return kernel.frames.headerReasons[row] === 0;
  }

  private readFrom(row: number, what: number): void {
    const { kernel } = this;
    const { exports, frames } = kernel;
    if (kernel.headerOwner !== this) {
      new Uint8Array(kernel.buffer).set(this.image, exports.HEADER_IMAGE_AT.value);
      kernel.headerOwner = this;
      this.used = 0;
    }
    const ahead = what === this.what ? Math.max(1, 2 * this.used) : 1;
    const count = Math.min(ahead, this.rowsMax, frames.count - row);
    if (what === WHOLE) exports.readHeaders(row, count);
    else exports.readHeader(row, count, what);
    this.what = what;
    this.batch = frames.batch;
    this.first = row;
    this.end = row + count;
    this.used = 1;
  }

  /** Discards the rows that were read ahead, because `HeaderWalker` is about to overwrite the first row. */
  private leaveRows(): void {
    this.kernel.headerOwner = null;
    this.what = NOTHING_READ;
    this.slots.base = 0;
  }
}

/**
 * Serializes the keys as the hash table that `workers/kernel/headers.ts` reads, for `rows` rows of slots. The keys must
 * be distinct and not empty. Returns null if the result would be longer than `bytesMax`.
 */
function headerImage(keys: readonly string[], rows: number, bytesMax: number): Uint8Array | null {
  const encoder = new TextEncoder();
  const texts = keys.map((key) => encoder.encode(key));
  let heads = 1;
  while (heads < texts.length * 2) heads *= 2;
  const rowsAt = IMAGE_HEADER_BYTES + heads * 4;
  let restAt = rowsAt + texts.length * KEY_ROW_BYTES;
  const length = texts.reduce((sum, text) => (text.length > ROW_KEY_BYTES ? sum + text.length : sum), restAt);
  if (length > bytesMax) return null;
  const image = new Uint8Array(length);
  const view = new DataView(image.buffer);
  [texts.length, heads - 1, texts.length * rows, rowsAt].forEach((word, i) => view.setUint32(i * 4, word, true));
  for (const [slot, text] of texts.entries()) {
    const row = rowsAt + slot * KEY_ROW_BYTES;
    image.set(text.subarray(0, 8), row);
    if (text.length >= 8) image.set(text.subarray(-8), row + 8);
    const chain = IMAGE_HEADER_BYTES + (hashOf(view, row, text.length) & (heads - 1)) * 4;
    view.setUint32(row + 16, text.length, true);
    view.setUint32(row + 20, view.getUint32(chain, true), true);
    view.setUint32(chain, slot + 1, true);
    if (text.length <= ROW_KEY_BYTES) continue;
    view.setUint32(row + 24, restAt, true);
    image.set(text, restAt);
    restAt += text.length;
  }
  return image;
}

/** Hashes the key whose first and last bytes are at `row`. The kernel computes the same hash. */
function hashOf(view: DataView, row: number, length: number): number {
  const word = (at: number) => view.getInt32(row + at, true);
  const folded = word(0) ^ Math.imul(word(4), 0x85ebca6b) ^ Math.imul(word(8), 0xc2b2ae35) ^ word(12);
  const mixed = Math.imul(folded + length, 0x9e3779b1);
  return mixed ^ (mixed >>> 15);
}
