/** What `winnow catalog restore` says about views, and when it refuses (docs/contract/catalog.md "Restores"). */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { backupCatalog, checkCatalog, viewsOfCatalog } from '../../src/server/catalog/backup.js';
import { openCatalog } from '../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../src/server/catalog/settings.js';
import { CatalogScene } from '../support/catalog/catalog-scene.js';
import { MAIN, winnow } from '../support/command.js';
import { saved, type Wanted } from '../support/compare.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-restore-'));
const [old, backup, strictConfig] = ['old.db', 'backup', 'strict.toml'].map((name) => join(folder, name)) as [
  string,
  string,
  string,
];
const NAMES = ['deleted', 'forgotten', 'listed', 'narrowed', 'open', 'paused', 'widened'];
const WIDER = ['deleted', 'forgotten', 'listed', 'narrowed', 'paused'];

beforeAll(async () => {
  const scene = new CatalogScene((await openCatalog({ file: old, url: '', ...DEFAULT_SETTINGS }))!);
  const put = (name: string, wanted: Wanted, replace = false) =>
    scene.done({
      kind: 'put_view',
      stream: 'kafka',
      name,
      topic: 'orders',
      base_id: 'b'.repeat(32),
      topic_id: String(NAMES.indexOf(name) + 1).repeat(32),
      use: { definition: saved(wanted) },
      ...(name !== 'open' && name !== 'listed' && { private: true }),
      ...(replace && { replace, names_list: true }),
    });
  for (const name of NAMES) await put(name, name === 'open' ? { filter_text: 'paid' } : { hide: ['card'] });
  await backupCatalog({ file: old, url: '' }, backup);
  await put('narrowed', { hide: ['card', 'email'] }, true);
  await put('listed', { filter_text: 'paid', hide: ['card'] }, true);
  await put('open', { filter_text: 'false' }, true);
  await put('widened', {}, true);
  await scene.done({ kind: 'set_view_paused', stream: 'kafka', name: 'paused', paused: true });
  await scene.done({ kind: 'delete_view', stream: 'kafka', name: 'deleted' });
  await scene.done({ kind: 'delete_view', stream: 'kafka', name: 'forgotten', forget: true });
  await scene.catalog.close();
  writeFileSync(strictConfig, `[catalog]\nfile = ${JSON.stringify(old)}\n[views]\nstrict = true\n`);
});
afterAll(() => rmSync(folder, { recursive: true }));

let restores = 0;

async function restore(...options: string[]) {
  const place = { file: join(folder, `${(restores += 1)}.db`), url: '' };
  const ended = await winnow(['catalog', 'restore', backup, '--catalog', place.file, ...options]);
  const views = existsSync(place.file) ? await viewsOfCatalog(place) : undefined;
  return { ...ended, place, paused: views?.filter(({ state }) => state === 'paused').map(({ name }) => name) };
}

test('a restore names each private view and each gain, and then goes on', async () => {
  const { code, error, paused } = await restore('--replaces', old);
  const more = (view: string, why: string) =>
    `warning   shows_more. The ${view} may show more after the restore. ${why}`;
  expect(error.split('\n').filter((line) => /^(warning|note) /.test(line))).toEqual([
    more('private view deleted', 'It has been deleted since the backup.'),
    more('private view forgotten', 'The replaced catalog lacks it, so it may have been deleted since the backup.'),
    more('view listed', 'The view no longer has a filter, so readers get every record.'),
    more('private view narrowed', 'Readers get fields that were hidden: email.'),
    more('private view paused', 'It is paused now, and would deliver again.'),
    'note      private_view. The private view widened comes back, and shows no more than now.',
  ]);
  expect([code, paused]).toEqual([0, []]);
});

test('--strict changes nothing if there is no catalog to compare with', async () => {
  const { code, error, paused } = await restore('--strict');
  expect([code, paused]).toEqual([2, undefined]);
  expect(error).toContain('The private view widened may show more after the restore. There is no catalog to compare');
});

test('views.strict compares with the configured catalog, and refuses until the command has --widen or --pause', async () => {
  const refused = await restore('--config', strictConfig, '--yes');
  expect([refused.code, refused.paused]).toEqual([2, undefined]);
  expect(refused.error).toMatch(/hidden: email.*views\.strict.*--pause.*--widen/s);
  expect(await restore('--config', strictConfig, '--strict', '--widen')).toMatchObject({ code: 0, paused: [] });
  const { code, paused, place } = await restore('--config', strictConfig, '--strict', '--pause');
  expect([code, paused, await checkCatalog(place)]).toEqual([0, WIDER, []]);
  expect((await viewsOfCatalog(place)).filter(({ isPrivate }) => isPrivate)).toHaveLength(5);
});

test('a backup can come through a pipe', () => {
  const line = 'cat "$1" | "$2" "$3" catalog restore /dev/stdin --catalog "$4" 2>&1';
  const said = execFileSync('sh', ['-c', line, 'sh', backup, process.execPath, MAIN, join(folder, 'piped.db')]);
  expect(String(said)).toMatch(/private view narrowed.*\d+ rows restored/s);
});
