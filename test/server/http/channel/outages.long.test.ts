/** A channel gives no wrong or missing answer when a worker is lost, the registry is down, or the service stops. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { add, batch, CHANNEL_WORKER, matchesOf, openChannel } from '../../../support/channel.js';
import { eventually, serviceWith, stat, stopServices, type TestService } from '../../../support/http-service.js';
import { MockRegistry } from '../../../support/mock-registry.js';

const registry = new MockRegistry();
const folder = mkdtempSync(join(tmpdir(), 'winnow-channel-'));
let service: TestService;

beforeAll(async () => {
  const env = { WINNOW_SCHEMAS_REGISTRY_URL: (await registry.start()).url };
  service = await serviceWith(env, { workerUrl: CHANNEL_WORKER });
});
afterAll(async () => {
  await stopServices();
  await registry.stop();
  rmSync(folder, { recursive: true });
});

const SCHEMA = '{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}';
const avroRecord = (id: number): object => ({ payload: Buffer.from([0, 0, 0, 0, id, 2]).toString('base64') });

it('the batches of a lost worker run again, and each gets its one reply', async () => {
  const channel = await openChannel(service);
  await channel.send(add('a', 'n == 1'));
  const deadly = { n: 1, note: `die once at ${join(folder, 'died')};` };
  const batches = [batch({ n: 1 }), batch({ n: 0 }, deadly), batch({ n: 0 })];
  const replies = await Promise.all(batches.map((one) => channel.send(one)));
  expect(replies.map(matchesOf)).toEqual([{ a: [0] }, { a: [1] }, {}]);
  expect(await stat(service, 'winnow_worker_restarts_total')).toBe(1);
});

it('a batch that no worker survives closes the channel with 1011, and gets no reply', async () => {
  const channel = await openChannel(service);
  await channel.send(add('a', 'true'));
  const replies = await Promise.all([batch({}), batch('poison'), batch({})].map((one) => channel.send(one)));
  expect(replies).toMatchObject([{ matches: [{ id: 'a' }] }, 'closed', 'closed']);
  expect(await channel.closed).toBe(1011);
});

it('a filter that no worker survives is refused alone', async () => {
  const channel = await openChannel(service);
  const sent = [add('a', 'n == 1'), add('b', 'n == "poison"'), add('c', 'n > 0'), batch({ n: 1 })];
  const [a, b, c, reply] = await Promise.all(sent.map((one) => channel.send(one)));
  expect([a, b, c]).toMatchObject([{ added: 'a' }, { problem: { code: 'backend' } }, { added: 'c' }]);
  expect(matchesOf(reply)).toEqual({ a: [0], c: [0] });
});

it('replies wait while the registry is down, and only a schema that it lacks leaves a record out', async () => {
  registry.add(1, SCHEMA);
  registry.add(3, SCHEMA);
  const [channel, joining, other] = await Promise.all([1, 2, 3].map(() => openChannel(service)));
  await channel!.send(add('a', 'n == 1'));
  registry.isDown = true;
  const records = [...batch({ n: 1 }).records, avroRecord(1), avroRecord(2), avroRecord(1)];
  const before = joining!.send(add('before', 'true'));
  const waiting = [
    channel!.send({ records }),
    channel!.send(batch({ n: 1 })),
    joining!.send(add('b', 'n == 1', { codec: 'avro', schema_refs: [3] })),
  ];
  let answered = 0;
  for (const reply of waiting) void reply.then(() => (answered += 1));
  await eventually(() => ['/1', '/3'].every((id) => registry.requests.some(({ path }) => path.includes(id))));
  expect(await before).toMatchObject({ added: 'before' });
  await other!.send(add('a', 'true'));
  expect(matchesOf(await other!.send(batch({})))).toEqual({ a: [0] });
  expect(answered).toBe(0);
  registry.isDown = false;
  expect(await Promise.all(waiting)).toMatchObject([
    { matches: [{ id: 'a', offsets: [0, 1, 3] }], left_out: [{ offset: 2, reason: 'unknown_schema' }] },
    { matches: [{ id: 'a', offsets: [0] }] },
    { added: 'b' },
  ]);
});

it('a shutdown closes channels with 1001, also one that waits for the registry', async () => {
  const [idle, waiting] = await Promise.all([openChannel(service), openChannel(service)]);
  await waiting.send(add('a', 'n == 1'));
  registry.isDown = true;
  const reply = waiting.send({ records: [avroRecord(9)] });
  await eventually(() => registry.requests.some(({ path }) => path.includes('/9')));
  await service.close();
  expect(await Promise.all([idle.closed, waiting.closed, reply])).toEqual([1001, 1001, 'closed']);
});
