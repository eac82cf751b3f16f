/**
 * A value that is loaded from files, and loaded again when they change.
 *
 * Invariants:
 * - Files are compared by content, so a swapped link, a rename and a write in place all count.
 * - A periodic check reads the files whose stamp has changed, and some others in turn, because a stamp can miss a change.
 * - The old value stays until a new one has loaded whole. The same content is never tried twice in a row.
 * - Checks run one after another, so an older content can't replace a newer one.
 */
import { statSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { refuse } from '../core/error-codes.js';
import { certificatesIn } from './certificates.js';
import { plainContent, type ReadFile, readLoginFile } from './tls-files.js';

/** Makes the value, or throws. It must read every file with `read`, and may learn paths from the files that it reads. */
export type Load<Value> = (read: ReadFile) => Value;

/** Gets each later value before it becomes the current one. Throwing refuses it. */
export type OnRenewal<Value> = (value: Value) => void | Promise<void>;

/** By path. A file that can't be read has no content. */
type Contents = Map<string, Buffer | undefined>;

/** More than a pair with its authorities, so only a logins file takes turns. All of 1,000 are read in about a minute. */
const READS_IN_TURN = 32;

/** A file with certificates that went into a value. */
export interface PemFile {
  readonly path: string;
  readonly use: 'ca' | 'cert';
  readonly content: Buffer;
}

export class FollowedFiles<Value> {
  value: Value;
  /** Those of the current value. */
  pemFiles: readonly PemFile[];
  /** Why the files as they are now can't be used. */
  fault: string | undefined;
  /** Called after each attempt to load changed files. */
  onAttempt: (() => void) | undefined;
  readonly #load: Load<Value>;
  readonly #onRenewal: OnRenewal<Value> | undefined;
  /** What pipes gave at the start, as in `ca=/dev/stdin`. They can't be read again. */
  readonly #piped = new Map<string, Buffer>();
  #tried: Contents = new Map();
  #seen: Contents = new Map();
  /** By path, each from just before its content in `#seen` was read. */
  #stamps = new Map<string, string | undefined>();
  #turn = 0;
  #checks: Promise<void> = Promise.resolve();

  /** Loads the first value, and throws what `load` throws. */
  constructor(load: Load<Value>, onRenewal?: OnRenewal<Value>) {
    this.#load = load;
    this.#onRenewal = onRenewal;
    [this.value, this.pemFiles] = this.#loadWith((owner, path) => {
      const content = this.#piped.get(path) ?? this.#tried.get(path) ?? readLoginFile(owner, path);
      (isSpecial(path) ? this.#piped : this.#tried).set(path, content);
      return content;
    });
  }

  /**
   * Loads the files if they have changed. With `mustRest`, they must also be as the last check saw them, which gives a
   * writer time to finish both files of a pair.
   */
  check(mustRest = false): Promise<void> {
    return (this.#checks = this.#checks.then(async () => {
      const before = this.#seen;
      const now = (this.#seen = await this.#look(mustRest));
      if (!areSame(now, this.#tried) && (!mustRest || areSame(now, before))) await this.#renew(now);
    }));
  }

  async #look(trustsStamps: boolean): Promise<Contents> {
    const paths = [...this.#tried.keys()];
    const stamps = await Promise.all(paths.map(stampOf));
    const turn = this.#turn++ % Math.ceil(paths.length / READS_IN_TURN);
    const now: Contents = new Map();
    for (const [at, path] of paths.entries()) {
      const [stamp, seen] = [stamps[at], this.#seen.get(path)];
      const isSettled = stamp === this.#stamps.get(path) && isSame(seen, this.#tried.get(path));
      const known = trustsStamps && isSettled && Math.floor(at / READS_IN_TURN) !== turn ? seen : undefined;
      now.set(path, stamp === undefined ? undefined : (known ?? (await contentOf(path))));
    }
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
    try {
      const [value, pemFiles] = this.#loadWith(read);
      const broken = pemFiles.find(({ content }) => certificatesIn(content).includes(undefined));
      if (broken) refuse('invalid_request', `The file ${broken.path} has a certificate that is cut off or damaged.`);
      await this.#onRenewal?.(value);
      [this.value, this.pemFiles, this.fault] = [value, pemFiles, undefined];
    } catch (thrown) {
      this.fault = (thrown as Error).message;
    }
    this.onAttempt?.();
  }

  #loadWith(read: ReadFile): [Value, PemFile[]] {
    const pemFiles = new Map<string, PemFile>();
    const value = this.#load((owner, path, use, toPem = (content) => content) => {
      const content = toPem(read(owner, path));
      if (use === 'ca' || use === 'cert') pemFiles.set(`${use} ${path}`, { path, use, content });
      return content;
    });
    return [value, [...pemFiles.values()]];
  }
}

/** True for a pipe, a device or a folder. Reading a pipe could stall the process. */
function isSpecial(path: string): boolean {
  try {
    return !statSync(path).isFile();
  } catch {
    return false;
  }
}

/** Returns a text that a write or a swap changes, or undefined unless the path leads to a regular file. */
async function stampOf(path: string): Promise<string | undefined> {
  const stats = await stat(path).catch(() => undefined);
  return stats?.isFile() ? `${stats.ino} ${stats.size} ${stats.mtimeMs} ${stats.ctimeMs}` : undefined;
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
