/**
 * Joins the small parts of a stream into parts of up to `CHUNK_BYTES`, because each part becomes a request to the engine.
 * The parts are copied into buffers that are used again. Whatever arrived before an error is handed on before it is thrown.
 */
import { setTimeout } from 'node:timers/promises';
import { copyBytes } from '../../core/copy-bytes.js';
import { takeGatherBuffer } from './buffer-pool.js';
import type { ByteChunks, OutputSpace } from './bytes.js';
import { CHUNK_BYTES, GATHER_MS, STEP_BYTES } from './limits.js';

/** The bytes that have arrived and were not handed on yet. It takes a buffer only once it needs one. */
class Arrived {
  length = 0;
  private taken: ReturnType<typeof takeGatherBuffer> | undefined;

  get freeBytes(): number {
    return CHUNK_BYTES - this.length;
  }

  /** Returns the memory for the next bytes. */
  space(length: number): Buffer {
    const [buffer] = (this.taken ??= takeGatherBuffer());
    return buffer.subarray(this.length, this.length + length);
  }

  /** Adds as much of `bytes` as fits, and returns the rest. Bytes that were written to `space` aren't copied. */
  add(bytes: Buffer): Buffer {
    const space = this.space(bytes.length);
    if (space.buffer !== bytes.buffer || space.byteOffset !== bytes.byteOffset)
      copyBytes(bytes.subarray(0, space.length), space, 0);
    this.length += space.length;
    return bytes.subarray(space.length);
  }

  /** Yields the bytes, if there are any. Bytes that are added meanwhile go into another buffer. */
  *handOn(): Generator<Buffer, void, void> {
    const { taken, length } = this;
    if (taken === undefined || length === 0) return;
    const [buffer, giveBack] = taken;
    [this.taken, this.length] = [undefined, 0];
    try {
      yield buffer.subarray(0, length);
    } finally {
      giveBack();
    }
  }

  /** Drops the bytes that were not handed on. Nothing may be added afterwards. */
  [Symbol.dispose](): void {
    this.taken?.[1]();
  }
}

/**
 * For a source that never waits for a writer, such as a compressed file. All parts but the last are nearly full.
 * To save a copy, the source may write each of its parts to the space that it is offered.
 */
export async function* inFullChunks(open: (spaceFor: OutputSpace) => ByteChunks): ByteChunks {
  using arrived = new Arrived();
  try {
    for await (let bytes of open((length) => arrived.space(length))) {
      while (bytes.length > 0) {
        bytes = arrived.add(bytes);
        if (arrived.freeBytes < STEP_BYTES) yield* arrived.handOn();
      }
    }
    yield* arrived.handOn();
  } catch (thrown) {
    yield* arrived.handOn();
    throw thrown;
  }
}

/** Reads ahead while the consumer is busy, and yields all that has arrived at once. It pauses after a small part. */
export async function* gathered(source: ByteChunks): ByteChunks {
  const arrived = new Arrived();
  const failures: unknown[] = [];
  const state = { hasEnded: false, isClosed: false };
  // One `wake` is enough: `readAhead` waits only while `arrived` is full, and the consumer only while it is empty.
  let wake: (() => void) | undefined;
  const woken = (): Promise<void> => new Promise((resolve) => (wake = resolve));
  async function readAhead(): Promise<void> {
    try {
      for await (let bytes of source) {
        while (bytes.length > 0 && !state.isClosed) {
          if (arrived.freeBytes === 0) {
            await woken();
          } else {
            bytes = arrived.add(bytes);
            wake?.();
          }
        }
        if (state.isClosed) return;
      }
    } catch (thrown) {
      failures.push(thrown);
    } finally {
      state.hasEnded = true;
      wake?.();
    }
  }
  void readAhead();
  try {
    while (arrived.length > 0 || !state.hasEnded) {
      const { length } = arrived;
      if (length === 0) {
        await woken();
        continue;
      }
      wake?.();
      yield* arrived.handOn();
      if (length < CHUNK_BYTES / 2 && !state.hasEnded) await setTimeout(GATHER_MS);
    }
  } finally {
    state.isClosed = true;
    arrived[Symbol.dispose]();
    wake?.();
  }
  if (failures.length > 0) throw failures[0];
}
