/**
 * Reads and writes the files of the code cache (docs/operating/install.md "The code cache").
 *
 * Invariants:
 * - V8 runs what such a file holds. So it is read only if neither it nor its folder is a link, and only the user has
 *   access to them.
 * - A file appears whole or not at all.
 * - Nothing here throws. Without its cache, a command is only slower.
 */
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { openDescriptor } from '../../core/open-descriptor.js';

/** The code of all commands takes less than half of this. */
export const CODE_FILE_BYTES_MAX = 8 * 1024 * 1024;

/** There is one file for each combination of Node build and installation. Few users switch between more than this. */
export const CODE_FILES_MAX = 4;

/** Also matches the temporary file that a killed process has left. */
const OWN_NAME = /^[\da-f]+\.code(\.\d+)?$/;

/** Returns the cache's folder. Undefined if it is disabled or unknown, or if file owners can't be checked (Windows). */
export function codeFolderOf(variables: NodeJS.ProcessEnv): string | undefined {
  const { NODE_DISABLE_COMPILE_CACHE, NODE_COMPILE_CACHE, XDG_CACHE_HOME, HOME } = variables;
  if (NODE_DISABLE_COMPILE_CACHE || process.geteuid === undefined) return undefined;
  // The XDG specification says to ignore a relative path.
  const xdgCaches = isAbsolute(XDG_CACHE_HOME ?? '') ? XDG_CACHE_HOME : undefined;
  const caches = NODE_COMPILE_CACHE || xdgCaches || (HOME && join(HOME, '.cache'));
  // A relative path would lead into whatever folder the user is searching.
  return caches && isAbsolute(caches) ? join(caches, 'winnow/code') : undefined;
}

export function readCodeFile(path: string): Buffer | undefined {
  try {
    if (!isPrivateFolder(dirname(path))) return undefined;
    // Opening a named pipe would block.
    using opened = openDescriptor(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const stats = fstatSync(opened.fd);
    const isTrusted = stats.isFile() && stats.nlink === 1 && isPrivate(stats);
    return isTrusted && stats.size <= CODE_FILE_BYTES_MAX ? readFileSync(opened.fd) : undefined;
  } catch {
    return undefined;
  }
}

/** Replaces the file, and returns false if it can't. `content` is costly, so it is called only in a writable folder. */
export function writeCodeFile(path: string, content: () => Buffer): boolean {
  const folder = dirname(path);
  const draft = `${path}.${process.pid}`;
  try {
    // Under sudo, HOME may still be the user's, who couldn't write to folders that root makes there.
    if (process.geteuid!() === 0 && ownerOfNearest(folder) !== 0) return false;
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    if (!isPrivateFolder(folder)) return false;
    const file = openSync(draft, 'wx', 0o600);
    try {
      const bytes = content();
      if (bytes.length > CODE_FILE_BYTES_MAX) return false;
      writeFileSync(file, bytes);
      renameSync(draft, path);
    } finally {
      closeSync(file);
      rmSync(draft, { force: true });
    }
    removeOldest(folder, path);
    return true;
  } catch {
    return false;
  }
}

function removeOldest(folder: string, kept: string): void {
  const others = readdirSync(folder)
    .filter((name) => OWN_NAME.test(name))
    .map((name) => join(folder, name))
    .filter((path) => path !== kept)
    .map((path) => ({ path, writtenMs: lstatSync(path).mtimeMs }))
    .sort((a, b) => b.writtenMs - a.writtenMs);
  for (const { path } of others.slice(CODE_FILES_MAX - 1)) rmSync(path, { force: true });
}

function ownerOfNearest(path: string): number {
  return existsSync(path) ? statSync(path).uid : ownerOfNearest(dirname(path));
}

function isPrivateFolder(folder: string): boolean {
  const stats = lstatSync(folder);
  return stats.isDirectory() && isPrivate(stats);
}

function isPrivate({ uid, mode }: Stats): boolean {
  return uid === process.geteuid!() && (mode & 0o077) === 0;
}
