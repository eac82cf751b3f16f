/**
 * Admission control for a burst of new connections: under overload, clients wait, but no work is wasted on them.
 *
 * Node accepts one connection per turn (iteration) of its event loop. If turns are long, the kernel's accept queue soon
 * holds only clients that have timed out, and each would still get a TLS handshake. So there are two steps:
 *
 * 1. Accepting is cheap, and comes first. Requests pause while connections keep arriving, so that turns get short.
 * 2. A TLS handshake is costly, so it waits in a queue here, where we notice if its client disconnects. Each turn first
 *    does the pending work of earlier connections, and then starts only as many handshakes as keep the turns short.
 *
 * The newest connection goes first. It has the most time left before its timeout, and is often the second or third
 * connection of a client that is already starting up. Older ones wait until the burst is over, or reconnect.
 */
import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Clock } from '../../core/clock.js';
import { ARRIVAL_TURNS_MAX, HANDSHAKE_LIMITS, SMALL_MESSAGE_BYTES } from './limits.js';

export class Arrivals {
  /** Set while connections keep arriving. Requests should await it. */
  pause: Promise<void> | undefined;
  #hasNew = false;
  /** Connections that wait for their handshake, oldest first. `kafka.connections_max` limits their number. */
  readonly #waiting: (() => void)[] = [];
  #isAdmitting = false;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call it for each connection that is accepted. */
  note(): void {
    this.#hasNew = true;
    this.pause ??= this.#letIn();
  }

  /** Queues a socket. Calls `begin` when its handshake may start, or `onLeft` if the client sent data and then left. */
  enqueue(socket: Socket, begin: () => void, onLeft: () => void): void {
    let hello = Buffer.alloc(0);
    // Read while waiting, because a stream emits `end` only after all its data has been read.
    const onData = (chunk: Buffer): void => {
      hello = Buffer.concat([hello, chunk]);
      if (hello.length > SMALL_MESSAGE_BYTES) socket.pause();
    };
    const onGone = (): void => {
      stopWaiting();
      this.#waiting.splice(this.#waiting.indexOf(admit), 1);
      socket.destroy();
      if (hello.length > 0) onLeft();
    };
    const stopWaiting = (): Socket => socket.off('data', onData).off('end', onGone).off('close', onGone);
    const admit = (): void => {
      if (socket.destroyed) return void stopWaiting();
      stopWaiting().pause().unshift(hello);
      begin();
    };
    socket.on('data', onData).on('end', onGone).on('close', onGone);
    // Errors can be ignored, because `close` follows.
    socket.on('error', () => {});
    this.#waiting.push(admit);
    if (!this.#isAdmitting) void this.#admit();
  }

  async #letIn(): Promise<void> {
    // No other connection can be accepted in the current turn, so start checking in the next.
    await nextTurn();
    for (let turns = 0; this.#hasNew && turns < ARRIVAL_TURNS_MAX; turns++) {
      this.#hasNew = false;
      await nextTurn();
    }
    this.pause = undefined;
  }

  async #admit(): Promise<void> {
    const { turnMs, least, most } = HANDSHAKE_LIMITS;
    this.#isAdmitting = true;
    for (let count: number = least; this.#waiting.length > 0;) {
      const startMs = this.#clock.nowMs();
      await this.pause;
      await nextTurn();
      // A handshake's work is spread over several turns, so raise the count only slowly.
      const fitting = (count * turnMs) / Math.max(this.#clock.nowMs() - startMs, 1);
      count = Math.max(Math.floor(Math.min(fitting, count + least, most)), least);
      for (const admit of this.#waiting.splice(-count)) admit();
    }
    this.#isAdmitting = false;
  }
}
