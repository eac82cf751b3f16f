/** Calls in the forms of LaserData's SDK, against a whole service with one source. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { laser, Winnow } from '../../src/client/client.js';
import { type FleetService, fleetService } from '../support/client/fleet-service.js';

let fleet: FleetService;

beforeAll(async () => {
  fleet = await fleetService(['{"n":0}', '{"n":1}', '{"n":2}', '{"n":9}'].map((payload) => ({ payload })));
});
afterAll(() => fleet.stop());

const from = (least: number): laser.LaserDocument => ({
  codec: 'json',
  expr: laser.all([laser.pred('n', 'gte', least), laser.any([laser.pred('n', 'lt', 9)])]),
});
const groupOf = (name: string, winnow = new Winnow({ address: fleet.service.address, onWarning: () => {} })) =>
  winnow.stream('fleet').topic('telemetry').consumerGroup(name);

it.each([
  ['built', from(1)],
  ['text', laser.laserText(from(1))],
  ['parsed', JSON.parse(laser.laserText(from(1)))],
])('a group takes a %s document, and is read without a source or partitions', async (name, filter) => {
  const group = groupOf(name);
  const made = await group.create({ filter });
  expect([made.id, made.name, made.filter?.revision]).toEqual([made.identity.group_id, name, 1]);
  const reader = group.reader().start({ kind: 'first' }).build();
  expect((await reader.nextPage())?.offsets).toEqual([1, 2]);
  await reader.close();
  await group.reset(0, 2);
  const consumer = group.consumer();
  await consumer.run(() => consumer.shutdown());
  expect((await group.offsets()).get(0)).toBe(3);
});

it('a filter is tested, previewed, revised, listed and released', async () => {
  const group = groupOf('managed');
  await group.create({ filter: from(1) });
  const filter = group.filter();
  expect((await filter.test('{"n":1}')).explanation.verdict).toBe('selected');
  expect((await filter.test(Buffer.from('{"n":0}'))).explanation.verdict).toBe('rejected');
  expect((await filter.preview(0, { maxRecords: 1, fromOffset: 2n })).records).toMatchObject([{ offset: 2 }]);
  await filter.revise((await filter.get()).revision, from(2));
  const pages = await Promise.all([0, 1, 2].map((page) => filter.revisions({ page, pageSize: 1 })));
  expect(pages).toMatchObject([[{ revision: 2 }], [{ revision: 1 }], []]);
  await filter.release();
  expect((await group.info()).filter).toBeUndefined();
});

it('no source is guessed if there are several', async () => {
  const sources = ['fleet', 'other'].map((name) => ({ name, kind: 'broker' }));
  const winnow = new Winnow({ address: 'http://simulated', fetch: async () => Response.json({ sources }) });
  await expect(
    groupOf('g', winnow)
      .consumer()
      .run(() => {}),
  ).rejects.toThrow('Give topic() a broker or a store');
});

it('an empty list of conditions or partitions is refused', () => {
  expect(() => laser.all([])).toThrow('at least one child');
  expect(() => groupOf('g').consumer({ partitions: [] })).toThrow('at least one partition');
});

it('the refusal of a net filter without its dialect says to give that', async () => {
  await expect(groupOf('net').create({ filter: { filter: { path: 'n', value: 1 } } })).rejects.toThrow(
    'as its dialect',
  );
});
