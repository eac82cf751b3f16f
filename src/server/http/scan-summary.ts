/**
 * Sums up the pages of one `POST /v1/scan`, for the request log and for the metrics behind the alerts on readers
 * without a group (docs/operating/monitoring.md). Such readers aren't in the catalog, so nothing else monitors them.
 *
 * Invariant: it holds names and counts, and nothing of a record or a filter.
 */
import { isStuckStop, type StopName } from '../../core/stop-names.js';
import type { Metrics } from '../metrics/metrics.js';
import type { ScanObserver, SliceOutput } from '../run/scan-observer.js';
import type { PageOut, SparseSlice } from '../run/sink.js';
import type { PageFault } from '../../api/page.js';
import type { ScanRequest } from '../../api/scan-request.js';

/** The fields that a scan adds to its request's log line. */
interface LoggedScan {
  readonly stream: string;
  readonly topic: string;
  readonly partition: number;
  examined?: number;
  delivered?: number;
  left_out?: Record<string, number>;
  refused_filters?: number;
  /** Why the last page stopped, unless an earlier page stopped because its reader was stuck. */
  stop?: StopName;
  /** Without the detail, which may quote the record. */
  fault?: Omit<PageFault, 'detail' | 'cause'>;
}

export class ScanSummary implements ScanObserver {
  readonly logged: LoggedScan;
  /** Set once the scan is planned. */
  deadlineAtMs = Infinity;
  readonly #metrics: Metrics;
  readonly #shard: string;
  /** By filter index: true if the filter is a group's. Groups have their own alerts, so these metrics skip them. */
  readonly #isOfGroup: readonly boolean[];

  /** Keeps no reference to the request's body. */
  constructor({ source, partition_id, filters }: ScanRequest, metrics: Metrics, shard: string) {
    this.logged = { stream: source.stream, topic: source.topic, partition: Number(partition_id) };
    this.#metrics = metrics;
    this.#shard = shard;
    this.#isOfGroup = filters.map(({ group }) => group !== undefined);
  }

  /**
   * True if a reply that ends now has used up the scan's deadline. The time decides, because such a scan can end in
   * many ways: with the stop `deadline`, with a retryable status, or with a caller that has given up.
   */
  isLateAt(nowMs: number): boolean {
    return nowMs >= this.deadlineAtMs;
  }

  /** Counts the scan as late, unless only groups read it. */
  countLate(): void {
    if (this.#isOfGroup.includes(false)) this.#metrics.recordLateScan(this.#shard);
  }

  beforeSliceSent({ sparse }: SliceOutput): void {
    if (sparse !== undefined) this.#noteSparse(sparse);
  }

  beforePageSent(page: PageOut): void {
    this.#note(page);
  }

  /** In a sparse reply, all the filters that ended without a page are counted together as one page. */
  #noteSparse({ refused = [], others }: SparseSlice): void {
    if (refused.length > 0) {
      this.logged.refused_filters = refused.length;
      this.#metrics.recordRefusedFilters(this.#shard, refused.length);
    }
    if (others === undefined) return;
    const delivered = others.matches.reduce((sum, { matched }) => sum + matched, 0);
    this.#note({ filter: others.anyFilter, stop: 'end_of_visible', delivered, counts: others.counts });
  }

  #note({ filter, stop, fault, delivered, counts: { examined, leftOut = {} } }: Omit<PageOut, 'bytes'>): void {
    const { logged } = this;
    if (!this.#isOfGroup[filter]) this.#metrics.recordScanPage(this.#shard, stop, leftOut);
    logged.examined = (logged.examined ?? 0) + examined;
    logged.delivered = (logged.delivered ?? 0) + delivered;
    for (const [reason, count] of Object.entries(leftOut)) {
      logged.left_out ??= {};
      logged.left_out[reason] = (logged.left_out[reason] ?? 0) + count;
    }
    if (logged.stop !== undefined && isStuckStop(logged.stop)) return;
    logged.stop = stop;
    if (fault === undefined) return;
    const { detail: _detail, cause: _cause, ...location } = fault;
    logged.fault = location;
  }
}
