/**
 * A tape holds whole values, including their contents, in flat typed arrays that are reused for every record.
 *
 * Slots (`slots.ts`) hold scalars, which is enough for most filters. A tape serves those that need more: each element
 * of an array, the members of an object, or equality with a whole value. A decoder (walker) writes a slot's value to
 * the tape on demand, and the filter reads it. Neither allocates, unless the tape has to grow.
 *
 * Cells are in document order, each container before its contents. The first child of cell `c` is `c + 1`, and its next
 * sibling is `past[c]`. For example, `[[1, 2], 3]` takes five cells, with `past` = 5, 4, 3, 4, 5.
 *
 * Objects of one type can share members that were never written, such as Protobuf defaults. These are on the tape once,
 * and the objects point to them (`sharedOf`). Otherwise an array of two-byte messages with a thousand fields each would
 * exhaust memory.
 *
 * Invariants: `c < past[c] <= count`. A container's cells end at its `past`. Repeated members are all kept, in order,
 * and the last one wins.
 */
import { SLOT_BYTES, SLOT_MISSING, Slots } from './slots.js';

/**
 * The key kind that marks an object's first cell as a link rather than a member. Its `slots.starts` is the cell of the
 * object whose members are shared.
 */
const KEY_OF_SHARED = SLOT_MISSING;

/** Bytes of a cell in all columns. */
const CELL_BYTES = SLOT_BYTES + 13;

/** Cells of a new tape; it doubles as it grows. */
const CELLS_FIRST = 1024;

/**
 * Once a record has used this many cells, or one per byte of a larger payload, the tape is cleared before the next value
 * is written.
 *
 * A payload needs at most one cell per byte (half that in JSON), so values that aren't nested in each other all fit. A
 * tape therefore never uses more than two million cells, 80 MB, per MiB of payload, and only while such payloads keep
 * coming. Avro can double that, because its nulls take no bytes.
 */
const CELLS_BEFORE_CLEAR = 1024 * 1024;

/** The size up to which a tape never shrinks, 2.5 MB. A larger tape is freed once small records follow. */
const CELLS_KEPT = 64 * 1024;

/**
 * The next size after that, which is enough for a payload of 1 MiB. Only pages that are written take memory, so one
 * large step costs less than several small ones.
 */
const CELLS_LARGE = CELLS_BEFORE_CLEAR + CELLS_KEPT;

export type TapeColumn = Float64Array | Uint32Array | Int32Array | Uint8Array;

/** Memory for a tape. `cells` must be a multiple of 4, and `at` a multiple of 8. */
export interface TapeMemory {
  readonly buffer: ArrayBuffer;
  readonly at: number;
  readonly cells: number;
}

interface TapeColumns {
  readonly slots: Slots;
  readonly past: Int32Array;
  readonly keyStarts: Int32Array;
  readonly keyEnds: Int32Array;
  readonly keyKinds: Uint8Array;
}

/** Lookup state for an object with many members. */
interface WideObject {
  /** How often its members have been searched. */
  searches: number;
  /** The cell of the last member with each key. Null until this index has been built. */
  readonly members: ReadonlyMap<string, number> | null;
}

export class ValueTape {
  /** The initial columns, which the tape returns to when it shrinks. */
  private readonly first: TapeColumns;
  /**
   * The value of each cell, stored like a slot. Strings are at `starts`…`ends` of the record's bytes and may need the
   * walker's `unescape`. Containers need no range.
   */
  slots: Slots;
  /** For each cell, the first cell after its value. */
  past: Int32Array;
  /**
   * The key of each cell that is an object member: SLOT_STRING or SLOT_STRING_ESCAPED, and a range. SLOT_TYPED is added
   * if the key is the text of an integer or a boolean. Meaningless for other cells.
   */
  keyKinds: Uint8Array;
  keyStarts: Int32Array;
  keyEnds: Int32Array;
  /** Cells in use. */
  count = 0;
  /** Large objects, keyed by the cell of their first member, to speed up repeated lookups. */
  readonly wideObjects = new Map<number, WideObject>();
  /** Large arrays by cell, each with the cells of evenly spaced elements, to speed up indexing. */
  readonly wideArrays = new Map<number, readonly number[]>();
  /** Increases whenever the tape is cleared. Cell numbers from an earlier epoch are invalid. */
  epoch = 0;

  /** The owner and the record that the current values belong to. */
  private owner: object | null = null;
  private serial = 0;

  /** The tape uses `memory` while its cells fit. Passing the kernel's memory lets the kernel write cells too. */
  constructor(memory: TapeMemory = newMemory(CELLS_FIRST)) {
    this.first = columnsIn(memory);
    ({
      slots: this.slots,
      past: this.past,
      keyKinds: this.keyKinds,
      keyStarts: this.keyStarts,
      keyEnds: this.keyEnds,
    } = this.first);
  }

  /**
   * Clears the tape unless it already belongs to record `serial` of `owner`. Each record must have a different
   * `serial`.
   */
  beginFor(owner: object, serial: number): void {
    if (owner === this.owner && serial === this.serial) return;
    this.owner = owner;
    this.serial = serial;
    this.shrink();
  }

  /** Clears the tape. A large one that was hardly used is freed. */
  shrink(): void {
    if (this.past.length > CELLS_KEPT && this.count < CELLS_KEPT / 2) this.takeColumns(this.first);
    this.clear();
  }

  /** True while the columns are not in the memory that the tape was made with. */
  get hasGrown(): boolean {
    return this.past !== this.first.past;
  }

  /** Gives back the memory of a very large tape, and forgets its values. Call it when no record may follow soon. */
  release(): void {
    if (this.past.length <= CELLS_LARGE) return;
    this.takeColumns(this.first);
    this.clear();
  }

  /** Grows the tape, if necessary, so that `cells` more cells fit. */
  reserve(cells: number): void {
    if (this.count + cells > this.past.length) this.grow(this.count + cells);
  }

  /** Clears the tape if another value of the same record might not fit. Call it before writing a value. */
  clearIfFull(payloadBytes: number): void {
    if (this.count >= Math.max(CELLS_BEFORE_CLEAR, payloadBytes)) this.clear();
  }

  /** Forgets every value. */
  clear(): void {
    this.count = 0;
    this.epoch += 1;
    if (this.wideObjects.size > 0) this.wideObjects.clear();
    if (this.wideArrays.size > 0) this.wideArrays.clear();
  }

  /** Appends a cell with the scalar value at `index` of `slots`. */
  addScalar(slots: Slots, index: number): void {
    const cell = this.add();
    this.slots.take(cell, slots, index);
  }

  /** Appends a cell and returns it. Growing replaces the column arrays, so read them again afterwards. */
  add(): number {
    const cell = this.count++;
    if (cell === this.past.length) this.grow(this.count);
    this.past[cell] = cell + 1;
    return cell;
  }

  /** Returns the first own member of the object at `cell`, or its `past` if it has none. Follow `past` for the rest. */
  firstMember(cell: number): number {
    return this.sharedOf(cell) < 0 ? cell + 1 : this.past[cell + 1]!;
  }

  /**
   * Returns the object that supplies default members for the one at `cell`, or −1. An object's own members take
   * precedence. Links are never chained.
   */
  sharedOf(cell: number): number {
    const first = cell + 1;
    return first < this.past[cell]! && this.keyKinds[first] === KEY_OF_SHARED ? this.slots.starts[first]! : -1;
  }

  private grow(needed: number): void {
    const cells = Math.max(this.past.length * 2, Math.ceil(needed / 4) * 4);
    const grown = columnsIn(newMemory(cells > CELLS_KEPT ? Math.max(cells, CELLS_LARGE) : cells));
    const targets = listOf(grown);
    listOf(this).forEach((column, at) => copySparse(column.subarray(0, this.count), targets[at]!));
    this.takeColumns(grown);
  }

  private takeColumns({ slots, past, keyKinds, keyStarts, keyEnds }: TapeColumns): void {
    if (this.hasGrown && this.past.length > CELLS_KEPT) freeNow(this.past.buffer as ArrayBuffer);
    this.slots = slots;
    this.past = past;
    this.keyKinds = keyKinds;
    this.keyStarts = keyStarts;
    this.keyEnds = keyEnds;
  }
}

function listOf({ slots, past, keyStarts, keyEnds, keyKinds }: TapeColumns): TapeColumn[] {
  const { numbers, high, low, starts, ends, kinds } = slots;
  return [numbers, high, low, starts, ends, kinds, past, keyStarts, keyEnds, keyKinds];
}

export function newMemory(cells: number): TapeMemory {
  return { buffer: new ArrayBuffer(cells * CELL_BYTES), at: 0, cells };
}

/** The WebAssembly kernel relies on this order of columns. */
function columnsIn({ buffer, at, cells }: TapeMemory): TapeColumns {
  const behindSlots = at + cells * SLOT_BYTES;
  return {
    slots: new Slots(1, { buffer, at, rows: cells }),
    past: new Int32Array(buffer, behindSlots, cells),
    keyStarts: new Int32Array(buffer, behindSlots + cells * 4, cells),
    keyEnds: new Int32Array(buffer, behindSlots + cells * 8, cells),
    keyKinds: new Uint8Array(buffer, behindSlots + cells * 12, cells),
  };
}

const ZEROS = new Uint8Array(64 * 1024);

/** Copies `from` to the start of `to`, which must be new. Blocks of zeros are left out, so their pages stay unused. */
function copySparse(from: ArrayBufferView, to: ArrayBufferView): void {
  const target = new Uint8Array(to.buffer, to.byteOffset, to.byteLength);
  for (let at = 0; at < from.byteLength; at += ZEROS.length) {
    const block = Buffer.from(from.buffer, from.byteOffset + at, Math.min(ZEROS.length, from.byteLength - at));
    if (block.compare(ZEROS, 0, block.length) !== 0) target.set(block, at);
  }
}

/**
 * Frees a buffer and leaves its views empty. An idle worker may not collect garbage for a long time, so the buffer is
 * moved into a message for a closed port, which drops it.
 */
function freeNow(buffer: ArrayBuffer): void {
  const { port1 } = new MessageChannel();
  port1.close();
  port1.postMessage(null, [buffer]);
}
