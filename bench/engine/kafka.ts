/**
 * Kafka logs: one filter over a topic, by Winnow from the broker's files and by Kafka's official consumer with Jackson's
 * streaming parser (`FilteringConsumer.java`); and what comparing checksums costs.
 *
 * A real broker writes the logs, 500 records of some 600 bytes in each batch. Both sides read the same ones, checksums
 * compared, and both are timed by the processor time of their whole process: the broker's own is in neither. A consumer that
 * stops at the field it looks for is timed too; it does not notice a payload that is broken behind it.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startKafkaBroker } from '../../test/support/kafka/kafka-broker.js';
import { selectivityFilter } from '../../test/support/datasets/orbit-filters.js';
import { orbitDataset } from '../../test/support/datasets/orbit.js';
import { writeSegmentFile } from '../../test/support/datasets/write.js';
import { type Case, type CaseResult, measure, type Side } from '../support/harness.js';
import { JavaConsumer, missingForKafka } from '../support/java-consumer.js';
import type { Part, RunOptions } from './micro/parts.js';
import { ownNanoseconds } from '../../test/support/process-usage.js';
import { ENGINES } from './programs.js';
import { sliceSide } from './slices.js';

const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
type Codec = (typeof CODECS)[number];
const FILTER = selectivityFilter(5);

/** Compiling counts in the processor time of a process, so every side gets more unmeasured passes than usual. */
const WARMUPS = 6;

const nameOf = (codec: Codec): string => `Kafka log (${codec}), against the official consumer`;
const CHECKSUM_CASE = 'Kafka log with checksums, against the same scan without';
const NAMES = [...CODECS.map(nameOf), CHECKSUM_CASE];

/** `scale` 1 is the real size; the smoke run passes a small fraction. */
export function kafkaPart(scale: number): Part {
  return {
    key: `${ENGINES[0]}: Kafka`,
    names: NAMES,
    async run(options) {
      const missing = missingForKafka();
      if (missing !== '') return { results: [], figures: [], leftOut: [`Kafka logs (${missing})`] };
      return { results: await measured(Math.max(1000, Math.round(200_000 * scale)), options), figures: [] };
    },
  };
}

async function measured(records: number, { rounds, warmups, only }: RunOptions): Promise<CaseResult[]> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-bench-kafka-'));
  const broker = await startKafkaBroker({ settings: ['auto.create.topics.enable=true'] });
  const consumer = new JavaConsumer(broker.address);
  try {
    const lines = join(folder, 'records.ndjson');
    writeSegmentFile(orbitDataset(), 'ndjson', records, lines);
    const results: CaseResult[] = [];
    for (const codec of CODECS) {
      const isPlain = codec === 'none' && CHECKSUM_CASE.includes(only);
      if (!nameOf(codec).includes(only) && !isPlain) continue;
      await consumer.ask(`fill ${codec} ${codec} ${lines} 500`);
      const log = join(broker.dataFolder, `${codec}-0`, '00000000000000000000.log');
      const bytes = records * 600;
      const size = () => ({ records, bytes });
      if (nameOf(codec).includes(only)) {
        results.push(await measure(comparison(codec, log, size, consumer), rounds, warmups === 0 ? 0 : WARMUPS));
      }
      if (isPlain) results.push(await measure(checksumCase(log, size), rounds, warmups));
    }
    return results;
  } finally {
    await consumer.stop();
    await broker.stop();
    rmSync(folder, { recursive: true });
  }
}

function comparison(codec: Codec, log: string, size: Case['size'], consumer: JavaConsumer): Case {
  return {
    name: nameOf(codec),
    engine: ENGINES[0]!,
    size,
    ratio: 'speedup',
    sides: () => [
      { ...scanOf(log, 'Winnow', true), now: ownNanoseconds },
      consumer.side('consumer and Jackson', `scan ${codec} whole`),
      consumer.side('the same, up to the field', `scan ${codec} early`),
    ],
  };
}

function checksumCase(log: string, size: Case['size']): Case {
  return {
    name: CHECKSUM_CASE,
    engine: ENGINES[0]!,
    size,
    ratio: 'cost',
    isOneThread: true,
    sides: () => [scanOf(log, 'with checksums', true), scanOf(log, 'without', false)],
  };
}

function scanOf(log: string, name: string, hasChecksums: boolean): Side {
  return sliceSide(ENGINES[0]!, name, log, [FILTER], { format: 'kafka', verify_checksums: hasChecksums });
}
