/** Another program may renew the file with the registry's token while Winnow runs. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { loadConfig } from '../../../src/config/load.js';
import { readSchemaVariables } from '../../../src/config/schema-variables.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import { SchemaRegistry } from '../../../src/connectors/registry/schema-registry.js';
import { MockRegistry } from '../../support/mock-registry.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-token-'));
const mock = new MockRegistry();

beforeAll(() => mock.start());
afterAll(async () => {
  await mock.stop();
  rmSync(folder, { recursive: true });
});

it.each([
  ['the service', (env: Record<string, string>) => loadConfig('', env).schemas.registry!],
  ['a command', (env: Record<string, string>) => readSchemaVariables(env).registry!],
])('%s sends the token that the file has now, and never a broken one', async (_, settingsOf) => {
  const file = join(folder, 'token');
  writeFileSync(file, 'first\n');
  const env = { WINNOW_SCHEMAS_REGISTRY_URL: mock.url, WINNOW_SCHEMAS_REGISTRY_TOKEN_FILE: file };
  const registry = new SchemaRegistry(settingsOf(env), PROCESS_CLOCK);
  const sent: unknown[] = [];
  for (const [id, content] of ['first\n', 'second\n', '', 'two\nlines', 'third'].entries()) {
    writeFileSync(file, content);
    await registry.lookUp(id);
    sent.push(mock.lastHeaders.authorization);
  }
  expect(sent).toEqual(['first', 'second', 'first', 'first', 'third'].map((token) => `Bearer ${token}`));
});
