/**
 * Every setting, declared once. The loader and the type `Config` follow from these tables, and `npm run generate`
 * writes `config/default.toml` and the table in `docs/reference/configuration.md` from them.
 *
 * Code uses the operator's names, such as `config.http.headers_timeout`. Sizes are bytes and durations milliseconds.
 * Section names contain no underscore, so `WINNOW_<SECTION>_<KEY>` is unambiguous. Rules between several settings are
 * in `load.ts`.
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
import { HASH_SECRET_BYTES_MIN } from '../core/limits/rewrite-limits.js';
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
  SLICE_BYTES_DEFAULT,
  SLICE_RECORDS_DEFAULT,
} from '../core/limits/service-limits.js';
import { readAllowedHosts } from './allowed-hosts.js';
import { anchorBrokerUrl } from './broker-url.js';
import { type GrantPattern, readPattern } from '../core/access/grant-pattern.js';
import { API_KEYS_MAX, readApiKeys } from './grant.js';
import { GROUPS_MAX, readGroupGrants } from './group-grants.js';
import type { NAMED_SECTIONS } from './named-sections.js';
import {
  choice,
  duration,
  type SettingFault,
  flag,
  integer,
  list,
  orWords,
  path,
  type Setting,
  shown,
  size,
  text,
} from './setting.js';

/** The highest value for a catalog limit. To allow more, set the limit to 0, which turns it off. */
const CATALOG_LIMIT_MAX = 1_000_000_000;

/** Shortest continuation key in bytes: 128 bits, below which a signature could be guessed offline. */
const CONTINUATION_KEY_BYTES_MIN = 16;

export const SETTINGS = {
  http: {
    host: text('127.0.0.1', {
      doc: 'Address to listen on. Anything but loopback needs [access control](operating/access-control.md).',
    }),
    port: integer(7373, { min: 0, max: 65_535, doc: 'Port to listen on. 0 picks a free one.' }),
    tls_cert: path('file', { doc: 'The PEM certificate for [TLS](operating/deploy.md#tls). Empty turns TLS off.' }),
    tls_key: path('file', { doc: 'Its PEM key.' }),
    tls_ca: path('file', {
      doc: 'A PEM file of CAs. If it is set, all requests but health checks need a client certificate from one of them.',
    }),
    allowed_hosts: list(readAllowedHosts, {
      range: '`NAME`, `NAME:PORT`, `*.DOMAIN`',
      doc:
        'Names under which [browsers](operating/access-control.md) may reach the service, ' +
        'besides `localhost` and its addresses.',
    }),
    json_body_max: size('8 MiB', { min: '1 KiB', max: JSON_BODY_BYTES_MAX, doc: 'Largest JSON body.' }),
    msgpack_body_max: size('65 MiB', { min: '1 KiB', max: MSGPACK_BODY_BYTES_MAX, doc: 'Largest MessagePack body.' }),
    headers_max: size('16 KiB', {
      min: '1 KiB',
      max: '64 KiB',
      doc: 'Largest request line and headers together. Larger ones get 431.',
    }),
    headers_timeout: duration('10s', {
      min: '10ms',
      max: REQUEST_ARRIVAL_MS_MAX,
      doc: "Time allowed for a request's headers to arrive (408), capped by `http.request_timeout`. A TLS handshake gets as long.",
    }),
    request_timeout: duration('60s', {
      min: '10ms',
      max: REQUEST_ARRIVAL_MS_MAX,
      doc: 'Time allowed for the whole request to arrive (408).',
    }),
    idle_timeout: duration('75s', {
      min: '10ms',
      max: '1h',
      doc: "How long a connection may be idle between requests. Set it higher than your proxy's timeout.",
    }),
    reply_timeout: duration('30s', {
      min: '10ms',
      max: REPLY_FLUSH_MS_MAX,
      doc: 'Time a client has to read the rest of a finished reply before it is disconnected.',
    }),
    connections_max: integer(4096, {
      min: 1,
      max: 65_536,
      doc: 'Most open connections, on all addresses together. Further ones are closed without being read.',
    }),
    drain_time: duration('0s', {
      min: 0,
      max: '10m',
      doc: 'How long the service goes on serving after `SIGTERM` while `/readyz` fails, so that a balancer can take it out.',
    }),
  },
  console: {
    enabled: flag(true, { doc: 'Whether the service serves the web console at `/console/`.' }),
    export: flag(true, {
      doc: 'If false, the console hides its export button. That is no access control: whoever may search can still copy records.',
    }),
  },
  pool: {
    workers: integer(0, {
      min: 0,
      max: 256,
      doc: "Number of worker threads. 0 starts one per processor, up to the container's CPU limit (rounded up).",
    }),
    engine: choice('auto', {
      of: ENGINE_CHOICES,
      doc:
        'The [engine](operating/deploy.md#engines) that reads records. ' +
        '`auto` picks `kernel` if the machine has SIMD. `walker` gives the same results many times slower.',
    }),
  },
  admission: {
    scans_per_shard: integer(16, { min: 1, max: 65_536, doc: 'Most scans of one shard, and most open searches.' }),
    scans_total: integer(64, {
      min: 1,
      max: 65_536,
      doc: 'Most concurrent scans in total, and most open searches. Further scans wait in a fair queue, for 10 s at most. [Quiet shards](contract/scan-protocol.md#4-admission) get a quarter more.',
    }),
    scans_per_caller: integer(0, {
      min: 0,
      max: 65_536,
      doc: 'Most scans and open searches of one key, or of one user with tokens. Further ones get 429. 0 sets no limit.',
    }),
    queue_per_shard: integer(0, {
      min: 0,
      max: 65_536,
      doc: 'Most scans that wait when their shard is full. Further ones get 429.',
    }),
    inline_bytes_max: size('256 MiB', {
      min: '1 MiB',
      max: '64 GiB',
      doc: 'The memory for request bodies over 32 KiB, including the frames that are made from lists of records. Further uploads [wait](contract/scan-protocol.md#the-memory-of-request-bodies). Quiet shards have a reserve on top, which is 73 MiB by default.',
    }),
    loop_delay_max: duration('500ms', {
      min: 0,
      max: '60s',
      doc: 'While a shard has a scan, its further ones get 429 if the median event-loop delay over half a second exceeds this. 0 turns the check off.',
    }),
  },
  slice: {
    records_max: integer(SLICE_RECORDS_DEFAULT, {
      min: 1,
      max: 1_000_000,
      doc:
        'Most records in one slice. Scans of a broker get 4 times as many, and searches 16 times. A slice may ' +
        '[go on](contract/scan-protocol.md#long-slices) while no task waits. Unless you lower this or `bytes_max`, it ' +
        'may also go on while only long scans of busy shards wait.',
    }),
    bytes_max: size(`${SLICE_BYTES_DEFAULT / 2 ** 20} MiB`, {
      min: '1 KiB',
      max: '64 MiB',
      doc: 'Most stored bytes in one slice, with the same factors and exceptions.',
    }),
    time_max: duration('10ms', {
      min: '1ms',
      max: '1s',
      doc: 'Time after which a slice ends. If no task waits, it may take four times as long.',
    }),
    kill_after: duration('2s', {
      min: '10ms',
      max: '60s',
      doc:
        "CPU time after which a slice's worker is killed. A scan of many filters gets 2 ms more per filter, and 40 ms " +
        'per KiB of CEL, for compiling.',
    }),
  },
  limits: {
    count: integer(1000, {
      min: 1,
      max: COUNT_MAX,
      doc: "Cap on a request's `count`. Higher [budgets](reference/http.md#budgets) are lowered to their caps.",
    }),
    max_reply_bytes: size('8 MiB', { min: 1, max: MAX_REPLY_BYTES_MAX, doc: 'Cap on `max_reply_bytes`.' }),
    max_examined: integer(1_000_000_000, { min: 1, max: MAX_EXAMINED_CAP, doc: 'Cap on `max_examined`.' }),
    max_examined_bytes: size('1 TiB', { min: 1, max: MAX_EXAMINED_BYTES_CAP, doc: 'Cap on `max_examined_bytes`.' }),
    deadline_ms: duration('60s', { min: '1ms', max: DEADLINE_MS_MAX, doc: 'Cap on `deadline_ms`.' }),
    pages: integer(10_000, {
      min: 1,
      max: PAGES_MAX,
      doc: 'Cap on `pages`. Only the other budgets and the deadline limit `pages: 0`.',
    }),
    progress_ms: duration('60s', { min: '1ms', max: PROGRESS_MS_CAP, doc: 'Cap on `progress_ms`.' }),
    batch_bytes_max: size('64 MiB', {
      min: '1 MiB',
      max: '256 MiB',
      doc: 'Largest decompressed Kafka batch. A larger one ends the scan with `too_large`.',
    }),
    max_payload_bytes: size('1 MiB', {
      min: '1 KiB',
      max: PAYLOAD_BYTES_CEILING,
      doc: 'Largest payload that filters read. A larger one is a `too_large` fault. In the Kafka listener they read [at least 16 MiB](contract/kafka-progress.md#faults-and-large-records).',
    }),
  },
  continuation: {
    keys: list(readContinuationKeys, {
      isSecret: true,
      range: `at least ${CONTINUATION_KEY_BYTES_MIN} bytes each`,
      doc:
        'The first key signs continuations, and all keys verify them. To rotate, put the new key first. Without a ' +
        "key, continuations don't survive a restart.",
    }),
  },
  auth: {
    keys: list(readApiKeys, {
      isSecret: true,
      range: `at most ${API_KEYS_MAX}`,
      doc: '[API keys](operating/access-control.md#api-keys), each written as `NAME sha256:HEX`, then roles or grants.',
    }),
    jwt_algorithm: choice('', {
      of: ['HS256', 'RS256', 'ES256'],
      doc: 'The only algorithm accepted for [tokens](operating/access-control.md#tokens). Empty turns tokens off.',
    }),
    jwt_key: text('', {
      isSecret: true,
      doc: 'A secret of at least 32 bytes (HS256), or up to 16 keys as a JWK set or as PEM public keys (RS256, ES256).',
    }),
    jwt_issuer: text('', { doc: 'The expected `iss` claim. Required with tokens.' }),
    jwt_audience: text('', { doc: 'The expected `aud` claim. Required with tokens.' }),
    jwt_clock_tolerance: duration('30s', { min: 0, max: '5m', doc: 'Clock skew allowed for `exp` and `nbf`.' }),
    oidc_issuer: text('', {
      range: 'URL',
      doc: 'The issuer of an OpenID Connect provider. Empty turns single sign-on off.',
    }),
    oidc_audience: text('', { doc: "The `aud` claim that the provider's tokens must have. Required with an issuer." }),
    oidc_client_id: text('', {
      doc: "The console's client id at the provider. Without it, the console asks for a key.",
    }),
    oidc_scope: text('openid profile email', { doc: 'The scopes that the console asks the provider for.' }),
    oidc_name_claim: text('sub', { doc: 'The claim that names a caller in the log and the audit.' }),
    oidc_groups_claim: text('groups', { doc: "The claim that lists a caller's groups." }),
    groups: {
      fallback: '',
      read: (given: unknown) => readGroupGrants(given, 'group'),
      range: `at most ${GROUPS_MAX}`,
      doc:
        'A table that gives [roles](operating/single-sign-on.md#2-name-the-provider-and-give-roles) to the ' +
        "groups in a provider's token. A variable gives it as JSON.",
    },
    clients: {
      fallback: '',
      read: (given: unknown) => readGroupGrants(given, 'client'),
      range: `at most ${GROUPS_MAX}`,
      doc: 'A table like `auth.groups` that gives roles to [programs](operating/single-sign-on.md#programs-and-ci), by client id.',
    },
    allow_anonymous: flag(false, { doc: 'Allows listening beyond loopback without keys or tokens.' }),
  },
  audit: {
    enabled: flag(true, { doc: 'Whether the service records who has read what.' }),
    file: path('file', { doc: "The audit's own file. Without one, its lines go to the log." }),
    period: duration('1m', { min: '1s', max: '1h', doc: 'The time between two lines for a read that goes on.' }),
  },
  kafka: {
    listen: text('', {
      range: '`HOST:PORT`',
      doc: 'Address of the [Kafka listener](guides/kafka-listener.md), such as `127.0.0.1:9192`. Empty turns it off.',
    }),
    broker: text('', {
      isSecret: true,
      anchor: anchorBrokerUrl,
      doc: 'The cluster behind it: `HOST:PORT`, a `kafka://` or `kafkas://` URL, or a name from `[brokers]`.',
    }),
    stream: text('kafka', { doc: "The stream under which the catalog keeps the groups of this cluster's topics." }),
    advertised_host: text('', {
      doc: 'The host under which clients reach the listener. Empty takes the host of `kafka.listen`.',
    }),
    ports: list((items) => items, {
      doc:
        'Ports for brokers, each written as `NODE_ID=PORT`. Any other broker gets the port of `kafka.listen` + 1 + ' +
        'its node id.',
    }),
    advertised_ports: list((items) => items, {
      doc: 'Ports that clients reach under another number, each written as `BOUND_PORT=ADVERTISED_PORT`.',
    }),
    server_names: text('', {
      range: '`HOST`, `HOST:PORT`',
      doc:
        'Gives each broker a host name in place of a port, such as `broker-{node}.winnow.example`, where `{node}` is ' +
        "its id. All then share the port of `kafka.listen`. Add `:PORT` if a balancer's port differs. It needs " +
        '`kafka.tls_cert`, and excludes `kafka.ports`.',
    }),
    clients: list((items) => items, {
      doc:
        'Clients without a group, each written as `CLIENT_ID=SAVED_FILTER`, or `CLIENT_ID=*` for all records. ' +
        'In a client id, `*` stands for any text, as in `flink-*`.',
    }),
    settle_time: duration('6s', {
      min: 0,
      max: '5m',
      doc:
        'How long fetches wait after a restart, in case two programs share a client id. Keep it above the ' +
        'heartbeat interval.',
    }),
    handover_time: duration('60s', {
      min: 0,
      max: '10m',
      doc: 'The longest time for [moving connections](operating/replicas.md#restarts-and-upgrades) to other replicas.',
    }),
    behind_balancer: flag(false, {
      doc: 'Turns that handover on behind a plain balancer. Balancing by broker needs no setting.',
    }),
    connection_age: duration('0s', {
      min: 0,
      max: '24h',
      doc:
        "Closes a consumer's connection for fetches after about this time, so that a balancer " +
        '[spreads them](operating/replicas.md#add-a-replica) over new replicas too. 0 keeps them.',
    }),
    ready_needs_broker: flag(false, { doc: "Makes `/readyz` fail while `kafka.broker` doesn't answer." }),
    require_filter: flag(false, { doc: 'Makes a group without a filter wait, instead of getting every record.' }),
    keep_place: flag(true, {
      doc:
        'Keeps a group on a view, or with a filter, from skipping matches at a restart, a rebalance or retention. ' +
        'Winnow then writes [floors](contract/kafka-progress.md) for partitions without a commit.',
    }),
    compression: text('auto', {
      range: '`auto`, `keep`, `none`',
      doc:
        '`auto` joins the matches of a compressed topic into larger batches, and compresses those in a codec that the ' +
        "client has. `keep` always takes the producer's codec. `none` sends them plain, which takes the least CPU.",
    }),
    fetch_once: choice('auto', {
      of: ['auto', true, false],
      doc:
        'Fetches each base once for all its views, with the principal of `kafka.broker`. Quotas and audit entries ' +
        'then go to that principal, and it needs Read on the bases. `auto` is `true` unless `kafka.broker` has SASL ' +
        'credentials, or `kafka.logins_file` is set.',
    }),
    private_bases: list((items) => items, {
      doc:
        'The topics that may be the base of a [private view](contract/views.md#private-views), which the principal ' +
        'of `kafka.broker` reads for its consumers. `*` stands for any text. That principal must use SASL, or a ' +
        'certificate if `kafka.logins_file` is set.',
    }),
    quota: orWords(
      ['auto', 'none'],
      size('auto', {
        min: '1 KiB',
        max: '1 TiB',
        doc:
          'The `consumer_byte_rate` that the principal of `kafka.broker` has at each broker, in bytes a second, or ' +
          '`none` if it has no quota. It [paces backlogs](guides/kafka-listener.md#backlogs-and-quotas), and is no ' +
          'limit of its own. `auto` asks the broker, or else finds the quota by starting slowly.',
      }),
    ),
    tail_interval: orWords(
      ['auto'],
      duration('auto', {
        min: 0,
        max: '1s',
        doc:
          'Shortest time between two fetches at the ends of bases, for `kafka.fetch_once` and private views. ' +
          'A longer one saves CPU time, and adds about half of itself to the median latency. Many partitions or readers ' +
          'lengthen it, the more so the busier the main thread is. `auto` is 20ms, and shorter in proportion ' +
          'while both records and replies are fewer than 250 a second.',
      }),
    ),
    cache_max: size('64 MiB', {
      min: '1 MiB',
      max: '2 GiB',
      doc:
        'Most bytes of fetched and filtered batches that are kept for other readers, of all views and groups. The ' +
        'oldest go first, and their readers fetch again.',
    }),
    match_lag_rate: size('4 MiB', {
      min: 0,
      max: '1 GiB',
      doc:
        'Most bytes a second that a replica fetches to measure the ' +
        '[match lag](operating/monitoring.md#the-match-lag), which needs a private view or `kafka.fetch_once`. 0 turns it off.',
    }),
    drift_interval: duration('10s', {
      min: 0,
      max: '1h',
      doc: 'The rest between two looks for [schema drift](operating/monitoring.md#schema-drift). 0 turns them off.',
    }),
    tls_cert: path('file', { doc: 'The PEM certificate that clients see. Empty turns TLS off.' }),
    tls_key: path('file', { doc: 'Its PEM key.' }),
    tls_ca: path('file', { doc: 'A PEM file of CAs. If it is set, clients need a certificate from one of them.' }),
    logins_file: path('file', {
      doc: "Maps the subjects of clients' certificates to credentials at the broker. Other clients are refused. Needs `kafka.tls_ca`.",
    }),
    allow_anonymous: flag(false, {
      doc:
        'Allows listening beyond loopback without `kafka.tls_ca`. Anyone who reaches the listener then reaches the ' +
        'broker.',
    }),
    connections_max: integer(4096, {
      min: 1,
      max: 65_536,
      doc: 'Most open connections, over all ports. Further ones are closed.',
    }),
    user_connections_max: integer(0, {
      min: 0,
      max: 65_536,
      doc: 'Most open connections of one user, and most of one address whose user is unknown. 0 sets no limit.',
    }),
    request_max: size('16 MiB', {
      min: '1 KiB',
      max: '256 MiB',
      doc: 'Largest request. A larger one closes its connection.',
    }),
    buffer_max: size('128 MiB', {
      min: '1 MiB',
      max: '2 GiB',
      doc: 'Most bytes in memory for each of large requests, large replies and filtered batches. Further ones wait.',
    }),
    transfer_timeout: duration('30s', {
      min: '10ms',
      max: '10m',
      doc: 'Time allowed for sending or reading one message. A slower client or broker is disconnected.',
    }),
  },
  columns: {
    enabled: flag(true, {
      doc: 'Keeps [columns](operating/columns.md) of sealed segments, so that later scans skip most records.',
    }),
    memory_max: size('64 MiB', {
      min: '16 KiB',
      max: '2 GiB',
      doc: 'Largest size of the columns in memory. Not used with a folder.',
    }),
    folder: path('folder', {
      doc: 'Folder on a local disk in which columns survive a restart. They contain values of payloads.',
    }),
    folder_max: size('1 GiB', { min: '16 KiB', max: '64 GiB', doc: 'Largest size of the columns in the folder.' }),
    forbidden_topics: list(readTopics, {
      doc: 'Topics that never get columns, each written as `STREAM/TOPIC`. A `*` matches any text.',
    }),
  },
  views: {
    hash_secret: text('', {
      isSecret: true,
      doc:
        `The secret with which views [hash fields](contract/hidden-fields.md#hashes), of at least ${HASH_SECRET_BYTES_MIN} bytes. ` +
        'All replicas need the same. Without it, `hash` is refused.',
    }),
    strict: flag(false, {
      doc:
        'Makes the service itself [check](contract/views.md#strict-views) each view that is private or ' +
        'hides fields. It refuses what `--strict` refuses, and a change that shows more unless the request has ' +
        '`widen`. Set it on all replicas.',
    }),
  },
  schemas: {
    folder: path('folder', { doc: 'Folder of [writer schemas](reference/payloads.md#writer-schemas).' }),
    registry_url: text('', {
      isSecret: true,
      anchor: anchorBrokerUrl,
      doc:
        'The default [schema registry](guides/schema-registry.md) for the ids that the folder lacks, as ' +
        '`https://USER:PASSWORD@HOST`, or `glue://REGION/REGISTRY` for AWS Glue.',
    }),
    registry_token: text('', { isSecret: true, doc: 'A bearer token for the registry, instead of `USER:PASSWORD`.' }),
    registry_cluster: text('', {
      doc: "The registry's cluster id in Confluent Cloud, such as `lsrc-123`. It goes with the token.",
    }),
    registry_identity_pool: text('', {
      doc: 'The identity pool in Confluent Cloud, such as `pool-abc`. It goes with the token.',
    }),
    id_bytes: choice(4, {
      of: [4, 8],
      doc: "Size of the schema id after a payload's first byte `00`. Apicurio's serializers can write 8 bytes.",
    }),
  },
  catalog: {
    file: path('file', {
      doc:
        'SQLite file of the [catalog](operating/catalog-and-backups.md), in an existing folder on a local ' +
        'disk. Without a file or a URL there is no catalog.',
    }),
    url: text('', {
      isSecret: true,
      doc: 'PostgreSQL database to use instead: `postgres://USER:PASSWORD@HOST:PORT/DATABASE`.',
    }),
    grace: duration('0s', {
      min: 0,
      max: '24h',
      doc:
        'How long ordinary views in the Kafka listener [go on](operating/catalog-and-backups.md#when-the-catalog-is-down) ' +
        "with their last filters while the catalog can't be reached. A change or pause can be missed meanwhile. " +
        '0 lets them wait.',
    }),
    definitions: integer(CATALOG_LIMITS.definitions, {
      min: 0,
      max: CATALOG_LIMIT_MAX,
      doc: 'Most saved filters, not counting dropped ones. 0 means no limit.',
    }),
    tombstones: integer(CATALOG_LIMITS.tombstones, {
      min: 0,
      max: CATALOG_LIMIT_MAX,
      doc: 'Most dropped filters whose names stay reserved. The oldest are forgotten first. 0 means no limit.',
    }),
    revisions_per_filter: integer(CATALOG_LIMITS.revisions_per_filter, {
      min: 0,
      max: CATALOG_LIMIT_MAX,
      doc: 'Most revisions of one filter. 0 means no limit.',
    }),
    group_identities: integer(CATALOG_LIMITS.group_identities, {
      min: 0,
      max: CATALOG_LIMIT_MAX,
      doc: 'Most groups and views. Deleted groups do not count; a deleted view counts while its topic exists. 0 means no limit.',
    }),
    revision_bytes: size('64 MiB', {
      min: 0,
      max: '64 GiB',
      doc: 'Largest total size of all revision texts. 0 means no limit.',
    }),
    outcomes_cached: integer(OUTCOMES_CACHED, {
      min: 0,
      max: 65_536,
      doc: 'Outcomes of changes cached in memory for retries. 0 turns the cache off.',
    }),
  },
  policies: {
    cached: integer(POLICIES_CACHED, {
      min: 0,
      max: POLICIES_CACHED_MAX,
      doc: 'Policies of groups and revisions cached for reads. 0 turns the cache off.',
    }),
    age_max: duration('60s', {
      min: 0,
      max: POLICY_AGE_MS_MAX,
      doc: "How long a policy stays cached. Every use still checks that the catalog hasn't changed.",
    }),
    unbound_age_max: duration('1s', {
      min: 0,
      max: UNBOUND_AGE_MS_MAX,
      doc: 'How long "this group has no filter" stays cached. 0 asks the catalog every time.',
    }),
  },
  log: {
    level: choice('info', {
      of: ['silent', 'fatal', 'error', 'warn', 'info', 'debug', 'trace'],
      doc: 'The least severe level that is logged.',
    }),
  },
} satisfies Record<string, Record<string, Setting<unknown>>>;

type ValueOf<Declared> = Declared extends { read(given: unknown, key: string): infer Read }
  ? Exclude<Read, SettingFault>
  : never;

/** The value of every setting, by section and key. */
export type Settings = {
  readonly [Section in keyof typeof SETTINGS]: {
    readonly [Key in keyof (typeof SETTINGS)[Section]]: ValueOf<(typeof SETTINGS)[Section][Key]>;
  };
} & {
  readonly [Section in keyof typeof NAMED_SECTIONS]: Readonly<
    Record<string, ValueOf<(typeof NAMED_SECTIONS)[Section]>>
  >;
};

function readContinuationKeys(keys: readonly string[]): readonly Uint8Array[] | SettingFault {
  const short = keys.findIndex((key) => Buffer.byteLength(key) < CONTINUATION_KEY_BYTES_MIN);
  if (short >= 0)
    return { fault: `entry ${short} is shorter than ${CONTINUATION_KEY_BYTES_MIN} bytes: use a longer key` };
  return keys.map((key) => new TextEncoder().encode(key));
}

function readTopics(topics: readonly string[]): readonly GrantPattern[] | SettingFault {
  const wrong = topics.find((topic) => readPattern(topic) === undefined);
  if (wrong !== undefined)
    return { fault: `expected STREAM/TOPIC, such as shop/cards or */cards, given ${shown(wrong)}` };
  return topics.map((topic) => readPattern(topic)!);
}
