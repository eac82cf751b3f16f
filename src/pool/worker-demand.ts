/**
 * Decides when more workers would repay their start. It adds up the time that they could have saved so far, and from
 * that it estimates what they can still save.
 */

/** What a command knows about its work. */
export interface Outlook {
  /** While the share is unknown, workers start once they could have saved this much. */
  readonly patienceMs: number;
  /** The part of the current input that has been read, from 0 to 1. */
  shareRead?(): number | undefined;
}

export const PATIENCE_MS = {
  /** The input is known to be large. This only spares a search that ends at its first matches. */
  large: 30,
  /** Nothing is known, so it waits as long as a worker takes to start. */
  unknown: 250,
  /** The share read will be known soon, and tells more. */
  measured: 1000,
} as const;

/** Each thread should get this much work. Starting one and optimising its code again costs nearly as much. */
const WORK_PER_THREAD_MS = 500;

/** A pace that is taken over less time is mostly that of cold code. */
const PACE_MS_MIN = 150;

export class WorkerDemand {
  private readonly outlook: Outlook;
  /** The time of the tasks for which others waited, of all tasks, and of the thread's other work. */
  private spent = { awaitedMs: 0, tasksMs: 0, otherMs: 0 };
  /** The share when `spent` began, and after the latest task. */
  private shareBefore = 0;
  private share = 0;

  constructor(outlook: Outlook) {
    this.outlook = outlook;
  }

  /**
   * Notes a task of the command's own thread, the `otherMs` for which that thread was busy before it, and how many tasks
   * were `waiting`. Returns how many workers to add.
   */
  after(taskMs: number, otherMs: number, waiting: number): number {
    const { spent, shareBefore } = this;
    spent.tasksMs += taskMs;
    spent.otherMs += otherMs;
    if (waiting > 0) spent.awaitedMs += taskMs;
    // A worker runs a task beside another task, or beside reading and printing.
    const savedMs = Math.max(spent.awaitedMs, Math.min(spent.tasksMs, spent.otherMs));
    const share = this.outlook.shareRead?.() ?? 0;
    const hasPace = share > Math.max(this.share, shareBefore) && savedMs >= PACE_MS_MIN;
    this.share = share;
    if (!hasPace && savedMs < this.outlook.patienceMs) return 0;
    this.spent = { awaitedMs: 0, tasksMs: 0, otherMs: 0 };
    this.shareBefore = share;
    const leftMs = hasPace ? (savedMs * (1 - share)) / (share - shareBefore) : Infinity;
    const repaid = Math.max(0, Math.floor(leftMs / WORK_PER_THREAD_MS) - 1);
    return Math.min(repaid, Math.max(1, waiting));
  }
}
