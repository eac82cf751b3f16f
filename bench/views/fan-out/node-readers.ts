/**
 * Reads many views in one process, for when a process each wouldn't fit on the machine. It fetches with the defaults of
 * Kafka's clients and prints receipts. It knows no transactions, and ends at the first error.
 *
 * Arguments: `ADDRESS,... BASE|* PARTITIONS OFFSET USER|- CA|- length|checksum ARRIVAL_MS VIEW...`, with one address for
 * each view. Given a base of JSON, each reader fetches that, and keeps what its view would.
 */
import { writeSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { crc32c } from '@node-rs/crc32';
import { connectAs, fetchOnce } from './record-walk.js';

const STDOUT = 1;
/**
 * A broker queues only 50 new connections. And ours time out after 5 s, so a thousand TLS handshakes that share the
 * cores would all fail, however often they tried.
 */
const CONNECTS_AT_ONCE = 16;

const [addresses, base, partitionCount, fromOffset, user, ca, mark, arrivalMs, ...views] = process.argv.slice(2);
const addressList = addresses!.split(',');
const connections: ReturnType<typeof connectAs>[] = [];
for (const reader of views.keys()) connections.push(connect(reader));
if (Number(arrivalMs) === 0) await Promise.all(connections);
await Promise.all(views.map(read));

async function read(view: string, reader: number): Promise<never> {
  const connection = await connections[reader]!;
  const positions = Array.from({ length: Number(partitionCount) }, () => Number(fromOffset));
  const [topic, keeps] = base === '*' ? [view, () => true] : [base!, filterOf(view)];
  for (;;) {
    let lines = '';
    await fetchOnce(connection, topic, positions, (partition, offset, value) => {
      if (keeps(value))
        lines += `${reader} ${partition} ${offset} ${mark === 'length' ? value.length : crc32c(value)}\n`;
    });
    if (lines !== '') writeSync(STDOUT, lines);
  }
}

async function connect(reader: number): ReturnType<typeof connectAs> {
  await setTimeout(reader * Number(arrivalMs));
  await connections[reader - CONNECTS_AT_ONCE];
  return connectAs(user!, ca!, addressList[reader]!);
}

/** The view `slots-0-300` keeps the slots from 0 to 299. */
function filterOf(view: string): (value: Uint8Array) => boolean {
  const [, from, to] = view.split('-').map(Number);
  const decoder = new TextDecoder();
  return (value) => {
    const { source } = JSON.parse(decoder.decode(value)) as { source: { slot: number } };
    return source.slot >= from! && source.slot < to!;
  };
}
