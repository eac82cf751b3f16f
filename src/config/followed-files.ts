/**
 * A value that is loaded from files, and loaded again when they change.
 *
 * Invariants:
 * - Files are compared by content, so a swapped link, a rename and a write in place all count.
 * - A periodic check reads the files whose *stamp* (inode, size, mtime and ctime) has changed. It also reads some of
 *   the other files in rotation, because a stamp can miss a change.
 * - The old value stays until a new one has loaded completely. One exception: if a new certificate or key is invalid,
 *   the new CA file is still loaded with the old certificate and key, because a CA may have been removed from it.
 * - Content that failed to load is tried again only when a certificate in it becomes valid.
 * - Checks run one after another, so an older content can't replace a newer one.
 */
import type { X509Certificate } from 'node:crypto';
import { type Stats, statSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { WALL_CLOCK } from '../core/clock.js';
import { refuse } from '../core/error-codes.js';
import { unlessThrown } from '../core/unless-thrown.js';
import { type PemFile, renewalFault } from './certificates.js';
import { plainContent, type ReadFile, readLoginFile } from './tls-files.js';
import { LOGIN_FILE_BYTES_MAX, type TlsUse } from './tls-settings.js';

/** Makes the value, or throws. It must read every file with `read`, and may learn paths from the files that it reads. */
export type Load<Value> = (read: ReadFile) => Value;

/** Called with each reloaded value before it becomes the current one. If this throws, the old value stays. */
export type OnRenewal<Value> = (value: Value) => void | Promise<void>;

/** By path. A file that can't be read has no content. */
type Contents = Map<string, Buffer | undefined>;

/**
 * How many seemingly unchanged files one periodic check reads. This is more than a certificate, key and CA file, so
 * only the many files of a logins file are read in rotation. 1,000 files are all read in about a minute.
 */
const READS_IN_TURN = 32;

export class FollowedFiles<Value> {
  value: Value;
  /** The PEM files that the current value was loaded from. */
  pemFiles: readonly PemFile[];
  /** Why the files as they are now can't be used. */
  fault: string | undefined;
  /**
   * True if the last change replaced a file, as a rename or a swapped symlink does, instead of writing to it in place.
   */
  wasSwapped = false;
  /** Called after each attempt to load changed files. */
  onAttempt: (() => void) | undefined;
  readonly #load: Load<Value>;
  readonly #onRenewal: OnRenewal<Value> | undefined;
  /** What pipes gave at the start, as in `ca=/dev/stdin`. They can't be read again. */
  readonly #piped = new Map<string, Buffer>();
  #tried: Contents = new Map();
  /** The files' contents at the last load that succeeded completely. */
  #loaded = this.#tried;
  #retryAtMs = Infinity;
  #seen: Contents = new Map();
  /** Each file's stamp, by path. It was taken just before the file's content in `#seen` was read. */
  #stamps = new Map<string, string | undefined>();
  /** By path, as of the last check. */
  #inodes = new Map<string, number | undefined>();
  #turn = 0;
  #checks: Promise<void> = Promise.resolve();

  /** Loads the first value, and throws what `load` throws. */
  constructor(load: Load<Value>, onRenewal?: OnRenewal<Value>) {
    this.#load = load;
    this.#onRenewal = onRenewal;
    const read: ReadFile = (owner, path) => {
      const content = this.#piped.get(path) ?? this.#tried.get(path) ?? readLoginFile(owner, path);
      (isSpecial(path) ? this.#piped : this.#tried).set(path, content);
      this.#inodes.set(path, unlessThrown(() => statSync(path))?.ino);
      return content;
    };
    const pemFiles: PemFile[] = (this.pemFiles = []);
    this.value = load(Object.assign(read, { onPem: (file: PemFile) => pemFiles.push(file) }));
  }

  /**
   * Reloads the files if they have changed. With `mustRest`, they must also be unchanged since the previous check,
   * which gives a writer time to finish both a certificate and its key.
   */
  check(mustRest = false): Promise<void> {
    return (this.#checks = this.#checks.then(async () => {
      const before = this.#seen;
      const now = (this.#seen = await this.#look(mustRest));
      const isDue = !areSame(now, this.#tried) || WALL_CLOCK.unixMs() >= this.#retryAtMs;
      if (isDue && (!mustRest || areSame(now, before))) await this.#renew(now);
    }));
  }

  async #look(trustsStamps: boolean): Promise<Contents> {
    const paths = [...this.#tried.keys()];
    const stats = await Promise.all(paths.map((path) => stat(path).catch(() => undefined)));
    const stamps = stats.map(stampOf);
    const turn = this.#turn++ % Math.ceil(paths.length / READS_IN_TURN);
    const now: Contents = new Map();
    for (const [at, path] of paths.entries()) {
      const [stamp, seen] = [stamps[at], this.#seen.get(path)];
      const isSettled = stamp === this.#stamps.get(path) && isSame(seen, this.#tried.get(path));
      const known = trustsStamps && isSettled && Math.floor(at / READS_IN_TURN) !== turn ? seen : undefined;
      now.set(path, stamp === undefined ? undefined : (known ?? (await contentOf(path))));
      const inode = this.#inodes.get(path);
      if (!isSame(now.get(path), seen)) this.wasSwapped = inode !== undefined && inode !== stats[at]?.ino;
    }
    this.#inodes = new Map(paths.map((path, at) => [path, stats[at]?.ino]));
    this.#stamps = new Map(paths.map((path, at) => [path, stamps[at]]));
    return now;
  }

  async #renew(seen: Contents): Promise<void> {
    const tried: Contents = (this.#tried = new Map());
    const read: ReadFile = (owner, path) => {
      const piped = this.#piped.get(path);
      if (piped !== undefined) return piped;
      const known = tried.get(path) ?? seen.get(path);
      tried.set(path, known);
      if (isSpecial(path)) refuse('invalid_request', `${owner}: ${path} is not a regular file.`);
      const content = known ?? readLoginFile(owner, path);
      tried.set(path, content);
      return content;
    };
    this.#retryAtMs = Infinity;
    const fault = await this.#attempt(read);
    if (fault === undefined) this.#loaded = tried;
    else if (this.pemFiles.some(({ use }) => use === 'ca')) {
      const readOldPair: ReadFile = (owner, path, use) =>
        (use === 'ca' ? undefined : this.#loaded.get(path)) ?? read(owner, path);
      await this.#attempt(readOldPair);
    }
    this.fault = fault;
    this.onAttempt?.();
  }

  /** Returns why the value couldn't be replaced. */
  async #attempt(read: ReadFile): Promise<string | undefined> {
    const pemFiles: PemFile[] = [];
    const certificatesOf = (wanted: TlsUse): X509Certificate[] =>
      this.pemFiles.flatMap(({ use, certificates }) => (use === wanted ? certificates : []));
    const inUse = { ca: certificatesOf('ca'), cert: certificatesOf('cert'), key: [] };
    const onPem = (file: PemFile): void => {
      const held = renewalFault(file, inUse[file.use], WALL_CLOCK.unixMs());
      if (held === undefined) return void pemFiles.push(file);
      this.#retryAtMs = Math.min(this.#retryAtMs, held.untilMs);
      refuse('invalid_request', held.fault);
    };
    try {
      const value = this.#load(Object.assign(read, { onPem }));
      await this.#onRenewal?.(value);
      [this.value, this.pemFiles] = [value, pemFiles];
      return undefined;
    } catch (thrown) {
      return (thrown as Error).message;
    }
  }
}

/** True for a pipe, a device or a folder. Reading a pipe could stall the process. */
function isSpecial(path: string): boolean {
  return unlessThrown(() => statSync(path))?.isFile() === false;
}

/** Returns a text that changes with each write or replacement. Undefined unless the file is regular and not too big. */
function stampOf(stats: Stats | undefined): string | undefined {
  return stats?.isFile() && stats.size <= LOGIN_FILE_BYTES_MAX
    ? `${stats.ino} ${stats.size} ${stats.mtimeMs} ${stats.ctimeMs}`
    : undefined;
}

async function contentOf(path: string): Promise<Buffer | undefined> {
  try {
    return plainContent(await readFile(path));
  } catch {
    // Loading reads the file again, and says why it can't.
    return undefined;
  }
}

function isSame(one?: Buffer, other?: Buffer): boolean {
  return one && other ? one.equals(other) : one === other;
}

function areSame(one: Contents, other: Contents): boolean {
  return one.size === other.size && [...one].every(([path, content]) => isSame(content, other.get(path)));
}
