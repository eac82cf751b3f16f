/**
 * What a caller asks of a scan. Its members are those of the body of `POST /v1/scan`, with the same names and types, and
 * a few more that only code can set. Searches, samples, lag measurements and commands build a query themselves.
 *
 * A refusal names the invalid member by its JSON pointer in that HTTP request, such as `/filters/0/start`.
 */
import type { GivenOptions, ViewOptionName } from '../../../core/options/filter-options.js';
import type { ReaderPosition } from '../../../core/same-log.js';
import type { TopicName } from '../../source/files/listed-partition.js';
import type { FilterEntryInput, ScanRequest, SchemaInput, SegmentInput } from '../../../api/scan-request.js';
import type { ResolvedEntry } from './plan-resolved.js';
import type { Budgets, LineSpec, ReplyEncoding, RowSpec, SearchSpec, SegmentSpec } from './spec.js';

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

type Optional<T> = { readonly [Name in keyof T]?: T[Name] | undefined };

/** A missing budget gets its default, and a budget above its cap is lowered to the cap. */
export type WantedBudgets = Optional<Pick<ScanRequest, keyof Budgets>>;

type RequestMembers = Pick<
  ScanRequest,
  'registry' | 'start' | 'until' | 'reply' | 'sparse' | 'large_records' | 'diagnostic' | 'min_catalog_position'
>;

export interface ScanQuery extends WantedBudgets, Optional<RequestMembers> {
  readonly place: PartitionLocation;
  readonly filters: readonly QueryFilter[];
  /** Writer schemas, in addition to those of the folder and the registry. */
  readonly schemas?: readonly SchemaInput[] | undefined;
  /** For a scan that reads no records and only validates its filters: the log whose schema registry to use. */
  readonly meantFor?: LogName;
  /** The scan treats the log as ending just before this offset. */
  readonly end?: number | undefined;
  /**
   * The byte range to read of the query's only file. The record at `start` has the file's `base_offset`. The HTTP API
   * has no such field, because the service couldn't trust byte positions from a client.
   */
  readonly span?:
    | ({ readonly start: number; readonly end: number; readonly identity: string } & Pick<SegmentSpec, 'numbersLines'>)
    | undefined;
  /**
   * A record of a store's log that the caller has read before. The scan's `spec.log` then has that record's current
   * stamp, by which the caller can tell whether the log was replaced.
   */
  readonly known?: ReaderPosition | undefined;
  /** Lets a command invert the filter, so that it selects the records that don't match. */
  readonly search?: SearchSpec;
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
  /** Default `plain`. */
  readonly encoding?: ReplyEncoding;
  /** False if the reply is a single page. By default it is a stream of frames. */
  readonly framed?: boolean;
  /** If true, a stream never flushes a page before it is full. */
  readonly wantsWholePages?: boolean;
  /** If true, the reply has the warnings about the filters that the query contains. */
  readonly wantsWarnings?: true;
  /** If set, the reply has hints from the first records. Scans with the same `sampleId` may share these records. */
  readonly wantsHints?: { readonly sampleId: string } | undefined;
  /** If false, the scan's records and pages stay out of the metrics. */
  readonly isCounted?: boolean;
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
