/** The catalog in PostgreSQL as it is run in production: with a pooler, TLS and standbys (docs/contract/catalog.md §6). */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import type { Database, Sql } from '../../../src/server/catalog/db/database.js';
import { openCatalog } from '../../../src/server/catalog/open-catalog.js';
import { PostgresPool } from '../../../src/server/catalog/db/postgres-pool.js';
import { planPostgres, type PostgresPlan } from '../../../src/server/catalog/db/postgres-url.js';
import { openPostgres } from '../../../src/server/catalog/db/postgres.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { followCatalog } from '../../../src/config/followed-tls.js';
import { Renewals } from '../../../src/config/renewals.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';
import { publish } from '../../support/secret-volume.js';
import { CatalogScene, GROUP, refusalOf } from '../../support/catalog/catalog-scene.js';
import { CatalogTrial, TIGHT_LIMITS } from '../../support/catalog/catalog-trial.js';
import { type PostgresServer, startPostgres } from '../../support/catalog/postgres.js';
import { Seeded } from '../../support/random/seeded.js';

const FROZEN_REPLICA = resolve(import.meta.dirname, '../../../dist/test/support/catalog/frozen-replica.js');

let server: PostgresServer;
beforeAll(async () => {
  server = await startPostgres();
});
afterAll(() => server.stop());

async function catalogAt(url: string): Promise<Catalog> {
  const catalog = (await openCatalog({ ...DEFAULT_SETTINGS, limits: TIGHT_LIMITS, file: '', url }))!;
  onTestFinished(() => catalog.close());
  return catalog;
}

function databaseAt(url: string): Database {
  const database = openPostgres(url);
  onTestFinished(() => database.close());
  return database;
}

async function clientAt(url: string): Promise<pg.Client> {
  const client = new pg.Client(url);
  await client.connect();
  onTestFinished(() => client.end());
  return client;
}

describe.each([
  ['session', 20],
  ['transaction', 2],
])('behind PgBouncer in %s mode', (pool_mode, default_pool_size) => {
  let url: string;
  beforeAll(async () => {
    url = await server.startPooler(server.createDatabase(), { pool_mode, default_pool_size, server_round_robin: 1 });
  });

  it('has the outcomes of the model, and leaves nothing in the sessions', async () => {
    const trial = new CatalogTrial(new Seeded(5), await catalogAt(url));
    for (let batch = 0; batch < 20; batch++) await trial.batch(4);
    await trial.compareAll();
    const { rows } = await (
      await clientAt(url)
    ).query(`SELECT current_setting('lock_timeout') AS ms, count(*) FROM pg_prepared_statements`);
    expect(rows).toEqual([{ ms: '0', count: '0' }]);
  });

  it.each(['read', 'write'] as const)('a %s has its time limits', async (kind) => {
    const rows = await databaseAt(`${url}?statement_timeout=7000`)[kind]((sql) =>
      sql.rows(`SELECT current_setting('lock_timeout') AS lock, current_setting('statement_timeout') AS statement,
        current_setting('idle_in_transaction_session_timeout') AS pause`),
    );
    expect(rows).toEqual([{ lock: '5s', statement: '7s', pause: '10s' }]);
  });

  it('a frozen replica blocks the others only until its limit, and its write is undone', async () => {
    await catalogAt(url);
    const look = (sql: Sql): Promise<unknown> => sql.rows('SELECT tombstones FROM catalog_state');
    const [hasty, patient] = [databaseAt(`${url}?lock_timeout=20`), databaseAt(`${url}?lock_timeout=2500`)];
    const before = await hasty.write(look);
    const replica = spawn(process.execPath, [FROZEN_REPLICA, `${url}?idle_in_transaction_session_timeout=1500`]);
    onTestFinished(() => void replica.kill('SIGKILL'));
    expect(String(await once(replica.stdout, 'data'))).toBe('frozen');
    await expect(hasty.write(look)).rejects.toThrow('kept the write lock');
    expect(await hasty.read(look)).toEqual(before);
    expect(await patient.write(look)).toEqual(before);
    replica.kill('SIGCONT');
    expect(String(await once(replica.stdout, 'data'))).toBe('catalog_unavailable');
    expect(await patient.write(look)).toEqual(before);
  });
});

it('prepares statements on a direct connection, and ignores sslmode on a socket', async () => {
  const database = databaseAt(`${server.createDatabase()}&sslmode=verify-full`);
  expect(await database.read((sql) => sql.rows('SELECT count(*) AS n FROM pg_prepared_statements'))).toEqual([
    { n: 1 },
  ]);
});

describe('sslmode', () => {
  /** By whether the other end refuses, allows or requires TLS. Its certificate "own" is for the name localhost. */
  const urls: Record<string, string> = {};
  const SILENT = { info: () => {}, warn: () => {} };

  function poolOf(plan: PostgresPlan): PostgresPool {
    const pool = new PostgresPool(plan, 1, expect.unreachable);
    onTestFinished(() => pool.end());
    return pool;
  }

  function connectOnce(pool: PostgresPool): Promise<string> {
    return pool.connect().then(({ client }) => {
      client.release(true);
      return 'encrypted' in (client as unknown as pg.Client).connection.stream ? 'encrypted' : 'clear';
    }, String);
  }

  beforeAll(async () => {
    for (const name of ['own', 'other']) {
      const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost';
      execFileSync('openssl', [...request.split(' '), '-keyout', `${name}.key`, '-out', name], {
        cwd: server.folder,
        stdio: 'ignore',
      });
    }
    for (const name of ['own', 'own.key']) chmodSync(join(server.folder, name), 0o644);
    const url = server.createDatabase();
    for (const mode of ['disable', 'allow', 'require']) {
      urls[mode] = await server.startPooler(url, {
        client_tls_sslmode: mode,
        client_tls_cert_file: 'own',
        client_tls_key_file: 'own.key',
      });
    }
  });

  it.each([
    ['', 'allow', 'encrypted'],
    ['', 'disable', 'clear'],
    ['sslmode=disable', 'allow', 'clear'],
    ['sslmode=disable', 'require', 'refuses the connection'],
    ['sslmode=allow', 'allow', 'clear'],
    ['sslmode=allow', 'require', 'encrypted'],
    ['sslmode=prefer', 'disable', 'clear'],
    ['sslmode=prefer&sslrootcert=other', 'allow', 'TLS to PostgreSQL failed'],
    ['sslmode=require', 'allow', 'encrypted'],
    ['sslmode=require', 'disable', 'offers no TLS'],
    ['sslmode=require&sslrootcert=other', 'allow', 'TLS to PostgreSQL failed'],
    ['sslmode=verify-ca&sslrootcert=own', 'allow', 'encrypted'],
    ['sslmode=verify-ca', 'allow', 'TLS to PostgreSQL failed'],
    ['sslmode=verify-full&sslrootcert=own', 'allow', 'ALTNAME'],
    ['sslmode=verify-full&sslrootcert=own&host=localhost', 'allow', 'encrypted'],
    ['sslmode=no-verify&sslrootcert=other', 'allow', 'encrypted'],
    ['ssl=true', 'allow', 'TLS to PostgreSQL failed'],
  ])('"%s" where the other end has "%s": %s', async (query, offered, expected) => {
    const url = `${urls[offered]}?${query.replace('cert=', `cert=${server.folder}/`)}`;
    // Followed files must give the same result as those that the driver reads.
    for (const follow of [undefined, (paths) => followCatalog(paths, new Renewals(SILENT))])
      expect(await connectOnce(poolOf(planPostgres(url, {}, follow)))).toContain(expected);
  });

  it("takes a renewed authority and client's certificate, and keeps them while the next pair is half written", async () => {
    const [folder, renewals] = [newFolder(), new Renewals(SILENT)];
    onTestFinished(removeFolders);
    const url = await server.startPooler(server.createDatabase(), {
      client_tls_sslmode: 'verify-ca',
      client_tls_cert_file: 'own',
      client_tls_key_file: 'own.key',
      client_tls_ca_file: 'other',
    });
    const install = async (...names: string[]): Promise<void> => {
      const [root, cert, key] = names.map((name) => readFileSync(join(server.folder, name)));
      publish(folder, { root, cert, key });
      await renewals.check();
    };
    await install('other', 'own', 'own.key');
    const query = `sslmode=verify-ca&sslrootcert=${folder}/root&sslcert=${folder}/cert&sslkey=${folder}/key`;
    const pool = poolOf(planPostgres(`${url}?${query}`, {}, (paths) => followCatalog(paths, renewals)));
    expect(await connectOnce(pool)).toContain('TLS to PostgreSQL failed');
    await install('own', 'own', 'own.key');
    expect(await connectOnce(pool)).not.toBe('encrypted');
    await install('own', 'other', 'other.key');
    expect(await connectOnce(pool)).toBe('encrypted');
    await install('own', 'own', 'other.key');
    expect(await connectOnce(pool)).toBe('encrypted');
  });

  it('warns of the way that it took, if that is unprotected and leads to another machine', async () => {
    const warningsOf = (env = {}): (string | undefined)[] =>
      planPostgres('postgres://db.invalid/c', env).routes.map(({ warning }) => warning);
    expect(warningsOf({ PGSSLMODE: 'verify-full' })).toEqual([undefined]);
    const local = planPostgres(urls['disable']!, {});
    const routes = local.routes.map(({ url }, index) => ({ url, warning: warningsOf()[index] }));
    expect(routes[0]!.warning).toContain('any certificate');
    const warned: string[] = [];
    const pool = new PostgresPool({ ...local, routes }, 1, (message) => warned.push(message));
    (await pool.connect()).client.release();
    await pool.end();
    expect(warned).toEqual([expect.stringContaining('clear text')]);
  });
});

it.each(['sslmode=requir', 'sslrootcert=missing', 'sslrootcert=system&sslmode=require', 'lock_timeout=5s'])(
  'refuses a URL with %s',
  (query) => {
    expect(() => planPostgres(`postgres://127.0.0.1/c?${query}`, {})).toThrow(query.split('=')[0]);
  },
);

it.each(['LATIN1', 'SQL_ASCII'])('does not start on a database in %s, but reads it for a backup', async (encoding) => {
  const url = server.createDatabase('-E', encoding, '-T', 'template0');
  expect(await refusalOf(catalogAt(url))).toMatchObject({
    retryable: false,
    detail: expect.stringContaining(encoding),
  });
  expect(await databaseAt(url).read((sql) => sql.rows('SELECT 1 AS n'))).toEqual([{ n: 1 }]);
});

it('a change that no standby confirmed is not "applied", however it is asked for again', async () => {
  const url = server.createDatabase();
  const quiet = `${url}&options=-cclient_min_messages%3Derror`;
  const [first, second] = [new CatalogScene(await catalogAt(quiet)), new CatalogScene(await catalogAt(quiet))];
  const admin = await clientAt(url);
  const setStandbys = async (names: string): Promise<void> => {
    await admin.query(`ALTER SYSTEM SET synchronous_standby_names = '${names}'`);
    await admin.query('SELECT pg_reload_conf()');
    await expect
      .poll(async () => (await admin.query('SHOW synchronous_standby_names')).rows, { timeout: 10_000 })
      .toEqual([{ synchronous_standby_names: names }]);
    // The checkpointer is the process that tells the others to wait.
    await admin.query('CHECKPOINT');
  };
  const cancel = `SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND application_name = 'winnow'`;
  const create = (scene: CatalogScene): Promise<unknown> =>
    scene.apply({ kind: 'create_group', group: GROUP, source_generation: '' }, { operation_id: '1' });
  await setStandbys('absent');
  try {
    for (const ask of [() => create(first), () => create(second), () => first.catalog.outcome('1', 'ann')]) {
      const refusal = refusalOf(ask());
      await expect.poll(async () => (await admin.query(cancel)).rowCount, { timeout: 10_000 }).toBe(1);
      expect(await refusal).toMatchObject({ code: 'catalog_unavailable', detail: expect.stringContaining('warning') });
    }
  } finally {
    await setStandbys('');
  }
  expect(await create(first)).toMatchObject({ status: 'applied', catalog_position: 1 });
});

describe('reads that wait for a connection', () => {
  const NUMBERS = Array.from({ length: 300 }, (_, n) => n);

  it('share few transactions, and each gets its own answer', async () => {
    const database = databaseAt(server.createDatabase());
    const select = "SELECT ?::int AS n, concat(pg_backend_pid(), ' ', now()) AS transaction";
    const rows = (await Promise.all(NUMBERS.map((n) => database.read((sql) => sql.rows(select, n))))).flat();
    expect(rows.map((row) => row['n'])).toEqual(NUMBERS);
    expect(new Set(rows.map((row) => row['transaction'])).size).toBe(7 + 3);
  });

  it("don't fail for another's bad statement", async () => {
    const database = databaseAt(server.createDatabase());
    const reads = NUMBERS.map((n) => database.read((sql) => sql.rows('SELECT 1 / ?::int', n - 50)));
    const outcomes = await Promise.allSettled(reads);
    expect(NUMBERS.filter((n) => outcomes[n]!.status === 'rejected')).toEqual([50]);
  });

  it('see every commit that came before them', async () => {
    const database = databaseAt(server.createDatabase());
    await database.write((sql) => sql.run('CREATE TABLE numbers (n INTEGER)'));
    const select = 'SELECT max(n) AS n, pg_sleep(0.01) FROM numbers';
    const lags: Promise<number>[] = [];
    for (const n of NUMBERS.slice(0, 50)) {
      await database.write((sql) => sql.run('INSERT INTO numbers VALUES (?)', n));
      const lagIn = async (sql: Sql): Promise<number> => n - Number((await sql.rows(select))[0]!['n']);
      lags.push(...Array.from({ length: 10 }, () => database.read(lagIn)));
    }
    expect(Math.max(...(await Promise.all(lags)))).toBe(0);
  });
});
