/** What `winnow catalog restore` says about views, and which it pauses (docs/contract/catalog.md "Restores"). */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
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

const put = (scene: CatalogScene, name: string, wanted: Wanted, replace = false) =>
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

beforeAll(async () => {
  const scene = new CatalogScene((await openCatalog({ file: old, url: '', ...DEFAULT_SETTINGS }))!);
  for (const name of NAMES) await put(scene, name, name === 'open' ? { filter_text: 'paid' } : { hide: ['card'] });
  await backupCatalog({ file: old, url: '' }, backup);
  await put(scene, 'narrowed', { hide: ['card', 'email'] }, true);
  await put(scene, 'listed', { filter_text: 'paid', hide: ['card'] }, true);
  await put(scene, 'open', { filter_text: 'false' }, true);
  await put(scene, 'widened', {}, true);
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

test('a restore pauses each view that may show more, and says why', async () => {
  const { code, error, paused } = await restore('--replaces', old);
  const more = (view: string, why: string) =>
    `warning   shows_more. The ${view} may show more after the restore. ${why}`;
  expect(error.split('\n').filter((line) => /^(warning|note) /.test(line))).toEqual([
    more('private view deleted', 'It has been deleted since the backup.'),
    more('private view forgotten', 'The replaced catalog lacks it, so it may have been deleted since the backup.'),
    more('view listed', 'The view no longer has a filter, so readers get every record.'),
    more('private view narrowed', 'Readers get fields that were hidden: email.'),
    more('private view paused', 'It is paused now, and would deliver again.'),
  ]);
  expect([code, paused]).toEqual([0, WIDER]);
});

test('without a catalog to compare with, it pauses every view that is private or hides fields', async () => {
  const { code, error, paused } = await restore('--yes');
  expect([code, paused]).toEqual([0, [...WIDER, 'widened']]);
  expect(error).toContain('The private view widened may show more after the restore. There is no catalog to compare');
});

test.each([
  [[], WIDER],
  [['--widen'], []],
  [['--strict'], undefined],
  [['--strict', '--widen'], []],
  [['--strict', '--pause'], WIDER],
  [['--widen', '--pause'], WIDER],
])('with views.strict, the configured catalog and the flags %j, it pauses %j', async (flags, expected) => {
  const { code, paused } = await restore('--config', strictConfig, ...flags);
  expect([code, paused]).toEqual([expected ? 0 : 2, expected]);
});

test('a view that a restore has paused resumes only with widen, even after a change and another pause', async () => {
  const { place } = await restore('--replaces', old);
  expect(await checkCatalog(place)).toEqual([]);
  const scene = new CatalogScene((await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!, 100);
  onTestFinished(() => scene.catalog.close());
  const pause = { kind: 'set_view_paused', stream: 'kafka', name: 'narrowed' } as const;
  await put(scene, 'narrowed', { hide: ['card', 'phone'] }, true);
  await scene.done({ ...pause, paused: true });
  await expect(scene.done({ ...pause, paused: false })).rejects.toThrow(/A restore paused the view/);
  expect(await scene.done({ ...pause, paused: false, widen: true })).toMatchObject({ state: 'active', private: true });
  await scene.done({ ...pause, paused: true });
  expect(await scene.done({ ...pause, paused: false })).toMatchObject({ state: 'active' });
});

test('a backup can come through a pipe', () => {
  const line = 'cat "$1" | "$2" "$3" catalog restore /dev/stdin --catalog "$4" 2>&1';
  const said = execFileSync('sh', ['-c', line, 'sh', backup, process.execPath, MAIN, join(folder, 'piped.db')]);
  expect(String(said)).toMatch(/private view narrowed.*\d+ rows restored/s);
});
