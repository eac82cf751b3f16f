/** Frees a buffer at once, and not when garbage is next collected. */
import { MessageChannel } from 'node:worker_threads';

/** Node 20 lacks `ArrayBuffer.prototype.transfer`. */
const { transfer } = ArrayBuffer.prototype as { transfer?: (this: ArrayBuffer, length: number) => ArrayBuffer };

/** The fallback: transferring a buffer to a closed port frees it too, at twice the cost. */
const { port1: closedPort } = new MessageChannel();
closedPort.close();

/** The array may be detached afterwards, so don't use it again. Does nothing for a view of part of a buffer. */
export function freeBytes({ buffer, length }: Uint8Array): void {
  if (length === 0 || length !== buffer.byteLength || !(buffer instanceof ArrayBuffer)) return;
  if (transfer === undefined) closedPort.postMessage(null, [buffer]);
  else transfer.call(buffer, 0);
}
