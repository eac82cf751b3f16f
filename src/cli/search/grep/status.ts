/**
 * Shows on a terminal how far `winnow grep` has read, and ends with one line that says why it stopped.
 *
 * A scan on the main thread delays timers. So each step of a search also checks the clock, and redraws the line if due.
 */
import { type Clock, PROCESS_CLOCK } from '../../../core/clock.js';
import { timeOf } from '../../../engine/scan/describe/record-text.js';
import { figure, percent } from '../../terminal-text.js';
import { ProgressLine, type Terminal } from '../progress-line.js';
import { type GrepInput, RunShare } from './run-share.js';
import type { Tally } from './tally.js';

/** The line appears after this long, so a short search has none. It stays away as long after output to a pipe. */
const QUIET_MS = 500;
const UPDATE_MS = 200;

/** A file is read ahead of its search, and may grow. So its last byte doesn't show as 100%. */
const FILE_SHARE_MAX = 0.999;

/** What a running search has found, and would lose by Ctrl-C. */
interface Unprinted {
  readonly tally: Tally | undefined;
  /** How many matches are still buffered in a merge of partitions. They are neither in `selected` nor in the tally. */
  waiting(): number;
}

export class GrepStatus {
  examined = 0;
  /** True if `examined` excludes partitions or offsets that the expression rules out. */
  isNarrowed = false;
  selected = 0;
  bad = 0;
  unvalidated = 0;
  /** False to hide the unvalidated count, unless `--validate` was given. A text search skips most records safely. */
  showsUnvalidated = true;
  unprinted: Unprinted | undefined;
  /** Set while `--latest` reads only keys. */
  keysRead: number | undefined;
  /** Of the log that is being read: the time that the search has reached, and the share of its range, from 0 to 1. */
  reached: { readonly timeUs: number | undefined; readonly share: number | undefined } | undefined;
  private readonly terminal: Terminal;
  private readonly line: ProgressLine;
  private readonly clock: Clock;
  private readonly runShare: RunShare;
  private readonly startMs: number;
  private timer: NodeJS.Timeout | undefined;
  private quietSinceMs: number;
  private updatedMs = -Infinity;
  private input: GrepInput | undefined;
  private fileShare: number | undefined;
  /** The share of all inputs and the time left, as far as they are known. */
  private progressParts: string[] = [];

  /** `inputs` are those that are read to their end, in their order. */
  constructor(terminal: Terminal, isWanted: boolean, inputs: readonly GrepInput[], clock: Clock = PROCESS_CLOCK) {
    this.terminal = terminal;
    this.line = new ProgressLine(terminal);
    this.clock = clock;
    this.runShare = new RunShare(inputs);
    this.startMs = this.quietSinceMs = clock.nowMs();
    if (!isWanted || !terminal.isTTY) return;
    this.timer = setInterval(() => this.update(), UPDATE_MS / 2).unref();
    process.once('SIGINT', this.interrupt);
  }

  begin(input: GrepInput): void {
    this.input = input;
    this.reached = undefined;
    this.fileShare = undefined;
  }

  /** The share of all inputs that was read, from 0 to 1, if it is known. */
  get shareRead(): number | undefined {
    const ofInput = this.reached === undefined ? this.fileShare : this.reached.share;
    return ofInput === undefined ? undefined : this.runShare.at(this.input!, ofInput);
  }

  /** Records the progress in a log. The time reached is an estimate that can move back, so the furthest is kept. */
  reachInLog(timeUs: number | undefined, share: number | undefined, isBackwards: boolean = false): void {
    const before = this.reached?.timeUs;
    const further = isBackwards ? Math.min : Math.max;
    this.reached = { timeUs: before === undefined ? timeUs : further(before, timeUs ?? before), share };
    this.update();
  }

  /** `position` counts the bytes as they are stored, also if they are compressed. */
  reachInFile(position: number): void {
    this.noteFilePosition(position);
    this.update();
  }

  /** The same without drawing, for a position whose records are about to be counted and printed. */
  noteFilePosition(position: number): void {
    if (this.input?.kind === 'file') this.fileShare = Math.min(position / this.input.bytes, FILE_SHARE_MAX);
  }

  /** Erases the status line. Call this before anything else is printed. */
  clearForOutput(): void {
    this.quietSinceMs = this.clock.nowMs();
    this.line.clear();
  }

  /** Redraws the status line below the new output, if it has a percentage. Call this once the output is written. */
  resume(): void {
    if (this.progressParts.length === 0) return;
    this.progressParts = this.progressPartsAt(this.clock.nowMs());
    this.quietSinceMs = this.startMs;
    this.show();
  }

  /** Prints the last line if the search was long, or `isDue` anyway. */
  end(why: string, isDue: boolean): void {
    if (this.timer === undefined) return;
    clearInterval(this.timer);
    this.timer = undefined;
    process.off('SIGINT', this.interrupt);
    this.line.clear();
    if (!isDue && this.clock.nowMs() - this.startMs < QUIET_MS) return;
    const share = this.reached?.share;
    this.terminal.write(`${this.parts(share === undefined ? [] : [percent(share, 1)]).join(', ')}; ${why}\n`);
  }

  /**
   * Handles Ctrl-C, then raises SIGINT again, so that a calling script stops too. Partial counts go to the terminal,
   * because in a redirected file they would look like the full result.
   */
  private readonly interrupt = (): void => {
    this.terminal.write('\r\u001b[K');
    const { waiting } = this;
    const tally = this.unprinted?.tally;
    const rows = tally?.rows().map(({ count, label }) => `${count}\t${label}\n`) ?? [];
    this.terminal.write(rows.join(''));
    const notes = ['stopped by Ctrl-C'];
    if (rows.length > 0) notes.push('the counts above are partial');
    if (waiting > 0) notes.push(`${figure(waiting)} found but not yet ${tally === undefined ? 'printed' : 'counted'}`);
    this.end(notes.join('; '), true);
    process.kill(process.pid, 'SIGINT');
  };

  private update(): void {
    const nowMs = this.clock.nowMs();
    if (this.timer === undefined || nowMs - this.updatedMs < UPDATE_MS) return;
    this.updatedMs = nowMs;
    this.progressParts = this.progressPartsAt(nowMs);
    this.show();
  }

  private progressPartsAt(nowMs: number): string[] {
    const share = this.shareRead;
    if (share === undefined) return [];
    const leftMs = this.runShare.leftMs(share, nowMs);
    return leftMs === undefined ? [percent(share, 1)] : [percent(share, 1), `${roughTime(leftMs)} left`];
  }

  /** Draws the line. A narrow terminal gets fewer parts, and the percentage and time left are dropped last. */
  private show(): void {
    if (this.timer === undefined || this.clock.nowMs() - this.quietSinceMs < QUIET_MS) return;
    // Until a pipe's first record, its writer may be asking for a password on this line.
    if (this.examined === 0 && this.reached === undefined && this.fileShare === undefined) return;
    const forms = [this.parts(this.progressParts), [...this.progressParts, this.matches]].flatMap(shorterAndShorter);
    this.line.showText(forms.find((form) => form.length <= this.line.width) ?? '');
  }

  private get waiting(): number {
    return this.unprinted?.waiting() ?? 0;
  }

  private get matches(): string {
    const found = this.selected + this.waiting;
    return `${figure(found)} ${found === 1 ? 'match' : 'matches'}`;
  }

  private parts(progressParts: readonly string[]): string[] {
    const { examined, bad, unvalidated, reached, keysRead } = this;
    if (keysRead !== undefined) return [`read the keys of ${figure(keysRead)} records`];
    const counts = `${this.matches} in ${figure(examined)} ${examined === 1 ? 'record' : 'records'}`;
    const parts = [progressParts.length === 0 ? counts : `${counts} (${progressParts.join(', ')})`];
    const time = timeOf(BigInt(reached?.timeUs ?? 0))?.replace(/\.\d+/, '');
    if (bad > 0) parts.push(`${figure(bad)} bad`);
    if (unvalidated > 0 && this.showsUnvalidated) parts.push(`${figure(unvalidated)} not validated`);
    if (time !== undefined) parts.push(`reached ${time}`);
    return parts;
  }
}

/** For example `a, b, c`, then `a, b`, then `a`. */
function shorterAndShorter(parts: readonly string[]): string[] {
  return parts.map((_, dropped) => parts.slice(0, parts.length - dropped).join(', '));
}

function roughTime(ms: number): string {
  const seconds = Math.max(Math.round(ms / 1000), 1);
  if (seconds < 100) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  return minutes < 100 ? `${minutes} min` : `${figure(Math.round(minutes / 60))} h`;
}
