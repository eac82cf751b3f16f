/**
 * Turns a `ScanQuery` into a `ScanSpec` (docs/contract/scan-protocol.md §1 "Request"). It runs on the main thread,
 * does no I/O, and never parses a filter, a schema or a segment.
 *
 * A request's schema has already checked the shapes. This file checks rules that span fields, and things that a schema
 * can't measure, such as byte lengths and 64-bit numbers in strings. A feature that isn't implemented is refused as
 * `unsupported`, never ignored. A budget above its cap is lowered, never refused.
 */
import type { Problem } from '../../../core/error-codes.js';
import {
  COUNT_DEFAULT,
  DEADLINE_MS_DEFAULT,
  MAX_EXAMINED_BYTES_DEFAULT,
  MAX_EXAMINED_DEFAULT,
  MAX_REPLY_BYTES_DEFAULT,
  PAGES_DEFAULT,
  PROGRESS_MS_DEFAULT,
  SOURCE_NAME_BYTES_MAX,
} from '../../../core/limits/limits.js';
import { frameFormatOf } from '../open-segment.js';
import { checkNameBytes, planEntries } from './plan-entries.js';
import type { ResolvedEntry } from './plan-resolved.js';
import { planSchemas } from './plan-schemas.js';
import { endingAt, type PlannedPartition } from './plan-segments.js';
import { planTime, UNTIL_FIELD } from './plan-times.js';
import type { ScanQuery, TopicLocation, WantedBudgets } from './query.js';
import type { Budgets, ScanSpec, SegmentSpec } from './spec.js';

/** In UTF-8 bytes. The request's schema can only count characters. */
const GENERATION_BYTES_MAX = 128;

/** What the runner has looked up for a query. */
export interface PlanFacts {
  /** The segments to read, as the query's log has listed them. */
  readonly partition: PlannedPartition;
  readonly requestId: string;
  /** The configured caps, none above `core/limits`. */
  readonly caps: Budgets;
  /** The catalog's answers for entries that name a group or a revision, by filter index. */
  readonly resolved?: ReadonlyMap<number, ResolvedEntry>;
  /** Only in a sparse scan: the entries that the catalog has refused, by filter index. */
  readonly refusals?: ReadonlyMap<number, Problem>;
  /** True if the caller may read these records only through its groups. */
  readonly isRestricted?: boolean | undefined;
}

/**
 * Plans a scan, or throws a `Refusal` whose `field` points at the member that is wrong
 * (docs/contract/scan-protocol.md §3).
 */
export function planScan(query: ScanQuery, facts: PlanFacts): ScanSpec {
  const { partition, resolved = new Map(), refusals = new Map() } = facts;
  const { place, until, end, span, framed = true } = query;
  const source = planSource(place.source);
  const { segments, state } = partition;
  frameFormatOf([], segments);
  const entries = planEntries(query, segments, { resolved, refusals });
  const schemas = planSchemas(query.schemas);
  const visible = end === undefined ? segments : endingAt(end, segments);
  return {
    requestId: facts.requestId,
    ...source,
    partitionId: place.partition_id,
    segments: span === undefined ? visible : visible.map((segment) => limitToSpan(segment, span)),
    ...(state && { log: state }),
    ...entries,
    schemas,
    ...(until && { until: planTime(until.timestamp, segments[0]?.format, UNTIL_FIELD) }),
    reply: query.reply ?? 'records',
    ...(query.countBy && { countBy: query.countBy }),
    ...(query.lines && { lines: query.lines }),
    ...(query.search && { search: query.search }),
    encoding: query.encoding ?? 'plain',
    framed,
    flushes: framed && query.wantsWholePages !== true,
    ...(query.sparse && { isSparse: true }),
    largeRecords: query.large_records ?? false,
    diagnostic: query.diagnostic ?? false,
    ...(facts.isRestricted === true && { isRestricted: true }),
    ...(query.wantsWarnings && { warns: true }),
    budgets: capBudgets(query, facts.caps),
  };
}

function limitToSpan(segment: SegmentSpec, span: NonNullable<ScanQuery['span']>): SegmentSpec {
  const { start, end, identity, numbersLines } = span;
  return { ...segment, startsAt: start, listed: { length: end, identity }, numbersLines };
}

/** Returns the names of the source, after checking their length in bytes. */
export function planSource(source: TopicLocation['source']): Pick<ScanSpec, 'stream' | 'topic' | 'generation'> {
  const { stream, topic, generation = '' } = source;
  checkNameBytes(stream, SOURCE_NAME_BYTES_MAX, '/source/stream');
  checkNameBytes(topic, SOURCE_NAME_BYTES_MAX, '/source/topic');
  checkNameBytes(generation, GENERATION_BYTES_MAX, '/source/generation');
  return { stream, topic, generation };
}

/**
 * Returns the budgets that apply: the requested or default values, lowered to the caps. `pages: 0` (no limit) stays 0,
 * because the other budgets and the deadline bound such a response.
 */
export function capBudgets(wanted: WantedBudgets, caps: Budgets): Budgets {
  return {
    count: capBudget(wanted.count, COUNT_DEFAULT, caps.count),
    max_reply_bytes: capBudget(wanted.max_reply_bytes, MAX_REPLY_BYTES_DEFAULT, caps.max_reply_bytes),
    max_examined: capBudget(wanted.max_examined, MAX_EXAMINED_DEFAULT, caps.max_examined),
    max_examined_bytes: capBudget(wanted.max_examined_bytes, MAX_EXAMINED_BYTES_DEFAULT, caps.max_examined_bytes),
    deadline_ms: capBudget(wanted.deadline_ms, DEADLINE_MS_DEFAULT, caps.deadline_ms),
    pages: capBudget(wanted.pages, PAGES_DEFAULT, caps.pages),
    progress_ms: capBudget(wanted.progress_ms, PROGRESS_MS_DEFAULT, caps.progress_ms),
  };
}

/** A string above 2^53 gets rounded here. That is harmless, because every cap is far lower. */
function capBudget(given: number | string | undefined, byDefault: number, cap: number): number {
  return Math.min(Number(given ?? byDefault), cap);
}
