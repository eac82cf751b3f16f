/**
 * Reads many views in one process, for when a process each wouldn't fit on the machine. It fetches with the defaults of
 * Kafka's clients and prints receipts. It knows neither compression nor transactions, and ends at the first error.
 *
 * Arguments: `ADDRESS PARTITIONS OFFSET USER|- VIEW...`
 */
import { writeSync } from 'node:fs';
import { readAddress } from '../../../src/config/broker-url.js';
import { BrokerConnection } from '../../../src/kafka/client/connection.js';
import { FETCH_BY_NAME } from '../../../src/kafka/client/questions.js';
import * as layout from '../../../src/segment/kafka/layout.js';
import { Varints } from '../../../src/segment/kafka/varints.js';

const FETCH_DEFAULTS = { waitMs: 500, bytesMin: 1, bytesMax: 50 << 20, isCommitted: true };
const PARTITION_BYTES_MAX = 1 << 20;
const STDOUT = 1;

const [address, partitionCount, fromOffset, user = '-', ...views] = process.argv.slice(2);
const login = user === '-' ? undefined : ({ mechanism: 'plain', user, password: user } as const);
const varints = new Varints();
await Promise.all(views.map(read));

async function read(name: string, reader: number): Promise<never> {
  const connection = await BrokerConnection.open(readAddress(address!)!, { tls: undefined, login });
  const positions = Array.from({ length: Number(partitionCount) }, () => Number(fromOffset));
  for (;;) {
    const partitions = positions.map((at, index) => ({ index, offset: BigInt(at), bytesMax: PARTITION_BYTES_MAX }));
    const request = { ...FETCH_DEFAULTS, topics: [{ name, partitions }] };
    const reply = await connection.ask(FETCH_BY_NAME.question(request, (whole) => whole));
    if (reply.error !== 0) throw new Error(`A fetch of ${name} returned Kafka error ${reply.error}`);
    let lines = '';
    for (const { index, error, records } of reply.topics[0]?.partitions ?? []) {
      if (error !== 0) throw new Error(`A fetch of ${name} returned Kafka error ${error}`);
      positions[index] = walk(records, positions[index]!, (offset, valueBytes) => {
        lines += `${reader} ${index} ${offset} ${valueBytes}\n`;
      });
    }
    if (lines !== '') writeSync(STDOUT, lines);
  }
}

/** Visits the records from `position` on, and returns the next position. The last batch may be cut. */
function walk(batches: Uint8Array, position: number, visit: (offset: number, valueBytes: number) => void): number {
  const view = new DataView(batches.buffer, batches.byteOffset, batches.length);
  let next = position;
  for (let at = 0; at + layout.RECORDS_AT <= batches.length;) {
    const end = at + layout.LENGTH_COUNTS_FROM + view.getInt32(at + layout.LENGTH_AT);
    if (end > batches.length) break;
    const baseOffset = layout.readLong(view, at);
    const isControl = (view.getInt16(at + layout.BATCH_ATTRIBUTES_AT) & layout.CONTROL_BIT) !== 0;
    varints.start(batches, isControl ? end : at + layout.RECORDS_AT, end);
    while (varints.at < end) {
      const recordEnd = varints.next() + varints.at;
      // Skips the attributes and the time.
      varints.at += 1;
      varints.nextLong();
      const offset = baseOffset + varints.next();
      const keyBytes = Math.max(varints.next(), 0);
      varints.at += keyBytes;
      if (offset >= next) visit(offset, varints.next());
      varints.at = recordEnd;
    }
    next = Math.max(next, baseOffset + view.getInt32(at + layout.LAST_OFFSET_DELTA_AT) + 1);
    at = end;
  }
  return next;
}
