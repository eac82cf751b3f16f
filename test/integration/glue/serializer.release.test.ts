/**
 * AWS's own serializer writes Avro, JSON and Protobuf to a real broker, plain and with zlib, with `moto` as Glue. The
 * commands read those records, and AWS's deserializer reads them from views that hide fields.
 */
import type { ChildProcess } from 'node:child_process';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { type Ended, winnow } from '../../support/command.js';
import { freePorts } from '../../support/free-ports.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { HASH_SECRET, hashOfText } from '../../support/rewrite/obvious-rewriter.js';
import { eventually, Scene } from '../proxy/scene.js';
import { runGlueClient, spawnMoto } from './programs.js';

const TIMEOUT_MS = 300_000;
const REGISTRY = 'glue://eu-west-1';

/** Every value that the views hide or hash has this word. */
const MARKER = 'MARKER';
const EMAIL = `${MARKER}@example.org`;
const USER = `${MARKER}-7`;

const STRING = { type: 'string' };

/** By name, `Key` is the first message, and `Order` comes before the entry of its map and before `audit`. */
const PROTO = `syntax = "proto3"; package shop;
  message audit { string note = 1; }
  message Order { string status = 1; string email = 2; string user = 3; map<string, string> tags = 4; }
  message Key { string user = 1; string shop = 2; }`;

function avroSchema(name: string, types: Record<string, unknown>): string {
  const fields = Object.entries(types).map(([field, type]) => ({ name: field, type }));
  return JSON.stringify({ type: 'record', name, namespace: 'shop', fields });
}

function jsonSchema(properties: object, required: string[]): string {
  return JSON.stringify({ $schema: 'http://json-schema.org/draft-07/schema#', type: 'object', properties, required });
}

/** `hiddenEmail` is what the deserializer shows in place of the address. */
const FORMATS = [
  {
    format: 'AVRO',
    ofKeys: avroSchema('Key', { user: 'string', shop: 'string' }),
    ofValues: avroSchema('Order', {
      status: 'string',
      email: 'string',
      user: 'string',
      tags: { type: 'map', values: 'string' },
    }),
    hiddenEmail: { email: '' },
  },
  {
    format: 'JSON',
    ofKeys: jsonSchema({ user: STRING, shop: STRING }, ['user']),
    ofValues: jsonSchema(
      { status: STRING, email: { ...STRING, format: 'email' }, user: STRING, tags: { type: 'object' } },
      ['email'],
    ),
    hiddenEmail: { email: 'hidden@hidden.invalid' },
  },
  { format: 'PROTOBUF', ofKeys: PROTO, ofValues: PROTO, hiddenEmail: {} },
].map((one) => ({ ...one, topic: `glue-${one.format.toLowerCase()}` }));

/** Those of each topic, by offset. */
const RECORDS = ['NONE', 'ZLIB'].flatMap((compression) => ['PAID', 'OPEN'].map((status) => ({ compression, status })));
const PAID_OFFSETS = [0, 2];
const KEY = { user: USER, shop: 'north' };
const orderOf = (status: string): object => ({ status, email: EMAIL, user: USER, tags: { card: MARKER, via: 'web' } });

interface Read {
  readonly topic: string;
  readonly offset: number;
  readonly key: { readonly hex: string; readonly json: unknown };
  readonly value: Read['key'];
}

let moto: ChildProcess;
let glueUrl: string;
let scene: Scene;

beforeAll(async () => {
  const [port] = await freePorts(1);
  moto = spawnMoto(port!);
  glueUrl = `http://127.0.0.1:${port}`;
  vi.stubEnv('AWS_ENDPOINT_URL_GLUE', glueUrl);
  scene = await Scene.on(sharedBroker());
  for (const { topic } of FORMATS) await scene.official.createTopic(topic);
  await eventually(() => fetch(`${glueUrl}/moto-api/`));
  const records = FORMATS.flatMap(({ topic, format, ofKeys, ofValues }) =>
    RECORDS.map(({ compression, status }) => ({
      topic,
      format,
      compression,
      key: { schema: ofKeys, type: 'Key', json: JSON.stringify(KEY) },
      value: { schema: ofValues, type: 'Order', json: JSON.stringify(orderOf(status)) },
    })),
  );
  await runGlueClient(['write', scene.broker.address, glueUrl], JSON.stringify(records));
  await scene.listen({
    AWS_ENDPOINT_URL_GLUE: glueUrl,
    WINNOW_SCHEMAS_REGISTRY_URL: REGISTRY,
    WINNOW_VIEWS_HASH_SECRET: HASH_SECRET,
  });
}, TIMEOUT_MS);

afterAll(async () => {
  vi.unstubAllEnvs();
  moto.kill();
  await scene.stop();
});

async function printed(command: Promise<Ended>): Promise<string> {
  const { code, out, error } = await command;
  expect(code, error).toBe(0);
  return out;
}

function runOn(topic: string, ...words: string[]): Promise<string> {
  return printed(winnow([...words, `kafka://${scene.broker.address}/${topic}`, '--schema-registry', REGISTRY]));
}

async function grep(topic: string, ...words: string[]): Promise<unknown[]> {
  const lines = (await runOn(topic, 'grep', '--json', ...words)).trim().split('\n');
  return lines.map((line) => JSON.parse(line));
}

async function readWithAws(address: string, topics: readonly string[], count: number): Promise<Read[]> {
  const read: Read[] = JSON.parse(await runGlueClient(['read', address, glueUrl, String(count), ...topics]));
  return read.toSorted((a, b) => topics.indexOf(a.topic) - topics.indexOf(b.topic));
}

it.for(FORMATS)('grep tests the fields of payloads and keys in $format', async ({ topic }) => {
  expect(await grep(topic, 'status == "PAID" && tags.via == "web" && record.key.shop == "north"')).toMatchObject(
    PAID_OFFSETS.map((offset) => ({ offset, payload: orderOf('PAID'), key_value: KEY })),
  );
});

it.for(FORMATS)('the serializer has packed the later records in $format', async ({ topic }) => {
  expect(await grep(topic, 'hex(record.key).startsWith("0305")')).toMatchObject([{ offset: 2 }, { offset: 3 }]);
});

it.for(FORMATS)('grep hides fields in $format', async ({ topic }) => {
  const found = await grep(topic, 'true', '--keep', 'status,record.key.shop');
  expect(found).toMatchObject(RECORDS.map(({ status }) => ({ payload: { status }, key_value: { shop: 'north' } })));
  expect(JSON.stringify(found)).not.toContain(MARKER);
});

it.for(FORMATS)('fields counts the values of plain and packed records in $format', async ({ topic }) => {
  const { fields } = JSON.parse(await runOn(topic, 'fields', '--json'));
  expect(fields).toContainEqual(expect.objectContaining({ path: 'email', records: RECORDS.length }));
});

it("AWS's deserializer reads views that hide fields, and gets no hidden byte", { timeout: TIMEOUT_MS }, async () => {
  const views = FORMATS.map(({ topic }) => `${topic}-paid`);
  const lists = ['--hide', 'email,tags.card', '--hash', 'user,record.key.user'];
  for (const [at, { topic }] of FORMATS.entries()) {
    const words = ['view', 'create', views[at]!, '--topic', topic, '--where', 'status == "PAID"', ...lists];
    await printed(winnow([...words, '--address', scene.httpAddress]));
  }
  const read = await readWithAws(scene.address, views, views.length * PAID_OFFSETS.length);

  const user = hashOfText(USER);
  expect(read.map(({ topic, offset, key, value }) => [topic, offset, key.json, value.json])).toEqual(
    FORMATS.flatMap(({ hiddenEmail }, at) =>
      PAID_OFFSETS.map((offset) => [
        views[at],
        offset,
        { ...KEY, user },
        { status: 'PAID', ...hiddenEmail, user, tags: { via: 'web' } },
      ]),
    ),
  );
  for (const { hex } of read.flatMap(({ key, value }) => [key, value])) {
    // The frame is plain, so there is nothing left to unpack.
    expect(hex).toMatch(/^0300/);
    expect(Buffer.from(hex, 'hex').includes(MARKER)).toBe(false);
  }
  expect(new Set(read.map(({ key }) => key.hex)).size).toBe(FORMATS.length);
});
