/**
 * Frees large bytes at once, and not when garbage is next collected.
 *
 * PERF: such bytes count toward the next full collection, and a listener makes too little other garbage for small
 * collections to free them first. So every 8 MiB would cost a full one, which takes about 40 ms of CPU time.
 */
import { MessageChannel } from 'node:worker_threads';
import { SMALL_MESSAGE_BYTES } from './limits.js';

/** What is transferred to a closed port is freed. Node 20 lacks `ArrayBuffer.prototype.transfer`. */
const { port1: closedPort } = new MessageChannel();
closedPort.close();

/** The bytes may be empty afterwards, so nothing may use them any more. A part of a larger buffer stays as it is. */
export function discard({ buffer, length }: Uint8Array): void {
  if (length > SMALL_MESSAGE_BYTES && length === buffer.byteLength && buffer instanceof ArrayBuffer)
    closedPort.postMessage(null, [buffer]);
}
