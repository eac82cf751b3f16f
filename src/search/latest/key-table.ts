/**
 * The latest record of each key: a hash table with open addressing, outside the JavaScript heap. Each partition fills a
 * table of its own, in which a later offset wins. The topic's table then absorbs that table, and there the later time wins.
 *
 * Keys are compared by their bytes, so equal hashes never merge two of them. Entries lie in pages that never move:
 *
 *     offset f64 | time f64 | partition u16 | key length u32 | key
 */
import { randomInt } from 'node:crypto';
import { type SliceKeys, TOMBSTONE } from '../../engine/scan/task.js';
import type { KeyAccount } from './memory.js';
import { sortInSteps, STEP_NUMBERS } from './sort-in-steps.js';

const TIME_AT = 8;
const PARTITION_AT = 16;
const LENGTH_AT = 18;
const KEY_AT = 22;

/** An entry's address is its page's number, then so many bits for its position. A longer entry has a page to itself. */
const PAGE_BITS = 16;
const PAGE_BYTES = 1 << PAGE_BITS;

/** A slot has two cells: a key's hash, which is never EMPTY, and the address of its entry. */
const SLOT_CELLS = 2;
const EMPTY = 0;
const FIRST_SLOTS = 256;
const LOAD_MAX = 0.75;

interface Page {
  readonly view: DataView;
  readonly bytes: Uint8Array;
  used: number;
}

export class KeyTable {
  readonly #account: KeyAccount;
  /** A random seed, so that a producer can't choose keys that all collide. */
  readonly #seed = randomInt(2 ** 30);
  readonly #pages: Page[] = [];
  #slots: Int32Array;
  #keys = 0;
  /** By partition: the keys whose latest record is there, and is no tombstone. */
  readonly #liveKeys: number[] = [];

  constructor(account: KeyAccount) {
    this.#account = account;
    this.#slots = this.#newSlots(FIRST_SLOTS * SLOT_CELLS);
  }

  /**
   * Slices must come in the order of their offsets, and from one partition. `partition` is its index among the searched
   * partitions, and so below PARTITIONS_MAX.
   */
  add({ bytes, ends, offsets, timesUs }: SliceKeys, partition: number): void {
    for (let index = 0, start = 0; index < ends.length; start = ends[index++]!)
      this.#set(this.#addressOf(bytes, start, ends[index]!), offsets[index]!, timesUs[index]!, partition);
  }

  /**
   * Takes over the records of another table that are at least as new as its own. It frees the other table's pages on the
   * way, so no key is in memory twice for long. Only `close` may be called on that table afterwards.
   */
  *absorb(other: KeyTable): Generator<void, void, void> {
    for (let page = other.#pages.pop(); page !== undefined; page = other.#pages.pop()) {
      const { view, bytes, used } = page;
      this.#account.giveBack(bytes.length);
      for (let entry = 0, end = 0; entry < used; entry = end) {
        end = entry + KEY_AT + view.getUint32(entry + LENGTH_AT, true);
        const address = this.#addressOf(bytes, entry + KEY_AT, end);
        const timeUs = view.getFloat64(entry + TIME_AT, true);
        if (timeUs >= this.#viewOf(address).getFloat64((address % PAGE_BYTES) + TIME_AT, true))
          this.#set(address, view.getFloat64(entry, true), timeUs, view.getUint16(entry + PARTITION_AT, true));
      }
      yield;
    }
  }

  /**
   * Returns, by partition, the offsets of the latest records that aren't tombstones, ascending. Their memory stays charged
   * to the account after `close`. Millions take a second, so it yields regularly to let other work run.
   */
  *offsets(): Generator<void, Float64Array[], void> {
    const left = Array.from(this.#liveKeys, (count = 0) => count);
    this.#account.take(left.reduce((sum, count) => sum + count, 0) * Float64Array.BYTES_PER_ELEMENT);
    const lists = left.map((count) => new Float64Array(count));
    const slots = this.#slots;
    for (let cell = 0; cell < slots.length; cell += SLOT_CELLS) {
      if (cell > 0 && cell % (STEP_NUMBERS * SLOT_CELLS) === 0) yield;
      if (slots[cell] === EMPTY) continue;
      const [view, entry] = [this.#viewOf(slots[cell + 1]!), slots[cell + 1]! % PAGE_BYTES];
      const [offset, partition] = [view.getFloat64(entry, true), view.getUint16(entry + PARTITION_AT, true)];
      if (offset !== TOMBSTONE) lists[partition]![--left[partition]!] = offset;
    }
    for (const list of lists) {
      yield* sortInSteps(list);
      yield;
    }
    return lists;
  }

  close(): void {
    this.#account.giveBack(this.#pages.reduce((sum, { bytes }) => sum + bytes.length, this.#slots.byteLength));
  }

  #viewOf(address: number): DataView {
    return this.#pages[address >> PAGE_BITS]!.view;
  }

  #set(address: number, offset: number, timeUs: number, partition: number): void {
    const [view, entry, liveKeys] = [this.#viewOf(address), address % PAGE_BYTES, this.#liveKeys];
    if (view.getFloat64(entry, true) !== TOMBSTONE) liveKeys[view.getUint16(entry + PARTITION_AT, true)]! -= 1;
    if (offset !== TOMBSTONE) liveKeys[partition] = (liveKeys[partition] ?? 0) + 1;
    view.setFloat64(entry, offset, true);
    view.setFloat64(entry + TIME_AT, timeUs, true);
    view.setUint16(entry + PARTITION_AT, partition, true);
  }

  /** Finds a key's entry, or makes one: a tombstone with the time 0. */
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
    return address;
  }

  #hasKey(address: number, bytes: Uint8Array, start: number, end: number): boolean {
    const page = this.#viewOf(address);
    const entry = address % PAGE_BYTES;
    if (page.getUint32(entry + LENGTH_AT, true) !== end - start) return false;
    for (let at = start; at < end; at++) if (page.getUint8(entry + KEY_AT + at - start) !== bytes[at]) return false;
    return true;
  }

  #append(bytes: Uint8Array, start: number, end: number): number {
    const size = KEY_AT + end - start;
    if ((this.#pages.at(-1)?.used ?? PAGE_BYTES) + size > PAGE_BYTES) {
      const pageBytes = Math.max(size, PAGE_BYTES);
      this.#account.take(pageBytes);
      const buffer = new ArrayBuffer(pageBytes);
      this.#pages.push({ view: new DataView(buffer), bytes: new Uint8Array(buffer), used: 0 });
    }
    const last = this.#pages.length - 1;
    const page = this.#pages[last]!;
    const entry = page.used;
    page.view.setFloat64(entry, TOMBSTONE, true);
    page.view.setUint32(entry + LENGTH_AT, end - start, true);
    for (let at = start; at < end; at++) page.bytes[entry + KEY_AT + at - start] = bytes[at]!;
    page.used += size;
    return (last << PAGE_BITS) + entry;
  }

  #grow(): void {
    const [old, slots] = [this.#slots, this.#newSlots(2 * this.#slots.length)];
    for (let from = 0; from < old.length; from += SLOT_CELLS) {
      if (old[from] === EMPTY) continue;
      let cell = cellIn(slots, old[from]!);
      while (slots[cell] !== EMPTY) cell = cellIn(slots, cell + SLOT_CELLS);
      slots[cell] = old[from]!;
      slots[cell + 1] = old[from + 1]!;
    }
    this.#slots = slots;
    this.#account.giveBack(old.byteLength);
  }

  #newSlots(cells: number): Int32Array {
    this.#account.take(cells * Int32Array.BYTES_PER_ELEMENT);
    return new Int32Array(cells);
  }
}

/** Wraps any number to the first cell of a slot. */
function cellIn(slots: Int32Array, number: number): number {
  return number & (slots.length - SLOT_CELLS);
}

/** The result is odd, and so never EMPTY. */
function hashOf(bytes: Uint8Array, start: number, end: number, seed: number): number {
  let hash = seed;
  for (let at = start; at < end; at++) {
    hash = Math.imul(hash ^ bytes[at]!, 0x9e37_79b1);
    hash ^= hash >>> 15;
  }
  return hash | 1;
}
