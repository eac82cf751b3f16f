/** A view of a table must state `as_table`, and has to do so only once. It runs against a mock cluster. */
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { runHere } from '../../cli/run-here.js';
import type { Ended } from '../../support/command.js';
import { serviceWith } from '../../support/http-service.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { type Base, Stage } from '../proxy/view-logs/stage.js';

const [IN_EU, IN_US] = ['region == "eu"', 'region == "us"'];
const REFUSED = { code: 2, error: expect.stringContaining('as_table_missing') };
const DONE = { code: 0 };

afterAll(removeFolders);

describe('a view of a topic with tombstones', () => {
  const stage = new Stage();
  let base: Base;
  let name: string;

  const run = (...words: string[]): Promise<Ended> => runHere([...words, '--address', stage.service.address]);
  const view = (verb: string, ...flags: string[]): Promise<Ended> => run('view', verb, name, ...flags);
  const create = (...flags: string[]): Promise<Ended> => view('create', '--topic', base.name, ...flags);
  const fileOf = (text: string): string => writeUnder(newFolder(), 'views.toml', text);
  const entryOf = (filter: string): string => `[views.${name}]\ntopic = "${base.name}"\nfilter = '${filter}'\n`;
  const writeRows = (): void => {
    const values = ['{"region":"eu"}', '{"region":"us"}', null];
    base.log().appendRecords(values.map((value) => ({ key: 'a', value })));
  };

  beforeEach(() => {
    base = stage.base();
    name = `${base.name}-copy`;
  });

  it('is refused without as_table by the command, apply and the client, whatever is overruled', async () => {
    writeRows();
    expect(await create('--where', IN_EU, '--yes')).toMatchObject(REFUSED);
    expect(await run('apply', fileOf(entryOf(IN_EU)), '--yes')).toMatchObject(REFUSED);
    const filter = { dialect: 'cel', filter: IN_EU };
    await expect(stage.winnow.view(name).create(base.name, filter, { overrule: ['as_table_missing'] })).rejects.toThrow(
      /as_table_missing/,
    );
    expect(await run('apply', fileOf(`${entryOf(IN_EU)}as_table = "none"`))).toMatchObject(DONE);
  });

  it('keeps a stated none through changes, undo and a saved filter', async () => {
    writeRows();
    expect(await run('filter', 'register', name, '--where', IN_US)).toMatchObject(DONE);
    expect(await create('--saved', name)).toMatchObject(REFUSED);
    expect(await create('--saved', name, '--as-table', 'none')).toMatchObject(DONE);
    expect(await view('change', '--where', IN_EU)).toMatchObject(DONE);
    await stage.winnow.view(name).change({ dialect: 'cel', filter: IN_US });
    expect(await view('undo')).toMatchObject(DONE);
    expect(await view('change', '--saved', name)).toMatchObject(DONE);
    expect(await run('apply', fileOf(entryOf(IN_EU)))).toMatchObject(DONE);
    // A replica of 0.9.0 reads the revision, so that must have nothing new.
    expect((await stage.winnow.view(name).status()).revision!.beside).not.toHaveProperty('as_table');
  });

  it('must state it again after its deletion, as the printed command does', async () => {
    writeRows();
    await create('--where', IN_EU, '--as-table', 'none');
    expect((await view('delete')).out).toMatch(/winnow view create .* --as-table none/);
    expect(await create('--where', IN_EU)).toMatchObject(REFUSED);
  });

  it('is asked once its filter reads more than the key', async () => {
    writeRows();
    expect(await create('--where', 'record.key == "a"')).toMatchObject(DONE);
    expect(await view('change', '--where', IN_EU, '--yes')).toMatchObject(REFUSED);
  });

  it('that was made before the tombstones came is unchanged in its file, and is asked at its next change', async () => {
    expect(await create('--where', IN_EU)).toMatchObject(DONE);
    writeRows();
    expect(await run('apply', fileOf(entryOf(IN_EU)), '--dry-run', '--exit-code')).toMatchObject(DONE);
    expect((await view('preview')).error).toContain('as_table_missing');
    expect(await view('change', '--where', IN_US)).toMatchObject(REFUSED);
    expect(await view('change', '--as-table', 'none')).toMatchObject(DONE);
    expect(await view('change', '--where', IN_US)).toMatchObject(DONE);
  });

  it('is exported with none only once its owner has stated that, and a new catalog then accepts it', async () => {
    await create('--where', IN_EU);
    writeRows();
    await run('filter', 'register', name, '--where', IN_US);
    await run('view', 'create', `${name}-saved`, '--topic', base.name, '--saved', name, '--as-table', 'none');
    const tables = (await run('export')).out.split('\n\n');
    expect(tables.find((table) => table.startsWith(`[views.${name}]`))).not.toContain('as_table');
    await run('view', 'change', name, '--as-table', 'none');
    const { out } = await run('export');
    expect(await run('apply', fileOf(out), '--dry-run', '--exit-code')).toMatchObject(DONE);
    const other = await serviceWith({ ...stage.env, WINNOW_CATALOG_FILE: join(newFolder(), 'catalog.db') });
    onTestFinished(() => other.close());
    const applied = await runHere(['apply', fileOf(out), '--yes', '--address', other.address]);
    expect(applied.code, applied.error).toBe(0);
    expect((await runHere(['export', '--address', other.address])).out).toBe(out);
  });
});
