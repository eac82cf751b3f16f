/** The commands on a topic whose records name their schemas: what they print, count, warn of and advise. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { winnow } from '../support/command.js';
import { kafkaBatch, type KafkaRecordInput } from '../support/kafka/kafka-writer.js';
import { MockRegistry } from '../support/mock-registry.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const GUID = '5b1c7e0a-3f4d-4a58-9c21-0d6e8f7a9b10';
const avro = (name: string, fields: Record<string, unknown>) =>
  JSON.stringify({ type: 'record', name, fields: Object.entries(fields).map(([key, type]) => ({ name: key, type })) });
const ORDER = avro('shop.Order', { qty: 'int' });
const PAYMENT = avro('shop.Payment', {
  qty: 'int',
  amount: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 },
  at: { type: 'long', logicalType: 'timestamp-millis' },
  ratio: 'double',
});
const PROTO =
  'syntax = "proto3"; package shop; message Item { int32 qty = 1; S s = 2; } enum S { OPEN = 0; PAID = 1; }';

const hex = (text: string) => Buffer.from(text.replaceAll(/[ -]/g, ''), 'hex');
/** An order of 7, behind the prefix of schema 1. */
const SEVEN = hex('00 00000001 0e');
const JSON_SIX = '{"qty": 6}';

const folder = newFolder();
const registry = new MockRegistry();
const run = (...words: string[]) => winnow(words, '', folder);
const withRegistry = (...words: string[]) => run(...words, '--schema-registry', registry.url);
const objectsOf = (out: string) => out.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line) as object]));

function log(topic: string, ...records: (KafkaRecordInput | Buffer | string)[]): string {
  const inputs = records.map((one) => (typeof one === 'string' || Buffer.isBuffer(one) ? { value: one } : one));
  writeUnder(folder, join(`${topic}-0`, fileNameOf(0)), kafkaBatch({ records: inputs }));
  return join(`${topic}-0`, fileNameOf(0));
}

const MIXED = log(
  'orders',
  JSON_SIX,
  { key: hex('00 00000005 0e'), value: SEVEN },
  { key: hex('00000000000004d2'), value: hex('10'), headers: [['__value_schema_id', hex(`01${GUID}`)]] },
  hex('00 00000002 12 040fda d00f 000000000000f87f'),
  hex('00 00000003 00 080a 1001'),
  Buffer.concat([hex('00 00000004'), Buffer.from('{"qty":11.50}')]),
  hex('00 00000001 02'),
);
const DECODED = [
  JSON_SIX,
  '{"qty":7}',
  '{"qty":8}',
  '{"qty":9,"amount":40.58,"at":"1970-01-01T00:00:01Z","ratio":"NaN"}',
  '{"qty":10,"s":"PAID"}',
  '{"qty":11.50}',
];

beforeAll(async () => {
  await registry.start();
  registry.add(1, ORDER, [], undefined, { guid: GUID, subject: 'orders-value' });
  registry.add(2, PAYMENT);
  registry.add(3, PROTO, [], 'PROTOBUF');
  registry.add(4, '{"type":"object"}', [], 'JSON');
  registry.add(5, avro('shop.Key', { id: 'int' }));
});
afterAll(async () => {
  await registry.stop();
  removeFolders();
});

describe('with a registry and nothing but an expression', () => {
  it('grep prints each payload decoded with the schema that it names', async () => {
    expect(await withRegistry('grep', 'qty > 5', MIXED)).toEqual({
      code: 0,
      out: `${DECODED.join('\n')}\n`,
      error: '',
    });
  });

  it('grep --json names the schema and decodes a key, also if the expression reads neither', async () => {
    const { out, code } = await withRegistry('grep', '--json', '-m', '6', 'true', MIXED);
    const objects = objectsOf(out);
    expect(objects).toMatchObject(DECODED.map((text) => ({ payload: JSON.parse(text) as object })));
    expect(objects.slice(1)).toMatchObject([
      { schema: 'shop.Order', schema_id: 1, key_value: { id: 7 } },
      { schema: 'shop.Order', schema_id: 1, schema_guid: GUID },
      { schema: 'shop.Payment' },
      { schema: 'shop.Item' },
      { schema_id: 4 },
    ]);
    expect(objects[2]).not.toHaveProperty('key_value');
    expect(code).toBe(0);
  });

  it('scan shows decoded records, and --json keeps the stored bytes beside them', async () => {
    const table = await withRegistry('scan', MIXED, '--where', 'qty > 5');
    for (const text of [...DECODED, 'kafka.key={"id":7}']) expect(table.out).toContain(text);
    const [plain, framed] = objectsOf((await withRegistry('scan', 'orders-0', '--where', 'qty > 5', '--json')).out);
    expect(plain).not.toHaveProperty('payload_value');
    expect(framed).toMatchObject({ payload_text: SEVEN.toString(), payload_value: { qty: 7 }, schema_id: 1 });
  });

  it.each([
    ['grep', 'qyt > 5', 'orders-0'],
    ['scan', MIXED, '--where', 'qyt > 5', '--count'],
    ['preview', MIXED, '--where', 'qyt > 5'],
    ['diff', MIXED, '--where', 'qty > 5', '--with-where', 'qyt > 5'],
    ['test', '--where', 'qyt > 5', '--topic', 'orders', '--payload', 'six.json'],
  ])("%s warns of a field that the topic's schema lacks", async (...words) => {
    writeUnder(folder, 'six.json', JSON_SIX);
    const { error, code } = await withRegistry(...words);
    expect(error).toMatch(/warning +path_not_in_schema/);
    expect(code).toBe(1);
  });
});

it('a pipe still gets the stored bytes with --codec avro', async () => {
  const { out } = await withRegistry('grep', 'qty > 5', log('one', SEVEN), '--codec', 'avro');
  expect(out).toBe(`${SEVEN.toString()}\n`);
});

describe('a registry that fails', () => {
  const file = log('late', JSON_SIX, SEVEN);
  // A status that is not retried saves the seconds of waiting.
  const failOnce = () =>
    registry.mishaps.push(
      (reply) => reply.writeHead(404).end('{"error_code":40401}'),
      (reply) => reply.writeHead(401).end(),
    );

  it.each([
    ['grep', 'qty > 5', file],
    ['scan', file, '--where', 'qty > 5'],
  ])('ends %s with 2, after the matches before that record', async (...words) => {
    failOnce();
    expect(await withRegistry(...words)).toEqual({
      code: 2,
      out: expect.stringMatching(/\{"qty": 6\}\n$/),
      error: expect.stringContaining('The schema registry answered with status 401'),
    });
  });

  it('holds back no record that was selected without its schema', async () => {
    failOnce();
    expect(await withRegistry('grep', 'true', file)).toEqual({
      code: 2,
      out: `${JSON_SIX}\n${SEVEN.toString()}\n`,
      error: expect.stringContaining('printed undecoded'),
    });
  });
});

describe('records that are left out', () => {
  const file = log('odd', JSON_SIX, '{"qty":"9"}', '{"qty":', '{"qty":');

  it.each([
    ['grep', 'qty > 5', file],
    ['scan', file, '--where', 'qty > 5', '--fault-policy', 'drop'],
    ['preview', file, '--where', 'qty > 5', '--fault-policy', 'drop'],
    ['diff', file, '--where', 'qty > 5', '--with-where', 'true', '--fault-policy', 'drop'],
  ])('are counted by reason in %s', async (...words) => {
    expect((await run(...words)).error).toContain('left out 3 records: 2 malformed, 1 type_mismatch');
  });

  it('name their schema, and nobody is told to skip or drop them', async () => {
    const { code, error } = await withRegistry('scan', log('lost', hex('00 00000063 0e')), '--where', 'qty > 5');
    expect(error).toContain('stopped: unknown_schema at offset 0 (schema 99)');
    expect(error).not.toMatch(/skip|drop\b/);
    expect(code).toBe(2);
  });
});

describe('advice works when it is followed', () => {
  const WIDE = hex('00 0000000000000001 0e');
  const REGISTRY = ['--schema-registry', 'URL'];

  it('test advises on a record that names its schema by a GUID', async () => {
    writeUnder(folder, 'guid.bin', hex('01 6162636465666768696a6b6c6d6e6f70 0e'));
    const { error } = await withRegistry('test', '--where', 'qty > 5', '--codec', 'json', '--payload', 'guid.bin');
    expect(error).toContain('leave out --codec');
  });

  it.each([
    ['give --schema-registry URL', SEVEN, [], REGISTRY],
    ['leave out --codec, and give --schema-registry', SEVEN, ['--codec', 'json'], REGISTRY],
    ['leave out --schema-ref', SEVEN, [...REGISTRY, '--schema-ref', '2'], REGISTRY],
    ['Leave out --codec', SEVEN, [...REGISTRY, '--codec', 'protobuf'], REGISTRY],
    ['a reader schema that can read', SEVEN, [...REGISTRY, '--reader-schema', '2'], REGISTRY],
    [
      'use the codec auto',
      Buffer.from('{"qty":7}'),
      [...REGISTRY, '--codec', 'avro'],
      [...REGISTRY, '--codec', 'auto'],
    ],
    ['--schema-id-bytes 8', WIDE, REGISTRY, [...REGISTRY, '--schema-id-bytes', '8']],
    ['as the only --schema-ref', hex('0e'), [...REGISTRY, '--codec', 'avro'], [...REGISTRY, '--schema-ref', '1']],
    ['msgpack', hex('81 a3717479 07'), [], ['--codec', 'msgpack']],
  ])('%s', async (advice, payload, wrong, right) => {
    const file = log('advised', payload);
    const grep = (options: string[]) =>
      run('grep', 'qty > 5', file, ...options.map((word) => word.replace('URL', registry.url)));
    expect(await grep(wrong)).toEqual({ code: 2, out: '', error: expect.stringContaining(advice) });
    expect(await grep(right)).toEqual({ code: 0, out: '{"qty":7}\n', error: '' });
  });

  it('--schema-registry, for a field of a key that names its schema', async () => {
    const file = log('keyed', { key: SEVEN, value: JSON_SIX });
    const where = 'record.key.qty == 7';
    expect((await run('grep', where, file)).error).toMatch(/in the key.*give --schema-registry/s);
    const { error } = await run('preview', file, '--where', where);
    expect(error).toMatch(/unknown_schema.*--schema-registry/s);
    expect(error).not.toContain('winnow preview');
    expect(await withRegistry('grep', where, file)).toMatchObject({ code: 0, error: '' });
  });

  it('bigEndian(), for a number that only seems to name a schema', async () => {
    const file = log('numbered', { key: hex('0000019b76daa800'), value: JSON_SIX });
    const { error } = await withRegistry('grep', 'record.key.qty == 7', file, '--schema-ref', '1');
    expect(error).toContain('bigEndian(record.key)');
    expect(error).not.toContain('--schema-ref');
    expect((await withRegistry('grep', 'bigEndian(record.key) == 1767225600000', file)).code).toBe(0);
  });

  it('--codec text, for the lines of a plain log', async () => {
    writeUnder(folder, 'access.log', 'GET /cart 200\nGET /pay 503\n');
    const where = 'payload.endsWith("503")';
    const { error } = await run('grep', where, 'access.log');
    expect(error.split('\n')).toEqual([
      expect.stringContaining('give --codec text'),
      'winnow grep: access.log: left out 2 records: 2 malformed',
      '',
    ]);
    expect(await run('grep', where, 'access.log', '--codec', 'text', '--json')).toEqual({
      code: 0,
      out: '{"file":"access.log","line":2,"payload":"GET /pay 503"}\n',
      error: '',
    });
  });
});
