/**
 * Tracks the size of the largest record that the current task of this thread has read. A decompressed payload counts
 * with its decompressed size.
 *
 * Work grows with the payload, so the pool allows a task more time for a large record (`server/pool/kill-timer.ts`).
 * A busy worker sends no messages, so the size is kept in memory that the worker shares with the main thread.
 */
import { ORDINARY_PAYLOAD_BYTES } from './limits/limits.js';

let largest: Int32Array = new Int32Array(1);

/** Call it before each task. A worker passes the cell that the main thread reads. */
export function resetLargeRecord(cell: Int32Array = largest): void {
  largest = cell;
  Atomics.store(largest, 0, 0);
}

/** Call it before the record is decoded. */
export function reportRecordSize(bytes: number): void {
  if (bytes > ORDINARY_PAYLOAD_BYTES && bytes > largeRecordBytes()) Atomics.store(largest, 0, bytes);
}

/** Returns 0 if the task has read no record of over 1 MiB. */
export function largeRecordBytes(): number {
  return Atomics.load(largest, 0);
}

/**
 * Calls `release` once the task is over, if the payload is large. A worker caches dozens of programs, and each would
 * otherwise keep the values of the last payload that it has decoded.
 */
export function releaseIfLarge(bytes: number, release: () => void): void {
  if (bytes > ORDINARY_PAYLOAD_BYTES) queueMicrotask(release);
}

/** Returns how many started MiB a payload has, and at least 1. */
export function startedMibOf(bytes: number): number {
  return Math.max(1, Math.ceil(bytes / ORDINARY_PAYLOAD_BYTES));
}
