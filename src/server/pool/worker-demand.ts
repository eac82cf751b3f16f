/**
 * Decides when a CLI command should start more workers. It adds up the time that workers could have saved so far, and
 * from the share of the input that has been read it estimates what they can still save.
 */

/** What a command knows about its work. */
export interface Outlook {
  /** While the share read is unknown, workers start once they could have saved this much time. */
  readonly patienceMs: number;
  /** The part of the current input that has been read, from 0 to 1. */
  shareRead?(): number | undefined;
}

export const PATIENCE_MS = {
  /** The input is known to be large. The short delay avoids workers for a search that ends at its first matches. */
  large: 30,
  /** Nothing is known, so it waits as long as a worker takes to start. */
  unknown: 250,
  /** The share read will be known soon, and gives a better estimate. */
  measured: 1000,
} as const;

/** Each thread should get this much work. Starting one and optimising its code again costs nearly as much. */
const WORK_PER_THREAD_MS = 500;

/** The share read grows in steps, so the reading speed is measured over at least this much work. */
const PACE_MS_MIN = 120;

/** Code is slow until the JIT has optimised it, so estimates are scaled down: by half after this much task time. */
const WARM_UP_MS = 600;

/** One task on a command's main thread, and how that thread spent the time since the previous task. */
export interface TaskTiming {
  readonly taskMs: number;
  readonly otherMs: number;
  readonly idleMs: number;
  /** The number of tasks that were queued behind this one. */
  readonly waiting: number;
}

export class WorkerDemand {
  private readonly outlook: Outlook;
  private period = newPeriod(0);
  private share = 0;
  private allTasksMs = 0;

  constructor(outlook: Outlook) {
    this.outlook = outlook;
  }

  /** Returns how many workers to add. */
  after({ taskMs, otherMs, idleMs, waiting }: TaskTiming): number {
    const { period, share: shareBefore } = this;
    const share = (this.share = this.outlook.shareRead?.() ?? 0);
    this.allTasksMs += taskMs;
    // Restart the measurement: the work before the first known share says nothing about the reading speed.
    if (shareBefore === 0 && share > 0) {
      this.period = newPeriod(share);
      return 0;
    }
    period.tasksMs += taskMs;
    period.otherMs += otherMs;
    period.idleMs += idleMs;
    if (waiting > 0) period.awaitedMs += taskMs;
    // A worker saves time by running a task in parallel with another task, or with reading and printing.
    const savedMs = Math.max(period.awaitedMs, Math.min(period.tasksMs, period.otherMs));
    const hasPace = share > Math.max(shareBefore, period.share) && period.tasksMs >= PACE_MS_MIN;
    if (!hasPace && savedMs < this.outlook.patienceMs) return 0;
    this.period = newPeriod(share);
    // The command mostly waits for its input or output.
    if (period.idleMs > period.tasksMs + period.otherMs) return 0;
    const warmth = this.allTasksMs / (this.allTasksMs + WARM_UP_MS);
    const leftMs = hasPace ? (warmth * savedMs * (1 - share)) / (share - period.share) : Infinity;
    const repaid = Math.max(0, Math.floor(leftMs / WORK_PER_THREAD_MS) - 1);
    return Math.min(repaid, Math.max(1, waiting));
  }
}

/**
 * The sums since the latest decision, and the share read at that time. `awaitedMs` sums the tasks that delayed others.
 */
function newPeriod(share: number): Record<'share' | 'tasksMs' | 'awaitedMs' | 'otherMs' | 'idleMs', number> {
  return { share, tasksMs: 0, awaitedMs: 0, otherMs: 0, idleMs: 0 };
}
