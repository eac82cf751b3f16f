/**
 * Lists, tables and scrapes of a large installation. Each group and view has a filter of its own, and each topic has 15
 * partitions. The suites run it small. `TEST_GROUPS=10000` makes it 150,000 partitions, and prints the time of each step.
 * Set `TEST_SUITE` to `long` for SQLite, or to `integration` for PostgreSQL.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import type { Database, Sql } from '../../../src/server/catalog/db/database.js';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { sqlCatalog } from '../../../src/server/catalog/sql-catalog.js';
import { aligned } from '../../../src/cli/terminal-text.js';
import { SavedFilters } from '../../../src/client/filters.js';
import { CATALOG_LIMITS } from '../../../src/core/limits/catalog-limits.js';
import { runHere } from '../../cli/run-here.js';
import { CatalogScene, PAID } from '../../support/catalog/catalog-scene.js';
import { testDatabases } from '../../support/catalog/databases.js';
import { winnow } from '../../support/command.js';
import { ask, serviceWith, stat, stopServices, type TestService } from '../../support/http-service.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';

/** More than one page of the list of groups. */
const GROUPS = Number(process.env['TEST_GROUPS'] ?? 60);
const VIEWS = Math.floor(GROUPS / 10);
const PARTITIONS = 15;

it('a table can have more rows than a call can have arguments', () => {
  const rows = Array.from({ length: 150_000 }, (_, at) => [String(at), 'x']);
  expect(aligned(rows, [1])[0]).toBe('     0  x');
});

it('the default limits leave room for 10,000 groups and 1,000 views, each with its own filter', () => {
  expect(Math.min(CATALOG_LIMITS.group_identities, CATALOG_LIMITS.definitions)).toBeGreaterThan(11_000);
});

describe.each(testDatabases())('%s', (_name, databases) => {
  let broker: AdminBroker;
  let catalog: Catalog;
  let service: TestService;
  let place: string;
  let rowsRead = 0;

  function counting(database: Database): Database {
    const counted = (sql: Sql): Sql => ({
      run: (statement, ...values) => sql.run(statement, ...values),
      rows: async (statement, ...values) => {
        const rows = await sql.rows(statement, ...values);
        // The service's own check of views reads these two lists, at any moment.
        if (!/FROM views|SELECT topic, group_name FROM/.test(statement)) rowsRead += rows.length;
        return rows;
      },
    });
    return {
      witness: database.witness,
      read: (work) => database.read((sql) => work(counted(sql))),
      write: (work) => database.write(work),
      close: () => database.close(),
    };
  }

  beforeAll(async () => {
    broker = await AdminBroker.start();
    place = databases.create();
    const database = counting(databases.open(place));
    await migrate(database);
    catalog = sqlCatalog(database);
    const scene = new CatalogScene(catalog);
    const use = { definition: { ...PAID, options: '[]' } };
    const add = async (at: number): Promise<void> => {
      const [topic, name] = [`t${at}`, `v${at}`];
      broker.add(topic, { partitions: PARTITIONS, end: 5 });
      broker.commits.set(`g${at}`, topic);
      const group = { stream: 'kafka', topic, group: `g${at}` };
      await scene.done({ kind: 'configure_group', group, use, create: { source_generation: '' } });
      if (at >= VIEWS) return;
      broker.add(name, { partitions: PARTITIONS, limit: '1' });
      broker.commits.set(`reader${at}`, name);
      const ids = { base_id: broker.topics.get(topic)!.id, topic_id: broker.topics.get(name)!.id };
      await scene.done({ kind: 'put_view', stream: 'kafka', name, topic, ...ids, use });
    };
    for (let at = 0; at < GROUPS; at += 5) await Promise.all([0, 1, 2, 3, 4].map((more) => add(at + more)));
    service = await serviceWith(broker.env, { catalog });
  }, 600_000);

  afterAll(async () => {
    await stopServices();
    vi.restoreAllMocks();
    await catalog.close();
    broker.stop();
  });

  async function timed<Result>(what: string, work: () => Promise<Result>): Promise<Result> {
    const startedAtMs = performance.now();
    const result = await work();
    if ('TEST_GROUPS' in process.env) console.log(`${what}: ${Math.round(performance.now() - startedAtMs)} ms`);
    return result;
  }

  async function linesOf(command: string, where = ['--address', service.address]): Promise<string[]> {
    const { code, out, error } = await timed(command, () => runHere([...command.split(' '), ...where]));
    expect({ code, error }, out.slice(-500)).toEqual({ code: 0, error: '' });
    return out.trimEnd().split('\n');
  }

  it.each(['group show kafka t0 g0', 'group list kafka t0 g0', 'group list kafka t0', 'group offsets kafka t0 g0'])(
    '"%s" reads no other group',
    async (command) => {
      rowsRead = 0;
      expect(await linesOf(command)).not.toHaveLength(1);
      expect(rowsRead).toBeLessThan(50);
    },
  );

  it.each([
    ['group=g7', ['g7']],
    ['topic=t8&stream=kafka', ['g8']],
    ['stream=other', []],
    ['group=', []],
    ['group=g%00', []],
  ])('GET /v1/groups?%s has only those groups', async (query, names) => {
    const { text } = await ask(service, { method: 'GET', path: `/v1/groups?${query}` });
    expect(JSON.parse(text)).toMatchObject({ groups: names.map((group) => ({ group })) });
  });

  it.each([
    ['group list', GROUPS * PARTITIONS],
    ['view list', VIEWS],
    ['filter list', GROUPS + VIEWS],
  ])('"%s" has every row', async (command, rows) => {
    expect(await linesOf(command)).toHaveLength(1 + rows);
  });

  it('"kafka check" names every reader, without a request for each', async () => {
    const asked = vi.spyOn(SavedFilters.prototype, 'revisions');
    onTestFinished(() => asked.mockRestore());
    expect((await linesOf('kafka check')).length).toBeGreaterThan(GROUPS + VIEWS);
    expect(asked).not.toHaveBeenCalled();
  });

  it('"topics" gets all of them through the proxy', async () => {
    const { address } = JSON.parse((await ask(service, { method: 'GET', path: '/v1/kafka' })).text);
    const { code, out } = await timed('topics', () => winnow(['topics', `kafka://${address}`]));
    expect([code, out.trimEnd().split('\n').length]).toEqual([0, 1 + GROUPS + VIEWS]);
  });

  it('the catalog can be checked and backed up', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'winnow-large-'));
    expect(await linesOf('catalog check', ['--catalog', place])).toEqual(['the catalog is sound']);
    await linesOf('catalog backup', [join(folder, 'backup'), '--catalog', place]);
    rmSync(folder, { recursive: true });
  });

  it('a scrape counts every group, and stays small', async () => {
    const scrape = async () => (await ask(service, { method: 'GET', path: '/metrics' })).text;
    let text = await timed('first scrape', scrape);
    // Scrapes without a pause would take the thread from the measuring.
    const patience = { timeout: 600_000, interval: 500 };
    await timed('measuring', () =>
      vi.waitUntil(async () => (text = await scrape()).includes('\nwinnow_groups{'), patience),
    );
    expect(text.length).toBeLessThan(500_000);
    expect(await stat(service, 'winnow_groups')).toBe(GROUPS);
    expect(await stat(service, 'winnow_group_partitions_omitted')).toBe((GROUPS + VIEWS) * PARTITIONS - 512);
  });
});
