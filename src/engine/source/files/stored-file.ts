/**
 * Opens files under a root folder and nowhere else. No other code opens data files.
 *
 * A path from a request can't leave its root through `..`, an absolute path or a link. Links that stay inside are
 * followed. A path can change between checking and opening, so the opened descriptor is checked again: it must be the
 * file that the checked path still names. Refusals of requests never reveal an absolute path.
 */
import {
  type BigIntStats,
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  readlinkSync,
  readSync,
  realpathSync,
} from 'node:fs';
import { join, sep } from 'node:path';
import { bytesDigest } from '../../../core/digest.js';
import { Refusal, refuse, type ErrorCode } from '../../../core/error-codes.js';
import { unlessThrown } from '../../../core/unless-thrown.js';
import type { OpenedBefore, SegmentSource, FileState } from '../segment-source.js';

/**
 * Opens a file named on the command line, anywhere and through any link. Refuses like `Stores.open`, but the message
 * starts with `path` and there is no field.
 */
export function openFile(path: string): StoredSource {
  try {
    const real = attempt('', () => realpathSync.native(path));
    return openReal(real, '', () => true);
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    throw new Refusal({ ...thrown.problem, detail: `${path}: ${thrown.problem.detail}` });
  }
}

/** Opens the file at `path`, which `checkStorePath` accepted, under the folder `root`. `check` may refuse its real path. */
export function openUnder(
  root: string,
  path: string,
  field: string,
  check?: (realRoot: string, real: string) => void,
): StoredSource {
  const realRoot = realRootOf(root, field);
  const wanted = attempt(field, () => realpathSync.native(join(realRoot, path)));
  if (isInside(wanted, realRoot)) check?.(realRoot, wanted);
  return openReal(wanted, field, (real) => isInside(real, realRoot));
}

/** The folder at `path`, which `checkStorePath` accepted, under the folder `root`: absolute and without links. */
export function folderUnder(root: string, path: string, field: string): string {
  const realRoot = realRootOf(root, field);
  const folder = attempt(field, () => realpathSync.native(join(realRoot, path)));
  if (!isInside(folder, realRoot)) refuseOutsideStore(field);
  return folder;
}

/** Opens the file `name` in `folder`, an absolute path without links. */
export function openIn(folder: string, name: string, field: string): StoredSource {
  return openReal(join(folder, name), field, (real) => isInside(real, folder));
}

/** True for the refusal of a file or folder that is not there. */
export function isNotFound(thrown: unknown): boolean {
  return thrown instanceof Refusal && thrown.code === 'not_found';
}

/**
 * macOS has no `/proc` that tells which file was opened, but its `O_NOFOLLOW_ANY` refuses a link anywhere in the path.
 * Node has no name for that flag, and macOS refuses it together with `O_NOFOLLOW`.
 */
const NO_LINKS = process.platform === 'darwin' ? 0x2000_0000 : constants.O_NOFOLLOW;

/** Opens the file at `wanted`, a path without links, and makes sure that it is still the one it was checked to be. */
function openReal(wanted: string, field: string, mayOpen: (real: string) => boolean): StoredSource {
  if (!mayOpen(wanted)) refuseOutsideStore(field);
  // Don't follow a link that was put there since the check, and don't block on a pipe.
  const flags = constants.O_RDONLY | NO_LINKS | constants.O_NONBLOCK;
  const descriptor = attempt(field, () => openSync(wanted, flags));
  try {
    const opened = fstatSync(descriptor, { bigint: true });
    checkOpened(wanted, descriptor, opened, field, mayOpen);
    if (!opened.isFile())
      refuseAt(
        field,
        'invalid_request',
        'The path is not a regular file. Name a segment file, not a folder, pipe or device.',
      );
    return new StoredSource(descriptor, opened, field);
  } catch (thrown) {
    closeSync(descriptor);
    throw thrown;
  }
}

/** Makes sure that the file opened as `descriptor` is the one that the checked path names. */
function checkOpened(
  wanted: string,
  descriptor: number,
  opened: BigIntStats,
  field: string,
  mayOpen: (real: string) => boolean,
): void {
  const actual = pathOfDescriptor(descriptor);
  // The usual case, which renaming can't fake: the open file is at the checked path.
  if (actual === wanted) return;
  // Check the path, then the inode: if a folder was swapped for a link and back, one of the two checks catches it.
  const path = attempt(field, () => realpathSync.native(wanted));
  const named = attempt(field, () => lstatSync(wanted, { bigint: true }));
  if (!mayOpen(path) || !mayOpen(actual ?? path)) refuseOutsideStore(field);
  const isSame = path === wanted && named.dev === opened.dev && named.ino === opened.ino;
  if (!isSame) refuseAt(field, 'unavailable', 'The segment was replaced while it was being opened. Try again.');
}

/** Returns an open file's real path according to the operating system, or undefined if it can't tell. */
function pathOfDescriptor(descriptor: number): string | undefined {
  return unlessThrown(() => readlinkSync(`/proc/self/fd/${descriptor}`));
}

/** The folder of a store, without links. */
export function realRootOf(root: string, field: string): string {
  try {
    return realpathSync.native(root);
  } catch {
    // The operator has to fix this. The caller's path is not at fault.
    return refuse(
      'unavailable',
      "The folder of this store cannot be opened. Ask the service's operator to check its path and permissions.",
      { field },
    );
  }
}

/** Returns the length and identity of a listed file, to compare when it is opened later. */
export function fileSeen(stats: BigIntStats): OpenedBefore {
  return { length: Number(stats.size), identity: fileIdOf(stats) };
}

export function fileStateOf({ dev, ino, size, ctimeNs, ctimeMs }: BigIntStats): FileState {
  return { version: `${dev}:${ino}:${size}:${ctimeNs}`, changedAtMs: Number(ctimeMs) };
}

/** Returns the file system's id of a file. Appending doesn't change it. */
function fileIdOf({ dev, ino, birthtimeNs }: BigIntStats): string {
  return hasBirthTimes() ? `${dev}:${ino}:${birthtimeNs}` : `${dev}:${ino}`;
}

/**
 * False if the system call for creation times is missing (old kernels, containers that filter calls). Node then reports
 * the last change instead, which moves with every append. `/proc` has no creation time, so a non-zero one reveals this.
 */
function hasBirthTimes(): boolean {
  supportsBirthTimes ??= (lstatSync('/proc', { bigint: true, throwIfNoEntry: false })?.birthtimeNs ?? 0n) === 0n;
  return supportsBirthTimes;
}

let supportsBirthTimes: boolean | undefined;

function isInside(path: string, root: string): boolean {
  return path.startsWith(root.endsWith(sep) ? root : root + sep);
}

function refuseOutsideStore(field: string): never {
  refuseAt(
    field,
    'invalid_request',
    'The path leaves its store through a link, or its links form a loop. Name a file inside the store.',
  );
}

/** Refuses with `field`, which is empty for a file from the command line. */
function refuseAt(field: string, code: ErrorCode, detail: string): never {
  refuse(code, detail, field === '' ? {} : { field });
}

/** Runs one file-system call and turns its error into a refusal that names no path. */
export function attempt<T>(field: string, call: () => T): T {
  try {
    return call();
  } catch (thrown) {
    const code = thrown instanceof Error && 'code' in thrown ? String(thrown.code) : '';
    switch (code) {
      case 'ENOENT':
      case 'ENOTDIR':
        return refuseAt(field, 'not_found', 'No such file. Check the path.');
      case 'ELOOP':
        return refuseOutsideStore(field);
      case 'ENAMETOOLONG':
        return refuseAt(field, 'invalid_request', 'A name in the path is too long for the file system.');
      case 'EACCES':
      case 'EPERM':
        return refuseAt(
          field,
          'forbidden',
          'Permission denied. Give the user that runs Winnow read access to the file and its folders.',
        );
      default:
        return refuseAt(
          field,
          'unavailable',
          `The file system reported an error (${code || 'unknown fault'}). Try again, and check the disk if it persists.`,
        );
    }
  }
}

/** This many first bytes identify a file. They cover a frame or batch header with its checksum and timestamps. */
const HEAD_BYTES = 256;

/** An open file of a store. Its descriptor is closed by `close`. */
export class StoredSource implements SegmentSource, Disposable {
  length: number;
  readonly file: FileState;
  readonly resident = null;
  readonly #fileId: string;
  readonly #field: string;
  #descriptor: number;

  constructor(descriptor: number, stats: BigIntStats, field: string) {
    this.#descriptor = descriptor;
    this.length = Number(stats.size);
    this.file = fileStateOf(stats);
    this.#fileId = fileIdOf(stats);
    this.#field = field;
  }

  get identity(): string {
    const head = this.#head(Math.min(this.length, HEAD_BYTES));
    // Ignore trailing zeros, which may be preallocated space that is filled later.
    return this.#identityBy(head.subarray(0, head.findLastIndex((byte) => byte !== 0) + 1));
  }

  /** True if this is the file that had `identity` earlier, even if it has grown since. */
  isKnownAs(identity: string): boolean {
    const headBytes = Number(identity.split('/')[1] ?? 0);
    return this.#identityBy(this.#head(headBytes)) === identity;
  }

  /**
   * The file system's id isn't enough: inode numbers are reused, some file systems have no creation time, and a file
   * can be truncated and refilled.
   */
  #identityBy(head: Uint8Array): string {
    return head.length === 0 ? this.#fileId : `${this.#fileId}/${head.length}/${bytesDigest('winnow.file', [head])}`;
  }

  #head(bytes: number): Uint8Array {
    const head = new Uint8Array(bytes);
    return head.subarray(0, this.read(0, head, 0, bytes));
  }

  read(position: number, into: Uint8Array, at: number, length: number): number {
    let got = 0;
    while (got < length) {
      const count = this.#readOnce(into, at + got, length - got, position + got);
      if (count === 0) break;
      got += count;
    }
    return got;
  }

  close(): void {
    if (this.#descriptor < 0) return;
    closeSync(this.#descriptor);
    this.#descriptor = -1;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #readOnce(into: Uint8Array, at: number, length: number, position: number): number {
    return attempt(this.#field, () => readSync(this.#descriptor, into, at, length, position));
  }
}
