/**
 * Bounds the memory of a plain decoder, which builds every value of a payload. 32 MiB of `{}` would take 2 GB.
 *
 * Running out is a refusal of the request, not a fault of the record. The kernel can read such a payload, so a fault
 * would be a verdict that scans don't give, and `drop` would lose the record.
 */
import { Refusal, refuse } from '../../core/error-codes.js';
import { UNPACKED_CONTAINERS_MAX } from '../../core/limits/limits.js';

/**
 * The heap that the values of one payload may take in a plain decoder, by estimate. That is up to 7 million values. The
 * rest of the worker's heap is for the payload's text and for compiled filters.
 */
const DECODED_BYTES_MAX = 352 * 1024 * 1024;

/** What V8 takes for a scalar with its place in a list, and for a small `Map` or array. */
const VALUE_BYTES = 48;
const CONTAINER_BYTES = 192;

/** The same for what is unpacked. That is 2 million scalars: the bytes of a full `Any`, and again those inside it. */
const UNPACKED_BYTES_MAX = 96 * 1024 * 1024;

/** PERF: each new `bigint` is an object on the heap. */
const BYTE_INTEGERS = Array.from({ length: 256 }, (_, byte) => BigInt(byte));

/** What all decoders share while `withinSmallHeap` runs. */
let shared: { left: number; containers: number } | undefined;

/** Runs plain decoders on what the kernel can't see. Returns undefined if they make too many values together. */
export function withinSmallHeap<Result>(decode: () => Result): Result | undefined {
  const outer = shared;
  shared = { left: UNPACKED_BYTES_MAX, containers: UNPACKED_CONTAINERS_MAX };
  try {
    return decode();
  } catch (thrown) {
    if (thrown instanceof Refusal && shared.left < 0) return undefined;
    throw thrown;
  } finally {
    shared = outer;
  }
}

/** Ends a `withinSmallHeap` that a time limit has stopped. V8 runs no `finally` block then. */
export function leaveSmallHeap(): void {
  shared = undefined;
}

/** Counts what one payload's values take. Each method throws `too_large` once that is too much. */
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
