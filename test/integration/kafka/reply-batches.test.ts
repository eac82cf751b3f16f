/** Kafka's own library reads the batches that we write, for MessagePack replies and for the proxy. */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { afterAll, expect, it } from 'vitest';
import { packRecords } from '../../../src/engine/segment/kafka/pack.js';
import { spawnJavaProgram } from '../../support/kafka/java.js';
import { kafkaJars } from '../../support/kafka/kafka-broker.js';
import { expectedOf, KAFKA_PARTITIONS, recordedBytes } from '../../support/kafka/kafka-fixtures.js';
import { batchesOf, pagesOf } from '../../support/kafka/kafka-pages.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { newRunner } from '../../support/scan/scan-harness.js';
import { FilterStage } from '../../support/kafka/fetch-filter-stage.js';

const runner = newRunner();
const reader = spawnJavaProgram(kafkaJars('4.4.0'), new URL('ReadBatches.java', import.meta.url).pathname);
reader.stderr!.pipe(process.stderr, { end: false });
const replies = createInterface({ input: reader.stdout! })[Symbol.asyncIterator]();

afterAll(async () => {
  const exit = once(reader, 'exit');
  reader.stdin!.end();
  await exit;
});

type Base64 = string | null;

interface ReadRecord {
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Base64;
  readonly headers: readonly (readonly [string, Base64])[];
  readonly value: Base64;
}

const recorded = (base64: Base64) => recordedBytes(base64 === null ? null : Buffer.from(base64, 'base64'));

async function readByKafka(batches: Uint8Array): Promise<ReadRecord[]> {
  reader.stdin!.write(`${Buffer.from(batches).toString('base64')}\n`);
  const { done, value } = await replies.next();
  if (done === true) throw new Error("Kafka's reader refuses the batches");
  return JSON.parse(value) as ReadRecord[];
}

it.each(KAFKA_PARTITIONS.map((partition) => [partition.name, partition] as const))('%s', async (_name, partition) => {
  const [page] = pagesOf(partition, [runner]);
  const records = await readByKafka(batchesOf(page!).bytes);
  const shown = records.map(({ offset, timestamp, key, headers, value }) => ({
    offset,
    timestamp,
    key: recorded(key),
    headers: headers.map(([name, text]) => [name, recorded(text)]),
    value: recorded(value),
  }));
  expect(shown).toEqual(expectedOf(partition, true));
});

it.each([1, 2, 3, 4])('reads a filtered batch with codec %i, and the marker after it', async (codec) => {
  const stage = new FilterStage();
  const entry = stage.group('record.offset == 1');
  for (const repeats of [100, 60_000]) {
    const value = 'orbit'.repeat(repeats);
    const pack = (bytes: Uint8Array) => packRecords(codec, bytes)!;
    const records = kafkaBatch({ records: [{ value: '' }, { value }, { value: '' }], codec: [codec, pack] });
    const filtered = await stage.filter({ entry, records, compression: 'keep' });
    expect(filtered.records[22]).toBe(codec);
    expect(await readByKafka(filtered.records)).toMatchObject([
      { offset: 1, value: btoa(value) },
      { offset: 2, key: btoa('\0\0\0\u0001') },
    ]);
  }
});
