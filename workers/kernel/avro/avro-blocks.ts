/** Reads the header of a block of an Avro array or map: its item count, and its optional size in bytes. */
import { long, readLong } from './avro-scalars';

// Error codes (*reasons*), as in `src/core/record/verdict.ts`.
export const NO_REASON: i32 = 0;
export const MALFORMED: i32 = 6;
export const TOO_LARGE: i32 = 7;
export const TOO_DEEP: i32 = 8;

/** Results of `readBlock`: the number of items, the address of the first, and the block's declared end or 0. */
export let blockItems: i32 = 0;
export let itemsAt: usize = 0;
export let blockEnd: usize = 0;

/** Reads a block's header. `left` is how many more values the datum may have. Returns an error code or NO_REASON. */
export function readBlock(from: usize, end: usize, left: i32): i32 {
  blockEnd = 0;
  itemsAt = readLong(from, end);
  if (itemsAt == 0) return MALFORMED;
  const isSized = long < 0;
  const items = isSized ? <u64>-long : <u64>long;
  if (items > <u64>left) return TOO_LARGE;
  blockItems = <i32>items;
  if (isSized) {
    itemsAt = readLong(itemsAt, end);
    if (itemsAt == 0 || <u64>long > <u64>(end - itemsAt)) return MALFORMED;
    blockEnd = itemsAt + <usize>long;
  }
  return NO_REASON;
}
