/** Bounds what a view remembers between records. When it is full, it forgets all, which is made again when needed. */

/**
 * The nodes, links and plans that it may hold, at about 300 bytes each. The widest lists of plain columns need 10,000.
 * Paths with `*` and `**` can combine in far more ways, and records choose among those.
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

  /** Puts a value into the map until it is forgotten, and returns it. */
  put<Key, Value>(map: Map<Key, Value>, key: Key, value: Value, size: number = 1): Value {
    this.add(size, () => map.delete(key));
    map.set(key, value);
    return value;
  }
}
