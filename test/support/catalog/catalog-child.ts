/**
 * The child process that `catalog-process.ts` starts and kills. Its first message says which catalog to open. Later
 * messages are calls, which it runs concurrently and answers as they finish.
 */
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { problemOf } from '../../../src/core/error-codes.js';
import type { Call, Opening } from './catalog-process.js';

// Only the store that is used: the next process after a kill should be there at once.
const openDatabase =
  process.argv[2] === 'postgres'
    ? (await import('../../../src/server/catalog/db/postgres.js')).openPostgres
    : (await import('../../../src/server/catalog/db/sqlite.js')).openSqlite;
let catalog: Promise<Catalog> | undefined;

async function open({ place, limits }: Opening): Promise<Catalog> {
  const database = openDatabase(place);
  await migrate(database);
  return sqlCatalog(database, { ...DEFAULT_SETTINGS, limits: limits ?? DEFAULT_SETTINGS.limits });
}

async function answer({ id, method, parameters }: Call): Promise<void> {
  try {
    const call = (await catalog!)[method] as (...given: unknown[]) => Promise<unknown>;
    // Where a method asks for authorization, that is its last parameter.
    const value = await call.call(await catalog, ...parameters, () => undefined);
    process.send!({ id, value });
  } catch (thrown) {
    const inner = thrown instanceof Error ? thrown.stack : String(thrown);
    process.send!({ id, problem: problemOf(thrown), inner });
  }
}

process.on('message', (message: Opening | Call) => {
  if ('place' in message) catalog = open(message);
  else void answer(message);
});
process.on('disconnect', () => process.exit());
