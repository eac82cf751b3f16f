/** What the filters of one pass have made of its batches. A reader may take any stretch that begins and ends at a mark. */
import { REASON_NAMES } from '../../core/record/verdict.js';
import {
  type FetchPassReply,
  MARK_CELLS,
  MARK_EXAMINED,
  MARK_FETCHED_AT,
  MARK_LAST_OFFSET,
  MARK_LEADER_EPOCH,
  MARK_STORED_BYTES,
  MARK_TIMESTAMP,
  MARK_UNVALIDATED,
  STEP_BYTES_END,
  STEP_CELLS,
  STEP_DROPPED,
  STEP_LAST_KEPT,
  STEP_LEFT_OUT_END,
  STEP_MATCHED,
  STEP_UNEVALUATED,
} from '../../scan/fetch/fetch-task.js';
import { type FilterResults, moveSteps, packResults } from '../../scan/fetch/pass-reply.js';
import type { LeftOut } from '../../wire/page.js';
import { discard } from '../discard.js';

export interface FilterCounts {
  examined: number;
  /** Delivered records, with those that the policy `pass` let through. */
  matched: number;
  /** Faults that were delivered. */
  unevaluated: number;
  /** Faults that were dropped or skipped. */
  dropped: number;
  /** The records that were dropped, skipped, or rejected for a reason. */
  leftOut: LeftOut;
  /** Rejected records that weren't validated. */
  unvalidated: number;
  /** The size of the fetched batches that were read. */
  bytesExamined: number;
}

/** One filter's result for some offsets. */
export interface Judged {
  readonly bytes: Uint8Array;
  readonly lastOffset: number;
  /** The offset of the last record in `bytes`, or −1. */
  readonly lastKept: number;
  /** Of the fetched batch that reached `lastOffset`. Its position counts from the start of the pass. */
  readonly fetchedAt: number;
  readonly leaderEpoch: number;
  readonly timestamp: number;
}

/** Stands for the start of the pass, where all counts are 0. */
const START = -1;

export class PassResults {
  readonly #reply: FetchPassReply;
  readonly #from: number;
  #users = 0;

  constructor(reply: FetchPassReply, from: number) {
    this.#reply = reply;
    this.#from = from;
  }

  get bytes(): number {
    const { bytes, cells, leftOut, starts } = this.#reply;
    return bytes.length + cells.byteLength + 8 * (leftOut.length + starts.length);
  }

  /** The last offset that the pass reached, and the position of its batch. Undefined if it didn't move. */
  get end(): { readonly lastOffset: number; readonly fetchedAt: number } | undefined {
    const { cells, starts } = this.#reply;
    const mark = starts[0]! - MARK_CELLS;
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

  /** Returns a copy without the results of any other filters. */
  only(wanted: ReadonlySet<number>): PassResults {
    const { bytes, cells, starts, leftOut, end, slow } = this.#reply;
    const results = starts.slice(1).map((stepsEnd, index): FilterResults => {
      if (!wanted.has(index)) return { bytes: bytes.subarray(0, 0), steps: [], leftOut: [] };
      const [bytesStart, pairsStart] = [
        this.#endBefore(starts[index]!, STEP_BYTES_END),
        this.#endBefore(starts[index]!, STEP_LEFT_OUT_END),
      ];
      const steps = cells.slice(starts[index], stepsEnd);
      moveSteps(steps, -bytesStart, -pairsStart);
      return {
        bytes: bytes.subarray(bytesStart, this.#endBefore(stepsEnd, STEP_BYTES_END)),
        steps,
        leftOut: leftOut.slice(pairsStart, this.#endBefore(stepsEnd, STEP_LEFT_OUT_END)),
      };
    });
    return new PassResults({ end, slow, ...packResults(cells.subarray(0, starts[0]), results) }, this.#from);
  }

  /** `index` is the filter's place in the job. */
  lastOffsetOf(index: number): number {
    const { cells, starts } = this.#reply;
    const step = starts[index + 1]! - STEP_CELLS;
    return step < starts[index]! ? this.#from - 1 : cells[step + MARK_LAST_OFFSET]!;
  }

  bytesOf(index: number): number {
    const { starts } = this.#reply;
    return this.#endBefore(starts[index + 1]!, STEP_BYTES_END) - this.#endBefore(starts[index]!, STEP_BYTES_END);
  }

  /**
   * Returns a filter's result from `from` on, as far as it fits `room` and doesn't pass `lastMax`, and adds it to
   * `counts`. Returns undefined if that is nothing, or if `from` is in the middle of a batch.
   */
  take(index: number, from: number, lastMax: number, room: number, counts: FilterCounts): Judged | undefined {
    const { bytes, cells, starts } = this.#reply;
    const [firstStep, stepsEnd] = [starts[index]!, starts[index + 1]!];
    let step = firstStep;
    while (step < stepsEnd && cells[step + MARK_LAST_OFFSET]! < from) step += STEP_CELLS;
    if (step === stepsEnd) return undefined;
    const before = step === firstStep ? START : step - STEP_CELLS;
    const start = this.#lastOffsetAt(before) === from - 1 ? before : this.#markUpTo(from - 1);
    if (this.#lastOffsetAt(start) !== from - 1) return undefined;
    const bytesStart = this.#endBefore(step, STEP_BYTES_END);
    const bytesEndMax = bytesStart + Math.max(room, 0);
    let last = before;
    for (; step < stepsEnd; step += STEP_CELLS) {
      if (cells[step + MARK_LAST_OFFSET]! > lastMax || cells[step + STEP_BYTES_END]! > bytesEndMax) break;
      this.#countLeftOut(step, counts);
      last = step;
    }
    // The filter rejected all batches between its last step and the one that can't be taken.
    const mark = step < stepsEnd ? this.#markUpTo(Math.min(lastMax, cells[step + MARK_LAST_OFFSET]! - 1)) : START;
    const end = this.#lastOffsetAt(mark) > this.#lastOffsetAt(last) ? mark : last;
    if (this.#lastOffsetAt(end) < from) return undefined;
    counts.examined += this.#grown(start, end, MARK_EXAMINED);
    counts.unvalidated += this.#grown(start, end, MARK_UNVALIDATED);
    counts.bytesExamined += this.#grown(start, end, MARK_STORED_BYTES);
    counts.matched += this.#grown(before, last, STEP_MATCHED);
    counts.unevaluated += this.#grown(before, last, STEP_UNEVALUATED);
    counts.dropped += this.#grown(before, last, STEP_DROPPED);
    const taken = bytes.subarray(bytesStart, this.#endBefore(step, STEP_BYTES_END));
    return {
      bytes: taken,
      lastOffset: cells[end + MARK_LAST_OFFSET]!,
      lastKept: taken.length === 0 ? -1 : cells[last + STEP_LAST_KEPT]!,
      fetchedAt: cells[end + MARK_FETCHED_AT]!,
      leaderEpoch: cells[end + MARK_LEADER_EPOCH]!,
      timestamp: cells[end + MARK_TIMESTAMP]!,
    };
  }

  #lastOffsetAt(mark: number): number {
    return mark === START ? this.#from - 1 : this.#reply.cells[mark + MARK_LAST_OFFSET]!;
  }

  /** Returns the last mark that isn't behind `offset`. */
  #markUpTo(offset: number): number {
    const { cells, starts } = this.#reply;
    let low = 0;
    for (let high = starts[0]! / MARK_CELLS; low < high;) {
      const middle = (low + high) >>> 1;
      if (cells[middle * MARK_CELLS + MARK_LAST_OFFSET]! <= offset) low = middle + 1;
      else high = middle;
    }
    return low === 0 ? START : (low - 1) * MARK_CELLS;
  }

  /** The filters' batches and pairs follow each other, so a step's own begin where those of the step before end. */
  #endBefore(step: number, cell: typeof STEP_BYTES_END | typeof STEP_LEFT_OUT_END): number {
    const { cells, starts } = this.#reply;
    return step === starts[0] ? 0 : cells[step - STEP_CELLS + cell]!;
  }

  #grown(start: number, end: number, cell: number): number {
    const { cells } = this.#reply;
    return (
      (end === START ? 0 : Math.round(cells[end + cell]!)) - (start === START ? 0 : Math.round(cells[start + cell]!))
    );
  }

  #countLeftOut(step: number, counts: FilterCounts): void {
    const { cells, leftOut } = this.#reply;
    for (let at = this.#endBefore(step, STEP_LEFT_OUT_END); at < cells[step + STEP_LEFT_OUT_END]!; at += 2) {
      const reason = REASON_NAMES[leftOut[at]!]!;
      counts.leftOut[reason] = (counts.leftOut[reason] ?? 0) + leftOut[at + 1]!;
    }
  }
}
