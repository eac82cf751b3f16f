/**
 * Partitions that real brokers wrote, through whole scans: exactly the records that the official consumer returned, whichever
 * engine reads them and wherever their bytes come from (docs/contract/logs.md §2, §5).
 */
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openSegmentSource } from '../../../../src/engine/scan/segment-place.js';
import type { SegmentSpec } from '../../../../src/engine/scan/plan/spec.js';
import { kafkaReader } from '../../../../src/engine/segment/kafka/reader.js';
import { Stores } from '../../../../src/engine/source/files/store.js';
import type { Page } from '../../../../src/api/page.js';
import { drainBatches } from '../../../support/segment/batch-drain.js';
import {
  asRecorded,
  expectedOf,
  KAFKA_PARTITIONS,
  type RecordedKafkaPartition,
} from '../../../support/kafka/kafka-fixtures.js';
import { layOut } from '../../../support/kafka/kafka-stores.js';
import { newKernel } from '../../../support/kernel.js';
import { listed } from '../../../support/segment/listed-partition.js';
import { newRunner, planOf, runPlan, type ScanResult, scanned } from '../../../support/scan/scan-harness.js';
import { requestOf } from '../../../support/scan/scan-requests.js';

let folder = '';
let stores: Stores;
beforeAll(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-kafka-fixtures-')));
  stores = new Stores({ data: { folder, layout: 'kafka' } });
});
afterAll(() => rmSync(folder, { recursive: true }));

const ENGINES = [
  ['kernel', newKernel()],
  ['walker', undefined],
] as const;

/** Delivers every record: those that hold no JSON as records that can't be judged. */
const EVERYTHING = {
  v: 1,
  evaluator_version: 1,
  expr: { not: { present: 'in no record' } },
  codec: 'json',
  fault_policy: 'pass',
  foreign_policy: 'pass',
};
const MORE = { filters: [{ id: 'f', filter: JSON.stringify(EVERYTHING) }], count: 1000 };

function runnerOf(kernel: (typeof ENGINES)[number][1]) {
  return newRunner({ kernel, openSegment: (...wanted) => openSegmentSource(stores, ...wanted) });
}

/** The records of the pages, each page read as the Kafka batches that it holds. */
function recordsOf({ pages }: Pick<ScanResult, 'pages'>) {
  return pages.flatMap(({ records }: Page) => {
    const reader = kafkaReader({ partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: true });
    return drainBatches(reader, (records as unknown as { readonly bytes: Uint8Array }).bytes).records.map(asRecorded);
  });
}

/** Its segments in a request, with what their folder would tell. */
function scanInline(
  { segments, logStart, aborted, highWatermark, lastStableOffset }: RecordedKafkaPartition,
  isCommitted: boolean,
  kernel: (typeof ENGINES)[number][1],
) {
  const inline = segments.map(({ bytes }, index) => ({ bytes, sealed: index < segments.length - 1 }));
  const { spec, ...plan } = planOf(
    requestOf(inline, { ...MORE, isolation: isCommitted ? 'committed' : 'uncommitted' }),
  );
  const bounded = spec.segments.map((segment): SegmentSpec => ({
    ...segment,
    logStart,
    lastOffset: (isCommitted ? lastStableOffset : highWatermark) - 1,
    ...(isCommitted && { aborted, isStable: true }),
  }));
  const result = runPlan([runnerOf(kernel)], { ...plan, spec: { ...spec, segments: bounded } });
  if ('problem' in result) throw new Error(JSON.stringify(result.problem));
  return result;
}

/** The topic of the partition, which lies in the store now. Records in tiered storage are laid out as if they were local. */
function stored({ name }: RecordedKafkaPartition): string {
  if (name !== 'tiered') return layOut(folder, name).topic;
  const remote = join(import.meta.dirname, '../../../fixtures/kafka/tiered/remote');
  mkdirSync(join(folder, 'tiered-0'), { recursive: true });
  for (const file of readdirSync(remote).filter((one) => one.endsWith('.log'))) {
    copyFileSync(join(remote, file), join(folder, 'tiered-0', `${file.slice(0, 20)}.log`));
  }
  return 'tiered';
}

describe.each(KAFKA_PARTITIONS.map((partition) => [partition.name, partition] as const))('%s', (_name, partition) => {
  describe.each(ENGINES)('with the %s', (_engine, kernel) => {
    it.each([
      ['committed', true],
      ['uncommitted', false],
    ] as const)('gives the records of a consumer that reads %s', (isolation, isCommitted) => {
      const expected = expectedOf(partition, isCommitted);
      expect(recordsOf(scanInline(partition, isCommitted, kernel))).toEqual(expected);

      const topic = stored(partition);
      const { segments: _, ...request } = requestOf([], { ...MORE, source: { stream: 'data', topic }, store: 'data' });
      const result = scanned(
        [runnerOf(kernel)],
        { ...request, isolation },
        {
          partition: listed(stores, `data/${topic}/0`, { isolation }),
        },
      );
      expect(recordsOf(result)).toEqual(expected);
      rmSync(folder, { recursive: true });
      mkdirSync(folder);
    });
  });
});
