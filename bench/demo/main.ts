/**
 * The main job on real data, end to end: write two logs, start the service on a free loopback port, read them as
 * eight consumer groups over HTTP, and check every group's offsets against the independent evaluator. A ninth group reads a
 * log that a Kafka broker wrote, and is checked against what the official consumer returned. Where Java is installed, an
 * ordinary consumer then reads from a real broker, without and with the Kafka listener.
 *
 * Exits 0 when all agree, 1 when one differs or anything fails. Options: `--orbit N`, `--webhooks N` and
 * `--broker N` records. `--broker 0` starts no broker.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { Dataset } from '../datasets/dataset.js';
import { ORBIT_GROUPS } from '../datasets/orbit-filters.js';
import { orbitDataset } from '../datasets/orbit.js';
import { WEBHOOK_GROUPS } from '../datasets/webhook-groups.js';
import { webhooksDataset } from '../datasets/webhooks.js';
import { writeSegmentFile } from '../datasets/write.js';
import { oracleOffsets } from '../oracle-offsets.js';
import { startService } from '../service-process.js';
import { layOutKafkaLog } from './kafka-log.js';
import { showListener } from './listener.js';
import { readGroup } from './read-group.js';
import { renderReport, type CheckedGroup } from './report.js';

interface Log {
  readonly dataset: Dataset;
  readonly count: number;
  readonly groups: readonly { readonly name: string; readonly filter: unknown }[];
}

const { values: options } = parseArgs({
  options: {
    orbit: { type: 'string', default: '50000' },
    webhooks: { type: 'string', default: '3290' },
    broker: { type: 'string', default: '20000' },
  },
});

const logs: readonly Log[] = [
  { dataset: webhooksDataset(), count: Number(options.webhooks), groups: WEBHOOK_GROUPS },
  { dataset: orbitDataset(), count: Number(options.orbit), groups: ORBIT_GROUPS },
];

const folder = mkdtempSync(join(tmpdir(), 'winnow-demo-'));
try {
  process.exitCode = (await demo(folder)) && (await showListener(Number(options.broker))) ? 0 : 1;
} finally {
  rmSync(folder, { recursive: true });
}

async function demo(storeRoot: string): Promise<boolean> {
  for (const { dataset, count } of logs) {
    const bytes = writeSegmentFile(dataset, 'iggy', count, join(storeRoot, `${dataset.name}.log`));
    console.log(
      `wrote ${dataset.name}: ${count.toLocaleString('en')} records, ${(bytes / 1024 / 1024).toFixed(1)} MiB`,
    );
  }
  const kafka = layOutKafkaLog(join(storeRoot, 'kafka'));
  console.log(`copied ${kafka.name}, the folder of a Kafka partition, with what the official consumer read from it`);
  const service = await startService({ WINNOW_STORES_DATA: storeRoot, WINNOW_STORES_KAFKA: join(storeRoot, 'kafka') });
  const checked: CheckedGroup[] = [];
  try {
    console.log(`service at ${service.address}; nine groups read their log over HTTP`);
    for (const { dataset, count, groups } of logs) {
      const from = {
        source: { stream: 'demo', topic: dataset.name },
        segments: [{ store: 'data', path: `${dataset.name}.log`, sealed: true }],
      };
      const jobs = groups.map((group) => ({ ...group, from }));
      for (const job of jobs) {
        const result = await readGroup(service.address, job);
        const expected = oracleOffsets(dataset, count, job.filter);
        const agrees =
          expected.length === result.offsets.length && expected.every((offset, at) => offset === result.offsets[at]);
        checked.push({ ...result, log: dataset.name, agrees: agrees && result.examined === count });
      }
    }
    const result = await readGroup(service.address, kafka.job);
    const isSame = result.offsets.join() === kafka.selected.join() && result.examined === kafka.records;
    checked.push({ ...result, log: kafka.name, agrees: isSame });
  } finally {
    await service.stop();
  }
  console.log(`\n${renderReport(checked)}\n`);
  const differing = checked.filter((group) => !group.agrees).map((group) => group.name);
  console.log(
    differing.length === 0
      ? 'Every group received exactly the records that the independent evaluator, or the recorded consumer, selects.'
      : `These groups received other records than they should: ${differing.join(', ')}`,
  );
  return differing.length === 0;
}
