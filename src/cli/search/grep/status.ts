/** Shows on a terminal how far `winnow grep` has read, and ends with one line that says why it stopped. */
import { timeOf } from '../../../scan/describe/record-text.js';
import { figure, percent } from '../../terminal-text.js';
import { ProgressLine, type Terminal } from '../progress-line.js';

/** The line appears once nothing was printed for this long, so a short search has none and records don't flicker. */
const QUIET_MS = 500;
const UPDATE_MS = 200;

export class GrepStatus {
  examined = 0;
  selected = 0;
  bad = 0;
  unvalidated = 0;
  /** Of the log that is being read: the time that the search has reached, and the share of its range, from 0 to 1. */
  reached: { readonly timeUs: number | undefined; readonly share: number | undefined } | undefined;
  private readonly terminal: Terminal;
  private readonly line: ProgressLine;
  private readonly timer: NodeJS.Timeout | undefined;
  private ticks = 0;
  private quietTicks = 0;

  constructor(terminal: Terminal, isWanted: boolean) {
    this.terminal = terminal;
    this.line = new ProgressLine(terminal);
    if (!isWanted || !terminal.isTTY) return;
    this.timer = setInterval(() => this.tick(), UPDATE_MS).unref();
    process.once('SIGINT', this.interrupt);
  }

  /** Call this before anything else is printed. */
  makeRoom(): void {
    this.quietTicks = 0;
    this.line.clear();
  }

  /** Prints the last line if the search was long, or `isDue` anyway. */
  end(why: string, isDue: boolean): void {
    if (this.timer === undefined) return;
    clearInterval(this.timer);
    process.off('SIGINT', this.interrupt);
    this.line.clear();
    if (isDue || this.ticks * UPDATE_MS >= QUIET_MS) this.terminal.write(`${this.text()}; ${why}\n`);
  }

  /** The command still dies of the signal, so that a script that runs it stops too. */
  private readonly interrupt = (): void => {
    this.terminal.write('\r\u001b[K');
    this.end('stopped by Ctrl-C', true);
    process.kill(process.pid, 'SIGINT');
  };

  private tick(): void {
    this.ticks += 1;
    this.quietTicks += 1;
    // Until a pipe's first record, its writer may be asking for a password on this line.
    if (this.quietTicks * UPDATE_MS >= QUIET_MS && (this.examined > 0 || this.reached)) this.line.showText(this.text());
  }

  private text(): string {
    const { examined, selected, bad, unvalidated, reached } = this;
    const time = timeOf(BigInt(reached?.timeUs ?? 0))?.replace(/\.\d+/, '');
    return (
      `${figure(selected)} ${selected === 1 ? 'match' : 'matches'} in ${figure(examined)} ` +
      `${examined === 1 ? 'record' : 'records'}${reached?.share === undefined ? '' : ` (${percent(reached.share, 1)})`}` +
      `${bad > 0 ? `, ${figure(bad)} bad` : ''}${unvalidated > 0 ? `, ${figure(unvalidated)} not validated` : ''}` +
      `${time === undefined ? '' : `, reached ${time}`}`
    );
  }
}
