/** `winnow config check`, and the folders of links that Kubernetes mounts. */
import { existsSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { InputList } from '../../src/cli/input/list.js';
import { loadConfig } from '../../src/config/load.js';
import { readSchemaFolder } from '../../src/connectors/registry/schema-folder.js';
import { winnow } from '../support/command.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';
import { runHere } from '../cli/run-here.js';

afterEach(() => vi.unstubAllEnvs());
afterAll(removeFolders);

/** Lays files out as a ConfigMap or Secret volume does. */
function volumeWith(files: Record<string, string>): string {
  const folder = newFolder();
  for (const [name, content] of Object.entries(files)) writeUnder(folder, `..2026_01_01/${name}`, content);
  symlinkSync('..2026_01_01', join(folder, '..data'));
  for (const name of new Set(Object.keys(files).map((path) => path.split('/')[0]!)))
    symlinkSync(`..data/${name}`, join(folder, name));
  return folder;
}

it('reads each file of a volume once, as schemas and as inputs', () => {
  expect(readSchemaFolder(volumeWith({ '7.avsc': '"int"', 'ids.json': '{}' }))).toMatchObject([{ id: 7 }]);
  const folder = volumeWith({ 'a.ndjson': '{}', 'more/b.ndjson': '{}' });
  symlinkSync('more', join(folder, 'same'));
  expect(new InputList([folder]).inputs.map(({ name }) => name)).toEqual([
    join(folder, 'a.ndjson'),
    join(folder, 'more/b.ndjson'),
  ]);
});

it('prints settings that load again, with their origins and without secrets, and creates no catalog', async () => {
  const folder = volumeWith({
    'winnow.toml': '\uFEFFcatalog.file = "c.db"\r\nschemas.folder = "schemas"\r\nbrokers.a_file = "broker"\r\n',
    'schemas/7.avsc': '"int"',
    broker: 'kafka://u:hunter2@127.0.0.1:1?sasl=plain\n',
  });
  const file = join(folder, 'winnow.toml');
  vi.stubEnv('WINNOW_CONFIG', file);
  vi.stubEnv('WINNOW_HTTP_PORT', '8080');
  vi.stubEnv('WINNOW_KAFKA_PORTS', '1=9001, 2=9002');
  vi.stubEnv('WINNOW_KAFKA_FETCH_ONCE', 'false');
  vi.stubEnv('WINNOW_CONTINUATION_KEYS', 'hunter2'.repeat(3));
  vi.stubEnv('WINNOW_STORES_DATA', '/missing');
  const { code, out, error } = await winnow(['config', 'check', '--kafka', '127.0.0.1:1']);
  expect({ code, error }).toEqual({ code: 0, error: 'warning: stores.data: the folder /missing does not exist\n' });
  expect(out.split('\n').filter((line) => line.includes('#'))).toEqual([
    'port = 8080 # from WINNOW_HTTP_PORT',
    '# keys is a secret from WINNOW_CONTINUATION_KEYS',
    'listen = "127.0.0.1:9192" # from --kafka',
    '# broker is a secret from --kafka',
    'ports = ["1=9001","2=9002"] # from WINNOW_KAFKA_PORTS',
    'fetch_once = false # from WINNOW_KAFKA_FETCH_ONCE',
    `folder = "${folder}/schemas" # from ${file}`,
    `file = "${folder}/c.db" # from ${file}`,
    'data = "/missing" # from WINNOW_STORES_DATA',
    `a_file = "${folder}/broker" # from ${file}`,
  ]);
  expect(loadConfig(out, { WINNOW_KAFKA_BROKER: 'a' }).kafka?.broker.login?.password).toBe('hunter2');
  expect(existsSync(join(folder, 'c.db'))).toBe(false);
});

const PROXY = 'kafka.listen = "127.0.0.1:0"\nkafka.broker = "127.0.0.1:1"';

it.each([
  ['http.prot = 1', 'http.prot: unknown key'],
  [Buffer.from('\uFEFFhttp.prot = 1', 'utf16le'), 'http.prot: unknown key'],
  [Buffer.from('[catalog]\r\nfile = "Köln.db"', 'latin1'), 'is not UTF-8'],
  ['catalog.file = "missing/c.db"', 'The folder of catalog.file'],
  ['catalog.url = "postgres://127.0.0.1:1/w?sslmode=x"', 'needs an sslmode'],
  [PROXY, 'Set catalog.file or catalog.url'],
  [`${PROXY}\ncatalog.file = "c.db"\nkafka.tls_cert = "w.toml"\nkafka.tls_key = "w.toml"`, 'kafka.tls_cert'],
  ['auth = { jwt_algorithm = "RS256", jwt_key = "k", jwt_issuer = "i", jwt_audience = "a" }', 'auth.jwt_key'],
  ['schemas.folder = "."', 'w.toml'],
  ['brokers.a = "kafkas://127.0.0.1:1?ca=missing.pem"', 'missing.pem'],
])('refuses what a start would refuse: case %#', async (text, message) => {
  expect(await runHere(['config', 'check', '--config', writeUnder(newFolder(), 'w.toml', text)])).toEqual({
    code: 2,
    out: '',
    error: expect.stringContaining(message),
  });
});
