/** Limits the memory for record keys, which all searches with `latest` in the process share. */
import { refuse } from '../../core/error-codes.js';

const MIB = 1024 * 1024;

/** Enough for a partition with 3 million UUIDs as keys, or for 25 million keys in many partitions. */
const KEYS_BYTES_MAX = 256 * MIB;

export interface KeyMemory {
  bytesMax: number;
  usedBytes: number;
}

export const PROCESS_KEY_MEMORY: KeyMemory = { bytesMax: KEYS_BYTES_MAX, usedBytes: 0 };

/** Tracks how much of the shared `KeyMemory` one search uses. */
export class KeyAccount {
  /** Called to free memory that the search can do without, before `take` would throw. */
  onShortage: (() => void) | undefined;
  readonly #memory: KeyMemory;
  #bytes = 0;

  constructor(memory: KeyMemory) {
    this.#memory = memory;
  }

  hasRoomFor(bytes: number): boolean {
    return this.#memory.usedBytes + bytes <= this.#memory.bytesMax;
  }

  /** Call it before allocating. It refuses what doesn't fit. */
  take(bytes: number): void {
    if (!this.hasRoomFor(bytes)) this.onShortage?.();
    const { bytesMax, usedBytes } = this.#memory;
    if (this.#bytes + bytes > bytesMax) {
      const detail = `The keys need more than ${bytesMax / MIB} MiB, so their latest records can't be found. Search fewer partitions, a shorter time range, or one key with --key or \`key\`.`;
      refuse('too_large', detail, { field: '/latest', limit: bytesMax });
    }
    if (usedBytes + bytes > bytesMax)
      refuse('capacity_exhausted', 'Other searches for latest records hold the memory for keys. Try again later.');
    this.#bytes += bytes;
    this.#memory.usedBytes += bytes;
  }

  giveBack(bytes: number = this.#bytes): void {
    this.#bytes -= bytes;
    this.#memory.usedBytes -= bytes;
  }
}
