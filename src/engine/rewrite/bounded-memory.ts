/**
 * Limits the total size of the caches that a view's rewriter keeps between records. When the limit is reached, all
 * entries are evicted at once, and each is rebuilt when it is next needed.
 */

/**
 * The most cached items (path nodes, links between rules, and plans for schemas), at about 300 bytes each. The longest
 * lists of plain column names need 10,000. Paths with `*` and `**` can combine in far more ways, and the field names in
 * the records decide which combinations get cached.
 */
const REMEMBERED_MAX = 32_768;

export class BoundedMemory {
  private size = 0;
  private forgetters: (() => void)[] = [];

  add(size: number, forget: () => void): void {
    if (this.size + size > REMEMBERED_MAX) {
      for (const forgetOne of this.forgetters) forgetOne();
      this.forgetters = [];
      this.size = 0;
    }
    this.size += size;
    this.forgetters.push(forget);
  }

  /** Caches the value in `map` until the next eviction, and returns the value. */
  put<Key, Value>(map: Map<Key, Value>, key: Key, value: Value, size: number = 1): Value {
    this.add(size, () => map.delete(key));
    map.set(key, value);
    return value;
  }
}
