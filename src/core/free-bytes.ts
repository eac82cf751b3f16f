/** Frees a buffer at once, and not when garbage is next collected. */
import { MessageChannel } from 'node:worker_threads';

/** Node 20 lacks it. */
const { transfer } = ArrayBuffer.prototype as { transfer?: (this: ArrayBuffer, length: number) => ArrayBuffer };

/** What is sent to a closed port is freed too, at twice the cost. */
const { port1: closedPort } = new MessageChannel();
closedPort.close();

/** The bytes may be empty afterwards, so nothing may use them any more. A part of a larger buffer stays as it is. */
export function freeBytes({ buffer, length }: Uint8Array): void {
  if (length === 0 || length !== buffer.byteLength || !(buffer instanceof ArrayBuffer)) return;
  if (transfer === undefined) closedPort.postMessage(null, [buffer]);
  else transfer.call(buffer, 0);
}
