/** Unpacks a small gzip file in one go, on another thread. A sink writes thousands, and steps would cost more than they do. */
import { readFile } from 'node:fs/promises';
import { gunzip, type Zlib } from 'node:zlib';
import { CHUNK_BYTES, SMALL_UNPACKED_BYTES_MAX, STEP_BYTES } from './limits.js';
import type { ByteChunks } from './bytes.js';

const SIZE_BYTES = 4;

/** Returns undefined if it is damaged or unpacks to much. The reading in steps then deals with it. */
export async function unpackedWhole(path: string): Promise<ByteChunks | undefined> {
  const packed = await readFile(path);
  // It is only a guess: a file may have several members, or lie.
  const size = packed.length < SIZE_BYTES ? Infinity : packed.readUInt32LE(packed.length - SIZE_BYTES);
  if (size > SMALL_UNPACKED_BYTES_MAX) return undefined;
  const chunkSize = size < packed.length ? STEP_BYTES : size + 64;
  return new Promise((resolve) => {
    gunzip(packed, { info: true, chunkSize, maxOutputLength: SMALL_UNPACKED_BYTES_MAX }, (failure, result) => {
      const { buffer, engine } = (result ?? {}) as unknown as { buffer: Buffer; engine: Zlib };
      // zlib silently ignores what follows a zero after a member.
      resolve(failure === null && engine.bytesWritten === packed.length ? chunksOf(buffer) : undefined);
    });
  });
}

async function* chunksOf(bytes: Buffer): ByteChunks {
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) yield bytes.subarray(at, at + CHUNK_BYTES);
}
