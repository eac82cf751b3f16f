/**
 * Unpacks a gzip stream into one buffer that is used again. If the self-test of `zlib-handle.ts` fails, Node's public
 * stream does the work, with new buffers.
 *
 * Invariant: both ways call zlib with the same input and the same space for output. A call that meets damage loses its
 * output, so this is what makes both hand on the same bytes before they report the damage.
 */
import { constants, createGunzip } from 'node:zlib';
import { refuse } from '../../core/error-codes.js';
import { openGunzipSteps } from '../../engine/segment/kafka/gzip.js';
import type { ZlibSteps } from '../../engine/segment/kafka/zlib-handle.js';
import { STEP_BUFFERS } from './buffer-pool.js';
import type { ByteChunks } from './bytes.js';
import { STEP_BYTES } from './limits.js';

/** Deflate unpacks to at most 1,032 times its size, so one step gives at most 33 MiB. */
const GZIP_STEP_BYTES = STEP_BYTES / 8;

interface Inflater {
  /** The input that zlib has taken so far. */
  readonly bytesRead: number;
  readonly failure: NodeJS.ErrnoException | undefined;
  /** Yields the output for `bytes`. Without bytes, it ends the input. */
  step(bytes?: Buffer): Iterable<Buffer> | AsyncIterable<Buffer>;
  close(): void;
}

/** Refuses a stream that is cut off or damaged. `openSteps` is given only by tests. */
export async function* gunzip(source: ByteChunks, openSteps: typeof openGunzipSteps = openGunzipSteps): ByteChunks {
  const steps = openSteps();
  const inflater: Inflater = steps === undefined ? new StreamInflater() : new DirectInflater(steps);
  async function* step(bytes?: Buffer): ByteChunks {
    yield* inflater.step(bytes);
    const { failure } = inflater;
    if (failure?.code === 'Z_BUF_ERROR') refuse('source_corrupt', 'The gzip data is cut off.');
    if (failure !== undefined) refuse('source_corrupt', `The gzip data is damaged (${failure.message}).`);
  }
  try {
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
  } finally {
    inflater.close();
  }
}

class DirectInflater implements Inflater {
  bytesRead = 0;
  private readonly steps: ZlibSteps;
  private readonly buffer = STEP_BUFFERS.take();
  /** Where the next output goes. Like Node's stream, it fills a buffer to the end before it starts again. */
  private at = 0;

  constructor(steps: ZlibSteps) {
    this.steps = steps;
  }

  get failure(): Error | undefined {
    return this.steps.failure;
  }

  *step(bytes?: Buffer): Generator<Buffer> {
    const flush = bytes === undefined ? constants.Z_FINISH : constants.Z_NO_FLUSH;
    for (let rest = bytes ?? Buffer.alloc(0); ;) {
      const space = this.buffer.subarray(this.at);
      const [read, written] = this.steps.write(flush, rest, space);
      rest = rest.subarray(read);
      this.bytesRead += read;
      this.at = (this.at + written) % this.buffer.length;
      if (written > 0) yield space.subarray(0, written);
      if (written < space.length) return;
    }
  }

  close(): void {
    this.steps.close();
    STEP_BUFFERS.giveBack(this.buffer);
  }
}

/** Feeds the stream step by step, because a piped stream drops its last output when it fails. */
class StreamInflater implements Inflater {
  failure: Error | undefined;
  private readonly output: Buffer[] = [];
  private wake: (() => void) | undefined;
  private readonly zlib = createGunzip({ chunkSize: STEP_BYTES })
    .on('data', (bytes: Buffer) => this.output.push(bytes))
    .on('error', (error) => (this.failure = error))
    .on('close', () => this.wake?.());

  get bytesRead(): number {
    return this.zlib.bytesWritten;
  }

  async *step(bytes?: Buffer): ByteChunks {
    const { zlib } = this;
    await new Promise<void>((resolve) => {
      this.wake = resolve;
      if (zlib.closed) resolve();
      else if (bytes === undefined) zlib.end();
      else zlib.write(bytes, () => resolve());
    });
    yield* this.output.splice(0);
  }

  close(): void {
    this.zlib.destroy();
  }
}
