/** Plans the segments that a request brings or names (docs/contract/scan-protocol.md §1 "Request"). It does no I/O. */
import { decodeBase64 } from '../../../core/base64.js';
import { refuse } from '../../../core/error-codes.js';
import { OFFSET_MAX } from '../../../core/limits/limits.js';
import type { LogState } from '../../../core/same-log.js';
import { checkSegmentFormat, SEGMENT_FORMATS } from '../../segment/formats.js';
import { isKafka } from '../../segment/kafka/recognise.js';
import { type FramedList, isFramed } from '../../segment/list/record-lists.js';
import type { SegmentInput } from '../../../api/scan-request.js';
import { checkAbortedCount, EarlierSegments, listedAborted, planAborted } from './plan-aborted.js';
import { parseRequestOffset } from './plan-offset.js';
import type { TopicLocation } from './query.js';
import type { SegmentSpec } from './spec.js';

const NOT_OF_A_LIST = ['bytes', 'store', 'path', 'format', 'base_offset'] as const;

/** What one scan has to read. */
export interface PlannedPartition {
  /** In the order of their offsets. */
  readonly segments: readonly SegmentSpec[];
  /** The bytes of the segments that are in memory, by `SegmentSpec.place.inline`. */
  readonly inline?: readonly Uint8Array[];
  /** Set if the segments are a whole partition. */
  readonly state?: LogState | undefined;
}

/** Plans the segments at `/segments`. The inline ones are also returned as views of the body. */
export function planSegments(
  inputs: readonly SegmentInput[],
  isolation: TopicLocation['isolation'] = 'committed',
): { segments: SegmentSpec[]; inline: Uint8Array[] } {
  const inline: Uint8Array[] = [];
  if (isolation === 'committed') checkAbortedCount(inputs);
  const earlier =
    inputs.length > 1 && inputs.some(({ aborted }) => aborted?.length) ? new EarlierSegments() : undefined;
  const segments = inputs.map((input, index): SegmentSpec => {
    const field = `/segments/${index}`;
    const listed = listedAborted(input.aborted ?? [], `${field}/aborted`);
    const segment = planSegment(input, field, inline);
    const bytes = 'inline' in segment.place ? inline[segment.place.inline] : undefined;
    const seemsKafka = bytes !== undefined && (bytes.length === 0 || isKafka({ bytes, length: bytes.length }));
    const format = segment.format ?? (seemsKafka ? 'kafka' : undefined);
    const batches = format === 'kafka' ? bytes : undefined;
    return {
      ...segment,
      ...(input.verify_checksums === undefined && { verifyChecksums: true, mayLackChecksums: true }),
      ...(isolation === 'committed' && {
        ...planAborted(listed, batches, `${field}/aborted`, earlier),
        followsMarkers: true,
        isStable: input.last_offset !== undefined,
      }),
    };
  });
  return { segments, inline };
}

function planSegment(input: SegmentInput, field: string, inline: Uint8Array[]): SegmentSpec {
  const list = listOf(input, field);
  const place = list ? { inline: inline.push(list.bytes) - 1 } : planLocation(input, field, inline);
  const format = list ? 'list' : input.format && checkSegmentFormat(input.format, `${field}/format`);
  const isAlwaysSealed = format !== undefined && SEGMENT_FORMATS[format].isAlwaysSealed;
  const sealed = input.sealed ?? ('inline' in place || isAlwaysSealed);
  if (!sealed && isAlwaysSealed) {
    refuse('invalid_request', `Segments of format ${format} are always sealed. Remove \`sealed: false\`.`, {
      field: `${field}/sealed`,
    });
  }
  return {
    ...(format === undefined ? {} : { format }),
    place,
    ...(list && list.bytes.length > 0 && list.firstTime === 0 && { lacksTimes: true }),
    ...(list && warnOfTimeUnit(list.firstTime, field)),
    ...(list && list.doubted.length > 0 && { doubted: list.doubted }),
    // Only NDJSON lines are numbered from a base. Frames in other formats carry their own offsets.
    baseOffset: input.base_offset === undefined ? 0 : parseRequestOffset(input.base_offset, `${field}/base_offset`),
    ...(input.last_offset === undefined
      ? {}
      : { lastOffset: parseRequestOffset(input.last_offset, `${field}/last_offset`) }),
    sealed,
    verifyChecksums: input.verify_checksums ?? false,
    ...(input.log_start === undefined ? {} : { logStart: parseRequestOffset(input.log_start, `${field}/log_start`) }),
  };
}

/** Warns if a timestamp looks like a date since 2001 in seconds, milliseconds or nanoseconds, not in microseconds. */
function warnOfTimeUnit(time: number, field: string): Pick<SegmentSpec, 'warning'> {
  if ((time < 1e9 || time >= 1e13) && time < 1e18) return {};
  const hint =
    `The first \`timestamp\` in ${field} is ${time}, which lies ${time < 1e13 ? 'in 1970' : 'after the year 30000'}. ` +
    'Give times in microseconds: multiply milliseconds by 1000, or divide nanoseconds by 1000.';
  return { warning: { pointer: '', reason: 'time_not_in_microseconds', hint } };
}

/** Hides the records from `end` on, and leaves out the listed files that begin there or later. */
export function endingAt(end: number, segments: readonly SegmentSpec[]): SegmentSpec[] {
  return segments
    .filter((_, at) => (segments[at - 1]?.endsBefore ?? -1) < end)
    .map(({ lastOffset = OFFSET_MAX, ...segment }) => ({
      ...segment,
      lastOffset: Math.min(lastOffset, end - 1),
      lastVisible: lastOffset,
    }));
}

/**
 * Returns the segment's `records`, if it has any. An empty list next to another source, such as `bytes`, is ignored,
 * because generated clients send an unset list as an empty one.
 */
function listOf(input: SegmentInput, field: string): Pick<FramedList, 'bytes' | 'firstTime' | 'doubted'> | undefined {
  const { records } = input;
  if (records === undefined) return undefined;
  const other = NOT_OF_A_LIST.find((name) => input[name] !== undefined);
  if (!isFramed(records)) {
    if (records.length > 0) throw new Error("A list of records must pass through a body's reader.");
    return other === undefined ? { bytes: new Uint8Array(0), firstTime: 0, doubted: [] } : undefined;
  }
  if (other === undefined) return records;
  return refuse('invalid_request', `A segment with \`records\` takes no \`${other}\`. Remove one of them.`, {
    field: `${field}/${other}`,
  });
}

function planLocation(input: SegmentInput, field: string, inline: Uint8Array[]): SegmentSpec['place'] {
  if (input.bytes !== undefined) {
    if (input.store !== undefined || input.path !== undefined) {
      refuse(
        'invalid_request',
        'This segment has `bytes` as well as `store` or `path`. Give either `bytes`, or `store` and `path`.',
        { field },
      );
    }
    inline.push(bytesOf(input.bytes, `${field}/bytes`));
    return { inline: inline.length - 1 };
  }
  if (input.store === undefined || input.path === undefined) {
    refuse('invalid_request', 'A segment needs `records`, or `bytes`, or both `store` and `path`.', { field });
  }
  return { store: input.store, path: input.path };
}

function bytesOf(input: string | Uint8Array, field: string): Uint8Array {
  if (typeof input !== 'string') {
    if (input instanceof Uint8Array) return input;
    return refuse('invalid_request', '`bytes` must be a base64 string in JSON, or a bin value in MessagePack.', {
      field,
    });
  }
  const detail =
    '`bytes` is not valid base64. Use the standard alphabet, with padding and no line breaks. ' +
    'In MessagePack, send a bin value, without base64.';
  return decodeBase64(input) ?? refuse('invalid_request', detail, { field });
}
