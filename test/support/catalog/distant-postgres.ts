/** A PostgreSQL server behind a relay that can delay its answers. */
import { join } from 'node:path';
import { type DelayingRelay, startDelayingRelay } from '../delaying-relay.js';
import { startPostgres } from './postgres.js';

export interface DistantPostgres {
  readonly relay: DelayingRelay;
  /** Creates a database, and returns the settings of a service that keeps its catalog there. */
  newCatalog(): Record<string, string>;
  stop(): Promise<void>;
}

export async function startDistantPostgres(): Promise<DistantPostgres> {
  const server = await startPostgres();
  const relay = await startDelayingRelay({ path: join(server.folder, '.s.PGSQL.5432') });
  return {
    relay,
    newCatalog: () => ({
      WINNOW_CATALOG_FILE: '',
      WINNOW_CATALOG_URL: `postgres://winnow@127.0.0.1:${relay.port}${new URL(server.createDatabase()).pathname}`,
    }),
    stop() {
      relay.stop();
      return server.stop();
    },
  };
}
