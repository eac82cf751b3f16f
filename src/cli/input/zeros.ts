/**
 * Steps over the zeros at the start of a text. logrotate's `copytruncate` empties a log, and a writer that doesn't append
 * goes on at its old position. All before that reads as zeros, which may be gigabytes, so they are counted and not kept.
 */
import { setImmediate } from 'node:timers/promises';
import { HEAD_BYTES } from '../../engine/segment/head.js';
import type { SegmentSource } from '../../engine/source/segment-source.js';
import { figure } from '../terminal-text.js';
import { type ByteChunks, peek } from './bytes.js';
import { STEP_BYTES } from './limits.js';

const ZEROS = Buffer.alloc(STEP_BYTES);

/** Returns how many zeros `bytes` begin with. */
export function zerosIn(bytes: Uint8Array): number {
  let at = 0;
  // PERF: comparing whole steps is much faster than a loop over their bytes.
  for (; at < bytes.length; at += STEP_BYTES) {
    const step = bytes.subarray(at, at + STEP_BYTES);
    if (!ZEROS.subarray(0, step.length).equals(step)) return at + step.findIndex((byte) => byte !== 0);
  }
  return bytes.length;
}

/** Returns how many zeros a stream begins with, and the stream after them. */
export async function pastZeros(source: ByteChunks): Promise<[zeros: number, rest: ByteChunks]> {
  let zeros = 0;
  async function* rest(): ByteChunks {
    let isPast = false;
    for await (const bytes of source) {
      const skipped: number = isPast ? 0 : zerosIn(bytes);
      zeros += skipped;
      isPast ||= skipped < bytes.length;
      if (isPast) yield bytes.subarray(skipped);
    }
  }
  const [, all] = await peek(rest(), (head) => head.length > 0);
  return [zeros, all];
}

/** Puts back what {@link pastZeros} took. */
export async function* withZeros(zeros: number, rest: ByteChunks): ByteChunks {
  for (let left = zeros; left > 0; left -= STEP_BYTES) yield ZEROS.subarray(0, left);
  yield* rest;
}

/** Returns how many zeros a file begins with, and the first bytes after them. `reach` is told each position. */
export async function pastZerosOfFile(
  file: SegmentSource,
  reach: (position: number) => void,
  signal: AbortSignal,
): Promise<[zeros: number, after: Buffer]> {
  const scratch = Buffer.allocUnsafe(STEP_BYTES);
  for (let position = 0; ;) {
    const length = file.read(position, scratch, 0, scratch.length);
    const zeros = zerosIn(scratch.subarray(0, length));
    position += zeros;
    if (length === 0 || zeros < length)
      return [position, scratch.subarray(0, file.read(position, scratch, 0, HEAD_BYTES))];
    reach(position);
    // The reads are synchronous, so yield to the event loop. Otherwise `winnow ui` couldn't answer requests.
    await setImmediate(undefined, { signal });
  }
}

export function zerosText(zeros: number): string {
  const count = `${figure(zeros)} zero ${zeros === 1 ? 'byte' : 'bytes'}`;
  return `skipped ${count} before the first line. A log that is rotated with copytruncate can begin with zeros.`;
}
