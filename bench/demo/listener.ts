/** The demo's last part: Kafka's Java consumer reads a topic from a real broker, and then through the Kafka listener. */
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { aligned, figure } from '../../src/cli/terminal-text.js';
import { findOnPath, hasJdk } from '../../test/support/installed.js';
import { fetchKafkaCommand, KAFKA_VERSION, kafkaFolder } from '../../test/support/kafka/kafka-broker.js';
import { selectivityFilter } from '../datasets/orbit-filters.js';
import { orbitDataset } from '../datasets/orbit.js';
import { Checksum } from '../harness.js';
import { missingForKafka } from '../java-consumer.js';
import { type Consumed, onStage } from '../listener/stage.js';
import { oracleOffsets } from '../oracle-offsets.js';

const PERCENT = 5;

/** Returns false if the consumer received other records than it should. */
export async function showListener(count: number): Promise<boolean> {
  if (count === 0) return true;
  fetchKafka();
  const missing = missingForKafka();
  if (missing !== '') {
    console.log(`\nThe Kafka listener is not shown, because it needs a broker. ${missing}`);
    return true;
  }
  console.log(`\nstarting Kafka ${KAFKA_VERSION} with ${figure(count)} records in the topic orbit`);
  return onStage(count, async (stage) => {
    await stage.fill('orbit', 'none');
    console.log(`the group alerts has the filter ${await stage.filter('orbit', 'alerts', PERCENT)}`);
    console.log("Kafka's Java consumer reads the topic twice; only bootstrap.servers changes\n");
    const before = await stage.consume(stage.broker, 'orbit', 'alerts');
    const after = await stage.consume(stage.listener, 'orbit', 'alerts');
    const rows = [
      ['bootstrap.servers', 'records', 'bytes', 'committed offset'],
      rowOf(`${stage.broker} (Kafka)`, before),
      rowOf(`${stage.listener} (Winnow)`, after),
    ];
    console.log(`${aligned(rows, [0]).join('\n')}\n`);
    const expected = new Checksum();
    for (const offset of oracleOffsets(orbitDataset(), count, selectivityFilter(PERCENT))) expected.add(offset);
    const agrees = before.records === count && after.checksum === expected.value && after.committedOffset === count;
    console.log(
      agrees
        ? 'Through Winnow the consumer received exactly the matching records, and committed the end of the log.'
        : 'The consumer received other records than it should, or did not commit the end of the log.',
    );
    return agrees;
  });
}

function rowOf(address: string, { records, bytes, committedOffset }: Consumed): string[] {
  return [address, ...[records, bytes, committedOffset].map(figure)];
}

/** Fetches the broker's jars if Java and Maven are there. Half a folder would pass for a whole one, so it is removed. */
function fetchKafka(): void {
  const folder = kafkaFolder(KAFKA_VERSION);
  if (existsSync(folder) || !hasJdk() || findOnPath('mvn') === undefined) return;
  console.log(`\nfetching Kafka into ${folder}`);
  const [command, ...parameters] = fetchKafkaCommand(KAFKA_VERSION);
  if (spawnSync(command!, parameters, { stdio: 'inherit' }).status !== 0)
    rmSync(folder, { recursive: true, force: true });
}
