/** Unpacks gzip and zstd streams, which it knows by their first bytes. One that is cut off or damaged is refused. */
import { createGunzip } from 'node:zlib';
import { refuse } from '../../core/error-codes.js';
import { STEP_BYTES } from './limits.js';
import { type ByteChunks, peek } from './bytes.js';
import { MAGIC_BYTES, wrappingOf } from './segment-format.js';

/** Deflate unpacks to at most 1,032 times its size, so one step gives at most 33 MiB. */
const GZIP_STEP_BYTES = STEP_BYTES / 8;

/** Bytes that aren't compressed pass through. */
export async function* unpacked(source: ByteChunks): ByteChunks {
  const [head, all] = await peek(source, (bytes) => bytes.length >= MAGIC_BYTES || bytes.includes('\n'));
  const compression = wrappingOf({ bytes: head, length: head.length });
  if (compression === 'zstd') yield* (await import('./zstd.js')).unzstd(all);
  else yield* compression === 'gzip' ? gunzip(all) : all;
}

/** Feeds zlib step by step, because a piped stream drops its last output when it fails. */
async function* gunzip(source: ByteChunks): ByteChunks {
  const output: Buffer[] = [];
  let failure: NodeJS.ErrnoException | undefined;
  let wake: (() => void) | undefined;
  const zlib = createGunzip({ chunkSize: STEP_BYTES })
    .on('data', (bytes: Buffer) => output.push(bytes))
    .on('error', (error) => (failure = error))
    .on('close', () => wake?.());
  /** Without bytes, ends the input. */
  async function* step(bytes?: Buffer): ByteChunks {
    await new Promise<void>((resolve) => {
      wake = resolve;
      if (zlib.closed) resolve();
      else if (bytes === undefined) zlib.end();
      else zlib.write(bytes, () => resolve());
    });
    yield* output.splice(0);
    if (failure?.code === 'Z_BUF_ERROR') refuse('source_corrupt', 'The gzip data is cut off.');
    if (failure !== undefined) refuse('source_corrupt', `The gzip data is damaged (${failure.message}).`);
  }
  try {
    let fed = 0;
    for await (const bytes of source) {
      for (let at = 0; at < bytes.length; at += GZIP_STEP_BYTES) {
        const part = bytes.subarray(at, at + GZIP_STEP_BYTES);
        if (zlib.bytesWritten === fed) yield* step(part);
        // zlib takes a zero after a member for padding, and silently ignores all that follows.
        const ignored = part.subarray(Math.max(0, zlib.bytesWritten - fed));
        if (ignored.some((byte) => byte !== 0))
          refuse('source_corrupt', 'The gzip data is damaged (bytes after its end).');
        fed += part.length;
      }
    }
    yield* step();
  } finally {
    zlib.destroy();
  }
}
