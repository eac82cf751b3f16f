/** Finds one order in a sink's archive of small gzip files, and in a partition of Avro or Protobuf whose keys have a schema. */
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import avro from 'avsc';
import { fileNameOf } from '../../../../src/engine/source/files/segment-name.js';
import { outputOf } from '../../../../test/support/installed.js';
import { kafkaBatch } from '../../../../test/support/kafka/kafka-writer.js';
import { MockRegistry } from '../../../../test/support/mock-registry.js';
import { type Order, ORDER_SCHEMAS, orderAt, type OrderSchema } from '../../../../test/support/datasets/orders.js';
import { buildsOf, isWanted, type Plan, race, type Side } from './race.js';

const [FILES, FILE_ORDERS] = [1000, 520];
const [BATCHES, BATCH_ORDERS] = [6000, 50];

/** An order's `seq` gets this added, so that it has ten digits. Avro's `int` has room for that. */
const FIRST_NUMBER = 2_000_000_000;

const AVRO_KEY = {
  type: 'record',
  name: 'Key',
  fields: [
    { name: 'shop', type: 'string' },
    { name: 'customer', type: 'string' },
  ],
};
const PROTOBUF_KEY = 'syntax = "proto3"; message Key { string shop = 1; string customer = 2; }';
const avroKey = avro.Type.forSchema(AVRO_KEY as avro.Schema);

const KEYS: Record<'text' | 'avro' | 'protobuf', (order: Order) => Buffer> = {
  text: ({ customer }) => Buffer.from(customer.id),
  avro: ({ customer }) => Buffer.from([0, 0, 0, 0, 11, ...avroKey.toBuffer({ shop: 'eu', customer: customer.id })]),
  protobuf: ({ customer: { id } }) => Buffer.from(`\0\0\0\0\x0c\0\x0a\x02eu\x12${String.fromCharCode(id.length)}${id}`),
};

/** Connect writes a time as a timestamp, and money as a decimal. */
const TYPED_AVRO = ORDER_SCHEMAS.avro.text
  .replace('"created_at","type":"string"', '"created_at","type":{"type":"long","logicalType":"timestamp-millis"}')
  .replaceAll('"double"', '{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}');
const typedAvro = avro.Type.forSchema(JSON.parse(TYPED_AVRO) as avro.Schema);

const SCHEMAS: Record<'avro' | 'typed-avro' | 'protobuf', OrderSchema> = {
  ...ORDER_SCHEMAS,
  'typed-avro': {
    id: 3,
    type: 'AVRO',
    text: TYPED_AVRO,
    prefix: Uint8Array.of(0, 0, 0, 0, 3),
    encode: (order) =>
      typedAvro.toBuffer({
        ...order,
        created_at: Date.parse(order.created_at),
        items: order.items.map((item) => ({ ...item, price: centsOf(item.price) })),
        total: centsOf(order.total),
      }),
  },
};

function centsOf(amount: number): Buffer {
  const bytes = Buffer.alloc(3);
  bytes.writeIntBE(Math.round(amount * 100), 0, bytes.length);
  return bytes;
}

export async function raceGzipFiles(plan: Plan, python: string): Promise<void> {
  const name = 'Files: 1,000 small gzip files';
  if (!isWanted(plan, name)) return;
  const folder = join(plan.folder, 'archive');
  mkdirSync(folder);
  for (let file = 0; file < FILES; file++) {
    const lines = Array.from(
      { length: FILE_ORDERS },
      (_, at) => `${JSON.stringify(orderAt(file * FILE_ORDERS + at))}\n`,
    );
    writeFileSync(join(folder, `orders-0-${file * FILE_ORDERS}.gz`), gzipSync(lines.join('')));
  }
  const { id } = orderAt(FILES * FILE_ORDERS - 1000);
  const query = `SELECT id FROM read_ndjson('${folder}/*.gz') WHERE id = '${id}'`;
  const peers: Side[] = [
    { name: 'ripgrep', command: ['rg', '-zF', id, folder], prints: id },
    { name: 'DuckDB', command: [python, '-c', `import duckdb; print(duckdb.sql("${query}").fetchall())`], prints: id },
  ];
  const installed = [outputOf('rg', '--version'), outputOf(python, '-c', 'import duckdb')];
  await race(plan, name, [
    ...buildsOf(plan, ['-F', id, folder]),
    ...peers.filter((_, at) => installed[at] !== undefined),
  ]);
}

export async function raceSchemas(plan: Plan): Promise<void> {
  const registry = await new MockRegistry().start();
  for (const { id, text, type } of Object.values(SCHEMAS)) registry.add(id, text, [], type);
  registry.add(11, JSON.stringify(AVRO_KEY));
  registry.add(12, PROTOBUF_KEY, [], 'PROTOBUF');
  const wanted = BATCHES * BATCH_ORDERS - 1000;
  const texts = { 'a UUID': orderAt(wanted).id, 'ten digits': String(FIRST_NUMBER + wanted) };
  try {
    for (const [codec, keys] of [
      ['typed-avro', 'avro'],
      ['typed-avro', 'text'],
      ['avro', 'avro'],
      ['avro', 'text'],
      ['protobuf', 'protobuf'],
    ] as const) {
      let folder: string | undefined;
      for (const [kind, text] of Object.entries(texts)) {
        const name = `Schemas: ${kind} in ${codec}, ${keys} keys`;
        if (!isWanted(plan, name)) continue;
        folder ??= writePartition(join(plan.folder, `${codec}.${keys}-0`), codec, KEYS[keys]);
        await race(plan, name, buildsOf(plan, ['-F', text, folder, '--schema-registry', registry.url]));
      }
    }
  } finally {
    await registry.stop();
  }
}

function writePartition(folder: string, codec: keyof typeof SCHEMAS, keyOf: (order: Order) => Buffer): string {
  const schema = SCHEMAS[codec];
  const log = join(folder, fileNameOf(0));
  let position = 0;
  mkdirSync(folder);
  for (let baseOffset = 0; baseOffset < BATCHES * BATCH_ORDERS; baseOffset += BATCH_ORDERS) {
    const records = Array.from({ length: BATCH_ORDERS }, (_, at) => {
      const order = { ...orderAt(baseOffset + at), seq: FIRST_NUMBER + baseOffset + at };
      return { key: keyOf(order), value: Buffer.concat([schema.prefix, schema.encode(order)]) };
    });
    const batch = kafkaBatch({ baseOffset, records });
    appendFileSync(log, batch);
    // As in a broker's folder, the index has each batch's last offset and its position.
    const entry = Buffer.alloc(8);
    entry.writeInt32BE(baseOffset + BATCH_ORDERS - 1);
    entry.writeInt32BE(position, 4);
    if (position > 0) appendFileSync(log.replace(/log$/, 'index'), entry);
    position += batch.length;
  }
  return folder;
}
