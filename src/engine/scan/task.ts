/**
 * The messages between the main thread and the workers. They are plain data only (docs/internals/architecture.md).
 *
 * The main thread plans a scan once, encodes the `ScanSpec` as MessagePack into shared memory, and passes that buffer
 * with every slice. A worker compiles it on first sight and caches it by `scanKey`. A slice may run on any worker, so
 * all progress travels in `ScanState`. Finished and open pages are shared or transferred, never cloned.
 */
import type { RegistrySchema, SchemaAnswers, SchemaName } from '../codec/schema-source.js';
import type { ChunkWanted, LogChunk } from '../source/log-chunk.js';
import type { ColumnReport, MadeBlock, WantedBlock } from './columns/exchange.js';
import type { Problem } from '../../core/error-codes.js';
import type { TimeCounts } from '../../core/histogram.js';
import type { TimeOrder } from '../../core/time-order.js';
import type { BatchOrigin } from '../segment/batch.js';
import type { SegmentFormatName } from '../segment/formats.js';
import type { CursorMark } from '../source/cursor-place.js';
import type { StoreGrants } from '../source/files/links.js';
import type { Isolation, PartitionListing, PartitionName, PartitionSeen } from '../source/files/listed-partition.js';
import type { InlineBytes } from '../source/inline.js';
import type { OpenedBefore } from '../source/segment-source.js';
import type { FunnelState } from '../filter/advice/funnel.js';
import type { HintState } from '../filter/advice/hints.js';
import type { StopName } from '../../core/stop-names.js';
import type { BodyTask } from '../body/body.js';
import type { LeftOut, PageFault } from '../../api/page.js';
import type { PagePolicy } from '../../api/policy.js';
import type { StartInput } from '../../api/scan-request.js';
import type { DiffPart, DiffReply, Origin, PreviewRecord, PreviewReply } from '../../api/preview.js';
import type { WithRejectionRequest, WithRejection } from '../../api/rejection.js';
import type { TenantMatches } from '../../api/tenant-sample.js';
import type { Warning } from '../../api/warnings.js';
import type { LogState, ReaderPosition } from '../../core/same-log.js';
import type { CountedRows, CountedRun, DeliveredRecord, PlainPage } from './pages/plain-page.js';
import type { SchemaSpec, RowField, RowSpec, FilterTextSpec, ScanSpec, SearchSpec } from './plan/spec.js';
import type { FilterHints, ScanHint } from './hints/scan-hint.js';
import type { SparseSlice } from './sparse-slice.js';

export type { RegistrySchema, SchemaAnswers, SchemaName };

/** Bounds of one slice. */
export interface SliceBounds {
  readonly recordsMax: number;
  readonly bytesMax: number;
  readonly timeMaxMs: number;
}

/**
 * True if the scan's slices may exceed `recordsMax` and `bytesMax` as long as the only waiting tasks are scans of the
 * same kind from busy shards. False for searches and scans of a broker, which get wider bounds instead.
 */
export function hasLongSlices({ search, segments }: Pick<ScanSpec, 'search' | 'segments'>): boolean {
  return search === undefined && !segments.some(({ place }) => 'broker' in place);
}

/** Int32 cells of `SliceTask.control`. The main thread sets them atomically; the worker checks every N records. */
export const CONTROL_CANCEL = 0;
export const CONTROL_CELLS = 4;

export interface SliceTask {
  readonly kind: 'slice';
  /** Unique in the process; the worker's cache key. */
  readonly scanKey: string;
  /** MessagePack of `ScanSpec`. */
  readonly spec: SharedArrayBuffer;
  /** MessagePack of the spec's filters, if it has a `filtersKey`. The `filters` in `spec` are empty then. */
  readonly packedFilters?: SharedArrayBuffer | undefined;
  readonly control: SharedArrayBuffer;
  readonly inline: readonly InlineBytes[];
  /**
   * The chunk of a broker's log that the previous slice asked for. Absent on the first slice, or if it came too late.
   */
  readonly chunk?: LogChunk | undefined;
  /** The leader epochs of the latest chunk. A slice without a chunk still needs them to write continuations. */
  readonly epochs?: LogChunk['epochs'];
  /** `null` on the first slice, which checks continuations and finds the start before it reads. */
  readonly state: ScanState | null;
  /** True if the scan can't go on. The slice then reads nothing, and closes the pages with `flushed`. */
  readonly isBrokenOff?: boolean | undefined;
  /** The id under which this scan holds buffers in `WorkerSetup.pageMemory`. Without it, pages use ordinary memory. */
  readonly pageHolder?: number | undefined;
  readonly bounds: SliceBounds;
  /** Instant on the process clock (`core/clock`), in milliseconds. */
  readonly deadlineAtMs: number;
}

export interface FilterTotals {
  pages: number;
  examined: number;
  matched: number;
  rejected: number;
  unevaluated_count: number;
  dropped: number;
  left_out?: LeftOut;
  unvalidated?: number;
  examined_bytes: number;
}

/** A filter's state after a slice, with wire names. `progress`, `end` and `error` frames are built from it. */
export interface FilterProgress {
  readonly id: string;
  /** Absent while the filter still runs. */
  stop?: StopName;
  budget?: 'examined' | 'examined_bytes' | 'pages';
  /** The limit that filled the last page. Set with `budget: pages`. */
  filled_by?: 'count' | 'reply_bytes';
  fault?: PageFault;
  frontier?: number;
  held_back?: number;
  /** Bytes of partial writes left by a crash, as reported by the last page that had any. */
  torn_bytes?: number;
  totals: FilterTotals;
  next_scan_offset?: number;
  safe_ack_offset?: number;
  /**
   * The offset for progress frames. It never moves past a record that is still on an open page, so a client that
   * resumes there loses nothing.
   */
  reached_offset?: number | undefined;
  /** Token that resumes after the last finished page (or at the start, before the first). */
  continuation: string;
}

/** What changed about a filter when it closed a page or left the pass. It has `totals` only if the state has no table. */
export type FilterChange = { readonly filter: number } & Partial<Omit<FilterProgress, 'id'>>;

/**
 * Carried from slice to slice. The main thread reads it through `ScanProgress` alone; the rest belongs to the worker.
 */
export interface ScanState {
  /** The filters that this slice changed; after the first slice, all of them. Workers only write this. */
  readonly changes: readonly FilterChange[];
  readonly cursor: ScanCursorState;
  /** The progress table (`progress-table.ts`). It is transferred, not copied. Empty after a sparse scan's only slice. */
  readonly table: Float64Array<ArrayBuffer>;
  /** The open pages that hold something. */
  readonly pages: readonly OpenPageState[];
  /** Only in a search: the evaluation cost of its slices so far (`SliceControl.work`). */
  readonly work?: number;
  /** Advice to send with each filter's next page. Absent until the slice that gets the first records. */
  readonly hints?: FilterHints;
}

/** A segment as the first slice found it. */
export interface OpenedSegment extends OpenedBefore {
  readonly format: SegmentFormatName;
}

/** Where the pass is. */
export interface ScanCursorState {
  /** `locate`: looking for the last visible record, because a filter starts there. */
  readonly phase: 'locate' | 'scan';
  /** Index of the segment that `mark` is in; the number of segments when the pass is at the end. */
  readonly segment: number;
  readonly mark: CursorMark;
  /** Each segment as the first slice found it, or null if it isn't needed. */
  readonly opened: readonly (OpenedSegment | null)[];
  /** The last visible record met while locating it. */
  readonly last: { readonly segment: number; readonly offset: number; readonly mark: CursorMark } | null;
  /** Highest offset known so far, −1 if none. */
  readonly frontier: number;
  /** As `Slice.leaderEpoch`. */
  readonly leaderEpoch?: number | undefined;
}

/** An open page between two slices (`scan/pages/page.ts`). Its arrays are shared or transferred, not copied. */
export interface OpenPageState {
  /** Index of the filter in the request. */
  readonly filter: number;
  readonly bytes: Uint8Array;
  readonly bytesUsed: number;
  readonly recordCount: number;
  readonly places: Float64Array<ArrayBuffer>;
  readonly batch?: OpenBatch | undefined;
  readonly unevaluated: { readonly cells: Float64Array<ArrayBuffer>; readonly count: number } | null;
  readonly runs?: CountedRun[];
  readonly tooLargeOffsets?: number[];
  readonly unprinted?: number[];
}

/** The last batch of an open page. The offset and the time are those of its first record. */
export interface OpenBatch extends BatchOrigin {
  readonly position: number;
  readonly offset: number;
  readonly timestampUs: number;
}

export interface PageOut {
  /** Index of the filter in the request. */
  readonly filter: number;
  /** The complete reply frame or body, with the line end of NDJSON. For a plain page, the buffer of its records. */
  readonly bytes: Uint8Array;
  /** Set if the encoding is `plain`. */
  readonly plain?: PlainPage;
  readonly stop: StopName;
  readonly fault?: PageFault | undefined;
  /** The records that the page has or, if it only counts, stands for: matches and unevaluated ones. */
  readonly delivered: number;
  readonly counts: { readonly examined: number; readonly unvalidated?: number; readonly leftOut?: LeftOut };
  /** The page's `safe_ack_offset` and the log's identity there, if it has both. */
  readonly end?: { readonly offset: number; readonly logIdentity: string };
}

/** Counters of one slice, added to the metrics by the main thread. */
export interface SliceCounters {
  recordsScanned: number;
  bytesScanned: number;
  /** By codec name: record × filter pairs examined. */
  examined: Record<string, number>;
  matched: number;
  rejected: number;
  unevaluated: number;
  dropped: number;
  bytesExamined: number;
  bytesReturned: number;
  /** Examined pairs of a record and a filter that the index rejected without evaluating the filter. */
  skippedByIndex: number;
  /** The same for the prefilter, which comes first. */
  skippedByPrefilter: number;
  /** Fault verdicts by reason, stopped ones included. */
  faults: Record<string, number>;
  /** By reason: the part of `rejected` and `dropped` that was left out for something other than not matching. */
  leftOut: Record<string, number>;
  /** The part of `rejected` that wasn't validated. */
  unvalidated: number;
  /** Milliseconds by stage. */
  stagesMs: { read: number; decode: number; evaluate: number; encode: number };
  compileMs: number;
  /** 1 if the slice had to link its filters into a program, even if each of them was cached. */
  programsLinked: number;
  filterCacheHits: number;
  filterCacheMisses: number;
  sliceMs: number;
}

export interface FilterPolicy {
  readonly id: string;
  readonly policy: PagePolicy;
  readonly warnings?: Warning[];
  /** Apart from `warnings`, because a hint may name the fields of a rejected record. */
  readonly hints?: Warning[];
}

/** The most records in one of `ExaminedTimes.runs`. A search knows times only to within a run. */
export const RUN_RECORDS = 512;

/** Replaces the offset in `SliceKeys.offsets` if the record is a tombstone. */
export const TOMBSTONE = -1;

/** The keys of one slice, in the order of their records. */
export interface SliceKeys {
  readonly bytes: Uint8Array;
  /** Where each key ends in `bytes`. The next one starts there. */
  readonly ends: Uint32Array;
  readonly offsets: Float64Array;
  readonly timesUs: Float64Array;
  /** How many records had no key. */
  readonly keyless: number;
}

/** The times of the records that a slice examined. */
export interface ExaminedTimes {
  /** The time range of each run of up to RUN_RECORDS consecutive records, in log order. */
  readonly runs: readonly { records: number; lowestUs: number; highestUs: number }[];
  readonly histogram: TimeCounts | undefined;
  /** The number of records outside the search's time range. No filter has judged them, and the histogram omits them. */
  readonly outside: number;
  /** The cost of evaluating and counting the records (`SliceControl.work`). */
  readonly work: number;
  /** How far the timestamps are out of order. Tracked only if the search has `until`. */
  readonly order: TimeOrder;
  /** With `readsOnlyKeys`: the keys of the records within the search's time range. */
  readonly keys?: SliceKeys;
  /** How many of `onlyOffsets` were among the examined records. */
  readonly offsetsMet?: number;
  readonly hints?: readonly ScanHint[] | undefined;
}

export interface SliceReply {
  /** Only for the scans of a search. */
  readonly times?: ExaminedTimes;
  /**
   * The policy of each filter, for the `begin` frame and the audit. Set only by the first slice. A sparse scan of inline
   * records has only the filters with warnings or hints, because its audit doesn't tell the filters apart.
   */
  readonly begin?: readonly FilterPolicy[];
  /** Finished pages in the order they closed. */
  readonly pages: readonly PageOut[];
  readonly sparse?: SparseSlice;
  /** For the audit: each filter that gets hints in `begin` or `pages`, and how many records were sampled for them. */
  readonly sampledForHints?: ReadonlyMap<number, number>;
  readonly state: ScanState;
  /** True when every filter has stopped. */
  readonly done: boolean;
  /** The chunk of a broker's log to fetch, if this slice used up its own. */
  readonly wanted?: ChunkWanted;
  /**
   * Damage found after some filter had examined a record; `done` is then true. A stream ends with an error frame for
   * it, and a single page reports `stop: corrupt`.
   *
   * Earlier damage, like any other fault, is returned as a `problem` instead. That becomes an HTTP status if nothing
   * has been sent, and otherwise an error frame with the previous state.
   */
  readonly damage?: Problem;
  /** Absent if the worker uses no columns. */
  readonly columns?: ColumnReport;
  readonly counters: SliceCounters;
}

/** One chunk of a {@link ChunksTask}, with what differs from that task's scan. */
export interface ChunkJob extends Pick<ScanSpec, 'topic' | 'partitionId' | 'budgets'> {
  readonly log: LogState;
  /** With `resumesByOffset`, because a continuation would name the partition of the task's scan. */
  readonly search: SearchSpec;
  /** The offset to start at. */
  readonly from: number;
  readonly chunk: LogChunk;
  /** Set if an earlier task has ended within this chunk. */
  readonly state: ScanState | null;
}

/** Runs one scan's filter over fetched chunks of several partitions, in a single worker task. */
export interface ChunksTask extends Omit<SliceTask, 'kind'> {
  readonly kind: 'chunks';
  readonly jobs: readonly ChunkJob[];
  /** No further job starts once the jobs have cost this much. See `SliceControl.work`. */
  readonly workMax: number;
}

export interface ChunksReply {
  /**
   * The results of the first jobs, at least one. All but the last are `done`. Null stands for a job that needs a scan
   * of its own, because it has failed, or needs a schema or another chunk.
   */
  readonly slices: readonly (SliceReply | null)[];
}

/** `validate` and `test` run in a worker too, because user text is compiled only there. */
export interface ValidateTask {
  readonly kind: 'validate';
  readonly filter: FilterTextSpec;
  readonly schemas: readonly SchemaSpec[];
  /** The schema that the topic's next records are expected to have. */
  readonly latest?: RegistrySchema | undefined;
}

/** Compiles a filter that is to be saved. */
export interface DefineTask {
  readonly kind: 'define';
  /** True if the filter is for a private view. */
  readonly isPrivate?: boolean | undefined;
  readonly filter: FilterTextSpec;
  readonly schemas: readonly SchemaSpec[];
}

/** The result of compiling a filter that is to be saved. */
export interface DefinedFilter {
  readonly canonical: string;
  readonly digest: string;
  /** The other options that decide the selection, as the canonical text that continuations are bound to. */
  readonly options: string;
  /** The text and digest under `cel_version` 1, if they differ. */
  readonly in_version_1?: { readonly filter_text: string; readonly digest: string };
}

export interface TestTask {
  readonly kind: 'test';
  readonly filter: FilterTextSpec;
  readonly schemas: readonly SchemaSpec[];
  /** JSON text of the request's `record` member, read exactly in the worker. */
  readonly record: string;
  readonly limits?: { readonly max_payload_bytes?: number; readonly max_depth?: number };
}

/**
 * A slice of a `preview` or `diff` (docs/contract/scan-protocol.md §2): a one-filter scan in which the reference
 * evaluator evaluates the records. The filter is in the slice's spec; for a diff that is entry `a`.
 */
export type ExplainTask = ExplainTasks[keyof ExplainTasks];

/** By `kind`. A feature can add a kind, as it does to {@link WorkerTasks}. */
export interface ExplainTasks {
  preview: PreviewTask;
  diff: DiffTask;
  fields: FieldsTask;
}

/** An {@link ExplainTask} without its slice: the settings for all slices, and the findings to start from. */
export type ExplainJob<Task = ExplainTask> = Task extends unknown ? Omit<Task, 'slice'> : never;

export interface Explaining<Found> {
  readonly slice: SliceTask;
  /** What earlier slices found, also in earlier parts of a sample; `null` on the first. */
  readonly found: Found | null;
  /** Set when several partitions are sampled: the one being read. Examples and shown records then name it. */
  readonly origin?: Origin | undefined;
}

export interface PreviewTask extends Explaining<PreviewFound>, WithRejectionRequest {
  readonly kind: 'preview';
  readonly maxRecords: number;
  readonly explain: boolean;
  /** Only for the checks of tenants' views. The answer then has `tenants`: the matches by the value of this field. */
  readonly tenantField?: string | undefined;
}

export interface DiffTask extends Explaining<DiffFound> {
  readonly kind: 'diff';
  readonly other: FilterTextSpec;
}

/** Its counts can be tens of thousands of small objects, so they pass the main thread as bytes. */
export interface FieldsTask extends Explaining<Uint8Array> {
  readonly kind: 'fields';
}

/** Carried from slice to slice of a preview. */
export interface PreviewFound extends WithRejection {
  readonly funnel: FunnelState;
  /** The counts from the parts of the sample that have been read to their end. */
  readonly verdicts: Pick<PreviewReply, 'matched' | 'rejected' | 'unevaluated_count' | 'dropped' | 'left_out'>;
  /** Sample records by class, each class in the order of reading. At most `maxRecords` in total. */
  readonly records: readonly (readonly PreviewRecord[])[];
  readonly hints: HintState;
  readonly tenants?: TenantMatches | undefined;
}

/** Carried from slice to slice of a diff. */
export interface DiffFound {
  readonly parts: Readonly<Record<'only_a' | 'only_b' | 'both' | 'neither', DiffPart>>;
  readonly leftOut: { a?: LeftOut; b?: LeftOut };
  stoppedBy?: 'a' | 'b' | 'both';
  /** Set if only `b` stopped. The pass would describe the record as `a` reads it. */
  faultOfB?: PageFault;
}

export interface ExplainReply<Found, Answer> extends Pick<SliceReply, 'state' | 'wanted' | 'counters'> {
  readonly found: Found;
  /** The body of the reply, from the last slice. */
  readonly answer?: Answer;
}

export type PreviewSliceReply = ExplainReply<PreviewFound, PreviewReply>;
export type DiffSliceReply = ExplainReply<DiffFound, DiffReply>;

/** Compiles one registry schema. A problem's `field` points into the schema. */
export interface SchemaTask {
  readonly kind: 'schema';
  readonly id: number;
}

/**
 * Lists a partition in a store for at most `timeMaxMs` (docs/contract/logs.md §2). The reply has the partition, or how
 * far the listing got.
 */
export interface ListTask {
  readonly kind: 'list';
  readonly store: string;
  readonly grants?: StoreGrants;
  readonly partition: PartitionName;
  /** Where the filters start, with `next` already resolved. */
  readonly starts: readonly StartInput[];
  /** The offsets that the scan's groups have committed. */
  readonly stored: readonly ReaderPosition[];
  readonly isolation: Isolation;
  /** What earlier list tasks and requests have learned about the partition. */
  readonly seen: PartitionSeen;
  readonly timeMaxMs: number;
}

export type ListReply = PartitionListing;

/** Finds the ids of a topic's partitions in a store, or without `topic` all topics. */
export interface TopicTask {
  readonly kind: 'topic';
  readonly store: string;
  readonly grants?: StoreGrants;
  readonly topic?: Omit<PartitionName, 'partition'>;
}

/** Builds one block of the columns that a scan's filters need, for a stored segment. */
export interface BlockTask extends Pick<SliceTask, 'scanKey' | 'spec' | 'packedFilters'> {
  readonly kind: 'block';
  readonly segment: number;
  /** The segment's first block by default. */
  readonly block?: Pick<WantedBlock, 'segmentKey' | 'index' | 'leadIn'> | undefined;
}

export interface BlockReply {
  /** Absent if the segment can't have columns. */
  readonly made?: MadeBlock;
  /** The block that follows, if any can be reached. */
  readonly next?: BlockTask['block'];
}

/** A record that a search has found. Its frame has a buffer to itself, because a task is cloned with whole buffers. */
export interface FoundRecord extends DeliveredRecord {
  /** Only in a search of several topics. */
  readonly topic?: string;
  readonly partition: number;
  /** True if it has only its offset and time, and what a worker has printed as the payload (`SearchQuery.lines`). */
  readonly isPrinted?: boolean;
}

/** Decodes what a search has found, and writes its frames for at most `timeMaxMs` (docs/contract/search.md §3). */
export interface DescribeTask extends Pick<ValidateTask, 'filter' | 'schemas'> {
  readonly kind: 'describe';
  readonly records: readonly FoundRecord[];
  /** The request's `max_value_bytes`, `raw`, `json_as_text` and `pad_times`. */
  readonly valueBytesMax: number;
  readonly hasRaw: boolean;
  readonly isText: boolean;
  readonly padsTimes?: boolean;
  /** The topic of the records that don't name their own. */
  readonly topic: string;
  /** True if frames have `topic`. */
  readonly namesTopics?: boolean | undefined;
  /** The request's `select`, as it was written and as it was read. */
  readonly select?: { readonly names: readonly string[]; readonly fields: readonly RowField[] } | undefined;
  /** With it, the records are counted and get no frames. */
  readonly countBy?: RowSpec | undefined;
  /** The registry's answers. */
  readonly told: Readonly<Record<'keys' | 'payloads', SchemaAnswers | undefined>>;
  /** If true, a record whose schema the worker lacks stays undecoded. */
  readonly isRegistryDown: boolean;
  readonly timeMaxMs: number;
}

/** The reply frames of the first `count` records. */
export interface DescribeReply {
  readonly text: string;
  readonly count: number;
  /** For `countBy`. `undecoded` is the number of records whose payload was needed and didn't decode. */
  readonly counted?: CountedRows & { readonly undecoded: number };
  readonly wanted?: { readonly part: keyof DescribeTask['told']; readonly names: readonly SchemaName[] } | undefined;
}

/**
 * The tasks by `kind`. A feature adds its own kinds with `declare module`, so that the engine needn't import the feature.
 * For example, `views/tasks/fetch/fetch-task.ts` adds `fetch`. `workers/task-runner.ts` must handle every kind.
 */
export interface WorkerTasks extends ExplainTasks {
  slice: SliceTask;
  chunks: ChunksTask;
  validate: ValidateTask;
  define: DefineTask;
  test: TestTask;
  schema: SchemaTask;
  list: ListTask;
  topic: TopicTask;
  block: BlockTask;
  describe: DescribeTask;
  body: BodyTask;
}

export type WorkerTask = WorkerTasks[keyof WorkerTasks] & {
  /** Absent for the default schema registry. */
  readonly registry?: string | undefined;
  /** What the schema registry said about the names that earlier tasks wanted. */
  readonly answers?: SchemaAnswers | undefined;
};

/** A task returns a value or a problem. Exceptions don't cross threads. */
export type WorkerReply<T> =
  | {
      readonly ok: T;
      /** The schemas that records named and the worker doesn't know. Those records have not been judged. */
      readonly wanted?: readonly SchemaName[];
      /** How many strings were emptied by the hidden-field wildcard `**`, if any. */
      readonly emptied?: number;
      /** The buffers in `ok` to transfer instead of copying. The pool finds those of slices and bodies itself. */
      readonly transfer?: ArrayBuffer[];
      /** True if the task ended early, in the middle of compiling the filters of one of its jobs. */
      readonly paused?: true;
    }
  | {
      readonly problem: Problem;
      /** Set if the task only compiled, and must be sent again with this `state`. `problem` is for giving up. */
      readonly paused?: { readonly state: ScanState | null; readonly counters: SliceCounters };
    };

/** The Int32 cell of `WorkerSetup.turns` that counts the tasks waiting for a worker. */
export const TURNS_AWAITED = 0;
/** The cell that counts the urgent waiting tasks, which end a long slice (docs/contract/scan-protocol.md §4). */
export const TURNS_URGENT = 1;
export const TURNS_CELLS = 2;

/** The secrets of `hash` (docs/contract/hidden-fields.md "Hashes"). */
export interface HashSecrets {
  /** For saved views. Without it, `hash` is refused. */
  readonly ofViews?: Uint8Array | undefined;
  /** For hidden-field lists that are only tried out. With the views' secret, a trial could hash guesses and compare. */
  readonly forPreviews: Uint8Array;
}
