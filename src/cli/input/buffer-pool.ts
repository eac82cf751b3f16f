/**
 * Keeps the large buffers that inputs are read through, to use them again.
 *
 * PERF: V8 starts a full garbage collection after every few new buffers of 4 MiB. With new buffers for each chunk,
 * collecting them and faulting in their pages takes longer than unpacking gzip does.
 */
import { copyBytes } from '../../core/copy-bytes.js';
import { SCAN_THREADS_MAX } from '../search/reader/limits.js';
import { CHUNK_BYTES, FILES_AHEAD, STEP_BYTES, TINY_FILES_AHEAD } from './limits.js';

/** A buffer has one user at a time. A buffer that isn't given back is left to the garbage collector. */
class BufferPool {
  private readonly bytes: number;
  private readonly free: Buffer[] = [];

  constructor(bytes: number) {
    this.bytes = bytes;
  }

  /** The buffer still has the bytes of its last user. */
  take(): Buffer {
    return this.free.pop() ?? Buffer.allocUnsafe(this.bytes);
  }

  giveBack(buffer: Buffer): void {
    if (this.free.length < FREE_BUFFERS_MAX) this.free.push(buffer);
  }
}

/** Two for the input that is being processed, and two for each file that is read ahead. */
const FREE_BUFFERS_MAX = 2 * (1 + TINY_FILES_AHEAD);

export const STEP_BUFFERS = new BufferPool(STEP_BYTES);
export const CHUNK_BUFFERS = new BufferPool(CHUNK_BYTES);

/** A chunk of lines also holds the start of its first line, which was left over from the previous read. */
const SHARED_BYTES = CHUNK_BYTES + STEP_BYTES;

/**
 * Each thread may have one chunk that it filters and one that waits to be printed. The number must be limited, because
 * V8 doesn't count shared memory when it decides to collect, so buffers that are never released would pile up.
 */
export const SHARED_BUFFERS_MAX = 2 * SCAN_THREADS_MAX + FILES_AHEAD;

const freeShared: SharedArrayBuffer[] = [];
let sharedCount = 0;

/** The buffers of `takeToGather` that are held, and whose bytes haven't become a chunk yet. */
const gathering = new WeakMap<ArrayBufferLike, SharedBuffer>();

/** Memory that workers read without a copy. It is used again once everyone who holds it has released it. */
export class SharedBuffer {
  bytes: Buffer;
  private readonly memory: SharedArrayBuffer;
  private holders = 0;

  private constructor(memory: SharedArrayBuffer, length: number) {
    this.memory = memory;
    this.bytes = Buffer.from(memory, 0, length);
  }

  /** Returns undefined if `length` is too large, or if all buffers are in use. */
  private static take(length: number): SharedBuffer | undefined {
    if (length > SHARED_BYTES) return undefined;
    if (freeShared.length === 0 && sharedCount < SHARED_BUFFERS_MAX) {
      freeShared.push(new SharedArrayBuffer(SHARED_BYTES));
      sharedCount += 1;
    }
    const memory = freeShared.pop();
    return memory && new SharedBuffer(memory, length);
  }

  /** Takes a buffer of `CHUNK_BYTES`, with space before it for the start of a line, so that `join` needn't copy it. */
  static takeToGather(): SharedBuffer | undefined {
    const shared = SharedBuffer.take(SHARED_BYTES);
    if (shared === undefined) return undefined;
    shared.bytes = shared.bytes.subarray(STEP_BYTES);
    gathering.set(shared.memory, shared);
    return shared;
  }

  /**
   * Returns a buffer with the bytes of all `parts`, or undefined as `take` does. If the last part begins a buffer of
   * `takeToGather`, it stays where it is, and the other parts are copied in front of it.
   */
  static join(parts: readonly Buffer[]): SharedBuffer | undefined {
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    const last = parts.at(-1)!;
    const start = STEP_BYTES - (length - last.length);
    const gathered = last.byteOffset === STEP_BYTES && start >= 0 ? gathering.get(last.buffer) : undefined;
    if (gathered !== undefined) {
      gathering.delete(gathered.memory);
      gathered.bytes = Buffer.from(gathered.memory, start, length);
    }
    const shared = gathered ?? SharedBuffer.take(length);
    if (shared === undefined) return undefined;
    let at = 0;
    for (const part of gathered === undefined ? parts : parts.slice(0, -1)) {
      copyBytes(part, shared.bytes, at);
      at += part.length;
    }
    return shared;
  }

  /** Returns the function that releases this hold. Only its first call counts. */
  hold(): () => void {
    let isHeld = true;
    this.holders += 1;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      this.holders -= 1;
      if (this.holders > 0) return;
      gathering.delete(this.memory);
      freeShared.push(this.memory);
    };
  }
}

/** Copies the bytes of a chunk, into shared memory if some is free. Returns the copy, and the chunk's `release`. */
export function copyForChunk(bytes: Buffer): [copy: Buffer, release: () => void] {
  const shared = SharedBuffer.join([bytes]);
  return shared === undefined ? [Buffer.from(bytes), () => {}] : [shared.bytes, shared.hold()];
}

/** Takes a buffer of `CHUNK_BYTES`, in shared memory if some is free. Returns it, and the function that gives it back. */
export function takeGatherBuffer(): [buffer: Buffer, giveBack: () => void] {
  const shared = SharedBuffer.takeToGather();
  if (shared !== undefined) return [shared.bytes, shared.hold()];
  const buffer = CHUNK_BUFFERS.take();
  return [buffer, () => CHUNK_BUFFERS.giveBack(buffer)];
}
