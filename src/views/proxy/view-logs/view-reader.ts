/** One connection's reading of one view: its filter, as last looked up, and its position in each partition. */
import type { StoredView } from '../../../server/catalog/views/view.js';
import type { KafkaTopics } from '../../../server/catalog/views/views.js';
import type { Compression } from '../../tasks/fetch/fetch-task.js';
import type { PlannedFilter } from '../passes/planned-filters.js';
import type { ResultMemory } from '../passes/result-memory.js';
import type { BrokerLogs } from './broker-logs.js';
import type { FetchPosition, PositionOwner } from './fetch-position.js';
import type { FetchCache } from './fetch-cache.js';
import { FETCHED_RANGES_AHEAD, READER_SHARE_MAX } from './limits.js';

export class ViewReader implements PositionOwner {
  readonly viewName: string;
  readonly compression: Compression;
  readonly memory: ResultMemory;
  /** What fetches for this reader from its broker: [read_uncommitted, read_committed]. */
  readonly #sources: readonly [BrokerLogs, BrokerLogs];
  /** By partition. */
  readonly #positions = new Map<number, FetchPosition>();
  #filter: PlannedFilter | undefined;
  /** Its view as it was when the filter was last looked up. The catalog makes a new object for any change of it. */
  #view: StoredView | undefined;
  /** The latest snapshot of the catalog that is known to contain `#view`. */
  #catalog: KafkaTopics | undefined;
  #waitingBytes = 0;

  constructor(
    viewName: string,
    compression: Compression,
    memory: ResultMemory,
    sources: readonly [BrokerLogs, BrokerLogs],
  ) {
    this.viewName = viewName;
    this.compression = compression;
    this.memory = memory;
    this.#sources = sources;
  }

  get filter(): PlannedFilter | undefined {
    return this.#filter;
  }

  get isFull(): boolean {
    return this.#waitingBytes >= this.memory.bytesMax * READER_SHARE_MAX;
  }

  sourceOf({ isolation }: FetchCache): BrokerLogs {
    return this.#sources[isolation === 'committed' ? 1 : 0];
  }

  positionIn(partition: number): FetchPosition | undefined {
    return this.#positions.get(partition);
  }

  /** The caller must call `leave` on the position that this one replaces. */
  setPosition(partition: number, position: FetchPosition): void {
    this.#positions.set(partition, position);
  }

  /** True if its filter may have changed since it was looked up. */
  isOlderThan(catalog: KafkaTopics | undefined, view: StoredView): boolean {
    if (catalog !== this.#catalog && catalog?.viewNamed(view.name) === this.#view) this.#catalog = catalog;
    return catalog !== this.#catalog;
  }

  /** Takes the filter that the catalog has just confirmed. It is at least as new as `view`. */
  confirm(filter: PlannedFilter, view: StoredView | undefined, nowMs: number): void {
    if (view !== this.#view) this.#catalog = undefined;
    this.#view = view;
    if (filter === this.#filter) return;
    this.#filter = filter;
    for (const position of this.#positions.values()) position.followFilter(nowMs);
  }

  noteWaiting(bytes: number): void {
    this.#waitingBytes += bytes;
  }

  bytesAhead(nowMs: number): number {
    let bytes = 0;
    for (const position of this.#positions.values()) {
      const { state, pendingFrom } = position;
      if (state.is !== 'reading' || pendingFrom === undefined || !position.isActive(nowMs)) continue;
      let fetchedRange = state.cache.fetchedRangeAt(pendingFrom);
      for (
        let count = 0;
        fetchedRange !== undefined && count < FETCHED_RANGES_AHEAD;
        count++, fetchedRange = state.cache.fetchedRangeAt(fetchedRange.next)
      )
        bytes += fetchedRange.batches.bytes.length;
    }
    return bytes;
  }

  leave(): void {
    for (const position of this.#positions.values()) position.leave();
    this.#positions.clear();
  }
}
