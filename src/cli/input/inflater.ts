/**
 * Runs a decompressor of `node:zlib` step by step, into buffers that are used again. If the self-test of
 * `zlib-handle.ts` fails, Node's public stream does the work, with new buffers.
 *
 * A call that meets damage loses its output. So the bytes that are handed on before the damage depend on the input and
 * on the space for output that each call gets.
 */
import type { Transform } from 'node:stream';
import { constants, type Zlib } from 'node:zlib';
import type { ZlibSteps } from '../../engine/segment/kafka/zlib-handle.js';
import { STEP_BUFFERS } from './buffer-pool.js';
import type { ByteChunks, OutputSpace } from './bytes.js';
import { STEP_BYTES } from './limits.js';

export interface Inflater extends Disposable {
  /** The input that zlib has taken so far. */
  readonly bytesRead: number;
  readonly failure: NodeJS.ErrnoException | undefined;
  /** Yields the output for `bytes`. Without bytes, it ends the input of a gzip stream. */
  step(bytes?: Buffer): Iterable<Buffer> | AsyncIterable<Buffer>;
}

interface DirectOptions {
  /** If true, the space for output shrinks until `STEP_BYTES` are filled, as it does in Node's stream. */
  readonly fillsBuffer: boolean;
  /** By default, each output overwrites the one before. */
  readonly spaceFor: OutputSpace | undefined;
}

export class DirectInflater implements Inflater {
  bytesRead = 0;
  private readonly steps: ZlibSteps;
  private readonly fillsBuffer: boolean;
  private readonly spaceFor: OutputSpace;
  private ownBuffer: Buffer | undefined;
  private filledBytes = 0;

  constructor(steps: ZlibSteps, { fillsBuffer, spaceFor }: DirectOptions) {
    this.spaceFor = spaceFor ?? ((length) => (this.ownBuffer ??= STEP_BUFFERS.take()).subarray(0, length));
    this.steps = steps;
    this.fillsBuffer = fillsBuffer;
  }

  get failure(): Error | undefined {
    return this.steps.failure;
  }

  *step(bytes?: Buffer): Generator<Buffer> {
    const flush = bytes === undefined ? constants.Z_FINISH : constants.Z_NO_FLUSH;
    for (let rest = bytes ?? Buffer.alloc(0); ;) {
      const space = this.spaceFor(STEP_BYTES - this.filledBytes);
      const [read, written] = this.steps.write(flush, rest, space);
      rest = rest.subarray(read);
      this.bytesRead += read;
      if (this.fillsBuffer) this.filledBytes = (this.filledBytes + written) % STEP_BYTES;
      if (written > 0) yield space.subarray(0, written);
      if (written < space.length) return;
    }
  }

  [Symbol.dispose](): void {
    this.steps.close();
    if (this.ownBuffer !== undefined) STEP_BUFFERS.giveBack(this.ownBuffer);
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

  [Symbol.dispose](): void {
    this.zlib.destroy();
  }
}
