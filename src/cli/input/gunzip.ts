/**
 * Unpacks a gzip stream.
 *
 * Invariant: both inflaters call zlib with the same input and the same space for output, so both hand on the same bytes
 * before they report damage.
 */
import { createGunzip } from 'node:zlib';
import { refuse } from '../../core/error-codes.js';
import { openGunzipSteps } from '../../engine/segment/kafka/gzip.js';
import type { ByteChunks, OutputSpace } from './bytes.js';
import { DirectInflater, type Inflater, StreamInflater } from './inflater.js';
import { STEP_BYTES } from './limits.js';

/** Deflate unpacks to at most 1,032 times its size, so one step gives at most 33 MiB. */
const GZIP_STEP_BYTES = STEP_BYTES / 8;

/** Refuses a stream that is cut off or damaged. `openSteps` is given only by tests. */
export async function* gunzip(
  source: ByteChunks,
  spaceFor?: OutputSpace,
  openSteps: typeof openGunzipSteps = openGunzipSteps,
): ByteChunks {
  const steps = openSteps();
  using inflater: Inflater =
    steps === undefined
      ? new StreamInflater(createGunzip({ chunkSize: STEP_BYTES }))
      : new DirectInflater(steps, { fillsBuffer: true, spaceFor });
  async function* step(bytes?: Buffer): ByteChunks {
    yield* inflater.step(bytes);
    const { failure } = inflater;
    if (failure?.code === 'Z_BUF_ERROR') refuse('source_corrupt', 'The gzip data is cut off.');
    if (failure !== undefined) refuse('source_corrupt', `The gzip data is damaged (${failure.message}).`);
  }
  let fed = 0;
  for await (const bytes of source) {
    for (let at = 0; at < bytes.length; at += GZIP_STEP_BYTES) {
      const part = bytes.subarray(at, at + GZIP_STEP_BYTES);
      if (inflater.bytesRead === fed) yield* step(part);
      // zlib treats a zero byte after a gzip member as padding, and silently ignores all that follows.
      const ignored = part.subarray(Math.max(0, inflater.bytesRead - fed));
      if (ignored.some((byte) => byte !== 0))
        refuse('source_corrupt', 'The gzip data is damaged (bytes after its end).');
      fed += part.length;
    }
  }
  yield* step();
}
