/** What `winnow grep` prints, and its exit codes. */
import { afterAll, expect, it } from 'vitest';
import { removeFolders } from '../support/scan/column-store.js';
import { winnow } from '../support/command.js';
import { grepFolder, IDLE, SAFE } from '../support/grep-files.js';

const folder = grepFolder();
afterAll(removeFolders);

const WHERE = 'mode == "safe"';
const grep = (...words: string[]) => winnow(['grep', ...words], '', folder);

it('prints matches as they were, and reports and skips a bad line', async () => {
  expect(await grep(WHERE, 'mixed')).toEqual({
    code: 2,
    out: `${SAFE}\r\n${SAFE}\n`,
    error: 'winnow grep: mixed: line 3, byte 16: expected , or }\nwinnow grep: mixed: left out 1 record: 1 malformed\n',
  });
});

it('prints every judged record that is not selected with -v, from lines and logs', async () => {
  const { out, error } = await grep('-vn', WHERE, 'mixed', 'kafka');
  expect(out).toBe(`4:${IDLE}\n5:{}\n1:${IDLE}\n3:{}\n4:null\n`);
  expect(error).toContain('kafka/t-0: offset 2, byte 16: expected , or }');
});

it('counts in folders and compressed files', async () => {
  expect(await grep('-c', WHERE, 'logs', 'iggy.gz')).toEqual({
    code: 0,
    out: 'logs/a:1\nlogs/empty:0\nlogs/old/b.gz:2\niggy.gz:1\n',
    error: '',
  });
});
