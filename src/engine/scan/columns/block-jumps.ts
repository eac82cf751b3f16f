/**
 * Skips the records that the column cache has ruled out, and stops at a block's candidates (`block-pruner.ts`).
 *
 * A jump leaves the cursor exactly as if it had read the skipped rows. It really reads the last of them, which verifies
 * the block and gives that record's stamp. If no stamp is needed, it goes straight to the next candidate, and
 * doesn't decompress a batch without candidates.
 */
import { type BlockRows } from './block.js';
import { ANY_FILTER, nextRow, countAdjacentRows, type RowSet } from './block-pruner.js';
import { CANDIDATES_NEAR_BYTES, CANDIDATES_READ_BYTES_MAX } from './limits.js';
import { MARK_RULED_OUT } from '../../../core/record/record-marks.js';
import { startMark } from '../../source/cursor-place.js';
import { CURSOR_FRAME } from '../../source/cursor-status.js';
import type { FrameCursor } from '../../source/frame-cursor.js';
import type { PrunedBlock } from './worker-columns.js';
import { findFirstIndex } from '../../../core/binary-search.js';

/** The bytes after a frame that a reader may need to see: the end of a line. */
const LINE_END_BYTES = 2;

export class BlockJumps {
  readonly rows: BlockRows;
  /** The row that the cursor reads next. */
  row = 0;
  private readonly candidates: RowSet;
  private readonly filters: Int16Array;
  private readonly cursor: FrameCursor;
  /** The first row above the scan's last visible offset. */
  private readonly visibleEnd: number;
  /** Where the current cluster of near candidates ends in the segment. */
  private readEnd = 0;
  private readonly from = startMark();
  private readonly to = startMark();

  constructor({ rows, candidates, filters }: PrunedBlock, cursor: FrameCursor) {
    const { count, positions, offsets } = rows;
    this.rows = rows;
    this.candidates = candidates;
    this.filters = filters;
    this.cursor = cursor;
    this.visibleEnd = findFirstIndex(count, (row) => offsets[row]! > cursor.options.lastOffset);
    const { nextPosition, reachedOffset } = cursor;
    this.row = findFirstIndex(
      count,
      (row) =>
        positions[row]! >= nextPosition && offsets[row]! > reachedOffset && offsets[row]! >= cursor.firstReturnedOffset,
    );
  }

  get isOver(): boolean {
    return this.row >= this.visibleEnd;
  }

  /** The only filter that may select the row that was read last, or ANY_FILTER if all must be evaluated. */
  get filterOfLast(): number {
    // A frame that the prefilter ruled out may lack its bytes. Only the full filter program handles that case.
    return this.cursor.frame.marks & MARK_RULED_OUT ? ANY_FILTER : (this.filters[this.row - 1] ?? ANY_FILTER);
  }

  /** Returns the end of the run of rejected rows that starts at `row`, and limits read-ahead to the next candidates. */
  rejectedEnd(needsStamp: boolean): number {
    const { row, visibleEnd, cursor } = this;
    const end = this.mayJump() ? Math.min(nextRow(this.candidates, row, visibleEnd), visibleEnd) : row;
    cursor.rows.most = Math.max(1, countAdjacentRows(this.candidates, end));
    const landing = this.landsOnCandidate(end, needsStamp) ? end : Math.max(row, end - 1);
    const position = this.rows.positions[landing]!;
    if (position + LINE_END_BYTES >= this.readEnd) this.readEnd = this.clusterEnd(landing);
    cursor.readAheadBytes = this.readEnd - position;
    return end;
  }

  /** True if a jump past the rows before `end` should read the row `end` instead of the last of them. */
  landsOnCandidate(end: number, needsStamp: boolean): boolean {
    return !needsStamp && !this.cursor.unpacks && end < this.visibleEnd && countAdjacentRows(this.candidates, end) > 0;
  }

  /** Returns the end of the rows from `row` on that are below `offset`. */
  endBelow(offset: number): number {
    this.cursor.readAheadBytes = CANDIDATES_NEAR_BYTES;
    if (!this.mayJump()) return this.row;
    return findFirstIndex(this.visibleEnd, (row) => this.rows.offsets[row]! >= offset);
  }

  /** Moves past the rows before `end`. Returns false, and restores the cursor, if the block doesn't match the file. */
  jumpTo(end: number, needsStamp: boolean): boolean {
    const { cursor, rows, from } = this;
    const last = end - 1;
    cursor.saveNext(from);
    const staysPacked =
      cursor.unpacks &&
      !needsStamp &&
      rows.positions[nextRow(this.candidates, end, rows.count)] !== rows.positions[last];
    if (staysPacked ? this.skipCompressedBatch(last) : this.landOn(last)) return true;
    cursor.seek(from);
    return false;
  }

  /** Advances `row` past the record that the cursor has just read. Returns false if the row doesn't describe it. */
  fitsFrame(): boolean {
    const { frame } = this.cursor;
    const { count, offsets, frameStarts, frameEnds } = this.rows;
    const row = this.row++;
    return (
      row >= count ||
      (frame.offset === offsets[row] && frame.frameEnd - frame.frameStart === frameEnds[row]! - frameStarts[row]!)
    );
  }

  /** A batch without rows in the block is read, not skipped. It should have no visible record; `fitsFrame` checks. */
  private mayJump(): boolean {
    const { cursor, row } = this;
    const { positions } = this.rows;
    if (!cursor.maySeek()) return false;
    return (
      !cursor.unpacks ||
      cursor.nextPosition === positions[row] ||
      cursor.nextPosition === positions[Math.max(row - 1, 0)]
    );
  }

  private landOn(row: number): boolean {
    const { cursor, rows, from, to } = this;
    let left = row + 1 - this.row;
    if (left > cursor.rowsAhead && rows.positions[row] !== from.position) {
      to.position = rows.positions[row]!;
      to.ordinal = cursor.unpacks ? 1 : from.ordinal + left - 1;
      to.previousOffset = cursor.unpacks || row === 0 ? rows.offsets[row]! - 1 : rows.offsets[row - 1]!;
      cursor.seek(to);
      left = 1;
    }
    while (left > 0) {
      cursor.rows.most = left + countAdjacentRows(this.candidates, row + 1);
      const ahead = Math.min(cursor.rowsAhead, left);
      if (ahead > 0) cursor.takeRows(ahead);
      else if (cursor.next() !== CURSOR_FRAME) return false;
      left -= Math.max(ahead, 1);
    }
    this.row = row;
    return this.fitsFrame();
  }

  /** Moves the cursor past `row` without decompressing its batch; only the batch header is checked. */
  private skipCompressedBatch(row: number): boolean {
    const { cursor, rows, to } = this;
    to.position = rows.positions[row]!;
    to.ordinal = 1;
    to.previousOffset = cursor.frame.offset = rows.offsets[row]!;
    cursor.seek(to);
    this.row = row + 1;
    return cursor.startsAtOrBefore(to.previousOffset, to);
  }

  /** Returns the position after the last candidate that is worth reading together with `first`. */
  private clusterEnd(first: number): number {
    const { count, positions, frameStarts, frameEnds } = this.rows;
    for (let row = first; ;) {
      const end = positions[row]! + frameEnds[row]! - frameStarts[row]! + LINE_END_BYTES;
      row = nextRow(this.candidates, row + 1, count);
      if (row === count || positions[row]! - end > CANDIDATES_NEAR_BYTES) return end;
      if (end - positions[first]! > CANDIDATES_READ_BYTES_MAX) return end;
    }
  }
}
