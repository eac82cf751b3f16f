/** Payloads over 1 MiB through the service, the client and the guard, and the limits of `test`. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type ConsumerGroup, laser, Winnow } from '../../src/client/client.js';
import { openLocalGuard } from '../../src/guard/guard.js';
import { type FleetService, fleetService } from '../support/client/fleet-service.js';

const REGEX = new URL('../../dist/workers/regex-module.js', import.meta.url);
const LIMIT = 25_000_000;
const SMALL = '{"commits":[{"id":1}],"mode":"safe"}';
const COMMIT = `{"id":0,"message":"${'é and more '.repeat(80)}"},`;
const PUSH = `{"commits":[${COMMIT.repeat(25_000)}{"id":1}],"mode":"safe"}`;
const LARGE = PUSH + ' '.repeat(LIMIT - Buffer.byteLength(PUSH));
const expr = laser.text('mode', 'regex', '^safe$');
const SAFE = laser.laserText({ codec: 'json', faultPolicy: 'pass', expr });
const PLACE = { v: 1, source: { stream: 'fleet', topic: 'telemetry' }, partition_id: 0, store: 'data' };

let fleet: FleetService;

beforeAll(async () => {
  const records = [SMALL, LARGE, SMALL, `${LARGE} `].map((payload) => ({ payload }));
  fleet = await fleetService(records, { WINNOW_LIMITS_MAX_PAYLOAD_BYTES: String(LIMIT) });
});
afterAll(() => fleet.stop());

async function newGroup(name: string): Promise<ConsumerGroup> {
  const topic = new Winnow({ address: fleet.service.address }).stream('fleet').topic('telemetry', { store: 'data' });
  const group = topic.consumerGroup(name);
  await group.create({ filter: { filter: SAFE } });
  return group;
}

async function post(path: string, body: object): Promise<unknown> {
  const headers = { 'content-type': 'application/json', accept: 'application/json' };
  return (await fetch(fleet.service.address + path, { method: 'POST', headers, body: JSON.stringify(body) })).json();
}

it('a guarded consumer gets 25 MB, but not a byte over the limit', async () => {
  const localGuard = await openLocalGuard({}, REGEX, new URL('kernel-module.js', REGEX));
  const consumer = (await newGroup('large')).consumer({ partitions: [0], localGuard });
  const payloads: Uint8Array[] = [];
  await expect(consumer.run(({ payload }) => void payloads.push(payload))).rejects.toMatchObject({
    reason: 'oversized_record',
    offset: 3,
  });
  await consumer.close();
  expect(payloads.map(({ length }) => length)).toEqual([SMALL.length, LIMIT, SMALL.length]);
  expect(Buffer.from(LARGE).equals(payloads[1]!)).toBe(true);
});

it.each([
  [{ largeRecords: false }, 1],
  [{ maxReplyBytes: 10 }, 0],
])('a consumer with %j stops at the first record over its page size', async (options, offset) => {
  const consumer = (await newGroup(`stops-${offset}`)).consumer({ partitions: [0], ...options });
  await expect(consumer.run(() => {})).rejects.toMatchObject({ reason: 'oversized_record', offset });
  await consumer.close();
});

it('a large record fills its page', async () => {
  const scan = { ...PLACE, filters: [{ id: 'f', filter_text: SAFE }], max_reply_bytes: 1, large_records: true };
  expect(await post('/v1/scan', scan)).toMatchObject({ examined: 1, matched: 1, filled_by: 'reply_bytes' });
});

it.each([
  { filter_text: SAFE },
  { dialect: 'net', filter: { path: 'mode', value: 'safe' }, fault_policy: 'pass' },
  {
    dialect: 'iii',
    filter: { 'input.commits': { $any: { '@.id': { $eq: 1 } } } },
    document: 'input',
    fault_policy: 'pass',
  },
])('the filter %j reads up to the limit, and the page names it', async (filter) => {
  expect(await post('/v1/scan', { ...PLACE, filters: [{ id: 'f', ...filter }], reply: 'offsets' })).toMatchObject({
    matched: 3,
    unevaluated: [{ offset: 3, reason: 'too_large' }],
    evaluation_limits: { max_payload_bytes: LIMIT },
  });
});

it('a preview and the capabilities have the same limit', async () => {
  const segments = [{ store: 'data', path: 'fleet/telemetry/0/00000000000000000000.log' }];
  expect(await post('/v1/filters/preview', { filter_text: SAFE, segments })).toMatchObject({
    matched: 3,
    unevaluated_count: 1,
  });
  const capabilities = await fetch(`${fleet.service.address}/v1/capabilities`);
  expect(await capabilities.json()).toMatchObject({ limits: { max_payload_bytes: LIMIT } });
});

it('a payload with too many values to explain is refused before the worker runs out of memory', async () => {
  const record = { payload_text: `[${'{},'.repeat(2_700_000)}1]` };
  expect(await post('/v1/filters/test', { filter_text: SAFE, record })).toMatchObject({
    code: 'too_large',
    detail: expect.stringContaining('too many values'),
  });
});

const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);

it.each([
  [{ max_depth: 0 }, undefined, '1'],
  [{ max_depth: 0 }, 'too_deep', '{}'],
  [{ max_depth: 1000 }, undefined, nested(127)],
  [{ max_depth: 1000 }, 'too_deep', nested(128)],
  [{ max_payload_bytes: 0 }, 'too_large', '1'],
  [{ max_payload_bytes: 0 }, 'malformed', ''],
  [{ max_payload_bytes: 2 ** 40 }, undefined, SMALL],
])('a test with the limits %j finds the fault %s', async (limits, fault, text) => {
  const reply = await post('/v1/filters/test', { filter_text: SAFE, record: { payload_text: text }, limits });
  expect((reply as { explanation: { fault?: string } }).explanation.fault).toBe(fault);
});
