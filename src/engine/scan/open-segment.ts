/**
 * Sets up a cursor for an open segment: finds its format and decides which of its records are visible.
 *
 * The first slice fixes the format of each segment, from the request or from the first bytes. One partition may have
 * files in several layouts, for example after a broker upgrade. They must all come from one kind of broker, because a
 * page holds one kind of frame.
 */
import { refuse } from '../../core/error-codes.js';
import { OFFSET_MAX } from '../../core/limits/limits.js';
import {
  createReader,
  DEFAULT_FRAME_FORMAT,
  type FrameFormat,
  recogniseFormat,
  SEGMENT_FORMATS,
  type SegmentFormatName,
} from '../segment/formats.js';
import { describeUnknown } from '../segment/unknown-file.js';
import type { CursorMark, CursorOptions } from '../source/cursor-place.js';
import type { FrameCursor } from '../source/frame-cursor.js';
import { readSegmentHead } from '../source/segment-head.js';
import type { SegmentSource } from '../source/segment-source.js';
import type { ScanSpec, SegmentSpec } from './plan/spec.js';
import type { OpenedSegment } from './task.js';

/** Records a segment's length, identity and format. Throws `unsupported` if the format isn't given or recognised. */
export function identifySegment(source: SegmentSource, spec: ScanSpec, index: number): OpenedSegment {
  const { length, identity } = source;
  const segment = spec.segments[index]!;
  const isNamedFile = 'path' in segment.place && segment.isListed !== true && length > 0;
  const format =
    segment.format !== undefined && isNamedFile && spec.isRestricted === true
      ? confirmedFormat(source, segment.format, index)
      : (segment.format ?? recogniseFormat(readSegmentHead(source)));
  if (format !== undefined) {
    if (segment.format !== undefined || length > 0) checkAborted(segment, format, index);
    return { length, identity, format };
  }
  return refuse('unsupported', `Segment ${index} is not a log: ${describeUnknown(readSegmentHead(source))}`, {
    field: `/segments/${index}`,
  });
}

/**
 * Returns the format that the file really has. Read as lines, a Kafka file would give "records" that span those of
 * several tenants, and a group's filter might select them.
 */
function confirmedFormat(source: SegmentSource, named: SegmentFormatName, index: number): SegmentFormatName {
  const found = recogniseFormat(readSegmentHead(source));
  if (found !== undefined && SEGMENT_FORMATS[found].frameFormat === SEGMENT_FORMATS[named].frameFormat) return found;
  return refuse(
    'forbidden',
    `Segment ${index} doesn't look like ${named}. Your API key or token may only read through the group's filter, so it can't choose another format. Remove \`format\`.`,
    { field: `/segments/${index}/format` },
  );
}

/** Refuses `aborted` for a format whose reader would ignore it. */
function checkAborted({ aborted }: SegmentSpec, format: SegmentFormatName, index: number): void {
  if (aborted === undefined || SEGMENT_FORMATS[format].hidesRecords === true) return;
  refuse('invalid_request', `Segments of format ${format} don't support \`aborted\`. Remove it.`, {
    field: `/segments/${index}/aborted`,
  });
}

/** Returns the kind of frame on a scan's pages. Refuses a mix of kinds; empty segments don't count. */
export function frameFormatOf(
  opened: readonly (OpenedSegment | null)[],
  segments: readonly SegmentSpec[],
): FrameFormat {
  const formats = segments.map(({ format }, index) => {
    const seen = opened[index] ?? null;
    return format ?? (seen === null || seen.length === 0 ? undefined : seen.format);
  });
  const kinds = formats.map((format) => (format === undefined ? undefined : SEGMENT_FORMATS[format].frameFormat));
  const first = kinds.find((kind) => kind !== undefined);
  const other = kinds.findIndex((kind) => kind !== undefined && kind !== first);
  if (other < 0) return first ?? DEFAULT_FRAME_FORMAT;
  const field = `/segments/${other}${(segments[other]!.format ?? 'list') === 'list' ? '' : '/format'}`;
  return refuse(
    'invalid_request',
    `Segment ${other} is ${kinds[other]}, but an earlier one is ${first}. Scan each kind of segment separately.`,
    {
      field,
    },
  );
}

/**
 * Places the cursor at `mark` in segment `index`. No filter needs records below `wantedFrom`. With `isCommitted`, the
 * cursor asks that function about each batch of a transaction.
 */
export function openCursor(
  cursor: FrameCursor,
  spec: ScanSpec,
  index: number,
  source: SegmentSource,
  { format }: OpenedSegment,
  mark: CursorMark,
  wantedFrom: number,
  isCommitted?: CursorOptions['isCommitted'],
): void {
  const segment = spec.segments[index]!;
  const { baseOffset, verifyChecksums, mayLackChecksums, lastOffset = OFFSET_MAX, logStart, aborted } = segment;
  const { firstOffset, endsBefore, followsOffset, isGapless = false, lastVisible = lastOffset } = segment;
  const sealed = segment.sealed || SEGMENT_FORMATS[format].isAlwaysSealed;
  const options = {
    partitionId: spec.partitionId,
    baseOffset,
    sealed,
    numbersLines: segment.numbersLines,
    verifyChecksums,
    mayLackChecksums,
    reportsProducers: isCommitted !== undefined,
    isGapless,
    kernel: cursor.kernel,
    unpacked: cursor.unpacked,
    batchBytesMax: cursor.batchBytesMax,
    ...('inline' in segment.place && lastVisible < OFFSET_MAX && { writtenOffset: lastVisible }),
    ...(logStart === undefined ? {} : { logStart }),
    ...(aborted === undefined ? {} : { aborted }),
  };
  // A chunk from a broker normally starts with a prefix that its format adds, but an empty chunk has none.
  const isBare = 'broker' in segment.place && source.length === 0;
  const reader = createReader(isBare ? SEGMENT_FORMATS[format].frameFormat : format, options, () =>
    readSegmentHead(source),
  );
  const mayBeTorn = index === spec.segments.length - 1 && !sealed;
  const named =
    firstOffset === undefined
      ? {}
      : { firstOffset, endsBefore, followsOffset, isNewest: endsBefore === undefined, lastVisible };
  const hasUncheckedLengths = !verifyChecksums || mayLackChecksums === true;
  cursor.open(
    source,
    reader,
    { lastOffset, logStart, mayBeTorn, wantedFrom, hasUncheckedLengths, isGapless, isCommitted, ...named },
    mark,
  );
}
