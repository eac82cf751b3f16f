/** `--count-by` in the workers. With `-m` the command reads each match itself, and must print the same. */
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { type Ended, winnow } from '../support/command.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { MockRegistry } from '../support/mock-registry.js';
import { join, recordType, sized } from '../support/random/random-typed.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const VALUES = ['"a"', String.raw`"\u0061"`, '1', '1.0', '[1, 2]', 'null', '{"type_url":"x"}'];
const jsonOf = (n: number): string =>
  n % 1500 === 99 ? 'no JSON' : `{"n":${n},"state":${VALUES[n % VALUES.length]},"note":"${'x'.repeat(900)}"}`;
const avroOf = (id: number, state: string): Buffer => join(0, 0, 0, 0, id, sized(Buffer.from(state)));
const JSON_RECORDS = Array.from({ length: 6000 }, (_, n) => jsonOf(n));
const lines = `${JSON_RECORDS.join('\r\n')}\n`;

const folder = newFolder();
const registry = new MockRegistry();
writeUnder(folder, 'lines', lines);
writeUnder(
  folder,
  `json-0/${fileNameOf(0)}`,
  kafkaBatch({
    records: JSON_RECORDS.slice(0, 500).map((value, n) => ({ key: `k${n % 2}`, value, headers: [['a.b', 'c']] })),
  }),
);
writeUnder(
  folder,
  `avro-0/${fileNameOf(0)}`,
  kafkaBatch({
    records: ['{"state":"a"}', avroOf(1, 'a'), avroOf(9, 'b'), avroOf(1, 'c')].map((value) => ({
      key: avroOf(2, 'k'),
      value,
    })),
  }),
);
writeUnder(folder, `timeless-0/${fileNameOf(0)}`, kafkaBatch({ records: [{ value: '{}', timestamp: -1 }] }));
beforeAll(async () => {
  await registry.start();
  for (const id of [1, 2]) registry.add(id, JSON.stringify(recordType('Order', { state: 'string' })));
});
afterAll(async () => {
  await registry.stop();
  removeFolders();
});

/** Returns all that the command has printed. */
async function countBothWays(words: string): Promise<string> {
  const grep = (...more: string[]): Promise<Ended> =>
    winnow(
      ['grep', ...words.split(' '), '--schema-registry', registry.url, ...more],
      words.includes(' - ') ? lines : '',
      folder,
    );
  const [counted, read] = await Promise.all([grep(), grep('-m', '1000000')]);
  expect(counted).toEqual(read);
  return counted.out + counted.error;
}

it.each([
  ['true lines - --count-by state', '\t1.0\n'],
  ['-v n<3000 lines - --count-by state,state.x --csv', 'no selected record has `state.x`'],
  ['-F o lines --count-by state', '4\t(missing)\n'],
  ['true lines json-0 --hide state --count-by state', 'no selected record has `state`'],
  ['true json-0 --newest --count-by stat', 'did you mean `state`?'],
  ['true json-0 --count-by record.key,record.partition,headers.a.b', 'did you mean `headers["a.b"]`?'],
  ['true json-0 --count-by state[],record.topic', '71\t2\tjson\n'],
  ['true timeless-0 json-0 --every 1s', '500\t1970-01-01T00:00:01Z\n1\t(missing)\nwinnow grep: records without a time'],
  ['true avro-0 --count-by state', '2\ta\n1\tc\n'],
  ['true avro-0 --count-by record.key.state,record.schema', '2\tk\tOrder\n'],
])('prints the same for %s', async (words, part) => {
  expect(await countBothWays(words)).toContain(part);
});

it('counts what needs no schema while the registry is down', async () => {
  registry.isDown = true;
  onTestFinished(() => void (registry.isDown = false));
  expect(await countBothWays('true avro-0 --count-by state')).toMatch(/^1\ta\n.*Records that need it/s);
});

it.each([
  [[], '1\t\n1\t(missing)\n1\t200\n1\t200.0\n1\tnull\n'],
  [['--csv'], 'count,a\r\n1,\r\n1,\r\n1,200\r\n1,200.0\r\n1,\r\n'],
])('keeps empty, null, missing and each spelling of a number apart with %j', async (more, out) => {
  const input = '{"a":200}\n{"a":200.0}\n{"a":""}\n{"a":null}\n{}\n';
  expect(await winnow(['grep', 'true', '--count-by', 'a', ...more], input)).toMatchObject({ code: 0, out });
});

it.each([
  ['items.sku', 'did you mean `items[].sku`?'],
  ['items[*].sku', 'Did you mean items[].sku?'],
  ['log.level', 'did you mean `json(log).level`?'],
  ['a[],b[]', 'the counts are approximate: `a[]` was counted only in part in 1 of the records'],
])('says what is wrong with counting by %s', async (paths, message) => {
  const many = Array.from({ length: 101 }, () => 0);
  const line = JSON.stringify({ items: [{ sku: 'x' }], log: '{"level":"E"}', a: many, b: many });
  expect((await winnow(['grep', 'true', '--count-by', paths], `${line}\n`)).error).toContain(message);
});
