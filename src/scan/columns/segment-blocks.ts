/**
 * Follows the cursor through the blocks of one segment, for one slice. Where a block exists, it hands out a
 * `BlockJumps`. Where none does, it reports that, and makes the block on the way if that is nearly free.
 */
import type { ColumnReport } from './exchange.js';
import type { FilterColumns } from './filter-columns.js';
import { BlockRecorder } from './recorder.js';
import { BY_PRODUCT_VALUES_MAX } from './limits.js';
import { startMark, type CursorMark } from '../../source/cursor-place.js';
import type { FrameCursor } from '../../source/frame-cursor.js';
import { BlockJumps } from './block-jumps.js';
import type { ByProduct, KeyedSegment, WorkerColumns } from './worker-columns.js';

/** What a slice needs to use columns. */
export class SliceColumns {
  readonly worker: WorkerColumns;
  readonly filters: FilterColumns;
  readonly report: ColumnReport = { used: [], wanted: [], made: [], stale: [], recordsSkipped: 0, bytesSkipped: 0 };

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
  /** Set while the cursor is in a block that this scan is making. */
  byProduct: ByProduct | null = null;
  /** `follow` and `met` have nothing to do while the cursor is before this position. */
  idleUntil = 0;
  readonly report: ColumnReport;
  private readonly columns: SliceColumns;
  private readonly segment: KeyedSegment;
  private readonly cursor: FrameCursor;
  private readonly length: number;
  private readonly isFromStart: boolean;
  /** Where the current block's span ends, or 0 before the first call of `follow`. */
  private end = 0;
  /** The cursor's place at the last call of `follow`. */
  private readonly before = startMark();

  /** `cursor` has just been opened at `mark`, in a segment of `length` bytes. */
  constructor(columns: SliceColumns, segment: KeyedSegment, cursor: FrameCursor, mark: CursorMark, length: number) {
    this.isFromStart = mark.position === 0 && mark.ordinal === 0;
    this.columns = columns;
    this.report = columns.report;
    this.segment = segment;
    this.cursor = cursor;
    this.length = length;
  }

  /** Call it whenever the cursor may have moved. Returns true if `jumps` has changed. */
  follow(): boolean {
    const { cursor } = this;
    const { jumps } = this;
    if (cursor.nextPosition >= this.end) this.enter();
    if (this.jumps?.isOver === true) this.jumps = null;
    if (this.byProduct !== null) this.byProduct.reachedOffset = cursor.reachedOffset;
    cursor.saveNext(this.before);
    // A build begins at `before`, so that should be near the next block. A batch may be far longer than this margin.
    const isIdle = this.jumps === null && this.byProduct === null && !cursor.unpacks;
    this.idleUntil = isIdle ? this.end - this.columns.worker.spanBytes / 32 : 0;
    return this.jumps !== jumps;
  }

  /** Call it for each record that the cursor reads. `isBegun` says whether the program is at that record. */
  met(isBegun: boolean): void {
    const { cursor, byProduct } = this;
    if (this.jumps?.fitsFrame() === false) this.distrust();
    if (byProduct === null || cursor.frame.offset <= byProduct.recorder.lastOffset || cursor.framePosition >= this.end)
      return;
    if (isBegun && byProduct.recorder.add(cursor.frame, cursor.framePosition)) return;
    if (isBegun) this.columns.worker.costly.set(this.costKey, true, 1);
    this.endByProduct();
  }

  /** Call it when the cursor has skipped bytes that a crash left behind. No block may hide them. */
  endByProduct(): void {
    this.byProduct = this.columns.worker.byProduct = null;
  }

  /** Gives up on the segment's columns, because a record wasn't where they said. */
  distrust(): void {
    this.columns.worker.distrust(this.segment.segmentKey);
    this.report.stale.push(this.segment.segmentKey);
    this.jumps = null;
    this.end = Infinity;
  }

  private enter(): void {
    const { cursor, segment, report } = this;
    const { worker, filters } = this.columns;
    if (this.byProduct !== null) {
      report.made.push(worker.finish(segment, this.byProduct.index, this.byProduct.recorder));
      this.endByProduct();
    }
    const isCrossing = this.end > 0;
    this.jumps = null;
    this.end = Infinity;
    if (cursor.nextPosition >= this.length) return;
    const index = Math.floor(cursor.nextPosition / worker.spanBytes);
    const name = { segmentKey: segment.segmentKey, index };
    this.end = Math.min((index + 1) * worker.spanBytes, this.length);
    const pruned = worker.prune(name, filters);
    if (pruned !== undefined) {
      report.used.push(name);
      this.jumps = new BlockJumps(pruned, cursor);
    } else if (isCrossing || this.isFromStart) {
      const plan = filters.plan()!;
      report.wanted.push({
        ...name,
        segment: segment.segment,
        columnsKey: plan.columnsKey,
        leadIn: { ...this.before },
      });
      const hasMissedNone = !isCrossing || cursor.framePosition < index * worker.spanBytes;
      if (!plan.isByProduct || !hasMissedNone || cursor.skippedBytes > 0 || this.hidesNext) return;
      if (worker.costly.get(this.costKey)) return;
      const recorder = new BlockRecorder(plan, filters.places, BY_PRODUCT_VALUES_MAX);
      this.byProduct = worker.byProduct = { ...name, filters, recorder, reachedOffset: cursor.reachedOffset };
    } else if (worker.byProduct !== null && this.continues(worker.byProduct, index)) {
      this.byProduct = worker.byProduct;
    }
  }

  private get costKey(): string {
    return this.segment.segmentKey + this.columns.filters.key;
  }

  /** True if the cursor may leave out the next record, because no filter wants it. */
  private get hidesNext(): boolean {
    const { shownFrom, reachedOffset, options } = this.cursor;
    return shownFrom > Math.max(reachedOffset + 1, options.firstOffset ?? 0);
  }

  /** True if this slice begins where an earlier one left the block unfinished, with no record in between. */
  private continues({ segmentKey, index, filters, reachedOffset }: ByProduct, current: number): boolean {
    const { cursor } = this;
    const isSame = segmentKey === this.segment.segmentKey && index === current && filters === this.columns.filters;
    return isSame && reachedOffset >= 0 && cursor.reachedOffset === reachedOffset && !this.hidesNext;
  }
}
