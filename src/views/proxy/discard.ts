/**
 * Frees large buffers immediately, instead of at the next garbage collection.
 *
 * PERF: such buffers count toward V8's trigger for a full collection, and the proxy makes too little other garbage
 * for minor collections to free them first. So every 8 MiB would cost a full collection, about 40 ms of CPU time.
 */
import { freeBytes } from '../../core/free-bytes.js';
import { SMALL_MESSAGE_BYTES } from './limits.js';

/** `bytes` may be empty afterwards, so nothing may use it again. A slice of a larger buffer isn't freed. */
export function discard(bytes: Uint8Array): void {
  if (bytes.length > SMALL_MESSAGE_BYTES) freeBytes(bytes);
}
