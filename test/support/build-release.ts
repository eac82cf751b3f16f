/** Builds an earlier release from git's history, which needs npm's registry. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** `folder` must be empty. Returns the path of that release's command. */
export async function buildRelease(commit: string, folder: string): Promise<string> {
  await run('git', ['archive', '--output', join(folder, 'source.tar'), commit]);
  await run('tar', ['-xf', 'source.tar'], { cwd: folder });
  await run('npm', ['ci', '--no-audit'], { cwd: folder });
  return join(folder, 'dist/src/cli/main.js');
}
