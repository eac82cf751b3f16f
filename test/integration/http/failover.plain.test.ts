/**
 * Two services and their clients keep running while PostgreSQL fails over to a standby that lacks the last changes
 * (docs/contract/catalog.md §6 "Epochs").
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { ask, eventually, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { startPostgres } from '../../support/catalog/postgres.js';

const filterOn = (field: string): object => ({ v: 1, evaluator_version: 1, expr: { present: field }, codec: 'json' });

async function post(service: TestService, path: string, body: object) {
  return JSON.parse(
    (await ask(service, { path, headers: { accept: 'application/json' }, body: JSON.stringify(body) })).text,
  );
}

function read(service: TestService, entry: object, more: object = {}) {
  const where = { source: { stream: 's', topic: 't' }, partition_id: 0, store: 'data' };
  return post(service, '/v1/scan', { v: 1, ...where, filters: [{ id: 'f', ...entry }], reply: 'offsets', ...more });
}

it('readers go on after a failover that lost commits, and none gets a lost or a wider filter', async () => {
  const server = await startPostgres();
  onTestFinished(() => stopServices().finally(() => server.stop()));
  mkdirSync(join(server.folder, 's/t/0'), { recursive: true });
  const records = ['{"a":1}', '{"b":1}'].map((text, offset) => ({ offset, payload: Buffer.from(text) }));
  writeFileSync(join(server.folder, 's/t/0/00000000000000000000.log'), encodeIggySegment(records));
  const env = { WINNOW_STORES_DATA: server.folder, WINNOW_CATALOG_URL: server.createDatabase() };
  const [busy, idle] = [await serviceWith(env), await serviceWith(env)];
  const retries: string[] = [];
  const client = new Winnow({
    address: `http://127.0.0.1:${busy.port}`,
    onRetry: ({ message }) => retries.push(message),
  });
  const topic = client.stream('s').topic('t', { store: 'data' });
  const firstPage = async (group: string): Promise<unknown> => {
    const reader = topic.consumerGroup(group).reader().partition(0).build();
    return (await reader.tryNextPage().finally(() => reader.close()))?.records.map(({ offset }) => offset);
  };
  await topic.consumerGroup('kept').create({ filter: { filter: filterOn('a') } });
  await topic.consumerGroup('plain').create();
  await topic.consumerGroup('late').create();

  const failOver = server.makeStandby();
  await topic
    .consumerGroup('late')
    .filter()
    .configure({ filter: filterOn('b') });
  const register = { name: 'lost', filter: filterOn('a'), operation_id: '77' };
  const lost = await post(busy, '/v1/filters', register);
  const lostRevision = { revision: { filter_id: lost.result.id, revision: 1 } };
  expect(await read(busy, lostRevision)).toMatchObject({ offsets: [0] });
  const { continuation } = await read(busy, { group: 'plain' }, { count: 1 });
  await failOver();
  await eventually(async () => 'offsets' in (await read(idle, { group: 'kept' })));

  // A service that saw nothing of the lost changes makes as many new ones.
  for (const name of ['one', 'two']) await post(idle, '/v1/filters', { name, filter: filterOn('b') });
  expect(await read(busy, lostRevision)).toMatchObject({ code: 'not_found' });
  expect((await post(busy, '/v1/filters', register)).result.id).toBeGreaterThan(lost.result.id);
  expect([...busy.lines, ...idle.lines].filter(({ message }) => message.includes('epoch'))).toHaveLength(1);

  // The client of 0.1.0 sends the highest position that it has seen, whichever group it reads.
  const released = { min_catalog_position: lost.catalog_position };
  expect(await read(busy, { group: 'kept' }, released)).toMatchObject({ offsets: [0] });
  expect(await read(busy, { group: 'plain' }, { ...released, start: { continue: continuation } })).toMatchObject({
    offsets: [1],
  });
  expect(await read(busy, { group: 'late' }, released)).toMatchObject({ code: 'catalog_unavailable', retryable: true });

  expect([await firstPage('kept'), await firstPage('plain')]).toEqual([[0], [0, 1]]);
  // Today's client still misses its filter after a change to something else.
  await topic.consumerGroup('another').create();
  await expect(firstPage('late')).rejects.toMatchObject({ code: 'catalog_unavailable' });
  expect(retries).toEqual([expect.stringContaining('lost the change')]);
  await topic
    .consumerGroup('late')
    .filter()
    .configure({ filter: filterOn('b') });
  expect(await firstPage('late')).toEqual([1]);
  expect(await read(busy, { group: 'late' }, released)).toMatchObject({ offsets: [1] });

  const revise = { filter: filterOn('b'), expected_revision: 1, operation_id: '78' };
  const revised = await post(busy, '/v1/groups/s/t/kept/filter/revise', revise);
  expect(revised.result.revision).toBeGreaterThan(2);
  expect(await post(idle, '/v1/groups/s/t/kept/filter/revise', revise)).toEqual(revised);
});
