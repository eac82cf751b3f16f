/**
 * Builds the frozen configuration from TOML text and `WINNOW_<SECTION>_<KEY>` variables
 * (docs/reference/configuration.md). The caller reads that file and the environment.
 *
 * Invariants:
 * - A variable overrides the file, and the file overrides the default.
 * - An unknown key, section or `WINNOW_` variable is an error, as is a bad value. All errors are reported together.
 * - No message contains a secret.
 */
import { TomlError, parse } from 'smol-toml';
import { refuse } from '../core/error-codes.js';
import { HASH_SECRET_BYTES_MIN } from '../core/limits/rewrite-limits.js';
import { isLoopback } from '../core/loopback.js';
import { FIXED, GivenSettings, NAMED, type Variables } from './given.js';
import { type KafkaProxySettings, readKafkaProxy } from './kafka-proxy-settings.js';
import { withMemoryShares } from './memory-shares.js';
import { type OidcSettings, readOidc } from './oidc-settings.js';
import { readRegistries } from './registries.js';
import { readRegistry, type RegistrySettings } from './registry-url.js';
import { isFault, shown } from './setting.js';
import type { Settings } from './settings.js';
import { readServerTls, type ServerTls } from './tls-settings.js';
import { locateTomlError } from './toml.js';

/** The values of `settings.ts`, and objects built from several, such as `http.tls` (undefined if TLS is off). */
export interface Config extends Omit<Settings, 'kafka'> {
  readonly http: Settings['http'] & { readonly tls: ServerTls | undefined };
  readonly auth: Settings['auth'] & {
    readonly jwt: TokenSettings | undefined;
    readonly oidc: OidcSettings | undefined;
  };
  readonly schemas: Settings['schemas'] & { readonly registry: RegistrySettings | undefined };
  readonly kafka?: KafkaProxySettings;
}

export interface TokenSettings {
  readonly algorithm: Exclude<Settings['auth']['jwt_algorithm'], ''>;
  /** A secret, a PEM text or a JWK set; the service reads it when it starts. */
  readonly key: string;
  /** For messages. */
  readonly keyFile?: string | undefined;
  readonly issuer: string;
  readonly audience: string;
  readonly clockToleranceMs: number;
}

/** The shortest HS256 secret: the length of its hash. A shorter one could be guessed offline. */
export const HS256_BYTES_MIN = 32;

/** An empty `text` means "no file". Throws `invalid_request`, which names every offending key. */
export function loadConfig(text: string, env: Variables): Config {
  return configFrom(givenIn(text, env));
}

/** `text` is the content of `file`. */
export function givenIn(text: string, env: Variables, file?: string): GivenSettings {
  const given = new GivenSettings();
  try {
    given.addFile(parse(text), file);
  } catch (thrown) {
    // The parser's message quotes the lines around the fault, and a line may hold a key: only the place is repeated.
    const at = thrown instanceof TomlError ? ` at line ${locateTomlError(text, thrown)}` : '';
    given.faults.push((given.syntaxFault = `the file is not valid TOML${at}`));
  }
  return given.addVariables(env);
}

/** Reads the files of secrets, and adds the `clusters` that a command has read. Throws as {@link loadConfig} does. */
export function configFrom(given: GivenSettings, clusters?: Pick<Settings, 'brokers' | 'registries'>): Config {
  const { faults } = given;
  const settings = withMemoryShares(readSettings(given, faults));
  Object.assign(settings.brokers, clusters?.brokers);
  Object.assign(settings.registries, clusters?.registries);
  const { kafka: _kafka, ...others } = settings;
  const http = { ...settings.http, tls: readServerTls('http', settings.http, faults) };
  const kafka = readKafkaProxy(settings, faults);
  const auth = { ...settings.auth, jwt: readJwt(settings.auth, given), oidc: readOidc(settings.auth, faults) };
  const schemas = { ...settings.schemas, registry: readSchemaRegistry(settings.schemas, given) };
  const registries = readRegistries(settings, faults);
  checkExposure(settings, given);
  checkCatalog(settings.catalog, faults);
  checkHashSecret(settings.views.hash_secret, faults);
  if (faults.length > 0) refuse('invalid_request', `configuration refused: ${faults.join('; ')}`);
  return frozen({ ...others, http, auth, schemas, registries, ...(kafka && { kafka }) });
}

/** The brokers that requests may name. The proxy's broker is named `kafka.stream`, unless that name is taken. */
export function readableBrokers({ kafka, brokers }: Config): Config['brokers'] {
  return { ...(kafka && { [kafka.stream]: kafka.broker }), ...brokers };
}

/** Returns the schema registry of a broker or store. */
export function registryOf({ registries, schemas }: Config, name: string): RegistrySettings | undefined {
  return Object.hasOwn(registries, name) ? registries[name] : schemas.registry;
}

/** The part of `[limits]` that caps a request's budgets. The names are those of the request. */
export function budgetCaps({
  limits,
}: Pick<Config, 'limits'>): Omit<Config['limits'], 'batch_bytes_max' | 'max_payload_bytes'> {
  const { batch_bytes_max: _batch, max_payload_bytes: _payload, ...caps } = limits;
  return caps;
}

/** A setting that is refused gets its default, so that the other checks can still run. */
function readSettings(given: GivenSettings, faults: string[]): Settings {
  const sections: Record<string, Record<string, unknown>> = {};
  for (const [section, settings] of FIXED) {
    const values: Record<string, unknown> = (sections[section] = {});
    for (const [key, { read, fallback }] of Object.entries(settings)) {
      const value = read(given.value(section, key) ?? fallback, key);
      if (isFault(value)) faults.push(`${section}.${key}: ${value.fault}`);
      values[key] = isFault(value) ? read(fallback, key) : value;
    }
  }
  for (const [section, { noun, max, read }] of NAMED) {
    const values: Record<string, unknown> = (sections[section] = {});
    const entries = given.sections.get(section)!;
    for (const name of entries.keys()) {
      const written = given.value(section, name);
      if (written === undefined) continue;
      const value = /^[A-Za-z][\w-]*$/.test(name)
        ? read(written)
        : { fault: `a ${noun}'s name must start with a letter and contain only A-Z, a-z, 0-9, _ and -` };
      if (isFault(value)) faults.push(`${section}.${name}: ${value.fault}`);
      else values[name] = value;
    }
    if (entries.size > max) faults.push(`${section}: at most ${max} are allowed, given ${entries.size}`);
  }
  // SAFETY: `Settings` is derived from the same two tables.
  return sections as Settings;
}

/**
 * True if a setting already has an error. Its value then only looks empty, and a second error about it would mislead.
 */
function isRefused(name: string, faults: readonly string[]): boolean {
  return faults.some((fault) => fault.startsWith(`${name}: `));
}

/** Anything but loopback requires keys, tokens, certificates or `allow_anonymous`, so that nothing is open by accident. */
function checkExposure({ auth, http: { host, tls_ca } }: Settings, given: GivenSettings): void {
  const { faults } = given;
  const keysFile = given.fileOf('auth', 'keys');
  const hasTokens = auth.jwt_algorithm !== '' || auth.oidc_issuer !== '';
  const isGuarded = auth.keys.length > 0 || isRefused('auth.keys', faults) || hasTokens;
  if (isGuarded && auth.allow_anonymous) {
    faults.push('auth.allow_anonymous: cannot be combined with API keys or tokens, so remove one or the other');
  } else if (!isGuarded && keysFile !== undefined) {
    faults.push(`auth.keys: the file ${keysFile} has only comments, which would turn authentication off, so add a key`);
  } else if (!isGuarded && tls_ca === '' && !auth.allow_anonymous && !isLoopback(host)) {
    faults.push(
      `http.host: ${shown(host)} is not loopback, so set auth.keys, auth.oidc_issuer or auth.jwt_algorithm, or set ` +
        'auth.allow_anonymous = true to run without authentication',
    );
  }
}

/** Algorithm, key, issuer and audience must be set together. */
function readJwt(auth: Settings['auth'], settings: GivenSettings): TokenSettings | undefined {
  const { faults } = settings;
  const { jwt_algorithm: algorithm, jwt_key: key, jwt_issuer: issuer, jwt_audience: audience } = auth;
  const names = ['jwt_key', 'jwt_issuer', 'jwt_audience'] as const;
  if (algorithm === '') {
    const given = names.filter((name) => auth[name] !== '').map((name) => `auth.${name}`);
    if (given.length > 0 && !isRefused('auth.jwt_algorithm', faults)) {
      faults.push(`auth.jwt_algorithm: required with ${given.join(', ')}`);
    }
    return undefined;
  }
  for (const name of names) {
    if (auth[name] === '' && !isRefused(`auth.${name}`, faults))
      faults.push(`auth.${name}: required with auth.jwt_algorithm`);
  }
  const isSet = key.trimStart().startsWith('{');
  if (algorithm === 'HS256' && key !== '' && !isSet && Buffer.byteLength(key) < HS256_BYTES_MIN) {
    faults.push(`auth.jwt_key: the secret must have at least ${HS256_BYTES_MIN} bytes`);
  }
  const keyFile = settings.fileOf('auth', 'jwt_key');
  return { algorithm, key, keyFile, issuer, audience, clockToleranceMs: auth.jwt_clock_tolerance };
}

function checkHashSecret(secret: string, faults: string[]): void {
  if (secret === '' || Buffer.byteLength(secret) >= HASH_SECRET_BYTES_MIN) return;
  faults.push(
    `views.hash_secret (WINNOW_VIEWS_HASH_SECRET): the secret must have at least ${HASH_SECRET_BYTES_MIN} bytes, as from "openssl rand -hex 32"`,
  );
}

function readSchemaRegistry(schemas: Settings['schemas'], given: GivenSettings): RegistrySettings | undefined {
  const { registry_url: url, registry_token: token, registry_cluster: cluster, registry_identity_pool: pool } = schemas;
  const registry = readRegistry(url, token, cluster, pool, given.fileOf('schemas', 'registry_token'));
  return isFault(registry) ? void given.faults.push(`schemas.registry_url: ${registry.fault}`) : registry;
}

/** Allows at most one of `file` and `url`. Messages never repeat the URL, which may contain a password. */
function checkCatalog({ file, url }: Settings['catalog'], faults: string[]): void {
  if (url === '') return;
  if (!/^postgres(ql)?:\/\//.test(url))
    faults.push('catalog.url: expected postgres://USER:PASSWORD@HOST:PORT/DATABASE');
  if (file !== '') faults.push('catalog.url: cannot be combined with catalog.file, so remove one of them');
}

/** Freezes objects and arrays all the way down. Bytes can't be frozen. */
function frozen<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  for (const member of Object.values(value)) frozen(member);
  return Object.freeze(value);
}
