/** An acknowledgment or reset never reports a move of offsets that Kafka has. The proxy's broker is down here. */
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Catalog, ReadNote } from '../../../src/server/catalog/catalog.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { freePorts } from '../../support/free-ports.js';

let service: TestService;
let catalog: Catalog;
let removeCatalog: () => Promise<void>;
let broker: string;

beforeAll(async () => {
  ({ catalog, remove: removeCatalog } = await newCatalog());
  broker = `127.0.0.1:${(await freePorts(1))[0]}`;
  service = await serviceWith({ WINNOW_KAFKA_LISTEN: '127.0.0.1:0', WINNOW_KAFKA_BROKER: broker }, { catalog });
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
});

async function call(method: string, path: string, body?: object) {
  return JSON.parse((await ask(service, { method, path, ...(body && { body: JSON.stringify(body) }) })).text);
}

async function newGroup(name: string, stream = 'kafka') {
  const key = { stream, topic: 'orders', group: name };
  const path = `/v1/groups/${stream}/orders/${encodeURIComponent(name)}`;
  await call('PUT', path, {});
  const { identity, policy_generation } = await catalog.group(key);
  const page = { partition_id: 2, offset: 9, group_id: identity.group_id, policy_generation, mode: 'unfiltered' };
  return {
    ack: (more = {}) => call('POST', `${path}/acks`, { ...page, ...more }),
    reset: (to: unknown, more = {}) => call('POST', `${path}/offsets/reset`, { partition_id: 2, to, ...more }),
    note: (what: object) =>
      catalog.progress.note([{ group: key, generation: '', policy: undefined, ...what } as ReadNote]),
    progress: async () => (await catalog.progress.of(key))!,
  };
}

const commandOf = ({ detail }: { detail: string }): string => detail.split('run: ')[1]!;

it.each([
  ['has fetched', [{ place: 'listener' }]],
  ["hasn't fetched yet", []],
])('a group that %s is not moved, and gets the command that does it', async (_, notes) => {
  const name = `g${notes.length}`;
  const group = await newGroup(name);
  for (const note of notes) await group.note(note);
  const before = await group.progress();
  const targets = ['earliest', 'latest', { offset: 5 }, { timestamp: 1_700_000_000_000_001 }];
  const replies = [await group.ack(), ...(await Promise.all(targets.map((to) => group.reset(to))))];
  const start = `kafka-consumer-groups --bootstrap-server ${broker} --group ${name} --topic orders:2 --reset-offsets`;
  expect(replies.map((reply) => [reply.code, commandOf(reply)])).toEqual(
    ['offset 10', 'earliest', 'latest', 'offset 5', 'datetime 2023-11-14T22:13:20.001Z'].map((to) => [
      'conflict',
      `${start} --to-${to} --execute`,
    ]),
  );
  expect(await group.progress()).toEqual(before);
});

it("a group's name stays one word in the command", async () => {
  const name = `it's $HOME "x"`;
  const command = commandOf(await (await newGroup(name)).ack()).replace('kafka-consumer-groups', "printf '%s\\n'");
  expect(execFileSync('sh', ['-c', command], { encoding: 'utf8' }).split('\n')[3]).toBe(name);
});

it('a reset to earliest clears a stuck mark and says so, once', async () => {
  const group = await newGroup('stuck');
  await group.note({ fault: { partition_id: 2, offset: 4, reason: 'malformed', byProxy: true } });
  expect((await group.reset({ offset: 5 })).code).toBe('conflict');
  const cleared = await group.reset('earliest', { operation_id: '7' });
  expect(cleared.result.reset).toEqual({ partition_id: 2, stuck_cleared: true, kafka_unmoved: true });
  expect((await group.progress()).faults.get(2)!.isStuck).toBe(false);
  expect(await group.reset('earliest', { operation_id: '7' })).toEqual(cleared);
  expect((await group.reset('earliest')).code).toBe('conflict');
});

it("a group that reads both ways keeps its acknowledgments, and is told that Kafka's offsets stay", async () => {
  const group = await newGroup('both');
  await group.note({ place: 'listener' });
  expect(await group.ack({ log_identity: 'kafka=BBBBBBBBBBBBBBBBBBBBBA' })).toEqual({ offset: 9 });
  expect(await group.ack({ partition_id: 0 })).toEqual({ offset: 9, kafka_unmoved: true });
  const { reset } = (await group.reset({ offset: 5 })).result;
  expect(reset).toEqual({ partition_id: 2, stored_before: 9, stored_offset: 4, kafka_unmoved: true });
});

it("a group that sends its segments under the proxy's stream can acknowledge them", async () => {
  const group = await newGroup('inline');
  const segments = [{ format: 'ndjson', bytes: Buffer.from('{}\n').toString('base64') }];
  const scan = { v: 1, source: { stream: 'kafka', topic: 'orders' }, partition_id: 2, segments };
  expect(await call('POST', '/v1/scan', { ...scan, filters: [{ id: 'f', group: 'inline' }] })).toMatchObject({
    examined: 1,
  });
  expect((await group.ack({ offset: 0 })).offset).toBe(0);
});

it('a group of another stream is moved without a remark, unless some proxy serves it', async () => {
  expect(await (await newGroup('plain', 'other')).ack()).toEqual({ offset: 9 });
  const group = await newGroup('elsewhere', 'other');
  await group.note({ place: 'listener' });
  expect(commandOf(await group.ack())).toContain('--bootstrap-server BROKER ');
  const [status] = (await call('GET', '/v1/groups?group=elsewhere')).groups;
  expect(status).toMatchObject({ offsets_in_kafka: true, problem: { code: 'unsupported' } });
});

it('a lag is absent while the broker is down', async () => {
  await newGroup('waiting');
  const [{ lag, problem }] = (await call('GET', '/v1/groups?group=waiting')).groups;
  expect([lag, problem]).toEqual([undefined, { code: 'unavailable', detail: expect.stringContaining(broker) }]);
});
