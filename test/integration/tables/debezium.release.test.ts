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
import { startPostgres } from '../../support/catalog/postgres.js';
import { freePorts } from '../../support/free-ports.js';
import { fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';
import { Recipe } from '../docs/recipe.js';
import { eventually, Scene } from '../listener/scene.js';
import { PLUGINS, spawnClass } from './programs.js';

const PAGE = 'docs/guides/copy-part-of-a-table.md';
const BASE = 'shop.public.orders';
const IN_EUROPE = "region = 'eu'";
/** Connect takes long to load its plugins. */
const START = { timeout: 240_000, interval: 500 };
/** PostgreSQL stores a text of this size outside its row (TOAST). */
const LONG_NOTE = "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 200) n)";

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
async function changeRows(shop: pg.Client, random: Seeded, firstId: number): Promise<void> {
  for (let id = firstId; id < firstId + 150; id++) {
    const rows = await select(shop, 'orders', 'true', 'id');
    const [region, total] = [random.pick(["'eu'", "'us'"]), random.below(100)];
    const insert = `INSERT INTO orders VALUES (${id}, ${region}, ${total}, ${random.pick(['NULL', "'é'", LONG_NOTE])})`;
    const change = random.pick([
      `UPDATE orders SET total = ${total}`,
      `UPDATE orders SET region = ${region}`,
      `UPDATE orders SET id = ${id}, region = ${region}`,
      'DELETE FROM orders',
    ]);
    await shop.query(rows.length < 20 || random.chance(0.3) ? insert : `${change} WHERE id = ${random.pick(rows).id}`);
  }
}

it("the sink's table and a KTable equal the query, across a restart of Winnow", { timeout: 900_000 }, async () => {
  const scene = await Scene.start({});
  onTestFinished(() => scene.stop());
  await scene.listen();
  const [port, connectPort] = (await freePorts(2)) as [number, number];
  const server = await startPostgres({ settings: ['wal_level=logical', 'listen_addresses=127.0.0.1', `port=${port}`] });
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
  });
  const connectors = `http://127.0.0.1:${connectPort}/connectors`;
  const fileOf = (name: string): string => readFileSync(join(recipe.folder, name), 'utf8');
  const follow = async (words: string): Promise<void> => {
    const block = recipe.commands.find((text) => text.includes(words));
    expect(block, words).toBeDefined();
    const { code, out, error } = await recipe.run('set -e', `export WINNOW_ADDRESS=${scene.httpAddress}`, block!);
    expect(code, out + error).toBe(0);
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

  await shop.query(fileOf('orders.sql'));
  start(recipe.folder, 'org.apache.kafka.connect.cli.ConnectStandalone', 'connect.properties', 'source.properties');
  await vi.waitFor(async () => expect((await fetch(`${connectors}/source/tasks/0/status`)).status).toBe(200), START);
  await eventually(async () => expect((await scene.log({ name: BASE, partitions: [0] })).records).toHaveLength(3));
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
  await winnow.view('ordinary').create(BASE, filter);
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
  await scene.killListener();
  await changeRows(shop, random, 3000);
  await scene.listen();
  await changeRows(shop, random, 4000);
  await shop.query("INSERT INTO orders VALUES (5000, 'eu', 70), (5001, 'eu', 10)");
  await expectAllTables();

  await eventually(async () => expect(await select(europe, 'ordinary', 'id = 5001')).toHaveLength(1));
  expect((await select(europe, 'ordinary')).length).toBeGreaterThan((await select(europe, 'orders')).length);

  await follow('view change');
  await eventually(async () => expect(await (await fetch(`${connectors}/sink/status`)).text()).toContain('"tasks":[]'));
  await europe.query('TRUNCATE orders');
  await follow('/resume');
  await expectCopy('orders', `${IN_EUROPE} AND total > 50`);

  await shop.query("TRUNCATE orders; INSERT INTO orders VALUES (1, 'eu', 60), (2, 'us', 60)");
  await expectCopy('whole');
  await expectCopy('orders', IN_EUROPE);
  await expectCopy('hiding', IN_EUROPE, 'id, region, total');
});
