/**
 * Keeps `auth.keys`, `auth.groups` and `auth.jwt_key` current while the service runs
 * (docs/contract/logins.md).
 *
 * Invariants:
 * - Each of the three is replaced whole or not at all, and a faulty one doesn't hold back the others.
 * - A file that is still being written never widens rights.
 * - A table of groups is never used with another provider or claim than it was meant for.
 * - A key is never used with another algorithm than it was meant for. As an HS256 secret, a public key would let
 *   anybody sign tokens.
 */
import { FollowedFiles } from '../../config/followed-files.js';
import type { GivenSettings } from '../../config/given.js';
import type { ApiKey } from '../../config/grant.js';
import { type Config, HS256_BYTES_MIN } from '../../config/load.js';
import type { Renewals } from '../../config/renewals.js';
import { secretIn } from '../../config/secret-file.js';
import { isFault, type SettingFault } from '../../config/setting.js';
import { SETTINGS } from '../../config/settings.js';
import type { WallClock } from '../../core/clock.js';
import { refuse } from '../../core/error-codes.js';
import type { Logger } from '../log.js';
import { isGuarded } from './access.js';
import type { KeyRing } from './key-ring.js';
import { TokenReader } from './tokens.js';

type Secret = 'keys' | 'jwt_key';

const KEPT = {
  keys: 'the keys of callers stay as they were',
  groups: 'the rights of groups stay as they were',
  jwt_key: 'the keys of tokens stay as they were',
} as const;

const NOT_GUARDED = 'This service was started without keys. Restart it to switch authentication on.';

export interface AccessDeps {
  /** As it was at the start. */
  readonly auth: Config['auth'];
  readonly keys: KeyRing;
  readonly renewals: Renewals;
  readonly clock: WallClock;
  readonly log: Logger;
}

export class RenewedAccess {
  readonly #deps: AccessDeps;

  constructor(deps: AccessDeps) {
    this.#deps = deps;
  }

  /** Follows the files that the settings of the start name. Refuses if one has become invalid since. */
  async start(given: GivenSettings): Promise<void> {
    for (const name of ['keys', 'jwt_key'] as const) {
      const file = given.fileOf('auth', name);
      if (file !== undefined) await this.#follow(name, file);
    }
  }

  /** Takes the three from the settings as they are now, and logs what came of it. Never rejects. */
  async reload(readGiven: () => Promise<GivenSettings>): Promise<void> {
    const { auth, renewals, log } = this.#deps;
    const reading = readGiven().then((given) => {
      // After a misspelt name, or in a file that isn't TOML, a setting would only look empty.
      if (given.faults.length > 0) refuse('invalid_request', `configuration refused: ${given.faults.join('; ')}`);
      return given;
    });
    for (const name of ['keys', 'groups', 'jwt_key'] as const) {
      if ((name === 'groups' && !auth.oidc) || (name === 'jwt_key' && !auth.jwt)) continue;
      try {
        await this.#reloadOne(name, await reading);
        renewals.faults.set(`auth.${name}`, undefined);
      } catch (thrown) {
        const fault = (thrown as Error).message;
        renewals.faults.set(`auth.${name}`, fault);
        log.error({ fault }, KEPT[name]);
      }
    }
  }

  /** Refuses if the service was started without authentication. */
  replaceKeys(keys: readonly ApiKey[]): void {
    if (!isGuarded(this.#deps.auth)) refuse('invalid_request', NOT_GUARDED);
    this.#deps.keys.replace(keys);
    this.#deps.log.info({ keys: keys.length }, 'API keys replaced');
  }

  async #reloadOne(name: keyof typeof KEPT, given: GivenSettings): Promise<void> {
    const { auth, keys, renewals, log } = this.#deps;
    const file = given.fileOf('auth', name);
    const written = given.value('auth', name) ?? SETTINGS.auth[name].fallback;
    const [fault] = given.faults.splice(0);
    if (fault !== undefined) refuse('invalid_request', fault);
    if (name === 'groups') {
      const groups = accepted(name, SETTINGS.auth.groups.read(written));
      // An empty table gives nothing, so taking single sign-on out of the settings works at once.
      if (groups.size > 0) this.#checkUnchanged(given, ['oidc_issuer', 'oidc_audience', 'oidc_groups_claim']);
      keys.replaceGroups(groups);
      return log.info({ groups: groups.size }, 'rights of groups replaced');
    }
    if (name === 'keys') {
      const renewed = accepted(name, SETTINGS.auth.keys.read(written, name));
      // A service without keys gets the signal too, for its certificates.
      if (renewed.length > 0 || isGuarded(auth)) this.replaceKeys(renewed);
    } else {
      this.#checkUnchanged(given, ['jwt_algorithm', 'jwt_issuer', 'jwt_audience']);
      await this.#useTokenKey(accepted(name, SETTINGS.auth.jwt_key.read(written, name)));
      log.info({}, 'keys of tokens replaced');
    }
    if (file === undefined) renewals.remove(`auth.${name}`);
    else await this.#follow(name, file);
  }

  #checkUnchanged(given: GivenSettings, names: readonly (keyof typeof SETTINGS.auth)[]): void {
    const { auth } = this.#deps;
    const changed = names.find((name) => (given.value('auth', name) ?? SETTINGS.auth[name].fallback) !== auth[name]);
    if (changed !== undefined) refuse('invalid_request', `auth.${changed} has changed, which needs a restart.`);
  }

  async #follow(name: Secret, file: string): Promise<void> {
    const use = async (content: Buffer): Promise<void> => {
      const text = accepted(name, secretIn(content, file));
      if (name === 'jwt_key') return this.#useTokenKey(text);
      const lines = text.split('\n').flatMap((line) => line.trim() || []);
      this.#deps.keys.replace(accepted(name, SETTINGS.auth.keys.read(lines, name)));
    };
    const files = new FollowedFiles(
      (read) => read(`auth.${name}`, file),
      (content) => {
        if (name === 'keys') checkLastLine(content, file);
        return use(content);
      },
    );
    // The file may have changed since the settings were read.
    await use(files.value);
    this.#deps.renewals.add(`auth.${name}`, files);
  }

  async #useTokenKey(key: string): Promise<void> {
    const { auth, keys, clock } = this.#deps;
    const jwt = auth.jwt!;
    if (jwt.algorithm === 'HS256' && key !== jwt.key) checkSecret(key);
    keys.tokens = await TokenReader.open({ ...jwt, key }, clock);
  }
}

function checkSecret(key: string): void {
  if (Buffer.byteLength(key) < HS256_BYTES_MIN)
    refuse('invalid_request', `auth.jwt_key: the secret must have at least ${HS256_BYTES_MIN} bytes`);
  if (/-----BEGIN (RSA )?(PUBLIC KEY|CERTIFICATE)/.test(key))
    refuse('invalid_request', 'auth.jwt_key: a public key is no secret for HS256. A new algorithm needs a restart.');
}

/** A key's denials are on its own line. So a file that is cut between lines lacks keys, but gives none of them more. */
function checkLastLine(content: Buffer, file: string): void {
  if (content.length === 0 || content.toString().endsWith('\n')) return;
  refuse(
    'invalid_request',
    `auth.keys: the file ${file} has no line end after its last key, so it may be cut off. Add one, or send SIGUSR2.`,
  );
}

function accepted<Value>(name: string, value: Value | SettingFault): Value {
  return isFault(value) ? refuse('invalid_request', `auth.${name}: ${value.fault}`) : value;
}
