/** What `winnow grep` says about arguments in the wrong place. */
import { afterAll, expect, it } from 'vitest';
import { InputList } from '../../src/cli/input/list.js';
import { winnow } from '../support/command.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const folder = newFolder();
writeUnder(folder, 'a.json', '{"a":"x","b":2}\n');
afterAll(removeFolders);

const SIX_PATTERNS = Array.from({ length: 6 }, (_, n) => `a.matches("x+${n}")`).join('||');

it.each([
  ['--count-by a a.json', 1, /^[^\n]*winnow grep true INPUT --count-by PATHS\n$/],
  ['--count-by a ./a.json', 2, /^[^\n]*winnow grep true INPUT --count-by PATHS\n$/],
  ['--select a kafka://broker.invalid/orders', 2, /^[^\n]*winnow grep true INPUT --select PATHS\n$/],
  ['true a.json --count-by a b', 2, /no space: --count-by a,b\n$/],
  ['true a.json --count-by a, b', 2, /no space: --count-by a,b\n$/],
  ['true --count-by a b.json', 2, /no such file or directory\n$/],
  ['--key k kafka://broker.invalid/orders --latest', 2, /winnow grep true INPUT --key k --latest\n$/],
  ['true s3://events/orders', 2, /no object store.*rclone copy/],
  [`${SIX_PATTERNS} a.json`, 2, /at most 4 patterns; this is pattern 5\./],
])('advises on %s', async (words, code, error) => {
  expect(await winnow(['grep', ...words.split(' ')], '', folder)).toMatchObject({
    code,
    error: expect.stringMatching(error),
  });
});

it.each([
  'kafkas://u:p@host?sasl=plain/orders&ca=ca.pem',
  'kafka://host?topic=orders',
  'kafkas://host?ca=ca.pem/orders',
])('says where the topic belongs in %s', (address) => {
  expect(() => new InputList([address])).toThrow('The topic goes before the ?');
});
