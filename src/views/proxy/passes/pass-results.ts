/** The output of all filters in one pass (a worker's walk over fetched batches), held in the worker's reply buffer. */
import { NO_BYTES } from '../../../connectors/kafka/protocol/fields.js';
import {
  type FetchPassReply,
  MARK_CELLS,
  MARK_FETCHED_AT,
  MARK_LAST_OFFSET,
  STEP_BYTES_END,
  STEP_CELLS,
  STEP_LEFT_OUT_END,
} from '../../tasks/fetch/fetch-task.js';
import { type FilterResults, moveSteps, packResults } from '../../tasks/fetch/pass-reply.js';
import { discard } from '../discard.js';
import { PassMarks, ReadyBatches } from './ready-batches.js';

const NO_RESULTS: FilterResults = { bytes: NO_BYTES, steps: [], leftOut: [] };

export class PassResults {
  readonly #reply: FetchPassReply;
  readonly #marks: PassMarks;
  readonly #filters: ReadyBatches[] = [];
  #users = 0;

  constructor(reply: FetchPassReply, from: number) {
    this.#reply = reply;
    this.#marks = new PassMarks(from, copyOf(reply.cells, 0, reply.starts[0]!));
  }

  get bytes(): number {
    const { bytes, cells, leftOut, starts } = this.#reply;
    return bytes.length + cells.byteLength + 8 * (leftOut.length + starts.length);
  }

  /** The last offset that the pass reached, and the position of its batch. Undefined if it didn't move. */
  get end(): { readonly lastOffset: number; readonly fetchedAt: number } | undefined {
    const { cells } = this.#marks;
    const mark = cells.length - MARK_CELLS;
    return mark < 0
      ? undefined
      : { lastOffset: cells[mark + MARK_LAST_OFFSET]!, fetchedAt: cells[mark + MARK_FETCHED_AT]! };
  }

  /** Keeps the batches in memory until `release` is called. */
  hold(): void {
    this.#users += 1;
  }

  release(): void {
    this.#users -= 1;
    if (this.#users === 0) discard(this.#reply.bytes);
  }

  /** `index` is the filter's place in the job. Its batches can be read only while these results are held. */
  of(index: number): ReadyBatches {
    return (this.#filters[index] ??= new ReadyBatches(this.#marks, this.#resultsOf(index)));
  }

  /** Returns a copy without the results of any other filters. */
  only(wanted: ReadonlySet<number>): PassResults {
    const { starts, end, slow } = this.#reply;
    const results = starts.slice(1).map((_, index) => (wanted.has(index) ? this.of(index) : NO_RESULTS));
    return new PassResults({ end, slow, ...packResults(this.#marks.cells, results) }, this.#marks.from);
  }

  #resultsOf(index: number): FilterResults {
    const { bytes, cells, starts, leftOut } = this.#reply;
    const [start, end] = [starts[index]!, starts[index + 1]!];
    const [bytesStart, bytesEnd] = [this.#endBefore(start, STEP_BYTES_END), this.#endBefore(end, STEP_BYTES_END)];
    const pairsStart = this.#endBefore(start, STEP_LEFT_OUT_END);
    const steps = copyOf(cells, start, end);
    moveSteps(steps, -bytesStart, -pairsStart);
    return {
      bytes: bytesStart === bytesEnd ? NO_BYTES : bytes.subarray(bytesStart, bytesEnd),
      steps,
      leftOut: leftOut.length === 0 ? leftOut : leftOut.slice(pairsStart, this.#endBefore(end, STEP_LEFT_OUT_END)),
    };
  }

  /**
   * Returns where a step's bytes or `leftOut` pairs begin. All are stored in a row, so it is the previous step's end.
   */
  #endBefore(step: number, cell: typeof STEP_BYTES_END | typeof STEP_LEFT_OUT_END): number {
    const { cells, starts } = this.#reply;
    return step === starts[0] ? 0 : cells[step - STEP_CELLS + cell]!;
  }
}

/** PERF: most copies have a few dozen cells, and a typed array of that size takes ten times as long to make. */
function copyOf(cells: Float64Array, start: number, end: number): number[] {
  const copy: number[] = [];
  for (let at = start; at < end; at++) copy.push(cells[at]!);
  return copy;
}
