/** Commands print only committed, undamaged records of a single file or a copied folder (docs/contract/logs.md). */
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { winnow } from '../support/command.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { ModelLog } from '../support/kafka/model-log.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const folder = newFolder();
const FILE = '00000000000000000000.log';
afterAll(removeFolders);

const grep = (path, ...flags) => winnow(['grep', 'total > 5', join(folder, path), ...flags]);
const batchOf = (baseOffset, total) => kafkaBatch({ baseOffset, records: [{ value: `{"total":${total}}` }] });

it.each([
  ['a single file', `damaged-0/${FILE}`],
  ["a copy of a partition's folder", 'damaged-0'],
])('a flipped bit in the last batch of %s is reported, and not printed', async (_, path) => {
  const bytes = Buffer.concat([batchOf(0, 20), batchOf(1, 10)]);
  bytes.write('9', bytes.lastIndexOf('10}'));
  writeUnder(folder, `damaged-0/${FILE}`, bytes);
  const damaged = { code: 2, error: expect.stringContaining('checksum') };
  expect(await grep(path)).toMatchObject({ ...damaged, out: '{"total":20}\n' });
  expect(await grep(path, '-c')).toMatchObject({ ...damaged, out: '1\n' });
  expect(await grep(`damaged-0/${FILE}`, '--no-verify')).toMatchObject({
    code: 0,
    out: '{"total":20}\n{"total":90}\n',
  });
});

it('a single file gives its committed records, and fails at a transaction that it does not end', async () => {
  const log = new ModelLog(0, () => {});
  const write = () => writeUnder(folder, 'one.log', Buffer.concat(log.now.batches.map(({ bytes }) => bytes)));
  log.append(['{"total":10}'], { producer: 1 });
  log.append(['{"total":20}'], { producer: 2 });
  log.endTransaction(1, 'abort');
  log.endTransaction(2, 'commit');
  write();
  expect(await grep('one.log')).toEqual({ code: 0, out: '{"total":20}\n', error: '' });
  log.append(['{"total":30}'], { producer: 1 });
  write();
  const open = { code: 2, error: expect.stringContaining('offset 4') };
  expect(await grep('one.log')).toMatchObject({ ...open, out: '{"total":20}\n' });
  expect(await grep('one.log', '-c')).toMatchObject({ ...open, out: '1\n' });
  const preview = await winnow(['preview', '--where', 'total > 25', join(folder, 'one.log')]);
  expect(preview).toMatchObject({ code: 2, error: expect.stringContaining('transaction') });
});
