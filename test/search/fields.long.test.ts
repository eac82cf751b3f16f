/** What `fields` lists is what filters see: every path and top value selects the records that it was counted in. */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type FieldsReply, Winnow } from '../../src/client/client.js';
import { runHere } from '../cli/run-here.js';
import { fuzzSample } from '../support/fuzz-mode.js';
import { ask, framesOfText, serviceWith, stopServices, type TestService } from '../support/http-service.js';
import { kafkaBatch, type KafkaRecordInput } from '../support/kafka/kafka-writer.js';
import { RECORDED_RECORDS, startRecordedRegistry, writeTopic } from '../support/kafka/recorded-topics.js';
import { releaseTest } from '../support/release-test.js';
import type { MockRegistry } from '../support/mock-registry.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const KEYS = { all: 'scan stream:*/* store:*/*', none: 'scan stream:*/*' };
const RECORDED = [...new Set(RECORDED_RECORDS.map(({ topic }) => topic))];

const folder = newFolder();
const write = (partition: string, records: readonly KafkaRecordInput[]) =>
  writeUnder(folder, `${partition}/00000000000000000000.log`, kafkaBatch({ records }));
const values = (...texts: string[]) => texts.map((value) => ({ value }));

for (const topic of RECORDED)
  writeTopic(
    folder,
    topic,
    RECORDED_RECORDS.filter((one) => one.topic === topic),
  );
write('odd-0', [
  ...values(
    '{"id":18446744073709551615,"log.level":"e","headers":{"host":"a"},"payload":{"in":1},"record":5.0,"":true}',
    '{"id":-9223372036854775808,"record":5,"x":1e300,"nan":NaN,"inf":-Infinity,"__proto__":"\\u0000\\u009b"}',
    `{"long":"${'a'.repeat(63)}😀 and more","items":[{"sku":"A"},{"sku":"B","gift":[[true]]}]}`,
    '[1,{"a":null}]',
    '"text"',
  ),
  {
    value: null,
    key: 'k1',
    headers: [
      ['ce-type', 'x'],
      ['bin', Buffer.from([0xff])],
      ['empty', null],
    ],
  },
  { value: '{broken', key: '{"id":7}' },
  { value: '{}', key: Buffer.from('00000000000004d2', 'hex') },
  { value: '{}', key: Buffer.from('fffe', 'hex') },
]);
write('uneven-0', values(...Array.from({ length: 300 }, (_, n) => `{"user":${n % 3 === 0 ? '"often"' : n}}`)));
write('ids-0', values(...Array.from({ length: 300 }, (_, n) => `{"id":${n}${n < 20 ? `,"ref":${n}` : ''}}`)));
write('uneven-1', values('{"rare":1}'));
const wide = Object.fromEntries(Array.from({ length: 300 }, (_, n) => [`k${n}`, 1]));
write('large-0', values(JSON.stringify({ wide, next: 1 }), `${'{"a":'.repeat(30)}1${'}'.repeat(30)}`, '{"next":2}'));

const enumOf = (name: string, symbols: readonly string[]) => ({ type: 'enum', name, symbols });
const recordOf = (name: string, fields: object) => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});
const avroOrder = (symbols: readonly string[]) =>
  recordOf('Order', {
    status: enumOf('Status', symbols),
    refund: ['null', recordOf('Refund', { why: enumOf('Why', ['LATE']), at: { type: 'int', logicalType: 'date' } })],
    steps: { type: 'array', items: 'Status' },
  });
const PROTO_ORDER = `syntax = "proto3";
  message Order { Status status = 1; optional string note = 2; oneof paid { Card card = 3; } }
  message Card { Status status = 1; }
  enum Status { option allow_alias = true; NEW = 0; PAID = 1; SETTLED = 1; LOST = 2; }`;
const MANY = Array.from({ length: 600 }, (_, n) => `S${n}`);
const AVRO_SCHEMAS = {
  901: avroOrder(['NEW', 'PAID']),
  902: avroOrder(['NEW', 'PAID', 'LOST']),
  903: recordOf('Node', { code: enumOf('Code', MANY), left: ['null', 'Node'], right: ['null', 'Node'] }),
  904: recordOf('Key', { region: enumOf('Region', ['EU', 'UK']) }),
};
const framed = (id: number, ...bytes: number[]) => Buffer.from([0, 0, 0, id >> 8, id & 0xff, ...bytes]);
write('versions-0', [{ value: framed(901, 2, 0, 0), key: framed(904, 0) }, { value: framed(902, 2, 0, 0) }]);
write('tree-0', [{ value: framed(903, 0, 0, 0) }]);
write('enums-0', [{ value: framed(905, 0, 8, 1) }]);

let registry: MockRegistry;
let service: TestService;

beforeAll(async () => {
  registry = await startRecordedRegistry();
  for (const [id, schema] of Object.entries(AVRO_SCHEMAS)) registry.add(Number(id), JSON.stringify(schema));
  registry.add(905, PROTO_ORDER, [], 'PROTOBUF');
  const keys = Object.entries(KEYS).map(
    ([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`,
  );
  const env = { WINNOW_STORES_DATA: folder, WINNOW_SCHEMAS_REGISTRY_URL: registry.url };
  service = await serviceWith({ ...env, WINNOW_AUTH_KEYS: keys.join(',') });
});
afterAll(async () => {
  await stopServices();
  await registry.stop();
  removeFolders();
});

const placeOf = (topic: string) => ({ store: 'data', source: { stream: 'data', topic } });
const fieldsOf = (topic: string, more = {}, token = 'all') =>
  new Winnow({ address: service.address, token }).fields({ ...placeOf(topic), ...more });
const fieldAt = ({ fields }: FieldsReply, path: string) => fields.find((one) => one.path === path);

async function matchesOf(topic: string, expressions: readonly string[]): Promise<unknown[]> {
  const filters = expressions.map((filter_text, id) => ({
    id: `f${id}`,
    dialect: 'cel',
    filter_text,
    fault_policy: 'drop',
  }));
  const body = JSON.stringify({ v: 1, ...placeOf(topic), partition_id: 0, filters, reply: 'count' });
  const { status, text } = await ask(service, {
    body,
    headers: { authorization: 'Bearer all', accept: 'application/x-ndjson' },
  });
  expect(status, text).toBe(200);
  const pages = framesOfText(text).filter(({ frame }) => frame === 'page');
  return filters.map(({ id }) =>
    pages.reduce((sum, page) => sum + (page['id'] === id ? Number(page['matched']) : 0), 0),
  );
}

// The records of `customers` name no schema.
it.each(['odd', 'avro', ...fuzzSample(RECORDED.filter((topic) => topic !== 'avro' && topic !== 'customers'))])(
  'the filter of each top value selects as many records as were counted: %s',
  async (topic) => {
    const top = (await fieldsOf(topic)).fields.flatMap(({ top_values }) => top_values);
    expect(top.length).toBeGreaterThan(0);
    const matches = await matchesOf(
      topic,
      top.map(({ filter }) => filter),
    );
    expect(top.map(({ filter }, at) => [filter, matches[at]])).toEqual(
      top.map(({ filter, records }) => [filter, records]),
    );
  },
);

it('odd names, lists, keys and headers are written as CEL, and numbers keep their digits', async () => {
  const reply = await fieldsOf('odd');
  expect(reply.fields.map(({ path }) => path)).toEqual(
    expect.arrayContaining([
      'payload["log.level"]',
      'payload.headers.host',
      'payload.payload["in"]',
      'payload[""]',
      'payload[1].a',
      'items[0].sku',
      'items[1].gift[0][0]',
      'headers["ce-type"]',
      'record.key.id',
      'bigEndian(record.key)',
    ]),
  );
  expect(fieldAt(reply, 'items[1].sku')).toBeUndefined();
  expect(fieldAt(reply, 'id')!.top_values.map(({ value }) => value)).toEqual([
    '18446744073709551615',
    '-9223372036854775808',
  ]);
  expect(fieldAt(reply, 'payload')!.types).toEqual({ map: 5, list: 1, string: 1, null: 1 });
  expect(fieldAt(reply, 'long')!.top_values).toMatchObject([{ value: `"${'a'.repeat(63)}"`, is_cut: true }]);
  expect(reply).toMatchObject({ examined: 9, undecoded: [{ records: 1 }], records_with_more: 0 });
});

it('values have the types of their schema', async () => {
  const reply = await fieldsOf('avro');
  expect(fieldAt(reply, 'amount')!.top_values).toContainEqual(expect.objectContaining({ value: '12.50' }));
  expect(Object.keys(fieldAt(reply, 'at')!.types)).toEqual(['timestamp']);
  expect(fieldAt(reply, 'record.schema')!.top_values[0]!.value).toBe('"shop.Order"');
});

it('an Avro enum has the values of all versions, and fields that no record has are listed apart', async () => {
  const reply = await fieldsOf('versions');
  const enum_values = ['"NEW"', '"PAID"', '"LOST"'];
  expect(fieldAt(reply, 'status')).toMatchObject({ records: 2, schema_types: ['enum'], enum_values });
  expect(fieldAt(reply, 'refund')).toMatchObject({ types: { null: 2 }, schema_types: ['null', 'map'] });
  expect(fieldAt(reply, 'record.key.region')!.enum_values).toEqual(['"EU"', '"UK"']);
  expect(reply.declared_fields).toEqual([
    { path: 'refund.why', schema_types: ['enum'], enum_values: ['"LATE"'] },
    { path: 'refund.at', schema_types: ['timestamp'] },
    { path: 'steps[0]', schema_types: ['enum'], enum_values },
  ]);
  expect(
    await matchesOf(
      'versions',
      enum_values.map((value) => `status == ${value}`),
    ),
  ).toEqual([0, 2, 0]);
});

it('a Protobuf enum has one name for each number', async () => {
  const reply = await fieldsOf('enums');
  const enum_values = ['"NEW"', '"PAID"', '"LOST"'];
  expect(fieldAt(reply, 'status')!.enum_values).toEqual(enum_values);
  expect(reply.declared_fields).toEqual([
    { path: 'note', schema_types: ['string'], default_values: ['""'] },
    { path: 'card', schema_types: ['map'] },
    { path: 'card.status', schema_types: ['enum'], enum_values, default_values: ['0', '"NEW"'] },
  ]);
  expect(
    await matchesOf(
      'enums',
      enum_values.map((value) => `status == ${value}`),
    ),
  ).toEqual([0, 1, 0]);
});

it('a reader schema declares the fields in place of the writer', async () => {
  const schema = JSON.stringify(recordOf('Order', { status: enumOf('Status', ['NEW', 'PAID', 'LOST', 'HELD']) }));
  const reply = await fieldsOf('versions', {
    reader_schema: 1,
    schemas: [{ id: 1, source: { kind: 'avro', schema } }],
  });
  expect(fieldAt(reply, 'status')!.enum_values).toHaveLength(4);
  expect(reply).not.toHaveProperty('declared_fields');
});

it('a long enum says that it was cut, and a recursive type ends', async () => {
  const reply = await fieldsOf('tree');
  expect(fieldAt(reply, 'code')).toMatchObject({ enum_values: { length: 512 }, has_more_enum_values: true });
  expect(Math.max(...reply.declared_fields!.map(({ path }) => path.split('.').length))).toBe(4);
});

it('the sample comes from all partitions, and a frequent value stands out among too many others', async () => {
  const reply = await fieldsOf('uneven', { max_examined: 250 });
  expect(reply).toMatchObject({ examined: 250, sample: { partitions_examined: 2, is_whole: false } });
  expect(fieldAt(reply, 'rare')).toMatchObject({ records: 1 });
  const { records, is_approximate, top_values } = fieldAt(reply, 'user')!;
  expect([records, is_approximate, top_values[0]!.value]).toEqual([249, true, '"often"']);
  expect(top_values[0]!.records).toBeGreaterThanOrEqual(83 - 249 / 64);
  expect(top_values[0]!.records).toBeLessThanOrEqual(83);
});

it('the command shows no top values for ids, and only the frequent one among them', async () => {
  const { out } = await runHere(['fields', `${folder}/ids-0`]);
  expect(out).toMatch(/^id +int +100% +\(many different values\)\nref .*% +\(all different\)$/m);
  expect((await runHere(['fields', `${folder}/uneven-0`])).out).toMatch(/% +"often" \(≥\d+\)$/m);
});

it('records with too many or too deep fields are counted, and their other fields are listed', async () => {
  const reply = await fieldsOf('large');
  expect(reply.records_with_more).toBe(2);
  expect(fieldAt(reply, 'next')).toMatchObject({ records: 2 });
});

it('needs a grant on the records', async () => {
  await expect(fieldsOf('odd', {}, 'none')).rejects.toMatchObject({ code: 'forbidden' });
});

releaseTest('the command says what to pass for Avro without a registry, and that works', async () => {
  const without = await runHere(['fields', `${folder}/avro-0`]);
  expect(without).toMatchObject({ code: 2, error: expect.stringContaining('give --schema-registry URL') });
  const { code, out } = await runHere(['fields', `${folder}/avro-0`, '--schema-registry', registry.url]);
  expect(out).toMatch(/^status +string +100% {2}"PAID" \(\d\)/m);
  expect(code).toBe(0);
  const declared = await runHere(['fields', `${folder}/enums-0`, '--schema-registry', registry.url]);
  expect(declared.out).toMatch(/^card\.status +enum +0%$/m);
  expect(declared.out).toContain('\nstatus is one of "NEW", "PAID", "LOST"\n');
});
