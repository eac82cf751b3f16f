/**
 * Decides when a task has run too long (docs/contract/scan-protocol.md §4).
 *
 * The bounds on work are made for payloads of 1 MiB, and work grows in step with the payload. So a task gets
 * `slice.kill_after` for each MiB of its largest record, up to the payload limit. Otherwise an allowed record could get
 * a worker killed on every try. Tasks with ordinary records get no extra time, whatever the limit.
 */
import { PAYLOAD_BYTES_MAX } from '../core/limits/limits.js';
import { CONTROL_LARGE_RECORD, type WorkerTask } from '../scan/task.js';

export interface KillTimes {
  readonly killAfterMs: number;
  readonly compileMs: number;
  readonly payloadBytesMax: number;
}

export class KillTimer {
  /** The time that the task has been given so far. */
  allowedMs: number;
  private timer: NodeJS.Timeout;

  constructor(task: WorkerTask, { killAfterMs, compileMs, payloadBytesMax }: KillTimes, kill: () => void) {
    const onTime = (): void => {
      const shares = Math.ceil(Math.min(largeRecordBytes(task), payloadBytesMax) / PAYLOAD_BYTES_MAX);
      const moreMs = shares * killAfterMs + compileMs - this.allowedMs;
      if (moreMs <= 0) return kill();
      this.allowedMs += moreMs;
      this.timer = setTimeout(onTime, moreMs);
    };
    this.allowedMs = killAfterMs + compileMs;
    this.timer = setTimeout(onTime, this.allowedMs);
  }

  stop(): void {
    clearTimeout(this.timer);
  }
}

function largeRecordBytes(task: WorkerTask): number {
  if (task.kind === 'test') return Buffer.byteLength(task.record);
  if ('slice' in task) return largeRecordBytes(task.slice);
  return task.kind === 'slice' || task.kind === 'fetch'
    ? Atomics.load(new Int32Array(task.control), CONTROL_LARGE_RECORD)
    : 0;
}
