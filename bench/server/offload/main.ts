/**
 * `npm run bench:offload`: four groups read a topic through Winnow and without it, or through two builds of Winnow.
 * bench/README.md has the method.
 */
import { rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { ORBIT_BLOCK } from '../../../test/support/datasets/orbit.js';
import { inTurns } from '../../support/harness.js';
import { usageOf } from '../../../test/support/process-usage.js';
import { integer, oneOf } from '../../support/option-values.js';
import { PATIENT_SETTINGS, type ServiceProcess, startService } from '../../../test/support/service-process.js';
import { temporaryFolder } from '../../support/temporary-folder.js';
import type { Method } from './consumer.js';
import { type Partition, writePartitions } from './partitions.js';
import { checkSelections, printBuilds, printOffloading, type SideResult } from './report.js';
import { type Side, startSide, type Turn } from './side.js';
import { type TopicName, TOPICS } from './topics.js';

interface SidePlan {
  readonly name: string;
  readonly method: Method;
  start(): Promise<ServiceProcess>;
}

const PARTITIONS = 4;

const { values } = parseArgs({
  options: {
    records: { type: 'string', default: '10000000' },
    data: { type: 'string', default: 'orbit,orders' },
    against: { type: 'string' },
    rounds: { type: 'string', default: '1' },
    'quiet-records': { type: 'string', default: '300' },
  },
});
// In a whole block, each group has records to select.
const recordsEach = Math.ceil(integer('--records', values.records, PARTITIONS * ORBIT_BLOCK, 1e8) / PARTITIONS);
const topicNames = values.data.split(',').map((name) => oneOf('--data', name, Object.keys(TOPICS) as TopicName[]));
const rounds = integer('--rounds', values.rounds, 1);
const quietRecords = integer('--quiet-records', values['quiet-records'], 1, Math.min(recordsEach, 100_000));
if (rounds > 1 && values.against === undefined)
  throw new Error('--rounds needs --against, because a second round would find the columns of the first.');
if (usageOf(process.pid) === null) throw new Error('Reading the CPU time of other processes needs Linux.');

const folder = temporaryFolder('winnow-bench-offload-');
const size = `${(PARTITIONS * recordsEach).toLocaleString('en')} records in ${PARTITIONS} partitions`;
console.log(`Node ${process.version}, ${availableParallelism()} cores, ${size}, four groups at once.`);
if (values.against === undefined)
  console.log('To read everything, consumers get stored bytes from a bare file server, and use JSON.parse.');
for (const topic of topicNames) {
  console.error(`Writing ${topic} to ${folder}.`);
  const partitions = writePartitions(folder, TOPICS[topic].dataset(), PARTITIONS, recordsEach);
  const results = await measureSides(topic, partitions);
  for (const file of partitions.flatMap(({ files }) => files)) rmSync(join(folder, file));
  console.log();
  if (values.against === undefined) printOffloading(topic, results);
  else printBuilds(topic, results);
}

/** The first side is the one that the others are compared with. */
function planSides(): SidePlan[] {
  if (values.against !== undefined) {
    const otherMain = resolve(values.against, 'dist/src/cli/main.js');
    return [
      { name: 'Other build', method: 'own scans', start: () => startWinnow(false, otherMain) },
      { name: 'This build', method: 'own scans', start: () => startWinnow(false) },
    ];
  }
  const fileServer = join(import.meta.dirname, 'file-server.js');
  return [
    {
      name: 'Read everything',
      method: 'everything',
      start: () => startService({ TOPIC_FOLDER: folder }, [], fileServer),
    },
    { name: 'Without columns', method: 'own scans', start: () => startWinnow(false) },
    { name: 'With columns (default)', method: 'own scans', start: () => startWinnow(true) },
    { name: 'One scan, without columns', method: 'one scan', start: () => startWinnow(false) },
  ];
}

/** The log is at its default level, because its line is part of a page's cost. */
function startWinnow(hasColumns: boolean, main?: string): Promise<ServiceProcess> {
  const settings = { WINNOW_STORES_DATA: folder, WINNOW_LOG_LEVEL: 'info', WINNOW_COLUMNS_ENABLED: String(hasColumns) };
  return startService({ ...PATIENT_SETTINGS, ...settings }, [], main);
}

/** Each side reads the topic alone, and then again beside the quiet shard, whose scans would add to its CPU time. */
async function measureSides(topic: TopicName, partitions: readonly Partition[]): Promise<SideResult[]> {
  const plans = planSides();
  const sides: Side[] = [];
  const read = (turns: number, run: (side: Side, partition: Partition) => Promise<Turn>, some = sides) =>
    inTurns(some, turns, (side, turn) => run(side, partitions[turn % PARTITIONS]!));
  try {
    for (const { start, method } of plans) sides.push(await startSide(await start(), topic, method));
    console.error(`Reading ${topic}.`);
    if (values.against !== undefined) await read(1, (side, partition) => side.read(partition));
    const alone = await read(rounds * PARTITIONS, (side, partition) => side.read(partition));
    console.error(`Reading ${topic} beside a quiet shard.`);
    const services = sides.filter((_, at) => plans[at]!.method !== 'everything');
    const beside = await read(rounds * PARTITIONS, (side, partition) => side.read(partition, quietRecords), services);
    const results = plans.map(({ name }, at) => ({
      name,
      turns: alone[at]!,
      besideQuiet: beside[services.indexOf(sides[at]!)] ?? [],
    }));
    checkSelections(TOPICS[topic].groups, results);
    return results;
  } finally {
    await Promise.all(sides.map((side) => side.stop()));
  }
}
