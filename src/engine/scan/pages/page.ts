/**
 * The records on one filter's open page (docs/contract/scan-protocol.md §1 "A page"). The page's counts are in the
 * progress table, and `page-encode.ts` encodes it when it closes.
 *
 * Delivered frames are copied here byte for byte. The copy waits until a gap follows or the read buffer is about to
 * change, so that adjacent frames take one copy together. If a format replies with batches, as Kafka does, records are
 * written into batches instead.
 *
 * Between slices a page travels as an `OpenPageState`, whose buffers are shared or transferred. What it knows of each
 * record is in a typed array, because a plain array is cloned number by number (55 µs for 500).
 *
 * Invariant: nothing is allocated for a record that isn't delivered.
 */
import { PAGE_BYTES_FIRST, REUSED_PAGE_BYTES_MAX } from '../../../core/limits/limits.js';
import { OFFSET_REPLY_BYTES } from '../../../core/limits/page-limits.js';
import { type Reason, REASON_NAMES } from '../../../core/record/verdict.js';
import type { BatchOrigin } from '../../segment/batch.js';
import { copyToPage } from '../../segment/copy-chunk.js';
import { type FrameFormat, REPLY_FORMATS } from '../../segment/formats.js';
import type { Frame } from '../../segment/frame.js';
import type { ReplyBatches } from '../../segment/reply-format.js';
import type { CountedRun } from './plain-page.js';
import type { PageBuffers } from './page-buffers.js';
import type { ReplyForm, ScanSpec } from '../plan/spec.js';
import type { OpenBatch, OpenPageState } from '../task.js';

/**
 * The initial capacity of an open page's record list, at 16 bytes each; it grows fourfold. PERF: V8 keeps a typed array
 * of up to 64 bytes on the heap, which is far cheaper when hundreds of filters have one match each.
 */
const PAGE_RECORDS_FIRST = 4;

/** Array elements per record in `recordIndex`. */
const RECORD_INDEX_CELLS = 2;

/** PERF: making two empty arrays for each page would take a fifth of the time of a filter with one match. */
const NO_BYTES = new Uint8Array(0);
const NO_CELLS = new Float64Array(0);

/** Array elements per record in `faults`. */
const FAULT_CELLS = 2;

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

export class OpenPage {
  readonly form: ReplyForm;
  private readonly batches: PageBatches;
  private buffer: Uint8Array;
  bytesUsed: number;
  /** Delivered records; 0 for `count`, which keeps none. */
  recordCount: number;
  /** For a scan with `countBy`: the counts that the page carries in place of its matches. */
  readonly runs: CountedRun[];
  /** The records that were dropped as `too_large`, if any. */
  tooLargeOffsets: number[] | undefined;
  /** As `PlainPage.unprinted`. */
  unprinted: number[] | undefined;
  /** Only for `offsets`, if the page began in this slice, in place of `recordIndex`. A sparse reply takes it as it is. */
  private readonly listedOffsets: number[] | undefined;
  /** Two cells per record: its offset, and where it starts in `bytes`. */
  private recordIndex: Float64Array<ArrayBuffer>;
  private batch: OpenBatch | undefined;
  private readonly buffers: PageBuffers;
  /** Two cells per unevaluated record: its offset and its reason. Null before the first. */
  private faults: Float64Array<ArrayBuffer> | null;
  private faultCount: number;
  /** The last `spanBytes` of `bytesUsed` aren't copied yet. They end at `spanEnd` in `source`. */
  private source: Uint8Array | null = null;
  private spanEnd = 0;
  private spanBytes = 0;

  /** A new page, or the one that an earlier slice left open. */
  constructor(form: ReplyForm, state: OpenPageState | null, buffers: PageBuffers, batches: PageBatches = 'none') {
    this.form = form;
    this.batches = batches;
    this.buffers = buffers;
    this.buffer = state?.bytes ?? NO_BYTES;
    this.bytesUsed = state?.bytesUsed ?? 0;
    this.recordCount = state?.recordCount ?? 0;
    this.runs = state?.runs ?? [];
    this.tooLargeOffsets = state?.tooLargeOffsets;
    this.unprinted = state?.unprinted;
    this.recordIndex = state?.places ?? NO_CELLS;
    if (form === 'offsets' && state === null) this.listedOffsets = [];
    this.batch = state?.batch;
    this.faults = state?.unevaluated?.cells ?? null;
    this.faultCount = state?.unevaluated?.count ?? 0;
  }

  /** The bytes of the delivered records, back to back. Empty for `offsets` and `count`. */
  get bytes(): Uint8Array {
    this.copySpan();
    // Even an empty page needs its own buffer, because a buffer can be transferred only once.
    if (this.buffer === NO_BYTES) this.buffer = new Uint8Array(0);
    return this.buffer;
  }

  /** Lists the records that are delivered without a verdict. */
  unevaluated(): { readonly offset: number; readonly reason: string }[] {
    return Array.from({ length: this.faultCount }, (_, i) => ({
      offset: this.faults![i * FAULT_CELLS]!,
      reason: REASON_NAMES[this.faults![i * FAULT_CELLS + 1] as Reason],
    }));
  }

  noteUnevaluated(offset: number, reason: Reason): void {
    const at = this.faultCount++ * FAULT_CELLS;
    this.faults = ensureCapacity(this.faults ?? NO_CELLS, at, FAULT_CELLS);
    this.faults[at] = offset;
    this.faults[at + 1] = reason;
  }

  /** True if the page has nothing to carry to the next slice. */
  get isEmpty(): boolean {
    return (
      this.recordCount === 0 && this.faultCount === 0 && this.runs.length === 0 && this.tooLargeOffsets === undefined
    );
  }

  /** Offset of delivered record `at`. */
  offset(at: number): number {
    return this.listedOffsets?.[at] ?? this.recordIndex[at * RECORD_INDEX_CELLS]!;
  }

  /** The offsets of all delivered records. */
  offsets(): number[] {
    return this.listedOffsets ?? offsetsOf({ places: this.recordIndex, recordCount: this.recordCount });
  }

  /** Returns where record `at` starts in `bytes`. For `at = recordCount`, returns where the last record ends. */
  position(at: number): number {
    const isIndexed = at < this.recordCount && this.listedOffsets === undefined;
    return isIndexed ? this.recordIndex[at * RECORD_INDEX_CELLS + 1]! : this.bytesUsed;
  }

  /** Returns the state for the next slice. The buffers go with it, so don't use the page afterwards. */
  save(filter: number): OpenPageState {
    const { bytes, bytesUsed, recordCount, recordIndex, listedOffsets, batch, faults, runs, tooLargeOffsets } = this;
    const isIndexed = listedOffsets === undefined && recordCount > 0;
    const places = isIndexed ? recordIndex : new Float64Array(recordCount * RECORD_INDEX_CELLS);
    listedOffsets?.forEach((offset, at) => (places[at * RECORD_INDEX_CELLS] = offset));
    const unevaluated = faults === null ? null : { cells: faults, count: this.faultCount };
    const rare = {
      ...(runs.length > 0 && { runs }),
      ...(tooLargeOffsets && { tooLargeOffsets }),
      ...(this.unprinted && { unprinted: this.unprinted }),
    };
    return { filter, bytes, bytesUsed, recordCount, places, batch, unevaluated, ...rare };
  }

  /** Gives the buffer back. The page has been encoded and must not be used any more. */
  close(): void {
    this.buffers.give(this.bytes);
  }

  /** Copies the records that are still only in the read buffer, and lets go of it. */
  catchUp(): void {
    this.copySpan();
    this.source = null;
  }

  /** Returns the batch overhead that the record would add toward `max_reply_bytes`. */
  batchBytes(frame: Frame, origin: BatchOrigin): number {
    const { batches, batch } = this;
    if (batches === 'none') return 0;
    const { writer } = batches;
    const canJoin =
      batch !== undefined &&
      !writer.needsNewBatch(batch.offset, frame.offset) &&
      writer.canJoin(batch, origin, (timestampUsOf(frame) - batch.timestampUs) / 1000);
    return canJoin ? 0 : writer.moreBytes;
  }

  /** Keeps the parts of the record that the reply form needs, and returns its `batchBytes`. The caller counts it. */
  keep(source: Uint8Array, frame: Frame, origin: BatchOrigin): number {
    if (this.form === 'count') return 0;
    const { batches } = this;
    const batchBytes = this.batchBytes(frame, origin);
    if (batchBytes > 0) this.beginBatch(source, frame, origin);
    this.note(frame.offset);
    if (batches !== 'none' && batches.isWritten) {
      this.addToBatch(batches.writer, source, frame);
    } else if (this.form === 'records') {
      this.append(source, frame.frameStart, frame.frameEnd);
    } else if (this.form === 'headers') {
      this.append(source, frame.frameStart, frame.payloadStart);
      this.append(source, frame.payloadEnd, frame.frameEnd);
    }
    return batchBytes;
  }

  /**
   * Ends the page's batches with a marker that moves a consumer past `lastOffset`, unless the last record does that. A
   * page with records gets no marker that would take it beyond `bytesMax`, since its records move the consumer too.
   */
  markProgress(lastOffset: number, leaderEpoch: number, bytesMax: number): void {
    const { batches, recordCount, bytesUsed } = this;
    if (batches === 'none' || !batches.isWritten) return;
    if (recordCount > 0 && this.offset(recordCount - 1) === lastOffset) return;
    const marker = batches.writer.buildMarker(lastOffset, leaderEpoch);
    if (recordCount > 0 && bytesUsed + marker.length > bytesMax) return;
    this.reserve(bytesUsed, marker.length);
    this.buffer.set(marker, bytesUsed);
    this.bytesUsed += marker.length;
  }

  private beginBatch(source: Uint8Array, frame: Frame, origin: BatchOrigin): void {
    const { batches, bytesUsed: position } = this;
    const { leaderEpoch, isLogAppendTime } = origin;
    this.batch = { position, offset: frame.offset, timestampUs: timestampUsOf(frame), leaderEpoch, isLogAppendTime };
    if (batches === 'none' || !batches.isWritten) return;
    this.reserve(position, batches.writer.headerBytes);
    this.bytesUsed = batches.writer.begin(this.buffer, position, source, frame.frameStart, origin);
  }

  private addToBatch(writer: ReplyBatches, source: Uint8Array, { frameStart, frameEnd }: Frame): void {
    // A record is shorter in a batch than in its frame.
    this.reserve(this.bytesUsed, frameEnd - frameStart);
    this.bytesUsed = writer.add(this.buffer, this.bytesUsed, this.batch!.position, source, frameStart, frameEnd);
  }

  private note(offset: number): void {
    const at = this.recordCount++ * RECORD_INDEX_CELLS;
    if (this.listedOffsets !== undefined) return void this.listedOffsets.push(offset);
    this.recordIndex = ensureCapacity(this.recordIndex, at, RECORD_INDEX_CELLS);
    this.recordIndex[at] = offset;
    this.recordIndex[at + 1] = this.bytesUsed;
  }

  private append(source: Uint8Array, start: number, end: number): void {
    if (source !== this.source || start !== this.spanEnd) {
      this.copySpan();
      if (this.source === null) this.buffers.noteDeferred(this);
      this.source = source;
    }
    this.spanEnd = end;
    this.spanBytes += end - start;
    this.bytesUsed += end - start;
  }

  private copySpan(): void {
    const { spanBytes } = this;
    if (spanBytes === 0) return;
    const at = this.bytesUsed - spanBytes;
    this.reserve(at, spanBytes);
    copyToPage(this.source!, this.spanEnd - spanBytes, spanBytes, this.buffer, at);
    this.spanBytes = 0;
  }

  /** Makes room for `length` bytes after the first `written`. */
  private reserve(written: number, length: number): void {
    const { buffer, buffers } = this;
    const wanted = written + length;
    if (wanted <= buffer.length) return;
    // Start small: with many filters, most pages never grow.
    const used = wanted > PAGE_BYTES_FIRST ? buffers.take(wanted) : null;
    // Don't double beyond the size that is kept for reuse, unless the records need more.
    const doubled = Math.min(buffer.length * 2, wanted <= REUSED_PAGE_BYTES_MAX ? REUSED_PAGE_BYTES_MAX : Infinity);
    this.buffer = used ?? new Uint8Array(Math.max(wanted, doubled, PAGE_BYTES_FIRST));
    copyToPage(buffer, 0, written, this.buffer, 0);
    buffers.give(buffer);
  }
}

export function offsetsOf({ places, recordCount }: Pick<OpenPageState, 'places' | 'recordCount'>): number[] {
  const offsets: number[] = [];
  for (let at = 0; at < recordCount; at += 1) offsets.push(places[at * RECORD_INDEX_CELLS]!);
  return offsets;
}

function timestampUsOf({ timestampHigh, timestampLow }: Frame): number {
  return timestampHigh * 2 ** 32 + timestampLow;
}

/** Returns `cells`, or a longer copy if all of them are used. */
function ensureCapacity(cells: Float64Array<ArrayBuffer>, used: number, cellsEach: number): Float64Array<ArrayBuffer> {
  if (used < cells.length) return cells;
  const grown = new Float64Array(Math.max(used * 4, cellsEach * PAGE_RECORDS_FIRST));
  grown.set(cells);
  return grown;
}
