/** Builds an earlier release from git's history, which needs npm's registry. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { cacheFolder } from './installed.js';

const COMMAND = 'dist/src/cli/main.js';

const run = promisify(execFile);

/** Returns the path of that release's command. The build is kept for later runs. */
export async function cachedRelease(commit: string): Promise<string> {
  // Its native modules use Node-API, so one build serves every version of Node.
  const folder = cacheFolder(`release-${commit}`);
  if (existsSync(folder)) return join(folder, COMMAND);
  const draft = `${folder}.${crypto.randomUUID()}`;
  mkdirSync(draft, { recursive: true });
  try {
    await run('git', ['archive', '--output', join(draft, 'source.tar'), commit]);
    await run('tar', ['-xf', 'source.tar'], { cwd: draft });
    await run('npm', ['ci', '--no-audit'], { cwd: draft });
    // Another test may have built it at the same time.
    if (!existsSync(folder)) renameSync(draft, folder);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
  return join(folder, COMMAND);
}
