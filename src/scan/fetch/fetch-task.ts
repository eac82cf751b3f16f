/**
 * The task that filters fetched Kafka batches for one turn, and its reply. Both are plain data, as in `scan/task.ts`.
 */
import type { SchemaAnswers, SchemaName } from '../../codec/schema-source.js';
import type { Problem } from '../../core/error-codes.js';
import type { NamedFault } from '../../core/record/fault-advice.js';
import type { AbortedTransaction } from '../../segment/frame.js';
import type { Compression } from '../../segment/kafka/filtered-batches.js';

export type { Compression, SchemaName };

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
  /** The filters to run. The first is the leader, whose fetch this is. The others follow until it stops. */
  readonly filters: readonly number[];
  /** The job's own, because the jobs of a task can be of several topics, and a flood concerns only one. */
  readonly answers: SchemaAnswers | undefined;
  readonly partition: number;
  /** Whole batches. The first one ends at `from` or later. */
  readonly records: Uint8Array;
  readonly from: number;
  readonly acquired: readonly OffsetRange[] | undefined;
  readonly aborted: readonly AbortedTransaction[];
  readonly skips: readonly number[];
  /** The most bytes of the leader's batches. */
  readonly room: number;
  /** True if the leader's first record is kept even if it doesn't fit. */
  readonly isFirst: boolean;
  readonly compression: Compression;
}

/**
 * A step is what one filter made of one fetched batch, or of the part of it that the pass read. It begins right after
 * the step before. These are its cells.
 */
export const STEP_FETCHED_AT = 0;
export const STEP_LAST_OFFSET = 1;
/** Where its batch ends in `FetchJobResult.bytes`. A step without matches has none. */
export const STEP_BYTES_END = 2;
/** The offset of its last kept record, or −1. */
export const STEP_LAST_KEPT = 3;
export const STEP_EXAMINED = 4;
export const STEP_MATCHED = 5;
export const STEP_UNEVALUATED = 6;
export const STEP_DROPPED = 7;
/** Where its pairs end in `FetchJobResult.leftOut`. */
export const STEP_LEFT_OUT_END = 8;
export const STEP_UNVALIDATED = 9;
export const STEP_CELLS = 10;

/** What one filter made of a job. */
export interface FetchJobResult {
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly steps: Float64Array<ArrayBuffer>;
  /** Pairs of a reason and the number of a step's records that were left out for it. Most steps have none. */
  readonly leftOut: readonly number[];
}

/** Why a filter goes no further. Without a member, it has no batches or no room left. */
export interface FetchPassEnd {
  /** The record that stopped the filter. `reason` is one of `REASON_NAMES`. */
  readonly fault?: NamedFault & { readonly offset: number };
  /** The schemas that the next record names and the worker doesn't know. */
  readonly wanted?: readonly SchemaName[];
  /** Why the next bytes can't be read, for example `checksum`. */
  readonly damage?: string;
}

export interface FetchPassReply {
  /** In the order of `FetchJob.filters`. */
  readonly results: readonly FetchJobResult[];
  /** The leader's end, or null if the turn was over first. */
  readonly end: FetchPassEnd | null;
  /** See SLOW_PASS_MS. */
  readonly isSlow: boolean;
}

export interface FetchTaskReply {
  /** One for each job that the turn got to. That is at least the first. */
  readonly passes: readonly (FetchPassReply | { readonly problem: Problem })[];
}
