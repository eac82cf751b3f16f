/** The files that the features read. Each is written when a feature first needs it. */
import { hash } from 'node:crypto';
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32, deflateRawSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { Packr } from 'msgpackr';
import { eventsDataset } from '../../test/support/datasets/events.js';
import { encodeCbor } from '../../test/support/datasets/orbit-codecs.js';
import { type Order, ORDER_SCHEMAS, orderAt } from '../../test/support/datasets/orders.js';
import { kafkaBatch, type KafkaBatchInput, varint } from '../../test/support/kafka/kafka-writer.js';
import { encodeIggySegment } from '../../test/support/segment/iggy-frames.js';
import { writeUnlessKept } from '../support/data-folder.js';

/** Returns the path of a file or folder in `folder` that holds so many records. */
export type Input = (folder: string, records: number) => string;

/** The subfolder that is laid out like a Kafka broker's data folder. */
export const TOPICS_FOLDER = 'topics';
export const SEGMENT_FILE = '00000000000000000000.log';
/** About 16 kB of orders, which is the default of Kafka's Java producer. */
export const BATCH_RECORDS = 25;
const FILE_RECORDS = 30;
const AVRO_BLOCK_RECORDS = 200;

function defineInput(name: string, write: (path: string, records: number, folder: string) => void): Input {
  return (folder, records) =>
    writeUnlessKept(join(folder, name.replace('#', String(records))), (path) => write(path, records, folder));
}

/** Yields the numbers below `count`, in lists of `length`. */
export function* chunksOf(count: number, length: number): Generator<number[]> {
  for (let first = 0; first < count; first += length)
    yield Array.from({ length: Math.min(length, count - first) }, (_, step) => first + step);
}

function writeParts(path: string, parts: Iterable<string | Uint8Array>): void {
  const descriptor = openSync(path, 'w');
  for (const part of parts) writeFileSync(descriptor, part);
  closeSync(descriptor);
}

function linesInput(name: string, lineAt: (index: number, records: number) => string): Input {
  return defineInput(name, (path, records) => {
    const format = (indexes: number[]): string => indexes.map((index) => `${lineAt(index, records)}\n`).join('');
    writeParts(path, chunksOf(records, 1000).map(format));
  });
}

const orderText = (index: number): string => JSON.stringify(orderAt(index));
const events = eventsDataset();

export const LINES = linesInput('orders-#.ndjson', orderText);
export const EVENTS = linesInput('events-#.ndjson', (index) => Buffer.from(events.record(index).payload).toString());
export const PREFIXED = linesInput('compose-#.log', (index) => `web-1  | ${orderText(index)}`);
export const INDENTED = linesInput('indented-#.json', (index) => JSON.stringify(orderAt(index), null, 2));
export const DOCKER = linesInput('docker-#-json.log', (index) =>
  JSON.stringify({ log: `${orderText(index)}\n`, stream: 'stdout', time: '2026-01-01T00:00:00.000000000Z' }),
);

/** Orders with the kinds of value that some CEL functions need. */
export const REQUESTS = linesInput('requests-#.ndjson', (index) => {
  const { note, shipping, ...order } = orderAt(index);
  const ip = `10.${crc32(order.id) % 256}.${index % 256}.7`;
  return JSON.stringify({
    ...order,
    ip,
    tags: note.split(' '),
    body: JSON.stringify(shipping),
    data: btoa(order.channel),
  });
});

function derivedInput(name: string, convert: (lines: Buffer) => string | Uint8Array): Input {
  return defineInput(name, (path, records, folder) =>
    writeFileSync(path, convert(readFileSync(LINES(folder, records)))),
  );
}

const joinLines = (lines: Buffer): string => lines.toString().trimEnd().replaceAll('\n', ',');

export const ARRAY = derivedInput('array-#.json', (lines) => `[${joinLines(lines)}]`);
export const WRAPPED = derivedInput('wrapped-#.json', (lines) => `{"Records":[${joinLines(lines)}]}`);
export const GZIP = derivedInput('orders-#.ndjson.gz', (lines) => gzipSync(lines));
export const ZSTD = derivedInput('orders-#.ndjson.zst', (lines) => zstdCompressSync(lines));

export const SMALL_FILES = defineInput('files-#', (path, records) => {
  mkdirSync(path);
  for (const indexes of chunksOf(records, FILE_RECORDS))
    writeFileSync(join(path, `${indexes[0]}.ndjson`), `${indexes.map(orderText).join('\n')}\n`);
});

/** The ids of a hundredth of the orders, one on each line. */
export const IDS = defineInput('ids-#.txt', (path, records) =>
  writeParts(
    path,
    chunksOf(records, 100).map(([first]) => `${orderAt(first!).id}\n`),
  ),
);

/** An Iggy segment whose records have random ids of 128 bits, as Iggy gives them, and no headers. */
export const IGGY_SEGMENT = defineInput('orders-#.iggy.log', (path, records) => {
  const recordAt = (offset: number) => {
    const order = orderAt(offset);
    const timestamp = BigInt(Date.parse(order.created_at)) * 1000n;
    const id = BigInt(`0x${hash('md5', order.id)}`);
    return { offset, id, timestamp, originTimestamp: timestamp, payload: Buffer.from(JSON.stringify(order)) };
  };
  writeParts(
    path,
    chunksOf(records, 1000).map((offsets) => encodeIggySegment(offsets.map(recordAt))),
  );
});

function avroInput(codec: string, compress: (block: Buffer) => Buffer): Input {
  const sync = Buffer.alloc(16, 0xa5);
  const sized = (bytes: Buffer): Uint8Array[] => [varint(bytes.length), bytes];
  const metadata = ['avro.schema', ORDER_SCHEMAS.avro.text, 'avro.codec', codec].map((text) => Buffer.from(text));
  const header = Buffer.concat([Buffer.from('Obj\x01'), varint(2), ...metadata.flatMap(sized), varint(0), sync]);
  function encodeBlock(indexes: number[]): Buffer {
    const block = Buffer.concat(indexes.map((index) => ORDER_SCHEMAS.avro.encode(orderAt(index))));
    return Buffer.concat([varint(indexes.length), ...sized(compress(block)), sync]);
  }
  return defineInput(`orders-${codec}-#.avro`, (path, records) =>
    writeParts(path, [header, ...chunksOf(records, AVRO_BLOCK_RECORDS).map(encodeBlock)]),
  );
}

export const AVRO_FILE = avroInput('null', (block) => block);
export const DEFLATED_AVRO_FILE = avroInput('deflate', (block) => deflateRawSync(block));

/** A Kafka partition's folder. Each order has its customer as the key, its own time, and two headers. */
function topicInput(
  name: string,
  encode: (order: Order) => string | Uint8Array,
  codec?: KafkaBatchInput['codec'],
): Input {
  function encodeBatch(indexes: number[]): Uint8Array {
    const records = indexes.map(orderAt).map((order) => ({
      key: order.customer.id,
      value: encode(order),
      timestamp: Date.parse(order.created_at),
      headers: Object.entries({ channel: order.channel, trace: order.trace_id }),
    }));
    return kafkaBatch({ baseOffset: indexes[0]!, records, ...(codec && { codec }) });
  }
  return defineInput(`${TOPICS_FOLDER}/${name}#-0`, (path, records) => {
    mkdirSync(path);
    writeParts(join(path, SEGMENT_FILE), chunksOf(records, BATCH_RECORDS).map(encodeBatch));
  });
}

function withPrefix({ prefix, encode }: typeof ORDER_SCHEMAS.avro): (order: Order) => Uint8Array {
  return (order) => Buffer.concat([prefix, encode(order)]);
}

const packr = new Packr({ useRecords: false, variableMapSize: true });

export const TOPICS = {
  json: topicInput('json', JSON.stringify),
  cbor: topicInput('cbor', encodeCbor),
  msgpack: topicInput('msgpack', (order) => Buffer.from(packr.pack(order))),
  avro: topicInput('avro', withPrefix(ORDER_SCHEMAS.avro)),
  protobuf: topicInput('protobuf', withPrefix(ORDER_SCHEMAS.protobuf)),
  gzipBatches: topicInput('gzip', JSON.stringify, [1, (batch) => gzipSync(batch)]),
  zstdBatches: topicInput('zstd', JSON.stringify, [4, (batch) => zstdCompressSync(batch)]),
  gzipPayloads: topicInput('packed', (order) => gzipSync(JSON.stringify(order))),
};
