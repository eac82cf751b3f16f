/** The commands and a search find what is packed, print it unpacked, and tell of what stays packed. */
import { join } from 'node:path';
import { deflateRawSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { winnow } from '../support/command.js';
import { COMPRESSORS, XZ } from '../support/compressors.js';
import { bytesOf } from '../support/filter/mixed-topic.js';
import { ask, framesOfText, serviceWith, stopServices } from '../support/http-service.js';
import { kafkaBatch, type KafkaRecordInput } from '../support/kafka/kafka-writer.js';
import { MockRegistry } from '../support/mock-registry.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const folder = newFolder();
const registry = new MockRegistry();

function topic(name: string, records: readonly KafkaRecordInput[]): string {
  writeUnder(folder, `${name}-0/${fileNameOf(0)}`, kafkaBatch({ records }));
  return join(folder, `${name}-0`);
}

/** Enough to turn the prefilter on. */
const dull = (value: Buffer | string): KafkaRecordInput[] => Array.from({ length: 500 }, () => ({ value }));
const gzip = (text: string): Buffer => COMPRESSORS.gzip(Buffer.from(text));
const event = (type: string, way: string): Buffer => bytesOf(`00 00000001 00 0a0d 0a07 \`/${type}\` 1202 08${way}`);

const ORDERS = topic('orders', [
  ...dull('{"id":"x"}'),
  { value: gzip('{"id":"cust-42"}'), key: bytesOf('`u-2` 0000019b76db9260 0000019b76daa800') },
  { value: XZ },
]);
const EVENTS = topic('events', [
  ...dull(event('SignIn', '00')),
  { value: event('SignIn', '01') },
  { value: event('Logout', '01') },
]);
const WINDOW = { start: '2026-01-01T00:00:00.000Z', end: '2026-01-01T00:01:00.000Z' };
const SHOWN = { offset: 500, key_value: 'u-2', key_window: WINDOW, payload: { id: 'cust-42' } };

beforeAll(async () => {
  const schema = `syntax = "proto3"; import "google/protobuf/any.proto"; enum Way { WEB = 0; PHONE = 1; }
    message Envelope { google.protobuf.Any event = 1; } message SignIn { Way way = 1; }`;
  (await registry.start()).add(1, schema, [], 'PROTOBUF');
  registry.add(2, 'syntax = "proto3"; message Capture { bytes z = 1; }', [], 'PROTOBUF');
});
afterAll(() => Promise.all([registry.stop(), stopServices()]).then(removeFolders));

describe('winnow grep', () => {
  it('finds a text in a compressed payload, and names one that stays packed', async () => {
    const { code, out, error } = await winnow(['grep', '--json', '-F', 'cust-42', ORDERS]);
    expect(JSON.parse(out)).toMatchObject(SHOWN);
    expect([code, error]).toEqual([2, expect.stringMatching(/offset 501: .* with xz.*left out 1 record: 1 packed/s)]);
  });

  it('never says "no match" over a packed payload, even with --fast', async () => {
    const { code, error } = await winnow(['grep', '--fast', 'id == "absent"', ORDERS]);
    expect([code, error]).toEqual([2, expect.stringMatching(/offset 501: .* with xz/)]);
  });

  it('finds a misspelt field in compressed payloads', async () => {
    const { error } = await winnow(['grep', 'custmer == 1', topic('only', [{ value: gzip('{"customer":1}') }])]);
    expect(error).toContain('`customer');
  });

  it.each(['json(z).s == "secret"', 'string(z).contains("secret")', 'z.contains("secret")'])(
    'names the compression of a field for %s, and offers a search that finds the record',
    async (typed) => {
      const packed = gzip('{"s":"secret"}');
      const value = Buffer.concat([bytesOf('00 00000002 00 0a'), Buffer.of(packed.length), packed]);
      const rest = ['-c', '--schema-registry', registry.url, topic('captures', [{ value }])];
      const { error } = await winnow(['grep', typed, ...rest]);
      const [, offer = ''] = /compressed with gzip.*write `(.*)`/.exec(error) ?? [];
      expect([offer, (await winnow(['grep', offer, ...rest])).out]).toEqual(['search("secret")', '1\n']);
    },
  );

  it('finds an enum in an Any, and names a type that is unknown', async () => {
    const options = ['--schema-registry', registry.url, '--select', 'event.way,event.type_url'];
    const { code, out, error } = await winnow(['grep', ...options, '-F', 'PHONE', EVENTS]);
    expect(JSON.parse(out)).toEqual({ 'event.way': 'PHONE', 'event.type_url': '/SignIn' });
    expect([code, error]).toEqual([2, expect.stringContaining('offset 501: a google.protobuf.Any holds Logout')]);
  });

  it('advises a reference for an import that is not at hand, which then finds the record', async () => {
    const schema = `syntax = "proto3"; import "google/protobuf/any.proto"; import "logout.proto";
      message Envelope { google.protobuf.Any event = 1; }`;
    const own = await new MockRegistry().start();
    onTestFinished(() => own.stop());
    const logouts = topic('logouts', [{ value: event('Logout', '01') }]);
    const grep = () => winnow(['grep', '-c', '--schema-registry', own.url, 'event.way == 1', logouts]);
    own.add(1, schema, [], 'PROTOBUF');
    expect((await grep()).error).toMatch(/none of the schema's files at hand.*as a reference.*--include_imports/s);
    own.add('logout.proto', 'syntax = "proto3"; message Logout { int32 way = 1; }', [], 'PROTOBUF');
    own.add(1, schema, ['logout.proto'], 'PROTOBUF');
    expect(await grep()).toMatchObject({ code: 0, out: '1\n' });
  });

  it('says that a path counts as missing in an Any of an unknown type', async () => {
    const { error } = await winnow([
      'grep',
      '--schema-registry',
      registry.url,
      '--count-by',
      'event.way',
      'true',
      EVENTS,
    ]);
    expect(error).toContain(
      '`event.way` counts as missing in 1 of the records, where it lies in a google.protobuf.Any',
    );
  });

  it('offers a path to the type of an Any that works', async () => {
    const select = (path: string) =>
      winnow(['grep', '--schema-registry', registry.url, '--select', path, '-m1', 'true', EVENTS]);
    const [, offer] = /Did you mean (.*)\?/.exec((await select('event.@type')).error)!;
    expect((await select(offer!)).out).toContain('/SignIn');
  });

  it('reports a payload that is compressed without a mark, however many records come before it', async () => {
    const value = deflateRawSync(`{"id":"cust-42","note":"${'again '.repeat(30)}"}`);
    const bare = topic('bare', [...dull('{}'), ...dull('{}'), ...dull('up'), { value }]);
    const reported = { code: 2, error: expect.stringMatching(/offset 1500.*--codec text/s) };
    expect(await winnow(['grep', '-F', 'cust-42', bare])).toMatchObject(reported);
    expect(await winnow(['grep', '-F', 'cust-42', bare, '--codec', 'text'])).toMatchObject({ code: 1 });
  });
});

it('winnow fields offers a windowed key as its text', async () => {
  expect((await winnow(['fields', ORDERS])).out).toMatch(/record\.key +string .*"u-2"/);
});

it('a search over HTTP gives the unpacked record, and reports the packed one', async () => {
  const service = await serviceWith({ WINNOW_STORES_DATA: folder });
  const filter = { dialect: 'cel', filter_text: 'record.key == "u-2" || search("absent")', validate: 'candidates' };
  const body = JSON.stringify({ source: { stream: 'data', topic: 'orders' }, store: 'data', ...filter });
  const frames = framesOfText((await ask(service, { path: '/v1/search', body })).text);
  expect(frames.filter(({ frame }) => frame === 'record')).toMatchObject([SHOWN]);
  expect(frames.filter(({ frame }) => frame === 'problem')).toMatchObject([{ offset: 501, reason: 'packed' }]);
});
