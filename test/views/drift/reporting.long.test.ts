/** What the metrics and the commands tell an operator about the watch for schema drift, against a mock cluster. */
import { expect, it } from 'vitest';
import { winnow } from '../../support/command.js';
import { ask } from '../../support/http-service.js';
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

it("with SASL and the default settings, view create and view list say which views aren't watched", async () => {
  const base = stage.base();
  write(base, times(40, order));
  const { service } = await scene.replica({ WINNOW_KAFKA_FETCH_ONCE: 'auto', WINNOW_KAFKA_PRIVATE_BASES: 'other' });
  const run = (...words: string[]) => winnow(['view', ...words, '--address', service.address]);
  const create = (name: string, ...more: string[]) =>
    run('create', name, '--topic', base.name, '--where', 'region == "eu"', '--strict', ...more);

  const created = await create('a');
  expect(created.code, created.error).toBe(0);
  expect(created.out).toMatch(/^note: a isn't watched for schema drift.*kafka\.fetch_once = true/m);
  expect(JSON.parse((await create('b', '--json')).out).drift_not_watched).toContain('kafka.fetch_once = true');
  for (const name of 'cde') await create(name);

  const listed = await run('list');
  expect(listed.code).toBe(0);
  expect(listed.error).toMatch(/^note: \w, \w, \w and 2 more aren't watched .*kafka\.fetch_once = true.*\n$/);
  const rows = listed.out.trimEnd().split('\n').slice(1);
  expect(rows.map((row) => row.split(/ {2,}/)[4])).toEqual(times(5, () => 'ok'));

  // The stage's own replica has the setting that the note advises.
  expect((await winnow(['view', 'list', '--address', stage.service.address])).error).toBe('');
});
