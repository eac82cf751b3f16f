/**
 * The records on one filter's open page (docs/contract/scan-protocol.md §1 "A page"). The page's counts are in the
 * progress table, and `page-encode.ts` encodes it when it closes.
 *
 * Delivered frames are copied here byte for byte, because the next read overwrites the window. If a format replies with
 * batches, as Kafka does, records are written into batches instead.
 *
 * Between slices a page travels as an `OpenPageState`, whose buffers are transferred. Offsets and positions are in a
 * typed array because a plain array is cloned number by number (55 µs for 500, in a slice of a millisecond).
 *
 * Invariant: nothing is allocated for a record that isn't delivered.
 */
import { PAGE_BYTES_FIRST, PAGE_RECORDS_FIRST, SPARE_PAGE_BYTES_MAX } from '../core/limits.js';
import { type FrameFormat, REPLY_FORMATS } from '../segment/formats.js';
import type { Frame } from '../segment/frame.js';
import type { ReplyBatches } from '../segment/reply-format.js';
import type { ReplyForm, ScanSpec } from './spec.js';
import type { OpenPageState } from './task.js';

/** Bytes that an `offsets` reply counts for each record. */
const OFFSET_REPLY_BYTES = 8;

/** Cells of a record in `places`. */
const PLACE_CELLS = 2;

/**
 * How a page builds batches. If `isWritten` is false, no batches are written but their overhead still counts, so a page
 * has the same records in every encoding.
 */
export type PageBatches = 'none' | { readonly writer: ReplyBatches; readonly isWritten: boolean };

/** Decides whether the pages of a scan use batches, given the format of its frames. */
export function pageBatches({ reply, encoding }: ScanSpec, format: FrameFormat): PageBatches {
  const writer = REPLY_FORMATS[format].batches;
  return writer === undefined || reply !== 'records' ? 'none' : { writer, isWritten: encoding === 'msgpack' };
}

/** Returns how much a record counts toward `max_reply_bytes`. Stored bytes count, not encoded ones. */
export function replyBytesOf(form: ReplyForm, frame: Frame): number {
  switch (form) {
    case 'records':
      return frame.frameEnd - frame.frameStart;
    case 'headers':
      return frame.frameEnd - frame.frameStart - (frame.payloadEnd - frame.payloadStart);
    case 'offsets':
      return OFFSET_REPLY_BYTES;
    case 'count':
      return 0;
  }
}

/**
 * Keeps the buffer of a closed page for the next page that outgrows its own. Each worker has one.
 *
 * PERF: a page that grows by doubling leaves twice its size as garbage outside the heap, which triggers full
 * collections. Four scans of 100,000 records at 5 % selectivity caused five; reusing the page and encoder buffers
 * leaves at most one.
 *
 * The buffer still contains the earlier page's bytes. That is safe because a page never sends more than `bytesUsed`.
 */
export class SparePageBuffer {
  private spare: Uint8Array | null = null;

  /** Keeps `bytes` if it is larger than the spare, up to SPARE_PAGE_BYTES_MAX. The caller must not use it again. */
  give(bytes: Uint8Array): void {
    if (bytes.length > SPARE_PAGE_BYTES_MAX || bytes.length <= (this.spare?.length ?? 0)) return;
    this.spare = bytes;
  }

  /** Takes the spare buffer if it has at least `wanted` bytes. */
  take(wanted: number): Uint8Array | null {
    const { spare } = this;
    if (spare === null || spare.length < wanted) return null;
    this.spare = null;
    return spare;
  }
}

export class OpenPage {
  readonly form: ReplyForm;
  private readonly batches: PageBatches;
  /** The bytes of the delivered records, back to back. Empty for `offsets` and `count`. */
  bytes: Uint8Array;
  bytesUsed: number;
  /** Delivered records; 0 for `count`, which keeps none. */
  recordCount: number;
  /** Two cells per record: its offset, and where it starts in `bytes`. */
  private places: Float64Array<ArrayBuffer>;
  /** The index of the first record of the last batch. */
  private batchFirst: number;
  private readonly spare: SparePageBuffer;
  readonly unevaluated: { readonly offset: number; readonly reason: string }[];

  /** A new page, or the one that an earlier slice left open. */
  constructor(form: ReplyForm, state: OpenPageState | null, spare: SparePageBuffer, batches: PageBatches = 'none') {
    this.form = form;
    this.batches = batches;
    this.spare = spare;
    // Even an empty page needs its own buffer, because a buffer can be transferred only once.
    this.bytes = state?.bytes ?? new Uint8Array(0);
    this.bytesUsed = state?.bytesUsed ?? 0;
    this.recordCount = state?.recordCount ?? 0;
    this.places = state?.places ?? new Float64Array(0);
    this.batchFirst = state?.batchFirst ?? 0;
    this.unevaluated = state?.unevaluated ?? [];
  }

  /** True if the page has nothing to carry to the next slice. */
  get isEmpty(): boolean {
    return this.recordCount === 0 && this.unevaluated.length === 0;
  }

  /** Offset of delivered record `at`. */
  offset(at: number): number {
    return this.places[at * PLACE_CELLS]!;
  }

  /** Returns where record `at` starts in `bytes`. For `at = recordCount`, returns where the last record ends. */
  position(at: number): number {
    return at < this.recordCount ? this.places[at * PLACE_CELLS + 1]! : this.bytesUsed;
  }

  /** Returns the state for the next slice. The buffers go with it, so don't use the page afterwards. */
  save(filter: number): OpenPageState {
    const { bytes, bytesUsed, recordCount, places, batchFirst, unevaluated } = this;
    return { filter, bytes, bytesUsed, recordCount, places, batchFirst, unevaluated };
  }

  /** Gives the buffer back. The page has been encoded and must not be used any more. */
  close(): void {
    this.spare.give(this.bytes);
  }

  /** Returns the batch overhead that the record with this offset adds toward `max_reply_bytes`. */
  batchBytes(offset: number): number {
    const { batches } = this;
    return batches !== 'none' && this.beginsBatch(batches.writer, offset) ? batches.writer.moreBytes : 0;
  }

  private beginsBatch(writer: ReplyBatches, offset: number): boolean {
    return this.recordCount === 0 || writer.needsNewBatch(this.offset(this.batchFirst), offset);
  }

  /** Copies the parts of the record that the reply form needs. The caller updates the counts. */
  keep(source: Uint8Array, frame: Frame): void {
    if (this.form === 'count') return;
    const { batches } = this;
    if (batches !== 'none' && this.beginsBatch(batches.writer, frame.offset)) {
      this.batchFirst = this.recordCount;
      if (batches.isWritten) this.beginBatch(batches.writer, source, frame);
    }
    this.note(frame.offset);
    if (batches !== 'none' && batches.isWritten) {
      this.addToBatch(batches.writer, source, frame);
      return;
    }
    if (this.form === 'offsets') return;
    if (this.form === 'records') {
      this.append(source, frame.frameStart, frame.frameEnd);
    } else {
      this.append(source, frame.frameStart, frame.payloadStart);
      this.append(source, frame.payloadEnd, frame.frameEnd);
    }
  }

  private beginBatch(writer: ReplyBatches, source: Uint8Array, { frameStart }: Frame): void {
    this.reserve(writer.headerBytes);
    this.bytesUsed = writer.begin(this.bytes, this.bytesUsed, source, frameStart);
  }

  private addToBatch(writer: ReplyBatches, source: Uint8Array, { frameStart, frameEnd }: Frame): void {
    const batchAt = this.position(this.batchFirst) - writer.headerBytes;
    // A record is shorter in a batch than in its frame.
    this.reserve(frameEnd - frameStart);
    this.bytesUsed = writer.add(this.bytes, this.bytesUsed, batchAt, source, frameStart, frameEnd);
  }

  private note(offset: number): void {
    const at = this.recordCount * PLACE_CELLS;
    if (at === this.places.length) {
      const grown = new Float64Array(Math.max(this.places.length * 2, PLACE_CELLS * PAGE_RECORDS_FIRST));
      grown.set(this.places);
      this.places = grown;
    }
    this.places[at] = offset;
    this.places[at + 1] = this.bytesUsed;
    this.recordCount += 1;
  }

  private append(source: Uint8Array, start: number, end: number): void {
    this.reserve(end - start);
    this.bytes.set(source.subarray(start, end), this.bytesUsed);
    this.bytesUsed += end - start;
  }

  private reserve(length: number): void {
    const wanted = this.bytesUsed + length;
    if (wanted > this.bytes.length) this.grow(wanted);
  }

  private grow(wanted: number): void {
    // Start small even if there is a spare: with many filters, most pages never grow.
    const spare = wanted > PAGE_BYTES_FIRST ? this.spare.take(wanted) : null;
    const grown = spare ?? new Uint8Array(Math.max(wanted, this.bytes.length * 2, PAGE_BYTES_FIRST));
    grown.set(this.bytes.subarray(0, this.bytesUsed));
    this.bytes = grown;
  }
}
