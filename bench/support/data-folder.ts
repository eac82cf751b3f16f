/** Lets the option `--data DIR` keep generated files from one run of a benchmark to the next. */
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { dirname } from 'node:path';

/** Calls `write` to make the file or folder at `path`, unless it exists. Returns `path`. */
export function writeUnlessKept(path: string, write: (path: string) => void): string {
  if (existsSync(path)) return path;
  mkdirSync(dirname(path), { recursive: true });
  // An interrupted run must not leave half a file under the final name.
  const partial = `${path}.${process.pid}`;
  write(partial);
  renameSync(partial, path);
  return path;
}
