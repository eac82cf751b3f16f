/**
 * Brings a socket's bytes into the shared memory of their message, without a new buffer for each read.
 *
 * On Node 20 the kernel writes straight into that memory. Later versions copy once, through an ordinary buffer, because
 * Node 26.15 throws if a socket reads into shared memory. That throw ends the process, so it can't be probed. The
 * change may be backported to any version that still gets updates, and only Node 20 gets none.
 */
import type { OnReadOpts } from 'node:net';

const READS_INTO_SHARED_MEMORY = process.versions.node.startsWith('20.');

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
  /** The system has put this many bytes at the start of `unfilled()`. */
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
      if (unfilled === undefined) return ahead;
      return READS_INTO_SHARED_MEMORY ? unfilled : SCRATCH.subarray(0, unfilled.length);
    },
    callback(length, { buffer }) {
      if (buffer === SCRATCH.buffer) receiver.receive(SCRATCH.subarray(0, length));
      else receiver.advance(length);
      return true;
    },
  };
}
