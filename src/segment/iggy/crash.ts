/**
 * Distinguishes the remains of a crash from damage in Iggy's own files.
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
 */
import { FRAME_BYTES_MAX } from '../../core/limits/limits.js';
import {
  FRAME_CORRUPT,
  FRAME_NEEDS_BYTES,
  FRAME_SKIPPED,
  FRAME_TORN,
  type FrameFault,
  type FrameStatus,
} from '../frame.js';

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

/** How one layout's records are found among other bytes. */
export interface RecordFinder {
  readonly headerBytes: number;
  /** Returns the size claimed by the header at `at`, or 0 if no record can begin there. */
  sizeAt(view: DataView, at: number): number;
  /** True if the record in `bytes[at, end)` has correct checksums. */
  isWhole(view: DataView, bytes: Uint8Array, at: number, end: number): boolean;
  /** First offset of the record that begins at `at`. */
  offsetAt(view: DataView, at: number): number;
}

/** The fields of `Frame` and `Batch` that describe a broken record. */
interface Place {
  readonly expectedOffset: number;
  next: number;
  needed: number;
  tornBytes: number;
  fault: FrameFault;
}

/** Results of `findNext` other than a position: no record, a later offset than expected, a partial last record. */
const NOTHING = 0;
const DAMAGE = -1;
const BEGUN = -2;

/**
 * Decides whether the broken record at `at` is torn, damaged or to be skipped. `place.fault` says what is wrong with
 * it. The other arguments are those of `FrameReader.read`.
 */
export function judgeBroken(
  finder: RecordFinder,
  view: DataView,
  bytes: Uint8Array,
  at: number,
  end: number,
  left: number,
  isSealed: boolean,
  place: Place,
): FrameStatus {
  const searched = Math.min(left, SEARCHED_BYTES_MAX);
  const seenEnd = at + Math.min(end - at, searched);
  const next = findNext(finder, view, bytes, at + 1, seenEnd, at + left, place.expectedOffset);
  if (next > 0) return skip(place, at, next);
  if (next === DAMAGE) return FRAME_CORRUPT;
  if (seenEnd < at + searched) {
    place.needed = Math.min(searched, Math.max(SEARCHED_BYTES_FIRST, 2 * (end - at)));
    return FRAME_NEEDS_BYTES;
  }
  if (left > searched || (next !== BEGUN && !isLast(finder, view, bytes, at, seenEnd))) return FRAME_CORRUPT;
  return isSealed ? skip(place, at, seenEnd) : FRAME_TORN;
}

function skip(place: Place, at: number, next: number): FrameStatus {
  place.next = next;
  place.tornBytes = next - at;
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

/** Returns the position of the intact record with the expected offset, or NOTHING, DAMAGE or BEGUN. */
function findNext(
  finder: RecordFinder,
  view: DataView,
  bytes: Uint8Array,
  from: number,
  end: number,
  segmentEnd: number,
  expectedOffset: number,
): number {
  let hashed = 0;
  let found = NOTHING;
  for (let at = from; at + finder.headerBytes <= end; at += 1) {
    const size = finder.sizeAt(view, at);
    if (size === 0) continue;
    if (at + size >= segmentEnd && finder.offsetAt(view, at) === expectedOffset) found = BEGUN;
    if (at + size > end) continue;
    if (finder.isWhole(view, bytes, at, at + size)) {
      const offset = finder.offsetAt(view, at);
      if (offset === expectedOffset || expectedOffset < 0) return at;
      if (offset > expectedOffset) return DAMAGE;
      at += size - 1;
    }
    hashed += Math.max(size, HASH_BYTES_MIN);
    // Too many candidates to check in time count as damage.
    if (hashed > HASHED_BYTES_MAX) return DAMAGE;
  }
  return found;
}
