/** The files and filters of the warm scans. */
import { closeSync, openSync, writeFileSync } from 'node:fs';
import { kafkaBatch } from '../../../test/support/kafka/kafka-writer.js';
import { type Condition, formatExpression } from '../../support/databases.js';
import type { Dataset } from '../../../test/support/datasets/dataset.js';
import { eventsDataset } from '../../../test/support/datasets/events.js';
import { IRREGULAR } from '../../../test/support/datasets/irregular.js';
import { encodeCbor } from '../../../test/support/datasets/orbit-codecs.js';
import { orbitDataset } from '../../../test/support/datasets/orbit.js';
import { type Order, ORDER_SCHEMAS, orderAt, ORDERS } from '../../../test/support/datasets/orders.js';
import { SMALL } from '../../../test/support/datasets/small.js';
import { webhooksDataset } from '../../../test/support/datasets/webhooks.js';
import { writeSegmentFile } from '../../../test/support/datasets/write.js';

export interface DataFile {
  readonly name: string;
  readonly format: 'ndjson' | 'kafka';
  /** The options of a filter that reads this file. */
  readonly options: object;
  /** For JSON. A file in a binary codec has as many records, and so is smaller. */
  readonly recordsPerMb: number;
  write(path: string, records: number): void;
}

export interface ScanCase {
  readonly name: string;
  readonly file: DataFile;
  readonly expression: string;
  /** The same filter for the peers. A case without it only compares builds. */
  readonly condition?: Condition;
}

/** The default of Kafka's Java producer. */
const BATCH_BYTES = 16_384;
/** About what the key, the headers and the framing add to a payload. */
const RECORD_OVERHEAD_BYTES = 80;
const ORDERS_PER_MB = 1830;

function linesFile(dataset: Dataset, recordsPerMb: number): DataFile {
  const write = (path: string, records: number): void => void writeSegmentFile(dataset, 'ndjson', records, path);
  return { name: `${dataset.name} lines`, format: 'ndjson', options: { codec: 'json' }, recordsPerMb, write };
}

/** Uncompressed batches of orders, each with a key and two headers. */
function kafkaFile(codec: string, encode: (order: Order) => Uint8Array, options: object = {}): DataFile {
  function write(path: string, count: number): void {
    const descriptor = openSync(path, 'w');
    for (let next = 0; next < count;) {
      const baseOffset = next;
      const records = [];
      for (let bytes = 0; bytes < BATCH_BYTES && next < count; next++) {
        const order = orderAt(next);
        const value = encode(order);
        const headers = [
          ['channel', order.channel],
          ['trace', order.trace_id],
        ] as const;
        records.push({ key: order.customer.id, value, headers });
        bytes += value.length + RECORD_OVERHEAD_BYTES;
      }
      writeFileSync(descriptor, kafkaBatch({ baseOffset, records }));
    }
    closeSync(descriptor);
  }
  const name = `orders Kafka ${codec}`;
  return { name, format: 'kafka', options: { codec, ...options }, recordsPerMb: ORDERS_PER_MB, write };
}

function kafkaFileWithSchema(codec: keyof typeof ORDER_SCHEMAS): DataFile {
  const { id, prefix, encode } = ORDER_SCHEMAS[codec];
  return kafkaFile(codec, (order) => Buffer.concat([prefix, encode(order)]), { schema_refs: [id] });
}

function scanCase(file: DataFile, title: string, expression: string): ScanCase {
  return { name: `${file.name}, ${title}`, file, expression };
}

function peerCase(file: DataFile, title: string, ...condition: Condition): ScanCase {
  return { ...scanCase(file, title, formatExpression(condition)), condition };
}

const ORBIT_LINES = linesFile(orbitDataset(), 1660);
const ORDER_LINES = linesFile(ORDERS, ORDERS_PER_MB);
const SMALL_LINES = linesFile(SMALL, 10_500);
const EVENT_LINES = linesFile(eventsDataset(), 2500);
const ORDER_BATCHES = kafkaFile('json', (order) => Buffer.from(JSON.stringify(order)));
const EQUALITY = 'channel == "partner"';
/** It selects the same records as the equality, but has no text that the prefilter could search for. */
const INEQUALITIES = 'channel != "web" && channel != "ios" && channel != "android"';

export const SCAN_CASES: readonly ScanCase[] = [
  peerCase(ORBIT_LINES, 'nested equality', 'before.mode', '==', 'safe'),
  peerCase(ORBIT_LINES, 'range', 'source.slot', '<', 500),
  peerCase(ORDER_LINES, 'equality', 'channel', '==', 'partner'),
  peerCase(ORDER_LINES, 'range', 'total', '<', 37),
  peerCase(ORDER_LINES, 'contains', 'note', 'contains', 'side gate'),
  peerCase(linesFile(webhooksDataset(), 101), 'equality', 'action', '==', 'edited'),
  peerCase(SMALL_LINES, 'rare equality', 'device', '==', 'sensor-1234'),
  peerCase(SMALL_LINES, 'common equality', 'site', '==', 'hall-17'),
  scanCase(ORDER_LINES, 'three times !=', INEQUALITIES),
  scanCase(linesFile(IRREGULAR, 2200), 'equality', EQUALITY),
  scanCase(EVENT_LINES, 'equality', EQUALITY),
  scanCase(EVENT_LINES, 'three times !=', INEQUALITIES),
  scanCase(ORDER_BATCHES, 'equality', EQUALITY),
  scanCase(ORDER_BATCHES, 'two nested equalities', 'shipping.city == "Porto" && payment.provider == "invoice"'),
  scanCase(ORDER_BATCHES, 'three times !=', INEQUALITIES),
  scanCase(ORDER_BATCHES, 'regex', 'customer.email.matches("^user[0-9]*77@")'),
  scanCase(ORDER_BATCHES, 'exists', 'items.exists(item, item.qty > 4 && item.price > 190)'),
  scanCase({ ...ORDER_BATCHES, options: { codec: 'headers_only' } }, 'headers only', 'headers.channel == "partner"'),
  scanCase(kafkaFile('cbor', encodeCbor), 'equality', EQUALITY),
  scanCase(kafkaFileWithSchema('avro'), 'equality', EQUALITY),
  scanCase(kafkaFileWithSchema('protobuf'), 'equality', EQUALITY),
];
