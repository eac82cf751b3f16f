/**
 * One filter's output from one *pass*, a worker's walk over fetched batches. A *mark* records the pass's progress at
 * the end of a fetched batch. A *step* is a mark of one filter, where it has output or has ended. A reader may take any
 * part of the output that begins and ends at a mark.
 *
 * For example, a pass reads the batches 0–4, 5–9 and 10–14, and the filter keeps 7. There are marks at 4, 9 and 14, and
 * the filter has steps at 9 and 14. A reader at 5 gets the batch with 7, and a reader at 6 needs a pass of its own.
 * If the filter also keeps 12, and joins it with 7, the mark at 9 is inside a step, and of no use to its readers.
 */
import { REASON_NAMES } from '../../../core/record/verdict.js';
import { type Marker, progressBatch } from '../../../connectors/kafka/client/fetched-batches.js';
import { NO_BYTES } from '../../../connectors/kafka/protocol/fields.js';
import {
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
  STEP_FROM,
  STEP_LAST_KEPT,
  STEP_LEFT_OUT_END,
  STEP_MATCHED,
  STEP_UNEVALUATED,
} from '../../tasks/fetch/fetch-task.js';
import type { FilterResults } from '../../tasks/fetch/pass-reply.js';
import type { LeftOut } from '../../../api/page.js';
import type { KeptResult, ResultMemory } from './result-memory.js';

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

export function noCounts(): FilterCounts {
  return { examined: 0, matched: 0, unevaluated: 0, dropped: 0, leftOut: {}, unvalidated: 0, bytesExamined: 0 };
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
  readonly marks: PassMarks;
}

/** Stands for the start of the pass, where all counts are 0. */
const START = -1;

const EMPTY_STEP = Array.from({ length: STEP_CELLS }, (_, cell): number => (cell === STEP_LAST_KEPT ? -1 : 0));
const NO_PAIRS: readonly number[] = [];

const CELL_BYTES = Float64Array.BYTES_PER_ELEMENT;

/** The marks of one pass, which all its filters share. */
export class PassMarks {
  /** The first offset that the pass judged. */
  readonly from: number;
  readonly cells: ArrayLike<number>;
  #holders = 0;
  #kept: KeptResult | undefined;
  #last: { readonly kind: Marker; readonly offset: number; readonly batch: Uint8Array } | undefined;

  constructor(from: number, cells: ArrayLike<number>) {
    this.from = from;
    this.cells = cells;
  }

  /** Charges the marks to `memory` once, however many cached ranges use them. If evicted, those ranges go next. */
  hold(memory: ResultMemory, keptAtMs: number): void {
    if (this.#holders++ > 0) return;
    this.#kept = { bytes: CELL_BYTES * this.cells.length, keptAtMs, drop: () => void memory.remove(this.#kept!) };
    memory.add(this.#kept);
  }

  release(): void {
    if (--this.#holders === 0) this.#kept!.drop();
  }

  /** Returns the position in `cells` of the last mark at or before `offset`, or `START`. */
  upTo(offset: number): number {
    const { cells } = this;
    let low = 0;
    for (let high = cells.length / MARK_CELLS; low < high;) {
      const middle = (low + high) >>> 1;
      if (cells[middle * MARK_CELLS + MARK_LAST_OFFSET]! <= offset) low = middle + 1;
      else high = middle;
    }
    return low === 0 ? START : (low - 1) * MARK_CELLS;
  }

  /** Returns the control batch that moves a reader past `judged`. PERF: the readers of all views need the same one. */
  markerAfter({ lastOffset: offset, leaderEpoch, timestamp }: Judged, kind: Marker): Uint8Array {
    if (this.#last?.offset !== offset || this.#last.kind !== kind)
      this.#last = { kind, offset, batch: progressBatch(kind, offset, leaderEpoch, timestamp) };
    return this.#last.batch;
  }
}

export class ReadyBatches implements FilterResults {
  readonly bytes: Uint8Array;
  readonly steps: ArrayLike<number>;
  readonly leftOut: readonly number[];
  readonly marks: PassMarks;

  constructor(marks: PassMarks, { bytes, steps, leftOut }: FilterResults) {
    this.marks = marks;
    this.bytes = bytes;
    this.steps = steps;
    this.leftOut = leftOut;
  }

  /** Returns the result of any filter that has rejected all records of a pass. The pass must have a mark. */
  static rejecting(marks: PassMarks): ReadyBatches {
    const { cells } = marks;
    const steps = EMPTY_STEP.slice();
    for (let cell = 0; cell < MARK_CELLS; cell++) steps[cell] = cells[cells.length - MARK_CELLS + cell]!;
    steps[STEP_FROM] = steps[MARK_LAST_OFFSET]!;
    return new ReadyBatches(marks, { bytes: NO_BYTES, steps, leftOut: NO_PAIRS });
  }

  /** The last offset that the filter has judged. */
  get lastOffset(): number {
    return this.#lastOffsetAt(this.steps, this.steps.length === 0 ? START : this.steps.length - STEP_CELLS);
  }

  /** The memory that it keeps in use. The marks aren't part of it, because all filters share them. */
  get memoryBytes(): number {
    return this.bytes.length + CELL_BYTES * (this.steps.length + this.leftOut.length);
  }

  /**
   * Returns the result from `from` on, as far as it fits `room` and doesn't pass `lastMax`, and adds it to `counts`.
   * Returns undefined if that is nothing, or if `from` is in the middle of a batch.
   */
  take(from: number, lastMax: number, room: number, counts: FilterCounts): Judged | undefined {
    const { steps, marks } = this;
    let step = this.#stepAt(from);
    if (step === steps.length || steps[step + STEP_FROM]! < from) return undefined;
    const before = step === 0 ? START : step - STEP_CELLS;
    const startsAtStep = this.#lastOffsetAt(steps, before) === from - 1;
    const startCells = startsAtStep ? steps : marks.cells;
    const start = startsAtStep ? before : marks.upTo(from - 1);
    if (this.#lastOffsetAt(startCells, start) !== from - 1) return undefined;
    const bytesStart = cellAt(steps, before, STEP_BYTES_END);
    const bytesEndMax = bytesStart + Math.max(room, 0);
    let last = before;
    for (; step < steps.length; step += STEP_CELLS) {
      if (steps[step + MARK_LAST_OFFSET]! > lastMax || steps[step + STEP_BYTES_END]! > bytesEndMax) break;
      last = step;
    }
    // The filter rejected all batches between its last step and the one that can't be taken.
    const mark = step < steps.length ? marks.upTo(Math.min(lastMax, steps[step + STEP_FROM]! - 1)) : START;
    const endsAtMark = this.#lastOffsetAt(marks.cells, mark) > this.#lastOffsetAt(steps, last);
    const endCells = endsAtMark ? marks.cells : steps;
    const end = endsAtMark ? mark : last;
    const lastOffset = this.#lastOffsetAt(endCells, end);
    if (lastOffset < from) return undefined;
    counts.examined += cellAt(endCells, end, MARK_EXAMINED) - cellAt(startCells, start, MARK_EXAMINED);
    counts.unvalidated += cellAt(endCells, end, MARK_UNVALIDATED) - cellAt(startCells, start, MARK_UNVALIDATED);
    counts.bytesExamined += cellAt(endCells, end, MARK_STORED_BYTES) - cellAt(startCells, start, MARK_STORED_BYTES);
    this.#countSteps(before, last, counts);
    const bytesEnd = cellAt(steps, last, STEP_BYTES_END);
    return {
      bytes: bytesEnd - bytesStart === this.bytes.length ? this.bytes : this.bytes.subarray(bytesStart, bytesEnd),
      lastOffset,
      lastKept: bytesEnd === bytesStart ? -1 : steps[last + STEP_LAST_KEPT]!,
      fetchedAt: endCells[end + MARK_FETCHED_AT]!,
      leaderEpoch: endCells[end + MARK_LEADER_EPOCH]!,
      timestamp: endCells[end + MARK_TIMESTAMP]!,
      marks,
    };
  }

  /**
   * Returns the first offset from `offset` on at which a reader's part can end. The filter must have judged `offset`.
   */
  nextEnd(offset: number): number {
    const { steps, marks } = this;
    const step = this.#stepAt(offset);
    const before = marks.upTo(offset - 1);
    const marked = marks.cells[(before === START ? 0 : before + MARK_CELLS) + MARK_LAST_OFFSET] ?? Infinity;
    return marked < steps[step + STEP_FROM]! ? marked : steps[step + MARK_LAST_OFFSET]!;
  }

  /** Returns the first step that doesn't end before `offset`. */
  #stepAt(offset: number): number {
    const { steps } = this;
    let step = 0;
    while (step < steps.length && steps[step + MARK_LAST_OFFSET]! < offset) step += STEP_CELLS;
    return step;
  }

  #lastOffsetAt(cells: ArrayLike<number>, at: number): number {
    return at === START ? this.marks.from - 1 : cells[at + MARK_LAST_OFFSET]!;
  }

  /** Adds what the steps after `before` and up to `last` have kept and left out. */
  #countSteps(before: number, last: number, counts: FilterCounts): void {
    const { steps, leftOut } = this;
    counts.matched += cellAt(steps, last, STEP_MATCHED) - cellAt(steps, before, STEP_MATCHED);
    counts.unevaluated += cellAt(steps, last, STEP_UNEVALUATED) - cellAt(steps, before, STEP_UNEVALUATED);
    counts.dropped += cellAt(steps, last, STEP_DROPPED) - cellAt(steps, before, STEP_DROPPED);
    const pairsEnd = cellAt(steps, last, STEP_LEFT_OUT_END);
    for (let at = cellAt(steps, before, STEP_LEFT_OUT_END); at < pairsEnd; at += 2) {
      const reason = REASON_NAMES[leftOut[at]!]!;
      counts.leftOut[reason] = (counts.leftOut[reason] ?? 0) + leftOut[at + 1]!;
    }
  }
}

/** It rounds, because the stored bytes of a part of a batch are a fraction. */
function cellAt(cells: ArrayLike<number>, at: number, cell: number): number {
  return at === START ? 0 : Math.round(cells[at + cell]!);
}
