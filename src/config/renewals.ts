/**
 * Every few seconds, checks the files that the service reloads (such as certificates), and logs each reload's result.
 */
import { WALL_CLOCK } from '../core/clock.js';
import { type PemFile, warningsOf } from './certificates.js';
import { FollowedFiles, type Load, type OnRenewal } from './followed-files.js';

/** A changed file is loaded only when two checks in a row see the same content, so within twice this time. */
const CHECK_PERIOD_MS = 2_000;

interface RenewalLog {
  info(fields: object, message: string): void;
  warn(fields: { setting: string; fault: string }, message: string): void;
}

type Followed = Pick<FollowedFiles<unknown>, 'pemFiles' | 'fault' | 'onAttempt' | 'check'>;

export class Renewals {
  /** By setting, why its last renewal failed. It is undefined if that worked, or if there was none. */
  readonly faults = new Map<string, string | undefined>();
  /** By the setting that names the files. */
  readonly #followed = new Map<string, Followed>();
  readonly #log: RenewalLog;
  #timer: NodeJS.Timeout | undefined;

  constructor(log: RenewalLog) {
    this.#log = log;
  }

  /** Loads a value, and keeps it current. Throws what `load` throws. */
  follow<Value>(setting: string, load: Load<Value>, onRenewal?: OnRenewal<Value>): FollowedFiles<Value> {
    const files = new FollowedFiles(load, onRenewal);
    this.add(setting, files);
    return files;
  }

  /** Logs a warning about a Kafka client's configuration file, which is read only once and never reloaded. */
  warn(setting: string, fault: string): void {
    this.#log.warn({ setting, fault }, "a part of a client file isn't used");
  }

  /** Replaces the files that were followed for `setting`. */
  add(setting: string, files: Followed): void {
    this.#followed.set(setting, files);
    this.faults.set(setting, files.fault);
    this.#warnOf(setting, files);
    files.onAttempt = () => {
      const { fault } = files;
      this.faults.set(setting, fault);
      if (fault === undefined) this.#log.info({ setting }, 'renewed files were loaded');
      else this.#log.warn({ setting, fault }, "changed files can't be loaded in full");
      this.#warnOf(setting, files);
    };
  }

  #warnOf(setting: string, { pemFiles }: Followed): void {
    for (const fault of new Set(pemFiles.flatMap((file) => warningsOf(file, WALL_CLOCK.unixMs()))))
      this.#log.warn({ setting, fault }, "a part of a TLS file can't be used");
  }

  remove(setting: string): void {
    this.#followed.delete(setting);
  }

  /** The certificates in use, by setting. */
  certificates(): Map<string, (PemFile & { isTrusted: boolean })[]> {
    return new Map(
      [...this.#followed].map(([setting, { pemFiles }]) => {
        // Several logins may share a file.
        const files = new Map(pemFiles.map((file) => [`${file.use} ${file.path}`, file]));
        const listed = [...files.values()].filter(({ certificates }) => certificates.length > 0);
        return [setting, listed.map((file) => ({ ...file, isTrusted: file.use === 'ca' }))];
      }),
    );
  }

  /** See {@link FollowedFiles.check}. */
  async check(mustRest = false): Promise<void> {
    await Promise.all([...this.#followed.values()].map((files) => files.check(mustRest)));
  }

  start(): void {
    this.#timer = setTimeout(() => void this.check(true).then(() => this.#timer?.refresh()), CHECK_PERIOD_MS).unref();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
