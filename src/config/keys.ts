/**
 * The table of configuration keys, with the kind, default, range and meaning of each
 * (docs/contract/scan-protocol.md §5). The loader reads this table, and tests check `config/default.toml` and the docs
 * against it.
 *
 * Names are snake_case. Section names contain no underscore, so `WINNOW_<SECTION>_<KEY>` is unambiguous. The sections
 * `stores` and `brokers` aren't in the table, because the operator chooses their keys.
 */
import { CATALOG_LIMITS, OUTCOMES_CACHED } from '../core/limits/catalog-limits.js';
import { ENGINE_CHOICES } from '../core/engine.js';
import {
  COUNT_MAX,
  DEADLINE_MS_MAX,
  MAX_EXAMINED_BYTES_CAP,
  MAX_EXAMINED_CAP,
  MAX_REPLY_BYTES_MAX,
  PAGES_MAX,
  PAYLOAD_BYTES_CEILING,
  PROGRESS_MS_CAP,
} from '../core/limits/limits.js';
import {
  POLICIES_CACHED,
  POLICIES_CACHED_MAX,
  POLICY_AGE_MS_MAX,
  UNBOUND_AGE_MS_MAX,
} from '../core/limits/read-limits.js';
import {
  JSON_BODY_BYTES_MAX,
  MSGPACK_BODY_BYTES_MAX,
  REPLY_FLUSH_MS_MAX,
  REQUEST_ARRIVAL_MS_MAX,
} from '../core/limits/service-limits.js';
import { API_KEY_FORM } from './grant.js';

const KIB = 1024;
const MIB = 1024 * KIB;
const GIB = 1024 * MIB;

/**
 * The type of a value. For example, `bytes` accepts "64 MiB", `duration` "10s" and `flag` true. `folder` and `file` are
 * absolute paths or empty. `level` (of the log), `engine` and `algorithm` (of tokens) are enums. A `secret` is a string
 * that never appears in messages, and `secrets` is a list of them. `topics` is a list of `STREAM/TOPIC` patterns.
 */
export type KeyKind =
  | 'integer'
  | 'bytes'
  | 'duration'
  | 'text'
  | 'texts'
  | 'folder'
  | 'file'
  | 'level'
  | 'flag'
  | 'engine'
  | 'algorithm'
  | 'topics'
  | 'secret'
  | 'secrets';

/** One key. `min` and `max` are inclusive, in units, bytes or milliseconds; absent for texts. */
export interface KeyRow {
  readonly section: string;
  readonly key: string;
  readonly kind: KeyKind;
  /** The default, as written in `config/default.toml`. */
  readonly fallback: string | number | boolean | readonly string[];
  readonly min?: number;
  readonly max?: number;
  readonly help: string;
}

/** The highest value for a catalog limit. To allow more, set the limit to 0, which turns it off. */
const CATALOG_LIMIT_MAX = 1_000_000_000;

/** Log levels, most severe first. */
export const LOG_LEVELS = ['silent', 'fatal', 'error', 'warn', 'info', 'debug', 'trace'] as const;

/** Shortest continuation key in bytes: 128 bits, below which a signature could be guessed offline. */
export const CONTINUATION_KEY_BYTES_MIN = 16;

/** The supported JWT algorithms. `none` is deliberately missing. */
export const JWT_ALGORITHMS = ['HS256', 'RS256', 'ES256'] as const;

/** The shortest HS256 secret: the length of its hash. A shorter one could be guessed offline. */
export const HS256_BYTES_MIN = 32;

/** All keys outside `stores` and `brokers`, in the order of `config/default.toml`. */
export const CONFIG_KEYS = [
  row('http', 'host', 'text', '127.0.0.1', 'address to listen on; loopback unless changed'),
  row('http', 'port', 'integer', 7373, 'port to listen on; 0 takes a free one', 0, 65_535),
  row('http', 'json_body_max', 'bytes', '8 MiB', 'largest JSON body', KIB, JSON_BODY_BYTES_MAX),
  row('http', 'msgpack_body_max', 'bytes', '65 MiB', 'largest MessagePack body', KIB, MSGPACK_BODY_BYTES_MAX),
  row(
    'http',
    'headers_max',
    'bytes',
    '16 KiB',
    'largest header block of a request, with its first line',
    KIB,
    64 * KIB,
  ),
  row(
    'http',
    'headers_timeout',
    'duration',
    '10s',
    'time for the headers of a request to arrive',
    10,
    REQUEST_ARRIVAL_MS_MAX,
  ),
  row('http', 'request_timeout', 'duration', '60s', 'time for a whole request to arrive', 10, REQUEST_ARRIVAL_MS_MAX),
  row('http', 'idle_timeout', 'duration', '75s', 'time that a connection may wait for its next request', 10, 3_600_000),
  row(
    'http',
    'reply_timeout',
    'duration',
    '30s',
    'time for a client to read the rest of a finished reply',
    10,
    REPLY_FLUSH_MS_MAX,
  ),
  row('http', 'connections_max', 'integer', 4096, 'connections open at once; further ones are closed', 1, 65_536),
  row('pool', 'workers', 'integer', 0, 'worker threads; 0 takes one per processor', 0, 256),
  row('pool', 'engine', 'engine', 'auto', `what reads records, one of ${ENGINE_CHOICES.join(', ')}`),
  row('admission', 'scans_per_shard', 'integer', 16, 'scans that one shard may run at once', 1, 65_536),
  row('admission', 'scans_total', 'integer', 64, 'scans that run at once over all shards', 1, 65_536),
  row('admission', 'queue_per_shard', 'integer', 0, 'scans that may wait when their shard is full', 0, 65_536),
  row('admission', 'inline_bytes_max', 'bytes', '256 MiB', 'inline segment bytes held at once', MIB, 64 * GIB),
  row('admission', 'loop_delay_max', 'duration', '500ms', 'event-loop delay that sheds scans; 0 never', 0, 60_000),
  row('slice', 'records_max', 'integer', 4096, 'records in one slice', 1, 1_000_000),
  row('slice', 'bytes_max', 'bytes', '1 MiB', 'stored frame bytes in one slice', KIB, 64 * MIB),
  row('slice', 'time_max', 'duration', '10ms', 'time of one slice', 1, 1_000),
  row('slice', 'kill_after', 'duration', '2s', 'a slice over this is killed with its worker', 10, 60_000),
  row('limits', 'count', 'integer', 1000, 'cap of `count`', 1, COUNT_MAX),
  row('limits', 'max_reply_bytes', 'bytes', '8 MiB', 'cap of `max_reply_bytes`', 1, MAX_REPLY_BYTES_MAX),
  row('limits', 'max_examined', 'integer', 1_000_000_000, 'cap of `max_examined`', 1, MAX_EXAMINED_CAP),
  row('limits', 'max_examined_bytes', 'bytes', '1 TiB', 'cap of `max_examined_bytes`', 1, MAX_EXAMINED_BYTES_CAP),
  row('limits', 'deadline_ms', 'duration', '60s', 'cap of `deadline_ms`', 1, DEADLINE_MS_MAX),
  row('limits', 'pages', 'integer', 10_000, 'cap of `pages`', 1, PAGES_MAX),
  row('limits', 'progress_ms', 'duration', '60s', 'cap of `progress_ms`', 1, PROGRESS_MS_CAP),
  row('limits', 'batch_bytes_max', 'bytes', '64 MiB', 'bytes that a compressed batch may unpack to', MIB, 256 * MIB),
  row('limits', 'max_payload_bytes', 'bytes', '1 MiB', 'largest payload that filters read', KIB, PAYLOAD_BYTES_CEILING),
  row('continuation', 'keys', 'secrets', [], 'keys that sign continuations: the first signs, all verify'),
  row('auth', 'keys', 'secrets', [], `keys of callers: ${API_KEY_FORM}`),
  row(
    'auth',
    'jwt_algorithm',
    'algorithm',
    '',
    `the one algorithm of tokens, ${JWT_ALGORITHMS.join(', ')}; empty for no tokens`,
  ),
  row('auth', 'jwt_key', 'secret', '', 'secret of HS256, or public key (PEM) or JWK set that verifies tokens'),
  row('auth', 'jwt_issuer', 'text', '', 'claim `iss` of tokens'),
  row('auth', 'jwt_audience', 'text', '', 'required `aud` claim of tokens'),
  row('auth', 'jwt_clock_tolerance', 'duration', '30s', 'how far clocks may differ for `exp` and `nbf`', 0, 300_000),
  row('auth', 'allow_anonymous', 'flag', false, 'allow a host other than loopback without authentication'),
  row('kafka', 'listen', 'text', '', 'address of the Kafka listener; empty for none'),
  row('kafka', 'broker', 'secret', '', 'the cluster behind the listener'),
  row('kafka', 'stream', 'text', 'kafka', 'stream of its groups in the catalog'),
  row('kafka', 'advertised_host', 'text', '', 'host under which clients reach the listener'),
  row('kafka', 'ports', 'texts', [], 'NODE_ID=PORT for brokers'),
  row('kafka', 'clients', 'texts', [], 'CLIENT_ID=FILTER for clients without a group'),
  row('kafka', 'settle_time', 'duration', '6s', 'time for returning clients to name their groups', 0, 300_000),
  row('kafka', 'require_filter', 'flag', false, 'make a group without a filter wait, instead of getting everything'),
  row('kafka', 'compression', 'text', 'none', 'compression of filtered batches: keep or none'),
  row('kafka', 'tls_cert', 'file', '', 'certificate that clients see; empty for no TLS'),
  row('kafka', 'tls_key', 'file', '', 'key of that certificate'),
  row('kafka', 'tls_ca', 'file', '', 'issuer of the certificates that clients must have'),
  row('kafka', 'allow_anonymous', 'flag', false, 'allow a host other than loopback without client certificates'),
  row('kafka', 'connections_max', 'integer', 4096, 'connections of Kafka clients open at once', 1, 65_536),
  row('kafka', 'request_max', 'bytes', '16 MiB', 'largest Kafka request', KIB, 256 * MIB),
  row('kafka', 'buffer_max', 'bytes', '128 MiB', 'large replies held at once, and large requests', MIB, 2 * GIB),
  row('kafka', 'transfer_timeout', 'duration', '30s', 'time to send or read one Kafka message', 10, 600_000),
  row('columns', 'enabled', 'flag', true, 'keep columns of sealed segments, to scan them faster next time'),
  row('columns', 'memory_max', 'bytes', '64 MiB', 'size of the columns in memory, without a folder', 16 * KIB, 2 * GIB),
  row('columns', 'folder', 'folder', '', 'absolute folder in which columns survive a restart; empty for memory'),
  row('columns', 'folder_max', 'bytes', '1 GiB', 'size of the columns in the folder', 16 * KIB, 64 * GIB),
  row('columns', 'forbidden_topics', 'topics', [], 'STREAM/TOPIC patterns that never get columns'),
  row('schemas', 'folder', 'folder', '', 'absolute folder of the writer schemas that filters refer to; empty for none'),
  row(
    'schemas',
    'registry_url',
    'secret',
    '',
    'URL of a schema registry, which may have USER:PASSWORD@; empty for none',
  ),
  row('schemas', 'registry_token', 'secret', '', 'bearer token for the schema registry'),
  row('catalog', 'file', 'file', '', 'absolute path of the embedded catalog; empty for none'),
  row('catalog', 'url', 'secret', '', 'postgres:// URL of a catalog that replicas share, instead of a file'),
  row(
    'catalog',
    'definitions',
    'integer',
    CATALOG_LIMITS.definitions,
    'saved filters; 0 no limit',
    0,
    CATALOG_LIMIT_MAX,
  ),
  row(
    'catalog',
    'tombstones',
    'integer',
    CATALOG_LIMITS.tombstones,
    'dropped filters whose names are reserved; 0 no limit',
    0,
    CATALOG_LIMIT_MAX,
  ),
  row(
    'catalog',
    'revisions_per_filter',
    'integer',
    CATALOG_LIMITS.revisions_per_filter,
    'revisions of one filter; 0 no limit',
    0,
    CATALOG_LIMIT_MAX,
  ),
  row(
    'catalog',
    'group_identities',
    'integer',
    CATALOG_LIMITS.group_identities,
    'groups that were not deleted; 0 no limit',
    0,
    CATALOG_LIMIT_MAX,
  ),
  row('catalog', 'revision_bytes', 'bytes', '64 MiB', 'texts of all revisions together; 0 no limit', 0, 64 * GIB),
  row(
    'catalog',
    'outcomes_cached',
    'integer',
    OUTCOMES_CACHED,
    'outcomes of changes kept in memory for retries; 0 none',
    0,
    65_536,
  ),
  row('policies', 'cached', 'integer', POLICIES_CACHED, 'policies kept for reads; 0 none', 0, POLICIES_CACHED_MAX),
  row('policies', 'age_max', 'duration', '60s', 'how long to cache a policy; 0 never', 0, POLICY_AGE_MS_MAX),
  row(
    'policies',
    'unbound_age_max',
    'duration',
    '1s',
    'how long to cache that a group has no filter',
    0,
    UNBOUND_AGE_MS_MAX,
  ),
  row('log', 'level', 'level', 'info', `one of ${LOG_LEVELS.join(', ')}`),
] as const satisfies readonly KeyRow[];

function row<const Section extends string, const Key extends string, const Kind extends KeyKind>(
  section: Section,
  key: Key,
  kind: Kind,
  fallback: KeyRow['fallback'],
  help: string,
  min?: number,
  max?: number,
): KeyRow & { readonly section: Section; readonly key: Key; readonly kind: Kind } {
  return {
    section,
    key,
    kind,
    fallback,
    help,
    ...(min === undefined ? {} : { min }),
    ...(max === undefined ? {} : { max }),
  };
}

/** The section that lists the folders from which scans may read: NAME = absolute folder. */
export const STORES_SECTION = 'stores';

/** Names of stores (docs/contract/scan-protocol.md §5). */
export const STORE_NAME_PATTERN = /^[a-z][a-z0-9_]*$/;

/** The most stores in a configuration. Every worker opens each of them. */
export const STORES_MAX = 64;

/** The section that lists Kafka clusters: NAME = URL. Names follow the same rule as those of stores. */
export const BROKERS_SECTION = 'brokers';

/** The most clusters in a configuration. This matches the limit on stores. */
export const BROKERS_MAX = 64;
