/**
 * Brings a socket's bytes into the shared memory of their message, without a new buffer for each read.
 *
 * The bytes are copied once, through an ordinary buffer, because Node throws if a socket reads into shared memory.
 */
import type { OnReadOpts } from 'node:net';

/**
 * All sockets read into this, and copy their bytes out before the next read. It is small enough to stay in the
 * processor's cache, and large enough that a reply of 8 MiB needs only 32 reads.
 */
const SCRATCH = Buffer.allocUnsafeSlow(256 * 1024);

export interface Receiver {
  /** How much to read while the next message has no memory yet. At most 256 KiB. */
  readonly aheadBytes: number;
  /** Returns the part of the current message's memory that is still empty, if there is such a message. */
  unfilled(): Buffer | undefined;
  /** A socket thread has put this many bytes at the start of `unfilled()`. */
  advance(bytes: number): void;
  /** Takes the next bytes. The chunk is overwritten after the call. */
  receive(chunk: Buffer): void;
}

/** Returns the `onread` option for one new socket. */
export function onreadOf(receiver: Receiver): OnReadOpts {
  const ahead = SCRATCH.subarray(0, receiver.aheadBytes);
  return {
    buffer() {
      const unfilled = receiver.unfilled();
      return unfilled === undefined ? ahead : SCRATCH.subarray(0, unfilled.length);
    },
    callback(length) {
      receiver.receive(SCRATCH.subarray(0, length));
      return true;
    },
  };
}
