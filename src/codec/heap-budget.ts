/**
 * Bounds the memory of a plain decoder, which builds every value of a payload. 32 MiB of `{}` would take 2 GB.
 *
 * Running out is a refusal of the request, not a fault of the record. The kernel can read such a payload, so a fault
 * would be a verdict that scans don't give, and `drop` would lose the record.
 */
import { refuse } from '../core/error-codes.js';

/**
 * The heap that the values of one payload may take in a plain decoder, by estimate. That is up to 7 million values. The
 * rest of the worker's heap is for the payload's text and for compiled filters.
 */
const DECODED_BYTES_MAX = 352 * 1024 * 1024;

/** What V8 takes for a scalar with its place in a list, and for a small `Map` or array. */
const VALUE_BYTES = 48;
const CONTAINER_BYTES = 192;

/** Counts what one payload's values take. Each method throws `too_large` once that is too much. */
export class HeapBudget {
  private left = DECODED_BYTES_MAX;

  addValues(count = 1): void {
    this.take(count * VALUE_BYTES);
  }

  addContainers(count = 1): void {
    this.take(count * CONTAINER_BYTES);
  }

  /** Turns bytes into the array of integers that filters see. */
  integers(bytes: Uint8Array): bigint[] {
    this.addValues(bytes.length);
    return Array.from(bytes, BigInt);
  }

  private take(bytes: number): void {
    this.left -= bytes;
    if (this.left >= 0) return;
    refuse(
      'too_large',
      'A payload has too many values to hold in memory at once. Only a scan with the WebAssembly engine can read it.',
      { limit: DECODED_BYTES_MAX },
    );
  }
}
