/**
 * Frees large bytes at once, and not when garbage is next collected.
 *
 * PERF: such bytes count toward the next full collection, and a listener makes too little other garbage for small
 * collections to free them first. So every 8 MiB would cost a full one, which takes about 40 ms of CPU time.
 */
import { freeBytes } from '../../core/free-bytes.js';
import { SMALL_MESSAGE_BYTES } from './limits.js';

/** The bytes may be empty afterwards, so nothing may use them any more. A part of a larger buffer stays as it is. */
export function discard(bytes: Uint8Array): void {
  if (bytes.length > SMALL_MESSAGE_BYTES) freeBytes(bytes);
}
