/** How the benchmark's own readers fetch, and find the records in a reply. They know zstd and gzip, and no aborts. */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { decompress, init } from '@bokuweb/zstd-wasm';
import { readAddress } from '../../../src/config/broker-url.js';
import { BrokerConnection } from '../../../src/connectors/kafka/client/connection.js';
import { FETCH_BY_NAME } from '../../../src/connectors/kafka/client/requests.js';
import * as layout from '../../../src/engine/segment/kafka/layout.js';
import { GZIP } from '../../../src/engine/segment/kafka/pack.js';
import { Varints } from '../../../src/engine/segment/kafka/varints.js';

/** Those of Kafka's clients. */
const FETCH_DEFAULTS = { waitMs: 500, bytesMin: 1, bytesMax: 50 << 20, isCommitted: true };
const PARTITION_BYTES_MAX = 1 << 20;

const varints = new Varints();
await init();

/** With the user `-` there is no login, and with the CA `-` no TLS. A user's password is its name. */
export function connectAs(user: string, ca: string, address: string): Promise<BrokerConnection> {
  const login = user === '-' ? undefined : ({ mechanism: 'plain', user, password: user } as const);
  return BrokerConnection.open(readAddress(address)!, {
    tls: ca === '-' ? undefined : { ca: readFileSync(ca) },
    login,
  });
}

/** Fetches all partitions without a session, and moves `positions` past what came. Throws at any error. */
export async function fetchOnce(
  connection: BrokerConnection,
  name: string,
  positions: number[],
  visit: (partition: number, offset: number, value: Uint8Array) => void,
): Promise<void> {
  const partitions = positions.map((at, index) => ({ index, offset: BigInt(at), bytesMax: PARTITION_BYTES_MAX }));
  const request = { ...FETCH_DEFAULTS, topics: [{ name, partitions }] };
  const reply = await connection.send(FETCH_BY_NAME.createRequest(request, (whole) => whole));
  if (reply.error !== 0) throw new Error(`A fetch of ${name} returned Kafka error ${reply.error}`);
  for (const { index, error, records } of reply.topics[0]?.partitions ?? []) {
    if (error !== 0) throw new Error(`A fetch of ${name} returned Kafka error ${error}`);
    if (records.length === 0) continue;
    positions[index] = walk(records, positions[index]!, (offset, value) => visit(index, offset, value));
  }
}

/** Visits the records from `position` on, and returns the next position. The last batch may be cut. */
function walk(batches: Uint8Array, position: number, visit: (offset: number, value: Uint8Array) => void): number {
  const view = new DataView(batches.buffer, batches.byteOffset, batches.length);
  let next = position;
  for (let at = 0; at + layout.RECORDS_AT <= batches.length;) {
    const end = at + layout.LENGTH_COUNTS_FROM + view.getInt32(at + layout.LENGTH_AT);
    if (end > batches.length) break;
    const baseOffset = layout.readLong(view, at);
    const attributes = view.getInt16(at + layout.BATCH_ATTRIBUTES_AT);
    const isControl = (attributes & layout.CONTROL_BIT) !== 0;
    const stored = batches.subarray(at + layout.RECORDS_AT, end);
    const codec = attributes & layout.CODEC_BITS;
    // By default, a view of a zstd topic sends gzip to a client that Winnow doesn't know.
    const records = codec === 0 ? stored : codec === GZIP ? gunzipSync(stored) : decompress(stored);
    varints.start(records, isControl ? records.length : 0, records.length);
    while (varints.at < records.length) {
      const recordEnd = varints.next() + varints.at;
      // Skips the attributes and the time.
      varints.at += 1;
      varints.nextLong();
      const offset = baseOffset + varints.next();
      const keyBytes = Math.max(varints.next(), 0);
      varints.at += keyBytes;
      const valueBytes = varints.next();
      if (offset >= next) visit(offset, records.subarray(varints.at, varints.at + valueBytes));
      varints.at = recordEnd;
    }
    next = Math.max(next, baseOffset + view.getInt32(at + layout.LAST_OFFSET_DELTA_AT) + 1);
    at = end;
  }
  return next;
}
