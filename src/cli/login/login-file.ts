/**
 * Stores the login for one service, as JSON in the user's folder.
 *
 * Invariants:
 * - A login belongs to one scheme, host, port and path. Another address never finds it.
 * - Only its owner can read the file. It is replaced whole, and only under its lock.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { WinnowError } from '../../client/errors.js';
import { isProtectedUrl } from '../../config/oidc-settings.js';
import { WALL_CLOCK } from '../../core/clock.js';
import { commandText } from '../../core/shell-word.js';
import type { Setup } from '../../client/oidc/public-client.js';
import { troubleText } from '../input/trouble.js';
import { userFolder } from '../user-folder.js';

export interface Login {
  readonly setup: Setup;
  readonly bearer: string;
  readonly refresh: string | undefined;
  /** Both times are by this computer's clock. */
  readonly renewAtMs: number;
  readonly endsAtMs: number;
}

const FORMAT_VERSION = 1;

/** A lock is held for one request of at most 10 s. An older one was left by a command that was killed. */
const LOCK_MS_MAX = 20_000;
const LOCK_POLL_MS = 50;

export class LoginFile {
  /** In its normal form, without a last slash. */
  readonly address: string;
  readonly path: string;

  /** Returns undefined for an address to which a token would travel unprotected. */
  static of(address: string): LoginFile | undefined {
    return isProtectedUrl(address) ? new LoginFile(new URL(address).href.replace(/\/+$/, '')) : undefined;
  }

  private constructor(address: string) {
    this.address = address;
    this.path = join(userFolder(process.env), 'logins', `${createHash('sha256').update(address).digest('hex')}.json`);
  }

  get exists(): boolean {
    return existsSync(this.path);
  }

  /** The command that makes this file. */
  get command(): string {
    return commandText('winnow login', [this.address]);
  }

  /** Throws `unauthenticated` if the file is gone or unusable. */
  read(): Login {
    const login = this.#parse();
    if (login !== undefined) return login;
    const why = this.exists ? `The tokens in ${this.path} can't be read.` : 'You have signed out.';
    throw new WinnowError('unauthenticated', why);
  }

  #parse(): Login | undefined {
    try {
      const { version, address, ...login } = JSON.parse(readFileSync(this.path, 'utf8'));
      const isWhole = typeof login.bearer === 'string' && isProtectedUrl(login.setup.metadata.token_endpoint);
      return version === FORMAT_VERSION && address === this.address && isWhole ? login : undefined;
    } catch {
      // The parser's message would quote a token.
      return undefined;
    }
  }

  write(login: Login): void {
    const draft = `${this.path}.new`;
    const text = JSON.stringify({ version: FORMAT_VERSION, address: this.address, ...login });
    rmSync(draft, { force: true });
    writeFileSync(draft, text, { mode: 0o600, flag: 'wx', flush: true });
    renameSync(draft, this.path);
  }

  remove(): void {
    for (const path of [this.path, `${this.path}.new`]) rmSync(path, { force: true });
  }

  /** Runs `change` under a lock file, which excludes other processes too. */
  async locked<T>(change: () => Promise<T>): Promise<T> {
    const lock = `${this.path}.lock`;
    try {
      mkdirSync(dirname(lock), { recursive: true, mode: 0o700 });
      while (!tryLock(lock)) await pause(LOCK_POLL_MS);
      return await change().finally(() => rmSync(lock, { force: true }));
    } catch (thrown) {
      if (thrown instanceof WinnowError) throw thrown;
      throw new WinnowError('unavailable', `The tokens in ${dirname(lock)} can't be changed: ${troubleText(thrown)}.`);
    }
  }
}

function tryLock(lock: string): boolean {
  try {
    writeFileSync(lock, '', { mode: 0o600, flag: 'wx' });
    return true;
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code !== 'EEXIST') throw thrown;
    const held = statSync(lock, { throwIfNoEntry: false });
    if (held !== undefined && Math.abs(WALL_CLOCK.unixMs() - held.mtimeMs) > LOCK_MS_MAX) rmSync(lock, { force: true });
    return false;
  }
}
