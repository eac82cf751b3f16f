/** `winnow catalog backup | restore | check`, as a person runs them: the built program in a process of its own. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openCatalog } from '../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { winnow } from '../../support/command.js';

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'winnow-upkeep-'));
});
afterAll(() => rmSync(folder, { recursive: true }));

/** A configuration that names a catalog. */
function configOf(file: string): string {
  const config = `${file}.toml`;
  writeFileSync(config, `[catalog]\nfile = ${JSON.stringify(file)}\n`);
  return config;
}

it('backs up a catalog that is in use, restores it elsewhere and finds it sound', async () => {
  const used = join(folder, 'catalog.db');
  const backup = join(folder, 'backup');
  const catalog = (await openCatalog({ file: used, url: '', ...DEFAULT_SETTINGS }))!;
  const group = { stream: 's', topic: 't', group: 'g' };
  const mutation = { kind: 'create_group', group, source_generation: '1' } as const;
  await catalog.apply({ operation_id: '1', caller: 'a', mutation }, () => undefined);
  const written = await winnow(['catalog', 'backup', backup, '--config', configOf(used)]);
  expect([written.code, written.out, written.error]).toEqual([0, `3 rows written to ${backup}\n`, '']);
  await catalog.close();

  const config = ['--config', configOf(join(folder, 'restored.db'))];
  expect((await winnow(['catalog', 'restore', backup, ...config])).out).toBe(`3 rows restored from ${backup}\n`);
  expect((await winnow(['catalog', 'check', ...config])).out).toBe('the catalog is sound\n');
  expect((await winnow(['catalog', 'new-epoch', '--config', configOf(used)])).out).toMatch(
    /^epoch \d{16} begins after position 1\n$/,
  );
  const again = await winnow(['catalog', 'restore', backup, ...config]);
  expect([again.code, again.error]).toEqual([
    2,
    'winnow catalog restore: The catalog is in use. Restore into a new file or an empty database.\n',
  ]);
});

it('says that there is no catalog', async () => {
  expect(await winnow(['catalog', 'check'])).toMatchObject({
    code: 2,
    error: 'winnow catalog check: No catalog is configured. Set catalog.file or catalog.url.\n',
  });
});
