/** With `--broker`, Kafka's Java consumer reads a topic from a real broker, and then a view of it. */
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { aligned, figure } from '../../src/cli/terminal-text.js';
import { findOnPath, hasJdk } from '../../test/support/installed.js';
import { fetchKafkaCommand, KAFKA_VERSION, kafkaFolder } from '../../test/support/kafka/kafka-broker.js';
import { selectivityFilter } from '../../test/support/datasets/orbit-filters.js';
import { orbitDataset } from '../../test/support/datasets/orbit.js';
import { Checksum } from '../support/harness.js';
import { missingForKafka } from '../support/java-consumer.js';
import { type Consumed, onStage } from '../views/stage.js';
import { oracleOffsets } from '../support/oracle-offsets.js';
import { temporaryFolder } from '../support/temporary-folder.js';

const PERCENT = 5;
const VIEW = 'low-slots';

/** Throws if the consumer receives other records than it should. */
export async function showProxy(count: number): Promise<void> {
  fetchKafka();
  const missing = missingForKafka();
  if (missing !== '') throw new Error(`--broker can't start Kafka. ${missing}`);
  const expected = new Checksum();
  for (const offset of oracleOffsets(orbitDataset(), count, selectivityFilter(PERCENT))) expected.add(offset);
  console.log(`\nStarting Kafka ${KAFKA_VERSION}, with ${figure(count)} records in the topic "orbit".`);
  // The folders of the broker and the service go there, so that Ctrl-C removes them too.
  process.env['TMPDIR'] = temporaryFolder();
  return onStage(count, async (stage) => {
    await stage.fill('orbit', 'none');
    const filter = await stage.view('orbit', VIEW, PERCENT);
    console.log(
      `A view gives a filter a topic's name:\n\n   winnow view create ${VIEW} --topic orbit --where '${filter}' --as-table none\n`,
    );
    console.log("Kafka's Java consumer reads both. Only the address and the topic's name change.\n");
    const before = await stage.consume(stage.broker, 'orbit', 'alerts');
    const after = await stage.consume(stage.proxy, VIEW, 'alerts');
    const rows = [
      ['bootstrap.servers', 'topic', 'records', 'bytes', 'committed offset'],
      rowOf(`${stage.broker} (Kafka)`, 'orbit', before),
      rowOf(`${stage.proxy} (Winnow)`, VIEW, after),
    ];
    console.log(`${aligned(rows, [0, 1]).join('\n')}\n`);
    if (before.records !== count || after.checksum !== expected.value || after.committedOffset !== count) {
      throw new Error('The consumer received other records than it should, or did not commit the end of the log.');
    }
    console.log('Through Winnow the consumer received exactly the matching records, and committed the end of the log.');
  });
}

function rowOf(address: string, topic: string, { records, bytes, committedOffset }: Consumed): string[] {
  return [address, topic, ...[records, bytes, committedOffset].map(figure)];
}

/** Fetches the broker's jars if Java and Maven are there. Half a folder would pass for a whole one, so it is removed. */
export function fetchKafka(): void {
  const folder = kafkaFolder(KAFKA_VERSION);
  if (existsSync(folder) || !hasJdk() || findOnPath('mvn') === undefined) return;
  console.log(`\nFetching Kafka into ${folder}`);
  const [command, ...parameters] = fetchKafkaCommand(KAFKA_VERSION);
  if (spawnSync(command!, parameters, { stdio: 'inherit' }).status !== 0)
    rmSync(folder, { recursive: true, force: true });
}
