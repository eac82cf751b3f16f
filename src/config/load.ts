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
import type { EngineChoice } from '../core/engine.js';
import { Refusal } from '../core/error-codes.js';
import type { Problem } from '../core/error-codes.js';
import { isLoopback } from '../core/loopback.js';
import type { StoreRoot } from '../core/store-root.js';
import { readRegistry } from './registry-url.js';
import { type BrokerSettings, readBrokerUrl } from './broker-url.js';
import type { Config } from './config.js';
import {
  BROKERS_MAX,
  BROKERS_SECTION,
  CONFIG_KEYS,
  HS256_BYTES_MIN,
  JWT_ALGORITHMS,
  STORES_MAX,
  STORES_SECTION,
  STORE_NAME_PATTERN,
} from './keys.js';
import { readApiKeys, readPattern } from './grant.js';
import { readListener } from './listener-settings.js';
import { type Scalar, readValue, shown } from './read-value.js';
import { readStoreRoot, STORE_ROOT_FORM } from './store-text.js';

/** The prefix of every environment variable that the service reads. */
export const ENV_PREFIX = 'WINNOW_';

/** Variables of the client commands. They are ignored here, so that the same shell can also start a service. */
const COMMAND_VARIABLES = ['WINNOW_ADDRESS', 'WINNOW_TOKEN'];

/** The raw values, before validation. */
interface Given {
  /** By `section.key`; the environment is collected last and wins. */
  readonly values: Map<string, unknown>;
  readonly stores: Map<string, unknown>;
  readonly brokers: Map<string, unknown>;
  readonly faults: string[];
}

const SECTIONS = [...new Set(CONFIG_KEYS.map(({ section }) => section)), STORES_SECTION, BROKERS_SECTION];

const NAME_RULE = 'must start with a lowercase letter and contain only a-z, 0-9 and _';

/**
 * Reads a configuration.
 *
 * @param text The TOML file's text; empty means "no file".
 * @param env Variables; only those that start with {@link ENV_PREFIX} are looked at.
 * @throws Refusal `invalid_request` that names every offending key.
 */
export function loadConfig(text: string, env: Readonly<Record<string, string | undefined>>): Config {
  const given: Given = { values: new Map(), stores: new Map(), brokers: new Map(), faults: [] };
  const { faults } = given;
  collectFile(text, given);
  collectEnv(env, given);

  const values = new Map<string, Scalar>();
  for (const row of CONFIG_KEYS) {
    const name = `${row.section}.${row.key}`;
    const value = readValue(row, given.values.has(name) ? given.values.get(name) : row.fallback);
    if (typeof value === 'object' && 'fault' in value) faults.push(`${name}: ${value.fault}`);
    else values.set(name, value);
  }
  const roots = readStores(given.stores, faults);
  const brokers = readBrokers(given.brokers, faults);
  const auth = readAuth(values, faults);
  const schemas = readSchemas(values, faults);
  const kafka = readListener(values, brokers, faults);
  checkCatalog(values, faults);
  if (faults.length > 0) throw new Refusal(problem(faults));
  const config = freeze(values, roots, brokers, auth, schemas);
  return kafka === undefined ? config : Object.freeze({ ...config, kafka });
}

function problem(faults: readonly string[]): Problem {
  return { code: 'invalid_request', detail: `configuration refused: ${faults.join('; ')}` };
}

function collectFile(text: string, given: Given): void {
  let root: Record<string, unknown>;
  try {
    root = parse(text);
  } catch (thrown) {
    // The parser's message quotes the lines around the fault, and a line may hold a key: only the place is repeated.
    const at = thrown instanceof TomlError ? ` at line ${thrown.line}, column ${thrown.column}` : '';
    given.faults.push(`the file is not valid TOML${at}`);
    return;
  }
  for (const [section, body] of Object.entries(root)) {
    if (typeof body !== 'object' || body === null || Array.isArray(body) || body instanceof Date) {
      given.faults.push(`${section}: unknown key outside a section (put it under a heading such as [http])`);
      continue;
    }
    for (const [key, value] of Object.entries(body)) place(section, key, value, `${section}.${key}`, given);
    if (
      section !== STORES_SECTION &&
      section !== BROKERS_SECTION &&
      !CONFIG_KEYS.some((row) => row.section === section)
    ) {
      given.faults.push(`${section}: unknown section (the sections are ${SECTIONS.join(', ')})`);
    }
  }
}

function collectEnv(env: Readonly<Record<string, string | undefined>>, given: Given): void {
  for (const [variable, value] of Object.entries(env)) {
    if (!variable.startsWith(ENV_PREFIX) || value === undefined || COMMAND_VARIABLES.includes(variable)) continue;
    const parts = /^WINNOW_([A-Z]+)_([A-Z0-9_]+)$/.exec(variable);
    if (parts === null)
      given.faults.push(`${variable}: unknown variable (the form is WINNOW_SECTION_KEY, such as WINNOW_HTTP_PORT)`);
    else place(parts[1]!.toLowerCase(), parts[2]!.toLowerCase(), value, variable, given);
  }
}

/** Stores one raw value. `source` is the key as the operator wrote it, for error messages. */
function place(section: string, key: string, value: unknown, source: string, given: Given): void {
  if (section === STORES_SECTION) given.stores.set(key, value);
  else if (section === BROKERS_SECTION) given.brokers.set(key, value);
  else if (CONFIG_KEYS.some((row) => row.section === section && row.key === key))
    given.values.set(`${section}.${key}`, value);
  else given.faults.push(`${source}: unknown key${keysHint(section)}`);
}

/** Lists the keys of a section for an error message. Empty if the section is unknown too. */
function keysHint(section: string): string {
  const keys = CONFIG_KEYS.filter((row) => row.section === section).map(({ key }) => key);
  return keys.length === 0 ? '' : ` ([${section}] has ${keys.join(', ')})`;
}

/**
 * Reads the `auth` section. Listening on anything but loopback requires keys, tokens or `allow_anonymous`, so that a
 * service is never exposed by accident.
 */
function readAuth(values: ReadonlyMap<string, Scalar>, faults: string[]): Config['auth'] {
  const read = readApiKeys((values.get('auth.keys') as readonly string[] | undefined) ?? []);
  if ('fault' in read) faults.push(`auth.keys: ${read.fault}`);
  const keys = 'fault' in read ? [] : read;
  const jwt = readJwt(values, faults);
  const isGuarded = 'fault' in read || keys.length > 0 || jwt !== undefined;
  const allowAnonymous = values.get('auth.allow_anonymous') === true;
  const host = values.get('http.host');
  if (isGuarded && allowAnonymous) {
    faults.push('auth.allow_anonymous: cannot be combined with API keys or tokens, so remove one or the other');
  } else if (!isGuarded && !allowAnonymous && typeof host === 'string' && !isLoopback(host)) {
    faults.push(
      `http.host: ${shown(host)} is not loopback, so set auth.keys or auth.jwt_algorithm, or set ` +
        'auth.allow_anonymous = true to run without authentication',
    );
  }
  return { keys, ...(jwt === undefined ? {} : { jwt }), allowAnonymous };
}

/** Reads the JWT settings. Algorithm, key, issuer and audience must be set together. */
function readJwt(values: ReadonlyMap<string, Scalar>, faults: string[]): Config['auth']['jwt'] {
  const text = (name: string): string => String(values.get(`auth.jwt_${name}`) ?? '');
  const algorithm = JWT_ALGORITHMS.find((one) => one === text('algorithm'));
  const given = ['key', 'issuer', 'audience'].filter((name) => text(name) !== '');
  if (algorithm === undefined) {
    // An invalid algorithm isn't in `values` and has already been reported.
    if (given.length > 0 && values.has('auth.jwt_algorithm')) {
      faults.push(`auth.jwt_algorithm: required with ${given.map((name) => `auth.jwt_${name}`).join(', ')}`);
    }
    return undefined;
  }
  for (const name of ['key', 'issuer', 'audience']) {
    if (text(name) === '') faults.push(`auth.jwt_${name}: required with auth.jwt_algorithm`);
  }
  const key = text('key');
  const isSet = key.trimStart().startsWith('{');
  if (algorithm === 'HS256' && key !== '' && !isSet && Buffer.byteLength(key) < HS256_BYTES_MIN) {
    faults.push(`auth.jwt_key: the secret must have at least ${HS256_BYTES_MIN} bytes`);
  }
  const clockToleranceMs = values.get('auth.jwt_clock_tolerance') as number;
  return { algorithm, key, issuer: text('issuer'), audience: text('audience'), clockToleranceMs };
}

function readSchemas(values: ReadonlyMap<string, Scalar>, faults: string[]): Config['schemas'] {
  const text = (key: string): string => String(values.get(`schemas.${key}`) ?? '');
  const folder = text('folder');
  const registry = readRegistry(text('registry_url'), text('registry_token'));
  if (registry === undefined) return { folder };
  if (!('fault' in registry)) return { folder, registry: Object.freeze(registry) };
  faults.push(`schemas.registry_url: ${registry.fault}`);
  return { folder };
}

/** Allows at most one of `file` and `url`. Messages never repeat the URL, which may contain a password. */
function checkCatalog(values: ReadonlyMap<string, Scalar>, faults: string[]): void {
  const url = values.get('catalog.url');
  if (typeof url !== 'string' || url === '') return;
  if (!/^postgres(ql)?:\/\//.test(url))
    faults.push('catalog.url: expected postgres://USER:PASSWORD@HOST:PORT/DATABASE');
  if (values.get('catalog.file') !== '')
    faults.push('catalog.url: cannot be combined with catalog.file, so remove one of them');
}

function readStores(stores: ReadonlyMap<string, unknown>, faults: string[]): Config['stores'] {
  const roots: Record<string, StoreRoot> = {};
  for (const [name, value] of stores) {
    const root = readStoreRoot(value);
    if (!STORE_NAME_PATTERN.test(name)) faults.push(`${STORES_SECTION}.${name}: a store's name ${NAME_RULE}`);
    else if (root === undefined) {
      faults.push(`${STORES_SECTION}.${name}: expected ${STORE_ROOT_FORM}, given ${shown(value)}`);
    } else roots[name] = Object.freeze(root);
  }
  if (stores.size > STORES_MAX)
    faults.push(`${STORES_SECTION}: at most ${STORES_MAX} are allowed, given ${stores.size}`);
  return roots;
}

/** Reads the `brokers` section. Messages never repeat a URL, which may contain a password. */
function readBrokers(brokers: ReadonlyMap<string, unknown>, faults: string[]): Config['brokers'] {
  const settings: Record<string, BrokerSettings> = {};
  for (const [name, value] of brokers) {
    const read = readBrokerUrl(typeof value === 'string' ? value : '');
    if (!STORE_NAME_PATTERN.test(name)) faults.push(`${BROKERS_SECTION}.${name}: a broker's name ${NAME_RULE}`);
    else if ('fault' in read) faults.push(`${BROKERS_SECTION}.${name}: ${read.fault}`);
    else settings[name] = read;
  }
  if (brokers.size > BROKERS_MAX)
    faults.push(`${BROKERS_SECTION}: at most ${BROKERS_MAX} are allowed, given ${brokers.size}`);
  return settings;
}

function freeze(
  values: ReadonlyMap<string, Scalar>,
  stores: Config['stores'],
  brokers: Config['brokers'],
  auth: Config['auth'],
  schemas: Config['schemas'],
): Config {
  const number = (name: string): number => values.get(name) as number;
  const keys = values.get('continuation.keys') as readonly string[];
  const forbiddenTopics = values.get('columns.forbidden_topics') as readonly string[];
  return Object.freeze({
    http: Object.freeze({
      host: values.get('http.host') as string,
      port: number('http.port'),
      jsonBodyBytesMax: number('http.json_body_max'),
      msgpackBodyBytesMax: number('http.msgpack_body_max'),
      headersBytesMax: number('http.headers_max'),
      headersTimeoutMs: number('http.headers_timeout'),
      requestTimeoutMs: number('http.request_timeout'),
      idleTimeoutMs: number('http.idle_timeout'),
      replyTimeoutMs: number('http.reply_timeout'),
      connectionsMax: number('http.connections_max'),
    }),
    pool: Object.freeze({
      workers: number('pool.workers'),
      engine: values.get('pool.engine') as EngineChoice,
    }),
    admission: Object.freeze({
      scansPerShard: number('admission.scans_per_shard'),
      scansTotal: number('admission.scans_total'),
      queuePerShard: number('admission.queue_per_shard'),
      inlineBytesMax: number('admission.inline_bytes_max'),
      loopDelayMsMax: number('admission.loop_delay_max'),
    }),
    slice: Object.freeze({
      recordsMax: number('slice.records_max'),
      bytesMax: number('slice.bytes_max'),
      timeMaxMs: number('slice.time_max'),
      killAfterMs: number('slice.kill_after'),
      batchBytesMax: number('limits.batch_bytes_max'),
    }),
    limits: Object.freeze({
      count: number('limits.count'),
      max_reply_bytes: number('limits.max_reply_bytes'),
      max_examined: number('limits.max_examined'),
      max_examined_bytes: number('limits.max_examined_bytes'),
      deadline_ms: number('limits.deadline_ms'),
      pages: number('limits.pages'),
      progress_ms: number('limits.progress_ms'),
    }),
    payloadBytesMax: number('limits.max_payload_bytes'),
    continuation: Object.freeze({ keys: Object.freeze(keys.map((key) => new TextEncoder().encode(key))) }),
    stores: Object.freeze(stores),
    brokers: Object.freeze(brokers),
    columns: Object.freeze({
      isEnabled: values.get('columns.enabled') === true,
      memoryBytesMax: number('columns.memory_max'),
      folder: values.get('columns.folder') as string,
      folderBytesMax: number('columns.folder_max'),
      forbidden: Object.freeze(forbiddenTopics.map((text) => readPattern(text)!)),
    }),
    schemas: Object.freeze(schemas),
    catalog: Object.freeze({
      file: values.get('catalog.file') as string,
      url: values.get('catalog.url') as string,
      limits: Object.freeze({
        definitions: number('catalog.definitions'),
        tombstones: number('catalog.tombstones'),
        revisions_per_filter: number('catalog.revisions_per_filter'),
        group_identities: number('catalog.group_identities'),
        revision_bytes: number('catalog.revision_bytes'),
      }),
      outcomes_cached: number('catalog.outcomes_cached'),
    }),
    policies: Object.freeze({
      entriesMax: number('policies.cached'),
      ageMaxMs: number('policies.age_max'),
      unboundAgeMaxMs: number('policies.unbound_age_max'),
    }),
    auth: Object.freeze(auth),
    log: Object.freeze({ level: values.get('log.level') as Config['log']['level'] }),
  });
}
