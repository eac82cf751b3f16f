/** Follows a page in a folder of its own, with a shell that has no options set, so that a test can also make slips. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { type Block, blocksOf } from '../../docs/pages.js';
import { type Ended, MAIN } from '../../support/command.js';

export class Recipe {
  /** Holds the page's files and `winnow`, and comes first on `PATH`. It is removed when the test ends. */
  readonly folder = mkdtempSync(join(tmpdir(), 'winnow-recipe-'));
  /** The page's blocks that are neither a file nor an output, in their order. */
  readonly commands: string[] = [];

  /** `page` is a path, or some of a page's blocks. `replacements` has the test's own addresses, names and folders. */
  constructor(page: string | readonly Block[], replacements: Readonly<Record<string, string>> = {}) {
    onTestFinished(() => rmSync(this.folder, { recursive: true }));
    this.writeProgram('winnow', `exec "${process.execPath}" "${MAIN}" "$@"`);
    const blocks = typeof page === 'string' ? blocksOf(page) : page;
    for (const { file, language, text: inPage } of blocks) {
      const inTest = Object.entries(replacements).reduce((all, [from, to]) => all.replaceAll(from, to), inPage);
      if (file !== undefined) writeFileSync(join(this.folder, file), inTest);
      else if (language !== 'text') this.commands.push(inTest);
    }
  }

  writeProgram(name: string, script: string): void {
    writeFileSync(join(this.folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }

  /** Runs the blocks in one new shell. The exit code is that of the last command. */
  async run(...blocks: string[]): Promise<Ended> {
    const env = { PATH: `${this.folder}:${process.env['PATH']}`, LANG: 'C.UTF-8' };
    const shell = spawn('bash', ['-c', blocks.join('\n')], {
      cwd: this.folder,
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const [[code], out, error] = await Promise.all([once(shell, 'exit'), text(shell.stdout), text(shell.stderr)]);
    return { code, out, error };
  }
}
