/**
 * The interface that receives a scan's results. They are plain objects, except that a scan can ask its workers to
 * encode the pages as bytes.
 *
 * A streamed scan calls `begin`, then sends pages and `progress` in any order, then exactly one of `end` and `error`. A
 * single-page reply sends only its page. Before the first call, a scan reports an error by throwing. A sink may omit
 * the optional methods that it doesn't need.
 */
import type { Bounds } from '../../core/bounds.js';
import type { Problem } from '../../core/error-codes.js';
import type { StopName } from '../../core/stop-names.js';
import type { PlainPage } from '../../engine/scan/pages/plain-page.js';
import type { Budgets } from '../../engine/scan/plan/spec.js';
import type { SparseSlice } from '../../engine/scan/sparse-slice.js';
import type { FilterPolicy, FilterProgress, PageOut } from '../../engine/scan/task.js';
import type { LeftOutFrame, OtherFilters } from '../../api/reply-frames.js';

export type { FilterProgress, PageOut, SparseSlice };

export interface ScanBegin {
  readonly requestId: string;
  readonly budgets: Budgets;
  /** A filter has `bounds` only if the scan's spec sets `boundsOf`. */
  readonly filters: readonly (FilterPolicy & { readonly bounds?: Bounds | undefined })[];
}

/** How far a scan has got. `filters` changes with the next slice, so copy what you keep. */
export interface ScanStatus {
  readonly recordsScanned: number;
  readonly bytesScanned: number;
  readonly filters: readonly FilterProgress[];
}

/** A filter that has stopped. */
export interface FilterEnd extends FilterProgress {
  readonly stop: StopName;
}

export interface ScanEnd {
  readonly filters: readonly FilterEnd[];
  /** Like `refused`, only set in a sparse scan, whose reply sums up the filters that have nothing unusual to report. */
  readonly others?: OtherFilters;
  readonly refused?: readonly { readonly id: string; readonly problem: Problem }[];
}

/** The end of a failed scan, for example one that met corrupt data or lost its worker. */
export interface ScanFailure {
  readonly problem: Problem;
  /** As of the last successful slice. Each filter can go on from there. */
  readonly filters: readonly FilterProgress[];
}

interface ScanEvents {
  begin?(begin: ScanBegin): void;
  progress?(status: ScanStatus): void;
  /** Only in a sparse scan. */
  leftOut?(records: LeftOutFrame['records']): void;
  end?(end: ScanEnd): void;
  error?(failure: ScanFailure): void;
  /** False while the receiver's buffer is full (backpressure). `progress` isn't called meanwhile. */
  readonly isDrained?: boolean;
  /**
   * Resolves as soon as the receiver is ready for more, or has disconnected. It is awaited between slices, so a slow
   * receiver pauses only its own scan and occupies no worker.
   */
  drained?(): Promise<void>;
  /** The bytes that the receiver has yet to read. */
  readonly unsentBytes?: number;
  /** Calls `done` once the whole reply has been sent, or never will be. Only with it do pages count as memory in use. */
  whenSent?(done: () => void): void;
}

/** For a scan with the encoding `plain`. */
export interface PlainSink extends ScanEvents {
  page(page: PlainPage): void;
}

/** For a scan whose workers write its pages as JSON or MessagePack, so that the main thread copies nothing. */
export interface EncodedSink extends ScanEvents {
  /** One page: a frame, or the whole body of a single-page reply. */
  encodedPage(bytes: Uint8Array): void;
  /**
   * Like `encodedPage`, for a page in shared memory. Call `giveBack` once nothing reads `bytes` any more, because another
   * scan then overwrites them. A sink without this method gets only pages that it may keep.
   */
  borrowPage?(bytes: Uint8Array, giveBack: () => void): void;
}

export type ScanSink = PlainSink | EncodedSink;
