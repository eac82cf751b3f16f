/**
 * The fetches that a search has begun before its windows ask for them.
 *
 * Only a reply tells where the next chunk begins. So further ranges of one partition begin at guessed offsets, a little
 * early. A window skips what two chunks both have, and fetches a gap between them itself.
 *
 * Invariant: a prefetch that fails or doesn't fit is only dropped. The window then fetches as it would without it.
 */
import type { LogChunk } from '../../engine/source/log-chunk.js';
import type { Prefetch } from '../../connectors/remote/remote-log.js';

export interface PrefetchedRange {
  readonly from: number;
  /** The offset that it is expected to reach. */
  readonly to: number;
  readonly bytes: number;
  /** Undefined if it couldn't begin. It never rejects. */
  readonly prefetch: Promise<Prefetch | undefined>;
}

interface TimedChunk {
  readonly chunk: LogChunk;
  readonly tookMs: number;
}

export class Prefetches {
  /** Of all ranges, until their windows are done. */
  bytes = 0;
  /** By the key of a cursor, ascending. */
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

  /** Call it when a window is done. It forgets the ranges that were taken, and with `areAllDone` the others too. */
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
