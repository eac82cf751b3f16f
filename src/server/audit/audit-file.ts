/**
 * Appends lines to `audit.file` without making the service wait.
 *
 * Invariants:
 * - Each line is written whole, or is handed back through its `onFailed`.
 * - Before each write, the file is reopened if its path now names another file. So logrotate needs no signal.
 * - A line never continues one that a full disk or a crash has torn.
 */
import { close, constants, fstatSync, open, openSync, readSync, type Stats, write } from 'node:fs';
import { stat } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { AUDIT_BYTES_MAX, lineEndsIn } from './line-text.js';
import { openDescriptor } from '../../core/open-descriptor.js';

/** Without O_NONBLOCK, a pipe that nobody reads would hold a thread, and the process couldn't exit. */
const FLAGS = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NONBLOCK;
const MODE = 0o600;

/** How long to wait before retrying after EAGAIN. */
const RETRY_MS = 20;

/** How long `close` waits for the last lines. The rest go to the log, and both steps fit in a shutdown's 2 s margin. */
const CLOSE_MS_MAX = 500;

const TOO_SLOW = 'The file takes lines too slowly.';

const openFile = promisify(open);
const closeFile = promisify(close);
const writeBytes = promisify(write);

interface Line {
  readonly text: string;
  onFailed(reason: string): void;
}

interface OpenFile {
  readonly fd: number;
  readonly stats: Stats;
  /** True if the file ends in the middle of a line. */
  isTorn: boolean;
}

export class AuditFile {
  readonly #path: string;
  #file: OpenFile;
  #waiting: Line[] = [];
  #waitingLength = 0;
  /** The lines of the current write that aren't completely in the file yet. */
  #unwritten: Line[] = [];
  #writing: Promise<void> | undefined;
  #isClosed = false;

  /** Throws if the file can't be opened. */
  constructor(path: string) {
    this.#path = path;
    this.#file = inspected(openSync(path, FLAGS, MODE), path);
  }

  /** Queues one line, including its newline. */
  write(text: string, onFailed: Line['onFailed']): void {
    if (this.#isClosed) return onFailed('The file is closed.');
    if (this.#waitingLength + text.length > AUDIT_BYTES_MAX) return onFailed(TOO_SLOW);
    this.#waiting.push({ text, onFailed });
    this.#waitingLength += text.length;
    this.#writing ??= this.#writeWaiting();
  }

  /** Resolves when each line so far is written or has failed. */
  async flush(): Promise<void> {
    await this.#writing;
  }

  /** The lines that aren't written within `waitMsMax` fail. */
  async close(waitMsMax: number = CLOSE_MS_MAX): Promise<void> {
    const waited = new AbortController();
    const closing = this.flush().then(() => {
      this.#isClosed = true;
      return closeFile(this.#file.fd).catch(() => undefined);
    });
    await Promise.race([closing, pause(waitMsMax, undefined, { signal: waited.signal })]);
    waited.abort();
    this.#isClosed = true;
    for (const line of [...this.#unwritten.splice(0), ...this.#waiting.splice(0)]) line.onFailed(TOO_SLOW);
  }

  async #writeWaiting(): Promise<void> {
    while (this.#waiting.length > 0) {
      this.#unwritten = this.#waiting.splice(0);
      this.#waitingLength = 0;
      try {
        await this.#followPath();
        await this.#append();
      } catch (thrown) {
        for (const line of this.#unwritten.splice(0)) line.onFailed((thrown as Error).message);
      }
    }
    this.#writing = undefined;
  }

  async #followPath(): Promise<void> {
    const { fd, stats } = this.#file;
    const named = await stat(this.#path).catch(() => undefined);
    if (named?.ino === stats.ino && named.dev === stats.dev) return;
    this.#file = inspected(await openFile(this.#path, FLAGS, MODE), this.#path);
    await closeFile(fd);
  }

  async #append(): Promise<void> {
    const file = this.#file;
    if (file.isTorn) this.#unwritten.unshift({ text: '\n', onFailed: () => undefined });
    let bytes = Buffer.from(this.#unwritten.map(({ text }) => text).join(''));
    while (this.#unwritten.length > 0) {
      const written = await writeSome(file.fd, bytes);
      if (written === 0) continue;
      this.#unwritten.splice(0, lineEndsIn(bytes.subarray(0, written)));
      file.isTorn = lineEndsIn(bytes.subarray(written - 1, written)) === 0;
      bytes = bytes.subarray(written);
    }
  }
}

/** Returns how many bytes were taken. For a full pipe that is 0, after a pause. */
async function writeSome(fd: number, bytes: Uint8Array): Promise<number> {
  try {
    return (await writeBytes(fd, bytes)).bytesWritten;
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code !== 'EAGAIN') throw thrown;
    return pause(RETRY_MS, 0);
  }
}

function inspected(fd: number, path: string): OpenFile {
  const stats = fstatSync(fd);
  return { fd, stats, isTorn: stats.isFile() && stats.size > 0 && !endsLine(path, stats.size) };
}

/** True if the file ends in a newline. False if it can't be read, which at worst adds a harmless empty line. */
function endsLine(path: string, size: number): boolean {
  const last = new Uint8Array(1);
  try {
    using opened = openDescriptor(path, 'r');
    readSync(opened.fd, last, 0, 1, size - 1);
    return lineEndsIn(last) === 1;
  } catch {
    return false;
  }
}
