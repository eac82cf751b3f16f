/**
 * Turns a scan request into a `ScanSpec` (docs/contract/scan-protocol.md §1 "Request"). It runs on the main thread,
 * does no I/O, and never parses a filter, a schema or a segment.
 *
 * The request schema has already checked the shapes. This file checks rules that span fields, and things that a schema
 * can't measure, such as byte lengths and 64-bit numbers in strings. A feature that isn't implemented is refused as
 * `unsupported`, never ignored. A budget above its cap is lowered, never refused.
 */
import { refuse } from '../../core/error-codes.js';
import {
  COUNT_DEFAULT,
  DEADLINE_MS_DEFAULT,
  FILTER_TEXTS_BYTES_MAX,
  MAX_EXAMINED_BYTES_DEFAULT,
  MAX_EXAMINED_DEFAULT,
  MAX_REPLY_BYTES_DEFAULT,
  PAGES_DEFAULT,
  PROGRESS_MS_DEFAULT,
} from '../../core/limits/limits.js';
import { ABORTED_TRANSACTIONS_MAX } from '../../core/limits/read-limits.js';
import { checkSegmentFormat, SEGMENT_FORMATS } from '../../segment/formats.js';
import type { AbortedTransaction } from '../../segment/frame.js';
import type { ListedPartition } from '../../source/files/listed-partition.js';
import type { FilterEntryInput, ScanRequest, SegmentInput, StartInput } from '../../wire/scan-request.js';
import { frameFormatOf } from '../open-segment.js';
import { planFilterText } from './plan-filter.js';
import { type ResolvedEntry, catalogNameOf, nextStart, planResolvedFilter, startInputOf } from './plan-resolved.js';
import { offsetOf } from './plan-offset.js';
import { logStateOf, planPartition } from './plan-partition.js';
import { planSchemas } from './plan-schemas.js';
import { planTime, UNTIL_FIELD } from './plan-times.js';
import type { Budgets, FilterEntrySpec, ReplyEncoding, ScanSpec, SegmentSpec, StartSpec } from './spec.js';

/** Length limits of names in UTF-8 bytes (docs/contract/scan-protocol.md §1). The schema can only count characters. */
export const SOURCE_NAME_BYTES_MAX = 255;
const GENERATION_BYTES_MAX = 128;
const FILTER_ID_BYTES_MAX = 128;

export interface PlanInput {
  /** Checked against `ScanRequestSchema`. */
  readonly request: ScanRequest;
  readonly requestId: string;
  /** Instant of arrival on the process clock, in milliseconds. */
  readonly arrivedAtMs: number;
  /** The configured caps, none above `core/limits`. */
  readonly caps: Budgets;
  /** What was negotiated for the reply. */
  readonly encoding: ReplyEncoding;
  readonly framed: boolean;
  /** If true, a stream never flushes a page before it is full. Defaults to false. */
  readonly wantsWholePages?: boolean;
  /** The catalog's answers for entries that name a group or a revision, by filter index. */
  readonly resolved?: ReadonlyMap<number, ResolvedEntry>;
  /** The listing of the partition, if the request names a store. That of a command's input is planned already. */
  readonly partition?: ListedPartition | Pick<ScanSpec, 'segments' | 'log'>;
  /** The format of the log, if the request names a broker. */
  readonly brokerFormat?: SegmentSpec['format'];
  /** True if the caller may read these records only through its groups. */
  readonly isRestricted?: boolean | undefined;
}

export interface ScanPlan {
  readonly spec: ScanSpec;
  /** Inline segments in the order of `SegmentSpec.place.inline`: views of the body. */
  readonly inline: readonly Uint8Array[];
  /** Instant on the process clock, in milliseconds. */
  readonly deadlineAtMs: number;
}

/**
 * Plans a scan, or throws a `Refusal` whose `field` points at the member that is wrong
 * (docs/contract/scan-protocol.md §3).
 */
export function planScan(input: PlanInput): ScanPlan {
  const { request } = input;
  if (request.v !== 1) {
    refuse('version_skew', `Request version ${request.v} isn't supported. Set \`v\` to 1.`, {
      field: '/v',
      limit: 1,
      given: request.v,
    });
  }
  const source = planSource(request.source);
  const { resolved = new Map<number, ResolvedEntry>(), partition } = input;
  const starts = plannedStarts(request, resolved);
  const stored =
    partition && 'layout' in partition ? { segments: planPartition(partition), log: logStateOf(partition) } : partition;
  const { segments, inline } = stored === undefined ? givenSegments(input) : { ...stored, inline: [] };
  frameFormatOf([], segments);
  const filters = planFilters(request, segments, starts, resolved);
  const schemas = planSchemas(request.schemas);
  const budgets = effectiveBudgets(request, input.caps);
  return {
    spec: {
      requestId: input.requestId,
      ...source,
      partitionId: request.partition_id,
      segments,
      ...(stored?.log && { log: stored.log }),
      filters,
      schemas,
      ...(request.until && { until: planTime(request.until.timestamp, segments[0]?.format, UNTIL_FIELD) }),
      reply: request.reply ?? 'records',
      encoding: input.encoding,
      framed: input.framed,
      flushes: input.framed && input.wantsWholePages !== true,
      largeRecords: request.large_records ?? false,
      diagnostic: request.diagnostic ?? false,
      ...(input.isRestricted === true && { isRestricted: true }),
      budgets,
    },
    inline,
    deadlineAtMs: input.arrivedAtMs + budgets.deadline_ms,
  };
}

/** Returns the names of the source, after checking their length in bytes. */
export function planSource(source: ScanRequest['source']): Pick<ScanSpec, 'stream' | 'topic' | 'generation'> {
  const { stream, topic, generation = '' } = source;
  checkBytes(stream, SOURCE_NAME_BYTES_MAX, '/source/stream');
  checkBytes(topic, SOURCE_NAME_BYTES_MAX, '/source/topic');
  checkBytes(generation, GENERATION_BYTES_MAX, '/source/generation');
  return { stream, topic, generation };
}

/**
 * Returns the budgets that apply: the requested or default values, lowered to the caps. `pages: 0` (no limit) stays 0,
 * because the other budgets and the deadline bound such a response.
 */
function effectiveBudgets(request: ScanRequest, caps: Budgets): Budgets {
  return {
    count: lowered(request.count, COUNT_DEFAULT, caps.count),
    max_reply_bytes: lowered(request.max_reply_bytes, MAX_REPLY_BYTES_DEFAULT, caps.max_reply_bytes),
    max_examined: lowered(request.max_examined, MAX_EXAMINED_DEFAULT, caps.max_examined),
    max_examined_bytes: lowered(request.max_examined_bytes, MAX_EXAMINED_BYTES_DEFAULT, caps.max_examined_bytes),
    deadline_ms: lowered(request.deadline_ms, DEADLINE_MS_DEFAULT, caps.deadline_ms),
    pages: lowered(request.pages, PAGES_DEFAULT, caps.pages),
    progress_ms: lowered(request.progress_ms, PROGRESS_MS_DEFAULT, caps.progress_ms),
  };
}

/** A string above 2^53 gets rounded here. That is harmless, because every cap is far lower. */
function lowered(given: number | string | undefined, byDefault: number, cap: number): number {
  return Math.min(Number(given ?? byDefault), cap);
}

/** True if the request names a store. Refuses unless it has exactly one of `segments`, `store` and `broker`. */
export function namesPartition<Request extends Pick<ScanRequest, 'segments' | 'store' | 'broker'>>(
  request: Request,
): request is Request & { readonly store: string } {
  const { segments, store, broker } = request;
  if ([segments, store, broker].filter((place) => place !== undefined).length !== 1) {
    refuse('invalid_request', 'Say where the records are with exactly one of `segments`, `store` and `broker`.', {
      field: '/segments',
    });
  }
  return store !== undefined;
}

function givenSegments({ request, brokerFormat }: PlanInput): { segments: SegmentSpec[]; inline: Uint8Array[] } {
  if (namesPartition(request)) throw new Error('the partition was not listed');
  const { broker, segments, isolation } = request;
  if (broker === undefined) return planSegments(segments!, isolation);
  // A broker's log is one segment that arrives in chunks.
  const log = { format: brokerFormat!, place: { broker }, baseOffset: 0, sealed: true, verifyChecksums: true };
  return { segments: [log], inline: [] };
}

/** Returns the start of each filter, with `next` resolved. */
export function plannedStarts(request: ScanRequest, resolved: ReadonlyMap<number, ResolvedEntry>): StartInput[] {
  return request.filters.map((entry, index) => resolvedStart(request, entry, index, resolved.get(index)));
}

/** Returns an entry's start. `next` becomes the offset after the one that its group has stored. */
function resolvedStart(
  request: ScanRequest,
  entry: FilterEntryInput,
  index: number,
  resolved: ResolvedEntry | undefined,
): StartInput {
  const start = startInputOf(request, entry);
  if (start !== 'next') return start;
  if (resolved?.stored !== undefined) return nextStart(resolved.stored?.offset ?? null);
  return refuse(
    'invalid_request',
    'Start "next" needs a group\'s stored offset. Name a `group`, or choose another start.',
    {
      field: entry.start === undefined ? '/start' : `/filters/${index}/start`,
    },
  );
}

/** Plans the segments at `/segments`. The inline ones are also returned as views of the body. */
export function planSegments(
  inputs: readonly SegmentInput[],
  isolation: ScanRequest['isolation'] = 'committed',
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

function planFilters(
  request: ScanRequest,
  segments: readonly SegmentSpec[],
  starts: readonly StartInput[],
  resolved: ReadonlyMap<number, ResolvedEntry>,
): FilterEntrySpec[] {
  const ids = new Set<string>();
  const entries = request.filters.map((entry, index) => {
    const field = `/filters/${index}`;
    checkBytes(entry.id, FILTER_ID_BYTES_MAX, `${field}/id`);
    if (ids.has(entry.id))
      refuse('invalid_request', `Filter id ${JSON.stringify(entry.id)} is given twice. Each filter needs its own id.`, {
        field: `${field}/id`,
        given: entry.id,
      });
    ids.add(entry.id);
    const start = planStart(starts[index]!, entry.start === undefined ? '/start' : `${field}/start`, segments);
    const name = catalogNameOf(entry, field);
    if (name === undefined) return { id: entry.id, ...planFilterText(entry, field), start };
    const answer = resolved.get(index);
    if (answer === undefined) refuseWithoutCatalog(`${field}/${'group' in name ? 'group' : 'revision'}`);
    return { id: entry.id, ...planResolvedFilter(entry, answer, field), start };
  });
  if (typeof request.start === 'object' && 'continue' in request.start && entries.length !== 1) {
    refuse(
      'invalid_request',
      `A continuation belongs to one filter, but the request has ${entries.length}. Put each continuation in its filter's own \`start\`.`,
      {
        field: '/start/continue',
        limit: 1,
        given: entries.length,
      },
    );
  }
  const given = entries.reduce((sum, { text }) => sum + Buffer.byteLength(text), 0);
  if (given > FILTER_TEXTS_BYTES_MAX) {
    refuse(
      'too_large',
      `The filters have ${given} bytes in total, but the limit is ${FILTER_TEXTS_BYTES_MAX}. Split them over several scans.`,
      {
        field: '/filters',
        limit: FILTER_TEXTS_BYTES_MAX,
        given,
      },
    );
  }
  return entries;
}

/** Refuses what only a catalog can answer. */
export function refuseWithoutCatalog(field: string): never {
  refuse(
    'unsupported',
    'This service has no catalog, so it has no groups or saved filters. Send the filter itself, or configure a catalog.',
    { field },
  );
}

function planStart(start: StartInput, field: string, segments: readonly SegmentSpec[]): StartSpec {
  if (start === 'next') throw new Error('the next record was not looked up');
  if (start === 'first' || start === 'last') return { at: start, pointer: field };
  if ('offset' in start) return { at: 'offset', offset: offsetOf(start.offset, `${field}/offset`), pointer: field };
  if ('continue' in start) return { at: 'continue', token: start.continue, pointer: `${field}/continue` };
  const timestamp = planTime(start.timestamp, segments[0]?.format, `${field}/timestamp`);
  return { at: 'timestamp', timestamp, pointer: field };
}

function bytesOf(input: string | Uint8Array, field: string): Uint8Array {
  if (typeof input !== 'string') {
    if (input instanceof Uint8Array) return input;
    return refuse('invalid_request', '`bytes` must be a base64 string in JSON, or a bin value in MessagePack.', {
      field,
    });
  }
  if (input.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(input)) {
    refuse(
      'invalid_request',
      '`bytes` is not valid base64. Use the standard alphabet, with padding and no line breaks.',
      { field },
    );
  }
  return Buffer.from(input, 'base64');
}

function checkBytes(text: string, limit: number, field: string): void {
  const given = Buffer.byteLength(text);
  if (given > limit)
    refuse('invalid_request', `This name has ${given} bytes in UTF-8, but the limit is ${limit}. Use a shorter one.`, {
      field,
      limit,
      given,
    });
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
