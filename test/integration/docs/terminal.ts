/** A bash session that keeps its variables and functions between commands, as a reader's terminal does. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

const DONE = '--- done ---';

export class Terminal {
  private readonly shell: ChildProcessWithoutNullStreams;
  private readonly lines: AsyncIterator<string>;
  private readonly closed: Promise<unknown>;
  private errors = '';

  constructor(cwd: string, env: Readonly<Record<string, string>>) {
    // The shell gets its own process group, so that `close` also ends the programs it started.
    this.shell = spawn('bash', ['-eu', '-o', 'pipefail'], { cwd, env, detached: true });
    this.closed = new Promise((resolve) => this.shell.once('close', resolve));
    this.lines = createInterface({ input: this.shell.stdout })[Symbol.asyncIterator]();
    this.shell.stderr.on('data', (chunk: Buffer) => (this.errors += chunk.toString()));
  }

  /** Runs commands and returns their standard output. Throws if one of them fails. */
  run(commands: string): Promise<string> {
    return this.runUntil(commands, DONE);
  }

  /** Like `run`, but returns as soon as a line of output contains `marker`. The commands may still be running. */
  async runUntil(commands: string, marker: string): Promise<string> {
    this.shell.stdin.write(`{\n${commands}\n} < /dev/null\necho; echo '${DONE}'\n`);
    let output = '';
    for (let line = await this.lines.next(); line.done !== true; line = await this.lines.next()) {
      if (line.value.includes(marker)) return output.trimEnd();
      output += `${line.value}\n`;
    }
    await this.closed;
    throw new Error(`These commands exited with ${this.shell.exitCode}:\n${commands}\n${output}${this.errors}`);
  }

  async close(): Promise<void> {
    if (this.shell.exitCode === null && this.shell.signalCode === null) process.kill(-this.shell.pid!, 'SIGTERM');
    await this.closed;
  }
}
