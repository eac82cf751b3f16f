/**
 * Bounds the memory of messages in flight. It is shared memory, which workers read without a copy.
 *
 * No buffer is ever dropped, because shared memory doesn't make V8 collect garbage: dropped buffers pile up to many
 * times the bound. Large messages get spans of one arena, lowest first, so pages that are never needed cost nothing.
 *
 * Invariants:
 * - Large messages get memory in the order in which they asked. One that exceeds the bound gets it when it is alone.
 * - Small messages never wait and aren't counted. A connection has at most one of them here.
 */
import { SMALL_MESSAGE_BYTES } from './limits.js';

/** The memory of one message. */
export interface PooledBuffer {
  readonly bytes: Buffer;
  /** Only the first call counts. No open socket and no worker may use the bytes any more. */
  release(): void;
}

interface Waiter {
  readonly length: number;
  grant(pooled: PooledBuffer): void;
}

export class MessageMemory {
  /** The largest message that may be borrowed for. */
  readonly messageBytesMax: number;
  private readonly bytesMax: number;
  private readonly waiters = new Set<Waiter>();
  private readonly arena: SharedArrayBuffer;
  /** The parts of the arena that are in use, in ascending order. */
  private readonly spans: { readonly from: number; readonly to: number }[] = [];
  private readonly idle: SharedArrayBuffer[] = [];
  private counted = 0;

  constructor(bytesMax: number, messageBytesMax: number) {
    this.arena = new SharedArrayBuffer(Math.max(bytesMax, messageBytesMax));
    this.messageBytesMax = messageBytesMax;
    this.bytesMax = bytesMax;
  }

  get heldBytes(): number {
    return this.counted;
  }

  get isScarce(): boolean {
    return this.waiters.size > 0 || this.counted > this.bytesMax;
  }

  /** Calls `grant` at once if there is room, or else later. Returns a function that gives up waiting. */
  borrow(length: number, grant: (pooled: PooledBuffer) => void): () => void {
    const waiter = { length, grant };
    if (length <= SMALL_MESSAGE_BYTES) grant(this.lendSmall(length));
    else {
      this.waiters.add(waiter);
      this.serve();
    }
    return () => {
      if (this.waiters.delete(waiter)) this.serve();
    };
  }

  /** Counts bytes that exist already, such as filtered batches, until `work` has settled. */
  async counting(bytes: number, work: Promise<void>): Promise<void> {
    const counted = bytes > SMALL_MESSAGE_BYTES ? bytes : 0;
    this.counted += counted;
    try {
      await work;
    } finally {
      this.counted -= counted;
      this.serve();
    }
  }

  private serve(): void {
    for (const waiter of this.waiters) {
      const pooled = this.lendLarge(waiter.length);
      if (pooled === undefined) return;
      this.waiters.delete(waiter);
      waiter.grant(pooled);
    }
  }

  private lendSmall(length: number): PooledBuffer {
    const buffer = this.idle.pop() ?? new SharedArrayBuffer(SMALL_MESSAGE_BYTES);
    return pooledBufferOf(Buffer.from(buffer, 0, length), () => this.idle.push(buffer));
  }

  private lendLarge(length: number): PooledBuffer | undefined {
    const { spans } = this;
    let [index, from] = [0, 0];
    for (; index < spans.length && spans[index]!.from - from < length; index += 1) from = spans[index]!.to;
    if (this.counted > 0 && Math.max(from, this.counted) + length > this.bytesMax) return undefined;
    const span = { from, to: from + length };
    spans.splice(index, 0, span);
    this.counted += length;
    return pooledBufferOf(Buffer.from(this.arena, from, length), () => {
      spans.splice(spans.indexOf(span), 1);
      this.counted -= length;
      this.serve();
    });
  }
}

function pooledBufferOf(bytes: Buffer, giveBack: () => void): PooledBuffer {
  let isReleased = false;
  const release = (): void => {
    if (isReleased) return;
    isReleased = true;
    giveBack();
  };
  return { bytes, release };
}
