/**
 * Bounds the memory of messages in flight. It is shared memory, which workers read without a copy.
 *
 * No buffer is ever dropped, because shared memory doesn't make V8 collect garbage: dropped buffers pile up to many
 * times the bound. Large messages get spans of one arena, lowest first, so pages that are never needed cost nothing.
 *
 * Invariants:
 * - Large messages get memory in the order in which they asked. One that exceeds the bound gets it when it is alone.
 * - Whoever holds memory here never waits for more here, so no two wait for each other.
 * - Small messages never wait and aren't counted. A connection has at most two of them here.
 */
import type { PoolFigures } from '../../server/metrics/fetch-metrics.js';
import { SMALL_MESSAGE_BYTES, SPARE_PART, SPARE_SHARE } from './limits.js';

/** The memory of one message. */
export interface PooledBuffer {
  readonly bytes: Buffer;
  /** Only the first call counts. No open socket and no worker may use the bytes any more. */
  release(): void;
}

/** Takes its memory and returns true, if there is room. */
type Waiter = () => boolean;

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
  /** The part of `counted` that is room for bytes that don't exist yet. */
  private reserved = 0;
  /** Spare bytes that were asked of a peer, and haven't arrived. */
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

  /** True if messages are in the way. A wait that is mostly for reserved room ends soon, however slow the peers are. */
  get isScarce(): boolean {
    return this.counted - this.reserved > (this.waiters.size > 0 ? this.reserved : this.bytesMax);
  }

  /** True if nobody waits, and these bytes would leave no more than `share` of the bound in use. */
  fitsWithin(share: number, bytes: number): boolean {
    return this.waiters.size === 0 && this.counted + bytes <= share * this.bytesMax;
  }

  /** Calls `grant` at once if there is room, or else later. Returns a function that gives up waiting. */
  borrow(length: number, grant: (pooled: PooledBuffer) => void): () => void {
    if (length > SMALL_MESSAGE_BYTES) return this.wait(() => this.lendLarge(length), grant);
    grant(this.lendSmall(length));
    return () => {};
  }

  /** Never waits, and so may exceed the bound. It is for a connection that holds memory already. */
  borrowNow(length: number): PooledBuffer {
    if (length <= SMALL_MESSAGE_BYTES) return this.lendSmall(length);
    return this.lendLarge(length) ?? pooledBufferOf(Buffer.allocUnsafe(length), this.count(length));
  }

  /** Waits for room for bytes that are about to be made. Returns the function that gives it back. */
  async reserve(bytes: number, disconnected: AbortSignal): Promise<() => void> {
    disconnected.throwIfAborted();
    const take = (): (() => void) | undefined => this.takeRoom(bytes);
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

  /** Returns how many of these bytes can be spared. Call `arrived` with that number when they have come, or never will. */
  expect(wanted: number): number {
    const free = this.waiters.size > 0 ? 0 : this.bytesMax * SPARE_SHARE - this.counted - this.expected;
    const bytes = Math.floor(Math.max(Math.min(wanted, free * SPARE_PART), 0));
    this.expected += bytes;
    return bytes;
  }

  arrived(bytes: number): void {
    this.expected -= bytes;
  }

  /** Counts bytes that exist already. Call the result once, when they are gone. */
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

  private takeRoom(bytes: number): (() => void) | undefined {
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
