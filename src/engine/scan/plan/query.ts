/**
 * The input for planning a scan. Searches, samples, lag measurements and commands build a query in code. The HTTP scan
 * route converts its request into a query (`http/scan-query.ts`).
 *
 * A refusal names the invalid member by its JSON pointer in that HTTP request, such as `/filters/0/start`.
 */
import type { GivenOptions, ViewOptionName } from '../../../core/options/filter-options.js';
import type { TopicName } from '../../source/files/listed-partition.js';
import type { FilterEntryInput, SchemaInput, SegmentInput, StartInput } from '../../../api/scan-request.js';
import type { ResolvedEntry } from './plan-resolved.js';
import type { Budgets, ReplyForm, LineSpec, RowSpec } from './spec.js';

/** Says where records are: in a `store`, on a `broker`, or in the `segments` of one partition. Give exactly one. */
export interface LogName {
  readonly store?: string;
  readonly broker?: string;
  readonly segments?: readonly SegmentInput[];
}

export interface TopicLocation extends LogName {
  readonly source: TopicName & { readonly generation?: string };
  /** Default `committed`. */
  readonly isolation?: 'committed' | 'uncommitted';
}

export interface PartitionLocation extends TopicLocation {
  readonly partition_id: number;
}

/** A filter's text with its options, or the group or revision that has one. */
export interface QueryFilter extends Omit<FilterEntryInput, 'id'>, GivenOptions<ViewOptionName> {
  /** Tells the pages of several filters apart. */
  readonly id?: string;
  /** The catalog's answer, if the caller has it already. */
  readonly resolved?: ResolvedEntry;
}

export interface ScanQuery {
  readonly place: PartitionLocation;
  readonly filters: readonly QueryFilter[];
  /** Writer schemas, in addition to those of the folder and the registry. */
  readonly schemas?: readonly SchemaInput[] | undefined;
  /** For inline segments: the broker or store whose schema registry reads them. */
  readonly registry?: string | undefined;
  /** For a scan that reads no records and only validates its filters: the log whose schema registry to use. */
  readonly meantFor?: LogName;
  /** For the filters that have no start of their own. Default `first`. */
  readonly start?: StartInput | undefined;
  /** Filters stop before their first record of this time or later. Times above 2^53 are decimal text. */
  readonly untilUs?: number | string | undefined;
  /** The scan treats the log as ending just before this offset. */
  readonly end?: number | undefined;
  /** What is kept of a match. Default `records`. */
  readonly reply?: ReplyForm | undefined;
  /**
   * Counts matches, grouped by these fields, and returns the counts as a page's `runs`. Needs a single filter and the
   * `plain` encoding. Faults, and matches for which no row can be built, are still returned as `reply` says.
   */
  readonly countBy?: RowSpec | undefined;
  /**
   * Replaces matches with what `winnow grep` or a search's `select` prints. Only for one filter, `reply: records` and
   * the `plain` encoding. A page lists as `unprinted` the records that it has in place of lines.
   */
  readonly lines?: LineSpec | undefined;
  /** A missing budget gets its default, and a budget above its cap is lowered to the cap. */
  readonly budgets?: { readonly [Name in keyof Budgets]?: number | undefined };
  /** True to sum up the filters that have nothing unusual to report. Needs `place.segments` and a streamed reply. */
  readonly isSparse?: boolean | undefined;
  /** True if one record may exceed `max_reply_bytes`. */
  readonly largeRecords?: boolean | undefined;
  /** True if the pages can't be acknowledged. */
  readonly isDiagnostic?: boolean | undefined;
  /** The scan is refused unless the catalog has reached this position. */
  readonly catalogPositionMin?: number | undefined;
}

/** The placeholder topic of records that belong to no topic. Requests can't give empty names, so it can't collide. */
export const NO_TOPIC: TopicName = { stream: '', topic: '' };

/** Returns the place of segments that belong to no topic, such as a command's files. */
export function locateSegments(segments: readonly SegmentInput[], partitionId = 0): PartitionLocation {
  return { source: NO_TOPIC, partition_id: partitionId, segments };
}

/** Placeholder group ids for pages that are never acknowledged. */
export const NO_GROUP = { group_id: 0, policy_generation: 0 };

/** Stands in place of a filter, and selects every record without reading its payload. */
export const EVERY_RECORD = { resolved: { policy: { group: NO_GROUP }, definition: null } } satisfies QueryFilter;
