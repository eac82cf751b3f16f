/**
 * The worker task that filters fetched Kafka batches, and its reply. Both are plain data, as in `scan/task.ts`. A
 * *turn* is one such task, of limited time. A *pass* runs filters over one partition's batches. Its *owner* is the
 * filter whose reader waits for it. A *cell* is an element of a numeric array.
 */
import type { SchemaAnswers, SchemaName } from '../../../engine/codec/schema-source.js';
import type { Problem } from '../../../core/error-codes.js';
import type { NamedFault } from '../../../core/record/fault-advice.js';
import type { AbortedTransaction } from '../../../engine/segment/frame.js';
import type { Compression } from '../../../engine/segment/kafka/filtered-batches.js';
import type { RecordFault } from '../../../engine/source/log-chunk.js';
import type { SliceTask } from '../../../engine/scan/task.js';

export type { Compression, SchemaName };

declare module '../../../engine/scan/task.js' {
  interface WorkerTasks {
    fetch: FetchTask;
  }
}

/** One turn of filtering fetched batches for the Kafka proxy. */
export interface FetchTask extends Pick<SliceTask, 'control' | 'bounds'> {
  readonly kind: 'fetch';
  readonly jobs: readonly FetchJob[];
}

/** `last` is included. */
export interface OffsetRange {
  readonly first: number;
  readonly last: number;
}

/** One pass over the batches of one partition. */
export interface FetchJob {
  /** The filters to compile, and the key under which workers keep them. `spec` is a `FilterSetSpec` in MessagePack. */
  readonly scanKey: string;
  readonly spec: SharedArrayBuffer;
  /** The filters to run. All but the owner's are sharers, whose results are kept until their readers ask. */
  readonly filters: readonly number[];
  /** Present if the first filter's reader waits for this pass. The pass then ends where that filter stops. */
  readonly owner: OwnerTerms | undefined;
  /** The pass ends once the batches of all filters but the owner have this many bytes. */
  readonly sharersBytesMax: number;
  /**
   * The schema registry's answers. Per job, so that a topic with a flood of schemas doesn't affect a task's other jobs.
   */
  readonly answers: SchemaAnswers | undefined;
  /** The topic that has the records. For a view, that is its base. */
  readonly topic: string;
  readonly partition: number;
  /** Whole batches. The first one ends at `from` or later. */
  readonly records: Uint8Array;
  readonly from: number;
  readonly acquired: readonly OffsetRange[] | undefined;
  readonly aborted: readonly AbortedTransaction[];
  readonly compression: Compression;
}

export interface OwnerTerms {
  readonly skips: readonly number[];
  /** The most bytes of the owner's batches. */
  readonly ownerBytesMax: number;
  /** True if the owner's first record is kept even if it doesn't fit. */
  readonly isFirst: boolean;
  /** The pass ends once it has reached this offset, because another pass has the owner's results from there on. */
  readonly lastOffset?: number;
  /** True if the owner goes on after any fault, whatever its policy. The reply then has each in `faults`. */
  readonly listsFaults?: true;
  /** The turn ends once it has done this much work. See `SliceControl.work`. */
  readonly workMax?: number | undefined;
  /** Set if the owner's filter has failed in these batches. The pass then has no sharers. */
  readonly caution?: CostlyRecordProbe | undefined;
}

/** Finds the record on which a filter keeps getting its worker killed. See `views/proxy/passes/costly-records.ts`. */
export interface CostlyRecordProbe {
  /** One cell of shared memory, with the offset of the record that is being judged, or NO_RECORD. */
  readonly judging: Float64Array;
  /** The offsets of the records that count as faults without being evaluated. */
  readonly givenUp: readonly number[];
}

export const NO_RECORD = -1;

/**
 * A *mark* says how far a pass had come at the end of a fetched batch, or at its own end. These are its cells. Counts
 * run from the start of the pass, so two marks give those of all that lies between them.
 */
export const MARK_LAST_OFFSET = 0;
/** The position of the fetched batch, its leader epoch and its latest timestamp. */
export const MARK_FETCHED_AT = 1;
export const MARK_LEADER_EPOCH = 2;
export const MARK_TIMESTAMP = 3;
export const MARK_EXAMINED = 4;
export const MARK_UNVALIDATED = 5;
/** The bytes of fetched batches that the evaluated offsets account for. */
export const MARK_STORED_BYTES = 6;
export const MARK_CELLS = 7;

/**
 * A *step* is a mark of one filter, followed by these cells. A filter has one step for each fetched batch in which it
 * kept or left out a record, and one where it ended. So a batch that it rejects costs it nothing. Fetched batches whose
 * matches are merged into one output batch share a step.
 */
export const STEP_BYTES_END = 7;
/** The offset of the last record that was kept so far, or −1. */
export const STEP_LAST_KEPT = 8;
export const STEP_MATCHED = 9;
export const STEP_UNEVALUATED = 10;
export const STEP_DROPPED = 11;
/** Where the step's (reason, count) pairs end in `FetchPassReply.leftOut`. */
export const STEP_LEFT_OUT_END = 12;
/**
 * The step's first offset. The records since the step before were rejected. Readers can't begin or end inside a step.
 */
export const STEP_FROM = 13;
export const STEP_CELLS = 14;

/** Why a filter goes no further. An empty object means that the batches ran out, or that its byte limit was reached. */
export interface FetchPassEnd {
  /** The record that stopped the filter. `reason` is one of `REASON_NAMES`, or OVERSIZED_BATCH. */
  readonly fault?: NamedFault & { readonly offset: number };
  /** The schemas that the next record names and the worker doesn't know. */
  readonly wanted?: readonly SchemaName[];
  /** Why the next bytes can't be read, for example `checksum`. */
  readonly damage?: string;
}

/**
 * The result of a pass. All filters share its arrays, because each array takes microseconds to pass between threads.
 */
export interface FetchPassReply {
  /** The filters' batches. */
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** The marks, and then the steps of each filter. */
  readonly cells: Float64Array<ArrayBuffer>;
  /** Pairs of a reason and the number of a step's records that were left out for it. Most steps have none. */
  readonly leftOut: readonly number[];
  /** Where each filter's steps begin in `cells`, and where the last ones end. */
  readonly starts: readonly number[];
  /** Why the pass goes no further, or null if it only reached the turn's time limit or the sharers' byte limit. */
  readonly end: FetchPassEnd | null;
  /** See `SliceControl.work`. Absent in results that were made on the main thread. */
  readonly work?: number;
  /** See `OwnerTerms.listsFaults`. */
  readonly faults?: readonly RecordFault[] | undefined;
  /** The filters that were slow (see SLOW_PASS_MS), by their indexes in the job. */
  readonly slow: readonly { readonly index: number; readonly tookMs: number }[];
}

export interface FetchTaskReply {
  /** The worker's time for each filter of each job, in their order. */
  readonly spentMs?: Float32Array;
  /** One for each job that the turn got to. That is at least the first, unless the turn has only compiled. */
  readonly passes: readonly (FetchPassReply | { readonly problem: Problem })[];
}
