/**
 * Builds the frozen configuration from TOML text and `WINNOW_<SECTION>_<KEY>` variables
 * (docs/contract/scan-protocol.md §5). The caller reads the file and the environment, so this is a pure function.
 *
 * Invariants:
 * - A variable overrides the file, and the file overrides the default.
 * - An unknown key, section or `WINNOW_` variable is an error, as is a bad value. All errors are reported together.
 * - No message contains a secret.
 */
import { TomlError, parse } from 'smol-toml';
import { refuse } from '../core/error-codes.js';
import { isLoopback } from '../core/loopback.js';
import { type ListenerSettings, readListener } from './listener-settings.js';
import { readRegistry, type RegistrySettings } from './registry-url.js';
import { isFault, type NamedEntries, type Setting, shown } from './setting.js';
import { NAMED_SECTIONS, SETTINGS, type Settings } from './settings.js';

/** The values of `settings.ts`, and what several of them mean together. A part that is off is undefined. */
export interface Config extends Omit<Settings, 'kafka'> {
  readonly auth: Settings['auth'] & { readonly jwt: TokenSettings | undefined };
  readonly schemas: Settings['schemas'] & { readonly registry: RegistrySettings | undefined };
  readonly kafka?: ListenerSettings;
}

export interface TokenSettings {
  readonly algorithm: Exclude<Settings['auth']['jwt_algorithm'], ''>;
  /** A secret, a PEM text or a JWK set; the service reads it when it starts. */
  readonly key: string;
  readonly issuer: string;
  readonly audience: string;
  readonly clockToleranceMs: number;
}

/** The shortest HS256 secret: the length of its hash. A shorter one could be guessed offline. */
export const HS256_BYTES_MIN = 32;

/** Variables of the client commands. They are ignored here, so that the same shell can also start a service. */
const COMMAND_VARIABLES = ['WINNOW_ADDRESS', 'WINNOW_TOKEN'];

const FIXED = new Map<string, Readonly<Record<string, Setting<unknown>>>>(Object.entries(SETTINGS));
const NAMED = new Map<string, NamedEntries<unknown>>(Object.entries(NAMED_SECTIONS));

/** The raw values, by section and key. */
type Given = ReadonlyMap<string, Map<string, unknown>>;

type Variables = Readonly<Record<string, string | undefined>>;

/** An empty `text` means "no file". Throws `invalid_request`, which names every offending key. */
export function loadConfig(text: string, env: Variables): Config {
  const given: Given = new Map([...FIXED.keys(), ...NAMED.keys()].map((section) => [section, new Map()]));
  const faults: string[] = [];
  collectFile(text, given, faults);
  collectEnv(env, given, faults);
  const settings = readSettings(given, faults);
  const { kafka: _kafka, ...others } = settings;
  const kafka = readListener(settings, faults);
  const auth = { ...settings.auth, jwt: readJwt(settings.auth, faults) };
  const schemas = { ...settings.schemas, registry: readSchemaRegistry(settings.schemas, faults) };
  checkExposure(settings, faults);
  checkCatalog(settings.catalog, faults);
  if (faults.length > 0) refuse('invalid_request', `configuration refused: ${faults.join('; ')}`);
  return frozen({ ...others, auth, schemas, ...(kafka && { kafka }) });
}

/** The clusters that requests may name as `broker`. The listener's has its stream's name, unless another has that. */
export function readableBrokers({ kafka, brokers }: Config): Config['brokers'] {
  return { ...(kafka && { [kafka.stream]: kafka.broker }), ...brokers };
}

/** The part of `[limits]` that caps a request's budgets. The names are those of the request. */
export function budgetCaps({
  limits,
}: Pick<Config, 'limits'>): Omit<Config['limits'], 'batch_bytes_max' | 'max_payload_bytes'> {
  const { batch_bytes_max: _batch, max_payload_bytes: _payload, ...caps } = limits;
  return caps;
}

function collectFile(text: string, given: Given, faults: string[]): void {
  let root: Record<string, unknown>;
  try {
    root = parse(text);
  } catch (thrown) {
    // The parser's message quotes the lines around the fault, and a line may hold a key: only the place is repeated.
    const at = thrown instanceof TomlError ? ` at line ${thrown.line}, column ${thrown.column}` : '';
    faults.push(`the file is not valid TOML${at}`);
    return;
  }
  for (const [section, body] of Object.entries(root)) {
    if (typeof body !== 'object' || body === null || Array.isArray(body) || body instanceof Date) {
      faults.push(`${section}: unknown key outside a section (put it under a heading such as [http])`);
      continue;
    }
    for (const [key, value] of Object.entries(body)) {
      if (isKnown(section, key)) given.get(section)!.set(key, value);
      else faults.push(`${section}.${key}: ${unknownKey(section)}`);
    }
    if (!given.has(section))
      faults.push(`${section}: unknown section (the sections are ${[...given.keys()].join(', ')})`);
  }
}

function collectEnv(env: Variables, given: Given, faults: string[]): void {
  for (const [variable, value] of Object.entries(env)) {
    if (!variable.startsWith('WINNOW_') || value === undefined || COMMAND_VARIABLES.includes(variable)) continue;
    const [, section, key] = /^WINNOW_([A-Z]+)_([A-Z0-9_]+)$/.exec(variable)?.map((part) => part.toLowerCase()) ?? [];
    if (section === undefined || key === undefined) {
      faults.push(`${variable}: unknown variable (the form is WINNOW_SECTION_KEY, such as WINNOW_HTTP_PORT)`);
    } else if (isKnown(section, key)) given.get(section)!.set(key, value);
    else faults.push(`${variable}: ${unknownKey(section)}`);
  }
}

function isKnown(section: string, key: string): boolean {
  return NAMED.has(section) || Object.hasOwn(FIXED.get(section) ?? {}, key);
}

function unknownKey(section: string): string {
  const settings = FIXED.get(section);
  return `unknown key${settings === undefined ? '' : ` ([${section}] has ${Object.keys(settings).join(', ')})`}`;
}

/** A setting that is refused gets its default, so that the other checks can still run. */
function readSettings(given: Given, faults: string[]): Settings {
  const sections: Record<string, Record<string, unknown>> = {};
  for (const [section, settings] of FIXED) {
    const values: Record<string, unknown> = (sections[section] = {});
    for (const [key, { read, fallback }] of Object.entries(settings)) {
      const value = read(given.get(section)!.get(key) ?? fallback, key);
      if (isFault(value)) faults.push(`${section}.${key}: ${value.fault}`);
      values[key] = isFault(value) ? read(fallback, key) : value;
    }
  }
  for (const [section, { noun, max, read }] of NAMED) {
    const values: Record<string, unknown> = (sections[section] = {});
    const entries = given.get(section)!;
    for (const [name, written] of entries) {
      const value = /^[a-z][a-z0-9_]*$/.test(name)
        ? read(written)
        : { fault: `a ${noun}'s name must start with a lowercase letter and contain only a-z, 0-9 and _` };
      if (isFault(value)) faults.push(`${section}.${name}: ${value.fault}`);
      else values[name] = value;
    }
    if (entries.size > max) faults.push(`${section}: at most ${max} are allowed, given ${entries.size}`);
  }
  // SAFETY: `Settings` is derived from the same two tables.
  return sections as Settings;
}

/** True if a setting was refused. Then it only looks empty, and a second message about it would mislead. */
function isRefused(name: string, faults: readonly string[]): boolean {
  return faults.some((fault) => fault.startsWith(`${name}: `));
}

/** Anything but loopback requires keys, tokens or `allow_anonymous`, so that a service is never exposed by accident. */
function checkExposure({ auth, http: { host } }: Settings, faults: string[]): void {
  const isGuarded = auth.keys.length > 0 || isRefused('auth.keys', faults) || auth.jwt_algorithm !== '';
  if (isGuarded && auth.allow_anonymous) {
    faults.push('auth.allow_anonymous: cannot be combined with API keys or tokens, so remove one or the other');
  } else if (!isGuarded && !auth.allow_anonymous && !isLoopback(host)) {
    faults.push(
      `http.host: ${shown(host)} is not loopback, so set auth.keys or auth.jwt_algorithm, or set ` +
        'auth.allow_anonymous = true to run without authentication',
    );
  }
}

/** Algorithm, key, issuer and audience must be set together. */
function readJwt(auth: Settings['auth'], faults: string[]): TokenSettings | undefined {
  const { jwt_algorithm: algorithm, jwt_key: key, jwt_issuer: issuer, jwt_audience: audience } = auth;
  const names = ['jwt_key', 'jwt_issuer', 'jwt_audience'] as const;
  if (algorithm === '') {
    const given = names.filter((name) => auth[name] !== '').map((name) => `auth.${name}`);
    if (given.length > 0 && !isRefused('auth.jwt_algorithm', faults)) {
      faults.push(`auth.jwt_algorithm: required with ${given.join(', ')}`);
    }
    return undefined;
  }
  for (const name of names) if (auth[name] === '') faults.push(`auth.${name}: required with auth.jwt_algorithm`);
  const isSet = key.trimStart().startsWith('{');
  if (algorithm === 'HS256' && key !== '' && !isSet && Buffer.byteLength(key) < HS256_BYTES_MIN) {
    faults.push(`auth.jwt_key: the secret must have at least ${HS256_BYTES_MIN} bytes`);
  }
  return { algorithm, key, issuer, audience, clockToleranceMs: auth.jwt_clock_tolerance };
}

function readSchemaRegistry(schemas: Settings['schemas'], faults: string[]): RegistrySettings | undefined {
  const { registry_url: url, registry_token: token, registry_cluster: cluster, registry_identity_pool: pool } = schemas;
  const registry = readRegistry(url, token, cluster, pool);
  return isFault(registry) ? void faults.push(`schemas.registry_url: ${registry.fault}`) : registry;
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
