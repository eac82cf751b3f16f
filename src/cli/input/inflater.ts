/**
 * Runs a decompressor of `node:zlib` step by step, into one buffer that is used again. If the self-test of
 * `zlib-handle.ts` fails, Node's public stream does the work, with new buffers.
 *
 * A call that meets damage loses its output. So the bytes that are handed on before the damage depend on the input and
 * on the space for output that each call gets.
 */
import type { Transform } from 'node:stream';
import { constants, type Zlib } from 'node:zlib';
import type { ZlibSteps } from '../../engine/segment/kafka/zlib-handle.js';
import { STEP_BUFFERS } from './buffer-pool.js';
import type { ByteChunks } from './bytes.js';

export interface Inflater {
  /** The input that zlib has taken so far. */
  readonly bytesRead: number;
  readonly failure: NodeJS.ErrnoException | undefined;
  /** Yields the output for `bytes`. Without bytes, it ends the input of a gzip stream. */
  step(bytes?: Buffer): Iterable<Buffer> | AsyncIterable<Buffer>;
  close(): void;
}

export class DirectInflater implements Inflater {
  bytesRead = 0;
  private readonly steps: ZlibSteps;
  private readonly buffer = STEP_BUFFERS.take();
  private readonly fillsBuffer: boolean;
  /** Where the next output goes. */
  private at = 0;

  /** With `fillsBuffer`, it fills the buffer to the end before it starts again, as Node's stream does. */
  constructor(steps: ZlibSteps, { fillsBuffer }: { readonly fillsBuffer: boolean }) {
    this.steps = steps;
    this.fillsBuffer = fillsBuffer;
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
      if (this.fillsBuffer) this.at = (this.at + written) % this.buffer.length;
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
export class StreamInflater implements Inflater {
  failure: Error | undefined;
  private readonly output: Buffer[] = [];
  private wake: (() => void) | undefined;
  private readonly zlib: Transform & Zlib;

  constructor(zlib: Transform & Zlib) {
    this.zlib = zlib
      .on('data', (bytes: Buffer) => this.output.push(bytes))
      .on('error', (error) => (this.failure = error))
      .on('close', () => this.wake?.());
  }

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
