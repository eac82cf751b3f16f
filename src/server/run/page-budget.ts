/**
 * Counts the pages of one scan against the service's memory for pages (docs/contract/scan-protocol.md §4).
 *
 * A slice runs only while the scan has reserved all that its pages can take. Afterwards the scan keeps only what its
 * client hasn't read yet, until the reply has been sent. So scans with few matches pass the memory on after each slice.
 *
 * Invariant: a scan with large open pages keeps its reservation. It can free those pages only by going on, so such scans
 * would otherwise use up the memory and then wait for each other.
 */
import type { FairSemaphore, Permit } from '../admission/fair-semaphore.js';
import type { Clock } from '../../core/clock.js';
import { refuse } from '../../core/error-codes.js';
import { OVERHEAD_PER_RECORD, UNCOUNTED_PAGES_BYTES_MAX } from '../../core/limits/page-limits.js';
import type { OpenPageState } from '../../engine/scan/task.js';
import { acquire } from './acquire.js';
import type { RunMetrics } from './run-metrics.js';

const NO_MEMORY =
  "The scan waited too long for the memory of its reply, which other scans' unread pages are using. Try again later, " +
  'read replies sooner, or ask for offsets instead of records. The service limits that memory with memory.max.';

interface PageBudgetDeps {
  readonly pageBytes: FairSemaphore;
  readonly clock: Clock;
  readonly metrics: Pick<RunMetrics, 'recordRefusal'>;
}

interface BudgetedScan {
  readonly shard: string;
  readonly deadlineAtMs: number;
  /** The most memory that the scan's pages take after a slice. */
  readonly bytesMax: number;
  /** Aborts when the scan must close its pages. */
  readonly stop: AbortSignal;
}

export class PageBudget {
  readonly #deps: PageBudgetDeps;
  readonly #scan: BudgetedScan;
  readonly #units: number;
  #permit: Permit | undefined;
  /** True while `#permit` covers a slice, and not just unsent pages. */
  #isReserved = false;
  #isReleased = false;

  constructor(deps: PageBudgetDeps, scan: BudgetedScan) {
    this.#deps = deps;
    this.#scan = scan;
    // A larger reservation wouldn't fit the reserve, so the scan would wait for the stalled readers of other shards.
    this.#units = Math.min(scan.bytesMax, deps.pageBytes.reserve);
  }

  /**
   * Waits for the memory of the next slice, until the scan is stopped or late. A slice then only closes the pages, and
   * needs no reservation. Throws `capacity_exhausted` if the scan is late and `isFirst`, so that nothing has been sent.
   */
  async reserve(isFirst: boolean): Promise<void> {
    if (this.#isReserved) return;
    const { pageBytes, clock, metrics } = this.#deps;
    const { shard, deadlineAtMs, stop } = this.#scan;
    this.#drop();
    const entry = await acquire(pageBytes, { shard, units: this.#units, deadlineAtMs }, clock, stop);
    if (entry === null) return;
    if ('permit' in entry) {
      this.#permit = entry.permit;
      this.#isReserved = true;
      if (this.#isReleased) this.#drop();
    } else if (isFirst) {
      metrics.recordRefusal('memory');
      refuse('capacity_exhausted', NO_MEMORY, { retry_after_s: entry.refusal.retryAfterS });
    }
  }

  /**
   * Call it right before the slice. Returns false if the scan must `reserve` again, because other scans have exceeded
   * their reservations meanwhile. One record that is larger than a page does that.
   */
  confirm(): boolean {
    if (!this.#isReserved || !this.#deps.pageBytes.isOverdrawn(this.#scan.shard)) return true;
    this.#drop();
    return false;
  }

  /** Call it after each slice and at the scan's end, with the bytes that the client has yet to read. */
  count(openPages: readonly OpenPageState[], unsentBytes: number): void {
    if (this.#isReleased) return;
    const { pageBytes, clock } = this.#deps;
    let openBytes = 0;
    for (const { bytesUsed, recordCount } of openPages) openBytes += bytesUsed + recordCount * OVERHEAD_PER_RECORD;
    this.#isReserved &&= openBytes > UNCOUNTED_PAGES_BYTES_MAX;
    const units = Math.max(openBytes + unsentBytes, this.#isReserved ? this.#units : 0);
    this.#permit ??= pageBytes.overdraw(this.#scan.shard, clock.nowMs());
    this.#permit.resize(units, clock.nowMs());
  }

  /** Call it when the reply has been sent, or its connection has closed. A second call does nothing. */
  release(): void {
    this.#isReleased = true;
    this.#drop();
  }

  #drop(): void {
    this.#permit?.release(this.#deps.clock.nowMs());
    this.#permit = undefined;
    this.#isReserved = false;
  }
}
