/** `winnow grep` finds a record by its place or its size, and its advice on the way there works when it is followed. */
import { afterAll, expect, it } from 'vitest';
import { winnow } from '../support/command.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const folder = newFolder();
afterAll(removeFolders);

function writeTopic(name: string, values: (string | null)[]): void {
  const records = values.map((value) => ({ key: 'k', value, timestamp: 1_700_000_000_000 }));
  writeUnder(folder, `${name}-0/${'0'.repeat(20)}.log`, kafkaBatch({ records }));
}

writeTopic(
  'orders',
  Array.from({ length: 44 }, (_, id) => JSON.stringify(id === 42 ? { id, note: 'x'.repeat(200) } : { id })),
);
writeTopic('sizes', ['{"a":"é"}', null, '{"a":', 'x'.repeat(2_000_000)]);
writeTopic('rows', ['{"id":1}\n{"id":2}\n', '{"id":1}\r\n{"id":7}\r\n']);
writeTopic('encoded', [btoa('{"id":1}'), btoa('{"id":7}')]);
writeUnder(folder, 'lines.ndjson', '{"a":1}\r\n{"a":10}\r\n');

const grep = (...words: string[]) => winnow(['grep', ...words], '', folder);

async function offsetsOf(...words: string[]): Promise<number[]> {
  const { out } = await grep(...words, '--select', 'record.offset');
  return out.match(/\d+/g)?.map(Number) ?? [];
}

it.each([
  ['--offset', [42]],
  ['--from', [42, 43]],
])('offers an expression for %s', async (flag, offsets) => {
  const { error } = await grep('true', 'orders-0', flag, '42');
  expect(await offsetsOf(/grep '(.*)' INPUT/.exec(error)![1]!, 'orders-0')).toEqual(offsets);
});

it.each([
  ['offset', ' == 42'],
  ['size(payload)', ' > 100'],
])('offers a part of the record for %s', async (name, test) => {
  const { error } = await grep(name + test, 'orders-0');
  expect(await offsetsOf(/`(record\.\w+)`/.exec(error)![1]! + test, 'orders-0')).toEqual([42]);
});

it('offers a way to search values with several lines of JSON', async () => {
  const { error } = await grep('id == 7', 'rows-0');
  const [, codec, expression] = /--codec (\w+)\), as in (.*== 7\))/.exec(error)!;
  expect(await offsetsOf(expression!, 'rows-0', '--codec', codec!)).toEqual([1]);
});

it('offers a way to search JSON in base64', async () => {
  const { error } = await grep('id == 7', 'encoded-0');
  const [, codec, expression] = /without base64.* use the codec (\w+), as in (.*== 7)/.exec(error)!;
  expect(await offsetsOf(expression!, 'encoded-0', '--codec', codec!)).toEqual([1]);
});

it('makes its hints from the records that it has examined', async () => {
  expect((await grep('record.offset == 42 && notes == "a"', 'orders-0')).error).toContain('`note`');
  expect(await grep('record.offset == 44', 'orders-0')).toMatchObject({
    code: 1,
    error: expect.stringContaining('no record with such a partition and offset'),
  });
});

it('knows the size of a payload that is missing, broken or too large to decode', async () => {
  const { out } = await grep('record.size <= 10', 'sizes-0', '--select', 'record.size', '--csv');
  expect(out.match(/\d+/g)).toEqual(['10', '0', '5']);
  expect(await offsetsOf('record.size == 2000000', 'sizes-0')).toEqual([3]);
});

it("leaves a line's end out of its size", async () => {
  const { out } = await grep('record.size == 8', 'lines.ndjson', '--select', 'a,record.size', '--csv');
  expect(out.match(/\d+/g)).toEqual(['10', '8']);
});
