/**
 * Copies a large array or object from the WebAssembly kernel to a tape in JavaScript memory. A tape is a flat list with
 * one cell per value, stored as one typed array (column) per attribute (`core/record/value-tape.ts`).
 *
 * WebAssembly memory can't be freed, so the kernel's own tape is short. The kernel writes a larger value in parts of a
 * few thousand cells, and this file copies each part out.
 *
 * Only the columns that a part uses are copied, because pages that are never written take no memory. An array of small
 * integers thus needs 13 of a cell's 38 bytes.
 */
import type { Kernel } from '../../core/kernel.js';
import {
  SLOT_DOUBLE,
  SLOT_INTEGER,
  SLOT_INTEGER_WIDE,
  SLOT_MISSING,
  SLOT_NEGATIVE_WIDE,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_TYPED,
} from '../../core/record/slots.js';
import { type TapeColumn, ValueTape } from '../../core/record/value-tape.js';

const TYPED_KINDS = Array.from({ length: SLOT_OBJECT + 1 - SLOT_INTEGER }, (_, at) => SLOT_TYPED + SLOT_INTEGER + at);

export class TapeParts {
  private readonly writeTapePart: (base: number) => number;
  private readonly part: ValueTape;
  /**
   * Lists the containers that began in an earlier part and end in this part: a count, then for each container its cell
   * and its `past` (the cell after its contents).
   */
  private readonly ends: Int32Array;

  /** `writeTapePart` is the function of the kernel that writes the next part for one codec. */
  constructor({ exports, buffer }: Kernel, writeTapePart: (base: number) => number) {
    this.writeTapePart = writeTapePart;
    this.part = new ValueTape({ buffer, at: exports.PART_AT.value, cells: exports.PART_CELLS.value });
    this.ends = new Int32Array(buffer, exports.PART_ENDS_AT.value, exports.PART_ENDS_BYTES.value / 4);
  }

  /** Appends the value that was last chosen in the kernel to `tape`. */
  writeTape(tape: ValueTape): void {
    const { writeTapePart, part, ends } = this;
    for (;;) {
      const count = writeTapePart(tape.count);
      // Containers may also end after the last cell.
      for (let at = 1; at <= ends[0]!; at++) tape.past[ends[at * 2 - 1]!] = ends[at * 2]!;
      if (count === 0) return;
      tape.reserve(count);
      append(tape, part, count);
      // The kernel writes keys only for object members. Stale keys would make the next part's key columns look used.
      part.keyKinds.fill(SLOT_MISSING, 0, count);
    }
  }
}

/** Appends the first `count` cells of `part`. */
function append(tape: ValueTape, part: ValueTape, count: number): void {
  const copy = (to: TapeColumn, from: TapeColumn): void => to.set(from.subarray(0, count), tape.count);
  const has = (column: Uint8Array, ...kinds: number[]): boolean =>
    kinds.some((kind) => Buffer.from(column.buffer, column.byteOffset, count).includes(kind));
  const { slots } = part;
  copy(tape.slots.kinds, slots.kinds);
  copy(tape.past, part.past);
  const isTyped = has(slots.kinds, ...TYPED_KINDS);
  if (isTyped) copy(tape.slots.ends, slots.ends);
  if (isTyped || has(slots.kinds, SLOT_INTEGER, SLOT_DOUBLE)) copy(tape.slots.numbers, slots.numbers);
  if (isTyped || has(slots.kinds, SLOT_INTEGER_WIDE, SLOT_NEGATIVE_WIDE)) {
    copy(tape.slots.high, slots.high);
    copy(tape.slots.low, slots.low);
  }
  if (has(slots.kinds, SLOT_STRING, SLOT_STRING_ESCAPED, SLOT_TYPED + SLOT_STRING, SLOT_TYPED + SLOT_STRING_ESCAPED)) {
    copy(tape.slots.starts, slots.starts);
    copy(tape.slots.ends, slots.ends);
  }
  if (has(part.keyKinds, SLOT_STRING, SLOT_STRING_ESCAPED, SLOT_TYPED + SLOT_STRING_ESCAPED)) {
    copy(tape.keyKinds, part.keyKinds);
    copy(tape.keyStarts, part.keyStarts);
    copy(tape.keyEnds, part.keyEnds);
  }
  // A cell of kind SLOT_MISSING is a link to members that several objects share, such as Protobuf defaults.
  if (has(slots.kinds, SLOT_MISSING)) {
    copy(tape.slots.starts, slots.starts);
    copy(tape.keyKinds, part.keyKinds);
  }
  tape.count += count;
}
