/**
 * An LRU cache, bounded both by the number of entries and by their total weight.
 */

interface Entry<T> {
  readonly value: T;
  readonly weight: number;
}

export class RecentlyUsed<T> {
  private readonly entries = new Map<string, Entry<T>>();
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
    // A map keeps insertion order: taking out and putting back makes this the last to go.
    this.entries.delete(key);
    this.entries.set(key, entry);
    return entry.value;
  }

  set(key: string, value: T, weight: number): void {
    this.weight += weight - (this.entries.get(key)?.weight ?? 0);
    this.entries.delete(key);
    this.entries.set(key, { value, weight });
    this.trim(this.weightMax);
  }

  /** Drops the oldest entries until the rest weighs at most `weightMax`, or only the newest is left. */
  trim(weightMax: number): void {
    while (this.entries.size > this.countMax || (this.weight > weightMax && this.entries.size > 1)) {
      const [oldest, entry] = this.entries.entries().next().value!;
      this.entries.delete(oldest);
      this.weight -= entry.weight;
    }
  }

  delete(key: string): void {
    this.weight -= this.entries.get(key)?.weight ?? 0;
    this.entries.delete(key);
  }

  keys(): string[] {
    return [...this.entries.keys()];
  }

  get totalWeight(): number {
    return this.weight;
  }

  get size(): number {
    return this.entries.size;
  }
}
