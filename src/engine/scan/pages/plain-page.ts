/**
 * A page for a caller inside the process. Its counts are values, and its records are their frames in one buffer, which
 * is transferred. So nothing is encoded in the worker, and nothing is parsed on the main thread.
 *
 * A record's bytes are views of that buffer. Whoever keeps a few records for long must copy their frames, or the whole
 * page stays in memory.
 */
import { bufferOf } from '../../../core/record/buffer-of.js';
import type { Path } from '../../../core/record/path.js';
import { type FrameFormat, REPLY_FORMATS } from '../../segment/formats.js';
import type { RecordParts } from '../../segment/record-parts.js';
import type { PageFrame } from '../../../api/page.js';

/** The counts, the stop and the continuation of a page (docs/contract/scan-protocol.md §1 "A page"). */
export type PageFacts = Omit<PageFrame, 'frame' | 'v' | 'records' | 'offsets'>;

export interface PlainPage extends PageFacts {
  /** The offsets of the delivered records. Empty for `reply: count`. */
  readonly offsets: readonly number[];
  /** Set for `reply: records` and `reply: headers`. Read it with {@link recordsOf}. */
  readonly frames?: PageFrames;
  /** The matches that a scan with `countBy` has counted, if any. They are in `matched`, and not in `offsets`. */
  readonly runs?: readonly CountedRun[];
  /** Set for a scan with `lines`: the indexes of the frames that are records. The other frames are printed lines. */
  readonly unprinted?: readonly number[] | undefined;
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
  /** For a line that a search has found: the field that has its time. */
  readonly timePath?: Path;
}

/** Returns the records of a page in the order of their offsets. Printed lines are left out. */
export function recordsOf({ offsets, frames, unevaluated, unprinted }: PlainPage): DeliveredRecord[] {
  if (frames === undefined) return [];
  const { format, hasPayloads: hasPayload, ends } = frames;
  const { buffer, byteOffset } = frames.bytes;
  const records: DeliveredRecord[] = [];
  let faultsSeen = 0;
  for (let next = 0; next < (unprinted ?? offsets).length; next += 1) {
    const at = unprinted?.[next] ?? next;
    const offset = offsets[at]!;
    const fault = unevaluated[faultsSeen]?.offset === offset ? unevaluated[faultsSeen++]!.reason : undefined;
    const start = at === 0 ? 0 : ends[at - 1]!;
    records.push({
      offset,
      format,
      hasPayload,
      frame: Buffer.from(buffer, byteOffset + start, ends[at]! - start),
      fault,
    });
  }
  return records;
}

/** Returns a record's key, payload and headers as views of its frame, and its exact times. */
export function partsOf({ format, hasPayload, frame }: DeliveredRecord): RecordParts {
  return REPLY_FORMATS[format].partsOf(frame, hasPayload);
}

/** Returns a search's `record` frame up to its member `offset`. */
export function frameHead(topic: string | undefined, partition: number): string {
  return `{"frame":"record",${topic === undefined ? '' : `"topic":${JSON.stringify(topic)},`}"partition":${partition},`;
}

/** Returns the whole frame for a record that `describe/selected-frame.ts` has printed. */
export function printedFrame(record: DeliveredRecord & { partition: number }, topic: string | undefined): string {
  return frameHead(topic, record.partition) + bufferOf(partsOf(record).payload!).toString();
}

/** Returns a record's time in microseconds, or 0 if it has none. Beyond 2^53 it is rounded. */
export function timestampOf({ format, frame }: DeliveredRecord): number {
  return REPLY_FORMATS[format].timestampOf(frame);
}

/** For a selected or counted field: how many records lack its value, by each reason that gets a warning. */
export interface FieldMisses {
  /** The path leads into a Protobuf `Any` that couldn't be decoded. */
  packed: number;
  /** The path is like `headers.error.class`, and a header has those dots in its name. */
  dotted: number;
  /** The path has `[]`, and the record has more rows than are counted. */
  cut: number;
}

export interface RowCounts {
  /** One line per row (combination of values), as `rowText`; one string is faster to post. Rows may repeat. */
  readonly rows: string;
  /** The count of each of those lines. */
  readonly counts: Float64Array;
}

/** Some matches, counted as a `RowSpec` says. */
export interface CountedRows extends RowCounts {
  /** One for each of `RowSpec.fields`. */
  readonly misses: readonly FieldMisses[];
  /** For each field of `RowSpec.each`: its values, the matches that have one, and whether some values are left out. */
  readonly each: readonly (RowCounts & { readonly present: number; readonly isPartial: boolean })[];
}

/**
 * The counts for a range of offsets, which a counting scan returns in place of its matches.
 *
 * Invariant: a run has all the matches from `from` to `to`, and no record in between is delivered. So a search treats
 * a run like one match: it can buffer it, or drop it and scan its offsets again, and still counts each record once.
 */
export interface CountedRun extends CountedRows {
  /** A half-open range of offsets. */
  readonly from: number;
  readonly to: number;
  /** The times of its matches. */
  readonly lowestUs: number;
  readonly highestUs: number;
  readonly matched: number;
}

export function runBytes(run: CountedRows): number {
  return [run, ...run.each].reduce((sum, { rows, counts }) => sum + rows.length + counts.byteLength, 0);
}

export function forEachRow({ rows, counts }: RowCounts, take: (text: string, count: number) => void): void {
  const texts = rows.split('\n');
  counts.forEach((count, at) => take(texts[at]!, count));
}
