/**
 * Reads segments of Iggy 0.5 and 0.6. Their frames are like those in `frames.ts`, but the header has 56 bytes and no
 * reserved field, and header entries have no key kind.
 *
 * They must be converted to plain frames, so a span of them is treated as a batch. The column cache stores positions of
 * batches, so a span's end depends only on the frames, not on where reading began or how much is loaded. It ends before
 * every 32nd offset, a gap or a damaged frame, and a large frame stands alone.
 */
import type { Batch } from '../batch.js';
import { Frame, FRAME_NEEDS_BYTES, FRAME_OK, type FrameFault, type FrameStatus, type ReaderOptions } from '../frame.js';
import { readU53, ViewOfBytes } from '../little-endian.js';
import { FrameCopier, type FrameShape, type HeaderShape } from './frame-copier.js';
import { EARLY_HEADER_BYTES, FrameRules } from './frames.js';
import type { CountableReader } from './polled.js';

const TEXT_KIND = 2;
const NO_KIND = 0;
/** In front of a value: its kind and its length. */
const VALUE_PREFIX_BYTES = 5;
const KEY_PREFIX_BYTES = 4;

/**
 * Converts early header blocks. Their entries have no key kind, because keys were always text:
 *
 *   key length u32 | key | value kind u8 | value length u32 | value
 *
 * Plain frames use the later layout (docs/contract/formats.md §3), so each entry gets a leading byte that means "text".
 * The second byte is always zero in an early block, and never in a later one.
 *
 * A block that ends inside an entry must stay malformed, so that entry gets the invalid key kind 0.
 */
const EARLY_HEADERS: HeaderShape = { grownBytes, write };

/** Kept small compared to a slice, because a span is read again if a slice ends inside it. */
const SPAN_FRAMES_MAX = 32;
const SHARING_FRAME_BYTES_MAX = 8 * 1024;

const SHAPE: FrameShape = {
  headerBytes: EARLY_HEADER_BYTES,
  lengthsAt: 48,
  headers: EARLY_HEADERS,
  // Id, offset and timestamps are where a plain frame has them.
  writeFields: (view, from, into, to) => {
    for (let at = 8; at < 48; at += 4) into.setUint32(to + at, view.getUint32(from + at, true), true);
  },
};

/** Makes a reader of early frames. */
export function iggyEarlyReader(options: ReaderOptions): CountableReader {
  return new IggyEarlyReader(options);
}

class IggyEarlyReader implements CountableReader {
  readonly firstOffsetBytes = EARLY_HEADER_BYTES;
  readonly unpacks = true;
  readonly prefixBytes = 0;
  readonly batchBytesMin = EARLY_HEADER_BYTES;
  readonly announcedOffset = -1;
  readonly fault = '';
  readonly #rules: FrameRules;
  readonly #frame = new Frame();
  readonly #copier = new FrameCopier(SHAPE);
  readonly #views = new ViewOfBytes();

  constructor(options: ReaderOptions) {
    this.#rules = new FrameRules(EARLY_HEADER_BYTES, options);
  }

  get needed(): number {
    return this.#copier.needed;
  }

  readPrefix(): FrameStatus {
    return FRAME_OK;
  }

  firstOffsetAt(bytes: Uint8Array, at: number): number {
    return readU53(this.#views.of(bytes), at + 24);
  }

  read(bytes: Uint8Array, at: number, end: number, left: number, batch: Batch): FrameStatus {
    const frame = this.#frame;
    batch.start = at;
    frame.expectedOffset = batch.expectedOffset;
    const status = this.#rules.read(bytes, at, end, left, frame);
    batch.next = frame.next;
    if (status !== FRAME_OK) {
      batch.needed = frame.needed;
      batch.fault = frame.fault;
      batch.tornBytes = frame.tornBytes;
      return status;
    }
    batch.hasRecords = true;
    batch.firstOffset = frame.offset;
    batch.lastOffset = frame.offset;
    return batch.next - at > SHARING_FRAME_BYTES_MAX ? FRAME_OK : this.#extend(bytes, end, at + left, batch);
  }

  unpack(bytes: Uint8Array, batch: Batch, fromOffset: number): FrameFault {
    const view = this.#views.of(bytes);
    let at = batch.start;
    // Offsets in a span are consecutive.
    for (let offset = batch.firstOffset; offset < fromOffset && at < batch.next; offset += 1) {
      at += EARLY_HEADER_BYTES + view.getUint32(at + 48, true) + view.getUint32(at + 52, true);
    }
    this.#copier.begin(bytes, at, batch.next);
    return '';
  }

  write(into: Uint8Array, at: number, end: number): number {
    return this.#copier.write(into, at, end);
  }

  /** Adds the frames that belong to the span. `end` and `segmentEnd` are positions in `bytes`. */
  #extend(bytes: Uint8Array, end: number, segmentEnd: number, batch: Batch): FrameStatus {
    const frame = this.#frame;
    while ((batch.lastOffset + 1) % SPAN_FRAMES_MAX !== 0) {
      const left = Math.min(segmentEnd - batch.next, SHARING_FRAME_BYTES_MAX);
      const status = this.#rules.parse(bytes, batch.next, Math.min(end, batch.next + left), left, frame);
      if (status === FRAME_NEEDS_BYTES) {
        batch.needed = Math.min(segmentEnd - batch.start, 2 * (batch.next - batch.start + left));
        return status;
      }
      if (status !== FRAME_OK || frame.offset !== batch.lastOffset + 1) break;
      batch.lastOffset = frame.offset;
      batch.next = frame.next;
    }
    return FRAME_OK;
  }
}

/** A block grows by one byte per entry, including a broken one. */
function grownBytes(view: DataView, start: number, end: number): number {
  let entries = 0;
  for (let at = start; at < end; entries += 1) {
    const next = entryEnd(view, at, end);
    at = next < 0 ? end : next;
  }
  return entries;
}

/** Writes a block as later servers do: see `HeaderShape.write`. */
function write(view: DataView, start: number, end: number, into: Uint8Array, shift: number, to: number): number {
  for (let at = start; at < end;) {
    const next = entryEnd(view, at, end);
    const copied = next < 0 ? end : next;
    into[to] = next < 0 ? NO_KIND : TEXT_KIND;
    into.copyWithin(to + 1, at + shift, copied + shift);
    to += 1 + copied - at;
    at = copied;
  }
  return to;
}

/** Where the entry at `at` ends; −1 if the block breaks off inside it. */
function entryEnd(view: DataView, at: number, end: number): number {
  if (end - at < KEY_PREFIX_BYTES) return -1;
  const valueAt = at + KEY_PREFIX_BYTES + view.getUint32(at, true);
  if (valueAt + VALUE_PREFIX_BYTES > end) return -1;
  const next = valueAt + VALUE_PREFIX_BYTES + view.getUint32(valueAt + 1, true);
  return next > end ? -1 : next;
}
