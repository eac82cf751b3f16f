/**
 * Detects which of Iggy's layouts a segment has from its first bytes.
 *
 * A segment doesn't record its server's version, and after an upgrade one partition has files of several layouts:
 *
 *   early_frames  0.5, 0.6   frames with a header of 56 bytes
 *   frames        0.7, 0.8   frames with a header of 64 bytes
 *   batches       0.9, 0.10  batches of frames, with a header of 256 bytes
 *
 * The wrong layout would produce false records. For example, a batch parses as an empty frame whose offset is a
 * timestamp. So a layout is certain only if a record's checksum matches, which happens by chance once in 2^64. If the
 * first record exceeds the head (the sampled bytes), is cut off or has no checksum, the fields decide: each layout has
 * the server's timestamp at a different position, and no other field looks like one.
 */
import { FRAME_BYTES_MAX, OFFSET_MAX } from '../../../core/limits/limits.js';
import { hasXxh3 } from '../checksum.js';
import type { SegmentHead } from '../head.js';
import { readU53 } from '../little-endian.js';
import { isText } from '../ndjson/recognise.js';

export type IggyLayout = 'frames' | 'early_frames' | 'batches';

const FRAME_HEADER_BYTES = 64;
const EARLY_HEADER_BYTES = 56;
const BATCH_HEADER_BYTES = 256;
/** Header size of a frame inside a batch. */
const INNER_HEADER_BYTES = 48;
/** The bytes needed to recognise a batch header: the fields through the record count. */
const BATCH_FIELDS_BYTES = 52;
/** From here on a batch header holds zeros. */
const BATCH_ZEROS_AT = 72;

/** Bytes before the records of a poll reply; protocol 0.12.2, which server 0.10 speaks, has 24 more. */
const PREFIX_BYTES = 16;
const LONG_PREFIX_BYTES = 40;

/** The high 32 bits of timestamps in µs from 2001-09-09 to 2112. Text, lengths and counts are far outside that. */
const TIME_HIGH_MIN = 232_831;
const TIME_HIGH_MAX = 2 ** 20;

/** The high 32 bits of 2^48, the offset that a partition reaches after nine years at a million records a second. */
const OFFSET_HIGH_MAX = 2 ** 16;

/** How strongly the bytes suggest a layout, from weak to strong. */
type Evidence = 0 | 1 | 2 | 3;
/** No record of this layout begins here. */
const NONE = 0;
/** The fields fit, the checksum does not: the record is damaged, or was not written to its end. */
const BROKEN = 1;
/** The fields fit, and there is no checksum to compare. */
const LIKELY = 2;
/** The checksum of a record matches. */
const CERTAIN = 3;

/** Strictest first, because the earlier layout wins a tie. */
const LAYOUTS: readonly IggyLayout[] = ['batches', 'frames', 'early_frames'];

/**
 * Returns the segment's layout, or null if it doesn't contain Iggy records.
 *
 * One case is ambiguous: an early frame that is larger than the head, and whose payload starts with eight zero bytes,
 * looks like a later frame. In a broker's own files the reader's checksums catch that.
 *
 * A segment that is empty, shorter than a header, or all zeros (as after a power failure) counts as `frames`. That
 * reader finds no visible record in it.
 */
export function recogniseIggy({ bytes: sample, length }: SegmentHead): IggyLayout | null {
  const view = viewOf(sample);
  const { layout, evidence } = findLikeliestLayout(view, sample, 0, length);
  if (evidence >= LIKELY) return layout;
  // The first record is damaged, or a crash left a part of one: look for a whole one after it.
  // PERF: the highest byte of a record's time is zero, so text needn't be searched.
  const searchEnd = sample.includes(0) ? sample.length : 0;
  for (let at = 1; at < searchEnd; at += 1) {
    if (!hasTimeNear(view, at)) continue;
    const behind = findLikeliestLayout(view, sample, at, length - at);
    if (behind.evidence === CERTAIN) return behind.layout;
  }
  // A header of nothing but zeros would read as an empty record. It is no evidence: a rotated text log has one too.
  if (evidence === BROKEN && !isZero(sample, 0, FRAME_HEADER_BYTES)) return layout;
  return length < FRAME_HEADER_BYTES || sample.every((byte) => byte === 0) ? 'frames' : null;
}

/** The length of a poll reply's prefix, and the layout of its records. */
export interface IggyPolledLayout {
  readonly prefixBytes: number;
  readonly layout: IggyLayout;
}

/**
 * Returns the layout of a poll reply. An invalid body counts as `frames` with the short prefix, and that reader reports
 * the fault.
 */
export function recogniseIggyPolled({ bytes: sample, length }: SegmentHead): IggyPolledLayout {
  const view = viewOf(sample);
  const short = findLikeliestLayout(view, sample, PREFIX_BYTES, length - PREFIX_BYTES);
  const long = findLikeliestLayout(view, sample, LONG_PREFIX_BYTES, length - LONG_PREFIX_BYTES);
  const isEmptyLong = length === LONG_PREFIX_BYTES && view.getUint32(12, true) === 0;
  if (isEmptyLong || long.evidence > short.evidence) return { prefixBytes: LONG_PREFIX_BYTES, layout: 'batches' };
  return { prefixBytes: PREFIX_BYTES, layout: short.evidence === NONE ? 'frames' : short.layout };
}

/** True if the segment holds Iggy's records, or none yet: it is empty or all zeros. */
export function isIggy({ bytes, length }: SegmentHead): boolean {
  // A few zero bytes are a newly created file. A longer run of zeros would be misread as empty records at offset 0.
  const fits = isZero(bytes, 0, bytes.length) ? length <= FRAME_HEADER_BYTES : length >= FRAME_HEADER_BYTES;
  return fits && recogniseIggy({ bytes, length }) !== null;
}

/**
 * True if the segment is a poll reply: a record is more likely after a prefix than at the start, or there is only a
 * prefix with a count of 0.
 */
export function isIggyPolled({ bytes, length }: SegmentHead): boolean {
  if (bytes.length < PREFIX_BYTES) return false;
  const view = viewOf(bytes);
  if (length === PREFIX_BYTES || length === LONG_PREFIX_BYTES) {
    // A rotated text log may have this length too, with zeros and then a line.
    const rest = bytes.subarray(bytes.findIndex((byte) => byte !== 0));
    return view.getUint32(12, true) === 0 && !(rest.at(-1) === 0x0a && isText({ bytes: rest, length }));
  }
  const long = findLikeliestLayout(view, bytes, LONG_PREFIX_BYTES, length - LONG_PREFIX_BYTES);
  const behind = Math.max(
    findLikeliestLayout(view, bytes, PREFIX_BYTES, length - PREFIX_BYTES).evidence,
    long.layout === 'batches' ? long.evidence : NONE,
  );
  // A crash may have left a fragment exactly as long as a prefix. Such a fragment has no count, or no plausible offset.
  if (behind === CERTAIN && (view.getUint32(12, true) === 0 || view.getUint32(8, true) >= OFFSET_HIGH_MAX))
    return false;
  return behind >= LIKELY && behind > findLikeliestLayout(view, bytes, 0, length).evidence;
}

/** Returns the most likely layout of a record at `at`. The segment has `left` bytes from there on. */
function findLikeliestLayout(
  view: DataView,
  bytes: Uint8Array,
  at: number,
  left: number,
): { readonly layout: IggyLayout; readonly evidence: Evidence } {
  let best: { layout: IggyLayout; evidence: Evidence } = { layout: 'frames', evidence: NONE };
  for (const layout of LAYOUTS) {
    const evidence = EVIDENCE[layout](view, bytes, at, left);
    if (evidence > best.evidence) best = { layout, evidence };
  }
  return best;
}

const EVIDENCE: Readonly<
  Record<IggyLayout, (view: DataView, bytes: Uint8Array, at: number, left: number) => Evidence>
> = {
  frames: (view, bytes, at, left) => {
    const end = frameEnd(view, at, left, FRAME_HEADER_BYTES);
    if (end < 0 || !isZero(bytes, at + EARLY_HEADER_BYTES, at + FRAME_HEADER_BYTES)) return NONE;
    // Callers that write frames themselves may leave out checksum and time; then the following frames have to fit too.
    if (isZero(bytes, at, at + 8)) return areFrames(view, bytes, at, left) ? LIKELY : BROKEN;
    if (end <= bytes.length && isWhole(view, bytes, at, end)) return CERTAIN;
    if (!isStamped(view, at)) return NONE;
    return end <= bytes.length ? BROKEN : LIKELY;
  },
  early_frames: (view, bytes, at, left) => {
    const end = frameEnd(view, at, left, EARLY_HEADER_BYTES);
    if (end < 0 || !isStamped(view, at)) return NONE;
    if (end > bytes.length) return LIKELY;
    return isWhole(view, bytes, at, end) ? CERTAIN : BROKEN;
  },
  batches: (view, bytes, at, left) => {
    if (!isBatchHeader(view, bytes, at)) return isDamagedBatch(view, bytes, at, left) ? BROKEN : NONE;
    const headerEnd = at + BATCH_HEADER_BYTES;
    const batchBytes = view.getUint32(at + 32, true);
    const end = headerEnd + INNER_HEADER_BYTES;
    if (end > bytes.length || batchBytes > left) return LIKELY;
    const firstEnd = end + view.getUint32(headerEnd + 32, true) + view.getUint32(headerEnd + 36, true);
    if (firstEnd > at + batchBytes) return BROKEN;
    if (firstEnd > bytes.length) return LIKELY;
    return isWhole(view, bytes, headerEnd, firstEnd) ? CERTAIN : BROKEN;
  },
};

/** True if the fields at `at` can be those of a batch's header. */
function isBatchHeader(view: DataView, bytes: Uint8Array, at: number): boolean {
  if (bytes.length - at < BATCH_FIELDS_BYTES || !isTime(view, at + 16)) return false;
  if (view.getUint32(at + 4, true) !== 0 || view.getUint32(at + 36, true) !== 0) return false;
  const records = view.getUint32(at + 48, true);
  if (records === 0 || view.getUint32(at + 32, true) < BATCH_HEADER_BYTES + records * INNER_HEADER_BYTES) return false;
  return isZero(bytes, at + BATCH_ZEROS_AT, Math.min(at + BATCH_HEADER_BYTES, bytes.length));
}

/**
 * A batch of partition 0 starts with eight zeros, so with a damaged header it would pass for a frame without a
 * checksum. One of its two timestamps gives it away: a frame has its id and its offset there.
 */
function isDamagedBatch(view: DataView, bytes: Uint8Array, at: number, left: number): boolean {
  if (bytes.length - at < FRAME_HEADER_BYTES || !isZero(bytes, at, at + 8)) return false;
  return (isTime(view, at + 16) || isTime(view, at + 24)) && EVIDENCE.frames(view, bytes, at, left) === BROKEN;
}

/**
 * Where the frame at `at` ends, by its lengths; −1 if its fields can't be those of a frame. It may end after the
 * segment.
 */
function frameEnd(view: DataView, at: number, left: number, headerBytes: number): number {
  if (view.byteLength - at < headerBytes || left < headerBytes) return -1;
  const offset = readU53(view, at + 24);
  const frameBytes = headerBytes + view.getUint32(at + 48, true) + view.getUint32(at + 52, true);
  return offset > OFFSET_MAX || frameBytes > FRAME_BYTES_MAX ? -1 : at + frameBytes;
}

/**
 * True if frames with 64-byte headers and ascending offsets fill the sample from `at` on. There must be at least two,
 * or one that ends the segment.
 */
function areFrames(view: DataView, bytes: Uint8Array, at: number, left: number): boolean {
  const segmentEnd = at + left;
  let before = -1;
  let count = 0;
  while (at + FRAME_HEADER_BYTES <= bytes.length) {
    const end = frameEnd(view, at, segmentEnd - at, FRAME_HEADER_BYTES);
    const offset = readU53(view, at + 24);
    if (end < 0 || offset <= before || !isZero(bytes, at + EARLY_HEADER_BYTES, at + FRAME_HEADER_BYTES)) return false;
    before = offset;
    at = end;
    count += 1;
  }
  return count > 1 || at === segmentEnd;
}

/** True if the checksum in the first eight bytes of a frame is that of the others. */
function isWhole(view: DataView, bytes: Uint8Array, at: number, end: number): boolean {
  return hasXxh3(bytes, at + 8, end, view.getUint32(at + 4, true), view.getUint32(at, true));
}

/** True if the frame at `at` has plausible timestamps and a plausible offset. */
function isStamped(view: DataView, at: number): boolean {
  const hasOriginTime = isTime(view, at + 40) || (view.getUint32(at + 40, true) | view.getUint32(at + 44, true)) === 0;
  return isTime(view, at + 32) && hasOriginTime && view.getUint32(at + 28, true) < OFFSET_HIGH_MAX;
}

/** True if a server's timestamp may be at `at`. */
export function isTime(view: DataView, at: number): boolean {
  const high = view.getUint32(at + 4, true);
  return high >= TIME_HIGH_MIN && high < TIME_HIGH_MAX;
}

/** A cheap first test. False if no record of any layout can begin at `at`. */
function hasTimeNear(view: DataView, at: number): boolean {
  return (at + 40 <= view.byteLength && isTime(view, at + 32)) || (at + 24 <= view.byteLength && isTime(view, at + 16));
}

function isZero(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at += 1) {
    if (bytes[at] !== 0) return false;
  }
  return true;
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
