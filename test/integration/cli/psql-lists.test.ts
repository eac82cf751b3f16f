/** Lists that psql saves for `grep -f` get a warning, also with `-v`, and its cure gives the right records. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { startPostgres } from '../../support/catalog/postgres.js';
import { winnow } from '../../support/command.js';
import { findPostgres } from '../../support/installed.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';

const server = await startPostgres();
afterAll(() => server.stop());
afterAll(removeFolders);

const url = server.createDatabase();
const folder = newFolder();
const orders = Array.from({ length: 40 }, (_, at) => ({ order: `ORD-${1000 + at}`, state: at % 2 ? 'paid' : 'open' }));
writeFileSync(join(folder, 'orders'), orders.map((order) => `${JSON.stringify(order)}\n`).join(''));

function psql(flags: string): string {
  const query = "SELECT 'ORD-' || n AS id FROM generate_series(1002, 1010, 2) n";
  const env = { ...process.env, LC_ALL: 'C' };
  return execFileSync(join(findPostgres()!, 'psql'), ['-X', flags, '-c', query, url], { encoding: 'utf8', env });
}

const count = (flags: string, list: string) => winnow(['grep', flags, '-', 'orders'], list, folder);

it.each([
  ['-t', '-cvf', 40],
  ['-q', '-cf', 0],
  ['--csv', '-cf', 25],
  ['-A', '-cvf', 15],
])('a list of psql %s gets a warning from grep %s, whose cure works', async (saving, flags, wrong) => {
  const list = psql(saving);
  const { out, error } = await count(flags, list);
  expect([Number(out), error]).toEqual([wrong, expect.stringContaining('line 1, "')]);
  const kept = list.split('\n').filter((_, at) => !error.includes(`line ${at + 1},`));
  const cured = await count(flags, error.includes('give -At') ? psql('-At') : kept.join('\n'));
  expect(cured).toEqual({ code: 0, out: flags.includes('v') ? '35\n' : '5\n', error: '' });
});
