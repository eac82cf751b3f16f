/**
 * Limits the memory of the JavaScript ("plain") decoders, which build every value of a payload. Without a limit, 32 MiB
 * of `{}` would take 2 GB.
 *
 * Exceeding the limit fails the request, instead of marking the record as faulty. Scans with the WebAssembly kernel can
 * read such a payload, so they would disagree about the fault, and the fault policy `drop` would lose the record.
 */
import { Refusal, refuse } from '../../core/error-codes.js';
import { startedMibOf } from '../../core/large-record.js';
import { UNPACKED_CONTAINERS_PER_MIB } from '../../core/limits/limits.js';

/**
 * The heap that the values of one payload may take in a plain decoder, by estimate. That is up to 7 million values. The
 * rest of the worker's heap is for the payload's text and for compiled filters.
 */
const DECODED_BYTES_MAX = 352 * 1024 * 1024;

/** What V8 takes for a scalar with its place in a list, and for a small `Map` or array. */
const VALUE_BYTES = 48;
const CONTAINER_BYTES = 192;

/**
 * The heap limit for each started MiB of a decompressed key, or of a payload with a Protobuf `Any`. It allows 2
 * million scalars: one for each byte of an `Any`, and as many again for the values inside it.
 */
const UNPACKED_BYTES_PER_MIB = 96 * 1024 * 1024;

/** PERF: each new `bigint` is an object on the heap. */
const BYTE_INTEGERS = Array.from({ length: 256 }, (_, byte) => BigInt(byte));

/** The remaining budget, which all decoders share while `withinSmallHeap` runs. */
let shared: { left: number; containers: number } | undefined;

/**
 * Runs `decode` under the smaller limit for unpacked data of `bytes` bytes, which the kernel can't read. Returns
 * undefined if the decoders that it calls create too many values in total.
 */
export function withinSmallHeap<Result>(bytes: number, decode: () => Result): Result | undefined {
  const outer = shared;
  const mib = startedMibOf(bytes);
  shared = {
    left: Math.min(mib * UNPACKED_BYTES_PER_MIB, DECODED_BYTES_MAX),
    containers: mib * UNPACKED_CONTAINERS_PER_MIB,
  };
  try {
    return decode();
  } catch (thrown) {
    if (thrown instanceof Refusal && shared.left < 0) return undefined;
    throw thrown;
  } finally {
    shared = outer;
  }
}

/** Cleans up after a timeout has terminated `withinSmallHeap`. V8 runs no `finally` block in that case. */
export function leaveSmallHeap(): void {
  shared = undefined;
}

/** Adds up the estimated memory of one payload's values. Each method throws `too_large` once it exceeds the limit. */
export class HeapBudget {
  private readonly room = shared ?? { left: DECODED_BYTES_MAX, containers: Infinity };

  addValues(count = 1): void {
    this.take(count * VALUE_BYTES);
  }

  addContainers(count = 1): void {
    this.room.containers -= count;
    this.take(this.room.containers < 0 ? Infinity : count * CONTAINER_BYTES);
  }

  /** Turns bytes into the array of integers that filters see. */
  integers(bytes: Uint8Array): bigint[] {
    this.addValues(bytes.length);
    const integers: bigint[] = [];
    for (const byte of bytes) integers.push(BYTE_INTEGERS[byte]!);
    return integers;
  }

  private take(bytes: number): void {
    this.room.left -= bytes;
    if (this.room.left >= 0) return;
    refuse(
      'too_large',
      'A payload has too many values to hold in memory at once. Only a scan with the WebAssembly engine can read it.',
      { limit: DECODED_BYTES_MAX },
    );
  }
}
