/**
 * Time that passes only when nothing else is left to do, so that code which waits for minutes is tested in milliseconds.
 *
 * It suits code whose only other waits are promises that settle by themselves: no sockets, no threads.
 */
import type { Timer } from '../../../src/client/timer.js';

interface Sleeper {
  readonly wakesAtMs: number;
  readonly wake: () => void;
}

export class VirtualTimer implements Timer {
  private now = 1_000_000;
  private sleepers: Sleeper[] = [];

  nowMs(): number {
    return this.now;
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted === true) return Promise.resolve();
    return new Promise((resolve) => {
      const sleeper: Sleeper = {
        wakesAtMs: this.now + ms,
        wake: () => {
          this.sleepers = this.sleepers.filter((one) => one !== sleeper);
          signal?.removeEventListener('abort', sleeper.wake);
          resolve();
        },
      };
      this.sleepers.push(sleeper);
      signal?.addEventListener('abort', sleeper.wake, { once: true });
    });
  }

  /** Lets time pass until `work` is done. Throws where nothing is left that could end it. */
  async until<T>(work: Promise<T>): Promise<T> {
    let isOver = false;
    const end = (): void => void (isOver = true);
    work.then(end, end);
    for (;;) {
      await this.settled();
      if (isOver) return work;
      const next = this.sleepers.toSorted((a, b) => a.wakesAtMs - b.wakesAtMs)[0];
      if (next === undefined || next.wakesAtMs === Number.POSITIVE_INFINITY) throw new Error('it waits for nothing');
      this.now = next.wakesAtMs;
      next.wake();
    }
  }

  /** Lets everything run that needs no time. */
  async settled(): Promise<void> {
    for (let turn = 0; turn < 3; turn++) await new Promise((resolve) => setImmediate(resolve));
  }
}
