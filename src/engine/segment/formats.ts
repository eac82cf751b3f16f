/**
 * The table of segment formats, which says how to detect and read each. To add a format, add a folder and its entries
 * here. The API also lists the names (`api/scan-request.ts`, `api/page.ts`).
 */
import { refuse } from '../../core/error-codes.js';
import type { BatchReader } from './batch.js';
import type { FrameReader, ReaderOptions } from './frame.js';
import type { SegmentHead } from './head.js';
import { isIggy, isIggyPolled, recogniseIggy, recogniseIggyPolled } from './iggy/layout.js';
import { polledPartition } from './iggy/polled.js';
import { createIggyPolledReader, createIggyReader } from './iggy/readers.js';
import { IGGY_REPLY } from './iggy/reply.js';
import { kafkaReader } from './kafka/reader.js';
import { isKafka } from './kafka/recognise.js';
import { KAFKA_REPLY } from './kafka/reply.js';
import { ndjsonReader } from './ndjson/lines.js';
import { isText } from './ndjson/recognise.js';
import { NDJSON_REPLY } from './ndjson/reply.js';
import { PlainFrameReader } from './plain-frame.js';
import { plainTimestampOf, type ReplyFormat } from './reply-format.js';

/** How each format's records are written into replies. The keys are the format names in MessagePack replies. */
const REPLIES = {
  iggy: IGGY_REPLY,
  ndjson: NDJSON_REPLY,
  kafka: KAFKA_REPLY,
  // A caller that sends a list of `records` uses no binary format, so it gets objects back in every encoding.
  list: { partsOf: KAFKA_REPLY.partsOf, timestampOf: plainTimestampOf },
} as const satisfies Record<string, ReplyFormat>;

export type FrameFormat = keyof typeof REPLIES;

export const REPLY_FORMATS: Readonly<Record<FrameFormat, ReplyFormat>> = REPLIES;

/** The format that a reply names if all segments are empty and none has an explicit format. */
export const DEFAULT_FRAME_FORMAT: FrameFormat = 'iggy';

/** How one format is read and what a request may say about it. */
export interface SegmentFormat {
  /** True if a segment that begins like this is in this format. */
  readonly recognises: (head: SegmentHead) => boolean;
  /** `readHead` is for formats with several layouts. Iggy's, for example, changed between versions. */
  readonly createReader: (options: ReaderOptions, readHead: () => SegmentHead) => FrameReader | BatchReader;
  /** True if `sealed: false` is refused (docs/contract/formats.md §1). */
  readonly isAlwaysSealed: boolean;
  /** False if records have no timestamp to start from (docs/contract/scan-protocol.md §1 `start`). */
  readonly hasTimestamps: boolean;
  /** True if records carry no offsets and are counted from `base_offset`. */
  readonly countsOffsets?: boolean;
  /** True if its reader leaves out the deleted and aborted records, which `log_start` and `aborted` name. */
  readonly hidesRecords?: boolean;
  /** Present if a segment says which partition it belongs to. */
  readonly partitionOf?: (head: SegmentHead) => number;
  /** Name of the stored frames in replies: `iggy` for everything that Iggy writes. */
  readonly frameFormat: FrameFormat;
}

/**
 * The formats by wire name, in detection order. `iggy` comes after the others, because it also accepts segments that
 * are too short to identify.
 */
const FORMATS = {
  ndjson: {
    recognises: isText,
    createReader: ndjsonReader,
    isAlwaysSealed: false,
    hasTimestamps: false,
    countsOffsets: true,
    frameFormat: 'ndjson',
  },
  kafka: {
    recognises: isKafka,
    createReader: (options) => kafkaReader(options),
    isAlwaysSealed: false,
    hasTimestamps: true,
    hidesRecords: true,
    frameFormat: 'kafka',
  },
  iggy_polled: {
    recognises: isIggyPolled,
    createReader: (options, readHead) => createIggyPolledReader(recogniseIggyPolled(readHead()), options),
    isAlwaysSealed: true,
    hasTimestamps: true,
    partitionOf: polledPartition,
    frameFormat: 'iggy',
  },
  iggy: {
    recognises: isIggy,
    createReader: (options, readHead) => createIggyReader(recogniseIggy(readHead()) ?? 'frames', options),
    isAlwaysSealed: false,
    hasTimestamps: true,
    frameFormat: 'iggy',
  },
  // Lets callers name the layout of Iggy 0.9 and later. `iggy` detects it too.
  iggy_batch: {
    recognises: () => false,
    createReader: (options) => createIggyReader('batches', options),
    isAlwaysSealed: false,
    hasTimestamps: true,
    frameFormat: 'iggy',
  },
  // Internal: a request's `records`, converted to plain frames. The reader validates nothing, so callers must not be
  // able to choose this format.
  list: {
    recognises: () => false,
    createReader: () => new PlainFrameReader(),
    isAlwaysSealed: true,
    hasTimestamps: true,
    frameFormat: 'list',
  },
} as const satisfies Record<string, SegmentFormat>;

export type SegmentFormatName = keyof typeof FORMATS;

/** The formats that a user may name for a file or a segment. */
export type StoredFormatName = Exclude<SegmentFormatName, 'list'>;

export const SEGMENT_FORMATS: Readonly<Record<SegmentFormatName, SegmentFormat>> = FORMATS;

/** Checks the format name in the request member `field`. Refuses an unknown one with `invalid_request`. */
export function checkSegmentFormat(name: string, field: string): StoredFormatName {
  if (SEGMENT_FORMAT_NAMES.includes(name as StoredFormatName)) return name as StoredFormatName;
  const known = SEGMENT_FORMAT_NAMES.join(', ');
  return refuse(
    'invalid_request',
    `Unknown segment format ${JSON.stringify(name.slice(0, 64))}. Use one of: ${known}.`,
    { field, given: name.slice(0, 64) },
  );
}

export const SEGMENT_FORMAT_NAMES = Object.keys(FORMATS).filter(
  (name) => name !== 'list',
) as readonly StoredFormatName[];

/** The format of a segment that begins like this; undefined if it is none of ours. */
export function recogniseFormat(head: SegmentHead): StoredFormatName | undefined {
  return SEGMENT_FORMAT_NAMES.find((name) => SEGMENT_FORMATS[name].recognises(head));
}

/** Creates a reader for one segment. `readHead` returns the segment's first bytes. */
export function createReader(
  name: SegmentFormatName,
  options: ReaderOptions,
  readHead: () => SegmentHead,
): FrameReader | BatchReader {
  return SEGMENT_FORMATS[name].createReader(options, readHead);
}
