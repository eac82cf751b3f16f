/** The output of all filters in one pass, held in the worker's reply buffer. */
import { NO_BYTES } from '../../../connectors/kafka/protocol/fields.js';
import {
  type FetchPassReply,
  CHECKPOINT_CELLS,
  CHECKPOINT_FETCHED_AT,
  CHECKPOINT_LAST_OFFSET,
  SECTION_BYTES_END,
  SECTION_CELLS,
  SECTION_LEFT_OUT_END,
} from '../../tasks/fetch/fetch-task.js';
import { type FilterResults, moveSections, packResults } from '../../tasks/fetch/pass-reply.js';
import { discard } from '../discard.js';
import { PassCheckpoints, ReadyBatches } from './ready-batches.js';

const NO_RESULTS: FilterResults = { bytes: NO_BYTES, sections: [], leftOut: [] };

export class PassResults {
  readonly #reply: FetchPassReply;
  readonly #checkpoints: PassCheckpoints;
  readonly #filters: ReadyBatches[] = [];
  #users = 0;

  constructor(reply: FetchPassReply, from: number) {
    this.#reply = reply;
    this.#checkpoints = new PassCheckpoints(from, copyOf(reply.cells, 0, reply.starts[0]!));
  }

  get bytes(): number {
    const { bytes, cells, leftOut, starts } = this.#reply;
    return bytes.length + cells.byteLength + 8 * (leftOut.length + starts.length);
  }

  /** The last offset that the pass reached, and the position of its batch. Undefined if it didn't move. */
  get end(): { readonly lastOffset: number; readonly fetchedAt: number } | undefined {
    const { cells } = this.#checkpoints;
    const checkpoint = cells.length - CHECKPOINT_CELLS;
    return checkpoint < 0
      ? undefined
      : {
          lastOffset: cells[checkpoint + CHECKPOINT_LAST_OFFSET]!,
          fetchedAt: cells[checkpoint + CHECKPOINT_FETCHED_AT]!,
        };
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
    return (this.#filters[index] ??= new ReadyBatches(this.#checkpoints, this.#resultsOf(index)));
  }

  /** Returns a copy without the results of any other filters. */
  only(wanted: ReadonlySet<number>): PassResults {
    const { starts, end, slow } = this.#reply;
    const results = starts.slice(1).map((_, index) => (wanted.has(index) ? this.of(index) : NO_RESULTS));
    return new PassResults({ end, slow, ...packResults(this.#checkpoints.cells, results) }, this.#checkpoints.from);
  }

  #resultsOf(index: number): FilterResults {
    const { bytes, cells, starts, leftOut } = this.#reply;
    const [start, end] = [starts[index]!, starts[index + 1]!];
    const [bytesStart, bytesEnd] = [this.#endBefore(start, SECTION_BYTES_END), this.#endBefore(end, SECTION_BYTES_END)];
    const pairsStart = this.#endBefore(start, SECTION_LEFT_OUT_END);
    const sections = copyOf(cells, start, end);
    moveSections(sections, -bytesStart, -pairsStart);
    return {
      bytes: bytesStart === bytesEnd ? NO_BYTES : bytes.subarray(bytesStart, bytesEnd),
      sections,
      leftOut: leftOut.length === 0 ? leftOut : leftOut.slice(pairsStart, this.#endBefore(end, SECTION_LEFT_OUT_END)),
    };
  }

  /**
   * Returns where a section's bytes or `leftOut` pairs begin. All are stored in a row, so it is the previous section's
   * end.
   */
  #endBefore(section: number, cell: typeof SECTION_BYTES_END | typeof SECTION_LEFT_OUT_END): number {
    const { cells, starts } = this.#reply;
    return section === starts[0] ? 0 : cells[section - SECTION_CELLS + cell]!;
  }
}

/** PERF: most copies have a few dozen cells, and a typed array of that size takes ten times as long to make. */
function copyOf(cells: Float64Array, start: number, end: number): number[] {
  const copy: number[] = [];
  for (let at = start; at < end; at++) copy.push(cells[at]!);
  return copy;
}
