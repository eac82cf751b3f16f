/**
 * Lets new connections in while the main thread is busy.
 *
 * Node accepts one connection for each turn of its event loop. If a thousand consumers make a turn last 100 ms, the next
 * hundred would wait ten seconds, time out, and join the queue again. So requests pause while connections keep
 * arriving, and turns get short.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ARRIVAL_TURNS_MAX } from './limits.js';

export class Arrivals {
  /** Set while requests should wait. */
  pause: Promise<void> | undefined;
  #hasNew = false;

  /** Call it for each connection that is accepted. */
  note(): void {
    this.#hasNew = true;
    this.pause ??= this.#letIn();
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
}
