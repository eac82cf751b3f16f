/** The series of groups and views, and their bounds (docs/contract/catalog.md §8). */
import { expect, it } from 'vitest';
import { PARTITION_LABELS_MAX } from '../../../src/core/limits/status-limits.js';
import { viewKey } from '../../../src/core/view-key.js';
import { GroupFigures } from '../../../src/server/metrics/group-figures.js';
import { Metrics } from '../../../src/server/metrics/metrics.js';
import { RunningGroups } from '../../../src/views/status/running-groups.js';

it('too many partitions leave out those with the least lag, but not a stuck one', () => {
  const figures = new GroupFigures();
  for (let lag = 0; lag < PARTITION_LABELS_MAX + 10; lag++) {
    const one = { partition_id: 0, lag, stuck: lag === 0, last_fault: { offset: 7, reason: 'malformed' } };
    figures.add({ stream: 's', topic: 't', group: `g${lag}`, ...one, partitions: [one] });
  }
  const series = figures.series();
  expect(series.group_lag).toHaveLength(PARTITION_LABELS_MAX);
  expect(series.group_lag!.at(-1)![1]).toBe(11);
  expect(series).toMatchObject({ group_stuck_offset: [[{ group: 'g0' }, 7]], group_partitions_omitted: [[{}, 10]] });
});

it('gives series to the largest counts of records that are left out', () => {
  const figures = new GroupFigures();
  for (let count = 1; count <= PARTITION_LABELS_MAX + 1; count++) {
    const name = { stream: 's', topic: 't', group: `g${count}` };
    figures.add({ ...name, stuck: false, partitions: [], left_out: { malformed: count } });
  }
  const series = figures.series().group_records_left_out_total!;
  expect([series.length, series.at(-1)]).toEqual([
    PARTITION_LABELS_MAX,
    [{ stream: 's', topic: 't', group: 'g2', reason: 'malformed' }, 2],
  ]);
});

it('counts a Kafka group as unmeasured only if the broker failed it', () => {
  const figures = new GroupFigures();
  for (const code of ['no_commit', 'unsupported', 'unavailable']) {
    figures.add({ stream: 's', topic: 't', group: code, offsets_in_kafka: true, partitions: [], problem: { code } });
  }
  expect(figures.series().groups).toEqual([
    [{ state: 'ok' }, 2],
    [{ state: 'stuck' }, 0],
    [{ state: 'drifted' }, 0],
    [{ state: 'unmeasured' }, 1],
  ]);
});

it("gives a view metrics of its own, and none of a group's", async () => {
  const metrics = new Metrics('0', 1, [], () => ({ queueDepth: 0, workersBusy: 0, workersIdle: 0 }));
  const counts = { examined: 5, matched: 2, unevaluated: 0, dropped: 0, bytesExamined: 9, leftOut: {} };
  metrics.fetches.recordFiltered(viewKey('kafka', 'eu'), 0, { records: new Uint8Array(4), lastOffset: 4, counts });
  const figures = new GroupFigures();
  figures.addView({ stream: 'kafka', name: 'off', state: 'paused' }, { partitions: [], groups: [] });
  figures.addView(
    { stream: 'kafka', name: 'lost', problems: [{ code: 'base_missing' }] },
    { partitions: [], groups: [] },
  );
  figures.addView(
    { stream: 'kafka', name: 'blind', state: 'active' },
    { partitions: [], groups: [], groups_problem: {} },
  );
  figures.addView(
    { stream: 'kafka', name: 'eu', state: 'active' },
    {
      stuck: true,
      partitions: [{ partition_id: 0, stuck: true, last_fault: { offset: 5, reason: 'malformed' } }],
      waiting: [{ partition_id: 1, offset: 8, reason: 'schema_pending' }],
      left_out: { foreign_codec: 3 },
      groups: [{ group: 'billing', partitions: [{ partition_id: 0, lag: 7 }] }],
    },
  );
  metrics.replaceGauges(figures.series());
  const lines = (await metrics.exposition()).split('\n').filter((line) => /^winnow_.*(stream=|views)/.test(line));
  expect(lines.filter((line) => !line.includes('bytes')).toSorted()).toEqual([
    'winnow_kafka_view_last_offset{stream="kafka",view="eu",partition="0"} 4',
    'winnow_kafka_view_reads_total{stream="kafka",view="eu"} 1',
    'winnow_kafka_view_records_examined_total{stream="kafka",view="eu"} 5',
    'winnow_kafka_view_records_matched_total{stream="kafka",view="eu"} 2',
    'winnow_view_lag{stream="kafka",view="eu",group="billing",partition="0"} 7',
    'winnow_view_records_left_out_total{stream="kafka",view="eu",reason="foreign_codec"} 3',
    'winnow_view_stuck_offset{stream="kafka",view="eu",partition="0",reason="malformed"} 5',
    'winnow_view_waiting_offset{stream="kafka",view="eu",partition="1",reason="schema_pending"} 8',
    'winnow_views{state="broken"} 1',
    'winnow_views{state="drifted"} 0',
    'winnow_views{state="ok"} 0',
    'winnow_views{state="paused"} 1',
    'winnow_views{state="stuck"} 1',
    'winnow_views{state="unmeasured"} 1',
  ]);
  metrics.replaceGauges(new GroupFigures().series());
  expect((await metrics.snapshot())['winnow_view_lag']).toEqual([]);
  metrics.close();
});

it('escapes control characters in names, and keeps different names in different series', async () => {
  const metrics = new Metrics('0', 1, [], () => ({ queueDepth: 0, workersBusy: 0, workersIdle: 0 }));
  const names = [
    ...['\u001b', '\\u001b', '\\u005cu001b', '\u202e', 'corp\\billing'].map((group) => ['s', 't', group]),
    ['s,topic:a', 'b', 'g'],
    ['s', 'a,topic:b', 'g'],
  ];
  metrics.replaceGauges({
    group_lag: names.map(([stream, topic, group]) => [{ stream: stream!, topic: topic!, group: group! }, 1]),
  });
  const lines = (await metrics.exposition()).split('\n').filter((line) => line.startsWith('winnow_group_lag{'));
  metrics.close();
  expect(new Set(lines).size).toBe(names.length);
  expect(lines.join('')).toMatch(/^[ -~]+$/);
  expect(lines).toContain('winnow_group_lag{stream="s",topic="t",group="corp\\\\billing"} 1');
});

it('out-of-date figures keep their faults, take new waits, and call nothing ok', () => {
  const figures = new GroupFigures();
  for (const [group, reason] of [['sound'], ['stopped', 'invalid_json'], ['late', 'stalled']]) {
    const fault = reason === undefined ? {} : { stuck: true, last_fault: { offset: 4, reason } };
    const partitions = [{ partition_id: 0, lag: 7, ...fault }];
    figures.add({ stream: 's', topic: 't', group: group!, lag: 7, ...fault, partitions });
  }
  const left = figures.unmeasured([]);
  const wait = { partition_id: 0, offset: 9, reason: 'stalled' };
  for (const group of ['sound', 'stopped', 'not in the catalog'])
    left.addWait({ stream: 's', topic: 't', group }, wait, wait);
  const { groups, group_lag, group_stuck_offset } = left.series();
  expect(groups!.map(([, count]) => count)).toEqual([0, 2, 0, 1]);
  expect(group_lag!.map(([, lag]) => lag)).not.toContain(7);
  expect(group_stuck_offset).toMatchObject([
    [{ group: 'stopped', reason: 'invalid_json' }, 4],
    [{ group: 'sound', reason: 'stalled' }, 9],
  ]);
});

it('gives series to running groups first, and then to those that have stopped within the hour', () => {
  let nowMs = 0;
  const seen = new RunningGroups({ nowMs: () => nowMs });
  const names = ['billing', 'audit', ...Array.from({ length: PARTITION_LABELS_MAX }, (_, at) => `console-${at}`)];
  const groups = names.map((group, lag) => ({ group, partitions: [{ partition_id: 0, lag }] }));
  const firstWhile = (...running: string[]) => {
    const figures = new GroupFigures();
    const absences = seen.absences('eu', groups, running);
    figures.addView({ stream: 's', name: 'eu', state: 'active' }, { partitions: [], groups }, absences);
    return figures
      .series()
      .group_lag!.slice(0, 2)
      .map(([labels]) => labels['group']);
  };
  expect(firstWhile('billing', 'audit')).toEqual(['audit', 'billing']);
  expect(firstWhile('billing')).toEqual(['billing', 'audit']);
  nowMs += 3_600_000;
  expect(firstWhile('billing')).toEqual(['billing', names.at(-1)]);
});

it('gives a series to every view and group with schema drift, however many there are, and also during an outage', () => {
  const figures = new GroupFigures();
  const schema_drift = { detail: 'renamed', fields: ['region', 'total'] };
  const views = Array.from({ length: PARTITION_LABELS_MAX + 10 }, (_, at) => ({ name: `v${at}`, schema_drift }));
  for (const view of [...views, { name: 'sound' }])
    figures.addView({ stream: 's', ...view }, { partitions: [], groups: [] });
  figures.add({ stream: 's', topic: 't', group: 'sound', partitions: [] });
  figures.add({ stream: 's', topic: 't', group: 'stuck', partitions: [], stuck: true, schema_drift });
  const expected = [
    ...views.map(({ name }) => [{ stream: 's', view: name, code: 'schema_drift' }, 2]),
    [{ stream: 's', topic: 't', group: 'stuck', code: 'schema_drift' }, 2],
  ];
  expect(figures.copy().series().group_drifted).toEqual(expected);
  expect(figures.unmeasured([]).series().group_drifted).toEqual(expected);
});
