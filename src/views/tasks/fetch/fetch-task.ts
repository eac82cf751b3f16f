/** The worker task that filters fetched Kafka batches, and its reply. Both are plain data, as in `scan/task.ts`. */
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

/** Filters fetched batches for the Kafka proxy. */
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
  readonly cachedBytesMax: number;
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
  /** The task ends once it has done this much work. See `SliceControl.work`. */
  readonly workMax?: number | undefined;
  /** Set if the owner's filter has failed in these batches. The pass then has no sharers. */
  readonly probe?: CostlyRecordProbe | undefined;
}

/** Finds the record on which a filter keeps getting its worker killed. See `views/proxy/passes/costly-records.ts`. */
export interface CostlyRecordProbe {
  /** One cell of shared memory, with the offset of the record that is being evaluated, or NO_RECORD. */
  readonly currentOffset: Float64Array;
  /** The offsets of the records that count as faults without being evaluated. */
  readonly givenUp: readonly number[];
}

export const NO_RECORD = -1;

/**
 * The cells of a checkpoint. A pass makes one at the end of each fetched batch, and at its own end. Counts run from the
 * start of the pass, so two checkpoints give those of all that lies between them.
 */
export const CHECKPOINT_LAST_OFFSET = 0;
/** The position of the fetched batch, its leader epoch and its latest timestamp. */
export const CHECKPOINT_FETCHED_AT = 1;
export const CHECKPOINT_LEADER_EPOCH = 2;
export const CHECKPOINT_TIMESTAMP = 3;
export const CHECKPOINT_EXAMINED = 4;
export const CHECKPOINT_UNVALIDATED = 5;
/** The bytes of fetched batches that the evaluated offsets account for. */
export const CHECKPOINT_STORED_BYTES = 6;
export const CHECKPOINT_CELLS = 7;

/**
 * A section is stored as the checkpoint at its end, followed by these cells. A filter has one section for each fetched
 * batch in which it kept or left out a record, and one where it ended. So a batch that it rejects costs it nothing.
 * Fetched batches whose matches are merged into one output batch share a section.
 */
export const SECTION_BYTES_END = 7;
/** The offset of the last record that was kept so far, or −1. */
export const SECTION_LAST_KEPT = 8;
export const SECTION_MATCHED = 9;
export const SECTION_UNEVALUATED = 10;
export const SECTION_DROPPED = 11;
/** Where the section's (reason, count) pairs end in `FetchPassReply.leftOut`. */
export const SECTION_LEFT_OUT_END = 12;
/**
 * The section's first offset. The records since the section before were rejected. Readers can't begin or end inside a
 * section.
 */
export const SECTION_FROM = 13;
export const SECTION_CELLS = 14;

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
  /** The checkpoints, and then the sections of each filter. */
  readonly cells: Float64Array<ArrayBuffer>;
  /** Pairs of a reason and the number of a section's records that were left out for it. Most sections have none. */
  readonly leftOut: readonly number[];
  /** Where each filter's sections begin in `cells`, and where the last ones end. */
  readonly starts: readonly number[];
  /** Why the pass goes no further, or null if it only reached the task's time limit or the sharers' byte limit. */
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
  /** One for each job that the task got to. That is at least the first, unless the task has only compiled. */
  readonly passes: readonly (FetchPassReply | { readonly problem: Problem })[];
}
