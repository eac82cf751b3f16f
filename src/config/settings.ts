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
import { CONTINUATION_KEY_BYTES_MIN, readContinuationKeys } from './continuation-keys.js';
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
  sizeOrAuto,
  text,
} from './setting.js';

/** The highest value for a catalog limit. To allow more, set the limit to 0, which turns it off. */
const CATALOG_LIMIT_MAX = 1_000_000_000;

export const SETTINGS = {
  http: {
    host: text('127.0.0.1', {
      doc: 'Address to listen on. Anything but loopback needs [access control](operating/access-control.md).',
    }),
    port: integer(7373, { min: 0, max: 65_535, doc: 'Port to listen on. 0 picks a free one.' }),
    tls_cert: path('file', { doc: 'The PEM certificate for [TLS](operating/deploy.md#tls). Empty turns TLS off.' }),
    tls_key: path('file', { doc: 'The PEM key for `http.tls_cert`.' }),
    tls_ca: path('file', {
      doc: 'A PEM file of CAs and CRLs. If it is set, all requests but health checks need a client certificate from these CAs.',
    }),
    allowed_hosts: list(readAllowedHosts, {
      range: '`NAME`, `NAME:PORT`, `*.DOMAIN`',
      doc:
        'Names under which [browsers](operating/access-control.md) may reach the service, ' +
        'besides `localhost` and its addresses.',
    }),
    json_body_max: size('8 MiB', {
      min: '1 KiB',
      max: JSON_BODY_BYTES_MAX,
      doc: 'Largest JSON body, or text message on a channel.',
    }),
    msgpack_body_max: size('65 MiB', {
      min: '1 KiB',
      max: MSGPACK_BODY_BYTES_MAX,
      doc: 'Largest MessagePack body, or binary message on a channel.',
    }),
    headers_max: size('16 KiB', {
      min: '1 KiB',
      max: '64 KiB',
      doc: 'Largest request line and headers together. Larger ones get 431.',
    }),
    headers_timeout: duration('10s', {
      min: '10ms',
      max: REQUEST_ARRIVAL_MS_MAX,
      doc: "Timeout for a request's headers to arrive (status 408), and also for a TLS handshake. It is capped by `http.request_timeout`.",
    }),
    request_timeout: duration('60s', {
      min: '10ms',
      max: REQUEST_ARRIVAL_MS_MAX,
      doc: 'Timeout for a whole request to arrive. A slower request gets the status 408.',
    }),
    idle_timeout: duration('75s', {
      min: '10ms',
      max: '1h',
      doc: "How long a connection may be idle between requests. Set it higher than your load balancer's idle timeout.",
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
      doc: 'How long the service keeps serving after `SIGTERM`. Meanwhile `/readyz` fails, so that a load balancer can stop sending requests.',
    }),
  },
  console: {
    enabled: flag(true, { doc: 'Whether the service serves the web console at `/console/`.' }),
    export: flag(true, {
      doc: "If false, the console hides its export button. This isn't access control: anyone who may search can still copy records.",
    }),
  },
  memory: {
    max: sizeOrAuto({
      min: '256 MiB',
      max: '1 TiB',
      doc: "The service's [memory](operating/sizing.md#memory), of which bodies, pages, caches and buffers get shares. `auto` is the container's limit, or else half of the machine's memory.",
    }),
  },
  pool: {
    workers: integer(0, {
      min: 0,
      max: 256,
      doc: 'Number of worker threads. 0 starts one per processor, [within the CPU limit and `memory.max`](operating/sizing.md#the-default-pool).',
    }),
    engine: choice('auto', {
      of: ENGINE_CHOICES,
      doc:
        'The [engine](operating/deploy.md#engines) that reads records. ' +
        '`auto` picks `kernel` if the machine has SIMD. `walker` gives the same results many times slower.',
    }),
  },
  admission: {
    scans_per_shard: integer(16, {
      min: 1,
      max: 65_536,
      doc: 'Most concurrent scans of one [shard](concepts.md#shards), and also its most open searches. A shard may have 16 times as many [channels](contract/channel.md#limits).',
    }),
    scans_total: integer(64, {
      min: 1,
      max: 65_536,
      doc: 'Most scans that run at once, over all shards. The same limit applies to open searches, and 16 times the limit to channels. Further scans wait in a fair queue for up to 10 s. [Shards with little load](contract/scan-protocol.md#4-admission) share a reserve of 25% on top.',
    }),
    scans_per_caller: integer(0, {
      min: 0,
      max: 65_536,
      doc: 'Most scans, open searches and channels of one API key, or of one user with tokens. Further requests get 429. 0 sets no limit.',
    }),
    queue_per_shard: integer(0, {
      min: 0,
      max: 65_536,
      doc: 'Most scans that may wait while their shard is at `admission.scans_per_shard`. Further scans get 429.',
    }),
    inline_bytes_max: sizeOrAuto({
      min: '1 MiB',
      max: '64 GiB',
      doc: 'Memory for all request bodies over 32 KiB, including the binary copy that Winnow makes of a list of records. When it is full, further uploads [wait](contract/scan-protocol.md#the-memory-of-request-bodies). Shards with little load share a reserve on top. `auto` is a share of `memory.max`, from 65 to 256 MiB.',
    }),
    loop_delay_max: duration('500ms', {
      min: 0,
      max: '60s',
      doc: "While the event loop's median delay over half a second exceeds this time, a shard that already runs a scan gets 429 for further scans. 0 turns the check off.",
    }),
  },
  slice: {
    records_max: integer(SLICE_RECORDS_DEFAULT, {
      min: 1,
      max: 1_000_000,
      doc:
        'Most records in a slice, which is one turn of a scan on a worker. The limit is 4 times as high for scans of ' +
        'a broker, and 16 times for searches. A slice may [run longer](contract/scan-protocol.md#long-slices) while ' +
        'no task waits. Unless you lower this setting or `slice.bytes_max`, it may also run longer while only long ' +
        'scans of busy shards wait.',
    }),
    bytes_max: size(`${SLICE_BYTES_DEFAULT / 2 ** 20} MiB`, {
      min: '1 KiB',
      max: '64 MiB',
      doc: 'Most stored bytes in one slice. The factors and exceptions of `slice.records_max` apply here too.',
    }),
    time_max: duration('10ms', {
      min: '1ms',
      max: '1s',
      doc: 'Time after which a slice ends. If no task waits, it may take four times as long.',
    }),
    kill_after: duration('2s', {
      min: '10ms',
      max: '60s',
      doc: "CPU time that one slice may use before its worker is killed. Time for compiling doesn't count.",
    }),
  },
  limits: {
    count: integer(1000, {
      min: 1,
      max: COUNT_MAX,
      doc: "Cap on a scan's `count`. A [budget](reference/http.md#budgets) above its cap is lowered to the cap.",
    }),
    max_reply_bytes: size('8 MiB', { min: 1, max: MAX_REPLY_BYTES_MAX, doc: 'Cap on `max_reply_bytes`.' }),
    max_examined: integer(1_000_000_000, { min: 1, max: MAX_EXAMINED_CAP, doc: 'Cap on `max_examined`.' }),
    max_examined_bytes: size('1 TiB', { min: 1, max: MAX_EXAMINED_BYTES_CAP, doc: 'Cap on `max_examined_bytes`.' }),
    deadline_ms: duration('60s', { min: '1ms', max: DEADLINE_MS_MAX, doc: 'Cap on `deadline_ms`.' }),
    pages: integer(10_000, {
      min: 1,
      max: PAGES_MAX,
      doc: 'Cap on `pages`. A request with `pages: 0` is limited only by the other budgets and the deadline.',
    }),
    progress_ms: duration('60s', { min: '1ms', max: PROGRESS_MS_CAP, doc: 'Cap on `progress_ms`.' }),
    batch_bytes_max: size('64 MiB', {
      min: '1 MiB',
      max: '256 MiB',
      doc: 'Largest decompressed Kafka batch. A larger one ends the scan with `too_large`.',
    }),
    max_payload_bytes: size('16 MiB', {
      min: '1 KiB',
      max: PAYLOAD_BYTES_CEILING,
      doc: 'Largest payload that a filter reads, as stored or after decompression. A larger payload is a fault.',
    }),
  },
  continuation: {
    keys: list(readContinuationKeys, {
      isSecret: true,
      range: `at least ${CONTINUATION_KEY_BYTES_MIN} bytes each`,
      doc:
        'Keys for continuations, the tokens with which a caller resumes a scan. The first key signs, and all keys ' +
        "verify. To rotate, put the new key first. Without a key, continuations don't survive a restart.",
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
        'A table that gives [roles](operating/single-sign-on.md#2-name-the-provider-and-give-roles) to the groups in ' +
        "a provider's token. In an environment variable, write the table as JSON.",
    },
    clients: {
      fallback: '',
      read: (given: unknown) => readGroupGrants(given, 'client'),
      range: `at most ${GROUPS_MAX}`,
      doc: 'A table like `auth.groups` that gives roles to [programs](operating/single-sign-on.md#programs-and-ci), by client id.',
    },
    allow_anonymous: flag(false, { doc: 'Serves beyond loopback or behind a proxy without keys or tokens.' }),
  },
  audit: {
    enabled: flag(true, { doc: 'Whether the service records who has read what.' }),
    file: path('file', { doc: "File for the audit log. If empty, audit lines go to the service's log." }),
    period: duration('1m', { min: '1s', max: '1h', doc: 'Time between two audit lines for a long-running read.' }),
  },
  kafka: {
    listen: text('', {
      range: '`HOST:PORT`',
      doc: 'Address of the [Kafka proxy](guides/kafka-listener.md), such as `127.0.0.1:9192`. Empty turns it off.',
    }),
    broker: text('', {
      isSecret: true,
      anchor: anchorBrokerUrl,
      doc: 'The cluster behind the proxy: `HOST:PORT`, a `kafka://` or `kafkas://` URL, or a name from `[brokers]`.',
    }),
    stream: text('kafka', { doc: "The stream name under which the catalog stores this cluster's groups." }),
    advertised_host: text('', {
      doc: 'The host name that the proxy tells clients to connect to. If empty, it is the host of `kafka.listen`.',
    }),
    ports: list((items) => items, {
      doc:
        "The proxy's port for each broker, written as `NODE_ID=PORT`. A broker that isn't listed gets the port of " +
        '`kafka.listen` + 1 + its node id.',
    }),
    advertised_ports: list((items) => items, {
      doc: 'Ports that clients reach under another number, each written as `BOUND_PORT=ADVERTISED_PORT`.',
    }),
    server_names: text('', {
      range: '`HOST`, `HOST:PORT`',
      doc:
        'Gives each broker its own host name instead of its own port, such as `broker-{node}.winnow.example`, where ' +
        "`{node}` is the broker's id. All brokers then share the port of `kafka.listen`. Add `:PORT` if your load " +
        "balancer uses another port. Requires `kafka.tls_cert`, and can't be combined with `kafka.ports`.",
    }),
    clients: list((items) => items, {
      doc:
        'Chooses a filter by client id, for clients without a consumer group. Write `CLIENT_ID=SAVED_FILTER`, or ' +
        '`CLIENT_ID=*` to deliver all records. In a client id, `*` matches any text, as in `flink-*`.',
    }),
    settle_time: duration('6s', {
      min: 0,
      max: '5m',
      doc:
        'How long fetches may wait after a restart, so that the proxy can tell apart two programs that share a ' +
        "client id. Keep it above the consumers' heartbeat interval.",
    }),
    handover_time: duration('60s', {
      min: 0,
      max: '10m',
      doc: 'Time that a stopping replica has to [hand over connections](operating/replicas.md#restarts-and-upgrades).',
    }),
    behind_balancer: flag(false, {
      doc: 'Turns on the handover of connections behind a plain load balancer. Not needed if it routes by broker.',
    }),
    connection_age: duration('0s', {
      min: 0,
      max: '24h',
      doc:
        "Closes a consumer's fetch connection after about this time, so that a load balancer [spreads " +
        'connections](operating/replicas.md#add-a-replica) over new replicas too. 0 keeps connections open.',
    }),
    ready_needs_broker: flag(false, { doc: "Makes `/readyz` fail while `kafka.broker` doesn't answer." }),
    require_filter: flag(false, { doc: 'Makes a group without a filter wait, instead of getting every record.' }),
    compression: text('auto', {
      range: '`auto`, `keep`, `none`',
      doc:
        'How the proxy compresses the matches of a compressed topic. `auto` joins them into larger batches, and uses ' +
        "a codec that the client supports. `keep` always uses the producer's codec. `none` sends them uncompressed, " +
        'which takes the least CPU.',
    }),
    fetch_once: choice('auto', {
      of: ['auto', true, false],
      doc:
        'Fetches each source topic once for all its views, as the principal of `kafka.broker`. That principal needs ' +
        "Read on the source topics, and Kafka's quotas and audit entries apply to it. `auto` means `true`, unless " +
        '`kafka.broker` has SASL credentials or `kafka.logins_file` is set.',
    }),
    private_bases: list((items) => items, {
      doc:
        'The source topics on which [private views](contract/views.md#private-views) are allowed. `*` matches any ' +
        "text. The principal of `kafka.broker` reads these topics on behalf of the views' consumers. It must log in " +
        'with SASL, or with a certificate if `kafka.logins_file` is set.',
    }),
    quota: orWords(
      ['auto', 'none'],
      size('auto', {
        min: '1 KiB',
        max: '1 TiB',
        doc:
          'Tells Winnow the `consumer_byte_rate` quota of the principal of `kafka.broker`, in bytes a second per ' +
          'broker, or `none`. Winnow uses the value only to [pace ' +
          'backlogs](guides/kafka-listener.md#backlogs-and-quotas). `auto` asks the broker, or else finds the quota ' +
          'by starting slowly.',
      }),
    ),
    tail_interval: orWords(
      ['auto'],
      duration('auto', {
        min: 0,
        max: '1s',
        doc:
          "Shortest time between two fetches of a source topic's new records, for `kafka.fetch_once` and private " +
          'views. A longer interval saves CPU, but the median latency grows by about half the interval. With many ' +
          'partitions or readers, Winnow waits longer, especially if its main thread is busy. `auto` is 20ms, and ' +
          'proportionally less while there are fewer than 250 records and 250 replies a second.',
      }),
    ),
    cache_max: sizeOrAuto({
      min: '1 MiB',
      max: '2 GiB',
      doc:
        'Size of the cache of fetched and filtered batches, which all views and groups share. The oldest batches are ' +
        'evicted first, and are fetched again if a reader needs them. `auto` is a 16th of `memory.max`, up to 64 MiB.',
    }),
    match_lag_rate: size('4 MiB', {
      min: 0,
      max: '1 GiB',
      doc:
        'Most bytes a second that a replica fetches to measure the [match ' +
        'lag](operating/lag.md). Measuring needs a private view or `kafka.fetch_once`. 0 turns ' +
        'it off.',
    }),
    drift_interval: duration('10s', {
      min: 0,
      max: '1h',
      doc: 'Time between two checks for [schema drift](operating/schema-drift.md). 0 turns the checks off.',
    }),
    tls_cert: path('file', { doc: 'The PEM certificate that clients see. Empty turns TLS off.' }),
    tls_key: path('file', { doc: 'The PEM key for `kafka.tls_cert`.' }),
    tls_ca: path('file', {
      doc: 'A PEM file of CAs and CRLs. If it is set, clients need a certificate from these CAs.',
    }),
    logins_file: path('file', {
      doc: 'A file that maps the subject of each client certificate to credentials for the broker. Unlisted clients are refused. Requires `kafka.tls_ca`.',
    }),
    allow_anonymous: flag(false, {
      doc: 'Lets the proxy listen beyond loopback without `kafka.tls_ca`. Anyone who reaches it reaches the broker.',
    }),
    ignore_host_acls: flag(false, { doc: 'Serves clients even if they could get around ACLs that name a host.' }),
    connections_max: integer(4096, {
      min: 1,
      max: 65_536,
      doc: 'Most open connections, over all ports. Further ones are closed.',
    }),
    user_connections_max: integer(0, {
      min: 0,
      max: 65_536,
      doc: 'Most open connections per user, or per client address where the user is unknown. 0 sets no limit.',
    }),
    request_max: size('16 MiB', {
      min: '1 KiB',
      max: '256 MiB',
      doc: 'Largest Kafka request. The proxy closes a connection that sends a larger request.',
    }),
    buffer_max: sizeOrAuto({
      min: '1 MiB',
      max: '2 GiB',
      doc: 'Size of each memory pool: for large requests, large replies and filtered batches. Further ones wait. `auto` is a 16th of `memory.max`, up to 128 MiB.',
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
    memory_max: sizeOrAuto({
      min: '16 KiB',
      max: '2 GiB',
      doc: 'Most memory for columns. Ignored if `columns.folder` is set. `auto` is a 16th of `memory.max`, up to 64 MiB.',
    }),
    folder: path('folder', {
      doc: "Local folder in which columns survive a restart. Its files contain values from your records' payloads.",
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
        'All replicas need the same secret. Without a secret, `hash` is refused.',
    }),
    strict: flag(false, {
      doc:
        "For a view that is private or hides fields, no finding can be overruled, and a check that can't be made " +
        '[refuses the change](contract/filter-check.md#strict-checks) too. Set it on all replicas.',
    }),
  },
  schemas: {
    folder: path('folder', { doc: 'Folder of [writer schemas](reference/payloads.md#writer-schemas).' }),
    registry_url: text('', {
      isSecret: true,
      anchor: anchorBrokerUrl,
      doc:
        "The default [schema registry](guides/schema-registry.md), for schema ids that aren't in `schemas.folder`. " +
        'Write `https://USER:PASSWORD@HOST`, or `glue://REGION/REGISTRY` for AWS Glue.',
    }),
    registry_token: text('', { isSecret: true, doc: 'A bearer token for the registry, instead of `USER:PASSWORD`.' }),
    registry_cluster: text('', {
      doc: "The registry's cluster id in Confluent Cloud, such as `lsrc-123`. Used with `schemas.registry_token`.",
    }),
    registry_identity_pool: text('', {
      doc: 'The identity pool in Confluent Cloud, such as `pool-abc`. Used with `schemas.registry_token`.',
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
      doc: 'A PostgreSQL database to use instead of `catalog.file`: `postgres://USER:PASSWORD@HOST:PORT/DATABASE`.',
    }),
    grace: duration('0s', {
      min: 0,
      max: '24h',
      doc:
        'How long ordinary views [keep delivering](operating/catalog-and-backups.md#when-the-catalog-is-down) with ' +
        'their last known filters while the catalog is unreachable. Meanwhile, the proxy can miss that a view was ' +
        'changed or paused. With 0, consumers wait until the catalog is back.',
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
      doc: 'How many results of catalog changes are cached, to answer retries. 0 turns the cache off.',
    }),
  },
  policies: {
    cached: integer(POLICIES_CACHED, {
      min: 0,
      max: POLICIES_CACHED_MAX,
      doc: 'How many policies are cached. A policy says which filter a group or revision uses. 0 turns the cache off.',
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

function readTopics(topics: readonly string[]): readonly GrantPattern[] | SettingFault {
  const wrong = topics.find((topic) => readPattern(topic) === undefined);
  if (wrong !== undefined)
    return { fault: `expected STREAM/TOPIC, such as shop/cards or */cards, given ${shown(wrong)}` };
  return topics.map((topic) => readPattern(topic)!);
}
