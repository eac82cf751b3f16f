/** The service and the command line on what producers write: Jackson's CBOR, and payloads with a registry's schemas. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import { winnow } from '../../support/command.js';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { MockRegistry } from '../../support/mock-registry.js';

const record = (name: string, field: string, type: string): string =>
  JSON.stringify({ type: 'record', name, fields: [{ name: field, type }] });
const ORDER = record('Order', 'a', 'shop.Item');
const logOf = (...payloads: string[]): Buffer =>
  Buffer.from(encodeIggySegment(payloads.map((hex, offset) => ({ offset, payload: Buffer.from(hex, 'hex') }))));
const IS_THREE = '{"input.a.n": {"$eq": 3}}';
const iii = (codec: string, ...ids: number[]) => ({
  dialect: 'iii',
  document: 'input',
  filter_text: IS_THREE,
  codec,
  schema_refs: ids,
});
const laser = (codec: string, ...ids: number[]) => ({
  filter: { v: 1, evaluator_version: 1, codec, schema_refs: ids, expr: { present: 'a.n' } },
});
/** `a.n` is 3 and 1 under schema 7, then 3 under schema 9. */
const ORDERS = logOf('000000000706', '000000000702', '000000000906');

const folder = mkdtempSync(join(tmpdir(), 'winnow-encoders-'));
const mock = new MockRegistry();
let service: TestService;

async function post(path: string, body: object): Promise<any> {
  return JSON.parse((await ask(service, { path, body: JSON.stringify(body) })).text);
}

function rangeOf(log: Buffer): object {
  const segments = [{ format: 'iggy', bytes: log.toString('base64') }];
  return { source: { stream: 's', topic: 't' }, partition_id: 0, segments };
}

/** Returns the offsets and the fault of each filter, or the refusal. */
async function scan(log: Buffer, entries: object[], more = {}): Promise<any> {
  const filters = entries.map((entry, at) => ({ id: `f${at}`, ...entry }));
  const body = JSON.stringify({ v: 1, ...rangeOf(log), filters, ...more });
  const { status, text } = await ask(service, { path: '/v1/scan', body });
  if (status !== 200) return JSON.parse(text);
  const frames = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  return filters.map(({ id }) => {
    const pages = frames.filter((frame) => frame.id === id && 'records' in frame);
    return { offsets: pages.flatMap(({ records }) => records).map(({ offset }) => offset), fault: pages.at(-1).fault };
  });
}

beforeAll(async () => {
  await mock.start();
  mock.add('shop.Item', record('shop.Item', 'n', 'int'));
  for (const id of [7, 20, 21]) mock.add(id, ORDER, ['shop.Item']);
  writeFileSync(join(folder, '1.avsc'), '"int"');
  const url = mock.url.replace('//', '//reader:p%2Fw@');
  service = await serviceWith({ WINNOW_SCHEMAS_REGISTRY_URL: url, WINNOW_SCHEMAS_FOLDER: folder });
});
afterAll(async () => {
  await stopServices();
  await mock.stop();
  rmSync(folder, { recursive: true });
});

describe("Jackson's CBOR", () => {
  it('is read by iii, while laser in the same scan names its stricter rule', async () => {
    const log = logOf('a16161a1616e03', 'a16161bf616e03ff', 'bf6161bf616e01ffff');
    const detail = expect.stringContaining('byte 4: an indefinite length, which the stricter rules of laser');
    expect(await scan(log, [laser('cbor'), iii('cbor')])).toMatchObject([
      { offsets: [0], fault: { reason: 'malformed', detail } },
      { offsets: [0, 1], fault: undefined },
    ]);
  });
});

describe('validate', () => {
  it('warns of the stricter rules where they matter', async () => {
    for (const entry of [laser('cbor'), laser('avro', 7)])
      expect(await post('/v1/filters/validate', entry)).toMatchObject({ warnings: [{ reason: 'stricter_rules' }] });
    for (const entry of [laser('json'), iii('cbor'), iii('avro', 7)])
      expect(await post('/v1/filters/validate', entry)).toMatchObject({ warnings: [] });
  });
});

describe('with a schema registry', () => {
  it('a scan stops at a later schema even under drop, and goes on once the filter lists it', async () => {
    const fault = { reason: 'unknown_schema', detail: expect.stringContaining('schema 9') };
    const dropping = { ...iii('avro', 7), fault_policy: 'drop' };
    expect(await scan(ORDERS, [dropping])).toMatchObject([{ offsets: [0], fault }]);
    expect(await scan(logOf('0000000007', '000000000706'), [dropping])).toEqual([{ offsets: [1] }]);
    mock.add(9, ORDER, ['shop.Item']);
    expect(await scan(ORDERS, [iii('avro', 7, 9)])).toEqual([{ offsets: [0, 2] }]);
    expect(mock.requests.at(-1)!.authorization).toBe(`Basic ${btoa('reader:p/w')}`);
  });

  it('a scan reads each message of a .proto file with imports', async () => {
    const head = 'syntax = "proto3"; package shop;';
    mock.add('shop/item.proto', `${head} import "google/protobuf/empty.proto"; message Item { int32 n = 1; }`);
    const text = `${head} import "shop/item.proto"; message A { Item a = 1; } message B { Item a = 2; }`;
    mock.add(8, text, ['shop/item.proto'], 'PROTOBUF');
    const log = logOf('0000000008000a020803', '00000000080012020803', '0000000008020212020803');
    expect(await scan(log, [iii('protobuf', 8)])).toEqual([{ offsets: [0, 2] }]);
  });

  it('the folder and the request come first', async () => {
    const schemas = [{ id: 2, source: { kind: 'avro', schema: '"int"' } }];
    expect(await scan(ORDERS, [iii('avro', 1, 2, 7)], { schemas })).toMatchObject([{ offsets: [0] }]);
    expect(mock.requests.filter(({ path }) => /ids\/[12]$/.test(path))).toEqual([]);
  });

  it('a scan is refused at its deadline while the registry is silent, but cached schemas work', async () => {
    const held = new Promise<ServerResponse>((resolve) => mock.mishaps.push(resolve));
    expect(await scan(ORDERS, [iii('avro', 20)], { deadline_ms: 50 })).toMatchObject({ code: 'unavailable' });
    expect(await scan(ORDERS, [iii('avro', 7)])).toMatchObject([{ offsets: [0] }]);
    (await held).end(JSON.stringify({ schema: '"int"' }));
    expect(await scan(ORDERS, [iii('avro', 7, 20)])).toMatchObject([{ offsets: [0] }]);
  });

  it('a scan is refused if a schema is missing or broken', async () => {
    mock.add(31, ORDER);
    expect((await scan(ORDERS, [iii('avro', 30)])).detail).toContain('no schema with the id 30');
    expect((await scan(ORDERS, [iii('avro', 31)])).detail).toMatch(/^Schema 31 of the schema registry.*shop.Item/);
  });

  it('a diff gets the schemas of both filters', async () => {
    const pair = { a: iii('avro', 7), b: iii('avro', 7, 21) };
    expect(await post('/v1/filters/diff', { ...rangeOf(ORDERS), ...pair })).toMatchObject({ stop: 'fault' });
  });

  it('grep fetches schemas too, and reports the record of a later one', async () => {
    const log = join(folder, 'orders.log');
    writeFileSync(log, ORDERS);
    const options = ['--json', '--codec', 'avro', '--schema-ref', '7', '--schema-registry', mock.url];
    expect(await winnow(['grep', 'a.n == 3', log, ...options])).toEqual({
      code: 2,
      out: expect.stringContaining('{"a":{"n":3}}'),
      error: expect.stringContaining('offset 2: the prefix names schema 9'),
    });
  });
});
