/**
 * An LRU cache, bounded both by the number of entries and by their total weight.
 *
 * The order is kept in a ring of entries. A map's own order would do, but V8 rebuilds a small map after every few
 * deletions, and that showed in each fetch through the proxy.
 */

class Link {
  older: Link = this;
  newer: Link = this;

  leave(): void {
    this.older.newer = this.newer;
    this.newer.older = this.older;
  }

  moveBefore(newer: Link): void {
    this.leave();
    this.older = newer.older;
    this.newer = newer;
    this.older.newer = newer.older = this;
  }
}

class Entry<T> extends Link {
  readonly key: string;
  readonly value: T;
  readonly weight: number;
  /** True if the entry was used since the last `dropUnused`. */
  isUsed = true;

  constructor(key: string, value: T, weight: number) {
    super();
    this.key = key;
    this.value = value;
    this.weight = weight;
  }
}

export class RecentlyUsed<T> {
  private readonly entries = new Map<string, Entry<T>>();
  /** Closes the ring: the newest entry comes before it, and the oldest after it. */
  private readonly end = new Link();
  private readonly countMax: number;
  private readonly weightMax: number;
  private weight = 0;

  /** Both bounds must be at least 1. The newest entry is always kept, whatever its weight. */
  constructor(countMax: number, weightMax: number) {
    this.countMax = countMax;
    this.weightMax = weightMax;
  }

  /** The value of a key, which becomes the most recently used one. */
  get(key: string): T | undefined {
    const entry = this.entries.get(key);
    if (entry === undefined) return undefined;
    entry.moveBefore(this.end);
    entry.isUsed = true;
    return entry.value;
  }

  /** Unlike `get`, this doesn't make the entry the most recently used. */
  has(key: string): boolean {
    return this.entries.has(key);
  }

  set(key: string, value: T, weight: number): void {
    this.forget(key);
    const entry = new Entry(key, value, weight);
    entry.moveBefore(this.end);
    this.entries.set(key, entry);
    this.weight += weight;
    this.trim(this.weightMax);
  }

  /** Drops the oldest entries until the rest weighs at most `weightMax`, or only the newest is left. */
  trim(weightMax: number): void {
    while (this.entries.size > this.countMax || (this.weight > weightMax && this.entries.size > 1))
      this.delete((this.end.newer as Entry<T>).key);
  }

  /** Drops the entries that nobody has used since the last call. */
  dropUnused(): void {
    for (const entry of this.entries.values()) {
      if (entry.isUsed) entry.isUsed = false;
      else this.delete(entry.key);
    }
  }

  delete(key: string): void {
    this.forget(key);
    this.entries.delete(key);
  }

  /** Oldest first. */
  keys(): string[] {
    const keys: string[] = [];
    for (let link = this.end.newer; link instanceof Entry; link = link.newer) keys.push(link.key);
    return keys;
  }

  get totalWeight(): number {
    return this.weight;
  }

  get size(): number {
    return this.entries.size;
  }

  /** Takes an entry out of the ring and the weight, but not out of the map. */
  private forget(key: string): void {
    const entry = this.entries.get(key);
    entry?.leave();
    this.weight -= entry?.weight ?? 0;
  }
}
