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
import type { ScanQuery, TopicLocation } from './query.js';
import type { Budgets, ReplyEncoding, ScanSpec } from './spec.js';

/** In UTF-8 bytes. The request's schema can only count characters. */
const GENERATION_BYTES_MAX = 128;

export interface PlanInput {
  readonly query: ScanQuery;
  /** The segments to read, as the query's log has listed them. */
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
  /** Only in a sparse scan: the entries that the catalog has refused, by filter index. */
  readonly refusals?: ReadonlyMap<number, Problem>;
  /** True if the caller may read these records only through its groups. */
  readonly isRestricted?: boolean | undefined;
}

export interface ScanPlan {
  readonly spec: ScanSpec;
  /** The segments sent in the request, indexed by `SegmentSpec.place.inline`. They share the body's memory. */
  readonly inline: readonly Uint8Array[];
  /** Instant on the process clock, in milliseconds. */
  readonly deadlineAtMs: number;
}

/**
 * Plans a scan, or throws a `Refusal` whose `field` points at the member that is wrong
 * (docs/contract/scan-protocol.md §3).
 */
export function planScan(input: PlanInput): ScanPlan {
  const { query, partition, resolved = new Map(), refusals = new Map() } = input;
  const { place, untilUs, end, isSparse } = query;
  const source = planSource(place.source);
  const { segments, inline = [], state } = partition;
  frameFormatOf([], segments);
  const entries = planEntries(query, segments, { resolved, refusals });
  const schemas = planSchemas(query.schemas);
  const budgets = capBudgets(query.budgets ?? {}, input.caps);
  return {
    spec: {
      requestId: input.requestId,
      ...source,
      partitionId: place.partition_id,
      segments: end === undefined ? segments : endingAt(end, segments),
      ...(state && { log: state }),
      ...entries,
      schemas,
      ...(untilUs !== undefined && { until: planTime(untilUs, segments[0]?.format, UNTIL_FIELD) }),
      reply: query.reply ?? 'records',
      ...(query.countBy && { countBy: query.countBy }),
      ...(query.lines && { lines: query.lines }),
      encoding: input.encoding,
      framed: input.framed,
      flushes: input.framed && input.wantsWholePages !== true,
      ...(isSparse && { isSparse }),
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
export function capBudgets(wanted: NonNullable<ScanQuery['budgets']>, caps: Budgets): Budgets {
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

function capBudget(given: number | undefined, byDefault: number, cap: number): number {
  return Math.min(given ?? byDefault, cap);
}
