/** Plans the segments that a request brings or names (docs/contract/scan-protocol.md §1 "Request"). It does no I/O. */
import { decodeBase64 } from '../../core/base64.js';
import { refuse } from '../../core/error-codes.js';
import { OFFSET_MAX } from '../../core/limits/limits.js';
import { ABORTED_TRANSACTIONS_MAX } from '../../core/limits/read-limits.js';
import type { LogState } from '../../core/same-log.js';
import { checkSegmentFormat, SEGMENT_FORMATS } from '../../segment/formats.js';
import type { AbortedTransaction } from '../../segment/frame.js';
import type { SegmentInput } from '../../wire/scan-request.js';
import { offsetOf } from './plan-offset.js';
import type { TopicPlace } from './query.js';
import type { SegmentSpec } from './spec.js';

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
  isolation: TopicPlace['isolation'] = 'committed',
): { segments: SegmentSpec[]; inline: Uint8Array[] } {
  const inline: Uint8Array[] = [];
  const segments = inputs.map((input, index): SegmentSpec => {
    const field = `/segments/${index}`;
    const aborted = input.aborted === undefined ? undefined : planAborted(input.aborted, `${field}/aborted`);
    const place = planPlace(input, field, inline);
    const format = input.format === undefined ? undefined : checkSegmentFormat(input.format, `${field}/format`);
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
      // Only NDJSON lines are numbered from a base. Frames in other formats carry their own offsets.
      baseOffset: input.base_offset === undefined ? 0 : offsetOf(input.base_offset, `${field}/base_offset`),
      ...(input.last_offset === undefined ? {} : { lastOffset: offsetOf(input.last_offset, `${field}/last_offset`) }),
      sealed,
      verifyChecksums: input.verify_checksums ?? false,
      ...(input.log_start === undefined ? {} : { logStart: offsetOf(input.log_start, `${field}/log_start`) }),
      ...(aborted === undefined || isolation === 'uncommitted' ? {} : { aborted }),
    };
  });
  checkAbortedCount(segments);
  return { segments, inline };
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

function planPlace(input: SegmentInput, field: string, inline: Uint8Array[]): SegmentSpec['place'] {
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
    refuse('invalid_request', 'A segment needs either `bytes`, or both `store` and `path`.', { field });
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

const PRODUCER_ID_MAX = 2n ** 63n - 1n;

/**
 * Plans the aborted transactions that a request lists for one segment (docs/contract/logs.md §2). Kafka keeps them in
 * separate files, so a segment that is sent alone needs this list. Throws `invalid_request` for numbers that can't
 * occur in Kafka.
 */
function planAborted(inputs: NonNullable<SegmentInput['aborted']>, field: string): AbortedTransaction[] {
  return inputs.map((input, index) => {
    const producerId = BigInt(input.producer_id);
    const firstOffset = offsetOf(input.first_offset, `${field}/${index}/first_offset`);
    const lastOffset = offsetOf(input.last_offset, `${field}/${index}/last_offset`);
    if (producerId > PRODUCER_ID_MAX) {
      refuse('invalid_request', `\`producer_id\` ${producerId} is too large. Kafka's highest is ${PRODUCER_ID_MAX}.`, {
        field: `${field}/${index}/producer_id`,
        limit: String(PRODUCER_ID_MAX),
        given: String(producerId),
      });
    }
    if (lastOffset < firstOffset) {
      refuse(
        'invalid_request',
        `The transaction's \`last_offset\` (${lastOffset}) must not be below its \`first_offset\` (${firstOffset}).`,
        {
          field: `${field}/${index}/last_offset`,
          limit: firstOffset,
          given: lastOffset,
        },
      );
    }
    return { producerId, firstOffset, lastOffset };
  });
}

/** Throws `too_large` if the segments together list more than ABORTED_TRANSACTIONS_MAX transactions. */
function checkAbortedCount(segments: readonly { readonly aborted?: readonly AbortedTransaction[] }[]): void {
  const given = segments.reduce((sum, { aborted = [] }) => sum + aborted.length, 0);
  if (given <= ABORTED_TRANSACTIONS_MAX) return;
  refuse(
    'too_large',
    `The segments list ${given} aborted transactions, but the limit is ${ABORTED_TRANSACTIONS_MAX}. Scan fewer segments at a time.`,
    {
      field: '/segments',
      limit: ABORTED_TRANSACTIONS_MAX,
      given,
    },
  );
}
