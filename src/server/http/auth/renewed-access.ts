/**
 * Keeps `auth.keys`, `auth.groups`, `auth.clients` and `auth.jwt_key` current while the service runs
 * (docs/operating/access-control.md "Renew certificates and keys").
 *
 * Invariants:
 * - An error in one of these settings doesn't block the others, and an invalid entry doesn't keep a removed one alive.
 *   So a list that is absent, is empty, or has no valid entry, admits nobody.
 * - A mistake in the configuration never lifts a denial.
 * - A file that is still being overwritten never widens rights.
 * - `auth.groups` and `auth.clients` are never used with another provider or claim than they were written for.
 * - A key is never used with another algorithm than it was meant for. As an HS256 secret, a public key would let
 *   anybody sign tokens.
 */
import { FollowedFiles } from '../../../config/followed-files.js';
import type { GivenSettings } from '../../../config/given.js';
import { type ApiKey, keyLines, narrowedLastEntry, usableApiKeys } from '../../../config/grant.js';
import { usableGroupGrants, withLostDenials } from '../../../config/group-grants.js';
import { type Config, HS256_BYTES_MIN } from '../../../config/load.js';
import type { Renewals } from '../../../config/renewals.js';
import { readSecretBytes, secretIn } from '../../../config/secret-file.js';
import { isFault, itemsOf, type SettingFault } from '../../../config/setting.js';
import { SETTINGS } from '../../../config/settings.js';
import type { WallClock } from '../../../core/clock.js';
import { refuse } from '../../../core/error-codes.js';
import type { Logger } from '../log.js';
import { isGuarded } from './access.js';
import type { KeyRing } from './key-ring.js';
import { NO_TOKEN_WORKS, TokenReader } from './tokens.js';

type Secret = 'keys' | 'jwt_key';

const KEPT = {
  keys: 'the keys of callers stay as they were',
  groups: 'the rights of groups stay as they were',
  clients: 'the rights of clients stay as they were',
  jwt_key: 'the keys of tokens stay as they were',
} as const;

const LEFT_OUT = 'some keys are left out';
const NOT_GUARDED = 'This service was started without keys. Restart it to switch authentication on.';

export interface AccessDeps {
  /** The `auth` settings as they were at startup. */
  readonly auth: Config['auth'];
  readonly keys: KeyRing;
  readonly renewals: Renewals;
  readonly clock: WallClock;
  readonly log: Logger;
}

export class RenewedAccess {
  readonly #deps: AccessDeps;
  #apiKeys: readonly ApiKey[] = [];

  constructor(deps: AccessDeps) {
    this.#deps = deps;
  }

  /** Starts watching the key files that the startup settings name. Throws if one has become unusable since startup. */
  async start(given: GivenSettings): Promise<void> {
    for (const name of ['keys', 'jwt_key'] as const) {
      const file = given.fileOf('auth', name);
      const known = name === 'jwt_key' ? this.#deps.keys.tokens?.fault : undefined;
      const fault = file === undefined ? known : await this.#follow(name, file);
      if (fault !== undefined) this.#deps.log.warn({ fault }, LEFT_OUT);
    }
  }

  /** Reloads all four settings from the current configuration, and logs the result. Never rejects. */
  async reload(readGiven: () => Promise<GivenSettings>): Promise<void> {
    const { auth, renewals, log } = this.#deps;
    const reading = readGiven();
    for (const name of ['keys', 'groups', 'clients', 'jwt_key'] as const) {
      if (name !== 'keys' && !(name === 'jwt_key' ? auth.jwt : auth.oidc)) continue;
      try {
        const given = await reading;
        const fault = (await this.#reloadOne(name, given)) ?? describeFaults(name, given.faults, 'The rest was loaded');
        renewals.faults.set(`auth.${name}`, fault);
        if (fault !== undefined) log.error({ fault }, LEFT_OUT);
      } catch (thrown) {
        const fault = (thrown as Error).message;
        renewals.faults.set(`auth.${name}`, fault);
        log.error({ fault }, KEPT[name]);
      }
    }
  }

  /** Refuses if the service was started without authentication. */
  replaceKeys(keys: readonly ApiKey[]): void {
    this.#useKeys(keys);
    this.#deps.log.info({ keys: keys.length }, 'API keys replaced');
  }

  /** Like the other loaders here, throws if nothing was replaced, and returns a message if some keys were left out. */
  async #reloadOne(name: keyof typeof KEPT, given: GivenSettings): Promise<string | undefined> {
    const { auth, keys, renewals, log } = this.#deps;
    const file = given.fileOf('auth', name);
    const written = file === undefined ? given.value('auth', name) : valueOrRefuse(name, readSecretBytes(file));
    if (written === undefined && given.syntaxFault !== undefined) refuse('invalid_request', given.syntaxFault);
    if (name === 'groups' || name === 'clients') {
      const { table, faults } = usableGroupGrants(written ?? {}, name === 'groups' ? 'group' : 'client');
      // An empty table grants nothing and needs no check. So removing single sign-on takes effect at once.
      if (table.size > 0) this.#checkUnchanged(given, ['oidc_issuer', 'oidc_audience', 'oidc_groups_claim']);
      const grants = faults.length + given.faults.length > 0 ? withLostDenials(table, keys[name]) : table;
      if (name === 'groups') keys.replaceGroups(grants);
      else keys.replaceClients(grants);
      log.info({ [name]: table.size }, `rights of ${name} replaced`);
      return describeFaults(name, faults, 'Callers that an invalid entry applies to have no rights now');
    }
    if (name === 'jwt_key' && written !== undefined)
      this.#checkUnchanged(given, ['jwt_algorithm', 'jwt_issuer', 'jwt_audience']);
    let fault: string | undefined;
    if (file !== undefined) fault = await this.#follow(name, file);
    else if (name === 'keys') fault = this.#useKeyList(written ?? []);
    else fault = await this.#useTokenKey(SETTINGS.auth.jwt_key.read(written ?? '', name));
    if (file === undefined) renewals.remove(`auth.${name}`);
    if (name === 'jwt_key') log.info({}, 'keys of tokens replaced');
    else if (isGuarded(auth)) log.info({ keys: this.#apiKeys.length }, 'API keys replaced');
    return fault;
  }

  #checkUnchanged(given: GivenSettings, names: readonly (keyof typeof SETTINGS.auth)[]): void {
    const { auth } = this.#deps;
    const changed = names.find((name) => (given.value('auth', name) ?? SETTINGS.auth[name].fallback) !== auth[name]);
    if (changed !== undefined) refuse('invalid_request', `auth.${changed} has changed, which needs a restart.`);
  }

  async #follow(name: Secret, file: string): Promise<string | undefined> {
    const use = async (content: Buffer, mayBeTruncated: boolean): Promise<string | undefined> =>
      name === 'keys'
        ? this.#useKeysFile(content, file, mayBeTruncated)
        : this.#useTokenKey(secretIn(content, file), file);
    const files: FollowedFiles<Buffer> = new FollowedFiles(
      (read) => read(`auth.${name}`, file),
      async (content) => {
        const fault = await use(content, !files.wasSwapped);
        if (fault !== undefined) refuse('invalid_request', fault);
      },
    );
    // The file may have changed since the settings were read.
    const fault = await use(files.value, false);
    this.#deps.renewals.add(`auth.${name}`, files);
    return fault;
  }

  #useKeyList(written: unknown): string | undefined {
    const entries = [itemsOf(written)].flat().map(String);
    const { keys, faults } = usableApiKeys(entries, (index) => `entry ${index}`);
    return this.#useKeys(keys, faults);
  }

  #useKeysFile(content: Buffer, file: string, mayBeTruncated: boolean): string | undefined {
    const lines = keyLines(content.toString());
    const last = lines.at(-1);
    // A half-written line could lack a key's denials. Only a last line without a newline can be half written.
    if (mayBeTruncated) lines[lines.length - 1] = narrowedLastEntry(lines, this.#apiKeys);
    const { keys, faults } = usableApiKeys(lines, (index) => `line ${index + 1} of ${file}`);
    if (lines.at(-1) !== last) {
      const isInUse = usableApiKeys(lines.slice(-1), String).keys.length > 0;
      const effect = isInUse ? 'gets no new permissions' : "doesn't work";
      faults.unshift(
        `the file ${file} has no line end after its last key, which may be cut off. ` +
          `That key ${effect} until you add one, or send SIGUSR2`,
      );
    }
    const decoded = secretIn(content, file);
    return this.#useKeys(keys, isFault(decoded) ? [decoded.fault, ...faults] : faults);
  }

  #useKeys(keys: readonly ApiKey[], faults: readonly string[] = []): string | undefined {
    // An empty list is no error: a service without keys gets SIGUSR2 too, to reload its certificates.
    if (keys.length > 0 && !isGuarded(this.#deps.auth)) refuse('invalid_request', NOT_GUARDED);
    this.#deps.keys.replace((this.#apiKeys = keys));
    return describeFaults('keys', faults, keys.length === 0 ? 'No API key works now' : `Keys in use: ${keys.length}`);
  }

  async #useTokenKey(given: string | SettingFault, keyFile?: string): Promise<string | undefined> {
    const { auth, keys, clock } = this.#deps;
    const jwt = auth.jwt!;
    const key = isFault(given) || jwt.algorithm !== 'HS256' || given === jwt.key ? given : checkSecret(given);
    if (isFault(key)) {
      keys.tokens = undefined;
      return `auth.jwt_key: ${key.fault}. ${NO_TOKEN_WORKS}`;
    }
    keys.tokens = await TokenReader.open({ ...jwt, key, keyFile }, clock, true);
    return keys.tokens.fault;
  }
}

function checkSecret(key: string): string | SettingFault {
  if (Buffer.byteLength(key) < HS256_BYTES_MIN)
    return { fault: `the secret must have at least ${HS256_BYTES_MIN} bytes` };
  if (/-----BEGIN (RSA )?(PUBLIC KEY|CERTIFICATE)/.test(key))
    return { fault: 'a public key is no secret for HS256. A new algorithm needs a restart' };
  return key;
}

function describeFaults(name: string, faults: readonly string[], effect: string): string | undefined {
  const more = faults.length > 1 ? ` (and ${faults.length - 1} more)` : '';
  return faults.length === 0 ? undefined : `auth.${name}: ${faults[0]}${more}. ${effect}.`;
}

function valueOrRefuse<Value>(name: string, value: Value | SettingFault): Value {
  return isFault(value) ? refuse('invalid_request', `auth.${name}: ${value.fault}`) : value;
}
