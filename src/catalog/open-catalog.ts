/**
 * Opens the catalog that the configuration names, in SQLite or PostgreSQL.
 *
 * Both drivers are optional dependencies. Only the one in use is loaded, so the other need not be installed.
 */
import { refuse } from '../core/error-codes.js';
import type { Catalog } from './catalog.js';
import type { Database } from './db/database.js';
import { migrate } from './db/migrations.js';
import type { CatalogSettings } from './settings.js';
import { sqlCatalog } from './sql-catalog.js';

/** Where a catalog is: an absolute path or a `postgres://` URL. At most one is set, and the other is empty. */
export interface CatalogPlace {
  readonly file: string;
  readonly url: string;
  /** Receives what an operator should know, such as that the connection is not encrypted. */
  readonly warn?: (message: string) => void;
}

/**
 * Opens a catalog and brings its tables up to date. Returns undefined if none is configured. Throws
 * `catalog_unavailable` if it can't be reached, its driver is missing, or a later version of Winnow wrote it.
 */
export async function openCatalog(settings: CatalogPlace & CatalogSettings): Promise<Catalog | undefined> {
  const database = await openDatabase(settings);
  if (database === undefined) return undefined;
  try {
    await migrate(database);
    const catalog = sqlCatalog(database, settings);
    // The first question begins an epoch if one is needed.
    await catalog.position();
    return catalog;
  } catch (thrown) {
    await database.close();
    throw thrown;
  }
}

/** Opens the database without changing its tables. */
export async function openDatabase({ file, url, warn }: CatalogPlace): Promise<Database | undefined> {
  if (url !== '') return withDriver(POSTGRES, async () => (await import('./db/postgres.js')).openPostgres(url, warn));
  if (file !== '') return withDriver(SQLITE, async () => (await import('./db/sqlite.js')).openSqlite(file));
  return undefined;
}

interface Driver {
  readonly store: string;
  readonly name: string;
  /** The major version in `optionalDependencies`. A later one may need a later Node. */
  readonly major: number;
}

const POSTGRES: Driver = { store: 'PostgreSQL', name: 'pg', major: 8 };
const SQLITE: Driver = { store: 'SQLite', name: 'better-sqlite3', major: 12 };

/** Calls `open`, and turns a failure to load the driver into a refusal that says how to get it. */
async function withDriver({ store, name, major }: Driver, open: () => Promise<Database>): Promise<Database> {
  try {
    return await open();
  } catch (thrown) {
    if (!(thrown instanceof Error)) throw thrown;
    const { code, message }: NodeJS.ErrnoException = thrown;
    const needs = `A catalog in ${store} needs the package ${name}`;
    if (code === 'MODULE_NOT_FOUND' || code === 'ERR_MODULE_NOT_FOUND') {
      refuse('catalog_unavailable', `${needs}, which is not installed. Run "npm install ${name}@${major}".`);
    }
    // The first happens after a switch to another version of Node, the second after `npm install --ignore-scripts`.
    if (code === 'ERR_DLOPEN_FAILED' || message.startsWith('Could not locate the bindings file')) {
      refuse(
        'catalog_unavailable',
        `${needs}, which is not built for this version of Node. Run "npm rebuild ${name}".`,
      );
    }
    throw thrown;
  }
}
