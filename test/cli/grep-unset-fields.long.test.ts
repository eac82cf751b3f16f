/** A filter sees the default of an unset Protobuf field, but `--select` and `--count-by` show what the record holds. */
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { winnow } from '../support/command.js';
import { bytesOf } from '../support/filter/mixed-topic.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const folder = newFolder();
afterAll(removeFolders);

writeUnder(
  folder,
  'schemas/1.M.proto',
  'syntax = "proto3"; message M { optional int32 discount = 1; M inner = 2; int32 n = 3; map<int32, int32> stock = 4; }',
);
const records = ['', '08 00 12 00', '08 09 22 04 08 07 10 02'].map((fields) => ({
  value: bytesOf(`00 00000001 00 ${fields}`),
}));
writeUnder(folder, `orders-0/${fileNameOf(0)}`, kafkaBatch({ records: [...records, ...records] }));

const grep = async (...words: string[]) =>
  (await winnow(['grep', ...words, join(folder, 'orders-0'), '--schemas', join(folder, 'schemas')])).out;

it('selects an unset field by its default, and shows it as missing', async () => {
  expect(await grep('discount < 5', '--select', 'discount,inner.n', '-m', '2')).toBe(
    '{"discount":null,"inner.n":null}\n{"discount":0,"inner.n":0}\n',
  );
});

it.each([
  ['discount', ['2,', '2,0', '2,9']],
  ['inner.n', ['2,0', '4,']],
  ['stock[7]', ['2,2', '4,']],
])('counts by %s', async (field, rows) => {
  const [, ...found] = (await grep('n == 0', '--count-by', field, '--csv')).trim().split(/\r?\n/);
  expect(found.sort()).toEqual(rows);
});
