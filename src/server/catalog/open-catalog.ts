/**
 * Opens the catalog that the configuration names, in SQLite or PostgreSQL.
 *
 * Only the driver in use is loaded. PostgreSQL's is an optional dependency, so it may be missing.
 */
import { refuse } from '../../core/error-codes.js';
import type { Catalog } from './catalog.js';
import type { Database } from './db/database.js';
import { migrate } from './db/migrations.js';
import type { FollowTls } from './db/postgres-url.js';
import type { CatalogSettings } from './settings.js';
import { sqlCatalog } from './sql-catalog.js';

/** Where a catalog is: an absolute path or a `postgres://` URL. At most one is set, and the other is empty. */
export interface CatalogLocation {
  readonly file: string;
  readonly url: string;
  /** Receives what an operator should know, such as that the connection is not encrypted. */
  readonly warn?: (message: string) => void;
  readonly followTls?: FollowTls;
}

/**
 * Opens a catalog and brings its tables up to date. Returns undefined if none is configured. Throws
 * `catalog_unavailable` if it can't be reached, its driver is missing, or a later version of Winnow wrote it.
 */
export async function openCatalog(settings: CatalogLocation & CatalogSettings): Promise<Catalog | undefined> {
  const database = await openDatabase(settings);
  if (database === undefined) return undefined;
  try {
    await migrate(database);
    const catalog = sqlCatalog(database, settings);
    // The first read starts a new epoch if one is needed, as after a restore of the database (see epochs.ts).
    await catalog.position();
    return catalog;
  } catch (thrown) {
    await database.close();
    throw thrown;
  }
}

/** Opens the database without changing its tables. */
export async function openDatabase({ file, url, warn, followTls }: CatalogLocation): Promise<Database | undefined> {
  if (url !== '')
    return (await import('./db/postgres.js').catch(refuseMissingDriver)).openPostgres(url, warn, followTls);
  if (file !== '') return (await import('./db/sqlite.js')).openSqlite(file);
  return undefined;
}

function refuseMissingDriver(thrown: NodeJS.ErrnoException): never {
  if (thrown.code !== 'MODULE_NOT_FOUND' && thrown.code !== 'ERR_MODULE_NOT_FOUND') throw thrown;
  refuse(
    'catalog_unavailable',
    'A catalog in PostgreSQL needs the package pg, which is not installed. Run "npm install pg@8".',
  );
}
