/**
 * Reads all of an input that may be in non-blocking mode. Standard input is, if another program that shares the pipe or
 * terminal has set that mode. `readFileSync` then fails with EAGAIN whenever the writer pauses, and loses what it read.
 */
import { readSync } from 'node:fs';

/** What a pipe holds on Linux. */
const CHUNK_BYTES = 65_536;

/** The pause before the next attempt. Nobody notices it, and waiting costs almost no CPU time. */
const PAUSE_MS = 5;

/** Blocks the thread until the input ends, as a blocking read would. Only for commands, never for the service. */
export function readToEnd(descriptor: number): Buffer {
  const chunks: Buffer[] = [];
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  const neverNotified = new Int32Array(new SharedArrayBuffer(4));
  for (;;) {
    try {
      const length = readSync(descriptor, chunk);
      if (length === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(chunk.subarray(0, length)));
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code !== 'EAGAIN') throw thrown;
      Atomics.wait(neverNotified, 0, 0, PAUSE_MS);
    }
  }
}
