/**
 * Follows a slice's cursor through the blocks of the column cache for one segment (`block.ts`). Where a block exists,
 * `BlockJumps` skips the records that can't match. A missing block is reported, and built by a separate task: building
 * needs the values of all records, including those that the scan's prefilter skips.
 */
import type { Prefilter } from '../../../core/kernel.js';
import type { ColumnReport } from './exchange.js';
import type { FilterColumns } from './filter-columns.js';
import { PREFILTERED_OPEN_SHARE_MAX } from './limits.js';
import { startMark, type CursorMark } from '../../source/cursor-place.js';
import type { FrameCursor } from '../../source/frame-cursor.js';
import { ANY_FILTER } from './block-pruner.js';
import { BlockJumps } from './block-jumps.js';
import type { KeyedSegment, WorkerColumns } from './worker-columns.js';

/** What a slice needs to use columns. */
export class SliceColumns {
  readonly worker: WorkerColumns;
  readonly filters: FilterColumns;
  readonly report: ColumnReport = { used: [], wanted: [], stale: [], recordsSkipped: 0, bytesSkipped: 0 };

  constructor(worker: WorkerColumns, filters: FilterColumns) {
    this.worker = worker;
    this.filters = filters;
  }

  /** Returns undefined if the segment or the filters can't have columns. */
  keyed(...segment: Parameters<WorkerColumns['keyed']>): KeyedSegment | undefined {
    const keyed = this.worker.keyed(...segment);
    return keyed === undefined || this.filters.plan() === null ? undefined : keyed;
  }
}

export class SegmentBlocks {
  /** Set while the cursor is in a block that has the filters' columns. */
  jumps: BlockJumps | null = null;
  /** `follow` and `noteRecordRead` have nothing to do while the cursor is before this position. */
  idleUntil = 0;
  readonly report: ColumnReport;
  private readonly columns: SliceColumns;
  private readonly segment: KeyedSegment;
  private readonly cursor: FrameCursor;
  private readonly prefilter: Prefilter | null;
  private readonly length: number;
  private readonly isFromStart: boolean;
  /** Where the current block's span ends, or 0 before the first call of `follow`. */
  private end = 0;
  /** The cursor's position at the last call of `follow`. */
  private readonly before = startMark();

  /** `cursor` has just been opened at `mark`, in a segment of `length` bytes, and has its prefilter. */
  constructor(columns: SliceColumns, segment: KeyedSegment, cursor: FrameCursor, mark: CursorMark, length: number) {
    this.isFromStart = mark.position === 0 && mark.ordinal === 0;
    this.columns = columns;
    this.report = columns.report;
    this.segment = segment;
    this.cursor = cursor;
    this.prefilter = cursor.prefilter;
    this.length = length;
  }

  /** Call it whenever the cursor may have moved. Returns true if `jumps` has changed. */
  follow(): boolean {
    const { cursor } = this;
    const { jumps } = this;
    if (cursor.nextPosition >= this.end) this.enter();
    if (this.jumps?.isOver === true) this.jumps = null;
    // Jumps read only candidates, so a prefilter would find nothing to rule out.
    cursor.prefilter = this.jumps === null ? this.prefilter : null;
    cursor.endRunsAt(this.jumps === null ? this.end : 0);
    cursor.saveNext(this.before);
    // A block build starts at `before`, so keep it updated near the next block. A batch may be longer than the margin.
    const isIdle = this.jumps === null && !cursor.unpacks;
    this.idleUntil = isIdle ? this.end - this.columns.worker.spanBytes / 32 : 0;
    return this.jumps !== jumps;
  }

  /** Call it for each record that the cursor reads. Returns the only filter that may select it, or ANY_FILTER. */
  noteRecordRead(): number {
    if (this.jumps?.fitsFrame() === false) this.distrust();
    return this.jumps?.filterOfLast ?? ANY_FILTER;
  }

  /** Stops using the segment's cached columns, because a record wasn't at the position that they gave. */
  distrust(): void {
    this.columns.worker.distrust(this.segment.segmentKey);
    this.report.stale.push(this.segment.segmentKey);
    this.jumps = null;
    this.end = Infinity;
  }

  private enter(): void {
    const { cursor, segment, report } = this;
    const { worker, filters } = this.columns;
    const isCrossing = this.end > 0;
    this.jumps = null;
    this.end = Infinity;
    if (cursor.nextPosition >= this.length) return;
    const index = Math.floor(cursor.nextPosition / worker.spanBytes);
    const name = { segmentKey: segment.segmentKey, index };
    this.end = Math.min((index + 1) * worker.spanBytes, this.length);
    const pruned = worker.prune(name, filters);
    if (pruned !== undefined) {
      if (pruned.openShare > PREFILTERED_OPEN_SHARE_MAX && filters.skipsValidation && this.prefilter !== null) return;
      report.used.push(name);
      this.jumps = new BlockJumps(pruned, cursor);
    } else if (isCrossing || this.isFromStart) {
      const { columnsKey } = filters.plan()!;
      report.wanted.push({ ...name, segment: segment.segment, columnsKey, leadIn: { ...this.before } });
    }
  }
}
