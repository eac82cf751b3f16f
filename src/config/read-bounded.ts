/** Reads a file whose size may not be known beforehand, such as a pipe. */
import { readSync } from 'node:fs';
import { openDescriptor } from '../core/open-descriptor.js';

const CHUNK_BYTES = 64 * 1024;

/** Returns undefined as soon as there are more than `bytesMax`. Throws what `node:fs` throws. */
export function readBounded(path: string, bytesMax: number): Buffer | undefined {
  using opened = openDescriptor(path, 'r');
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  const parts: Buffer[] = [];
  for (let total = 0; total <= bytesMax;) {
    const length = readSync(opened.fd, chunk);
    if (length === 0) return Buffer.concat(parts);
    parts.push(Buffer.from(chunk.subarray(0, length)));
    total += length;
  }
  return undefined;
}
