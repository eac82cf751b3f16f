/**
 * The paths that filters read, such as `user.id`, as a tree stored in flat arrays. A walker (`walker.ts`) looks up each
 * key or array index of a payload here, and gets a node number. The node says which slot receives the value, and which
 * children are wanted.
 *
 * Keys are UTF-8 bytes and are compared with the payload in place. Each node has a small hash table of its keys, so
 * hundreds of children cost no more than two.
 *
 * Invariants: node 0 is the root. The paths are sorted by `comparePaths` and distinct, so the slots below a node form
 * one range, `below[node]`…`belowEnd[node]`, which can be cleared at once when a key is repeated.
 */
import { comparePaths, type Path } from '../../core/record/path.js';

/** No node, no slot. */
export const NONE = -1;

interface BuildNode {
  readonly id: number;
  slot: number;
  below: number;
  belowEnd: number;
  readonly keys: Map<string, BuildNode>;
  readonly indexes: Map<number, BuildNode>;
}

export class PathTrie {
  /** The slot of each node, or NONE if only its descendants are wanted. */
  readonly slotOf: Int32Array;
  /** First slot of the paths strictly below a node, and one past the last. */
  readonly below: Int32Array;
  readonly belowEnd: Int32Array;
  /** A node's array-element children, as a linked list in ascending order. `indexAt` is a child's array index. */
  readonly firstIndex: Int32Array;
  readonly nextIndex: Int32Array;
  readonly indexAt: Float64Array;
  /** Each node's hash table: its start in `table`, its size minus one, and the chain of children in each bucket. */
  readonly tableStart: Int32Array;
  readonly tableMask: Int32Array;
  readonly table: Int32Array;
  readonly nextInBucket: Int32Array;
  /** The location of each child's key in `keyBytes`. */
  readonly keyStart: Int32Array;
  readonly keyLength: Int32Array;
  readonly keyBytes: Uint8Array;

  /** Throws a plain `Error` if the paths are not strictly ascending, which is a programming error. */
  constructor(paths: readonly Path[]) {
    const nodes = buildTree(paths);
    const count = nodes.length;
    this.slotOf = new Int32Array(count);
    this.below = new Int32Array(count);
    this.belowEnd = new Int32Array(count);
    this.firstIndex = new Int32Array(count).fill(NONE);
    this.nextIndex = new Int32Array(count).fill(NONE);
    this.indexAt = new Float64Array(count);
    this.tableStart = new Int32Array(count);
    this.tableMask = new Int32Array(count);
    this.nextInBucket = new Int32Array(count).fill(NONE);
    this.keyStart = new Int32Array(count);
    this.keyLength = new Int32Array(count);

    const encoder = new TextEncoder();
    const keyBytes: number[] = [];
    let tableSize = 0;
    for (const node of nodes) {
      this.slotOf[node.id] = node.slot;
      this.below[node.id] = node.below;
      this.belowEnd[node.id] = node.belowEnd;
      let size = 1;
      while (size < node.keys.size * 2) size *= 2;
      this.tableStart[node.id] = tableSize;
      this.tableMask[node.id] = size - 1;
      tableSize += size;
      for (const [key, child] of node.keys) {
        const bytes = encoder.encode(key);
        this.keyStart[child.id] = keyBytes.length;
        this.keyLength[child.id] = bytes.length;
        keyBytes.push(...bytes);
      }
      let before = NONE;
      for (const [index, child] of [...node.indexes].toSorted(([a], [b]) => a - b)) {
        this.indexAt[child.id] = index;
        if (before === NONE) this.firstIndex[node.id] = child.id;
        else this.nextIndex[before] = child.id;
        before = child.id;
      }
    }
    this.keyBytes = Uint8Array.from(keyBytes);
    this.table = new Int32Array(tableSize).fill(NONE);
    for (const node of nodes) {
      for (const child of node.keys.values()) {
        const start = this.keyStart[child.id]!;
        const bucket = this.bucketOf(node.id, this.keyBytes, start, start + this.keyLength[child.id]!);
        this.nextInBucket[child.id] = this.table[bucket]!;
        this.table[bucket] = child.id;
      }
    }
  }

  /** The child of `node` whose key is the bytes `start`…`end`, or NONE. */
  childByKey(node: number, bytes: Uint8Array, start: number, end: number): number {
    let child = this.table[this.bucketOf(node, bytes, start, end)]!;
    const length = end - start;
    while (child !== NONE) {
      if (this.keyLength[child] === length) {
        const keyBytes = this.keyBytes;
        const keyStart = this.keyStart[child]!;
        let at = 0;
        while (at < length && keyBytes[keyStart + at] === bytes[start + at]) at++;
        if (at === length) return child;
      }
      child = this.nextInBucket[child]!;
    }
    return NONE;
  }

  private bucketOf(node: number, bytes: Uint8Array, start: number, end: number): number {
    return this.tableStart[node]! + (hashOf(bytes, start, end) & this.tableMask[node]!);
  }
}

/** Hashes all bytes of a key, as `workers/kernel/paths.ts` does. Keys such as `a17_on` may differ only in the middle. */
function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0;
  for (let word = start; word <= end; word += 4) {
    for (let at = word; at < Math.min(word + 4, end); at++) hash ^= bytes[at]! << ((at - word) * 8);
    hash = Math.imul(hash, 0x9e3779b1);
    hash ^= hash >>> 16;
  }
  return hash;
}

function buildTree(paths: readonly Path[]): BuildNode[] {
  const nodes: BuildNode[] = [];
  const add = (slot: number): BuildNode => {
    const node = { id: nodes.length, slot: NONE, below: slot, belowEnd: slot, keys: new Map(), indexes: new Map() };
    nodes.push(node);
    return node;
  };
  const root = add(0);
  for (const [slot, path] of paths.entries()) {
    const before = paths[slot - 1];
    if (before !== undefined && comparePaths(before, path) >= 0) {
      throw new Error('wanted paths must be strictly ascending');
    }
    let node = root;
    for (const step of path) {
      node.belowEnd = slot + 1;
      const children: Map<string | number, BuildNode> = typeof step === 'number' ? node.indexes : node.keys;
      node = children.getOrInsertComputed(step, () => add(slot));
    }
    node.slot = slot;
    node.below = slot + 1;
    node.belowEnd = slot + 1;
  }
  return nodes;
}
