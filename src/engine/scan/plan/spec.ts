/** A planned scan: what to read, with which filters and budgets. Plain data, the same for each of its worker tasks. */
import type { SuspectMember } from '../../../core/record/unencoded-text.js';
import type { TableTerms } from '../../filter/ir.js';
import type { Warning } from '../../../api/warnings.js';
import type { SchemaSource } from '../../codec/schema-source.js';
import type { NestedField, Path } from '../../../core/record/path.js';
import type { SegmentFormatName } from '../../segment/formats.js';
import type { AbortedTransaction } from '../../segment/frame.js';
import type { StoreGrants } from '../../source/files/links.js';
import type { OpenedBefore } from '../../source/segment-source.js';
import type { FilterOptions, OutsideOptions } from '../../filter/dialect/compiled-filter.js';
import type { ResolvedPolicy } from '../../../api/policy.js';
import type { Problem } from '../../../core/error-codes.js';
import type { LogState } from '../../../core/same-log.js';

export type ReplyForm = 'records' | 'headers' | 'offsets' | 'count';
/**
 * An encoding of HTTP replies. A stream of `json` frames is NDJSON. `msgpack` has stored records in the format of their
 * log, and `msgpack_records` has each as a map.
 */
export type WireEncoding = 'json' | 'msgpack' | 'msgpack_records';
/** How workers hand over pages: encoded for HTTP, or `plain` for a caller in the process (`pages/plain-page.ts`). */
export type ReplyEncoding = WireEncoding | 'plain';

/** The effective budgets of a response, as the reply announces them (docs/reference/http.md "Budgets"). */
export interface Budgets {
  readonly count: number;
  readonly max_reply_bytes: number;
  readonly max_examined: number;
  readonly max_examined_bytes: number;
  readonly deadline_ms: number;
  /** The most pages to send. 0 means no limit: the scan goes on until it stops for a reason other than `filled`. */
  readonly pages: number;
  readonly progress_ms: number;
}

/** Where a filter starts; `pointer` is the member of the request that says so. */
export type StartSpec = { readonly pointer: string } & (
  | { readonly at: 'first' }
  | { readonly at: 'last' }
  | { readonly at: 'offset'; readonly offset: number }
  /** Microseconds as decimal text, u64. */
  | { readonly at: 'timestamp'; readonly timestamp: string }
  | { readonly at: 'continue'; readonly token: string }
);

/** One filter, from the request or the catalog. It stays text, because the main thread never parses filters. */
export interface FilterSpec extends OutsideOptions {
  /** The catalog's answer, if the entry names a group or a revision. */
  readonly resolved?: ResolvedPolicy;
  /**
   * For a saved filter: its `Definition.options` at the time it was saved. If it now compiles to different options, it
   * is refused.
   */
  readonly savedOptions?: string;
  /** The name of a supported dialect. Empty, like `text`, for a group without a filter. */
  readonly dialect: string;
  /** JSON text of the filter document. */
  readonly text: string;
  /** The options given next to the filter. Absent if the dialect keeps them inside. */
  readonly filterOptions?: FilterOptions;
  /** True if `pass` only serves a command that reports broken records. `pass` then doesn't force `validate: all`. */
  readonly passesToReport?: true;
  /** As in `CompileOptions`. Only a search sets it. */
  readonly takesTextList?: true;
  /**
   * True if the filter runs as its saved view, on the view's source topic. Only then does `hash` use the real secret.
   */
  readonly isOfView?: true;
  /** With `isOfView`: true if the view belongs to a tenant. */
  readonly isOfTenant?: true;
  /** With `isOfView`: set if the view has `as_table`. */
  readonly table?: TableTerms;
  /** True to deliver the records that the filter can't evaluate (faults), unchanged, instead of its matches. */
  readonly deliversFaults?: true;
  /** JSON pointer of the text in the request: `/filters/0/filter` or `/filters/0/filter_text`. */
  readonly pointer: string;
  /** True when the user sent `filter_text`. Compile errors then carry `position` and `filter_field`. */
  readonly asText: boolean;
  readonly expectDigest?: string;
  readonly strict: boolean;
}

/** A filter as one entry of a scan. */
export interface FilterEntrySpec extends FilterSpec {
  readonly id: string;
  readonly start: StartSpec;
  /** Only if `ScanSpec.isSparse`: why the planner has refused this entry. Its `text` and `dialect` are empty then. */
  readonly refusal?: Problem;
}

/** A writer schema from the request's `/schemas`. Only workers compile it. */
export interface SchemaSpec {
  readonly id: number;
  /** Null for a JSON Schema. JSON Schemas and GUIDs come only from a schema registry. */
  readonly source: SchemaSource | null;
  readonly guid?: string;
  /** The size of the source in bytes, as counted against the limit. */
  readonly bytes: number;
  /** True if the schema comes from a schema registry, not from the request. */
  readonly isFetched?: boolean;
}

export interface SegmentSpec {
  /** The format that the request names. If absent, it is recognised from the first bytes. */
  readonly format?: SegmentFormatName;
  /** For a listed segment: the first offset of the next one. Used to skip segments, never to hide records. */
  readonly endsBefore?: number;
  /** True if the segment comes from a listing rather than from the request. */
  readonly isListed?: boolean;
  /** The file's identity and the length to read, if they were fixed before the scan, as by a listing. */
  readonly listed?: OpenedBefore;
  /** For a path from the request: where symbolic links in the path may lead. */
  readonly grants?: StoreGrants;
  /** For a broker's own file: the first offset, according to the file name. */
  readonly firstOffset?: number;
  /** True if the broker leaves no gap between offsets, so that a missing one is damage. */
  readonly isGapless?: boolean;
  /** If Iggy has left a gap before this file on purpose: the last offset before that gap. */
  readonly followsOffset?: number;
  /** See `ReaderOptions.numbersLines`. Only a command sets it. */
  readonly numbersLines?: boolean | undefined;
  /** The position of the frame or batch to begin at. Only for a scan's first segment. Defaults to 0. */
  readonly startsAt?: number;
  /** An index into `SliceTask.inline`, a path under a store's root, or a broker that sends the log in chunks. */
  readonly place:
    | { readonly inline: number }
    | { readonly store: string; readonly path: string }
    | { readonly broker: string };
  readonly baseOffset: number;
  /** True for a segment sent as a list of `records` in which no record has a timestamp. */
  readonly lacksTimes?: boolean;
  readonly lastOffset?: number;
  /** The last visible offset of the log. Set if `lastOffset` was lowered to read only a part of the log. */
  readonly lastVisible?: number;
  readonly sealed: boolean;
  readonly verifyChecksums: boolean;
  /** See `ReaderOptions.mayLackChecksums`. */
  readonly mayLackChecksums?: boolean;
  /** What the caller should know about a segment that it has sent. */
  readonly warning?: Warning;
  /** For a list of `records`: the keys, payloads and headers that were read as base64 but look like plain text. */
  readonly doubted?: readonly SuspectMember[];
  /** The log's start offset. Records below it count as deleted, even if the segment still has them. */
  readonly logStart?: number;
  /** Transactions whose records are left out. */
  readonly aborted?: readonly AbortedTransaction[];
  /** True if a Kafka transaction's marker decides about its records, wherever a segment of the scan has the marker. */
  readonly followsMarkers?: boolean;
  /** True if the caller has said that no transaction is open up to `lastOffset`. */
  readonly isStable?: boolean;
}

export type RowField = NestedField;

/**
 * Says which values of a record form its row: the tuple that records are grouped and counted by (`scan/count/row.ts`).
 */
export interface RowSpec {
  readonly fields: readonly RowField[];
  /** True to pad times, so that all times of one type have the same width. */
  readonly padsTimes: boolean;
  /** If set, records are also grouped by timestamp into intervals of this length. The interval comes first in a row. */
  readonly everyMs?: number | undefined;
  /** With `everyMs`, for lines: the field that has their time. */
  readonly timePath?: Path | undefined;
  /** More fields, each of which is counted by itself in the same pass. */
  readonly each?: readonly RowField[] | undefined;
}

/** Says how workers print the matches of `winnow grep` (`scan/lines/`), or those of a `select`. */
export interface LineSpec {
  /** True for the records of an Avro container file. */
  readonly isAvro: boolean;
  /** True for the records of a topic or segment. If neither is set, they are lines that each end in a line feed. */
  readonly isLog?: boolean;
  readonly times?: LineTimes | undefined;
  /** Without it, matches are counted if the scan has `countBy`, and otherwise delivered. */
  readonly print?: LinePrint | undefined;
  /** Set for a search with `select`, which prints `print.rows` as its frames (`scan/describe/selected-frame.ts`). */
  readonly selected?: SelectedForm | undefined;
}

/** A request's `select`, `max_value_bytes` and `json_as_text`. */
export interface SelectedForm {
  readonly names: readonly string[];
  readonly valueBytesMax: number;
  readonly isText: boolean;
}

/** The field with a line's time, and the half-open range of the times that are wanted. */
export interface LineTimes {
  readonly path: Path;
  readonly sinceUs?: number | undefined;
  readonly untilUs?: number | undefined;
}

export interface LinePrint {
  /** `stored` never decodes a payload. `json` is the form of `--json`. `object` and `csv` have the fields of `rows`. */
  readonly form: 'nothing' | 'stored' | 'payload' | 'json' | 'object' | 'csv';
  /** True for `--raw`. */
  readonly hasRaw?: boolean | undefined;
  readonly rows?: RowSpec | undefined;
  /** The names of those fields, as JSON strings. */
  readonly names: readonly string[];
  /** True if CSV isn't guarded against spreadsheet formulas. */
  readonly isVerbatim: boolean;
}

/** All that a worker needs to compile the filters of one pass. A fetch of the Kafka proxy sends only this. */
export interface FilterSetSpec {
  readonly filters: readonly FilterSpec[];
  readonly schemas: readonly SchemaSpec[];
  /** Identifies a set of the Kafka proxy's filters across changes. A worker keeps only the version it compiled last. */
  readonly series?: string;
  /** See `ScanQuery`. */
  readonly countBy?: RowSpec;
  readonly lines?: LineSpec;
}

export interface SearchSpec {
  readonly isInverted: boolean;
  /** True if the search starts its next scan at an offset, so that this scan's continuation tokens may be empty. */
  readonly resumesByOffset?: boolean;
  /** The scan stops with `budget` after the record at which its work reaches this (`SliceControl.work`). */
  readonly workMax?: number;
  /** If set, the scan builds a histogram with buckets of this many microseconds. */
  readonly bucketUs?: number | undefined;
  /** Records with a time outside this half-open range are rejected without evaluating the filter. */
  readonly sinceUs?: number | undefined;
  readonly untilUs?: number | undefined;
  /** For lines: the field that has the time for that range and for the histogram. */
  readonly timePath?: Path | undefined;
  /** True to reject all records without evaluating the filter, because only their timestamps are needed. */
  readonly readsOnlyTimes?: boolean;
  /** Like `readsOnlyTimes`, when only the keys are needed. */
  readonly readsOnlyKeys?: boolean;
  /** Records with a different key are rejected without evaluating the filter. */
  readonly onlyKey?: string | undefined;
  /** Records at other offsets are rejected without evaluating the filter. The bytes of an ascending Float64Array. */
  readonly onlyOffsets?: Uint8Array | undefined;
}

export interface HintReader {
  /** Identifies a caller with its grants, or one search. Scans share sampled records only if this value is equal. */
  readonly caller: string;
  /** The indexes of the entries that name a group whose filter the caller may read. */
  readonly readableGroups: readonly number[];
}

export interface ScanSpec extends FilterSetSpec {
  readonly requestId: string;
  readonly stream: string;
  readonly topic: string;
  readonly generation: string;
  readonly partitionId: number;
  readonly segments: readonly SegmentSpec[];
  /** Absent for the default schema registry. */
  readonly registry?: string | undefined;
  /** Set only if a whole partition is read, from a store or a broker. */
  readonly log?: LogState;
  readonly filters: readonly FilterEntrySpec[];
  /**
   * Set if the request's list of filters is cached. Equal keys mean equal `filters` within the process, so a worker
   * unpacks and compiles the list only once (`SliceTask.packedFilters`).
   */
  readonly filtersKey?: string;
  /** Set with `filtersKey`: the request's `start`. It applies to each entry that has no start of its own. */
  readonly start?: StartSpec;
  /** Filters stop before their first record of this time or later. Microseconds as decimal text. */
  readonly until?: string;
  /** Set if the scan belongs to a search (`scan/search-program.ts`). */
  readonly search?: SearchSpec;
  readonly reply: ReplyForm;
  readonly encoding: ReplyEncoding;
  /** True: frames with a `frame` member (NDJSON lines or MessagePack back to back); false: one bare page object. */
  readonly framed: boolean;
  /** True if pages may be sent before they are full (`flushed`). Streams do so unless asked for whole pages. */
  readonly flushes: boolean;
  /** True if the reply sums up the filters that have nothing unusual to report (`scan/sparse-reply.ts`). */
  readonly isSparse?: true;
  /** Only in a worker, for a channel: true for a filter that the caller has removed. The reply must not mention it. */
  readonly isRemoved?: (filter: number) => boolean;
  /** Only in a worker, for a channel whose filters rewrite no record: each slice reports its matches, without pages. */
  readonly listsMatches?: boolean;
  readonly diagnostic: boolean;
  /** True if the caller may read these records only through its groups (`scan/compile/restricted-scan.ts`). */
  readonly isRestricted?: boolean;
  /** True if the reply has warnings (`scan/compile/scan-warnings.ts`). */
  readonly warns?: boolean;
  /** Set if the reply has hints from the first records (`scan/hints/sampler.ts`). */
  readonly hintsFor?: HintReader;
  /** If set, the reply begins with the bounds of the records that have this verdict. */
  readonly boundsOf?: 'selected' | 'rejected' | undefined;
  /** True if one record may exceed `max_reply_bytes`. */
  readonly largeRecords?: boolean;
  readonly budgets: Budgets;
}

export type FilterTextSpec = Omit<FilterSpec, 'resolved'>;
