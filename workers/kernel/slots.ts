/**
 * Writes *slots*, for all of the kernel's parsers (*walkers*). A slot holds one value that a filter reads, and each
 * record has a row of them. `src/core/record/slots.ts` defines what slots mean and the order of their columns.
 *
 * A walker must call `openRow` before each payload.
 */

// Slot kinds: `src/core/record/slots.ts`.
export const SLOT_NULL: u8 = 1;
export const SLOT_FALSE: u8 = 2;
export const SLOT_TRUE: u8 = 3;
export const SLOT_INTEGER: u8 = 4;
export const SLOT_INTEGER_WIDE: u8 = 5;
export const SLOT_NEGATIVE_WIDE: u8 = 6;
export const SLOT_DOUBLE: u8 = 7;
export const SLOT_STRING: u8 = 8;
export const SLOT_STRING_ESCAPED: u8 = 9;
export const SLOT_ARRAY: u8 = 10;
export const SLOT_OBJECT: u8 = 11;
const SLOT_TYPED: u8 = 16;
export const SLOT_UNSET: u8 = 16;

// Columns of the slots, in the order of `src/core/record/slots.ts`.

/** Where the row that is being filled begins, in every column. */
let numbersAt: usize = 0;
let highAt: usize = 0;
let lowAt: usize = 0;
let startsAt: usize = 0;
let endsAt: usize = 0;
let kindsAt: usize = 0;

/** Selects `row` of the table at `at`, which has `rows` rows of `count` slots, and marks its slots as missing. */
export function openRow(at: usize, rows: usize, count: usize, row: usize): void {
  const cells = rows * count;
  const base = row * count;
  numbersAt = at + (base << 3);
  highAt = at + (cells << 3) + (base << 2);
  lowAt = highAt + (cells << 2);
  startsAt = lowAt + (cells << 2);
  endsAt = startsAt + (cells << 2);
  kindsAt = at + cells * 24 + base;
  if (count <= 8) {
    // This may spill into later rows, which is safe because they are filled afterwards.
    store<u64>(kindsAt, 0);
  } else memory.fill(kindsAt, 0, count);
}

/** Selects the `cells` cells of the tape at `at` as the slots to write to, without clearing them. */
export function openCells(at: usize, cells: usize): void {
  numbersAt = at;
  highAt = at + (cells << 3);
  lowAt = highAt + (cells << 2);
  startsAt = lowAt + (cells << 2);
  endsAt = startsAt + (cells << 2);
  kindsAt = endsAt + (cells << 2);
}

/** Makes the slots `from`…`to` of the row missing. */
export function clearSlots(from: i32, to: i32): void {
  // PERF: a fill is a call out of the module, which only pays for many slots.
  if (to - from > 16) memory.fill(kindsAt + <usize>from, 0, <usize>(to - from));
  else for (let slot = from; slot < to; slot++) store<u8>(kindsAt + <usize>slot, 0);
}
export function putKind(slot: i32, kind: u8): void {
  store<u8>(kindsAt + <usize>slot, kind);
}
/** Positions in the read buffer. */
export function putRange(slot: i32, start: usize, end: usize): void {
  store<u32>(startsAt + ((<usize>slot) << 2), <u32>start);
  store<u32>(endsAt + ((<usize>slot) << 2), <u32>end);
}
/** Sets only the end of a slot's range. */
export function putEnd(slot: i32, end: usize): void {
  store<u32>(endsAt + ((<usize>slot) << 2), <u32>end);
}
/** Tags the value that is already in the slot with the code of a logical type (its *meaning*), such as a UUID. */
export function putMeaning(slot: i32, meaning: i32): void {
  const kind = load<u8>(kindsAt + <usize>slot);
  putKind(slot, kind | SLOT_TYPED);
  // The code is stored in the column of ends. A string needs that column, so its code goes into `high` instead.
  store<i32>((kind == SLOT_STRING || kind == SLOT_STRING_ESCAPED ? highAt : endsAt) + ((<usize>slot) << 2), meaning);
}
export function putNumber(slot: i32, value: f64): void {
  store<f64>(numbersAt + ((<usize>slot) << 3), value);
}
export function putWords(slot: i32, value: u64): void {
  store<u32>(highAt + ((<usize>slot) << 2), <u32>(value >> 32));
  store<u32>(lowAt + ((<usize>slot) << 2), <u32>value);
}
