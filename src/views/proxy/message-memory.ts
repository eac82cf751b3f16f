/**
 * A buffer pool that limits the memory of Kafka messages in flight. Its buffers are SharedArrayBuffers, so worker
 * threads read them without a copy.
 *
 * Buffers are reused, never left to the garbage collector: allocating shared memory doesn't trigger a collection in V8,
 * so unused buffers would pile up to many times the limit. A large message (over SMALL_MESSAGE_BYTES) gets the lowest
 * free range that fits in one big buffer, the arena. Pages of the arena that are never touched cost no memory.
 *
 * Invariants:
 * - Large messages get memory in the order in which they asked. A message larger than the limit gets memory once
 *   nothing else is counted against the limit.
 * - A caller that holds memory of this pool never waits for more from the same pool, so callers can't deadlock.
 * - Small messages never wait and don't count against the limit. A connection has at most two in this pool.
 */
import type { PoolFigures } from '../../server/metrics/fetch-metrics.js';
import {
  RESERVATION_BYTES_MIN,
  RESERVATION_SHARE_MAX,
  SMALL_MESSAGE_BYTES,
  SPARE_PART,
  SPARE_SHARE,
} from './limits.js';

/** The memory of one message. */
export interface PooledBuffer {
  readonly bytes: Buffer;
  /** Returns the buffer to the pool; later calls do nothing. No open socket or worker may still use the bytes. */
  release(): void;
}

/** A queued request for memory. If there is room, it takes the memory and returns true. */
type Waiter = () => boolean;

export class MessageMemory {
  /** The largest message length, in bytes, that a caller may pass to `borrow` or `borrowNow`. */
  readonly messageBytesMax: number;
  private readonly bytesMax: number;
  private readonly waiters = new Set<Waiter>();
  private readonly arena: SharedArrayBuffer;
  /** The parts of the arena that are in use, in ascending order. */
  private readonly spans: { readonly from: number; readonly to: number }[] = [];
  private readonly idle: SharedArrayBuffer[] = [];
  private counted = 0;
  /** The part of `counted` that `reserve` has set aside for data that hasn't been produced yet. */
  private reserved = 0;
  /** Bytes that `expect` has granted for enlarged fetches whose replies haven't arrived yet. */
  private expected = 0;

  constructor(bytesMax: number, messageBytesMax: number) {
    this.arena = new SharedArrayBuffer(Math.max(bytesMax, messageBytesMax));
    this.messageBytesMax = messageBytesMax;
    this.bytesMax = bytesMax;
  }

  get heldBytes(): number {
    return this.counted;
  }

  get figures(): PoolFigures {
    return { usedBytes: this.counted - this.reserved, heldBytes: this.counted, bytesMax: this.bytesMax };
  }

  /**
   * True if actual messages, rather than reservations, exhaust the pool: they exceed the limit, or callers are waiting
   * and messages hold more than reservations do. Reservations end soon, however slow clients and brokers are.
   */
  get isScarce(): boolean {
    return this.counted - this.reserved > (this.waiters.size > 0 ? this.reserved : this.bytesMax);
  }

  /** True if no caller is waiting, and `bytes` more would fill at most the fraction `share` of the limit. */
  fitsWithin(share: number, bytes: number): boolean {
    return this.waiters.size === 0 && this.counted + bytes <= share * this.bytesMax;
  }

  /** Passes a buffer to `grant`, at once or as soon as there is room. Returns a function that cancels the wait. */
  borrow(length: number, grant: (pooled: PooledBuffer) => void): () => void {
    if (length > SMALL_MESSAGE_BYTES) return this.wait(() => this.lendLarge(length), grant);
    grant(this.lendSmall(length));
    return () => {};
  }

  /** Never waits, and so may exceed the limit. For a connection that already holds memory: waiting could deadlock. */
  borrowNow(length: number): PooledBuffer {
    if (length <= SMALL_MESSAGE_BYTES) return this.lendSmall(length);
    return this.lendLarge(length) ?? pooledBufferOf(Buffer.allocUnsafe(length), this.count(length));
  }

  /** Waits until `bytes` fit, and reserves them for data yet to be produced. Returns a function that releases them. */
  async reserve(bytes: number, disconnected: AbortSignal): Promise<() => void> {
    disconnected.throwIfAborted();
    const take = (): (() => void) | undefined => this.takeMemory(bytes);
    const giveBack = this.waiters.size === 0 ? take() : undefined;
    if (giveBack !== undefined) return giveBack;
    return new Promise((resolve, reject) => {
      const giveUp = (): void => {
        stopWaiting();
        reject(disconnected.reason);
      };
      disconnected.addEventListener('abort', giveUp);
      const stopWaiting = this.wait(take, (taken) => {
        disconnected.removeEventListener('abort', giveUp);
        resolve(taken);
      });
    });
  }

  /**
   * Returns how many of the `wanted` bytes the pool can spare for a Fetch that asks the broker for more than the client
   * did. Call `arrived` with the result once the reply has arrived, or never will.
   */
  expect(wanted: number): number {
    const free = this.waiters.size > 0 ? 0 : this.bytesMax * SPARE_SHARE - this.counted - this.expected;
    const bytes = Math.floor(Math.max(Math.min(wanted, free * SPARE_PART), 0));
    this.expected += bytes;
    return bytes;
  }

  arrived(bytes: number): void {
    this.expected -= bytes;
  }

  /** Counts memory that is already allocated against the limit. Call the returned function once, when it is freed. */
  count(bytes: number): () => void {
    this.counted += bytes;
    return () => {
      this.counted -= bytes;
      this.serve();
    };
  }

  private wait<Held>(take: () => Held | undefined, grant: (held: Held) => void): () => void {
    const waiter: Waiter = () => {
      const held = take();
      if (held === undefined) return false;
      this.waiters.delete(waiter);
      grant(held);
      return true;
    };
    this.waiters.add(waiter);
    this.serve();
    return () => {
      if (this.waiters.delete(waiter)) this.serve();
    };
  }

  private serve(): void {
    for (const waiter of this.waiters) if (!waiter()) return;
  }

  private takeMemory(bytes: number): (() => void) | undefined {
    if (this.counted > 0 && this.counted + bytes > this.bytesMax) return undefined;
    const giveBack = this.count(bytes);
    this.reserved += bytes;
    return () => {
      this.reserved -= bytes;
      giveBack();
    };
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
    const giveBack = this.count(length);
    return pooledBufferOf(Buffer.from(this.arena, from, length), () => {
      spans.splice(spans.indexOf(span), 1);
      giveBack();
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

/**
 * Returns the bytes to reserve for the filtered batches of one reply. A ShareFetch gets all that it asks for, because
 * an acquired record that doesn't fit would use up a delivery attempt.
 */
export function reservationSize(kind: 'Fetch' | 'ShareFetch', wanted: number, bufferMax: number): number {
  const bytes = kind === 'Fetch' ? Math.min(wanted, bufferMax * RESERVATION_SHARE_MAX) : wanted;
  return Math.max(Math.floor(bytes), RESERVATION_BYTES_MIN);
}
