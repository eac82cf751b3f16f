/**
 * The registry behind `/metrics` and `/stats` (docs/contract/scan-protocol.md §6). No other file imports the metrics
 * library.
 *
 * Invariants:
 * - Bytes examined = bytes returned + bytes avoided, because one call records all three.
 * - An unknown label value is recorded as `other`. If the label has no such value, it is a bug and throws.
 */
import { Counter, Gauge, Histogram, Registry, collectDefaultMetrics } from 'prom-client';
import { escaped, escapeOf } from '../../core/safe-text.js';
import type { EngineName } from '../../core/engine.js';
import { isStuckStop } from '../../core/stop-names.js';
import { FetchMetrics } from './fetch-metrics.js';
import type { GaugeSeries } from './group-figures.js';
import { ShardFigures } from './shard-figures.js';
import { metricRows, METRICS, viewMetric } from './table.js';
import type { BlockMaker, BlockRemoval, MetricName, MetricRow, ScanResult } from './table.js';

/** Prefix of every metric of the table. */
export const METRIC_PREFIX = 'winnow_';

/** The counters that a worker returns for one slice (one task of a scan). */
export interface SliceFigures {
  readonly recordsScanned: number;
  readonly bytesScanned: number;
  /** By codec name. */
  readonly examined: Readonly<Record<string, number>>;
  readonly matched: number;
  readonly rejected: number;
  readonly unevaluated: number;
  readonly dropped: number;
  readonly bytesExamined: number;
  readonly bytesReturned: number;
  readonly skippedByIndex: number;
  readonly skippedByPrefilter: number;
  /** By reason name. */
  readonly faults: Readonly<Record<string, number>>;
  readonly leftOut: Readonly<Record<string, number>>;
  readonly unvalidated: number;
  readonly stagesMs: Readonly<Record<'read' | 'decode' | 'evaluate' | 'encode', number>>;
  readonly compileMs: number;
  readonly programsLinked: number;
  readonly filterCacheHits: number;
  readonly filterCacheMisses: number;
  readonly sliceMs: number;
}

/** What a slice did with the column cache, as reported by its worker. */
export interface ColumnFigures {
  readonly used: readonly unknown[];
  readonly wanted: readonly unknown[];
  readonly recordsSkipped: number;
  readonly bytesSkipped: number;
}

/** Values that are read at each scrape rather than updated as they change. */
export interface LiveFigures {
  readonly queueDepth: number;
  readonly workersBusy: number;
  readonly workersIdle: number;
  /** More gauges, each with all its series. */
  readonly series?: GaugeSeries;
}

/** One series of `/stats`. */
export interface StatSeries {
  readonly labels: Readonly<Record<string, string>>;
  /** Counters and gauges. */
  readonly value?: number | null;
  /** Histograms: cumulative counts by upper bound. */
  readonly count?: number;
  readonly sum?: number;
  readonly buckets?: Readonly<Record<string, number>>;
}

/** A counter's increase since the last scrape. prom-client's `inc` is too slow to call for each fetch. */
interface Growth {
  readonly labels: Record<string, string>;
  amount: number;
}

export class Metrics {
  readonly fetches = new FetchMetrics(this.add.bind(this), this.observe.bind(this));
  private readonly registry = new Registry();
  private readonly counters = new Map<MetricName, Counter>();
  /** By counter, then by {@link seriesKey}. */
  private readonly growths = new Map<MetricName, Map<string, Growth>>();
  private readonly gauges = new Map<MetricName, Gauge>();
  private readonly histograms = new Map<MetricName, Histogram>();
  private readonly shards = new ShardFigures();
  private readonly rows: Readonly<Record<MetricName, MetricRow>>;
  private readonly live: () => LiveFigures;

  /** `dialects` are the filter languages and `routes` the routes' labels. `live` is asked at every scrape. */
  constructor(
    version: string,
    evaluatorVersion: number,
    dialects: readonly string[],
    live: () => LiveFigures,
    routes: readonly string[] = [],
  ) {
    this.rows = metricRows(dialects, routes);
    this.live = live;
    for (const name of Object.keys(METRICS) as MetricName[]) this.register(name);
    const info = new Gauge({
      name: `${METRIC_PREFIX}build_info`,
      help: 'Version of the service and of its evaluator',
      labelNames: ['version', 'evaluator_version'],
      registers: [this.registry],
    });
    info.set({ version, evaluator_version: String(evaluatorVersion) }, 1);
    collectDefaultMetrics({ register: this.registry });
  }

  /** Adds one slice of a scan. `dialects` are those of the filters it compiled, if it compiled any. */
  recordSlice(figures: SliceFigures, dialects: readonly string[]): void {
    this.add('records_scanned_total', {}, figures.recordsScanned);
    this.add('bytes_scanned_total', {}, figures.bytesScanned);
    for (const [codec, pairs] of Object.entries(figures.examined)) this.add('records_examined_total', { codec }, pairs);
    for (const outcome of ['matched', 'rejected', 'unevaluated', 'dropped'] as const) {
      this.add('records_total', { outcome }, figures[outcome]);
    }
    for (const [reason, count] of Object.entries(figures.faults)) this.add('record_faults_total', { reason }, count);
    for (const [reason, count] of Object.entries(figures.leftOut))
      this.add('records_left_out_total', { reason }, count);
    this.add('records_unvalidated_total', {}, figures.unvalidated);
    this.add('bytes_examined_total', {}, figures.bytesExamined);
    this.add('bytes_returned_total', {}, figures.bytesReturned);
    this.add('bytes_avoided_total', {}, figures.bytesExamined - figures.bytesReturned);
    this.add('records_skipped_total', { by: 'index' }, figures.skippedByIndex);
    this.add('records_skipped_total', { by: 'prefilter' }, figures.skippedByPrefilter);
    this.observe('slice_seconds', {}, figures.sliceMs);
    for (const stage of ['read', 'decode', 'evaluate', 'encode'] as const) {
      this.observe('stage_seconds', { stage }, figures.stagesMs[stage]);
    }
    this.add('filter_cache_total', { result: 'hit' }, figures.filterCacheHits);
    this.add('filter_cache_total', { result: 'miss' }, figures.filterCacheMisses);
    if (figures.filterCacheMisses === 0 && figures.programsLinked === 0) return;
    for (const dialect of dialects) this.observe('filter_compile_seconds', { dialect }, figures.compileMs);
  }

  recordColumnUse({ used, wanted, recordsSkipped, bytesSkipped }: ColumnFigures): void {
    this.add('column_lookups_total', { result: 'hit' }, used.length);
    this.add('column_lookups_total', { result: 'miss' }, wanted.length);
    this.add('column_saved_records_total', {}, recordsSkipped);
    this.add('column_saved_bytes_total', {}, bytesSkipped);
  }

  recordBlockBuilt(by: BlockMaker): void {
    this.add('column_builds_total', { by }, 1);
  }

  recordBackgroundBuild(ms: number): void {
    this.add('column_background_seconds_total', {}, ms / 1000);
  }

  recordBlockRemoved(reason: BlockRemoval): void {
    this.add('column_removals_total', { reason }, 1);
  }

  recordColumnDiskFault(): void {
    this.add('column_disk_faults_total', {}, 1);
  }

  noteBlocksKept(blocks: number, bytes: number): void {
    this.gauges.get('column_blocks')!.set(blocks);
    this.gauges.get('column_bytes')!.set(bytes);
  }

  /** Counts one finished page. */
  recordPage(stop: string): void {
    this.add('pages_total', { stop }, 1);
  }

  /** Counts a stuck page, and the records that were left out, for a `POST /v1/scan` without a group. */
  recordScanPage(shard: string, stop: string, leftOut: Readonly<Record<string, number>>): void {
    if (isStuckStop(stop)) this.add('scan_pages_stuck_total', { stop }, 1);
    for (const [reason, count] of Object.entries(leftOut)) {
      this.add('scan_records_left_out_total', { reason }, count);
      if (count > 0) this.shards.countLeftOut(shard, reason, count);
    }
  }

  /** Counts the filters that one sparse scan refused. */
  recordRefusedFilters(shard: string, count: number): void {
    if (count > 0) this.shards.countRefusedFilters(shard, count);
  }

  /** Counts one finished `POST /v1/scan`, or one batch of a channel. */
  recordScan(shard: string, result: ScanResult, requestBytes: number, replyBytes: number): void {
    this.shards.countScan(shard, result, requestBytes, replyBytes);
  }

  /** Changes the number of open channels, and of their filters. */
  countChannels(channels: number, filters: number): void {
    this.gauges.get('channels_open')!.inc(channels);
    this.gauges.get('channel_filters')!.inc(filters);
  }

  /** Counts one `POST /v1/scan` that ended at or after its deadline. */
  recordLateScan(shard: string): void {
    this.shards.countLateScan(shard);
  }

  /** Counts one finished request. `outcome` is `ok`, an error code or `client_gone`. */
  recordRequest(route: string, outcome: string): void {
    this.add('requests_total', { route, outcome }, 1);
  }

  /** Notes how long a request took that wasn't refused. */
  recordLatency(route: string, ms: number): void {
    this.observe('request_seconds', { route }, ms);
  }

  /** Counts one refusal at admission. */
  recordRefusal(reason: string): void {
    this.add('admission_refused_total', { reason }, 1);
  }

  /** Notes how long a broker's quota makes Winnow wait. */
  recordThrottle(ms: number): void {
    this.add('broker_throttled_seconds_total', {}, ms / 1000);
  }

  recordMatchLagFetch(bytes: number): void {
    this.add('match_lag_bytes_total', {}, bytes);
  }

  recordDriftWatch(bytes: number, workerMs: number): void {
    this.add('drift_watch_bytes_total', {}, bytes);
    this.add('drift_watch_seconds_total', {}, workerMs / 1000);
  }

  /** Notes how long an admitted scan waited in queues; 0 when it did not. */
  recordAdmissionWait(ms: number): void {
    this.observe('admission_wait_seconds', {}, ms);
  }

  /** Reports the workers' engine as a series with the constant value 1. Like `build_info`, it isn't in the table. */
  noteEngine(engine: EngineName): void {
    const info = new Gauge({
      name: `${METRIC_PREFIX}engine_info`,
      help: 'What the workers read records with',
      labelNames: ['engine'],
      registers: [this.registry],
    });
    info.set({ engine }, 1);
  }

  /** Like {@link noteEngine}, with a series for each codec. */
  noteDecompression(paths: Readonly<Record<string, string>>): void {
    const info = new Gauge({
      name: `${METRIC_PREFIX}decompression_info`,
      help: 'Whether a codec is decompressed directly, or by its slower fallback',
      labelNames: ['codec', 'path'],
      registers: [this.registry],
    });
    for (const [codec, path] of Object.entries(paths)) info.set({ codec, path }, 1);
  }

  /** Counts one catalog call. `refused` means that the catalog answered with a refusal. */
  recordCatalogRead(kind: 'confirmation' | 'lookup', outcome: 'ok' | 'refused' | 'failed'): void {
    this.add('catalog_reads_total', { kind, outcome }, 1);
  }

  /** Counts one policy used by a scan, and whether it came from the cache. */
  recordPolicy(mode: 'filtered' | 'unfiltered', from: 'catalog' | 'cache'): void {
    this.add('policies_total', { mode, from }, 1);
  }

  /** Counts a failed write of an audit line. After the file fails, the line goes to the log. After that, it is lost. */
  recordAuditFailure(output: 'file' | 'log'): void {
    this.add('audit_write_failures_total', { output }, 1);
  }

  /** Counts one worker that was replaced. */
  recordWorkerRestart(reason: 'crashed' | 'out_of_memory' | 'killed'): void {
    this.add('worker_restarts_total', { reason }, 1);
  }

  /** Counts a scan as running, and returns the function that counts it as finished. */
  scanStarted(shard: string): () => void {
    const figures = this.shards.of(shard);
    figures.running += 1;
    return () => void (figures.running -= 1);
  }

  /** Counts one request of this shard that got 429. */
  recordShardRefusal(shard: string): void {
    this.shards.countRefusal(shard);
  }

  /** Notes how long one slice or task had a worker. */
  recordTurn(shard: string, ms: number): void {
    this.shards.of(shard).workerMs += ms;
  }

  /**
   * Replaces all series of these gauges, or of counters that are summed elsewhere. A series with the label `view` goes
   * to the matching view metric, such as `view_lag` for `group_lag`. The caller bounds the number of series.
   */
  replaceGauges(gauges: GaugeSeries): void {
    const metricOf = (name: MetricName): Gauge | Counter => this.gauges.get(name) ?? this.counters.get(name)!;
    for (const [name, series] of Object.entries(gauges)) {
      const [own, ofViews] = [metricOf(name as MetricName), metricOf(viewMetric(name) ?? (name as MetricName))];
      empty(own);
      empty(ofViews);
      for (const [labels, value] of series)
        if (value !== undefined) ('view' in labels ? ofViews : own).inc(safeLabels(labels), value);
    }
  }

  /** The text of `/metrics`. */
  async exposition(): Promise<string> {
    this.setLive();
    return this.registry.metrics();
  }

  /** Content type of {@link exposition}. */
  get contentType(): string {
    return this.registry.contentType;
  }

  /** The same numbers as data, by metric name with its prefix: the body of `/stats`. */
  async snapshot(): Promise<Record<string, StatSeries[]>> {
    this.setLive();
    const stats: Record<string, StatSeries[]> = {};
    for (const metric of await this.registry.getMetricsAsJSON()) {
      const values = metric.values as readonly RawValue[];
      stats[metric.name] =
        String(metric.type) === 'histogram' ? histogramSeries(metric.name, values) : values.map(plainSeries);
    }
    return stats;
  }

  /** Clears the registry. Don't use the instance afterwards. */
  close(): void {
    this.registry.clear();
  }

  private register(name: MetricName): void {
    const row = this.rows[name];
    const labelNames = Object.keys(row.labels);
    const options = { name: METRIC_PREFIX + name, help: row.help, labelNames, registers: [this.registry] };
    if (row.kind === 'counter') {
      const metric = new Counter(options);
      const series = combinations(row.labels);
      for (const labels of series) metric.inc(labels, 0);
      this.growths.set(name, new Map(series.map((labels) => [seriesKey(row, labels), { labels, amount: 0 }])));
      this.counters.set(name, metric);
    } else if (row.kind === 'gauge') {
      const metric = new Gauge(options);
      empty(metric);
      this.gauges.set(name, metric);
    } else {
      const metric = new Histogram({ ...options, buckets: [...row.buckets!] });
      for (const labels of combinations(row.labels)) metric.zero(labels);
      this.histograms.set(name, metric);
    }
  }

  private add(name: MetricName, labels: Record<string, string>, amount: number): void {
    if (!(amount > 0)) return;
    const [row, growths] = [this.rows[name], this.growths.get(name)!];
    const growth =
      growths.get(seriesKey(row, labels)) ?? growths.get(seriesKey(row, withKnownLabels(name, row, labels)))!;
    growth.amount += amount;
  }

  private observe(name: MetricName, labels: Record<string, string>, ms: number): void {
    this.histograms.get(name)!.observe(withKnownLabels(name, this.rows[name], labels), ms / 1000);
  }

  private setLive(): void {
    for (const [name, growths] of this.growths) {
      for (const growth of growths.values()) {
        if (growth.amount > 0) this.counters.get(name)!.inc(growth.labels, growth.amount);
        growth.amount = 0;
      }
    }
    this.replaceGauges(this.fetches.series());
    this.replaceGauges(this.shards.series());
    const { queueDepth, workersBusy, workersIdle, series = {} } = this.live();
    this.replaceGauges(series);
    this.gauges.get('admission_queue_depth')!.set(queueDepth);
    this.gauges.get('workers')!.set({ state: 'busy' }, workersBusy);
    this.gauges.get('workers')!.set({ state: 'idle' }, workersIdle);
  }
}

/** Removes all series. The library would give a metric without labels the value 0, as if that had been measured. */
function empty(metric: Gauge | Counter): void {
  metric.reset();
  metric.remove({});
}

/** Joins the label values. With one label, the key is the value itself, whose hash V8 has already cached. */
function seriesKey(row: MetricRow, labels: Record<string, string>): string {
  let key = '';
  for (const label in row.labels) key = key === '' ? labels[label]! : `${key} ${labels[label]}`;
  return key;
}

/** Replaces label values that aren't in the table with `other`. Throws if the label has no such value. */
function withKnownLabels(name: MetricName, row: MetricRow, labels: Record<string, string>): Record<string, string> {
  for (const [label, value] of Object.entries(labels)) {
    const set = row.labels[label]!;
    if (set.includes(value)) continue;
    if (!set.includes('other')) throw new Error(`metric ${name}: ${value} is not a value of ${label}`);
    return withKnownLabels(name, row, { ...labels, [label]: 'other' });
  }
  return labels;
}

/**
 * Escapes the names that users chose, so that no two become one series. Besides unsafe characters, it escapes a
 * backslash that looks like an escape (`\u0041`), and the comma of `,label:`, with which prom-client joins labels.
 */
function safeLabels(labels: Readonly<Record<string, string>>): Record<string, string> {
  const safe = (name: string): string => escaped(name.replace(/\\(?=u[\da-f]{4})|,(?=[a-z]+:)/g, escapeOf));
  return Object.fromEntries(Object.entries(labels).map(([label, name]) => [label, safe(name)]));
}

function combinations(labels: MetricRow['labels']): Record<string, string>[] {
  return Object.entries(labels).reduce<Record<string, string>[]>(
    (rows, [label, values]) => rows.flatMap((row) => values.map((value) => ({ ...row, [label]: value }))),
    [{}],
  );
}

interface RawValue {
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
  readonly metricName?: string;
}

function plainSeries({ labels, value }: RawValue): StatSeries {
  // A figure that hasn't been measured yet is NaN. JSON can only write null, and CBOR must say the same.
  return { labels: texts(labels), value: Number.isFinite(value) ? value : null };
}

/** Gathers the library's flat bucket, sum and count rows into one series per label set. */
function histogramSeries(name: string, values: readonly RawValue[]): StatSeries[] {
  const series = new Map<
    string,
    { labels: Record<string, string>; count: number; sum: number; buckets: Record<string, number> }
  >();
  for (const { labels, value, metricName } of values) {
    const { le, ...rest } = texts(labels);
    const key = JSON.stringify(rest);
    const one = series.getOrInsertComputed(key, () => ({ labels: rest, count: 0, sum: 0, buckets: {} }));
    if (metricName === `${name}_count`) one.count = value;
    else if (metricName === `${name}_sum`) one.sum = value;
    else if (le !== undefined) one.buckets[le] = value;
  }
  return [...series.values()];
}

function texts(labels: RawValue['labels']): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).map(([label, value]) => [label, String(value)]));
}
