/**
 * Joins the small parts of a stream into parts of up to `CHUNK_BYTES`, because each part becomes a request to the engine.
 * The parts are copied into buffers that are used again. Whatever arrived before an error is handed on before it is thrown.
 */
import { setTimeout } from 'node:timers/promises';
import { CHUNK_BUFFERS } from './buffer-pool.js';
import type { ByteChunks } from './bytes.js';
import { CHUNK_BYTES, GATHER_MS } from './limits.js';

/** The bytes that have arrived and were not handed on yet. It has no buffer while there are none. */
class Arrived {
  length = 0;
  private buffer: Buffer | undefined;

  get isFull(): boolean {
    return this.length === CHUNK_BYTES;
  }

  /** Copies as much of `bytes` as fits, and returns the rest. */
  add(bytes: Buffer): Buffer {
    const copied = bytes.copy((this.buffer ??= CHUNK_BUFFERS.take()), this.length);
    this.length += copied;
    return bytes.subarray(copied);
  }

  /** Yields the bytes, if there are any. Bytes that are added meanwhile go into another buffer. */
  *handOn(): Generator<Buffer, void, void> {
    const { buffer, length } = this;
    if (buffer === undefined) return;
    [this.buffer, this.length] = [undefined, 0];
    try {
      yield buffer.subarray(0, length);
    } finally {
      CHUNK_BUFFERS.giveBack(buffer);
    }
  }
}

/** For a source that never waits for a writer, such as a compressed file. Only the last part isn't full. */
export async function* inFullChunks(source: ByteChunks): ByteChunks {
  const arrived = new Arrived();
  try {
    for await (let bytes of source) {
      while (bytes.length > 0) {
        bytes = arrived.add(bytes);
        if (arrived.isFull) yield* arrived.handOn();
      }
    }
  } catch (thrown) {
    yield* arrived.handOn();
    throw thrown;
  }
  yield* arrived.handOn();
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
          if (arrived.isFull) {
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
    wake?.();
  }
  if (failures.length > 0) throw failures[0];
}
