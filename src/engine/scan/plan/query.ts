/**
 * What a scan is asked to read. Searches, samples, lag and commands write a query themselves, and the scan route makes
 * one of its request (`http/scan-query.ts`).
 *
 * A refusal names the member at fault as that request would, such as `/filters/0/start`.
 */
import type { GivenOptions, ViewOptionName } from '../../../core/options/filter-options.js';
import type { TopicName } from '../../source/files/listed-partition.js';
import type { FilterEntryInput, SchemaInput, SegmentInput, StartInput } from '../../../api/scan-request.js';
import type { ResolvedEntry } from './plan-resolved.js';
import type { Budgets, ReplyForm, RowSpec } from './spec.js';

/** Says where records are: in a `store`, on a `broker`, or in the `segments` of one partition. Give exactly one. */
export interface LogName {
  readonly store?: string;
  readonly broker?: string;
  readonly segments?: readonly SegmentInput[];
}

export interface TopicPlace extends LogName {
  readonly source: TopicName & { readonly generation?: string };
  /** Default `committed`. */
  readonly isolation?: 'committed' | 'uncommitted';
}

export interface PartitionPlace extends TopicPlace {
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
  readonly place: PartitionPlace;
  readonly filters: readonly QueryFilter[];
  /** Writer schemas, in addition to those of the folder and the registry. */
  readonly schemas?: readonly SchemaInput[] | undefined;
  /** For inline segments: the broker or store whose schema registry reads them. */
  readonly registry?: string | undefined;
  /** For a scan of nothing, which only checks its filters: the log that they are meant for. It tells the registry. */
  readonly meantFor?: LogName;
  /** For the filters that have no start of their own. Default `first`. */
  readonly start?: StartInput | undefined;
  /** Filters stop before their first record of this time or later. Times above 2^53 are decimal text. */
  readonly untilUs?: number | string | undefined;
  /** The log seems to end before this offset. */
  readonly end?: number | undefined;
  /** What is kept of a match. Default `records`. */
  readonly reply?: ReplyForm | undefined;
  /**
   * For one filter and plain pages: matches are counted by their rows, and come as the `runs` of a page. Faults, and
   * matches that have no row, are still kept as `reply` says.
   */
  readonly countBy?: RowSpec | undefined;
  /** One that is missing has its default, and one above its cap is lowered. */
  readonly budgets?: { readonly [Name in keyof Budgets]?: number | undefined };
  /** True for a sparse reply. It needs `place.segments`, and a stream. */
  readonly isSparse?: boolean | undefined;
  /** True if one record may exceed `max_reply_bytes`. */
  readonly largeRecords?: boolean | undefined;
  /** True if the pages can't be acknowledged. */
  readonly isDiagnostic?: boolean | undefined;
  /** The scan is refused unless the catalog has reached this position. */
  readonly catalogPositionMin?: number | undefined;
}

/** Stands in place of a topic, for records that are in none. A request can't give empty names, so no topic has them. */
export const NO_TOPIC: TopicName = { stream: '', topic: '' };

/** Returns the place of segments that belong to no topic, such as a command's files. */
export function placeOfSegments(segments: readonly SegmentInput[], partitionId = 0): PartitionPlace {
  return { source: NO_TOPIC, partition_id: partitionId, segments };
}

/** The ids on pages that nobody acknowledges. */
export const NO_GROUP = { group_id: 0, policy_generation: 0 };

/** Stands in place of a filter, and selects every record without reading its payload. */
export const EVERY_RECORD = { resolved: { policy: { group: NO_GROUP }, definition: null } } satisfies QueryFilter;
