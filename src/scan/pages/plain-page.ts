/**
 * A page for a caller inside the process. Its counts are values, and its records are their frames in one buffer, which
 * is transferred. So nothing is encoded in the worker, and nothing is parsed on the main thread.
 *
 * A record's bytes are views of that buffer. Whoever keeps a few records for long must copy their frames, or the whole
 * page stays in memory.
 */
import { type FrameFormat, REPLY_FORMATS } from '../../segment/formats.js';
import type { RecordParts } from '../../segment/record-parts.js';
import type { PageFrame } from '../../wire/page.js';
import type { CountedRun } from '../count/counted-run.js';

/** The counts, the stop and the continuation of a page (docs/contract/scan-protocol.md §1 "A page"). */
export type PageFacts = Omit<PageFrame, 'frame' | 'v' | 'records' | 'offsets'>;

export interface PlainPage extends PageFacts {
  /** The offsets of the delivered records. Empty for `reply: count`. */
  readonly offsets: readonly number[];
  /** Set for `reply: records` and `reply: headers`. Read it with {@link recordsOf}. */
  readonly frames?: PageFrames;
  /** The matches that a scan with `countBy` has counted, if any. They are in `matched`, and not in `offsets`. */
  readonly runs?: readonly CountedRun[];
}

interface PageFrames {
  readonly format: FrameFormat;
  readonly hasPayloads: boolean;
  readonly bytes: Uint8Array;
  /** Where each frame ends in `bytes`. The next one starts there. */
  readonly ends: Float64Array;
}

/** A record that a scan has delivered. It is plain data, so it can go to a worker as it is. */
export interface DeliveredRecord {
  readonly offset: number;
  readonly format: FrameFormat;
  /** False for `reply: headers`, which cuts the payload out of the frame. */
  readonly hasPayload: boolean;
  /** Read it with {@link partsOf}. */
  readonly frame: Uint8Array;
  /** Why the filter couldn't judge the record. Undefined for a match. */
  readonly fault?: string | undefined;
}

/** Returns the records of a page in the order of their offsets. */
export function recordsOf({ offsets, frames, unevaluated }: PlainPage): DeliveredRecord[] {
  if (frames === undefined) return [];
  const { format, hasPayloads: hasPayload, ends } = frames;
  const { buffer, byteOffset } = frames.bytes;
  const records: DeliveredRecord[] = [];
  let start = 0;
  let faultsSeen = 0;
  for (let at = 0; at < offsets.length; at += 1) {
    const offset = offsets[at]!;
    const fault = unevaluated[faultsSeen]?.offset === offset ? unevaluated[faultsSeen++]!.reason : undefined;
    const frame = Buffer.from(buffer, byteOffset + start, ends[at]! - start);
    records.push({ offset, format, hasPayload, frame, fault });
    start = ends[at]!;
  }
  return records;
}

/** Returns a record's key, payload and headers as views of its frame, and its exact times. */
export function partsOf({ format, hasPayload, frame }: DeliveredRecord): RecordParts {
  return REPLY_FORMATS[format].partsOf(frame, hasPayload);
}

/** Returns a record's time in microseconds, or 0 if it has none. Beyond 2^53 it is rounded. */
export function timestampOf({ format, frame }: DeliveredRecord): number {
  return REPLY_FORMATS[format].timestampOf(frame);
}
