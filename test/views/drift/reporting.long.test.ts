/** What the metrics and the commands tell an operator about the watch for schema drift, against a mock cluster. */
import { expect, it } from 'vitest';
import { DRIFT_RETRY_MS } from '../../../src/core/limits/drift-limits.js';
import { winnow } from '../../support/command.js';
import { ask } from '../../support/http-service.js';
import { LOGIN } from '../proxy/view-logs/stage.js';
import { Scene, times, where, write } from './scene.js';

const scene = new Scene();
const { stage } = scene;

const regionOf = (id: number): string => (id % 10 === 9 ? 'eu' : 'us');
const order = (id: number) => ({ id, region: regionOf(id), total: 50 * (id % 10) });
const renamed = (id: number) => ({ ...order(id), region: undefined, area: regionOf(id) });

it('the metrics name the view that has drifted, and no other view of its topic', async () => {
  const base = stage.base();
  write(base, times(40, order));
  const view = await scene.view(base, where('region == "eu"'));
  await scene.view(base, where('total > 100'));
  await scene.round();
  write(base, times(100, renamed));
  await scene.round();
  const { text } = await ask(stage.service, { method: 'GET', path: '/metrics' });
  expect(text.match(/^winnow_\w+_drifted.*/gm)).toEqual([
    `winnow_view_drifted{stream="kafka",view="${view}",code="schema_drift"} 1`,
  ]);
});

it.each(['unreadable', 'hidden'] as const)(
  'a source topic that is %s to Winnow shows only as a note, is not logged, and is tried again after a minute',
  async (refusal) => {
    const base = stage.base();
    write(base, [...times(40, order), ...times(100, renamed)]);
    for (let views = 0; views < 5; views++) await scene.view(base, where('region == "eu"'));
    const { service, watch } = await scene.replica({
      WINNOW_KAFKA_FETCH_ONCE: 'auto',
      WINNOW_KAFKA_PRIVATE_BASES: 'other',
    });
    const list = () => winnow(['view', 'list', '--address', service.address]);
    stage.broker[refusal].add(`${LOGIN} ${base.name}`);
    service.lines.length = 0;
    await scene.round(watch);
    stage.broker[refusal].clear();
    await scene.round(watch);
    expect(service.lines.filter(({ level }) => level === 'warn' || level === 'error')).toEqual([]);

    const listed = await list();
    expect(listed.code).toBe(0);
    expect(listed.error).toMatch(/^note: \S+, \S+, \S+ and 2 more aren't watched .*Read.*\n$/);
    const rows = listed.out.trimEnd().split('\n').slice(1);
    expect(rows.map((row) => row.split(/ {2,}/)[4])).toEqual(times(5, () => 'ok'));

    stage.skipTime(DRIFT_RETRY_MS);
    await scene.round(watch);
    expect(await list()).toMatchObject({ out: expect.stringContaining('schema drift'), error: '' });
  },
);
