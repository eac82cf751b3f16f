/** Replaces the process's timers and clock, so that minutes pass in milliseconds, and always in the same order. */
import { setImmediate as untilIdle } from 'node:timers/promises';
import { PROCESS_CLOCK } from '../../../../../src/core/clock.js';

interface Timer {
  readonly atMs: number;
  run: (() => void) | undefined;
  unref(): Timer;
}

export class VirtualTime {
  nowMs = 1_800_000_000_000;
  /** The next one is last. */
  readonly #timers: Timer[] = [];

  after(ms: number, run: () => void): Timer {
    const timer: Timer = { atMs: this.nowMs + ms, run, unref: () => timer };
    this.#timers.splice(this.#timers.findLastIndex(({ atMs }) => atMs > timer.atMs) + 1, 0, timer);
    return timer;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  /** Runs timers until `main` has settled. Whatever still waits then is dropped. */
  async run(main: () => Promise<void>): Promise<void> {
    const timeout = (ms: number): AbortSignal => {
      const controller = new AbortController();
      this.after(ms, () => controller.abort('timeout'));
      return controller.signal;
    };
    const restores = [
      replace(PROCESS_CLOCK, { nowMs: () => this.nowMs }),
      replace(AbortSignal, { timeout }),
      replace(globalThis, {
        setTimeout: (run: () => void, ms: number) => this.after(ms, run),
        clearTimeout: (timer?: Timer) => timer && (timer.run = undefined),
        setImmediate: (run: () => void) => this.after(0, run),
      }),
    ];
    try {
      const state = { isOver: false };
      const running = main().finally(() => (state.isOver = true));
      running.catch(() => {});
      await untilIdle();
      while (!state.isOver) {
        const { atMs, run } = this.#timers.pop()!;
        this.nowMs = atMs;
        run?.();
        if (run !== undefined) await untilIdle();
      }
      await running;
    } finally {
      for (const restore of restores) restore();
    }
  }
}

function replace(target: object, members: object): () => void {
  const originals = Object.fromEntries(Object.keys(members).map((name) => [name, target[name]]));
  Object.assign(target, members);
  return () => Object.assign(target, originals);
}
