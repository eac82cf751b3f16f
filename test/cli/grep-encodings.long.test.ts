/** `winnow grep` finds an id in each encoding that it knows, or offers a command that does. */
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { type Ended, winnow } from '../support/command.js';
import { kafkaBatch, type KafkaRecordInput, snappyInBlocks } from '../support/kafka/kafka-writer.js';
import { MockRegistry } from '../support/mock-registry.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const folder = newFolder();
const registry = new MockRegistry();
let inputs = 0;

beforeAll(async () => (await registry.start()).add(7, '"string"'));
afterAll(() => (removeFolders(), registry.stop()));

const text = (n: number) => `ORD-${1040 + n}`;
const digits = (n: number) => String(770_001_040 + n);
const uuid = (n: number) => `f81d4fae-7dec-41d0-a765-00a0c91e6bf${n}`;
const base64 = (bytes: string | Buffer) => Buffer.from(bytes).toString('base64');
const avro = (id: string) => Buffer.from([0, 0, 0, 0, 7, 2 * id.length, ...Buffer.from(id)]);
const integer = (bytes: number) => (id: string) =>
  Buffer.from(
    Number(id)
      .toString(16)
      .padStart(2 * bytes, '0'),
    'hex',
  );

type Encoding = [name: string, idOf: (n: number) => string, encode: (id: string) => string | Buffer];

const ENCODINGS: Encoding[] = [
  ['text', text, String],
  ['JSON quotes', text, JSON.stringify],
  ['a JSON object', text, (id) => JSON.stringify({ id })],
  ['a JSON number', digits, (id) => `{"id":${id}}`],
  ['Avro', text, avro],
  ['a long', digits, integer(8)],
  ['an int', digits, integer(4)],
  ['the bytes of a UUID', uuid, (id) => Buffer.from(id.replaceAll('-', ''), 'hex')],
  ['base64', text, base64],
  ['base64 of JSON', text, (id) => base64(JSON.stringify({ id }))],
  ['base64 of Avro', text, (id) => base64(avro(id))],
  ['base64 in a field', text, (id) => JSON.stringify({ value: base64(JSON.stringify({ id })) })],
];

const PLACES: Record<string, (hidden: string | Buffer) => KafkaRecordInput> = {
  key: (key) => ({ key, value: '{"total":5}' }),
  header: (order) => ({ headers: [['order', order]], value: '{"total":5}' }),
  payload: (value) => ({ value }),
};

function partitionOf(records: KafkaRecordInput[]): string {
  const name = `topic${(inputs += 1)}-0`;
  writeUnder(folder, `${name}/${fileNameOf(0)}`, kafkaBatch({ records }));
  return name;
}

const grep = (...words: string[]) => winnow(['grep', '-n', '--schema-registry', registry.url, ...words], '', folder);

/** Returns the result, or else that of the hint's command. */
async function followed(words: string[], input: string): Promise<Ended> {
  const first = await grep(...words, input);
  if (first.code === 0) return first;
  const [, fix, flags = ''] = /(?:search for|write) `([^`]+)`(?: with (--codec text))?/.exec(first.error) ?? [];
  expect(fix, first.error).toBeDefined();
  return grep(fix!, input, ...flags.split(' ').filter(Boolean));
}

describe.concurrent.each(ENCODINGS)('an id in %s', (_, idOf, encode) => {
  const inputOf = (place: string) => partitionOf([0, 1, 2, 3].map((n) => PLACES[place]!(encode(idOf(n)))));

  it.each(Object.keys(PLACES))('is found in the %s', async (place) => {
    const { code, out, error } = await followed(['-F', idOf(2)], inputOf(place));
    expect({ code, offsets: out.match(/^\d+(?=:)/gm) }, error).toEqual({ code: 0, offsets: ['2'] });
  });
});

it.concurrent.each(ENCODINGS.slice(0, 8))('a test of record.key finds %s', async (_, idOf, encode) => {
  const input = partitionOf([0, 1, 2, 3].map((n) => PLACES['key']!(encode(idOf(n)))));
  const { code, out, error } = await followed([`record.key == "${idOf(2)}"`], input);
  expect({ code, offsets: out.match(/^\d+(?=:)/gm) }, error).toEqual({ code: 0, offsets: ['2'] });
});

it.concurrent.each<[string, (id: string, n: number) => string]>([
  ['a line of base64', (id) => base64(JSON.stringify({ id }))],
  ['CSV', (id, n) => `${base64('k')},${base64(JSON.stringify({ id }))},${n},1798950090545`],
  ['JSON lines', (id, offset) => JSON.stringify({ offset, key: base64('k'), value: base64(JSON.stringify({ id })) })],
])("an id is found in a sink's archive with %s", async (_, lineOf) => {
  const name = `archive${(inputs += 1)}.gz`;
  writeUnder(folder, name, gzipSync([0, 1, 2, 3].map((n) => lineOf(text(n), n)).join('\n')));
  const { code, out, error } = await followed(['-F', text(2)], name);
  expect({ code, lines: out.match(/^\d+(?=:)/gm) }, error).toEqual({ code: 0, lines: ['3'] });
});

it.concurrent.each<[string, string[], (n: number) => object]>([
  [
    'the second of two fields',
    ['-F', text(1400)],
    (n) => ({ ctx: base64(`{"t":"${n}z"}`), value: base64(`{"id":"${text(n)}"}`) }),
  ],
  [
    'a key beside a value',
    ['-F', text(1400)],
    (n) => ({ key: base64(text(n)), value: base64('{"total":5,"paid":true}') }),
  ],
  ['other letter case', ['-iF', 'müller (7)'], (n) => ({ value: base64(`{"name":"MÜLLER (${n})"}`) })],
  ['other letter case in Avro', ['-iF', text(7).toLowerCase()], (n) => ({ value: base64(avro(text(n))) })],
  [
    'Protobuf without a frame',
    ['-F', text(7)],
    (n) => ({ value: base64(Buffer.from(`\x08\xc8\x01\x12\x08${text(n)}`, 'latin1')) }),
  ],
])('an id is found in base64 in %s', async (_name, words, lineOf) => {
  const name = `lines${(inputs += 1)}`;
  writeUnder(folder, name, Buffer.from(Array.from({ length: 1500 }, (_, n) => JSON.stringify(lineOf(n))).join('\n')));
  expect((await followed(words, name)).out.split('\n')).toHaveLength(2);
});

it("offers the key's field that looks like the id, also if the sample lacks that", async () => {
  const records = Array.from({ length: 1500 }, (_, n) => ({
    key: JSON.stringify({ org: 'acme', id: text(n) }),
    value: '{}',
  }));
  expect((await followed([`record.key == "${text(1400)}"`], partitionOf(records))).out).toBe('1400:{}\n');
});

it('sends a test of a field on lines of base64 to -F, and offers no format for a file in Snappy', async () => {
  writeUnder(folder, 'lines', Buffer.from(`${base64('{"id":"A"}')}\n`.repeat(2)));
  writeUnder(folder, 'snappy', snappyInBlocks(Buffer.from('{"id":"A"}\n')));
  expect((await grep('id == "A"', 'lines')).error).toMatch(/have base64.*-F/);
  expect(await grep('-F', 'A', 'snappy')).toMatchObject({
    code: 2,
    error: expect.stringMatching(/Snappy.*first\.\n$/),
  });
});

it.concurrent.each([['-F', 'ORD-9'], ['-F', '770009999'], ['record.key == "ORD-9"']])(
  'an ordinary miss gets no hint, also beside ids that look like base64: %s %s',
  async (...words) => {
    const records = Array.from({ length: 1200 }, (_, n) => ({
      key: text(n),
      headers: [['trace', n.toString(16).padStart(16, 'a')] as const],
      value: JSON.stringify({
        id: uuid(n % 10),
        sha: `deadbeef${1000 + n}`,
        name: 'Margaret',
        cursor: base64(`{"page":${n}}`),
      }),
    }));
    expect(await grep(...words, partitionOf(records))).toEqual({ code: 1, out: '', error: '' });
  },
);
