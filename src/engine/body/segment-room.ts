/** A bump allocator for the decoded log segments of a request body. What doesn't fit gets a buffer of its own. */
import { decodeBase64 } from '../../core/base64.js';
import { copyBytes } from '../../core/copy-bytes.js';
import { SEGMENTS_PER_SCAN_MAX } from '../../core/limits/limits.js';
import { type FramedList, isFramed, type ListReader, RecordLists } from '../segment/list/record-lists.js';

/** A segment whose shape isn't checked yet. */
type UncheckedSegment = { bytes?: unknown; records?: unknown } | null;

export class SegmentArena {
  /** True for a channel's batch, whose list is the body's own member `records`, and needs no offsets. */
  readonly isOfBatch: boolean;
  readonly #lists: RecordLists;
  #free: Buffer;

  constructor({ buffer, byteOffset, length }: Uint8Array = new Uint8Array(0), isOfBatch = false) {
    this.isOfBatch = isOfBatch;
    this.#lists = new RecordLists(isOfBatch);
    this.#free = Buffer.from(buffer, byteOffset, length);
  }

  /**
   * Moves the body's segments into this buffer, and returns the body. Invalid base64 stays as it is, so that a
   * request's errors are found in the same order whatever its size.
   */
  takeSegments(body: unknown): unknown {
    for (const segment of segmentsIn(body)) {
      const bytes = segment?.bytes;
      if (typeof bytes === 'string') segment!.bytes = decodeBase64(bytes, (length) => this.#take(length)) ?? bytes;
      else if (bytes instanceof Uint8Array) segment!.bytes = this.copyOf(bytes);
    }
    // A list of records that the parser has already converted to binary frames has length 0 here.
    for (const [at, segment] of segmentsIn(body).entries()) {
      const records = segment?.records;
      if (Array.isArray(records) && records.length > 0)
        segment!.records = this.takeList(`/segments/${at}/records`, {
          count: records.length,
          plain: (index) => records[index],
        });
    }
    return body;
  }

  /** See {@link RecordLists.frame}. */
  takeList(field: string, reader: ListReader): FramedList {
    const list = this.#lists.frame(field, reader, this.#free);
    if (list.bytes.buffer === this.#free.buffer) this.#take(list.bytes.length);
    return list;
  }

  /** `write` gets at least `lengthMax` bytes, and returns the part at their start that it has filled. */
  takeWritten(lengthMax: number, write: (free: Buffer) => Buffer): Buffer {
    if (lengthMax > this.#free.length) return write(Buffer.allocUnsafeSlow(lengthMax));
    return this.#take(write(this.#free).length);
  }

  copyOf(bytes: Uint8Array): Buffer {
    const copy = this.#take(bytes.length);
    copyBytes(bytes, copy, 0);
    return copy;
  }

  #take(length: number): Buffer {
    const free = this.#free;
    if (length > free.length) return Buffer.allocUnsafeSlow(length);
    this.#free = free.subarray(length);
    return free.subarray(0, length);
  }
}

/** Too many segments count as none, since the check of the body's shape will refuse them. */
export function segmentsIn(body: unknown): UncheckedSegment[] {
  const segments = (body as { segments?: unknown } | null)?.segments;
  return Array.isArray(segments) && segments.length <= SEGMENTS_PER_SCAN_MAX ? segments : [];
}

/** Returns the segments and lists of a body that have bytes. */
export function bytesIn(body: unknown): { bytes: Uint8Array }[] {
  return segmentsIn(body)
    .flatMap((segment) => (isFramed(segment?.records) ? [segment, segment.records] : [segment]))
    .filter((holder): holder is { bytes: Uint8Array } => holder?.bytes instanceof Uint8Array);
}
