/**
 * One filter's output from one pass. A reader may take any part of it that begins and ends at a checkpoint, and splits
 * no section.
 *
 * For example, a pass reads the batches 0–4, 5–9 and 10–14, and the filter keeps 7. There are checkpoints at 4, 9 and
 * 14, and the filter has sections that end at 9 and 14. A reader at 5 gets the batch with 7, and a reader at 6 needs a
 * pass of its own. If the filter also keeps 12, and joins it with 7, the checkpoint at 9 is inside a section, and of no
 * use to its readers.
 */
import { REASON_NAMES } from '../../../core/record/verdict.js';
import { type Marker, progressBatch } from '../../../connectors/kafka/client/fetched-batches.js';
import { NO_BYTES } from '../../../connectors/kafka/protocol/fields.js';
import {
  CHECKPOINT_CELLS,
  CHECKPOINT_EXAMINED,
  CHECKPOINT_FETCHED_AT,
  CHECKPOINT_LAST_OFFSET,
  CHECKPOINT_LEADER_EPOCH,
  CHECKPOINT_STORED_BYTES,
  CHECKPOINT_TIMESTAMP,
  CHECKPOINT_UNVALIDATED,
  SECTION_BYTES_END,
  SECTION_CELLS,
  SECTION_DROPPED,
  SECTION_FROM,
  SECTION_LAST_KEPT,
  SECTION_LEFT_OUT_END,
  SECTION_MATCHED,
  SECTION_UNEVALUATED,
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
export interface EvaluatedRange {
  readonly bytes: Uint8Array;
  readonly lastOffset: number;
  /** The offset of the last record in `bytes`, or −1. */
  readonly lastKept: number;
  /** Of the fetched batch that reached `lastOffset`. Its position counts from the start of the pass. */
  readonly fetchedAt: number;
  readonly leaderEpoch: number;
  readonly timestamp: number;
  readonly checkpoints: PassCheckpoints;
}

/** Stands for the start of the pass, where all counts are 0. */
const START = -1;

const EMPTY_SECTION = Array.from({ length: SECTION_CELLS }, (_, cell): number => (cell === SECTION_LAST_KEPT ? -1 : 0));
const NO_PAIRS: readonly number[] = [];

const CELL_BYTES = Float64Array.BYTES_PER_ELEMENT;

/** The checkpoints of one pass, which all its filters share. */
export class PassCheckpoints {
  /** The first offset that the pass evaluated. */
  readonly from: number;
  readonly cells: ArrayLike<number>;
  #holders = 0;
  #kept: KeptResult | undefined;
  #last: { readonly kind: Marker; readonly offset: number; readonly batch: Uint8Array } | undefined;

  constructor(from: number, cells: ArrayLike<number>) {
    this.from = from;
    this.cells = cells;
  }

  /**
   * Charges the checkpoints to `memory` once, however many cached ranges use them. If evicted, those ranges go next.
   */
  hold(memory: ResultMemory, keptAtMs: number): void {
    if (this.#holders++ > 0) return;
    this.#kept = { bytes: CELL_BYTES * this.cells.length, keptAtMs, drop: () => void memory.remove(this.#kept!) };
    memory.add(this.#kept);
  }

  release(): void {
    if (--this.#holders === 0) this.#kept!.drop();
  }

  /** Returns the position in `cells` of the last checkpoint at or before `offset`, or `START`. */
  upTo(offset: number): number {
    const { cells } = this;
    let low = 0;
    for (let high = cells.length / CHECKPOINT_CELLS; low < high;) {
      const middle = (low + high) >>> 1;
      if (cells[middle * CHECKPOINT_CELLS + CHECKPOINT_LAST_OFFSET]! <= offset) low = middle + 1;
      else high = middle;
    }
    return low === 0 ? START : (low - 1) * CHECKPOINT_CELLS;
  }

  /**
   * Returns the control batch that moves a reader past `evaluated`. PERF: the readers of all views need the same one.
   */
  markerAfter({ lastOffset: offset, leaderEpoch, timestamp }: EvaluatedRange, kind: Marker): Uint8Array {
    if (this.#last?.offset !== offset || this.#last.kind !== kind)
      this.#last = { kind, offset, batch: progressBatch(kind, offset, leaderEpoch, timestamp) };
    return this.#last.batch;
  }
}

export class ReadyBatches implements FilterResults {
  readonly bytes: Uint8Array;
  readonly sections: ArrayLike<number>;
  readonly leftOut: readonly number[];
  readonly checkpoints: PassCheckpoints;

  constructor(checkpoints: PassCheckpoints, { bytes, sections, leftOut }: FilterResults) {
    this.checkpoints = checkpoints;
    this.bytes = bytes;
    this.sections = sections;
    this.leftOut = leftOut;
  }

  /** Returns the result of any filter that has rejected all records of a pass. The pass must have a checkpoint. */
  static rejecting(checkpoints: PassCheckpoints): ReadyBatches {
    const { cells } = checkpoints;
    const sections = EMPTY_SECTION.slice();
    for (let cell = 0; cell < CHECKPOINT_CELLS; cell++) sections[cell] = cells[cells.length - CHECKPOINT_CELLS + cell]!;
    sections[SECTION_FROM] = sections[CHECKPOINT_LAST_OFFSET]!;
    return new ReadyBatches(checkpoints, { bytes: NO_BYTES, sections, leftOut: NO_PAIRS });
  }

  /** The last offset that the filter has evaluated. */
  get lastOffset(): number {
    return this.#lastOffsetAt(this.sections, this.sections.length === 0 ? START : this.sections.length - SECTION_CELLS);
  }

  /** The memory that it keeps in use. The checkpoints aren't part of it, because all filters share them. */
  get memoryBytes(): number {
    return this.bytes.length + CELL_BYTES * (this.sections.length + this.leftOut.length);
  }

  /**
   * Returns the result from `from` on, as far as it fits `bytesMax` and doesn't pass `lastMax`, and adds it to
   * `counts`. Returns undefined if that is nothing, or if `from` is in the middle of a batch.
   */
  take(from: number, lastMax: number, bytesMax: number, counts: FilterCounts): EvaluatedRange | undefined {
    const { sections, checkpoints } = this;
    let section = this.#sectionAt(from);
    if (section === sections.length || sections[section + SECTION_FROM]! < from) return undefined;
    const before = section === 0 ? START : section - SECTION_CELLS;
    const startsAtSection = this.#lastOffsetAt(sections, before) === from - 1;
    const startCells = startsAtSection ? sections : checkpoints.cells;
    const start = startsAtSection ? before : checkpoints.upTo(from - 1);
    if (this.#lastOffsetAt(startCells, start) !== from - 1) return undefined;
    const bytesStart = cellAt(sections, before, SECTION_BYTES_END);
    const bytesEndMax = bytesStart + Math.max(bytesMax, 0);
    let last = before;
    for (; section < sections.length; section += SECTION_CELLS) {
      if (sections[section + CHECKPOINT_LAST_OFFSET]! > lastMax || sections[section + SECTION_BYTES_END]! > bytesEndMax)
        break;
      last = section;
    }
    // The filter rejected all batches between its last section and the one that can't be taken.
    const checkpoint =
      section < sections.length ? checkpoints.upTo(Math.min(lastMax, sections[section + SECTION_FROM]! - 1)) : START;
    const endsAtCheckpoint = this.#lastOffsetAt(checkpoints.cells, checkpoint) > this.#lastOffsetAt(sections, last);
    const endCells = endsAtCheckpoint ? checkpoints.cells : sections;
    const end = endsAtCheckpoint ? checkpoint : last;
    const lastOffset = this.#lastOffsetAt(endCells, end);
    if (lastOffset < from) return undefined;
    counts.examined += cellAt(endCells, end, CHECKPOINT_EXAMINED) - cellAt(startCells, start, CHECKPOINT_EXAMINED);
    counts.unvalidated +=
      cellAt(endCells, end, CHECKPOINT_UNVALIDATED) - cellAt(startCells, start, CHECKPOINT_UNVALIDATED);
    counts.bytesExamined +=
      cellAt(endCells, end, CHECKPOINT_STORED_BYTES) - cellAt(startCells, start, CHECKPOINT_STORED_BYTES);
    this.#countSections(before, last, counts);
    const bytesEnd = cellAt(sections, last, SECTION_BYTES_END);
    return {
      bytes: bytesEnd - bytesStart === this.bytes.length ? this.bytes : this.bytes.subarray(bytesStart, bytesEnd),
      lastOffset,
      lastKept: bytesEnd === bytesStart ? -1 : sections[last + SECTION_LAST_KEPT]!,
      fetchedAt: endCells[end + CHECKPOINT_FETCHED_AT]!,
      leaderEpoch: endCells[end + CHECKPOINT_LEADER_EPOCH]!,
      timestamp: endCells[end + CHECKPOINT_TIMESTAMP]!,
      checkpoints,
    };
  }

  /**
   * Returns the first offset from `offset` on at which a reader's part can end. The filter must have evaluated
   * `offset`.
   */
  nextEnd(offset: number): number {
    const { sections, checkpoints } = this;
    const section = this.#sectionAt(offset);
    const before = checkpoints.upTo(offset - 1);
    const checkpointOffset =
      checkpoints.cells[(before === START ? 0 : before + CHECKPOINT_CELLS) + CHECKPOINT_LAST_OFFSET] ?? Infinity;
    return checkpointOffset < sections[section + SECTION_FROM]!
      ? checkpointOffset
      : sections[section + CHECKPOINT_LAST_OFFSET]!;
  }

  /** Returns the first section that doesn't end before `offset`. */
  #sectionAt(offset: number): number {
    const { sections } = this;
    let section = 0;
    while (section < sections.length && sections[section + CHECKPOINT_LAST_OFFSET]! < offset) section += SECTION_CELLS;
    return section;
  }

  #lastOffsetAt(cells: ArrayLike<number>, at: number): number {
    return at === START ? this.checkpoints.from - 1 : cells[at + CHECKPOINT_LAST_OFFSET]!;
  }

  /** Adds what the sections after `before` and up to `last` have kept and left out. */
  #countSections(before: number, last: number, counts: FilterCounts): void {
    const { sections, leftOut } = this;
    counts.matched += cellAt(sections, last, SECTION_MATCHED) - cellAt(sections, before, SECTION_MATCHED);
    counts.unevaluated += cellAt(sections, last, SECTION_UNEVALUATED) - cellAt(sections, before, SECTION_UNEVALUATED);
    counts.dropped += cellAt(sections, last, SECTION_DROPPED) - cellAt(sections, before, SECTION_DROPPED);
    const pairsEnd = cellAt(sections, last, SECTION_LEFT_OUT_END);
    for (let at = cellAt(sections, before, SECTION_LEFT_OUT_END); at < pairsEnd; at += 2) {
      const reason = REASON_NAMES[leftOut[at]!]!;
      counts.leftOut[reason] = (counts.leftOut[reason] ?? 0) + leftOut[at + 1]!;
    }
  }
}

/** It rounds, because the stored bytes of a part of a batch are a fraction. */
function cellAt(cells: ArrayLike<number>, at: number, cell: number): number {
  return at === START ? 0 : Math.round(cells[at + cell]!);
}
