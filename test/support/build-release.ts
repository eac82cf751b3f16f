/** Builds an earlier release from git's history, which needs npm's registry. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { cacheFolder } from './installed.js';

const COMMAND = 'dist/src/cli/main.js';

const run = promisify(execFile);

/** `folder` must be empty. Returns the path of that release's command. */
export async function buildRelease(commit: string, folder: string): Promise<string> {
  await run('git', ['archive', '--output', join(folder, 'source.tar'), commit]);
  await run('tar', ['-xf', 'source.tar'], { cwd: folder });
  await run('npm', ['ci', '--no-audit'], { cwd: folder });
  return join(folder, COMMAND);
}

/** Like `buildRelease`, but keeps the build for later runs. */
export async function cachedRelease(commit: string): Promise<string> {
  // A native module may be built for one version of Node.
  const folder = cacheFolder(`release-${commit}-abi-${process.versions.modules}`);
  if (existsSync(folder)) return join(folder, COMMAND);
  const draft = `${folder}.${crypto.randomUUID()}`;
  mkdirSync(draft, { recursive: true });
  try {
    await buildRelease(commit, draft);
    // Another test may have built it at the same time.
    if (!existsSync(folder)) renameSync(draft, folder);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
  return join(folder, COMMAND);
}
