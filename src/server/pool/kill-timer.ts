/**
 * Decides when a task has run too long (docs/contract/scan-protocol.md §4). What counts is its worker's CPU time,
 * so that a busy machine or Ctrl-Z kills nothing.
 *
 * `slice.kill_after` is sized for payloads of 1 MiB, and work grows with the payload. So a task gets that time for each
 * MiB of its largest record, up to the payload limit. Otherwise an allowed record could get a worker killed on every
 * try. Tasks with ordinary records get no extra time, whatever the limit.
 *
 * Steps that can't be interrupted, such as compiling a schema, don't count (`core/extra-time.ts`).
 */
import { startedMibOf } from '../../core/large-record.js';

export interface KillTimes {
  readonly killAfterMs: number;
  readonly payloadBytesMax: number;
}

export interface TimedWorker {
  /** The CPU time that it has used since it started, or NaN if that is unknown just now. */
  cpuMs(): number;
  /** The size of the largest record that its task has read, or 0 (`core/large-record.ts`). */
  largeRecordBytes(): number;
  /** The extra time that its task has right now. It falls when a step ends before its limit. */
  extraMs(): number;
  kill(): void;
}

/** The delay of the first check, which counts as CPU time. Most tasks end sooner, so their CPU time is never read. */
const FIRST_CHECK_MS = 50;

/**
 * A task that uses no CPU time at all for this many times its limit is killed too: it is blocked, for example on a dead
 * disk. On a busy machine a task gets little CPU time, but any of it restarts this wait.
 */
const WAITING_TIMES_MAX = 30;

export class KillTimer {
  /** The CPU time that the task has been given so far. */
  allowedMs: number;
  /** Set if the task was given up because it used no CPU time for this long. */
  stalledMs: number | undefined;
  private timer: NodeJS.Timeout;

  constructor({ killAfterMs, payloadBytesMax }: KillTimes, worker: TimedWorker) {
    this.allowedMs = killAfterMs;
    // The sum of the timer's delays since the CPU time last grew. Unlike a clock, it leaves out the time for which the
    // process was stopped.
    let waitedMs = Math.min(FIRST_CHECK_MS, this.allowedMs);
    let [startMs, lastMs] = [Number.NaN, Number.NaN];
    const check = (): void => {
      const shares = startedMibOf(Math.min(worker.largeRecordBytes(), payloadBytesMax));
      this.allowedMs = shares * killAfterMs + worker.extraMs();
      const cpuMs = worker.cpuMs();
      if (Number.isNaN(startMs)) startMs = cpuMs - Math.min(waitedMs, FIRST_CHECK_MS);
      if (cpuMs > lastMs) waitedMs = 0;
      if (!Number.isNaN(cpuMs)) lastMs = cpuMs;
      const leftMs = this.allowedMs - (cpuMs - startMs || 0);
      if (waitedMs >= this.allowedMs * WAITING_TIMES_MAX) this.stalledMs = waitedMs;
      if (leftMs <= 0 || this.stalledMs !== undefined) return worker.kill();
      const delayMs = Math.min(leftMs, shares * killAfterMs);
      waitedMs += delayMs;
      this.timer = setTimeout(check, delayMs);
    };
    this.timer = setTimeout(check, waitedMs);
  }

  stop(): void {
    clearTimeout(this.timer);
  }
}
