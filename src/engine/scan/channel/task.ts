/**
 * The worker tasks of a channel (docs/contract/channel.md). A channel keeps its filters in a few immutable lists, and a
 * batch runs as one sparse scan for each list.
 */
import type { Problem } from '../../../core/error-codes.js';
import type { Warning } from '../../../api/warnings.js';
import type { FilterEntrySpec, SchemaSpec } from '../plan/spec.js';
import type { ScanState, SliceBounds, SliceCounters } from '../task.js';

declare module '../task.js' {
  interface WorkerTasks {
    joins: JoinsTask;
    batches: BatchesTask;
  }
}

/** A filter of a channel. It has no start, because it judges every record of a batch. */
export type ChannelFilter = Omit<FilterEntrySpec, 'start'>;

/** A filter that is to be added, with the registry's schemas that it lists. */
export interface Join {
  readonly filter: ChannelFilter;
  readonly schemas: readonly SchemaSpec[];
}

/** Compiles new filters to see whether they are valid. Its reply has the results of the first ones, at least one. */
export interface JoinsTask {
  readonly kind: 'joins';
  readonly joins: readonly Join[];
  readonly timeMaxMs: number;
}

/** `bytes` is the estimated memory of the filter in one worker. */
export type JoinResult =
  | { readonly bytes: number; readonly warnings: readonly Warning[] }
  | { readonly problem: Problem };

/** A list of filters as it is at one place in the order of a channel's messages. */
export interface ListVersion {
  /** Unique in the process. */
  readonly key: string;
  /** Read it with `PackedList`. */
  readonly memory: SharedArrayBuffer;
  /** How many of its filters have been removed by then. */
  readonly removals: number;
}

export interface Batch {
  /** Where its message ends in `BatchesTask.bytes`. The next one starts there. */
  readonly end: number;
  readonly isMsgpack: boolean;
  readonly lists: readonly ListVersion[];
}

/** How far a batch has got that one task couldn't finish. */
export interface BatchProgress {
  /** Its decoded records. */
  readonly frames: Uint8Array<SharedArrayBuffer>;
  /** The index of the list that is next, and the state of that list's scan if it has begun. */
  readonly list: number;
  readonly state: ScanState | null;
  /** The packed findings of each earlier task. They are in shared memory, so that later tasks don't copy them. */
  readonly found: readonly SharedArrayBuffer[];
  /** The estimated size of the reply so far. */
  readonly replyBytes: number;
  /** The number of offsets in the reply so far. */
  readonly matched: number;
}

/** Judges batches in their order, for as long as a slice may take. */
export interface BatchesTask {
  readonly kind: 'batches';
  /** The messages, back to back. */
  readonly bytes: Uint8Array;
  readonly batches: readonly Batch[];
  /** Set if an earlier task has begun the first batch. Its message is then empty. */
  readonly progress: BatchProgress | undefined;
  readonly bounds: SliceBounds;
}

export interface BatchesReply {
  /** The encoded replies, back to back. */
  readonly bytes: Uint8Array;
  /** For each of the first batches: where its reply ends in `bytes`, or why the batch is refused. */
  readonly results: readonly (number | Problem)[];
  /** Set if the batch after those has begun. */
  readonly progress: BatchProgress | undefined;
  /** The number of offsets in the replies' `matches`. */
  readonly matched: number;
  readonly counters: SliceCounters;
}
