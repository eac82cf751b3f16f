/**
 * Distinguishes the remains of a crash from damage in Iggy's files.
 *
 * If the server dies during a write, the file ends in a partial record. Iggy 0.8 then appends after it, and reuses the
 * lost record's offset:
 *
 *   | record 41 | record 4… | record 42 | record 43 |
 *                 torn        whole, and the first of this offset
 *
 * So after a broken record 42, the reader searches for the next intact one. Iggy's offsets have no gaps, so:
 * - Record 42 means a crash. The bytes in between are skipped and counted in `torn_bytes`.
 * - Record 43 means that record 42 is damaged.
 * - A lower offset is ignored. It is part of a payload, for example of a log stored in a log.
 *
 * If no intact record follows, the broken one must be the last: it reaches the end of the file, or only zeros follow.
 * In an unsealed file it is not yet written. After a sealed file, the next file's first offset is checked. Anything
 * else is damage, including a file with an unknown layout.
 *
 * Outside the broker's folder, offsets may have gaps, so the broken record's own header says which offset to look for.
 * Checksums needn't be verified there, so a torn record would parse, with the start of the next record as its tail. The
 * checksum is therefore still compared, unless the next record was written too soon after for a restart (`followsOn`).
 */
import { FRAME_BYTES_MAX } from '../../../core/limits/limits.js';
import {
  FRAME_CORRUPT,
  FRAME_NEEDS_BYTES,
  FRAME_OK,
  FRAME_SKIPPED,
  FRAME_TORN,
  type FrameFault,
  type FrameStatus,
  type ReaderOptions,
} from '../frame.js';
import { readU53 } from '../little-endian.js';
import { isTime } from './layout.js';

/** A partial record is shorter than this. If no intact record starts within this distance, it wasn't a crash. */
const SEARCHED_BYTES_MAX = FRAME_BYTES_MAX;
/** Size of the first search after a broken record. Each further search doubles it. */
const SEARCHED_BYTES_FIRST = 64 * 1024;
/**
 * Limits the bytes hashed in one search, counting each hash as at least HASH_BYTES_MIN. A real record costs one hash,
 * but crafted input could cost a hash of up to 64 MiB at every byte.
 */
const HASHED_BYTES_MAX = 4 * FRAME_BYTES_MAX;
const HASH_BYTES_MIN = 4 * 1024;

/** No server restarts and gets its next record within this time. `workers/kernel/frames.ts` has the same number. */
const RESTART_MICROS_MIN = 50_000;

/** How one layout's records are found among other bytes. */
export interface RecordFinder {
  readonly headerBytes: number;
  /** Where the header has the server's timestamp. */
  readonly timeAt: number;
  /** The offset that follows the record that was parsed last. */
  readonly offsetAfter: number;
  /** Returns the size claimed by the header at `at`, or 0 if no record can begin there. */
  sizeAt(view: DataView, at: number): number;
  /** True if the record in `bytes[at, end)` has correct checksums. */
  isWhole(view: DataView, bytes: Uint8Array, at: number, end: number): boolean;
  /** First offset of the record that begins at `at`. */
  offsetAt(view: DataView, at: number): number;
}

/** The fields of `Frame` and `Batch` that describe a broken record. */
interface RecordLocation {
  readonly expectedOffset: number;
  next: number;
  needed: number;
  tornBytes: number;
  fault: FrameFault;
}

/** Results of `findNext` other than a position: no record, a later offset than expected, a partial last record. */
const NOTHING = 0;
const DAMAGE = -1;
const PARTIAL_LAST = -2;

/** True if the record at `at` is followed, before `end`, by the header of the next offset, written right after it. */
export function followsOn(
  finder: RecordFinder,
  view: DataView,
  at: number,
  end: number,
  location: RecordLocation,
): boolean {
  const { next } = location;
  if (next + finder.headerBytes > end || finder.offsetAt(view, next) !== finder.offsetAfter) return false;
  const micros = readU53(view, next + finder.timeAt) - readU53(view, at + finder.timeAt);
  return micros >= 0 && micros < RESTART_MICROS_MIN;
}

/**
 * Judges a record that parses but fails its checksum, when verification wasn't requested. Returns FRAME_CORRUPT if
 * another record's header begins inside it, which means that a crash cut it short. Otherwise returns FRAME_OK.
 */
export function judgeChecksumMismatch(
  finder: RecordFinder,
  view: DataView,
  at: number,
  end: number,
  left: number,
  location: RecordLocation,
): FrameStatus {
  const { headerBytes, timeAt, offsetAfter } = finder;
  location.needed = Math.min(left, location.next - at + 2 * headerBytes);
  if (location.needed > end - at) return FRAME_NEEDS_BYTES;
  location.fault = 'checksum';
  const hasHeader = finder.sizeAt(view, at) > 0;
  if (hasHeader && location.next < at + left && location.next + headerBytes > at + left) return FRAME_CORRUPT;
  for (let next = at + 1; next + headerBytes <= at + location.needed; next += 1) {
    if (finder.sizeAt(view, next) === 0) continue;
    const offset = finder.offsetAt(view, next);
    const isInside = offset === finder.offsetAt(view, at) || (offset === offsetAfter && next < location.next);
    // A truncated header has no valid offset. A plausible origin timestamp shows that the next header is a real one.
    if (hasHeader ? isInside : next - at < headerBytes && isTime(view, next + timeAt + 8)) return FRAME_CORRUPT;
  }
  return FRAME_OK;
}

/**
 * Decides whether the broken record at `at` is torn, damaged or to be skipped. `location.fault` says what is wrong with
 * it. The other arguments are those of `FrameReader.read`.
 */
export function judgeBroken(
  finder: RecordFinder,
  view: DataView,
  bytes: Uint8Array,
  at: number,
  end: number,
  left: number,
  { sealed, isGapless }: ReaderOptions,
  location: RecordLocation,
): FrameStatus {
  const searched = Math.min(left, SEARCHED_BYTES_MAX);
  const seenEnd = at + Math.min(end - at, searched);
  const next = findNext(finder, view, bytes, at, seenEnd, at + left, location.expectedOffset);
  if (next > 0) return skip(location, at, next);
  if (next === DAMAGE && location.fault === 'torn') location.fault = 'length';
  if (next === DAMAGE) return FRAME_CORRUPT;
  if (seenEnd < at + searched) {
    location.needed = Math.min(searched, Math.max(SEARCHED_BYTES_FIRST, 2 * (end - at)));
    return FRAME_NEEDS_BYTES;
  }
  const isTorn = location.fault === 'torn' || (next === PARTIAL_LAST && finder.sizeAt(view, at) > 0);
  if (isGapless !== true) return isTorn ? FRAME_TORN : FRAME_CORRUPT;
  if (left > searched || (next !== PARTIAL_LAST && !isLast(finder, view, bytes, at, seenEnd))) return FRAME_CORRUPT;
  return sealed ? skip(location, at, seenEnd) : FRAME_TORN;
}

function skip(location: RecordLocation, at: number, next: number): FrameStatus {
  location.next = next;
  location.tornBytes = next - at;
  return FRAME_SKIPPED;
}

/** True if the broken record at `at` can be the last of the segment, which ends at `end`. */
function isLast(finder: RecordFinder, view: DataView, bytes: Uint8Array, at: number, end: number): boolean {
  if (end - at < finder.headerBytes) return true;
  for (let behind = at + finder.sizeAt(view, at); behind < end; behind += 1) {
    if (bytes[behind] !== 0) return false;
  }
  return true;
}

/** Returns the position of the intact record with the expected offset, or NOTHING, DAMAGE or PARTIAL_LAST. */
function findNext(
  finder: RecordFinder,
  view: DataView,
  bytes: Uint8Array,
  broken: number,
  end: number,
  segmentEnd: number,
  expectedOffset: number,
): number {
  let hashed = 0;
  let found = NOTHING;
  for (let at = broken + 1; at + finder.headerBytes <= end; at += 1) {
    const size = finder.sizeAt(view, at);
    if (size === 0) continue;
    const offset = finder.offsetAt(view, at);
    const wanted = expectedOffset < 0 ? finder.offsetAt(view, broken) : expectedOffset;
    if (at + size >= segmentEnd && offset === wanted) found = PARTIAL_LAST;
    if (at + size > end) continue;
    if (finder.isWhole(view, bytes, at, at + size)) {
      // A fragment shorter than a header was never a record, and its offset field may be missing.
      if (offset === wanted || (expectedOffset < 0 && at - broken < finder.headerBytes)) return at;
      if (offset > wanted) return DAMAGE;
      at += size - 1;
    }
    hashed += Math.max(size, HASH_BYTES_MIN);
    // Too many candidates to check in time count as damage.
    if (hashed > HASHED_BYTES_MAX) return DAMAGE;
  }
  return found;
}
