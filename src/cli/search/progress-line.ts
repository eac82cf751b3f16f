/**
 * Shows a scan's progress on one line of the terminal. Prints nothing if the stream isn't a terminal.
 */
import { figure } from '../../core/figure.js';
import type { WriteStream } from 'node:tty';
import { PROCESS_CLOCK } from '../../core/clock.js';

/** Minimum time between updates. Terminals are slow, and nobody can read faster. */
const UPDATE_MS = 100;

export type Terminal = Pick<WriteStream, 'isTTY' | 'write'> & { readonly columns?: number };

export class ProgressLine {
  private readonly stream: Terminal;
  private readonly startedAt = PROCESS_CLOCK.nowMs();
  private shownAt = Number.NEGATIVE_INFINITY;
  private shown: string | undefined;

  constructor(stream: Terminal) {
    this.stream = stream;
  }

  /** The most characters that fit without wrapping. */
  get width(): number {
    return (this.stream.columns || Infinity) - 1;
  }

  /** Shows the record counts, the bytes read and the rate, at most once every UPDATE_MS. */
  show(examined: number, matched: number, bytes: number): void {
    const now = PROCESS_CLOCK.nowMs();
    if (!this.stream.isTTY || now - this.shownAt < UPDATE_MS) return;
    this.shownAt = now;
    const mib = bytes / (1024 * 1024);
    const rate = mib / Math.max((now - this.startedAt) / 1000, 0.001);
    this.showText(
      `${figure(examined)} examined, ${figure(matched)} matched, ${mib.toFixed(0)} MiB, ${rate.toFixed(0)} MiB/s`,
    );
  }

  /** Truncates the text to the terminal's width, because a line that wraps can't be erased. */
  showText(text: string): void {
    // Skip needless writes: each one erases whatever else is on the line, such as a pager's prompt.
    if (text === this.shown) return;
    this.shown = text;
    this.stream.write(`\r\u001b[K${text.slice(0, this.width)}`);
  }

  /** Erases the progress line, so that other output starts on an empty line. */
  clear(): void {
    if (this.shown === undefined) return;
    this.shown = undefined;
    this.stream.write('\r\u001b[K');
  }
}
