/** A test of a field that the record's schema encrypts is a fault, in every evaluator and behind every shortcut. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  ask,
  eventually,
  framesOfText,
  scanBody,
  serviceWith,
  stopServices,
  type TestService,
} from '../../support/http-service.js';
import { kafkaBatch, type KafkaRecordInput } from '../../support/kafka/kafka-writer.js';
import { MockRegistry } from '../../support/mock-registry.js';

const RULE = { name: 'hide', kind: 'TRANSFORM', mode: 'WRITEREAD', type: 'ENCRYPT', tags: ['PII'] };
const ENCRYPTS = { ruleSet: { domainRules: [RULE] } };
const CIPHERTEXT = 'q83vEjRWeJA=';

// Each schema has `status`, `region`, and a list `items` of `sku` and `note`. `status` and `note` have the tag.
const avro = (tags?: string[]): string => {
  const text = (name: string, own?: string[]) => ({ name, type: 'string', 'confluent:tags': own });
  const items = { type: 'array', items: { type: 'record', name: 'Item', fields: [text('sku'), text('note', tags)] } };
  const fields = [text('status', tags), text('region', ['OTHER']), { name: 'items', type: items }];
  return JSON.stringify({ type: 'record', name: 'Order', namespace: 'shop', fields });
};
const PROTO = `syntax = "proto3"; package shop; import "confluent/meta.proto";
  message Order {
    string status = 1 [(confluent.field_meta).tags = "PII", (confluent.field_meta).tags = "OTHER"];
    string region = 2 [(confluent.field_meta).tags = "OTHER"];
    repeated Item items = 3;
  }
  message Item { string sku = 1; string note = 2 [(confluent.field_meta) = { tags: ["OTHER", "PII"] }]; }`;
const jsonSchema = (tags?: string[]): string => {
  const secret = { oneOf: [{ type: 'null' }, { type: 'string' }], 'confluent:tags': tags };
  const items = { type: 'array', items: { $ref: '#/definitions/Item' } };
  const definitions = { Item: { type: 'object', properties: { sku: { type: 'string' }, note: secret } } };
  return JSON.stringify({
    type: 'object',
    properties: { status: secret, region: { type: 'string' }, items },
    definitions,
  });
};

const sized = (text: string): number[] => [2 * text.length, ...Buffer.from(text)];
const field = (number: number, bytes: Iterable<number>): number[] => [8 * number + 2, [...bytes].length, ...bytes];
const textField = (number: number, text: string): number[] => field(number, Buffer.from(text));
const prefix = (id: number): number[] => [0, 0, 0, 0, id];
const inAvro = (id: number, status: string): Buffer =>
  Buffer.from([...prefix(id), ...sized(status), ...sized('eu'), 2, ...sized('A-1'), ...sized(status), 0]);
const inProtobuf = (id: number, status: string): Buffer => {
  const item = field(3, [...textField(1, 'A-1'), ...textField(2, status)]);
  return Buffer.from([...prefix(id), 0, ...textField(1, status), ...textField(2, 'eu'), ...item]);
};
const bareJson = (status: string): Buffer =>
  Buffer.from(JSON.stringify({ status, region: 'eu', items: [{ sku: 'A-1', note: status }] }));
const inJson = (id: number, status: string): Buffer => Buffer.from([...prefix(id), ...bareJson(status)]);

/** `Order` as a descriptor, as clients for Python and Go register it. */
const DESCRIPTOR = ((): string => {
  const pii = field(8, [0x82, 0x44, 5, ...textField(3, 'PII')]);
  const text = (name: string, number: number, options: number[] = []): number[] =>
    field(2, [...textField(1, name), 0x18, number, 0x20, 1, 0x28, 9, ...options]);
  const items = field(2, [...textField(1, 'items'), 0x18, 3, 0x20, 3, 0x28, 11, ...textField(6, '.shop.Item')]);
  const order = field(4, [...textField(1, 'Order'), ...text('status', 1, pii), ...text('region', 2), ...items]);
  const item = field(4, [...textField(1, 'Item'), ...text('sku', 1), ...text('note', 2, pii)]);
  return Buffer.from([...textField(2, 'shop'), ...order, ...item, ...textField(12, 'proto3')]).toString('base64');
})();

const byName = (...names: string[]) => ({
  ...ENCRYPTS,
  metadata: { tags: Object.fromEntries(names.map((name) => [name, ['PII']])) },
});
const READER = avro().replace('"name":"status"', '"name":"state","aliases":["status"]');
const SCHEMAS: Record<number, object> = {
  1: { schema: avro(['PII']) },
  2: { schema: avro(['PII']), ...ENCRYPTS },
  3: { schema: avro(), ...byName('shop.Order.status', '**.n?te', '*.region') },
  4: { schema: PROTO, schemaType: 'PROTOBUF', ...ENCRYPTS },
  5: { schema: DESCRIPTOR, schemaType: 'PROTOBUF', ...ENCRYPTS },
  6: { schema: jsonSchema(['PII']), schemaType: 'JSON', ...ENCRYPTS },
  7: { schema: jsonSchema(), schemaType: 'JSON', ...byName('$.status', '$.items*.note') },
  8: { schema: avro(), ruleSet: { encodingRules: [{ ...RULE, type: 'ENCRYPT_PAYLOAD' }] } },
  9: { schema: avro(['PII']), ruleSet: { domainRules: [{ ...RULE, disabled: true }] } },
  10: { schema: avro(), ruleSet: { domainRules: [{ ...RULE, tags: undefined }] } },
  11: { schema: READER },
};

const ENCRYPTED: Record<string, KafkaRecordInput> = {
  Avro: { value: inAvro(2, CIPHERTEXT) },
  'Avro with tags in the metadata': { value: inAvro(3, CIPHERTEXT) },
  Protobuf: { value: inProtobuf(4, CIPHERTEXT) },
  'a Protobuf descriptor': { value: inProtobuf(5, CIPHERTEXT) },
  'JSON Schema': { value: inJson(6, CIPHERTEXT) },
  'JSON Schema with tags in the metadata': { value: inJson(7, CIPHERTEXT) },
  'JSON Schema in a header': { value: bareJson(CIPHERTEXT), headers: [['__value_schema_id', Buffer.from(prefix(6))]] },
};

const VERDICTS: Record<string, string> = {
  'status == "PAID"': 'fault',
  'status != "PAID"': 'fault',
  'status == "PAID" && region == "eu"': 'fault',
  'size(status) == 4': 'fault',
  'items[0].note.startsWith("P")': 'fault',
  'items.exists(i, i.note == "PAID")': 'fault',
  'string(items).contains("PAID")': 'fault',
  'search("PAID")': 'fault',
  '!search("PAID")': 'fault',
  'search("A-1")': 'selected',
  'region == "eu"': 'selected',
  'region == "us"': 'rejected',
  'region == "us" && status == "PAID"': 'rejected',
  'region == "eu" || status == "PAID"': 'selected',
  'has(payload.status) && status != null': 'selected',
  'items.exists(i, i.sku == "A-1") && size(items) == 1': 'selected',
};

const root = mkdtempSync(join(tmpdir(), 'winnow-encrypted-'));
const registry = new MockRegistry();
const services: Record<string, TestService> = {};

beforeAll(async () => {
  await registry.start();
  for (const [id, body] of Object.entries(SCHEMAS)) registry.bodies.set(`/schemas/ids/${id}`, body);
  const env = { WINNOW_SCHEMAS_REGISTRY_URL: registry.url, WINNOW_STORES_DATA: `kafka ${root}` };
  for (const engine of ['kernel', 'walker'])
    services[engine] = await serviceWith({ ...env, WINNOW_POOL_ENGINE: engine });
});
afterAll(async () => {
  await stopServices();
  await registry.stop();
  rmSync(root, { recursive: true });
});

const base64 = (bytes: Uint8Array | string): string => Buffer.from(bytes).toString('base64');
const cel = (filter_text: string, more: object = {}) => ({ id: filter_text, dialect: 'cel', filter_text, ...more });

/** Returns the first page of each filter. */
async function pagesOf(filters: { id: string }[], more: object, engine = 'kernel') {
  const body = scanBody({ filters, reply: 'offsets', count: 10_000, ...more });
  const { text } = await ask(services[engine]!, { body, headers: { accept: 'application/x-ndjson' } });
  const pages = framesOfText(text).filter(({ frame }) => frame === 'page');
  return filters.map(({ id }) => pages.find((page) => page['id'] === id) ?? JSON.parse(text));
}

const inline = (records: readonly KafkaRecordInput[]) => ({ segments: [{ bytes: base64(kafkaBatch({ records })) }] });

function verdictOf({ stop, matched }: Record<string, unknown>): string {
  return stop === 'fault' ? 'fault' : matched === 1 ? 'selected' : 'rejected';
}

async function explained({ value, key, headers = [] }: KafkaRecordInput, { id: _id, ...filter }: { id: string }) {
  const record = {
    payload: base64(value!),
    ...(key && { key: base64(key) }),
    headers: headers.map(([name, own]) => ({ key: name, value: { kind: 'raw', value: base64(own!) } })),
  };
  const { text } = await ask(services['kernel']!, {
    path: '/v1/filters/test',
    body: JSON.stringify({ ...filter, record }),
  });
  return JSON.parse(text).explanation as { verdict: string };
}

/** Checks each filter alone and all in one pass, with both engines and the oracle. */
async function expectVerdicts(
  record: KafkaRecordInput,
  expected: Record<string, string>,
  options: object = {},
): Promise<void> {
  const filters = Object.keys(expected).map((text) => cel(text, options));
  const byFilter = (verdicts: string[]) => Object.fromEntries(filters.map(({ id }, at) => [id, verdicts[at]]));
  for (const engine of ['kernel', 'walker'])
    expect(byFilter((await pagesOf(filters, inline([record]), engine)).map(verdictOf))).toEqual(expected);
  const [alone, byOracle]: string[][] = [[], []];
  for (const filter of filters) {
    const quick = { ...filter, validate: 'candidates' };
    alone!.push(verdictOf((await pagesOf([quick], inline([record])))[0]));
    byOracle!.push((await explained(record, filter)).verdict);
  }
  expect(byFilter(alone!)).toEqual(expected);
  expect(byFilter(byOracle!)).toEqual(expected);
}

describe('a field that the schema encrypts', () => {
  it.each(Object.entries(ENCRYPTED))('is a fault only for the tests that read it: %s', (_, record) =>
    expectVerdicts(record, VERDICTS),
  );

  it('is a fault in a key', () =>
    expectVerdicts(
      { key: inAvro(2, CIPHERTEXT), value: '{"n":1}' },
      {
        'record.key.status == "PAID"': 'fault',
        'record.key.status == "PAID" && n == 1': 'fault',
        'search("PAID")': 'fault',
        'record.key.region == "eu"': 'selected',
        'n == 1': 'selected',
      },
    ));

  it('is a fault under the name that a reader schema gives it', async () => {
    for (const id of [2, 3])
      await expectVerdicts(
        { value: inAvro(id, CIPHERTEXT) },
        { 'state == "PAID"': 'fault', 'region == "eu"': 'selected' },
        { reader_schema: 11 },
      );
  });

  it('is a fault if the filter lists the schema', () =>
    expectVerdicts(
      ENCRYPTED['Avro']!,
      { 'status == "PAID"': 'fault', 'region == "eu"': 'selected' },
      { schema_refs: [1, 2] },
    ));

  it('is every text under a rule without tags, and none under a disabled rule or none', async () => {
    await expectVerdicts(
      { value: inAvro(10, CIPHERTEXT) },
      { 'region == "eu"': 'fault', 'size(items) == 1': 'selected' },
    );
    for (const id of [1, 9]) await expectVerdicts({ value: inAvro(id, 'PAID') }, { 'status == "PAID"': 'selected' });
  });

  it('is everything if the whole payload is encrypted', async () => {
    const record = { value: Buffer.from([...prefix(8), 0x9c, 0xff, 0x31]) };
    await expectVerdicts(record, {
      'region == "eu"': 'fault',
      'search("eu")': 'fault',
      'record.key == null': 'selected',
    });
    const [page] = await pagesOf([cel('region == "eu"')], inline([record]));
    expect(page.fault.detail).toBe('the whole payload is encrypted by a rule of schema 8');
  });

  it('stops a filter that drops broken records, and is delivered unjudged by one that passes them', async () => {
    const records = inline([{ value: inAvro(1, 'PAID') }, ENCRYPTED['Avro']!]);
    const [dropping] = await pagesOf([cel('status == "PAID"', { fault_policy: 'drop' })], records);
    const detail = 'the field shop.Order.status is encrypted by a rule of schema 2';
    expect(dropping).toMatchObject({
      offsets: [0],
      fault: { offset: 1, reason: 'unknown_schema', schema_id: 2, detail },
    });
    const [passing] = await pagesOf([cel('status == "PAID"', { fault_policy: 'pass' })], records);
    expect(passing).toMatchObject({ offsets: [0, 1], unevaluated: [{ offset: 1 }] });
  });

  // A search goes on after a fault, so its prefilter meets many of these records.
  it.each(Object.entries(ENCRYPTED))('is not ruled out by the prefilter: %s', async (name, record) => {
    const topic = name.replaceAll(' ', '_');
    const records = Array.from({ length: 900 }, (_, at) => (at < 300 ? { value: inAvro(1, 'OPEN') } : record));
    mkdirSync(join(root, `${topic}-0`));
    writeFileSync(join(root, `${topic}-0/00000000000000000000.log`), kafkaBatch({ records }));
    const request = {
      source: { stream: 'data', topic },
      store: 'data',
      dialect: 'cel',
      filter_text: 'status == "PAID"',
    };
    const { text } = await ask(services['kernel']!, { path: '/v1/search', body: JSON.stringify(request) });
    expect(framesOfText(text).at(-1)).toMatchObject({ is_complete: true, totals: { matched: 0, broken: 600 } });
  });

  it('is not pruned by columns', async () => {
    const records = [{ value: inAvro(1, 'OPEN') }, ...Object.values(ENCRYPTED)].flatMap((one) => [
      one,
      { value: '{}' },
    ]);
    writeFileSync(join(root, 'columns.log'), kafkaBatch({ records }));
    const filters = [cel('status == "PAID"', { validate: 'candidates' })];
    const segments = [{ store: 'data', path: 'columns.log', sealed: true }];
    const body = JSON.stringify({ v: 1, source: { stream: 's', topic: 'single' }, partition_id: 0, segments, filters });
    // A file that was just written gets no columns.
    await eventually(
      async () => JSON.parse((await ask(services['kernel']!, { path: '/v1/index/build', body })).text).records > 0,
    );
    for (let offset = 2; offset < records.length; offset += 2) {
      const [page] = await pagesOf(filters, { segments, start: { offset: offset - 1 } });
      expect(page).toMatchObject({ fault: { offset } });
    }
  });
});
