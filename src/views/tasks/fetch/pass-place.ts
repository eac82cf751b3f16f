/**
 * The progress of one pass (a run of filters over a partition's batches), and its *marks*: checkpoints of the offset
 * and counters (see `MARK_LAST_OFFSET`). All its filters share this, so a rejected record costs them nothing.
 */
import { leaderEpochOf, storedBytesOf, timestampOf } from '../../../engine/segment/kafka/filtered-batches.js';
import type { FrameCursor } from '../../../engine/source/frame-cursor.js';
import { type FetchJob, MARK_CELLS, MARK_STORED_BYTES } from './fetch-task.js';

export interface PassJob extends FetchJob {
  /**
   * The offsets after `from` at which readers join or leave, ascending. Each gets a mark before it, even inside a
   * fetched batch, and no filtered batch spans it.
   */
  readonly cuts?: readonly number[] | undefined;
}

export class PassProgress {
  readonly job: PassJob;
  readonly cursor: FrameCursor;
  readonly fetched: DataView;
  readonly marks: number[] = [];
  /** The filters that have kept or left out a record since the last mark. */
  readonly opened: { noteMark(mark: number): void }[] = [];
  /** The records that were judged before the current one, and how many of them weren't validated. */
  examined = 0;
  unvalidated = 0;
  /** The offset of the last mark, and the last of the job's `cuts` that the pass has reached. */
  lastOffset: number;
  lastCut = -1;
  private storedBytes = 0;
  private sharersBytes = 0;
  private cutsMarked = 0;

  constructor(job: PassJob, cursor: FrameCursor) {
    const { records } = job;
    this.job = job;
    this.cursor = cursor;
    this.fetched = new DataView(records.buffer, records.byteOffset, records.length);
    this.lastOffset = job.from - 1;
  }

  get isFull(): boolean {
    return this.sharersBytes >= this.job.sharersBytesMax;
  }

  /**
   * Counts output bytes of the filters whose results are cached. Returns false only at twice their limit, because the
   * record that reaches the limit may match many filters.
   */
  countSharerBytes(bytes: number): boolean {
    this.sharersBytes += bytes;
    return this.sharersBytes <= 2 * this.job.sharersBytesMax;
  }

  /** Sets a mark where the cursor is. */
  mark(): void {
    this.markCuts(this.cursor.reachedOffset);
    this.markAt(this.cursor.reachedOffset);
  }

  get hasCutsLeft(): boolean {
    return this.cutsMarked < (this.job.cuts?.length ?? 0);
  }

  /** Sets the marks of the cuts up to this offset. Call it before a record there is judged. */
  markCuts(offset: number): void {
    const { cuts } = this.job;
    while (this.hasCutsLeft && cuts![this.cutsMarked]! <= offset) {
      this.lastCut = cuts![this.cutsMarked++]!;
      this.markAt(this.lastCut - 1);
    }
  }

  private markAt(lastOffset: number): void {
    const { marks, opened } = this;
    if (lastOffset <= this.lastOffset) return;
    this.writeMark(marks, lastOffset, this.examined);
    this.lastOffset = lastOffset;
    this.storedBytes = marks[marks.length - MARK_CELLS + MARK_STORED_BYTES]!;
    while (opened.length > 0) opened.pop()!.noteMark(marks.length - MARK_CELLS);
  }

  /** Adds the cells of the mark that begins at `marks[mark]`. */
  copyMark(cells: number[], mark: number): void {
    for (let cell = mark; cell < mark + MARK_CELLS; cell += 1) cells.push(this.marks[cell]!);
  }

  /** Adds the cells of a mark at `lastOffset`, which is that of the last mark or lies in the cursor's batch. */
  writeMark(cells: number[], lastOffset: number, examined: number): void {
    const { marks, fetched } = this;
    if (lastOffset === this.lastOffset) return this.copyMark(cells, marks.length - MARK_CELLS);
    const at = this.cursor.framePosition;
    // Count only the evaluated part of a batch. Otherwise one that takes several fetches would count several times.
    const storedBytes = this.storedBytes + storedBytesOf(fetched, at, this.lastOffset + 1, lastOffset);
    cells.push(lastOffset, at, leaderEpochOf(fetched, at), timestampOf(fetched, at));
    cells.push(examined, this.unvalidated, storedBytes);
  }
}
