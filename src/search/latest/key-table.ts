/**
 * The last offset of each key of a partition: a hash table with open addressing, outside the JavaScript heap.
 *
 * Keys are compared by their bytes, so equal hashes never merge two of them. Entries lie in pages that never move:
 *
 *     offset f64 | key length u32 | key
 */
import { randomInt } from 'node:crypto';
import { type SliceKeys, TOMBSTONE } from '../../engine/scan/task.js';
import { cellIn, EMPTY, FIRST_SLOTS, hashOf, LOAD_MAX, rehashed, SLOT_CELLS } from './hash-slots.js';
import type { KeyAccount } from './memory.js';
import type { SeenKeys } from './seen-keys.js';
import { sortInSteps, STEP_NUMBERS } from './sort-in-steps.js';

const LENGTH_AT = 8;
const KEY_AT = 12;

/** An entry's address is its page's number, then so many bits for its position. A longer entry has a page to itself. */
const PAGE_BITS = 16;
const PAGE_BYTES = 1 << PAGE_BITS;

export class KeyTable {
  readonly #account: KeyAccount;
  readonly #seen: SeenKeys | undefined;
  /** A random seed, so that a producer can't choose keys that all collide. */
  readonly #seed = randomInt(2 ** 30);
  readonly #pages: DataView[] = [];
  #pageUsed = PAGE_BYTES;
  /** Each slot has a key's hash, and the address of its entry. */
  #slots: Int32Array;
  #keys = 0;
  /** The keys whose last record is no tombstone. */
  #liveKeys = 0;

  /** `seen` gets each key once. */
  constructor(account: KeyAccount, seen?: SeenKeys) {
    this.#account = account;
    this.#seen = seen;
    this.#slots = this.#newSlots(FIRST_SLOTS * SLOT_CELLS);
  }

  /** Slices must come in the order of their offsets. */
  add({ bytes, ends, offsets }: SliceKeys): void {
    for (let index = 0, start = 0; index < ends.length; start = ends[index++]!) {
      const address = this.#addressOf(bytes, start, ends[index]!);
      if (this.#offsetAt(address) !== TOMBSTONE) this.#liveKeys -= 1;
      if (offsets[index] !== TOMBSTONE) this.#liveKeys += 1;
      this.#pages[address >> PAGE_BITS]!.setFloat64(address % PAGE_BYTES, offsets[index]!, true);
    }
  }

  /**
   * Returns the offsets of the latest records that aren't tombstones, ascending. Their memory stays charged to the
   * account after `close`. Millions take a second, so it yields regularly to let other work run.
   */
  *offsets(): Generator<void, Float64Array, void> {
    this.#account.take(this.#liveKeys * Float64Array.BYTES_PER_ELEMENT);
    const offsets = new Float64Array(this.#liveKeys);
    const slots = this.#slots;
    for (let cell = 0, count = 0; cell < slots.length; cell += SLOT_CELLS) {
      const offset = slots[cell] === EMPTY ? TOMBSTONE : this.#offsetAt(slots[cell + 1]!);
      if (offset !== TOMBSTONE) offsets[count++] = offset;
      if (cell > 0 && cell % (STEP_NUMBERS * SLOT_CELLS) === 0) yield;
    }
    yield* sortInSteps(offsets);
    return offsets;
  }

  close(): void {
    this.#account.giveBack(this.#pages.reduce((sum, page) => sum + page.byteLength, this.#slots.byteLength));
  }

  #offsetAt(address: number): number {
    return this.#pages[address >> PAGE_BITS]!.getFloat64(address % PAGE_BYTES, true);
  }

  /** Finds a key's entry, or makes one. */
  #addressOf(bytes: Uint8Array, start: number, end: number): number {
    if (this.#keys * SLOT_CELLS >= this.#slots.length * LOAD_MAX) this.#grow();
    const slots = this.#slots;
    const hash = hashOf(bytes, start, end, this.#seed);
    let cell = cellIn(slots, hash);
    for (; slots[cell] !== EMPTY; cell = cellIn(slots, cell + SLOT_CELLS))
      if (slots[cell] === hash && this.#hasKey(slots[cell + 1]!, bytes, start, end)) return slots[cell + 1]!;
    const address = this.#append(bytes, start, end);
    slots[cell] = hash;
    slots[cell + 1] = address;
    this.#keys += 1;
    this.#seen?.add(bytes, start, end);
    return address;
  }

  #hasKey(address: number, bytes: Uint8Array, start: number, end: number): boolean {
    const page = this.#pages[address >> PAGE_BITS]!;
    const entry = address % PAGE_BYTES;
    if (page.getUint32(entry + LENGTH_AT, true) !== end - start) return false;
    for (let at = start; at < end; at++) if (page.getUint8(entry + KEY_AT + at - start) !== bytes[at]) return false;
    return true;
  }

  #append(bytes: Uint8Array, start: number, end: number): number {
    const size = KEY_AT + end - start;
    if (this.#pageUsed + size > PAGE_BYTES) {
      const pageBytes = Math.max(size, PAGE_BYTES);
      this.#account.take(pageBytes);
      this.#pages.push(new DataView(new ArrayBuffer(pageBytes)));
      this.#pageUsed = 0;
    }
    const last = this.#pages.length - 1;
    const page = this.#pages[last]!;
    const entry = this.#pageUsed;
    page.setFloat64(entry, TOMBSTONE, true);
    page.setUint32(entry + LENGTH_AT, end - start, true);
    for (let at = start; at < end; at++) page.setUint8(entry + KEY_AT + at - start, bytes[at]!);
    this.#pageUsed += size;
    return (last << PAGE_BITS) + entry;
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = rehashed(old, this.#newSlots(2 * old.length));
    this.#account.giveBack(old.byteLength);
  }

  #newSlots(cells: number): Int32Array {
    this.#account.take(cells * Int32Array.BYTES_PER_ELEMENT);
    return new Int32Array(cells);
  }
}
