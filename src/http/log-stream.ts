/**
 * Writes log lines to a file descriptor that may be slow, full or closed, without making the service wait.
 *
 * We don't use pino's own destination. It retries a failed write forever at exit, so a full disk would keep the process
 * from ending.
 *
 * Invariants:
 * - Lines are written in order and never block the event loop.
 * - At most `LOG_BYTES_MAX` characters are buffered. Further lines are dropped.
 * - A failed write loses its lines and has no other effect.
 */
import { write } from 'node:fs';
import { LOG_BYTES_MAX } from '../core/limits/service-limits.js';

/** How long to wait before retrying after EAGAIN. */
const RETRY_MS = 20;

export class LogStream {
  private readonly fd: number;
  private waiting: string[] = [];
  private waitingLength = 0;
  private isWriting = false;
  private onIdle: (() => void)[] = [];

  constructor(fd: number) {
    this.fd = fd;
  }

  /** Queues one line, including its newline. */
  write(line: string): void {
    if (this.waitingLength + line.length > LOG_BYTES_MAX) return;
    this.waiting.push(line);
    this.waitingLength += line.length;
    if (!this.isWriting) this.writeWaiting();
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

  private writeWaiting(): void {
    this.isWriting = this.waiting.length > 0;
    if (!this.isWriting) {
      for (const idle of this.onIdle.splice(0)) idle();
      return;
    }
    const bytes = Buffer.from(this.waiting.join(''));
    this.waiting = [];
    this.waitingLength = 0;
    this.writeBytes(bytes);
  }

  private writeBytes(bytes: Uint8Array): void {
    write(this.fd, bytes, 0, bytes.length, null, (fault, written) => {
      if (fault?.code === 'EAGAIN') setTimeout(() => this.writeBytes(bytes), RETRY_MS);
      else if (fault === null && written < bytes.length) this.writeBytes(bytes.subarray(written));
      // There is nowhere to report a failed write, so carry on with the next lines.
      else this.writeWaiting();
    });
  }
}
