/** Frees a buffer at once, and not when garbage is next collected. */
import { MessageChannel } from 'node:worker_threads';

/** What is transferred to a closed port is freed. Node 20 lacks `ArrayBuffer.prototype.transfer`. */
const { port1: closedPort } = new MessageChannel();
closedPort.close();

/** The bytes may be empty afterwards, so nothing may use them any more. A part of a larger buffer stays as it is. */
export function freeBytes({ buffer, length }: Uint8Array): void {
  if (length === buffer.byteLength && buffer instanceof ArrayBuffer) closedPort.postMessage(null, [buffer]);
}
