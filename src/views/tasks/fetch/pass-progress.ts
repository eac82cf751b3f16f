/**
 * The progress of one pass, and its checkpoints (see `CHECKPOINT_LAST_OFFSET`). All its filters share this, so a
 * rejected record costs them nothing.
 */
import { leaderEpochOf, storedBytesOf, timestampOf } from '../../../engine/segment/kafka/filtered-batches.js';
import type { FrameCursor } from '../../../engine/source/frame-cursor.js';
import { type FetchJob, CHECKPOINT_CELLS, CHECKPOINT_STORED_BYTES } from './fetch-task.js';

export interface PassJob extends FetchJob {
  /**
   * The offsets after `from` at which readers join or leave, ascending. Each gets a checkpoint before it, even inside a
   * fetched batch, and no filtered batch spans it.
   */
  readonly boundaries?: readonly number[] | undefined;
}

export class PassProgress {
  readonly job: PassJob;
  readonly cursor: FrameCursor;
  readonly fetched: DataView;
  readonly checkpoints: number[] = [];
  /** The filters that have kept or left out a record since the last checkpoint. */
  readonly opened: { noteCheckpoint(checkpoint: number): void }[] = [];
  /** The records that were evaluated before the current one, and how many of them weren't validated. */
  examined = 0;
  unvalidated = 0;
  /** The offset of the last checkpoint, and the last of the job's `boundaries` that the pass has reached. */
  lastOffset: number;
  lastBoundary = -1;
  private storedBytes = 0;
  private cachedBytes = 0;
  private boundariesReached = 0;

  constructor(job: PassJob, cursor: FrameCursor) {
    const { records } = job;
    this.job = job;
    this.cursor = cursor;
    this.fetched = new DataView(records.buffer, records.byteOffset, records.length);
    this.lastOffset = job.from - 1;
  }

  get isFull(): boolean {
    return this.cachedBytes >= this.job.cachedBytesMax;
  }

  /**
   * Counts output bytes of the filters whose results are cached. Returns false only at twice their limit, because the
   * record that reaches the limit may match many filters.
   */
  countCachedBytes(bytes: number): boolean {
    this.cachedBytes += bytes;
    return this.cachedBytes <= 2 * this.job.cachedBytesMax;
  }

  /** Sets a checkpoint where the cursor is. */
  checkpoint(): void {
    this.checkpointBoundaries(this.cursor.reachedOffset);
    this.checkpointAt(this.cursor.reachedOffset);
  }

  get hasBoundariesLeft(): boolean {
    return this.boundariesReached < (this.job.boundaries?.length ?? 0);
  }

  /** Sets the checkpoints of the boundaries up to this offset. Call it before a record there is evaluated. */
  checkpointBoundaries(offset: number): void {
    const { boundaries } = this.job;
    while (this.hasBoundariesLeft && boundaries![this.boundariesReached]! <= offset) {
      this.lastBoundary = boundaries![this.boundariesReached++]!;
      this.checkpointAt(this.lastBoundary - 1);
    }
  }

  private checkpointAt(lastOffset: number): void {
    const { checkpoints, opened } = this;
    if (lastOffset <= this.lastOffset) return;
    this.writeCheckpoint(checkpoints, lastOffset, this.examined);
    this.lastOffset = lastOffset;
    this.storedBytes = checkpoints[checkpoints.length - CHECKPOINT_CELLS + CHECKPOINT_STORED_BYTES]!;
    while (opened.length > 0) opened.pop()!.noteCheckpoint(checkpoints.length - CHECKPOINT_CELLS);
  }

  /** Adds the cells of the checkpoint that begins at `checkpoints[checkpoint]`. */
  copyCheckpoint(cells: number[], checkpoint: number): void {
    for (let cell = checkpoint; cell < checkpoint + CHECKPOINT_CELLS; cell += 1) cells.push(this.checkpoints[cell]!);
  }

  /**
   * Adds the cells of a checkpoint at `lastOffset`, which is that of the last checkpoint or lies in the cursor's batch.
   */
  writeCheckpoint(cells: number[], lastOffset: number, examined: number): void {
    const { checkpoints, fetched } = this;
    if (lastOffset === this.lastOffset) return this.copyCheckpoint(cells, checkpoints.length - CHECKPOINT_CELLS);
    const at = this.cursor.framePosition;
    // Count only the evaluated part of a batch. Otherwise one that takes several fetches would count several times.
    const storedBytes = this.storedBytes + storedBytesOf(fetched, at, this.lastOffset + 1, lastOffset);
    cells.push(lastOffset, at, leaderEpochOf(fetched, at), timestampOf(fetched, at));
    cells.push(examined, this.unvalidated, storedBytes);
  }
}
