/**
 * Turns a `ScanQuery` into a `ScanSpec` (docs/contract/scan-protocol.md §1 "Request"). It runs on the main thread,
 * does no I/O, and never parses a filter, a schema or a segment.
 *
 * A request's schema has already checked the shapes. This file checks rules that span fields, and things that a schema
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
  SOURCE_NAME_BYTES_MAX,
} from '../../core/limits/limits.js';
import type { StartInput } from '../../wire/scan-request.js';
import { frameFormatOf } from '../open-segment.js';
import { planFilterText } from './plan-filter.js';
import { type ResolvedEntry, catalogNameOf, nextStart, planResolvedFilter, startInputOf } from './plan-resolved.js';
import { offsetOf } from './plan-offset.js';
import { planSchemas } from './plan-schemas.js';
import { endingAt, type PlannedPartition } from './plan-segments.js';
import { planTime, UNTIL_FIELD } from './plan-times.js';
import type { QueryFilter, ScanQuery, TopicPlace } from './query.js';
import type { Budgets, FilterEntrySpec, ReplyEncoding, ScanSpec, SegmentSpec, StartSpec } from './spec.js';

/** Length limits of names in UTF-8 bytes. The schema can only count characters. */
const GENERATION_BYTES_MAX = 128;
const FILTER_ID_BYTES_MAX = 128;

export interface PlanInput {
  readonly query: ScanQuery;
  /** What the query's log has to read. */
  readonly partition: PlannedPartition;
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
  const { query, partition, resolved = new Map<number, ResolvedEntry>() } = input;
  const { place, untilUs, end } = query;
  const source = planSource(place.source);
  const starts = plannedStarts(query, resolved);
  const { segments, inline = [], state } = partition;
  frameFormatOf([], segments);
  const filters = planFilters(query, segments, starts, resolved);
  const schemas = planSchemas(query.schemas);
  const budgets = effectiveBudgets(query.budgets ?? {}, input.caps);
  return {
    spec: {
      requestId: input.requestId,
      ...source,
      partitionId: place.partition_id,
      segments: end === undefined ? segments : endingAt(end, segments),
      ...(state && { log: state }),
      filters,
      schemas,
      ...(untilUs !== undefined && { until: planTime(untilUs, segments[0]?.format, UNTIL_FIELD) }),
      reply: query.reply ?? 'records',
      ...(query.countBy && { countBy: query.countBy }),
      encoding: input.encoding,
      framed: input.framed,
      flushes: input.framed && input.wantsWholePages !== true,
      largeRecords: query.largeRecords ?? false,
      diagnostic: query.isDiagnostic ?? false,
      ...(input.isRestricted === true && { isRestricted: true }),
      budgets,
    },
    inline,
    deadlineAtMs: input.arrivedAtMs + budgets.deadline_ms,
  };
}

/** Returns the names of the source, after checking their length in bytes. */
export function planSource(source: TopicPlace['source']): Pick<ScanSpec, 'stream' | 'topic' | 'generation'> {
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
export function effectiveBudgets(wanted: NonNullable<ScanQuery['budgets']>, caps: Budgets): Budgets {
  return {
    count: lowered(wanted.count, COUNT_DEFAULT, caps.count),
    max_reply_bytes: lowered(wanted.max_reply_bytes, MAX_REPLY_BYTES_DEFAULT, caps.max_reply_bytes),
    max_examined: lowered(wanted.max_examined, MAX_EXAMINED_DEFAULT, caps.max_examined),
    max_examined_bytes: lowered(wanted.max_examined_bytes, MAX_EXAMINED_BYTES_DEFAULT, caps.max_examined_bytes),
    deadline_ms: lowered(wanted.deadline_ms, DEADLINE_MS_DEFAULT, caps.deadline_ms),
    pages: lowered(wanted.pages, PAGES_DEFAULT, caps.pages),
    progress_ms: lowered(wanted.progress_ms, PROGRESS_MS_DEFAULT, caps.progress_ms),
  };
}

function lowered(given: number | undefined, byDefault: number, cap: number): number {
  return Math.min(given ?? byDefault, cap);
}

/** Returns the start of each filter, with `next` resolved. */
export function plannedStarts(query: ScanQuery, resolved: ReadonlyMap<number, ResolvedEntry>): StartInput[] {
  return query.filters.map((entry, index) => resolvedStart(query, entry, index, resolved.get(index)));
}

/** Returns an entry's start. `next` becomes the offset after the one that its group has stored. */
function resolvedStart(
  query: ScanQuery,
  entry: QueryFilter,
  index: number,
  resolved: ResolvedEntry | undefined,
): StartInput {
  const start = startInputOf(query, entry);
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

function planFilters(
  query: ScanQuery,
  segments: readonly SegmentSpec[],
  starts: readonly StartInput[],
  resolved: ReadonlyMap<number, ResolvedEntry>,
): FilterEntrySpec[] {
  const ids = new Set<string>();
  const entries = query.filters.map((entry, index) => {
    const field = `/filters/${index}`;
    const { id = '' } = entry;
    checkBytes(id, FILTER_ID_BYTES_MAX, `${field}/id`);
    if (ids.has(id))
      refuse('invalid_request', `Filter id ${JSON.stringify(id)} is given twice. Each filter needs its own id.`, {
        field: `${field}/id`,
        given: id,
      });
    ids.add(id);
    const start = planStart(starts[index]!, entry.start === undefined ? '/start' : `${field}/start`, segments);
    const name = catalogNameOf(entry, field);
    const answer = resolved.get(index);
    if (answer !== undefined) return { id, ...planResolvedFilter(entry, answer, field), start };
    if (name !== undefined) refuseWithoutCatalog(`${field}/${'group' in name ? 'group' : 'revision'}`);
    return { id, ...planFilterText(entry, field), start };
  });
  if (typeof query.start === 'object' && 'continue' in query.start && entries.length !== 1) {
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

function checkBytes(text: string, limit: number, field: string): void {
  const given = Buffer.byteLength(text);
  if (given > limit)
    refuse('invalid_request', `This name has ${given} bytes in UTF-8, but the limit is ${limit}. Use a shorter one.`, {
      field,
      limit,
      given,
    });
}
