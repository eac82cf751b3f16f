/** Limits the memory for record keys, which all searches with `latest` in the process share. */
import { getHeapStatistics } from 'node:v8';
import { refuse } from '../../core/error-codes.js';

const MIB = 1024 * 1024;

/** Enough for a topic with 3 million UUIDs as keys. */
const KEYS_BYTES_MAX = 256 * MIB;

export interface KeyMemory {
  bytesMax: number;
  usedBytes: number;
}

export const PROCESS_KEY_MEMORY: KeyMemory = { bytesMax: KEYS_BYTES_MAX, usedBytes: 0 };

/**
 * A command has the machine to itself, so it may take half as much as Node's heap, whose size follows the machine's
 * memory. The most is 2 GiB, which the addresses in a `KeyTable` can reach, and which holds 25 million UUIDs.
 */
export function raiseKeyMemoryForCommand(): void {
  const mib = Math.min(Math.floor(getHeapStatistics().heap_size_limit / 2 / MIB), 2048);
  PROCESS_KEY_MEMORY.bytesMax = Math.max(mib * MIB, KEYS_BYTES_MAX);
}

/** Tracks how much of the shared `KeyMemory` one search uses. */
export class KeyAccount {
  readonly #memory: KeyMemory;
  #bytes = 0;

  constructor(memory: KeyMemory) {
    this.#memory = memory;
  }

  /** Call it before allocating. It refuses what doesn't fit. */
  take(bytes: number): void {
    const { bytesMax, usedBytes } = this.#memory;
    if (this.#bytes + bytes > bytesMax) {
      const detail = `The keys need more than ${bytesMax / MIB} MiB, so their latest records can't be found. Search a shorter time range, or one key with --key or \`key\`. If each key stays in one partition, you can also search fewer partitions.`;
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
