/**
 * `npm run bench:topic`: searches a whole topic of a real broker with `winnow grep` and with `kcat -C | jq`.
 *
 * `--against DIR` adds the same search with the built checkout there.
 *
 * The sides take turns, and must print the same records. Times are those of the commands, without the broker's.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { KafkaClient } from '../../test/support/kafka/kafka-broker-client.js';
import { startKafkaBroker } from '../../test/support/kafka/kafka-broker.js';
import { orbitDataset } from '../datasets/orbit.js';
import { writeSegmentFile } from '../datasets/write.js';
import { printTimes, timeCommand, type TimedCommand } from '../time-command.js';

const { values } = parseArgs({
  options: {
    records: { type: 'string', default: '1000000' },
    partitions: { type: 'string', default: '12' },
    rounds: { type: 'string', default: '3' },
    against: { type: 'string' },
  },
});

/** It selects 1 % of the records. */
const CONDITION = 'source.slot < 100';
const MAIN = join(import.meta.dirname, '../../src/cli/main.js');
const OTHER_MAIN = values.against === undefined ? undefined : resolve(values.against, 'dist/src/cli/main.js');
/** Batches as Kafka's Java producer makes them, spread over all partitions. */
const PRODUCER = ['batch.size=16384', 'linger.ms=1000', 'sticky.partitioning.linger.ms=0'].flatMap((one) => [
  '-X',
  one,
]);

/** The sides print the partitions in different orders, and jq writes numbers in its own way. */
function checksumOf(file: string): string {
  const lines = readFileSync(file, 'utf8').split('\n').slice(0, -1);
  const records = lines.map((line) => JSON.stringify(JSON.parse(line))).sort();
  return `${lines.length} matches, checksum ${createHash('sha256').update(records.join()).digest('hex').slice(0, 8)}`;
}

const folder = mkdtempSync(join(tmpdir(), 'winnow-topic-'));
const broker = await startKafkaBroker();
try {
  const client = KafkaClient.start(broker.address);
  await client.createTopic('orbit', {}, Number(values.partitions)).finally(() => client.stop());
  const lines = join(folder, 'orbit.ndjson');
  writeSegmentFile(orbitDataset(), 'ndjson', Number(values.records), lines);
  // The broker logs each new partition, and stands still unless this process reads its output meanwhile.
  await promisify(execFile)('kcat', ['-P', '-b', broker.address, '-t', 'orbit', ...PRODUCER, '-l', lines]);
  const grep = `"$0" "$1" grep '${CONDITION}' kafka://${broker.address}/orbit`;
  const sides = [
    { name: '`winnow grep`', script: grep },
    ...(OTHER_MAIN === undefined ? [] : [{ name: 'The same in the other build', script: grep, main: OTHER_MAIN }]),
    { name: 'The same with `--newest`', script: `${grep} --newest` },
    { name: '`kcat -C \\| jq`', script: `kcat -C -b ${broker.address} -t orbit -eq | jq -c 'select(.${CONDITION})'` },
  ].map((side) => ({ main: MAIN, ...side, runs: [] as TimedCommand[] }));
  const time = (script: string, main: string): TimedCommand =>
    timeCommand(['bash', '-c', `${script} > found.ndjson`, process.execPath, main], folder);
  // This run also warms the broker up.
  time(grep, MAIN);
  const checksum = checksumOf(join(folder, 'found.ndjson'));
  for (let round = 0; round < Number(values.rounds); round += 1) {
    for (const { name, script, main, runs } of sides) {
      runs.push(time(script, main));
      const found = checksumOf(join(folder, 'found.ndjson'));
      if (found !== checksum) throw new Error(`${name} has ${found}, not ${checksum}.`);
    }
  }
  printTimes(`${values.records} records in ${values.partitions} partitions, ${checksum}`, sides);
} finally {
  await broker.stop();
  rmSync(folder, { recursive: true });
}
