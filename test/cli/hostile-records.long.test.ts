/** Records that would hang a command's own thread or fill its heap. */
import { afterAll, expect, it } from 'vitest';
import { winnow } from '../support/command.js';
import { join, long, recordType, sized } from '../support/random/random-typed.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const folder = newFolder();
afterAll(removeFolders);

const text = (value: string): Buffer => sized(Buffer.from(value));

/** Writes an Avro container file whose records have an `id`, counted from 1, and a list. */
function writeAvro(name: string, items: unknown, lists: readonly Buffer[]): void {
  const schema = JSON.stringify(recordType('Root', { id: 'int', list: { type: 'array', items } }));
  const sync = Buffer.alloc(16, 7);
  const block = join(...lists.map((list, at) => join(long(at + 1), list)));
  const head = join(Buffer.from('Obj'), 1, long(1), text('avro.schema'), text(schema), 0, sync);
  writeUnder(folder, name, join(head, long(lists.length), sized(block), sync));
}

const EMPTY = join(0);

// The second record has five bytes, and stands for 2 GB of JSON.
writeAvro('names.avro', recordType('Item', { ['n'.repeat(100_000)]: 'null' }), [EMPTY, join(long(20_000), 0), EMPTY]);

it('reports a match that is too large to show, and prints those around it', async () => {
  const { code, out, error } = await winnow(['grep', 'id > 0', 'names.avro'], '', folder);
  expect(out).toBe('{"id":1,"list":[]}\n{"id":3,"list":[]}\n');
  expect(error).toContain('line 2: the record matches, but is too large to show');
  expect(error).toContain('give -c');
  expect(code).toBe(2);
  expect(await winnow(['grep', '-c', 'id > 0', 'names.avro'], '', folder)).toEqual({ code: 0, out: '3\n', error: '' });
});

it('makes its hints from the records before one that is too large to show', async () => {
  const { code, error } = await winnow(['grep', 'idd == 1', 'names.avro'], '', folder);
  expect(error).toContain('none of the first 1 records has');
  expect(code).toBe(1);
});

it('says why a search is too much work, without doing that work', async () => {
  // Each byte stands for the symbol, so the list has 50 GB of text.
  const symbols = { type: 'enum', name: 'Symbol', symbols: ['s'.repeat(100_000)] };
  writeAvro('symbols.avro', symbols, [join(long(500_000), Buffer.alloc(500_000), 0)]);
  const { code, error } = await winnow(['grep', '-F', 'absent', 'symbols.avro'], '', folder);
  expect(error).toContain('line 1: the expression needs too much work for this record');
  expect(code).toBe(2);
});

it('names a record that would keep patterns busy, and ends with exit code 2', async () => {
  // Four patterns, each of which keeps a thousand states alive on every letter.
  const letters = Array.from({ length: 65_000 }, (_, at) => 'ab'[(Math.imul(at * at, 2_654_435_761) >>> 17) & 1]);
  writeUnder(folder, 'letters.jsonl', `{"s":"${letters.join('')}"}\n`);
  const patterns = [...'cdef'].map((last) => `s.matches("[ab]*a[ab]{1000}[ab]{1000}[ab]{1000}${last}")`);
  const { code, error } = await winnow(['grep', patterns.join(' || '), 'letters.jsonl'], '', folder);
  expect(error).toContain('line 1: the expression needs too much work for this record');
  expect(code).toBe(2);
});
