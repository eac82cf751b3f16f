/**
 * The demo's wider check: eight groups read two Iggy logs over HTTP, and are compared with the oracle. A ninth reads a
 * log that a Kafka broker wrote, and is compared with what the official consumer returned.
 */
import { join } from 'node:path';
import { aligned, figure, percent } from '../../src/cli/terminal-text.js';
import { KAFKA_PARTITIONS } from '../../test/support/kafka/kafka-fixtures.js';
import { layOut } from '../../test/support/kafka/kafka-stores.js';
import type { Dataset } from '../../test/support/datasets/dataset.js';
import { ORBIT_GROUPS } from '../../test/support/datasets/orbit-filters.js';
import { orbitDataset } from '../../test/support/datasets/orbit.js';
import { WEBHOOK_GROUPS } from '../../test/support/datasets/webhook-groups.js';
import { webhooksDataset } from '../../test/support/datasets/webhooks.js';
import { writeSegmentFile } from '../../test/support/datasets/write.js';
import { oracleOffsets } from '../support/oracle-offsets.js';
import { type GroupJob, readGroup } from '../support/read-group.js';
import { withService } from './service.js';
import { temporaryFolder } from '../support/temporary-folder.js';

/** A group, and what it has to examine and select. */
interface Check extends GroupJob {
  readonly log: string;
  readonly records: number;
  readonly selected: readonly number[];
}

/** A recorded partition with transactions that were committed, aborted and left open. */
const RECORDED = 'transactions-open-at-end';

/** Throws if a group receives other records than it should. */
export async function checkGroups(orbitRecords: number, webhooks: number): Promise<void> {
  const folder = temporaryFolder();
  const checks = [
    ...iggyChecks(folder, webhooksDataset(), webhooks, WEBHOOK_GROUPS),
    ...iggyChecks(folder, orbitDataset(), orbitRecords, ORBIT_GROUPS),
    kafkaCheck(join(folder, 'kafka')),
  ];
  const stores = { WINNOW_STORES_DATA: folder, WINNOW_STORES_KAFKA: join(folder, 'kafka') };
  await withService(stores, (address) => readAll(address, checks));
}

async function readAll(address: string, checks: readonly Check[]): Promise<void> {
  const rows = [['log', 'group', 'examined', 'matched', 'bytes saved', 'check']];
  const differing: string[] = [];
  for (const check of checks) {
    const { offsets, examined, examinedBytes, returnedBytes } = await readGroup(address, check);
    const agrees = offsets.join() === check.selected.join() && examined === check.records;
    if (!agrees) differing.push(check.name);
    const saved = percent(examinedBytes - returnedBytes, examinedBytes);
    rows.push([check.log, check.name, figure(examined), figure(offsets.length), saved, agrees ? 'equal' : 'DIFFERS']);
  }
  console.log(`\nNine groups read three logs over HTTP:\n\n${aligned(rows, [0, 1, 5]).join('\n')}`);
  if (differing.length > 0) throw new Error(`These groups received the wrong records: ${differing.join(', ')}.`);
}

function iggyChecks(
  folder: string,
  dataset: Dataset,
  records: number,
  groups: readonly Omit<GroupJob, 'from'>[],
): Check[] {
  const log = dataset.name;
  writeSegmentFile(dataset, 'iggy', records, join(folder, `${log}.log`));
  const from = {
    source: { stream: 'demo', topic: log },
    segments: [{ store: 'data', path: `${log}.log`, sealed: true }],
  };
  return groups.map((group) => ({
    ...group,
    from,
    log,
    records,
    selected: oracleOffsets(dataset, records, group.filter),
  }));
}

function kafkaCheck(folder: string): Check {
  const { topic } = layOut(folder, RECORDED);
  const { expected } = KAFKA_PARTITIONS.find(({ name }) => name === RECORDED)!;
  const committed = expected.filter((record) => record.committed);
  const isSafe = ({ value }: (typeof expected)[number]): boolean =>
    typeof value === 'string' && value !== '' && JSON.parse(value).after?.mode === 'safe';
  return {
    name: 'safe-mode',
    filter: {
      v: 1,
      evaluator_version: 1,
      codec: 'json',
      expr: { pred: { field: 'after.mode', op: 'eq', value: { kind: 'string', value: 'safe' } } },
    },
    from: { source: { stream: 'kafka', topic }, store: 'kafka' },
    log: `kafka ${topic}`,
    records: committed.length,
    selected: committed.filter(isSafe).map(({ offset }) => offset),
  };
}
