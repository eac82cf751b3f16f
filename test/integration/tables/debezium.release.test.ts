/**
 * Follows docs/guides/copy-part-of-a-table.md with PostgreSQL, Debezium, its JDBC sink and Kafka Streams. The controls
 * are the same readers on the base without Winnow, and on an ordinary view.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import pg from 'pg';
import { expect, it, onTestFinished, vi } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { conditionsOf } from '../../../src/api/view-health.js';
import { startPostgres } from '../../support/catalog/postgres.js';
import { freePorts } from '../../support/free-ports.js';
import { fuzzSeed } from '../../support/fuzz-mode.js';
import { writeKafkaTools } from '../../support/kafka/kafka-broker-tools.js';
import { Seeded } from '../../support/random/seeded.js';
import { Recipe } from '../docs/recipe.js';
import { eventually, Scene } from '../proxy/scene.js';
import { PLUGINS, spawnClass } from './programs.js';

const PAGE = 'docs/guides/copy-part-of-a-table.md';
const BASE = 'shop.public.orders';
const IN_EUROPE = "region = 'eu'";
/** The default, which other tests turn off. */
const WATCHING = { WINNOW_KAFKA_DRIFT_INTERVAL: '10s' };
/** Connect takes long to load its plugins. */
const START = { timeout: 240_000, interval: 500 };
/** PostgreSQL stores a text of this size outside its row (TOAST). */
const LONG_NOTE = "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 200) n)";

/** Has the columns of the guide's table of tests, with values on both sides of each. */
const KINDS = `
  CREATE TABLE kinds (id int PRIMARY KEY, region text, total int, note text, code char(4), due date, made timestamp,
    paid timestamptz, price numeric(9,2));
  INSERT INTO kinds VALUES
    (1, 'eu', 51, 'gift', 'ab', '2026-05-31', '2026-05-31 23:59:59.999999', '2026-06-01 01:00+02', 10.01),
    (2, 'uk', 50, 'gifts', 'abc', '2026-06-01', '2026-06-01', '2026-06-01Z', 10),
    (3, 'us', 99, 'a gift', 'a', '1969-12-31', '1969-12-31', '2026-05-31 23:00-02', -20),
    (4, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)`;

/** Returns the guide's pairs of SQL and CEL, with whole paths. */
function translations(): [string, string][] {
  const section = readFileSync(PAGE, 'utf8').split('## From SQL to CEL')[1]!.split('\n## ')[0]!;
  const column = /\b(region|total|note|code|due|made|paid|price)\b/g;
  return [...section.matchAll(/\| `([^`]+)` \| `([^`]+)` \|$/gm)]
    .slice(1)
    .map(([, sql, test]) => [sql!, test!.replaceAll(column, 'payload.payload.after.$1')]);
}

interface Row {
  readonly id: number;
}

async function connectTo(port: number, database: string): Promise<pg.Client> {
  const client = new pg.Client({ host: '127.0.0.1', port, user: 'winnow', database });
  await client.connect();
  onTestFinished(() => client.end());
  return client;
}

async function select(database: pg.Client, table: string, where = 'true', columns = '*'): Promise<Row[]> {
  return (await database.query<Row>(`SELECT ${columns} FROM ${table} WHERE ${where} ORDER BY id`)).rows;
}

function start(...command: Parameters<typeof spawnClass>): ChildProcess {
  const child = spawnClass(...command);
  const ended = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await ended;
  });
  return child;
}

/** Returns what reads the KTable's rows. */
function startKTable(folder: string, address: string, topic: string): () => Promise<Row[] | undefined> {
  const child = start(folder, 'Tables', address, `table-of-${topic}`, topic);
  const lines = createInterface({ input: child.stdout! })[Symbol.asyncIterator]();
  return async () => {
    child.stdin!.write(`${topic}\n`);
    const rows = JSON.parse((await lines.next()).value) as Row[] | null;
    return rows?.sort((one, other) => one.id - other.id);
  };
}

/** Makes 150 changes. New keys start at `firstId`. */
async function changeRows(shop: pg.Client, random: Seeded, firstId: number, column = 'region'): Promise<void> {
  for (let id = firstId; id < firstId + 150; id++) {
    const rows = await select(shop, 'orders', 'true', 'id');
    const [region, total] = [random.pick(["'eu'", "'us'"]), random.below(100)];
    const insert = `INSERT INTO orders VALUES (${id}, ${region}, ${total}, ${random.pick(['NULL', "'é'", LONG_NOTE])})`;
    const change = random.pick([
      `UPDATE orders SET total = ${total}`,
      `UPDATE orders SET ${column} = ${region}`,
      `UPDATE orders SET id = ${id}, ${column} = ${region}`,
      'DELETE FROM orders',
    ]);
    await shop.query(rows.length < 20 || random.chance(0.3) ? insert : `${change} WHERE id = ${random.pick(rows).id}`);
  }
}

it(
  "the sink's table and a KTable equal the query, across a restart, a rebuild and a rename",
  { timeout: 900_000 },
  async () => {
    const scene = await Scene.start({});
    onTestFinished(() => scene.stop());
    await scene.listen(WATCHING);
    const [port, connectPort] = (await freePorts(2)) as [number, number];
    const server = await startPostgres({
      settings: ['wal_level=logical', 'listen_addresses=127.0.0.1', `port=${port}`],
    });
    onTestFinished(() => server.stop());
    const admin = await connectTo(port, 'postgres');
    for (const name of ['shop', 'europe']) await admin.query(`CREATE DATABASE ${name}`);
    const [shop, europe] = [await connectTo(port, 'shop'), await connectTo(port, 'europe')];

    const recipe = new Recipe(PAGE, {
      '5432': String(port),
      'localhost:9092': scene.broker.address,
      '127.0.0.1:9192': scene.address,
      '127.0.0.1:8083': `127.0.0.1:${connectPort}`,
      '/opt/debezium': PLUGINS,
      'list=public.orders': 'list=public.orders,public.kinds',
    });
    writeKafkaTools(recipe.folder);
    const connectors = `http://127.0.0.1:${connectPort}/connectors`;
    const fileOf = (name: string): string => readFileSync(join(recipe.folder, name), 'utf8');
    /** `other` is the name of another view and its sink. */
    const follow = async (words: string, other?: string): Promise<void> => {
      const inPage = recipe.commands.find((text) => text.includes(words));
      expect(inPage, words).toBeDefined();
      const block =
        other === undefined ? inPage! : inPage!.replaceAll(/eu-orders|(?<=connectors\/|connect-)sink/g, other);
      const { code, out, error } = await recipe.run('set -e', `export WINNOW_ADDRESS=${scene.httpAddress}`, block);
      expect(code, out + error).toBe(0);
    };
    const rebuild = async (other?: string): Promise<void> => {
      await follow('/stop', other);
      const status = `${connectors}/${other ?? 'sink'}/status`;
      await eventually(async () => expect(await (await fetch(status)).text()).toContain('"tasks":[]'));
      await europe.query(`TRUNCATE ${other ?? 'orders'}`);
      await follow('--to-latest', other);
      await shop.query(fileOf('snapshot.sql'));
    };
    const addSink = async (table: string, topics: string, address: string): Promise<void> => {
      const own = { topics, 'collection.name.format': table, 'consumer.override.bootstrap.servers': address };
      const body = JSON.stringify({ ...JSON.parse(fileOf('sink.json')), ...own });
      const headers = { 'content-type': 'application/json' };
      const reply = await fetch(`${connectors}/${table}/config`, { method: 'PUT', headers, body });
      expect(reply.status, await reply.text()).toBe(201);
    };
    const expectCopy = (table: string, where?: string, columns?: string): Promise<void> =>
      eventually(async () =>
        expect(await select(europe, table), table).toEqual(await select(shop, 'orders', where, columns)),
      );

    await shop.query(fileOf('orders.sql') + KINDS);
    start(recipe.folder, 'org.apache.kafka.connect.cli.ConnectStandalone', 'connect.properties', 'source.properties');
    await vi.waitFor(async () => expect((await fetch(`${connectors}/source/tasks/0/status`)).status).toBe(200), START);
    await eventually(async () => expect((await scene.log({ name: BASE, partitions: [0] })).records).toHaveLength(3));
    const kinds = 'shop.public.kinds';
    await eventually(async () => expect((await scene.log({ name: kinds, partitions: [0] })).records).toHaveLength(4));
    expect(translations()).toHaveLength(9);
    for (const [sql, test] of translations()) {
      const { out, error } = await recipe.run(`winnow grep '${test}' kafka://${scene.broker.address}/${kinds}`);
      const found = out.split('\n').flatMap((line) => (line ? { id: JSON.parse(line).payload.after.id } : []));
      expect(found, `${test} ${error}`).toEqual(await select(shop, 'kinds', sql, 'id'));
    }
    await addSink('whole', BASE, scene.broker.address);
    await expectCopy('whole');
    const wholeKTable = startKTable(recipe.folder, scene.broker.address, BASE);
    await eventually(async () => expect(await wholeKTable()).toHaveLength(3));

    await follow('create eu-orders');
    await follow('@sink.json');
    await follow('create eu-latest');
    const kTable = startKTable(recipe.folder, scene.address, 'eu-latest');
    const filter = cel`payload.payload.after.region == "eu"`;
    const hide = ['payload.payload.before.note', 'payload.payload.after.note'];
    const winnow = new Winnow({ address: scene.httpAddress, onWarning: () => undefined });
    await winnow.view('ordinary').create(BASE, { ...filter, as_table: 'none' });
    await winnow.view('hiding').create(BASE, { ...filter, as_table: 'debezium', hide });
    for (const view of ['ordinary', 'hiding']) await addSink(view, view, scene.address);
    const expectAllTables = async (): Promise<void> => {
      await expectCopy('whole');
      await expectCopy('orders', IN_EUROPE);
      await expectCopy('hiding', IN_EUROPE, 'id, region, total');
      await eventually(async () => expect(await wholeKTable()).toEqual(await select(shop, 'orders')));
      await eventually(async () => expect(await kTable()).toEqual(await select(shop, 'orders', IN_EUROPE)));
    };
    await expectAllTables();

    const random = new Seeded(fuzzSeed(1));
    await changeRows(shop, random, 1000);
    await expectAllTables();
    // Winnow is killed while changes are under way, and more are made without it.
    await changeRows(shop, random, 2000);
    await scene.killProxy();
    await changeRows(shop, random, 3000);
    await scene.listen(WATCHING);
    await changeRows(shop, random, 4000);
    await shop.query("INSERT INTO orders VALUES (5000, 'eu', 70), (5001, 'eu', 10)");
    await expectAllTables();

    await eventually(async () => expect(await select(europe, 'ordinary', 'id = 5001')).toHaveLength(1));
    expect((await select(europe, 'ordinary')).length).toBeGreaterThan((await select(europe, 'orders')).length);

    await follow('view change');
    await rebuild();
    await expectCopy('orders', `${IN_EUROPE} AND total > 50`);

    await shop.query("TRUNCATE orders; INSERT INTO orders VALUES (1, 'eu', 60), (2, 'us', 60)");
    await expectCopy('whole');
    await expectCopy('orders', IN_EUROPE);
    await expectCopy('hiding', IN_EUROPE, 'id, region, total');

    // Only the guide's view is prepared for the rename.
    await follow('after.area');
    await changeRows(shop, random, 6000);
    await shop.query("INSERT INTO orders VALUES (7000, 'eu', 70)");
    await expectCopy('whole');
    await expectCopy('orders', `${IN_EUROPE} AND total > 50`);
    await expectCopy('hiding', IN_EUROPE, 'id, region, total');
    const frozen = await select(europe, 'hiding');
    await shop.query('ALTER TABLE orders RENAME region TO area');
    for (const table of ['whole', 'orders', 'hiding']) await europe.query(`ALTER TABLE ${table} RENAME region TO area`);
    await changeRows(shop, random, 8000, 'area');
    const afterRename = "area = 'eu' AND total > 50";
    await expectCopy('whole');
    await expectCopy('orders', afterRename);
    const codesOf = async (name: string): Promise<string[]> =>
      conditionsOf(await new Winnow({ address: scene.httpAddress }).view(name).status()).map(({ code }) => code);
    await eventually(async () => expect(await codesOf('ordinary')).toEqual(['schema_drift']));
    for (const name of ['hiding', 'eu-latest'])
      await eventually(async () => expect((await codesOf(name)).toSorted(), name).toEqual(['schema_drift', 'stuck']));
    expect(await codesOf('eu-orders')).toEqual([]);
    expect(await select(europe, 'hiding', 'true', 'id')).toEqual(frozen.map(({ id }) => ({ id })));

    const inBothNames = cel`payload.payload.after.region == "eu" || payload.payload.after.area == "eu"`;
    const restarted = new Winnow({ address: scene.httpAddress, onWarning: () => undefined });
    await restarted.view('hiding').change({ ...inBothNames, hide }, { widen: true, overrule: ['table_changed'] });
    await changeRows(shop, random, 9000, 'area');
    await expectCopy('hiding', "area = 'eu'", 'id, area, total');
    await expectCopy('orders', afterRename);
    await expectCopy('whole');
    for (const name of ['eu-orders', 'hiding'])
      await eventually(async () => expect(await codesOf(name), name).toEqual([]));
  },
);
