/** A view costs its share of its topic's bytes (docs/contract/kafka-progress.md "Compression"). */
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import type { Compression } from '../../../../src/views/tasks/fetch/fetch-task.js';
import { FilterStage } from '../../../support/kafka/fetch-filter-stage.js';
import { kafkaBatch, type KafkaBatchInput } from '../../../support/kafka/kafka-writer.js';
import { readBatches } from '../../../support/kafka/kafkajs-batches.js';
import { type Codec, CODECS } from '../../../support/kafka/producer-codecs.js';
import { FetchStage, partitionsOf } from '../fetch/stage.js';

/** `share` takes every value from 0 to 99 equally often. */
function order(n: number): string {
  const email = `user${(n * 7919) % 3000}@example.com`;
  return JSON.stringify({ id: `ORD-${100_000 + n}`, share: (n * 37) % 100, status: 'PAID', email, n: 1 });
}

function logOf(codec: Codec, records: number, batches = 1, more: Partial<KafkaBatchInput> = {}): Buffer[] {
  return Array.from({ length: batches }, (_, at) => {
    const values = Array.from({ length: records }, (__, n) => ({ value: order(at * records + n) }));
    return Buffer.from(kafkaBatch({ baseOffset: at * records, records: values, codec, ...more }));
  });
}

/** Reads the whole log, and checks the records. */
async function read(log: Buffer[], percent: number, compression: Compression = 'auto', bytesMax = 2 ** 20) {
  const stage = new FilterStage();
  const entry = stage.group(`share < ${percent}`);
  const endOf = (batch: Buffer) => Number(batch.readBigInt64BE(0)) + batch.readInt32BE(23) + 1;
  const replies: Uint8Array[] = [];
  for (let from = 0; from < endOf(log.at(-1)!);) {
    const records = Buffer.concat(log.filter((batch) => endOf(batch) > from));
    const filtered = await stage.filter({ entry, records, from, compression, bytesMax });
    replies.push(filtered.records);
    from = filtered.lastOffset + 1;
  }
  const sent = Buffer.concat(replies);
  const batches = (await readBatches(sent)).filter(({ isControl }) => !isControl);
  const wanted = Array.from({ length: endOf(log.at(-1)!) }, (_, n) => n).filter((n) => (n * 37) % 100 < percent);
  const got = batches.flatMap(({ records }) => records.map(({ offset, value }) => `${offset} ${value}`));
  expect(got).toEqual(wanted.map((n) => `${n} ${order(n)}`));
  const codecs = [...new Set(batches.map(({ attributes }) => attributes & 7))];
  return { sent, codecs, ratio: sent.length / Buffer.concat(log).length, replies: replies.length };
}

describe.each(Object.entries(CODECS))('a topic in %s', (_, codec) => {
  test.each([20, 50, 90, 100])('costs no fewer bytes than a view that keeps %i percent', async (percent) => {
    expect((await read(logOf(codec, 2000), percent)).ratio).toBeLessThanOrEqual(1);
    expect((await read(logOf(codec, 20, 50), percent)).ratio).toBeLessThanOrEqual(1);
  });

  test.each([3, 10, 30])('costs a view that keeps %i percent about that share', async (percent) => {
    const { ratio, codecs } = await read(logOf(codec, 25, 200), percent);
    expect(codecs).toContain(codec[0]);
    expect(100 * ratio).toBeLessThan(percent);
  });

  test('arrives plain if all its matches are too few to be worth compressing', async () => {
    expect((await read(logOf(codec, 200, 5), 2)).codecs).toEqual([0]);
  });

  test('fills most of a small fetch size', async () => {
    const { sent, replies } = await read(logOf(codec, 25, 400), 50, 'auto', 16_384);
    expect(sent.length / (replies - 1)).toBeGreaterThan(12_000);
  });

  test('costs no fewer bytes than a view whose replies each hold a part of one batch', async () => {
    const log = logOf(codec, 4000);
    const { ratio, replies } = await read(log, 50, 'auto', log[0]!.length / 2);
    expect(replies).toBeGreaterThan(1);
    expect(ratio).toBeLessThanOrEqual(1);
  });

  test('arrives in gzip for a client that may lack its codec', async () => {
    expect((await read(logOf(codec, 2000), 100, 'auto_gzip')).codecs).toEqual([1]);
  });

  test.each([3, 10, 30])('needs neither gzip nor zstd of librdkafka if a view keeps %i percent', async (percent) => {
    const { ratio, codecs } = await read(logOf(codec, 25, 200), percent, 'auto_lz4');
    expect(codecs.filter((one) => one !== 0)).toEqual([codec[0] === 2 ? 2 : 3]);
    expect(100 * ratio).toBeLessThan(2 * percent);
  });

  test('needs neither of librdkafka for a small batch that matches whole', async () => {
    expect((await read(logOf(codec, 5), 100, 'auto_lz4')).codecs).toEqual([codec[0] === 2 ? 2 : 3]);
  });

  test('needs neither of librdkafka for a burst of matches', async () => {
    expect((await read(logOf(codec, 2000), 100, 'auto_lz4')).codecs).toEqual([codec[0] === 2 ? 2 : 3]);
  });
});

test('a batch that matches whole keeps its compressed records, but not its producer or transaction', async () => {
  const tight: Codec = [1, (bytes) => gzipSync(bytes, { level: 9 })];
  const log = logOf(tight, 500, 1, { producerId: 7n, attributes: 16 });
  const { sent } = await read(log, 100);
  expect(sent.subarray(61)).toEqual(log[0]!.subarray(61));
  expect([sent.readInt16BE(21), sent.readBigInt64BE(43)]).toEqual([1, -1n]);
});

test.each([
  ['apache-kafka-java', 3],
  ['librdkafka', 3],
  ['kafka-python', 1],
  [undefined, 1],
])('the client %s gets a topic in lz4 with codec %i', async (software, codec) => {
  const stage = await FetchStage.open();
  stage.compression = 'auto';
  stage.restart();
  stage.software = software;
  stage.logs = logOf(CODECS.lz4, 500);
  const [batch] = await readBatches(partitionsOf(await stage.fetch([0]))[0]!['records']);
  expect([batch!.attributes, batch!.records.length]).toEqual([codec, 500]);
});

test.each([
  ['apache-kafka-java', 4],
  ['librdkafka', 3],
  ['librdkafka-manual-store', 3],
  ['confluent-kafka-python', 3],
])('the client %s gets a few records of a topic in zstd with codec %i', async (software, codec) => {
  const stage = await FetchStage.open();
  stage.compression = 'auto';
  stage.restart();
  stage.software = software;
  stage.logs = logOf(CODECS.zstd, 30);
  const [batch] = await readBatches(partitionsOf(await stage.fetch([0]))[0]!['records']);
  expect([batch!.attributes, batch!.records.length]).toEqual([codec, 30]);
});

test('a batch that takes many fetches counts as examined once', async () => {
  const [records] = logOf(CODECS.gzip, 500) as [Buffer];
  const stage = new FilterStage();
  const entry = stage.group('share < 90');
  const examined: number[] = [];
  for (let from = 0; from < 500;) {
    const { counts, lastOffset } = await stage.filter({ entry, records, from, compression: 'auto', bytesMax: 2048 });
    examined.push(counts.bytesExamined);
    from = lastOffset + 1;
  }
  expect(examined.length).toBeGreaterThan(5);
  // Each share is rounded.
  expect(Math.abs(examined.reduce((sum, bytes) => sum + bytes) - records.length)).toBeLessThan(examined.length);
});
