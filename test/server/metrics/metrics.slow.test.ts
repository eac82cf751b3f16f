/** The metrics table: names of the contract, closed labels, conservation, and that both endpoints show the same numbers. */
import { describe, expect, it } from 'vitest';
import { ERROR_CATALOGUE } from '../../../src/core/error-codes.js';
import { STOP_NAMES } from '../../../src/core/stop-names.js';
import { ROUTE_LABELS } from '../../../src/app/resources.js';
import { METRICS, SHARD_LABELS_MAX } from '../../../src/server/metrics/table.js';
import { Metrics } from '../../../src/server/metrics/metrics.js';
import type { SliceFigures, StatSeries } from '../../../src/server/metrics/metrics.js';
import { REFUSAL_REASONS } from '../../../src/server/admission/fair-semaphore.js';

/** Names that programs rely on (docs/reference/metrics.md). */
const CONTRACT_NAMES = [
  'requests_total',
  'request_seconds',
  'groups',
  'group_stored_offset',
  'group_end_offset',
  'group_lag',
  'group_match_lag',
  'group_drifted',
  'match_lag_bytes_total',
  'drift_watch_bytes_total',
  'drift_watch_seconds_total',
  'group_estimated_matches_left',
  'group_stuck_offset',
  'group_waiting_offset',
  'group_records_left_out_total',
  'group_partitions_omitted',
  'group_status_age_seconds',
  'admission_refused_total',
  'admission_queue_depth',
  'broker_throttled_seconds_total',
  'admission_wait_seconds',
  'scans_running',
  'channels_open',
  'channel_filters',
  'shard_refused_total',
  'shard_worker_seconds_total',
  'shard_scans_total',
  'shard_scans_late_total',
  'shard_request_bytes_total',
  'shard_reply_bytes_total',
  'shard_filters_refused_total',
  'shard_records_left_out_total',
  'scan_pages_stuck_total',
  'scan_records_left_out_total',
  'records_scanned_total',
  'bytes_scanned_total',
  'records_examined_total',
  'records_total',
  'record_faults_total',
  'records_left_out_total',
  'strings_emptied_total',
  'records_unvalidated_total',
  'bytes_examined_total',
  'bytes_returned_total',
  'bytes_avoided_total',
  'records_skipped_total',
  'pages_total',
  'slice_seconds',
  'stage_seconds',
  'filter_compile_seconds',
  'filter_cache_total',
  'column_lookups_total',
  'column_saved_records_total',
  'column_saved_bytes_total',
  'column_blocks',
  'column_bytes',
  'column_builds_total',
  'column_background_seconds_total',
  'column_removals_total',
  'column_disk_faults_total',
  'kafka_fetches_total',
  'kafka_fetches_throttled_total',
  'kafka_fetch_added_seconds',
  'kafka_withheld_total',
  'kafka_connections',
  'kafka_connections_max',
  'kafka_connections_refused_total',
  'kafka_faults_total',
  'kafka_backlog_throttled_seconds_total',
  'kafka_bytes_fetched_total',
  'kafka_bytes_unfiltered_total',
  'kafka_memory_used_bytes',
  'kafka_memory_held_bytes',
  'kafka_memory_max_bytes',
  'kafka_group_last_offset',
  'kafka_reads_total',
  'kafka_records_examined_total',
  'kafka_records_matched_total',
  'kafka_bytes_examined_total',
  'kafka_bytes_returned_total',
  'kafka_bytes_avoided_total',
  'kafka_group_reads_total',
  'kafka_group_records_examined_total',
  'kafka_group_records_matched_total',
  'kafka_group_bytes_examined_total',
  'kafka_group_bytes_returned_total',
  'kafka_group_bytes_avoided_total',
  'kafka_view_reads_total',
  'kafka_view_records_examined_total',
  'kafka_view_records_matched_total',
  'kafka_view_bytes_examined_total',
  'kafka_view_bytes_returned_total',
  'kafka_view_bytes_avoided_total',
  'kafka_view_last_offset',
  'views',
  'view_conditions',
  'view_stored_offset',
  'view_end_offset',
  'view_lag',
  'view_match_lag',
  'view_drifted',
  'view_stuck_offset',
  'view_waiting_offset',
  'view_records_left_out_total',
  'certificate_start_seconds',
  'certificate_end_seconds',
  'renewal_failing',
  'audit_write_failures_total',
  'cpu_cores',
  'main_thread_busy_seconds_total',
  'worker_busy_seconds_total',
  'workers',
  'worker_restarts_total',
  'socket_thread_busy_seconds_total',
  'socket_thread_restarts_total',
  'catalog_reads_total',
  'catalog_up',
  'catalog_grace_left_seconds',
  'policies_total',
];

const IDLE = { queueDepth: 0, workersBusy: 0, workersIdle: 2 };

function metrics(): Metrics {
  return new Metrics('0.1.0', 1, ['laser'], () => IDLE, ROUTE_LABELS);
}

function slice(more: Partial<SliceFigures> = {}): SliceFigures {
  return {
    recordsScanned: 10,
    bytesScanned: 1000,
    examined: { json: 8, headers_only: 2 },
    matched: 3,
    rejected: 4,
    unevaluated: 2,
    dropped: 1,
    bytesExamined: 1000,
    skippedByIndex: 3,
    skippedByPrefilter: 1,
    bytesReturned: 450,
    faults: { malformed: 2, type_mismatch: 1 },
    leftOut: {},
    stagesMs: { read: 1, decode: 2, evaluate: 3, encode: 4 },
    compileMs: 5,
    programsLinked: 0,
    filterCacheHits: 0,
    filterCacheMisses: 1,
    sliceMs: 10,
    ...more,
  };
}

function sum(series: readonly StatSeries[] | undefined): number {
  return (series ?? []).reduce((total, one) => total + (one.value ?? 0), 0);
}

describe('the table', () => {
  it('holds the metrics of the contract and no other', () => {
    expect(Object.keys(METRICS).toSorted()).toEqual([...CONTRACT_NAMES].toSorted());
  });

  it('refusals are labelled by the reasons that admission gives', () => {
    expect(METRICS.admission_refused_total.labels.reason).toEqual([...REFUSAL_REASONS]);
  });

  it('every series of a closed set exists from the start', async () => {
    const stats = await metrics().snapshot();
    const routes = [...ROUTE_LABELS, 'other'];
    expect(stats['winnow_pages_total']).toHaveLength(STOP_NAMES.length);
    expect(stats['winnow_requests_total']).toHaveLength(routes.length * (Object.keys(ERROR_CATALOGUE).length + 2));
    expect(stats['winnow_request_seconds']).toHaveLength(routes.length);
  });

  it('counters go on from one scrape to the next, and count nothing twice', async () => {
    const all = metrics();
    const counts = { ...slice(), examined: 5, unvalidated: 0 };
    const seen: number[][] = [];
    for (const fetches of [0, 2, 0, 1]) {
      for (let left = fetches; left > 0; left -= 1) {
        all.fetches.recordFetch('Fetch', 1);
        all.fetches.recordFiltered(undefined, 0, { records: new Uint8Array(4), lastOffset: 4, counts });
      }
      const stats = await all.snapshot();
      seen.push(['fetches', 'records_examined'].map((name) => sum(stats[`winnow_kafka_${name}_total`])));
    }
    expect(seen.join(' ')).toBe('0,0 2,10 2,10 3,15');
  });

  it('build_info and the process defaults are there', async () => {
    const text = await metrics().exposition();
    expect(text).toContain('winnow_build_info{version="0.1.0",evaluator_version="1"} 1');
    expect(text).toContain('process_resident_memory_bytes');
  });
});

it('the engine that runs has a series that stands at 1', async () => {
  const sink = metrics();
  sink.noteEngine('walker');
  expect(await sink.exposition()).toContain('winnow_engine_info{engine="walker"} 1');
});

describe('conservation', () => {
  it('examined pairs are the sum of outcomes, examined bytes those returned and avoided', async () => {
    const sink = metrics();
    sink.recordSlice(slice(), ['laser']);
    sink.recordSlice(slice({ examined: { json: 5 }, matched: 0, rejected: 5, unevaluated: 0, dropped: 0 }), ['laser']);
    const stats = await sink.snapshot();
    expect(sum(stats['winnow_records_examined_total'])).toBe(15);
    expect(sum(stats['winnow_records_total'])).toBe(15);
    expect(sum(stats['winnow_bytes_examined_total'])).toBe(2000);
    expect(sum(stats['winnow_bytes_returned_total']) + sum(stats['winnow_bytes_avoided_total'])).toBe(2000);
  });

  it('pages are counted once each under their stop', async () => {
    const sink = metrics();
    for (const stop of ['filled', 'filled', 'end_of_visible']) sink.recordPage(stop);
    const pages = (await sink.snapshot())['winnow_pages_total'];
    expect(sum(pages)).toBe(3);
    expect(pages!.find((one) => one.labels['stop'] === 'filled')!.value).toBe(2);
  });
});

describe('labels', () => {
  it('a route outside the table is counted as other, a stop outside it is a programming error', async () => {
    const sink = metrics();
    sink.recordRequest('favicon', 'not_found');
    expect(sum((await sink.snapshot())['winnow_requests_total'])).toBe(1);
    expect(() => sink.recordPage('sometimes')).toThrow(/not a value of stop/);
  });

  it('shards make a bounded set of series and the rest is other', async () => {
    const sink = metrics();
    const ends = Array.from({ length: SHARD_LABELS_MAX + 10 }, (_, index) => sink.scanStarted(`shard-${index}`));
    const running = (await sink.snapshot())['winnow_scans_running']!;
    expect(running).toHaveLength(SHARD_LABELS_MAX + 1);
    expect(running.find((one) => one.labels['shard'] === 'other')!.value).toBe(10);
    expect(sum(running)).toBe(SHARD_LABELS_MAX + 10);
    for (const end of ends) end();
    expect(sum((await sink.snapshot())['winnow_scans_running'])).toBe(0);
  });

  it('a shard that is often refused keeps its count while many others come and go', async () => {
    const sink = metrics();
    for (let index = 0; index < 3 * SHARD_LABELS_MAX; index += 1) {
      sink.recordShardRefusal('eager');
      sink.recordTurn(`shard-${index}`, 1);
    }
    const refused = (await sink.snapshot())['winnow_shard_refused_total'];
    expect(refused).toHaveLength(SHARD_LABELS_MAX + 1);
    expect(refused).toContainEqual({ labels: { shard: 'eager' }, value: 3 * SHARD_LABELS_MAX });
  });

  it('keeps the refused filters and the records left out of a shard while many others come and go', async () => {
    const sink = metrics();
    sink.recordRefusedFilters('refusing', 3);
    sink.recordScanPage('dropping', 'end_of_scan', { malformed: 7 });
    for (let index = 0; index < 3 * SHARD_LABELS_MAX; index += 1) sink.recordScan(`shard-${index}`, 'ok', 1, 1);
    const stats = await sink.snapshot();
    expect(stats['winnow_shard_filters_refused_total']).toContainEqual({ labels: { shard: 'refusing' }, value: 3 });
    expect(stats['winnow_shard_records_left_out_total']).toEqual([
      { labels: { shard: 'dropping', reason: 'malformed' }, value: 7 },
    ]);
    expect(stats['winnow_shard_reply_bytes_total']).toHaveLength(SHARD_LABELS_MAX + 1);
  });

  it('a label whose shard is idle is given to a new shard', async () => {
    const sink = metrics();
    for (let index = 0; index < SHARD_LABELS_MAX; index += 1) sink.scanStarted(`shard-${index}`)();
    sink.scanStarted('newcomer');
    const running = (await sink.snapshot())['winnow_scans_running']!;
    expect(running.find((one) => one.labels['shard'] === 'newcomer')!.value).toBe(1);
    expect(running).toHaveLength(SHARD_LABELS_MAX + 1);
  });
});

describe('the two endpoints', () => {
  it('show the same numbers', async () => {
    const sink = metrics();
    sink.recordSlice(slice(), ['laser']);
    sink.recordPage('filled');
    sink.recordRequest('scan', 'ok');
    sink.recordLatency('scan', 12);
    sink.recordRefusal('shard_full');
    sink.recordAdmissionWait(3);
    sink.recordWorkerRestart('killed');
    const text = await sink.exposition();
    const stats = await sink.snapshot();
    let compared = 0;
    for (const name of Object.keys(METRICS).map((short) => `winnow_${short}`)) {
      for (const one of stats[name]!) {
        const labels = Object.entries(one.labels).map(([label, value]) => `${label}="${value}"`);
        const suffix = one.value === undefined ? '_count' : '';
        const line = `${name}${suffix}${labels.length > 0 ? `{${labels.join(',')}}` : ''} ${one.value ?? one.count}`;
        expect(text.split('\n')).toContain(line);
        compared += 1;
      }
    }
    expect(compared).toBeGreaterThan(200);
  });

  it('the compile time is noted only by a slice that compiled or linked', async () => {
    const sink = metrics();
    sink.recordSlice(slice({ filterCacheHits: 1, filterCacheMisses: 0 }), ['laser']);
    sink.recordSlice(slice(), ['laser']);
    sink.recordSlice(slice({ filterCacheMisses: 0, programsLinked: 1 }), ['laser']);
    const compiled = (await sink.snapshot())['winnow_filter_compile_seconds']!;
    expect(compiled.find((one) => one.labels['dialect'] === 'laser')!.count).toBe(2);
  });
});
