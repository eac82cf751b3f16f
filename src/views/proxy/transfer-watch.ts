/**
 * Detects messages that are read or written too slowly on one proxied connection. Its client socket and its broker
 * socket can each be reading and writing at the same time.
 */
import { ConnectionFault } from './connection-fault.js';
import { TRANSFER_STEP_BYTES, TRANSFER_STEP_MS_MAX } from './limits.js';
import type { Transfer } from './message-socket.js';

/** When a transfer was first seen, and when it last advanced by TRANSFER_STEP_BYTES. */
interface Progress {
  readonly sinceMs: number;
  step: { readonly atMs: number; readonly moved: number };
}

/**
 * Placeholders that give two waits the same timeout as a transfer: the wait for a client's first request, and the wait
 * for the broker's replies after the client has disconnected.
 */
export const FIRST_REQUEST: Transfer = { peer: 'client', length: 0, moved: 0 };
export const LAST_REPLIES: Transfer = { peer: 'broker', length: 0, moved: 0 };

export class TransferWatch {
  readonly #timeoutMs: number;
  readonly #seen = new WeakMap<Transfer, Progress>();

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** Restarts the transfer's stall timer. The time so far still counts towards `kafka.transfer_timeout`. */
  restartStallTimer(transfer: Transfer, nowMs: number): void {
    const progress = this.#seen.get(transfer);
    if (progress !== undefined) progress.step = { atMs: nowMs, moved: transfer.moved };
  }

  /**
   * Returns an error if the transfer has timed out, or has stalled while `isInTheWay`. That flag means that other
   * connections wait for memory which is held until this transfer ends.
   */
  faultOf(transfer: Transfer, nowMs: number, isInTheWay: boolean): ConnectionFault | undefined {
    const { peer, moved } = transfer;
    const step = { atMs: nowMs, moved };
    const progress = this.#seen.getOrInsertComputed(transfer, () => ({ sinceMs: nowMs, step }));
    if (moved - progress.step.moved >= TRANSFER_STEP_BYTES) progress.step = step;
    if (nowMs - progress.sinceMs >= this.#timeoutMs)
      return new ConnectionFault(`the ${peer} took longer than kafka.transfer_timeout for one message`);
    if (isInTheWay && nowMs - progress.step.atMs >= TRANSFER_STEP_MS_MAX)
      return new ConnectionFault(`the ${peer} stalled in a message while kafka.buffer_max was used up`);
    return undefined;
  }
}
