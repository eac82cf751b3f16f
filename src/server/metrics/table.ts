/**
 * The table of all metrics, with their kinds, labels, help texts and buckets (docs/contract/scan-protocol.md §6).
 * `/metrics` and `/stats` are both built from it. Names are listed without the prefix `winnow_`.
 *
 * Invariants:
 * - A label takes only the values listed here or given to `metricRows`. The exception is `shard`, which callers choose;
 *   `shard-figures.ts` bounds it and puts the rest under `other`.
 * - The labels of a group's partition have no listed values. `group-figures.ts` bounds their series.
 * - Every listed series exists from the start with the value 0, so a query never has to tell missing from zero.
 */
import { CODEC_NAMES } from '../../core/codecs.js';
import { ERROR_CATALOGUE } from '../../core/error-codes.js';
import { STOP_NAMES, STUCK_STOPS } from '../../core/stop-names.js';
import { SHOWN_REASONS } from '../../core/record/verdict.js';

/** How a request ended: `ok`, the code of its problem (also one in an error frame), or a client that went away. */
export const OUTCOME_LABELS = ['ok', ...Object.keys(ERROR_CATALOGUE), 'client_gone'] as const;

const RECORD_OUTCOME_LABELS = ['matched', 'rejected', 'unevaluated', 'dropped'] as const;
const STAGE_LABELS = ['read', 'decode', 'evaluate', 'encode'] as const;
const GROUP_LABELS = { stream: [], topic: [], group: [] } as const;
const PARTITION_LABELS = { ...GROUP_LABELS, partition: [] } as const;
/** `renewal-figures.ts` bounds the number of series with these labels. */
const CERTIFICATE_LABELS = { setting: [], file: [], kind: [], subject: [] } as const;

/** What the Kafka proxy counts both in total and by group. `fetch-metrics.ts` bounds the series of groups. */
export const FETCH_COUNTS = [
  'reads',
  'records_examined',
  'records_matched',
  'bytes_examined',
  'bytes_returned',
  'bytes_avoided',
] as const;

/** Why a Kafka client got no records. */
const WITHHELD_REASONS = [
  'group_unknown',
  'group_unclear',
  'topic_unknown',
  'catalog_unavailable',
  'revision_disabled',
  'filter_failed',
  'schema_pending',
  'stuck',
  'overloaded',
  'stalled',
  'view_paused',
  'view_deleted',
  'view_lost',
  'view_forbidden',
  'base_forbidden',
  'base_replaced',
  'view_in_share_group',
] as const;
export type WithheldReason = (typeof WITHHELD_REASONS)[number];

/** The Kafka proxy's memory. The first two share `kafka.cache_max`, and each of the others has `kafka.buffer_max`. */
const MEMORY_POOLS = ['batches', 'results', 'requests', 'replies', 'filtered'] as const;
export type MemoryPool = (typeof MEMORY_POOLS)[number];

/** Why a block of columns was built, and why one was removed. */
const BLOCK_MAKERS = ['scan', 'background', 'request'] as const;
const BLOCK_REMOVALS = ['displaced', 'gone', 'stale', 'dropped', 'unwritten'] as const;
export type BlockMaker = (typeof BLOCK_MAKERS)[number];
export type BlockRemoval = (typeof BLOCK_REMOVALS)[number];

/** How a scan ended. `invalid` means that the request itself is wrong, so a retry would fail too. */
export const SCAN_RESULTS = ['ok', 'invalid', 'failed'] as const;
export type ScanResult = (typeof SCAN_RESULTS)[number];

/** Shards with a series of their own; the next ones share `other`. Each costs about 600 bytes a scrape. */
export const SHARD_LABELS_MAX = 64;

/** Seconds, from a health check's 100 µs to the longest deadline. */
const REQUEST_BUCKETS = [
  0.0001, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60,
];
/** Seconds around a slice's 10 ms up to the 2 s after which it is killed. */
const SLICE_BUCKETS = [0.0001, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.02, 0.05, 0.1, 0.5, 2];

/** One row of the table. */
export interface MetricRow {
  readonly kind: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  /** The allowed values of each label. The list is empty or partial for labels whose values come at run time. */
  readonly labels: Readonly<Record<string, readonly string[]>>;
  readonly buckets?: readonly number[];
}

/** The metrics of groups that views have too. */
const READER_METRICS = {
  group_stored_offset: gauge('The last offset that a group has acknowledged', PARTITION_LABELS),
  group_end_offset: gauge('The offset after the last visible record', PARTITION_LABELS),
  group_lag: gauge('Retained offsets that a group has not acknowledged', PARTITION_LABELS),
  group_match_lag: gauge('Lag of a Kafka group, counted from its first waiting match; 0 if none waits', GROUP_LABELS),
  group_drifted: gauge('Number of fields with schema drift; absent without drift', {
    ...GROUP_LABELS,
    code: [],
  }),
  group_stuck_offset: gauge('The offset at which reading is stuck', { ...PARTITION_LABELS, reason: [] }),
  group_waiting_offset: gauge('The offset at which reading waits in the Kafka proxy', {
    ...PARTITION_LABELS,
    reason: [],
  }),
  group_records_left_out_total: counter('Records that were not delivered although the filter did not reject them', {
    ...GROUP_LABELS,
    reason: [],
  }),
  kafka_group_reads_total: counter('Filtered reads, counting one for each partition in a fetch', GROUP_LABELS),
  kafka_group_records_examined_total: counter('Fetched records that were evaluated', GROUP_LABELS),
  kafka_group_records_matched_total: counter('Fetched records that a filter delivered', GROUP_LABELS),
  kafka_group_bytes_examined_total: counter(
    'Bytes of the fetched batches that were evaluated, as stored',
    GROUP_LABELS,
  ),
  kafka_group_bytes_returned_total: counter('Bytes of filtered batches, as sent', GROUP_LABELS),
  kafka_group_bytes_avoided_total: counter('Bytes on the wire that filtering saved Kafka clients', GROUP_LABELS),
  kafka_group_last_offset: gauge('The last offset that the Kafka proxy evaluated', PARTITION_LABELS),
};

/** All metrics except those named `*_info` and the process defaults, which the registry adds. */
export const METRICS = {
  requests_total: counter('Requests by route and how they ended', { route: [], outcome: OUTCOME_LABELS }),
  request_seconds: histogram(
    'Time from the arrival of a request to the last byte of its reply. A status of 4xx counts only for a late scan',
    REQUEST_BUCKETS,
    {
      route: [],
    },
  ),
  admission_refused_total: counter('Requests refused before they started, because of load or a shutdown', {
    reason: ['shard_full', 'queue_full', 'queue_deadline', 'draining', 'event_loop', 'memory', 'caller_full'],
  }),
  admission_queue_depth: gauge('Scans that wait for a slot, and requests that wait for memory for a body or for pages'),
  broker_throttled_seconds_total: counter(
    "Time for which a broker's quota made scans, searches and Winnow's fetches for views wait",
  ),
  admission_wait_seconds: histogram('Time that an admitted scan waited for its slot', REQUEST_BUCKETS),
  scans_running: gauge('Scans that hold a slot', { shard: ['other'] }),
  channels_open: gauge('Open channels'),
  channel_filters: gauge('Filters on all open channels'),
  shard_refused_total: counter("A shard's requests that got 429", { shard: ['other'] }),
  shard_worker_seconds_total: counter("Time for which a shard's slices and tasks had a worker", { shard: ['other'] }),
  shard_scans_total: counter(
    "A shard's scans, and the batches of its channels. `invalid` is a refused batch, or a status of 400, 413, 415 or 422",
    {
      shard: ['other'],
      result: SCAN_RESULTS,
    },
  ),
  shard_scans_late_total: counter(
    "A shard's scans without a group that ended at or after their deadline, with any status",
    { shard: ['other'] },
  ),
  shard_request_bytes_total: counter("Bytes of a shard's scan requests, with their HTTP headers", { shard: ['other'] }),
  shard_reply_bytes_total: counter("Bytes of the replies to a shard's scans, with their HTTP headers", {
    shard: ['other'],
  }),
  shard_filters_refused_total: counter(
    "Filters that a shard's channels or sparse scans refused, once for each attempt",
    {
      shard: ['other'],
    },
  ),
  shard_records_left_out_total: counter(
    "Record and filter pairs that a shard's scans without a group left out although the filter did not reject them",
    { shard: [], reason: [] },
  ),
  scan_pages_stuck_total: counter("Pages of scans without a group that ended at a record which the reader can't pass", {
    stop: STUCK_STOPS,
  }),
  scan_records_left_out_total: counter(
    'Record and filter pairs that scans without a group left out although the filter did not reject them',
    {
      reason: SHOWN_REASONS,
    },
  ),
  records_scanned_total: counter('Records read, each counted once even if several filters examine it'),
  bytes_scanned_total: counter('Stored frame bytes read'),
  records_examined_total: counter(
    'Record and filter pairs examined: one record that three filters examine counts as three',
    { codec: CODEC_NAMES },
  ),
  records_total: counter('Record and filter pairs by outcome', { outcome: RECORD_OUTCOME_LABELS }),
  record_faults_total: counter('Record and filter pairs that could not be evaluated', { reason: SHOWN_REASONS }),
  records_left_out_total: counter(
    'Record and filter pairs of scans and fetches that were left out although the filter did not reject them',
    {
      reason: SHOWN_REASONS,
    },
  ),
  strings_emptied_total: counter('Strings that were emptied because they may hold a field that `**` hides'),
  records_unvalidated_total: counter('Records of scans and fetches that were rejected without being validated'),
  bytes_examined_total: counter('Stored frame bytes of examined record and filter pairs'),
  bytes_returned_total: counter('Stored frame bytes of delivered record and filter pairs'),
  bytes_avoided_total: counter(
    'Frame bytes of record and filter pairs that scans examined and did not deliver, uncompressed',
  ),
  records_skipped_total: counter('Record and filter pairs rejected without evaluation', { by: ['index', 'prefilter'] }),
  pages_total: counter('Pages, by the reason why they ended', { stop: STOP_NAMES }),
  slice_seconds: histogram('Duration of a slice, which is one turn of a scan on a worker', SLICE_BUCKETS),
  stage_seconds: histogram('Time of a slice by stage', SLICE_BUCKETS, { stage: STAGE_LABELS }),
  filter_compile_seconds: histogram(
    'Time to compile the filters of a scan, under each of their dialects',
    SLICE_BUCKETS,
    { dialect: [] },
  ),
  filter_cache_total: counter('Hits and misses of the cache of compiled filters', { result: ['hit', 'miss'] }),
  column_lookups_total: counter('Blocks of columns that slices used or missed', { result: ['hit', 'miss'] }),
  column_saved_records_total: counter('Records that columns rejected without evaluation'),
  column_saved_bytes_total: counter('Frame bytes of the records that columns rejected'),
  column_blocks: gauge('Blocks of columns that are kept'),
  column_bytes: gauge('Space that the blocks of columns take'),
  column_builds_total: counter('Blocks of columns built, kept or not', { by: BLOCK_MAKERS }),
  column_background_seconds_total: counter('Time that workers spent on background builds'),
  column_removals_total: counter('Blocks of columns removed', { reason: BLOCK_REMOVALS }),
  column_disk_faults_total: counter('Failures to write or delete in the folder of columns'),
  catalog_reads_total: counter('Catalog calls made by scans', {
    kind: ['confirmation', 'lookup'],
    outcome: ['ok', 'refused', 'failed'],
  }),
  catalog_up: gauge('1 if the catalog has answered for this scrape, else 0'),
  catalog_grace_left_seconds: gauge(
    'With `catalog.grace`: how long ordinary views can still go on without the catalog',
  ),
  policies_total: counter('Lookups of the filter of a group or revision, for scans', {
    mode: ['filtered', 'unfiltered'],
    from: ['catalog', 'cache'],
  }),
  groups: gauge('Number of consumer groups', { state: ['ok', 'stuck', 'drifted', 'unmeasured'] }),
  views: gauge('Views that are not deleted', { state: ['ok', 'stuck', 'paused', 'broken', 'drifted', 'unmeasured'] }),
  view_conditions: gauge('Views that have a condition, such as `open_base`', { code: [] }),
  ...READER_METRICS,
  ...forViews(READER_METRICS),
  group_estimated_matches_left: gauge(
    'Matches that a group has yet to handle, estimated from a sample',
    PARTITION_LABELS,
  ),
  group_partitions_omitted: gauge('Partitions of groups and views that have no series, because there are too many'),
  group_status_age_seconds: gauge('Time since the groups were measured'),
  match_lag_bytes_total: counter('Bytes of batches that were fetched to measure the match lag'),
  drift_watch_bytes_total: counter('Bytes of batches that were fetched to look for schema drift'),
  drift_watch_seconds_total: counter('Time that workers spent looking for schema drift'),
  kafka_fetches_total: counter('Fetches that the Kafka proxy answered', { kind: ['Fetch', 'ShareFetch'] }),
  kafka_fetches_throttled_total: counter("Fetches after which a consumer had to wait for a view's byte rate"),
  kafka_fetch_added_seconds: histogram(
    'Latency that the proxy adds to a fetch, not counting the wait for records',
    SLICE_BUCKETS,
  ),
  kafka_withheld_total: counter('Times that a Kafka client could not be served', { reason: WITHHELD_REASONS }),
  kafka_faults_total: counter('Fetched records that a filter could not evaluate, and that were passed on or dropped', {
    outcome: ['unevaluated', 'dropped'],
  }),
  kafka_backlog_throttled_seconds_total: counter(
    "Time for which backlogs of views waited to stay within Winnow's quota, added up over the brokers",
  ),
  kafka_bytes_fetched_total: counter("Bytes of batches from brokers, for Winnow's own principal or for a client's", {
    login: ['own', 'client'],
  }),
  kafka_bytes_unfiltered_total: counter('Bytes of batches for Kafka clients without a filter'),
  kafka_connections: gauge("Clients' open connections to the Kafka proxy"),
  kafka_connections_max: gauge('The setting kafka.connections_max'),
  kafka_connections_refused_total: counter("Clients' connections that Winnow or the broker didn't take", {
    reason: ['connections_max', 'user_connections_max', 'broker_closed', 'broker_unreachable'],
  }),
  kafka_memory_used_bytes: gauge('Bytes in a memory pool of the Kafka proxy', { pool: MEMORY_POOLS }),
  kafka_memory_held_bytes: gauge("Bytes of a proxy's memory pool that are in use or reserved, so can't be evicted", {
    pool: MEMORY_POOLS,
  }),
  kafka_memory_max_bytes: gauge('The size of a memory pool of the Kafka proxy', { pool: MEMORY_POOLS }),
  kafka_reads_total: counter('Filtered reads, counting one for each partition in a fetch'),
  kafka_records_examined_total: counter('Fetched records that were evaluated'),
  kafka_records_matched_total: counter('Fetched records that a filter delivered'),
  kafka_bytes_examined_total: counter('Bytes of the fetched batches that were evaluated, as stored'),
  kafka_bytes_returned_total: counter('Bytes of filtered batches, as sent'),
  kafka_bytes_avoided_total: counter('Bytes on the wire that filtering saved Kafka clients'),
  certificate_start_seconds: gauge('When a certificate in use became valid, as Unix time', CERTIFICATE_LABELS),
  certificate_end_seconds: gauge('When a certificate in use ends, as Unix time', CERTIFICATE_LABELS),
  renewal_failing: gauge("1 while a setting's changed files can't be loaded in full", {
    setting: [],
  }),
  audit_write_failures_total: counter('Lines of the audit that its file or the log did not take', {
    output: ['file', 'log'],
  }),
  cpu_cores: gauge("Cores that the process may use: its processors, or its container's CPU limit if that is lower"),
  main_thread_busy_seconds_total: counter('Time for which the main thread was not idle'),
  worker_busy_seconds_total: counter('Time for which workers were not idle, summed over all of them'),
  workers: gauge('Worker threads', { state: ['busy', 'idle'] }),
  worker_restarts_total: counter('Workers replaced', { reason: ['crashed', 'out_of_memory', 'killed'] }),
  socket_thread_busy_seconds_total: counter("Time that each thread for brokers' replies was busy", { thread: [] }),
  socket_thread_restarts_total: counter("Threads for brokers' replies that died or couldn't start"),
} as const satisfies Record<string, MetricRow>;

export type MetricName = keyof typeof METRICS;

/** Returns the table with the values of the labels `dialect` and `route`, which this folder can't import. */
export function metricRows(
  dialect: readonly string[],
  routes: readonly string[],
): Readonly<Record<MetricName, MetricRow>> {
  const { filter_compile_seconds, requests_total, request_seconds } = METRICS;
  const route = [...routes, 'other'];
  return {
    ...METRICS,
    filter_compile_seconds: { ...filter_compile_seconds, labels: { dialect } },
    requests_total: { ...requests_total, labels: { ...requests_total.labels, route } },
    request_seconds: { ...request_seconds, labels: { route } },
  };
}

/** Returns the name of a group's metric for views: `view_lag` for `group_lag`. Undefined if they have none. */
export function viewMetric(name: string): MetricName | undefined {
  return Object.hasOwn(READER_METRICS, name) ? (name.replace('group', 'view') as MetricName) : undefined;
}

type ViewMetric<Name> = Name extends `${infer Before}group${infer After}` ? `${Before}view${After}` : never;

/** A view's series has `view` in place of `topic`. Only those about a Kafka group's commits have `group`. */
function forViews<Name extends string>(rows: Record<Name, MetricRow>): Record<ViewMetric<Name>, MetricRow> {
  const entries = Object.entries<MetricRow>(rows).map(([name, { kind, help, labels }]) => {
    const { topic: _, ...others } = labels;
    return [viewMetric(name), { kind, help: `${help}, by view`, labels: { ...others, view: [] } }];
  });
  return Object.fromEntries(entries);
}

function counter<const L extends MetricRow['labels'] = Record<never, never>>(help: string, labels?: L) {
  return { kind: 'counter' as const, help, labels: labels ?? ({} as L) };
}

function gauge<const L extends MetricRow['labels'] = Record<never, never>>(help: string, labels?: L) {
  return { kind: 'gauge' as const, help, labels: labels ?? ({} as L) };
}

function histogram<const L extends MetricRow['labels'] = Record<never, never>>(
  help: string,
  buckets: readonly number[],
  labels?: L,
) {
  return { kind: 'histogram' as const, help, labels: labels ?? ({} as L), buckets };
}
