/**
 * Reads the *frames* (stored records) of an `iggy` segment into the frame table, for as long as they are clearly valid
 * (docs/contract/formats.md §1). `src/engine/segment/iggy/frames.ts` documents the frame layout. The *host* is the
 * calling TypeScript code. A *reason* is an error code, and *marks* are a record's flags.
 *
 * It never reports errors. It stops before a frame that is truncated or too long, has a forbidden field, has a
 * non-increasing offset or fails its checksum, and the host's reader diagnoses that frame. The table has these columns,
 * each with FRAME_ROWS cells:
 *
 *     offset f64 | timestamp low u32 | timestamp high u32 | frame start i32 | payload start i32 | payload end i32 |
 *     frame end i32 | payload reason u8 | header reason u8 | marks u8
 *
 * Invariant: nothing is read outside `at`…`end` of the read buffer, and no length is trusted before its bytes are
 * there.
 */
import { FRAME_ROWS, FRAMES_AT, READ_BUFFER_AT } from './layout';
import { xxh3 } from './xxh3';

const HEADER_BYTES: u64 = 64;
const OFFSET_MAX: u64 = (1 << 53) - 1;

const CHECK_ALL: u32 = 2;
/** Verify a checksum only where a crash may have torn a write: if `followsOn` is false. */
const CHECK_SEAMS: u32 = 3;
const RESTART_MICROS_MIN: u64 = 50_000;

const ROWS: usize = <usize>FRAME_ROWS;
const TIMESTAMP_LOW_AT: usize = FRAMES_AT + ROWS * 8;
const TIMESTAMP_HIGH_AT: usize = TIMESTAMP_LOW_AT + ROWS * 4;
const FRAME_START_AT: usize = TIMESTAMP_HIGH_AT + ROWS * 4;
export const PAYLOAD_START_AT: usize = FRAME_START_AT + ROWS * 4;
export const PAYLOAD_END_AT: usize = PAYLOAD_START_AT + ROWS * 4;
export const FRAME_END_AT: usize = PAYLOAD_END_AT + ROWS * 4;
const PAYLOAD_REASON_AT: usize = FRAME_END_AT + ROWS * 4;
export const HEADER_REASON_AT: usize = PAYLOAD_REASON_AT + ROWS;
export const MARKS_AT: usize = HEADER_REASON_AT + ROWS;

/**
 * Reads up to `most` frames (at most FRAME_ROWS) from `at`…`end` of the read buffer, and returns how many it read.
 * `marks` are the marks that a frame may have (see `src/engine/segment/plain-frame.ts`), or 0 for frames from a file.
 * `checks` is a `ChecksumRule` of `src/engine/segment/frame.ts`.
 */
export function readFrames(at: i32, end: i32, most: i32, marks: u32, checks: u32): i32 {
  let row: i32 = 0;
  let before: u64 = 0;
  while (row < most) {
    const held = <u64>(end - at);
    if (held < HEADER_BYTES) break;
    const frame = READ_BUFFER_AT + <usize>at;
    const lengths = load<u64>(frame, 48);
    const payloadBytes = lengths >> 32;
    const frameBytes = HEADER_BYTES + payloadBytes + (lengths & 0xffffffff);
    const offset = load<u64>(frame, 24);
    if (frameBytes > held || (load<u64>(frame, 56) & ~(<u64>marks)) != 0 || offset > OFFSET_MAX) break;
    if (offset <= before && row > 0) break;
    if (checks != 0 && !(checks == CHECK_SEAMS && followsOn(frame, frameBytes, held))) {
      const checksum = load<u64>(frame);
      if (checksum == 0 ? checks == CHECK_ALL : checksum != xxh3(frame + 8, <usize>frameBytes - 8)) break;
    }
    before = offset;
    const cell = (<usize>row) << 2;
    const timestamp = load<u64>(frame, 32);
    const payloadStart = at + <i32>HEADER_BYTES;
    store<f64>(FRAMES_AT + (cell << 1), <f64>offset);
    store<u32>(TIMESTAMP_LOW_AT + cell, <u32>timestamp);
    store<u32>(TIMESTAMP_HIGH_AT + cell, <u32>(timestamp >> 32));
    store<i32>(FRAME_START_AT + cell, at);
    store<i32>(PAYLOAD_START_AT + cell, payloadStart);
    store<i32>(PAYLOAD_END_AT + cell, payloadStart + <i32>payloadBytes);
    at += <i32>frameBytes;
    store<i32>(FRAME_END_AT + cell, at);
    store<u8>(MARKS_AT + <usize>row, load<u8>(frame, 56));
    row++;
  }
  return row;
}

/**
 * True if the next frame has the next offset, and came too soon for a server restart in between. The read buffer has
 * `held` bytes from `frame` on. `src/engine/segment/iggy/crash.ts` has the same function.
 */
function followsOn(frame: usize, frameBytes: u64, held: u64): bool {
  const next = frame + <usize>frameBytes;
  if (frameBytes + HEADER_BYTES > held || load<u64>(next, 24) != load<u64>(frame, 24) + 1) return false;
  return load<u64>(next, 32) - load<u64>(frame, 32) < RESTART_MICROS_MIN;
}

/** Fills a row for a record that is all payload, without a timestamp, headers or marks. */
export function storeLine(row: i32, offset: f64, start: i32, end: i32): void {
  const cell = (<usize>row) << 2;
  store<f64>(FRAMES_AT + (cell << 1), offset);
  store<u32>(TIMESTAMP_LOW_AT + cell, 0);
  store<u32>(TIMESTAMP_HIGH_AT + cell, 0);
  store<i32>(FRAME_START_AT + cell, start);
  store<i32>(PAYLOAD_START_AT + cell, start);
  store<i32>(PAYLOAD_END_AT + cell, end);
  store<i32>(FRAME_END_AT + cell, end);
  store<u8>(MARKS_AT + <usize>row, 0);
}
