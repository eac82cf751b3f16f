/**
 * Writes log lines to a file descriptor that may be slow, full or closed, without making the service wait.
 *
 * We don't use pino's own destination. It retries a failed write forever at exit, so a full disk would keep the process
 * from ending.
 *
 * Invariants:
 * - Lines are written in order and never block the event loop.
 * - At most `LOG_BYTES_MAX` characters are queued, plus `AUDIT_BYTES_MAX` of audit lines. Further lines are dropped.
 * - A failed write loses its lines. For each lost audit line, its `onLost` is called.
 */
import { write } from 'node:fs';
import { AUDIT_BYTES_MAX, lineEndsIn } from '../audit/line-text.js';
import { LOG_BYTES_MAX } from '../../core/limits/service-limits.js';

/** How long to wait before retrying after EAGAIN. */
const RETRY_MS = 20;

interface Line {
  readonly text: string;
  readonly onLost?: () => void;
}

export class LogStream {
  private readonly fd: number;
  private waiting: Line[] = [];
  private waitingLength = 0;
  private auditLength = 0;
  private isWriting = false;
  private onIdle: (() => void)[] = [];

  constructor(fd: number) {
    this.fd = fd;
  }

  /** Queues one line, including its newline. */
  write(text: string): void {
    if (this.waitingLength + text.length > LOG_BYTES_MAX) return;
    this.waitingLength += text.length;
    this.queue({ text });
  }

  /** Queues an audit line. Audit lines have their own size limit, so other lines can't crowd them out. */
  writeAudit(text: string, onLost: () => void): void {
    if (this.auditLength + text.length > AUDIT_BYTES_MAX) return onLost();
    this.auditLength += text.length;
    this.queue({ text, onLost });
  }

  /** Resolves when all lines are written or lost, or after `flushMsMax` at the latest. */
  flush(flushMsMax: number): Promise<void> {
    if (!this.isWriting) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, flushMsMax);
      this.onIdle.push(() => {
        clearTimeout(timer);
        resolve();
      });
    });
  }

  private queue(line: Line): void {
    this.waiting.push(line);
    if (!this.isWriting) this.writeWaiting();
  }

  private writeWaiting(): void {
    this.isWriting = this.waiting.length > 0;
    if (!this.isWriting) {
      for (const idle of this.onIdle.splice(0)) idle();
      return;
    }
    const lines = this.waiting;
    this.waiting = [];
    this.waitingLength = this.auditLength = 0;
    this.writeBytes(Buffer.from(lines.map(({ text }) => text).join('')), lines);
  }

  /** `bytes` is the part of `lines` that is still unwritten. */
  private writeBytes(bytes: Uint8Array, lines: readonly Line[]): void {
    write(this.fd, bytes, 0, bytes.length, null, (fault, written) => {
      if (fault?.code === 'EAGAIN') return void setTimeout(() => this.writeBytes(bytes, lines), RETRY_MS);
      if (fault === null && written < bytes.length) return this.writeBytes(bytes.subarray(written), lines);
      if (fault !== null) for (const { onLost } of lines.slice(-lineEndsIn(bytes))) onLost?.();
      this.writeWaiting();
    });
  }
}
