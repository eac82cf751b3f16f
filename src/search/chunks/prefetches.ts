/**
 * Tracks the fetches that a search starts early, before the scan of a window (an offset range) needs their records.
 *
 * Only a fetch's response tells at which offset the next fetch should start. So further prefetches of the same
 * partition start at estimated offsets, a little early. The window skips any overlap, and fetches any gap itself.
 *
 * Invariant: a prefetch that fails or lacks the wanted offset is just dropped. The window then fetches as usual.
 */
import type { LogChunk } from '../../engine/source/log-chunk.js';
import type { Prefetch } from '../../connectors/remote/remote-log.js';

export interface PrefetchedRange {
  readonly from: number;
  /** The offset that the fetch is expected to reach. */
  readonly to: number;
  readonly bytes: number;
  /** Resolves to undefined if the fetch couldn't be started. It never rejects. */
  readonly prefetch: Promise<Prefetch | undefined>;
}

interface TimedChunk {
  readonly chunk: LogChunk;
  readonly tookMs: number;
}

export class Prefetches {
  /** The bytes requested by all ranges. A range counts until `settle` or `clear` drops it. */
  bytes = 0;
  /** By partition (`Cursor.key`), in ascending order of offsets. */
  readonly #ranges = new Map<string, PrefetchedRange[]>();
  readonly #taken = new WeakSet<PrefetchedRange>();
  readonly #arrived = new WeakSet<PrefetchedRange>();

  of(partition: string): readonly PrefetchedRange[] {
    return this.#ranges.get(partition) ?? [];
  }

  add(partition: string, range: PrefetchedRange): void {
    this.#ranges.set(partition, [...this.of(partition), range]);
    this.bytes += range.bytes;
    void range.prefetch.then((begun) => begun?.tookMs).then(() => this.#arrived.add(range));
  }

  /** True if the fetch of the partition's first range is over. */
  hasArrived(partition: string): boolean {
    const [first] = this.of(partition);
    return first !== undefined && this.#arrived.has(first);
  }

  /** Returns the chunk that has `offset`, if one was prefetched. */
  async take(partition: string, offset: number, signal: AbortSignal): Promise<TimedChunk | undefined> {
    for (const range of this.of(partition)) {
      if (range.from > offset || this.#taken.has(range)) continue;
      this.#taken.add(range);
      const prefetch = await range.prefetch;
      const chunk = await prefetch?.take(signal);
      if (chunk !== undefined && offset < chunk.nextOffset) return { chunk, tookMs: await prefetch!.tookMs };
    }
    return undefined;
  }

  /** Call it when a window is done. Drops the ranges that `take` has used or, with `areAllDone`, all ranges. */
  settle(partition: string, areAllDone: boolean): void {
    const left: PrefetchedRange[] = [];
    for (const range of this.of(partition)) {
      if (areAllDone || this.#taken.has(range)) this.bytes -= range.bytes;
      else left.push(range);
    }
    if (left.length > 0) this.#ranges.set(partition, left);
    else this.#ranges.delete(partition);
  }

  clear(): void {
    this.#ranges.clear();
    this.bytes = 0;
  }
}
