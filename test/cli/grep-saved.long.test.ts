/** `winnow grep` on text that isn't UTF-8, and its CSV for programs. */
import { afterAll, expect, it } from 'vitest';
import { isUtf8Between } from '../../src/cli/search/grep/encoding.js';
import { inlineSource } from '../../src/engine/source/inline.js';
import { winnow } from '../support/command.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

afterAll(removeFolders);

const OLD = Buffer.from('started\r\nlogin of José failed\r\n', 'latin1');

it('names a line in Windows-1252 that has the text, also among those that workers read', async () => {
  const file = writeUnder(newFolder(), 'a.log', Buffer.concat([Buffer.from('all is well\n'.repeat(100_000)), OLD]));
  expect(await winnow(['grep', '-iF', 'JOSÉ', file])).toEqual({
    code: 2,
    out: '',
    error: expect.stringMatching(/^winnow grep: .*line 100002 isn't UTF-8.*iconv -f WINDOWS-1252 -t UTF-8\n$/),
  });
});

it.each([
  ['-F', '5€'],
  ['-F', 'don’t'],
  ['-i', 'škoda'],
  ['--codec=text', String.raw`payload.contains("Jos\u00e9")`],
  ['--codec=text', String.raw`payload.matches(r"Jos\x{e9}")`],
])('exits with 2 for %s %s in Windows-1252', async (flag, text) => {
  const line = Buffer.from('Jos\xe9 paid 5\x80, don\x92t tell \x8akoda\n', 'latin1');
  expect(await winnow(['grep', flag, text], line)).toMatchObject({ code: 2, error: expect.stringContaining('line 1') });
});

it('exits with 2 for any such line, whose encoding is unknown, but says nothing to a search for ASCII', async () => {
  const error = expect.stringContaining("line 2 isn't UTF-8, so only ASCII is found");
  expect(await winnow(['grep', '-F', 'Jürgen'], OLD)).toEqual({ code: 2, out: '', error });
  expect(await winnow(['grep', '-F', 'nobody'], OLD)).toEqual({ code: 1, out: '', error: '' });
});

it('takes UTF-8 for UTF-8 wherever a read ends inside a character', () => {
  const bytes = Buffer.from(`abc${'🦊'.repeat(70_000)}`);
  for (const start of [0, 1, 2, 3]) expect(isUtf8Between(inlineSource(bytes), start, bytes.length)).toBe(true);
  expect(isUtf8Between(inlineSource(bytes), 0, bytes.length - 1)).toBe(false);
});

it('prints texts as they are with --csv --verbatim, and refuses the flag alone', async () => {
  const grep = (...words: string[]) => winnow(['grep', 'true', '--verbatim', ...words], '{"phone":"+49","a":"=1,2"}\n');
  expect((await grep('--csv', '--select', 'phone,a')).out).toBe('phone,a\r\n+49,"=1,2"\r\n');
  expect((await grep('--csv', '--count-by', 'phone')).out).toBe('count,phone\r\n1,+49\r\n');
  expect(await grep('--select', 'phone')).toMatchObject({ code: 2, error: expect.stringContaining('Add --csv') });
});
