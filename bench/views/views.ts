/**
 * What a view costs the listener: against a group's filter, and among many views against among ten. The sides take turns,
 * and must deliver the same records.
 */
import { crc32 } from 'node:zlib';
import { figure } from '../../src/cli/terminal-text.js';
import { readAddress } from '../../src/config/broker-url.js';
import { BrokerConnection } from '../../src/connectors/kafka/client/connection.js';
import { batchesFrom, topicsNamed } from '../../src/connectors/kafka/client/requests.js';
import { BATCH_ATTRIBUTES_AT, CONTROL_BIT, readLong } from '../../src/engine/segment/kafka/layout.js';
import { spreadOf } from '../support/harness.js';
import { processNanoseconds } from '../engine/macro/process-usage.js';
import { BATCH_RECORDS, type Stage } from './stage.js';
import { printHead, printRow, ratioOf } from './table.js';

const TOPIC = 'none';
const PERCENT = 5;
const FEW_VIEWS = 10;
/** Compiling counts in a process's CPU time, so these rounds aren't measured. */
const WARMUPS = 3;
/** A reply then has one match at most. With more room, its length depends on what the listener has filtered so far. */
const FETCH_BYTES = 1;
/** Every batch has a match, so a view that needs more Fetches than this to reach one is stuck. */
const FETCHES_MAX = 2 * BATCH_RECORDS;

/** Does one side's work on this stage, and returns a checksum of what arrived. */
type Side = readonly [stage: Stage, work: (stage: Stage) => Promise<number>];

export async function compareViews(few: Stage, records: number, rounds: number, views: number): Promise<void> {
  if (!(views >= FEW_VIEWS)) throw new Error(`Give at least ${FEW_VIEWS} views.`);
  await few.fill(TOPIC, 'none');
  await few.filter(TOPIC, 'filtered', PERCENT);
  const [ten, many] = [await few.withNewService(), await few.withNewService()];
  await few.view(TOPIC, 'view-0', PERCENT);

  const compare = async (name: string, count: number, first: Side, second: Side): Promise<void> => {
    const measured: (readonly [number, number])[] = [];
    let checksum: number | undefined;
    const time = async ([stage, work]: Side): Promise<number> => {
      const startNs = processNanoseconds(stage.servicePid);
      const found = await work(stage);
      if (found !== (checksum ??= found)) throw new Error(`The sides differ for "${name}".`);
      return (processNanoseconds(stage.servicePid) - startNs) / count;
    };
    for (let round = -WARMUPS; round < rounds; round += 1) {
      const isSwapped = round % 2 !== 0;
      const [a, b] = [await time(isSwapped ? second : first), await time(isSwapped ? first : second)];
      if (round >= 0) measured.push(isSwapped ? [b, a] : [a, b]);
    }
    const medians = [0, 1].map((side) => figure(Math.round(spreadOf(measured.map((one) => one[side]!)).median)));
    const ratio = ratioOf(spreadOf(measured.map(([a, b]) => b / a)));
    printRow([name, ...medians, ratio, checksum!.toString(16).padStart(8, '0')]);
  };

  console.log(`${figure(records)} records. The listener's CPU time is in nanoseconds.\n`);
  printHead(['Comparison', 'First', 'Second', 'Second ÷ first', 'Checksum']);
  const consume = (topic: string, group: string): Side => [
    few,
    async (stage) => (await stage.consume(stage.listener, topic, group)).checksum,
  ];
  await compare("A record: a group's filter, a view", records, consume(TOPIC, 'filtered'), consume('view-0', 'any'));

  for (let view = 0; view < views; view += 1) {
    // The smaller catalog adopts the topics that the larger one has made.
    for (const stage of view < FEW_VIEWS ? [many, ten] : [many]) await stage.view(TOPIC, `view-${view}`, PERCENT);
  }
  const among = `among ${FEW_VIEWS} views, among ${figure(views)}`;
  const requests = Math.floor(records / BATCH_RECORDS);
  const metadata = (stage: Stage): Promise<number> => askMetadata(stage, requests);
  await compare(`Metadata of a view: ${among}`, requests, [ten, metadata], [many, metadata]);
  const fetch = (stage: Stage): Promise<number> => fetchMatches(stage, requests);
  await compare(`Fetch of one match: ${among}`, requests, [ten, fetch], [many, fetch]);
}

function askMetadata(stage: Stage, count: number): Promise<number> {
  return repeat(stage, count, async (connection) => {
    const { error, id, leaders } = (await connection.send(topicsNamed(['view-0'])))[0]!;
    if (error !== 0) throw new Error(`Metadata returned Kafka error ${error}`);
    return `${id} ${leaders.length}`;
  });
}

function fetchMatches(stage: Stage, count: number): Promise<number> {
  // Backwards, because the listener asks the broker for more batches once a client reads on.
  return repeat(stage, count, (connection, batch) => nextMatch(connection, (count - 1 - batch) * BATCH_RECORDS));
}

/** A pass that runs out of time before the match gives only a marker. Like a consumer, this then reads on. */
async function nextMatch(connection: BrokerConnection, from: number): Promise<Uint8Array> {
  const view = { topic: 'view-0', topicId: '', partition: 0, isCommitted: false };
  let offset = from;
  for (let fetches = 0; fetches < FETCHES_MAX; fetches += 1) {
    const reply = await connection.send(batchesFrom(view, offset, FETCH_BYTES));
    if (!('records' in reply) || reply.error !== 0) throw new Error(`A fetch returned Kafka error ${reply.error}`);
    const { records } = reply;
    if (records.length === 0) continue;
    const batch = new DataView(records.buffer, records.byteOffset, records.length);
    if ((batch.getInt16(BATCH_ATTRIBUTES_AT) & CONTROL_BIT) === 0) return records;
    offset = readLong(batch, 0) + 1;
  }
  throw new Error(`${FETCHES_MAX} fetches from offset ${from} brought no match.`);
}

/** Asks one question at a time on a new connection, and returns a checksum of the answers. */
async function repeat(
  { listener }: Stage,
  count: number,
  ask: (connection: BrokerConnection, index: number) => Promise<string | Uint8Array>,
): Promise<number> {
  const connection = await BrokerConnection.open(readAddress(listener)!, { tls: undefined, login: undefined });
  try {
    let checksum = 0;
    for (let index = 0; index < count; index += 1) checksum = crc32(await ask(connection, index), checksum);
    return checksum;
  } finally {
    connection.close();
  }
}
