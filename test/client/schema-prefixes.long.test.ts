/** A topic whose producers name their schemas in a prefix, through the service, the client and the guard. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Winnow } from '../../src/client/client.js';
import { openLocalGuard } from '../../src/guard/guard.js';
import { type FleetService, fleetService } from '../support/client/fleet-service.js';

const REGEX = new URL('../../dist/workers/regex-module.js', import.meta.url);
const PLACE = { v: 1, source: { stream: 'fleet', topic: 'telemetry' }, partition_id: 0, store: 'data' };
const BIRDS = { name: 'birds', aliases: ['count'], type: 'long' };
/** Schemas 1 to 3. */
const SCHEMAS = [
  [{ name: 'count', type: 'int' }],
  [BIRDS, { name: 'site', type: 'string', default: 'n' }],
  [BIRDS, { name: 'site', type: 'string', default: 's' }],
].map((fields, index) => ({
  id: index + 1,
  source: { kind: 'avro' as const, schema: JSON.stringify({ type: 'record', name: 'Sighting', fields }) },
}));
/** 12 birds; 1 bird; 12 at "n"; 12 at "s"; a record of schema 9. */
const PAYLOADS = [
  '\0\0\0\0\x01\x18',
  '\0\0\0\0\x01\x02',
  '\0\0\0\0\x02\x18\x02n',
  '\0\0\0\0\x02\x18\x02s',
  '\0\0\0\0\x09',
];
const TEXT = 'birds > 10 && site == "n"';
const BESIDE = { dialect: 'cel', codec: 'avro' as const, schema_refs: [1, 2], reader_schema: 2 };
const LASER = { v: 1, evaluator_version: 1, codec: 'avro', schema_refs: [1], expr: { present: 'count' } };

let folder: string;
let fleet: FleetService;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'winnow-registry-'));
  for (const { id, source } of SCHEMAS) writeFileSync(join(folder, `${id}.avsc`), source.schema);
  writeFileSync(join(folder, '4.A.proto'), 'syntax = "proto3"; message A { int32 a = 1; } message B { int32 b = 1; }');
  fleet = await fleetService(
    PAYLOADS.map((payload) => ({ payload })),
    { WINNOW_SCHEMAS_FOLDER: folder },
  );
});
afterAll(async () => {
  await fleet.stop();
  rmSync(folder, { recursive: true });
});

async function post(path: string, body: object): Promise<Record<string, unknown>> {
  const headers = { 'content-type': 'application/json', accept: 'application/json' };
  const reply = await fetch(fleet.service.address + path, { method: 'POST', headers, body: JSON.stringify(body) });
  return (await reply.json()) as Record<string, unknown>;
}

const scan = (more: object = {}) =>
  post('/v1/scan', { ...PLACE, reply: 'offsets', filters: [{ id: 'f', filter_text: TEXT, ...BESIDE, ...more }] });

it('a scan stops at an unknown schema, and names it', async () => {
  expect(await scan()).toMatchObject({
    offsets: [0, 2],
    fault: { offset: 4, reason: 'unknown_schema', detail: expect.stringContaining('schema 9') },
  });
});

it.each([
  [{ reader_schema: 3 }, [2]],
  [{ reader_schema: undefined }, [2]],
  [{ schema_refs: [1], fault_policy: 'drop' }, [0]],
])('a scan with %j selects %j', async (more, offsets) => {
  expect(await scan(more)).toMatchObject({ offsets });
});

it('a continuation is bound to the reader schema', async () => {
  const start = { continue: (await scan())['continuation'] };
  expect(await scan({ start })).toMatchObject({ offsets: [] });
  expect(await scan({ start, reader_schema: 3 })).toMatchObject({ code: 'conflict' });
});

it.each([
  [{ reader_schema: 1 }, "Reader schema 1 can't read the records of schema 2"],
  [{ reader_schema: 4 }, 'must be an Avro schema'],
  [{ reader_schema: 5 }, 'no schema with the id 5'],
  [{ codec: 'protobuf' }, 'Only codec avro'],
])('a scan with %j is refused', async (more, detail) => {
  expect(await scan(more)).toMatchObject({
    field: '/filters/0/reader_schema',
    detail: expect.stringContaining(detail),
  });
});

it('a saved filter keeps its reader schema, and the guard uses it', async () => {
  const topic = new Winnow({ address: fleet.service.address }).stream('fleet').topic('telemetry', { store: 'data' });
  const group = topic.consumerGroup('north');
  await group.create({ filter: { filter: TEXT, ...BESIDE }, overrule: ['records_unreadable'] });
  const localGuard = await openLocalGuard({ schemas: SCHEMAS }, REGEX, new URL('kernel-module.js', REGEX));
  const consumer = group.consumer({ partitions: [0], localGuard });
  const offsets: number[] = [];
  await expect(consumer.run(({ offset }) => void offsets.push(offset))).rejects.toMatchObject({ offset: 4 });
  await consumer.close();
  expect(offsets).toEqual([0, 2]);
});

it('an expression may read a field that only another message of the Protobuf file has', async () => {
  const request = {
    dialect: 'cel',
    codec: 'protobuf',
    schema_refs: [4],
    record: { payload_text: '\0\0\0\0\x04\x02\x02\x08\x05' },
  };
  expect(await post('/v1/filters/test', { ...request, filter_text: 'b == 5' })).toMatchObject({
    explanation: { verdict: 'selected' },
  });
  expect(await post('/v1/filters/test', { ...request, filter_text: 'c == 5' })).toMatchObject({
    code: 'invalid_request',
  });
});

it.each([
  ['missing_schema', []],
  ['malformed', [{ key: 'agdx.sid', value: { kind: 'uint', value: 1 } }]],
])('laser says that its stricter rules are the cause of %s', async (fault, headers) => {
  expect(
    await post('/v1/filters/test', { filter: LASER, record: { payload_text: PAYLOADS[0], headers } }),
  ).toMatchObject({
    explanation: { fault, fault_cause: 'stricter_rules', fault_detail: expect.stringContaining('stricter rules') },
  });
});

it('validate warns that laser reads no prefix', async () => {
  expect(await post('/v1/filters/validate', { filter: LASER })).toMatchObject({
    warnings: [{ reason: 'stricter_rules' }],
  });
});
