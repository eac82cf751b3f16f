/** `--kafka` and `--catalog`, against variables and the file. */
import { join } from 'node:path';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { type ConfigArguments, readConfig } from '../../src/cli/admin/config-options.js';
import { winnow } from '../support/command.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

afterEach(() => vi.unstubAllEnvs());
afterAll(removeFolders);

const configOf = (text: string, options: ConfigArguments) =>
  readConfig({ config: writeUnder(newFolder(), 'winnow.toml', text), ...options });

it.each([
  ['', 9192],
  ['[kafka]\nlisten = ""', 9192],
  ['[kafka]\nlisten = "127.0.0.1:7000"\nbroker = "other:1"', 7000],
])('--kafka with the file %j sets the broker, and listens on %i', async (text, port) => {
  vi.stubEnv('WINNOW_KAFKA_BROKER', 'another:2');
  expect((await configOf(text, { kafka: 'localhost:9092' })).kafka).toMatchObject({
    listen: { host: '127.0.0.1', port },
    broker: { addresses: [{ host: 'localhost', port: 9092 }] },
  });
});

it('--catalog replaces a configured catalog of either kind', async () => {
  const url = 'postgres://db/winnow';
  expect((await configOf('[catalog]\nfile = "/a.db"', { catalog: url })).catalog).toMatchObject({ file: '', url });
  vi.stubEnv('WINNOW_CATALOG_URL', url);
  expect((await configOf('', { catalog: 'a.db' })).catalog).toMatchObject({
    file: join(process.cwd(), 'a.db'),
    url: '',
  });
});

it("doesn't take the URL of another database for a file", async () => {
  await expect(configOf('', { catalog: 'mysql://db/winnow' })).rejects.toThrow('expected postgres://');
});

it.each(['host=db password=hunter2', "password = 'hunter2/'", 'host=/run/hunter2 dbname=winnow'])(
  "refuses libpq's %j as a catalog, and doesn't repeat it",
  async (catalog) => {
    const refusal = /^(?![^]*hunter2)[^]*postgres:\/\/USER/;
    await expect(configOf('', { catalog })).rejects.toThrow(refusal);
    await expect(configOf(`catalog.file = "${catalog}"`, {})).rejects.toThrow(refusal);
    vi.stubEnv('WINNOW_CATALOG_FILE', catalog);
    await expect(configOf('', {})).rejects.toThrow(refusal);
  },
);

it('winnow serve --kafka says that it needs --catalog', async () => {
  expect(await winnow(['serve', '--kafka', 'broker.invalid:9092'])).toMatchObject({
    code: 2,
    error: expect.stringContaining('Add --catalog catalog.db'),
  });
});
