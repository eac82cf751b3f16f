/**
 * Lets a crowd of new connections in, so that overload makes it wait but wastes no work.
 *
 * Node accepts one connection for each turn of its event loop. If turns are long, the system's queue soon holds only
 * clients that have given up, and each would still get its TLS handshake. So there are two steps:
 *
 * 1. Accepting is cheap, and comes first. Requests pause while connections keep arriving, so that turns get short.
 * 2. A handshake is costly, and waits here, where we notice if its client leaves. Each turn first does the work that is
 *    ready for earlier connections, and then begins only as many as keep the turns short.
 *
 * The newest connection goes first. It has the most time left, and is often the second or third of a client that has
 * begun. The others wait until the crowd is in, or try again.
 */
import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Clock } from '../../core/clock.js';
import { ARRIVAL_TURNS_MAX, HANDSHAKE_LIMITS, SMALL_MESSAGE_BYTES } from './limits.js';

export class Arrivals {
  /** Set while requests should wait. */
  pause: Promise<void> | undefined;
  #hasNew = false;
  /** Oldest first. `kafka.connections_max` bounds them. */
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

  /** Calls `begin` when the socket has its turn, or `onLeft` if its client has asked for a handshake and left. */
  inTurn(socket: Socket, begin: () => void, onLeft: () => void): void {
    let hello = Buffer.alloc(0);
    // The end of a stream shows only after its bytes are read.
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
    // It is followed by `close`.
    socket.on('error', () => {});
    this.#waiting.push(admit);
    if (!this.#isAdmitting) void this.#admit();
  }

  async #letIn(): Promise<void> {
    // The rest of this turn can't bring another.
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
      // A handshake's work comes over several turns, so the count rises slowly.
      const fitting = (count * turnMs) / Math.max(this.#clock.nowMs() - startMs, 1);
      count = Math.max(Math.floor(Math.min(fitting, count + least, most)), least);
      for (const admit of this.#waiting.splice(-count)) admit();
    }
    this.#isAdmitting = false;
  }
}
