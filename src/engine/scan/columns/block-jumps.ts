/**
 * Moves the cursor from candidate to candidate in one block.
 *
 * A jump leaves the cursor exactly as if it had read the rows in between. It lands on the last of them and reads that one
 * for real, which checks the block and gives the record's stamp. If no stamp is needed, it lands on the candidate behind
 * them instead, and doesn't unpack a batch without candidates.
 */
import { type BlockRows, firstRow } from './block.js';
import { ANY_FILTER, nextRow, rowsInARow, type RowSet } from './block-pruner.js';
import { CANDIDATES_NEAR_BYTES, CANDIDATES_READ_BYTES_MAX } from './limits.js';
import { MARK_RULED_OUT } from '../../../core/record/record-marks.js';
import { startMark } from '../../source/cursor-place.js';
import { CURSOR_FRAME } from '../../source/cursor-status.js';
import type { FrameCursor } from '../../source/frame-cursor.js';
import type { PrunedBlock } from './worker-columns.js';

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
    this.visibleEnd = firstRow(count, (row) => offsets[row]! > cursor.options.lastOffset);
    const { nextPosition, reachedOffset } = cursor;
    this.row = firstRow(
      count,
      (row) => positions[row]! >= nextPosition && offsets[row]! > reachedOffset && offsets[row]! >= cursor.shownFrom,
    );
  }

  get isOver(): boolean {
    return this.row >= this.visibleEnd;
  }

  /** The only filter that may not reject the row that was read last, or ANY_FILTER. */
  get filterOfLast(): number {
    // A frame that was read ahead with the prefilter may lack its bytes. Only the program knows what to do with it.
    return this.cursor.frame.marks & MARK_RULED_OUT ? ANY_FILTER : (this.filters[this.row - 1] ?? ANY_FILTER);
  }

  /** Returns the end of the rows from `row` on that every filter rejects, and reads ahead only for what follows them. */
  rejectedEnd(needsStamp: boolean): number {
    const { row, visibleEnd, cursor } = this;
    const end = this.mayJump() ? Math.min(nextRow(this.candidates, row, visibleEnd), visibleEnd) : row;
    cursor.rows.most = Math.max(1, rowsInARow(this.candidates, end));
    const landing = this.landsOnCandidate(end, needsStamp) ? end : Math.max(row, end - 1);
    const position = this.rows.positions[landing]!;
    if (position + LINE_END_BYTES >= this.readEnd) this.readEnd = this.clusterEnd(landing);
    cursor.readAheadBytes = this.readEnd - position;
    return end;
  }

  /** True if a jump past the rows before `end` should read the row `end` instead of the last of them. */
  landsOnCandidate(end: number, needsStamp: boolean): boolean {
    return !needsStamp && !this.cursor.unpacks && end < this.visibleEnd && rowsInARow(this.candidates, end) > 0;
  }

  /** Returns the end of the rows from `row` on that are below `offset`. */
  endBelow(offset: number): number {
    this.cursor.readAheadBytes = CANDIDATES_NEAR_BYTES;
    if (!this.mayJump()) return this.row;
    return firstRow(this.visibleEnd, (row) => this.rows.offsets[row]! >= offset);
  }

  /** Moves past the rows before `end`. Returns false, and leaves the cursor in its place, if the block is wrong. */
  jumpTo(end: number, needsStamp: boolean): boolean {
    const { cursor, rows, from } = this;
    const last = end - 1;
    cursor.saveNext(from);
    const staysPacked =
      cursor.unpacks &&
      !needsStamp &&
      rows.positions[nextRow(this.candidates, end, rows.count)] !== rows.positions[last];
    if (staysPacked ? this.passPacked(last) : this.landOn(last)) return true;
    cursor.seek(from);
    return false;
  }

  /** Moves past the record that the cursor has just read. Returns false if the block has another in its place. */
  fitsFrame(): boolean {
    const { frame } = this.cursor;
    const { count, offsets, frameStarts, frameEnds } = this.rows;
    const row = this.row++;
    return (
      row >= count ||
      (frame.offset === offsets[row] && frame.frameEnd - frame.frameStart === frameEnds[row]! - frameStarts[row]!)
    );
  }

  /** A batch that the block doesn't know is read. It should have no visible record; `fitsFrame` notices if it has. */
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
      cursor.rows.most = left + rowsInARow(this.candidates, row + 1);
      const ahead = Math.min(cursor.rowsAhead, left);
      if (ahead > 0) cursor.takeRows(ahead);
      else if (cursor.next() !== CURSOR_FRAME) return false;
      left -= Math.max(ahead, 1);
    }
    this.row = row;
    return this.fitsFrame();
  }

  /** Places the cursor after `row`, and looks only at the header of its batch. */
  private passPacked(row: number): boolean {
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
