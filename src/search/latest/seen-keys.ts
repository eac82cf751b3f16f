/**
 * Counts the keys that are in several partitions of a topic. It keeps a fingerprint of 62 bits for each key, in a hash
 * table with open addressing. Two of 6 million keys share a fingerprint in one search of 250,000.
 *
 * Invariant: it never makes a search fail. Without memory it compares fewer keys, and says so in `isPartial`.
 */
import { randomInt } from 'node:crypto';
import { cellIn, EMPTY, FIRST_SLOTS, hashOf, LOAD_MAX, rehashed, SLOT_CELLS } from './hash-slots.js';
import type { KeyAccount } from './memory.js';

/** Holds 6 million keys, and leaves most of the memory to other searches. */
const TABLE_BYTES_MAX = 64 * 1024 * 1024;

/** A slot holds two odd hashes of a key. This bit of the second is cleared once the key is counted in `splitKeys`. */
const UNCOUNTED = 1;

export interface KeySpread {
  /** The keys that were found in more than one partition. */
  readonly splitKeys: number;
  /** True if not all keys were compared. */
  readonly isPartial: boolean;
}

export class SeenKeys implements KeySpread {
  splitKeys = 0;
  isPartial = false;
  /** Set it for the last partition. No other is compared with its keys, so they need no memory. */
  isLastPartition = false;
  readonly #account: KeyAccount;
  readonly #seeds = [randomInt(2 ** 30), randomInt(2 ** 30)] as const;
  #slots: Int32Array = new Int32Array(0);
  #keys = 0;

  constructor(account: KeyAccount) {
    this.#account = account;
    account.onShortage = () => {
      this.isPartial ||= this.#keys > 0;
      this.close();
    };
  }

  /** Call it once for each key of each partition. */
  add(bytes: Uint8Array, start: number, end: number): void {
    const keeps = !this.isLastPartition && this.#makeRoom();
    if (!keeps && this.#keys === 0) return;
    const slots = this.#slots;
    const first = hashOf(bytes, start, end, this.#seeds[0]);
    const second = hashOf(bytes, start, end, this.#seeds[1]);
    let cell = cellIn(slots, first);
    for (; slots[cell] !== EMPTY; cell = cellIn(slots, cell + SLOT_CELLS)) {
      if (slots[cell] !== first || (slots[cell + 1]! | UNCOUNTED) !== second) continue;
      this.splitKeys += slots[cell + 1]! & UNCOUNTED;
      slots[cell + 1] = second & ~UNCOUNTED;
      return;
    }
    if (!keeps) return;
    slots[cell] = first;
    slots[cell + 1] = second;
    this.#keys += 1;
  }

  close(): void {
    this.#account.onShortage = undefined;
    this.#account.giveBack(this.#slots.byteLength);
    this.#slots = new Int32Array(0);
    this.#keys = 0;
  }

  /** Returns false if no more keys fit. The stored keys are still compared with all later ones. */
  #makeRoom(): boolean {
    const old = this.#slots;
    if (this.#keys * SLOT_CELLS < old.length * LOAD_MAX) return true;
    const cells = Math.max(2 * old.length, FIRST_SLOTS * SLOT_CELLS);
    const bytes = cells * Int32Array.BYTES_PER_ELEMENT;
    this.isPartial ||= bytes > TABLE_BYTES_MAX || !this.#account.hasRoomFor(bytes);
    if (this.isPartial) return false;
    this.#account.take(bytes);
    this.#slots = rehashed(old, new Int32Array(cells));
    this.#account.giveBack(old.byteLength);
    return true;
  }
}
