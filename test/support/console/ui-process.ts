/** Runs the built `winnow ui` in a child process, with temporary and state folders of its own. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { Winnow } from '../../../src/client/client.js';
import { MAIN } from '../command.js';
import { newFolder } from '../scan/column-store.js';
import { TEST_SETTINGS } from '../test-settings.js';

export interface UiOptions {
  readonly cwd?: string;
  readonly env?: Record<string, string>;
  /** Without it, standard input is no pipe. */
  readonly isPiped?: boolean;
}

export class UiProcess {
  readonly temporary = newFolder();
  readonly child: ChildProcessWithoutNullStreams;
  /** Resolves with the exit code. */
  readonly ended: Promise<number | null>;
  url = '';
  error = '';

  constructor(words: readonly string[], { cwd, env, isPiped = false }: UiOptions = {}) {
    this.child = spawn(process.execPath, [MAIN, 'ui', ...words], {
      cwd,
      env: { ...TEST_SETTINGS, TMPDIR: this.temporary, HOME: newFolder(), ...env },
      stdio: [isPiped ? 'pipe' : 'ignore', 'pipe', 'pipe'],
    }) as ChildProcessWithoutNullStreams;
    this.child.stderr.on('data', (text: Buffer) => (this.error += String(text)));
    this.ended = once(this.child, 'close').then(([code]) => code);
  }

  /** Waits for the URL. */
  async ready(): Promise<this> {
    for await (this.url of createInterface(this.child.stdout)) break;
    this.child.stdout.resume();
    if (this.url === '') throw new Error(`winnow ui ended with ${await this.ended}: ${this.error}`);
    return this;
  }

  get address(): string {
    return new URL(this.url).origin;
  }

  get secret(): string {
    return this.url.split('secret=')[1]!;
  }

  get winnow(): Winnow {
    return new Winnow({ address: this.address, token: this.secret });
  }

  /** Presses Ctrl-C. */
  stop(): Promise<number | null> {
    this.child.kill('SIGINT');
    return this.ended;
  }
}
