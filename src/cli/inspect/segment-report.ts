/**
 * Reads one segment for `winnow inspect` and reports its frames, offsets, sizes, header keys and damage.
 *
 * The report is plain data with the member names of `--json`; `segment-report-text.ts` formats it as text. Memory use
 * doesn't grow with the segment, because the lists of frames and header keys are bounded.
 */
import { MARK_NO_TIMESTAMP, MARK_ODD_HEADERS } from '../../core/record/record-marks.js';
import type { Batch, BatchDetails } from '../../engine/segment/batch.js';
import { createReader, SEGMENT_FORMATS, type SegmentFormatName } from '../../engine/segment/formats.js';
import { describeFrameFault } from '../../engine/segment/frame-fault.js';
import { HEAD_BYTES } from '../../engine/segment/head.js';
import { decodeHeaderBlock } from '../../engine/segment/header-block.js';
import { startMark, WHOLE_SEGMENT } from '../../engine/source/cursor-place.js';
import { CURSOR_DAMAGED, CURSOR_FRAME, CURSOR_SKIPPED, CURSOR_TORN } from '../../engine/source/cursor-status.js';
import { FrameCursor } from '../../engine/source/frame-cursor.js';
import { readSegmentHead } from '../../engine/source/segment-head.js';
import type { SegmentSource } from '../../engine/source/segment-source.js';
import { ReadBuffer } from '../../engine/source/read-buffer.js';
import { type BatchReport, BatchSum } from './batch-report.js';
import { partitionOf } from '../input/segment-format.js';

/** Header keys listed with their kinds; more are only counted. */
export const REPORT_KEYS_MAX = 1000;

export const UNSEALED_HINT = 'If a broker is still writing to this file, read it with --unsealed.';

export interface InspectOptions {
  readonly format: SegmentFormatName;
  /** `ndjson`: offset of the first line. */
  readonly baseOffset: number;
  /** False: an unfinished frame at the end is a torn tail, not damage. */
  readonly sealed: boolean;
  readonly verifyChecksums: boolean;
  readonly mayLackChecksums?: boolean;
  /** Frames to list, from the first. */
  readonly framesListed: number;
}

export interface Spread {
  min: number;
  mean: number;
  max: number;
}

export interface ListedFrame {
  readonly offset: number;
  readonly position: number;
  /** Absent if records are unpacked from batches. */
  readonly frame_bytes?: number;
  readonly payload_bytes: number;
  readonly header_bytes: number;
  /** Microseconds as decimal text; absent in `ndjson`. */
  readonly timestamp?: string;
}

export interface HeaderKeyReport {
  /** Text, or hexadecimal for a key that is not text. */
  readonly key: string;
  readonly key_kind: number;
  /** Kinds of its values, in order of appearance. */
  readonly kinds: string[];
  entries: number;
}

export interface SegmentReport {
  readonly format: SegmentFormatName;
  readonly bytes: number;
  frames: number;
  first_offset?: number;
  last_offset?: number;
  /** How often an offset is more than one above the previous offset. */
  gaps: number;
  frame_bytes?: Spread;
  payload_bytes?: Spread;
  header_bytes?: Spread;
  readonly header_keys: HeaderKeyReport[];
  header_keys_left_out: number;
  /** Frames whose header block does not parse. */
  malformed_header_blocks: number;
  /** `iggy_polled`: what the prefix says. */
  partition_id?: number;
  announced_offset?: number;
  checksums_verified: boolean;
  /** Only for formats that store records in batches. */
  batches?: BatchReport;
  torn_bytes?: number;
  /** Bytes that a crash left in the middle, and that readers step over. */
  skipped_bytes?: number;
  damage?: {
    readonly position: number;
    readonly fault: string;
    readonly detail: string;
    readonly offset_before?: number;
  };
  readonly listed: ListedFrame[];
}

/** Reads the whole segment. Damage is part of the report; only a failing store throws (`Refusal`). */
export function inspectSegment(source: SegmentSource, readBuffer: ReadBuffer, options: InspectOptions): SegmentReport {
  const partitionId = partitionOf(source, options.format);
  const reader = createReader(options.format, { ...options, partitionId }, () => readSegmentHead(source));
  const cursor = new FrameCursor(readBuffer);
  const batches = new BatchSum();
  const visibility = {
    lastOffset: Number.POSITIVE_INFINITY,
    mayBeTorn: !options.sealed,
    onBatch: (details: BatchDetails, batch: Batch) => batches.add(details, batch),
  };
  cursor.open(source, reader, visibility, startMark());
  const report = emptyReport(source, options);
  if (SEGMENT_FORMATS[options.format].partitionOf !== undefined) report.partition_id = partitionId;
  if (cursor.announcedOffset >= 0) report.announced_offset = cursor.announcedOffset;
  const sums = { frame: new Sum(), payload: new Sum(), headers: new Sum() };
  const keys = new Map<string, HeaderKeyReport>();
  for (;;) {
    const status = cursor.next();
    if (status === CURSOR_FRAME) takeFrame(cursor, report, sums, keys, options, reader.unpacks !== true);
    else if (status !== CURSOR_SKIPPED) {
      if (status === CURSOR_TORN) report.torn_bytes = cursor.tornBytes;
      if (status === CURSOR_DAMAGED)
        report.damage = damageOf(cursor, report, options.sealed && looksUnfinished(cursor, source));
      break;
    }
  }
  const summed = batches.report();
  if (summed !== undefined) report.batches = summed;
  if (cursor.skippedBytes > 0) report.skipped_bytes = cursor.skippedBytes;
  if (report.frames > 0) {
    if (reader.unpacks !== true) report.frame_bytes = sums.frame.spread();
    report.payload_bytes = sums.payload.spread();
    report.header_bytes = sums.headers.spread();
  }
  return report;
}

function emptyReport(source: SegmentSource, options: InspectOptions): SegmentReport {
  return {
    format: options.format,
    bytes: source.length,
    frames: 0,
    gaps: 0,
    header_keys: [],
    header_keys_left_out: 0,
    malformed_header_blocks: 0,
    checksums_verified: options.verifyChecksums,
    listed: [],
  };
}

interface Sums {
  readonly frame: Sum;
  readonly payload: Sum;
  readonly headers: Sum;
}

function takeFrame(
  cursor: FrameCursor,
  report: SegmentReport,
  sums: Sums,
  keys: Map<string, HeaderKeyReport>,
  options: InspectOptions,
  hasStoredFrames: boolean,
): void {
  const { frame } = cursor;
  const frameBytes = frame.frameEnd - frame.frameStart;
  const payloadBytes = frame.payloadEnd - frame.payloadStart;
  const headerBytes = frame.headersEnd - frame.headersStart;
  sums.frame.add(frameBytes);
  sums.payload.add(payloadBytes);
  sums.headers.add(headerBytes);
  report.first_offset ??= frame.offset;
  if (report.last_offset !== undefined && frame.offset !== report.last_offset + 1) report.gaps += 1;
  report.last_offset = frame.offset;
  report.frames += 1;
  if (headerBytes > 0) takeHeaders(cursor, report, keys);
  if (report.listed.length < options.framesListed) {
    const hasTimestamp = SEGMENT_FORMATS[options.format].hasTimestamps && (frame.marks & MARK_NO_TIMESTAMP) === 0;
    const timestamp = (BigInt(frame.timestampHigh) << 32n) | BigInt(frame.timestampLow);
    report.listed.push({
      offset: frame.offset,
      position: cursor.framePosition,
      ...(hasStoredFrames ? { frame_bytes: frameBytes } : {}),
      payload_bytes: payloadBytes,
      header_bytes: headerBytes,
      ...(hasTimestamp ? { timestamp: timestamp.toString() } : {}),
    });
  }
}

function takeHeaders(cursor: FrameCursor, report: SegmentReport, keys: Map<string, HeaderKeyReport>): void {
  const { frame } = cursor;
  const isOdd = (frame.marks & MARK_ODD_HEADERS) !== 0;
  const entries = decodeHeaderBlock(cursor.bytes, frame.headersStart, frame.headersEnd, isOdd);
  if (entries === undefined) {
    report.malformed_header_blocks += 1;
    return;
  }
  for (const { key, keyKind, value } of entries) {
    const text = typeof key === 'string' ? key : Buffer.from(key).toString('hex');
    const id = `${keyKind} ${text}`;
    let known = keys.get(id);
    if (known === undefined) {
      if (keys.size === REPORT_KEYS_MAX) {
        report.header_keys_left_out += 1;
        continue;
      }
      known = { key: text, key_kind: keyKind, kinds: [], entries: 0 };
      keys.set(id, known);
      report.header_keys.push(known);
    }
    known.entries += 1;
    if (!known.kinds.includes(value.kind)) known.kinds.push(value.kind);
  }
}

/** True if the damage that a scan found at `position` may be a write in progress. */
export function looksUnfinishedAt(source: SegmentSource, format: SegmentFormatName, position: number): boolean {
  if (SEGMENT_FORMATS[format].isAlwaysSealed) return false;
  const rules = { partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: false };
  const reader = createReader(format, rules, () => readSegmentHead(source));
  const cursor = new FrameCursor(new ReadBuffer());
  cursor.open(source, reader, WHOLE_SEGMENT, { ...startMark(), position });
  return cursor.next() === CURSOR_DAMAGED && looksUnfinished(cursor, source);
}

/** True if the damage is a cut frame, or the zeros that a preallocated file ends in. */
function looksUnfinished({ fault, damagePosition }: FrameCursor, source: SegmentSource): boolean {
  if (fault !== 'length') return fault === 'torn';
  const bytes = new Uint8Array(Math.min(HEAD_BYTES, source.length - damagePosition));
  source.read(damagePosition, bytes, 0, bytes.length);
  return bytes.every((byte) => byte === 0);
}

function damageOf(
  cursor: FrameCursor,
  report: SegmentReport,
  mayBeUnsealed: boolean,
): NonNullable<SegmentReport['damage']> {
  return {
    position: cursor.damagePosition,
    fault: cursor.fault,
    detail: describeFrameFault(cursor.fault) + (mayBeUnsealed ? ` ${UNSEALED_HINT}` : ''),
    ...(report.last_offset === undefined ? {} : { offset_before: report.last_offset }),
  };
}

class Sum {
  #count = 0;
  #total = 0;
  #min = Number.POSITIVE_INFINITY;
  #max = 0;

  add(value: number): void {
    this.#count += 1;
    this.#total += value;
    this.#min = Math.min(this.#min, value);
    this.#max = Math.max(this.#max, value);
  }

  spread(): Spread {
    return { min: this.#min, mean: Math.round((10 * this.#total) / this.#count) / 10, max: this.#max };
  }
}
