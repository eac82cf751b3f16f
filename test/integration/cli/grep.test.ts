/** What `winnow grep` says about odd inputs, and its exit codes. */
import { afterAll, expect, it } from 'vitest';
import { removeFolders } from '../../support/scan/column-store.js';
import { winnow } from '../../support/command.js';
import { grepFolder, SAFE } from '../../support/grep-files.js';

const folder = grepFolder();
afterAll(removeFolders);

const WHERE = 'mode == "safe"';
const grep = (...words: string[]) => winnow(['grep', ...words], '', folder);

it('does not take a cut-off file for no match', async () => {
  expect(await grep(WHERE, 'cut.gz')).toEqual({
    code: 2,
    out: '',
    error: 'winnow grep: cut.gz: The gzip data is cut off.\n',
  });
});

it('suggests the field that was meant', async () => {
  expect(await winnow(['grep', 'moed == "safe"'], SAFE)).toEqual({
    code: 1,
    out: '',
    error: 'winnow grep: no record has the field `moed`; did you mean `mode`?\n',
  });
});

it('splits a JSON array on one line, unless the expression is about the array', async () => {
  expect(await grep('-c', WHERE, 'array')).toEqual({ code: 0, out: '1\n', error: '' });
  expect(await grep('-c', 'payload.exists(one, one.mode == "safe")', 'array')).toEqual({
    code: 0,
    out: '1\n',
    error: '',
  });
});

it("reads a compressed segment in a partition's folder", async () => {
  expect(await grep(WHERE, 'packed')).toEqual({ code: 0, out: `${SAFE}\n`, error: '' });
});

it('says that it was the expression that found a record too large', async () => {
  const record = JSON.stringify({ a: Array(1000).fill(0), text: 'a'.repeat(50_000) });
  expect(await winnow(['grep', 'a.exists(x, text == "b")'], record)).toEqual({
    code: 2,
    out: '',
    error: [
      'line 1: the expression needs too much work for this record',
      'left out 1 record: 1 too_large',
      '  For a large payload, raise WINNOW_LIMITS_MAX_PAYLOAD_BYTES. If the filter needs too much work, simplify it.',
    ]
      .map((line) => `winnow grep: (standard input): ${line}\n`)
      .join(''),
  });
});
