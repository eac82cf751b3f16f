/**
 * The task that fills view logs, and its reply. A round has dozens of passes with a few records each, and every object
 * or array costs some microseconds between threads. So partitions share a job, and all passes share one reply:
 *
 *   cells  = pass*
 *   pass   = has ended (0 or 1), cells of marks, results, mark*, result*
 *   result = the filter's place in the job, cells of steps, cells of pairs, bytes, step*, pair*
 *
 * A filter without a result has rejected every record up to the last mark, and so costs nothing.
 */
import type { Problem } from '../../core/error-codes.js';
import { FETCH_TRANSFER_BYTES_MIN } from '../../core/limits/fetch-filter-limits.js';
import type { FetchJob, FetchPassReply } from './fetch-task.js';
import type { FilterResults } from './pass-reply.js';

/** Passes without a leader, which run the same filters over several partitions of a topic. */
export interface ViewJob extends Pick<FetchJob, 'scanKey' | 'spec' | 'filters' | 'topic' | 'compression'> {
  /** `aborted` is left out if it is empty. */
  readonly parts: (Pick<FetchJob, 'partition' | 'records' | 'from'> & Partial<Pick<FetchJob, 'aborted'>>)[];
}

export interface ViewPassResult extends Pick<FetchPassReply, 'slow'> {
  /** False if only its turn or its room was used up. */
  readonly hasEnded: boolean;
  readonly marks: readonly number[];
  /** By the filter's place in the job. */
  readonly results: readonly (FilterResults | undefined)[];
}

/** There is one for each part that the turn got to. That is at least the first. */
export type ViewPassReply = ViewPassResult | { readonly problem: Problem };

export interface ViewTaskReply {
  readonly cells: Float64Array<ArrayBuffer>;
  /** The batches of the small results, one after the other. */
  readonly small: Uint8Array<ArrayBuffer>;
  /** Those of each large one, in memory that is transferred. */
  readonly large: readonly Uint8Array<ArrayBuffer>[];
  /** What is rare, by the number of the pass. */
  readonly notes: ReadonlyMap<number, { readonly problem: Problem } | Pick<FetchPassReply, 'slow'>>;
}

const NO_CELLS: readonly never[] = [];
const NO_BYTES = new Uint8Array(0);

/** The small results of the reply that is being written. A worker writes one at a time, and keeps enough for a round. */
let scratch = NO_BYTES;
const SCRATCH_BYTES_MAX = 1024 * 1024;

export class ViewReplyWriter {
  readonly #cells: number[] = [];
  readonly #large: Uint8Array<ArrayBuffer>[] = [];
  readonly #notes = new Map<number, { readonly problem: Problem } | Pick<FetchPassReply, 'slow'>>();
  #smallBytes = 0;
  #count = 0;
  /** The size of all batches so far. */
  bytes = 0;

  /** Copies all that it needs. */
  add(pass: ViewPassReply): void {
    const cells = this.#cells;
    const number = this.#count++;
    if ('problem' in pass) {
      this.#notes.set(number, pass);
      cells.push(0, 0, 0);
      return;
    }
    const { hasEnded, marks, results, slow } = pass;
    if (slow.length > 0) this.#notes.set(number, { slow });
    const countAt = cells.push(Number(hasEnded), marks.length, 0) - 1;
    append(cells, marks);
    for (let index = 0; index < results.length; index++) {
      if (results[index] === undefined) continue;
      const { bytes, steps, leftOut } = results[index]!;
      cells[countAt]! += 1;
      cells.push(index, steps.length, leftOut.length, bytes.length);
      append(cells, steps);
      append(cells, leftOut);
      this.bytes += bytes.length;
      this.#addBytes(bytes);
    }
  }

  reply(): ViewTaskReply {
    const small = scratch.slice(0, this.#smallBytes);
    if (scratch.length > SCRATCH_BYTES_MAX) scratch = NO_BYTES;
    return { cells: new Float64Array(this.#cells), small, large: this.#large, notes: this.#notes };
  }

  #addBytes(bytes: Uint8Array): void {
    if (bytes.length >= FETCH_TRANSFER_BYTES_MIN) return void this.#large.push(bytes.slice());
    const at = this.#smallBytes;
    this.#smallBytes += bytes.length;
    if (this.#smallBytes > scratch.length) {
      const before = scratch;
      scratch = new Uint8Array(2 * this.#smallBytes);
      scratch.set(before);
    }
    scratch.set(bytes, at);
  }
}

/** Each result gets memory of its own, so that a slow reader keeps nobody else's alive. */
export function readViewReply({ cells, small, large, notes }: ViewTaskReply): ViewPassReply[] {
  const passes: ViewPassReply[] = [];
  let [at, smallAt, largeAt] = [0, 0, 0];
  // PERF: most have a few dozen cells, and a typed array of that size takes ten times as long to make.
  const take = (count: number): readonly number[] => {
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
    const markCells = cells[at++]!;
    const resultCount = cells[at++]!;
    const marks = take(markCells);
    const results: FilterResults[] = [];
    for (let left = resultCount; left > 0; left--) {
      const index = cells[at++]!;
      const stepCells = cells[at++]!;
      const pairCells = cells[at++]!;
      results[index] = {
        bytes: takeBytes(cells[at++]!),
        steps: take(stepCells),
        leftOut: take(pairCells),
      };
    }
    const note = notes.get(passes.length);
    passes.push(note !== undefined && 'problem' in note ? note : { hasEnded, marks, results, slow: note?.slow ?? [] });
  }
  return passes;
}

function append(cells: number[], more: ArrayLike<number>): void {
  for (let at = 0; at < more.length; at++) cells.push(more[at]!);
}
