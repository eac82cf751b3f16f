/**
 * Bounds the memory of messages in flight, and reuses their buffers. They are shared memory, which workers read without
 * a copy, but which is freed only after every thread that saw it has collected its garbage.
 *
 * Invariants:
 * - Large messages get memory in the order in which they asked. One that exceeds the bound gets it when it is alone.
 * - Small messages never wait and aren't counted. Each connection has only one exchange at a time.
 * - Idle buffers are dropped when they and the counted bytes together exceed the bound.
 */
import { MESSAGE_BUFFER_BYTES_MIN, SMALL_MESSAGE_BYTES } from '../core/relay-limits.js';

/** The memory of one message. */
export interface Loan {
  readonly bytes: Buffer;
  /** Only the first call counts. Pass false if a socket or a worker may still use the bytes. */
  release(isReusable: boolean): void;
}

interface Waiter {
  readonly length: number;
  grant(loan: Loan): void;
}

export class MessageMemory {
  private readonly bytesMax: number;
  private readonly waiters = new Set<Waiter>();
  /** By capacity. */
  private readonly idle = new Map<number, SharedArrayBuffer[]>();
  private idleBytes = 0;
  private counted = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get heldBytes(): number {
    return this.counted;
  }

  get isScarce(): boolean {
    return this.waiters.size > 0 || this.counted > this.bytesMax;
  }

  /** Calls `grant` at once if there is room, or else later. Returns a function that gives up waiting. */
  borrow(length: number, grant: (loan: Loan) => void): () => void {
    const waiter = { length, grant };
    if (length <= SMALL_MESSAGE_BYTES) grant(this.lend(length));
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
      if (this.counted > 0 && this.counted + capacityFor(waiter.length) > this.bytesMax) return;
      this.waiters.delete(waiter);
      waiter.grant(this.lend(waiter.length));
    }
  }

  private lend(length: number): Loan {
    const capacity = capacityFor(length);
    const counted = length > SMALL_MESSAGE_BYTES ? capacity : 0;
    const stack = this.idle.get(capacity) ?? [];
    this.idle.set(capacity, stack);
    if (stack.length > 0) this.idleBytes -= capacity;
    const buffer = stack.pop() ?? new SharedArrayBuffer(capacity);
    this.counted += counted;
    this.dropIdle();
    let isReleased = false;
    const release = (isReusable: boolean): void => {
      if (isReleased) return;
      isReleased = true;
      this.counted -= counted;
      if (isReusable) {
        stack.push(buffer);
        this.idleBytes += capacity;
      }
      this.serve();
      this.dropIdle();
    };
    return { bytes: Buffer.from(buffer, 0, length), release };
  }

  private dropIdle(): void {
    for (const [capacity, stack] of this.idle) {
      while (this.counted + this.idleBytes > this.bytesMax && stack.pop() !== undefined) this.idleBytes -= capacity;
    }
  }
}

/** Rounds up to 4, 6, 8, 12, 16, 24 … KiB. With few sizes, most buffers can be used again. */
function capacityFor(length: number): number {
  if (length <= MESSAGE_BUFFER_BYTES_MIN) return MESSAGE_BUFFER_BYTES_MIN;
  const power = 2 ** (32 - Math.clz32(length - 1));
  return length <= power * 0.75 ? power * 0.75 : power;
}
