/**
 * The worker task that fills view logs, and its reply. One fetch yields dozens of passes with a few records each, and
 * every object or array takes microseconds to pass between threads. So partitions share a job, and all passes share one
 * reply. fetch-task.ts has the cells of checkpoints and sections.
 *
 *   cells  = pass*
 *   pass   = has ended (0 or 1), cells of checkpoints, results, checkpoint*, result*
 *   result = the filter's place in the job, cells of sections, cells of pairs, bytes, section*, pair*
 *
 * A filter without a result has rejected every record up to the last checkpoint, and so costs nothing.
 */
import type { Problem } from '../../../core/error-codes.js';
import { FETCH_TRANSFER_BYTES_MIN } from '../../../core/limits/fetch-filter-limits.js';
import type { FetchJob, FetchPassReply, FetchTask, FetchTaskReply } from './fetch-task.js';
import type { PassJob } from './pass-progress.js';
import type { FilterResults } from './pass-reply.js';

declare module '../../../engine/scan/task.js' {
  interface WorkerTasks {
    views: ViewTask;
  }
}

/** Fills the proxy's view logs. */
export interface ViewTask extends Omit<FetchTask, 'kind' | 'jobs'> {
  readonly kind: 'views';
  readonly jobs: readonly ViewJob[];
  /** The task ends once its results have this many bytes. */
  readonly resultBytesMax: number;
}

/** Passes that run the same filters over several partitions of a topic. All results go to the cache. */
export interface ViewJob extends Pick<FetchJob, 'scanKey' | 'spec' | 'filters' | 'topic' | 'compression'> {
  /** `aborted` and `boundaries` are left out if they are empty. */
  readonly parts: (Pick<FetchJob, 'partition' | 'records' | 'from'> &
    Partial<Pick<PassJob, 'aborted' | 'boundaries'>>)[];
}

export interface ViewPassResult extends Pick<FetchPassReply, 'slow'> {
  /** False if the pass only reached the task's time limit or byte limit. */
  readonly hasEnded: boolean;
  readonly checkpoints: ArrayLike<number>;
  /** By the filter's index in the job. */
  readonly results: readonly (FilterResults | undefined)[];
}

/** There is one for each part that the task got to. That is at least the first. */
export type ViewPassReply = ViewPassResult | { readonly problem: Problem };

export interface ViewTaskReply extends Pick<FetchTaskReply, 'spentMs'> {
  readonly cells: Float64Array<ArrayBuffer>;
  /** The batches of the small results, one after the other. */
  readonly small: Uint8Array<ArrayBuffer>;
  /** Those of each large one, in memory that is transferred. */
  readonly large: readonly Uint8Array<ArrayBuffer>[];
  /** The rare extras, by the index of the pass: its failure, or its slow filters. */
  readonly notes: ReadonlyMap<number, { readonly problem: Problem } | Pick<FetchPassReply, 'slow'>>;
}

/** PERF: a typed array of so few cells takes longer to make than a plain one to fill. */
const FEW_CELLS = 256;

const NO_CELLS: readonly never[] = [];
const NO_BYTES = new Uint8Array(0);

/** The largest reply buffer that a worker keeps for reuse. It is enough for one task of many views catching up. */
const KEPT_BYTES_MAX = 8 * 1024 * 1024;

/** A worker writes one reply at a time. */
let [cellMemory, smallMemory] = [new Float64Array(0), NO_BYTES];

export class ViewReplyWriter {
  /** The size of all batches so far. */
  bytes = 0;
  readonly #large: Uint8Array<ArrayBuffer>[] = [];
  readonly #notes = new Map<number, { readonly problem: Problem } | Pick<FetchPassReply, 'slow'>>();
  #cellCount = 0;
  #smallBytes = 0;
  #passCount = 0;

  /** Copies all that it needs. */
  add(pass: ViewPassReply): void {
    const number = this.#passCount++;
    if ('problem' in pass) {
      this.#notes.set(number, pass);
      return this.#addCells([0, 0, 0]);
    }
    const { hasEnded, checkpoints, results, slow } = pass;
    if (slow.length > 0) this.#notes.set(number, { slow });
    this.#addCells([Number(hasEnded), checkpoints.length, 0]);
    const countAt = this.#cellCount - 1;
    this.#addCells(checkpoints);
    for (let index = 0; index < results.length; index++) {
      if (results[index] === undefined) continue;
      const { bytes, sections, leftOut } = results[index]!;
      cellMemory[countAt]! += 1;
      this.#addCells([index, sections.length, leftOut.length, bytes.length]);
      this.#addCells(sections);
      if (leftOut.length > 0) this.#addCells(leftOut);
      this.#addBytes(bytes);
    }
  }

  reply(spentMs: Float32Array): ViewTaskReply {
    const [cells, small] = [cellMemory.slice(0, this.#cellCount), smallMemory.slice(0, this.#smallBytes)];
    if (cellMemory.byteLength > KEPT_BYTES_MAX) cellMemory = new Float64Array(0);
    if (smallMemory.length > KEPT_BYTES_MAX) smallMemory = NO_BYTES;
    return { cells, small, large: this.#large, notes: this.#notes, spentMs };
  }

  #addCells(cells: ArrayLike<number>): void {
    const at = this.#cellCount;
    this.#cellCount += cells.length;
    if (this.#cellCount > cellMemory.length) {
      const before = cellMemory;
      (cellMemory = new Float64Array(2 * this.#cellCount)).set(before);
    }
    cellMemory.set(cells, at);
  }

  #addBytes(bytes: Uint8Array): void {
    this.bytes += bytes.length;
    if (bytes.length >= FETCH_TRANSFER_BYTES_MIN) return void this.#large.push(bytes.slice());
    const at = this.#smallBytes;
    this.#smallBytes += bytes.length;
    if (this.#smallBytes > smallMemory.length) {
      const before = smallMemory;
      (smallMemory = new Uint8Array(2 * this.#smallBytes)).set(before);
    }
    smallMemory.set(bytes, at);
  }
}

/** Each result gets memory of its own, so that a slow reader keeps nobody else's alive. */
export function readViewReply({ cells, small, large, notes }: ViewTaskReply): ViewPassReply[] {
  const passes: ViewPassReply[] = [];
  let [at, smallAt, largeAt] = [0, 0, 0];
  const take = (count: number): ArrayLike<number> =>
    count > FEW_CELLS ? cells.slice(at, (at += count)) : takeFew(count);
  const takeFew = (count: number): readonly number[] => {
    if (count === 0) return NO_CELLS;
    const copy: number[] = [];
    for (const end = at + count; at < end; at++) copy.push(cells[at]!);
    return copy;
  };
  const takeBytes = (length: number): Uint8Array => {
    if (length >= FETCH_TRANSFER_BYTES_MIN) return large[largeAt++]!;
    return length === 0 ? NO_BYTES : small.slice(smallAt, (smallAt += length));
  };
  while (at < cells.length) {
    const hasEnded = cells[at++] === 1;
    const checkpointCells = cells[at++]!;
    const resultCount = cells[at++]!;
    const checkpoints = take(checkpointCells);
    const results: FilterResults[] = [];
    for (let left = resultCount; left > 0; left--) {
      const index = cells[at++]!;
      const sectionCells = cells[at++]!;
      const pairCells = cells[at++]!;
      results[index] = {
        bytes: takeBytes(cells[at++]!),
        sections: take(sectionCells),
        leftOut: takeFew(pairCells),
      };
    }
    const note = notes.get(passes.length);
    passes.push(
      note !== undefined && 'problem' in note ? note : { hasEnded, checkpoints, results, slow: note?.slow ?? [] },
    );
  }
  return passes;
}
