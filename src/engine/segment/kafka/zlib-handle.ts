/**
 * Runs a codec of `node:zlib` on one native context, from and into the caller's memory. Node's public functions make a
 * stream, a context and an output buffer for each call, which can cost more than unpacking a batch of 16 kB does.
 *
 * This needs private members of Node's streams, and only this file touches them. Native code aborts the process if it
 * gets arguments that it doesn't expect. So before our first call, a self-test watches Node make the same call.
 *
 * Invariants: a handle never reports bad input. It returns DECLINED, and the caller's fallback decides. A context is
 * reused only after a call that ended cleanly.
 */
import type { Transform } from 'node:stream';

/** Returned in place of a length. */
export const DECLINED = -1;

/** One direction of one codec. */
export interface ZlibJob {
  open(): Transform;
  /** The flush mode that ends the input. */
  readonly finish: number;
  /** True if a context must be reset between inputs. */
  readonly needsReset: boolean;
  /** Valid input for the self-test. Its output has less than 1 KiB. */
  readonly sample: Buffer;
}

type Span = [bytes: Uint8Array, start: number, length: number];

interface PrivateStream extends Transform {
  readonly _handle: { writeSync(flush: number, ...inputAndOutput: [...Span, ...Span]): void };
  /** After a write: the room left in the output, and the bytes left in the input. */
  readonly _writeState: Uint32Array;
  readonly _outBuffer: Buffer;
  /** The body of Node's synchronous functions. It closes the stream. */
  _processChunk(input: Buffer, flush: number): Buffer;
  reset(): void;
}

/** The largest output buffer for packing that is kept. It holds any batch that a broker takes by default. */
const KEPT_OUTPUT_BYTES = 1280 * 1024;

let keptOutput: Uint8Array | undefined;

/** A separate native context, for one input that arrives in parts. */
export class ZlibSteps {
  readonly #stream: PrivateStream;

  constructor(job: ZlibJob) {
    this.#stream = open(job);
  }

  /** The error that Node's stream would emit. No write may follow it. */
  get failure(): Error | undefined {
    return this.#stream.errored ?? undefined;
  }

  /** Converts `bytes` until they end or `into` is full. Returns the bytes read and written, which are 0 after a failure. */
  write(flush: number, bytes: Uint8Array, into: Uint8Array): [read: number, written: number] {
    const stream = this.#stream;
    stream['_handle'].writeSync(flush, bytes, 0, bytes.length, into, 0, into.length);
    if (stream.destroyed) return [0, 0];
    return [bytes.length - stream['_writeState'][1]!, into.length - stream['_writeState'][0]!];
  }

  close(): void {
    this.#stream.destroy();
  }
}

export class ZlibHandle {
  readonly #makeJob: () => ZlibJob;
  /** Undefined before the self-test, and null if that failed. */
  #job: ZlibJob | null | undefined;
  #stream: PrivateStream | undefined;

  /** `makeJob` is called on first use. */
  constructor(makeJob: () => ZlibJob) {
    this.#makeJob = makeJob;
  }

  /** The first use runs the self-test. */
  get isUsable(): boolean {
    if (this.#job === undefined) this.#job = this.#testedJob();
    return this.#job !== null;
  }

  /**
   * Converts all of `bytes[start, end)` to the start of `into`, and returns the length. Declines if the input is invalid,
   * if some of it is left over, or if the output fills `into`, because more might follow.
   */
  run(bytes: Uint8Array, start: number, end: number, into: Uint8Array): number {
    // SAFETY: Node aborts on a range outside the array.
    const isInside = start >= 0 && start < end && end <= bytes.length;
    return isInside && this.isUsable ? this.#write(this.#job!, bytes, start, end, into) : DECLINED;
  }

  /** Returns undefined if the self-test has failed. */
  openSteps(): ZlibSteps | undefined {
    return this.isUsable ? new ZlibSteps(this.#job!) : undefined;
  }

  /** Like {@link run}, for a compressor. The result is valid until any handle packs again. */
  pack(bytes: Uint8Array): Uint8Array | undefined {
    if (!this.isUsable) return undefined;
    // Larger than the worst case of gzip and zstd. If incompressible input filled it, the context would be discarded.
    const capacity = bytes.length + (bytes.length >>> 7) + 128;
    const into =
      capacity > KEPT_OUTPUT_BYTES ? new Uint8Array(capacity) : (keptOutput ??= new Uint8Array(KEPT_OUTPUT_BYTES));
    const length = this.run(bytes, 0, bytes.length, into);
    return length === DECLINED ? undefined : into.subarray(0, length);
  }

  #write(job: ZlibJob, bytes: Uint8Array, start: number, end: number, into: Uint8Array): number {
    const stream = this.#stream ?? open(job);
    // If a time limit stops this call, the next one must not find a context in the middle of its input.
    this.#stream = undefined;
    stream['_handle'].writeSync(job.finish, bytes, start, end - start, into, 0, into.length);
    const outputLeft = stream['_writeState'][0]!;
    const inputLeft = stream['_writeState'][1]!;
    if (stream.destroyed || outputLeft === 0 || inputLeft > 0) {
      stream.destroy();
      return DECLINED;
    }
    if (job.needsReset) stream.reset();
    this.#stream = stream;
    return into.length - outputLeft;
  }

  #testedJob(): ZlibJob | null {
    try {
      const job = this.#makeJob();
      return this.#passes(job) ? job : null;
    } catch {
      // A private member is gone, or has changed.
      return null;
    }
  }

  /** The self-test, on new and reused contexts. Bad input follows good, as an error keeps the last write's state. */
  #passes(job: ZlibJob): boolean {
    const into = new Uint8Array(1024);
    const damaged = Buffer.from(job.sample);
    damaged[damaged.length - 1]! ^= 1;
    const steps = new ZlibSteps(job);
    const isSound = [job.sample, damaged, job.sample, job.sample].every((input) => {
      const { isOurCall, output } = watchNode(job, input);
      if (!isOurCall) return false;
      const length = this.#write(job, input, 0, input.length, into.fill(0));
      return length === DECLINED ? output === undefined : output?.equals(into.subarray(0, length)) === true;
    });
    // `ZlibSteps` must see an error synchronously. A compressor never fails, because any input is valid.
    if (isSound) steps.write(job.finish, damaged, into);
    const hasFailed = steps.failure !== undefined;
    steps.close();
    return isSound && hasFailed === (watchNode(job, damaged).output === undefined);
  }
}

/** On an error, Node destroys the stream at once. The event that follows tells us nothing new. */
function open(job: ZlibJob): PrivateStream {
  return job.open().on('error', () => {}) as PrivateStream;
}

/** Lets Node convert `input`, and checks that it makes the one native call that we would. Invalid input has no output. */
function watchNode(job: ZlibJob, input: Buffer): { isOurCall: boolean; output: Buffer | undefined } {
  const stream = open(job);
  const { _handle: handle, _outBuffer: into } = stream;
  const { writeSync } = handle;
  const seen: unknown[] = [];
  handle.writeSync = (...given) => {
    seen.push(...given);
    return writeSync.apply(handle, given);
  };
  let output: Buffer | undefined;
  try {
    output = stream['_processChunk'](input, job.finish);
  } catch (thrown) {
    if (input === job.sample) throw thrown;
  }
  const ours = [job.finish, input, 0, input.length, into, 0, into.length];
  return { isOurCall: seen.length === ours.length && ours.every((value, at) => value === seen[at]), output };
}
