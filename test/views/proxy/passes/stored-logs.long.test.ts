/**
 * Groups read whole logs through the fetch filter, side by side, with random sizes of fetches, replies and tasks.
 * kafkajs decodes the replies. What must arrive comes from the official consumer's recordings, or from the oracle.
 */
import assert from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import { compressFrameSync } from 'lz4-napi';
import { compressSync } from 'snappy';
import { expect, test } from 'vitest';
import { PAYLOAD_BYTES_MAX } from '../../../../src/core/limits/limits.js';
import { FAULT, isDataFault, reasonOf, SELECTED, verdictOf } from '../../../../src/core/record/verdict.js';
import type { Compression } from '../../../../src/views/tasks/fetch/fetch-task.js';
import type { ResolvedEntry } from '../../../../src/engine/scan/plan/plan-resolved.js';
import type { AbortedTransaction } from '../../../../src/engine/segment/frame.js';
import { expectedOf, KAFKA_PARTITIONS, recordedBytes } from '../../../support/kafka/kafka-fixtures.js';
import { kafkaBatch } from '../../../support/kafka/kafka-writer.js';
import { byHeaderKey, readBatches, type SeenRecord } from '../../../support/kafka/kafkajs-batches.js';
import { oracleOf } from '../../../support/filter/oracle.js';
import { FILTER_TEXTS, randomFilter } from '../../../support/random/random-filter.js';
import { randomRecord } from '../../../support/random/random-record.js';
import { WIDE_BOUNDS } from '../../../support/scan/scan-harness.js';
import { fuzzScale } from '../../../support/fuzz-mode.js';
import { Seeded } from '../../../support/random/seeded.js';
import { FilterStage } from '../../../support/kafka/fetch-filter-stage.js';

interface Reading {
  readonly batches: readonly Buffer[];
  readonly start: number;
  readonly aborted: readonly AbortedTransaction[];
  readonly entry: ResolvedEntry;
  readonly compression: Compression;
}

const COMPRESSIONS = ['auto', 'keep', 'none', 'auto_gzip', 'auto_lz4'] as const;

/** The codecs in which the records of a stored batch may arrive. */
function codecsOf(compression: Compression, stored: number): number[] {
  return stored === 0
    ? [0]
    : { none: [0], keep: [0, stored], auto: [0, 1, stored], auto_gzip: [0, 1], auto_lz4: [0, stored === 2 ? 2 : 3] }[
        compression
      ];
}

const lastOf = (batch: Buffer) => Number(batch.readBigInt64BE(0)) + (batch[16] === 2 ? batch.readInt32BE(23) : 0);

/** Reads to the end as a consumer would, and checks the form of each reply. It skips each record that stops it. */
async function consume(stage: FilterStage, random: Seeded, { batches, start, aborted, entry, compression }: Reading) {
  const seen = { records: [] as SeenRecord[], stops: [] as number[], examined: 0, matched: 0 };
  for (let from = start; from <= lastOf(batches.at(-1)!);) {
    const ahead = batches.filter((batch) => lastOf(batch) >= from);
    const records = Buffer.concat(ahead).subarray(0, ahead[0]!.length + random.below(6000));
    const bytesMax = random.pick([1, 700, 3000, 2 ** 20, 2 ** 20, 2 ** 20]);
    const listed = aborted.filter(({ lastOffset }) => lastOffset >= from);
    const filtered = await stage.filter({
      entry,
      records,
      from,
      bytesMax,
      compression,
      aborted: listed,
      skips: seen.stops,
    });
    const got = await readBatches(filtered.records);
    assert.equal(filtered.damage, undefined);
    assert(got.length > 0 || filtered.fault !== undefined, 'the consumer moves on');
    assert(filtered.records.length <= bytesMax || (got.length === 1 && got[0]!.records.length === 1), 'the reply fits');
    for (const batch of got) {
      const source = batches.find((one) => lastOf(one) >= batch.lastOffset)!;
      const attributes = source[source[16] === 2 ? 22 : 17]!;
      assert(batch.firstOffset >= from, 'offsets ascend');
      assert.equal(batch.records.at(-1)!.offset, batch.lastOffset);
      assert.equal(batch.leaderEpoch, source[16] === 2 ? source.readInt32BE(12) : -1);
      if (batch.isControl) assert.equal(batch, got.at(-1));
      else
        assert(codecsOf(compression, attributes & 7).some((codec) => batch.attributes === ((attributes & 8) | codec)));
      if (!batch.isControl) seen.records.push(...batch.records);
      from = batch.lastOffset + 1;
    }
    assert.equal(filtered.lastOffset, from - 1);
    if (filtered.fault !== undefined) seen.stops.push(filtered.fault.offset);
    seen.examined += filtered.counts.examined;
    seen.matched += filtered.counts.matched;
  }
  return seen;
}

function stageOf(random: Seeded): FilterStage {
  return new FilterStage({ bounds: { ...WIDE_BOUNDS, recordsMax: random.pick([3, 20, 4096]) } });
}

function batchesIn({ bytes }: { readonly bytes: Uint8Array }): Buffer[] {
  const batches: Buffer[] = [];
  for (let rest = Buffer.from(bytes); rest.length > 12; rest = rest.subarray(batches.at(-1)!.length)) {
    const length = 12 + rest.readInt32BE(8);
    if (length === 12 || length > rest.length) break;
    batches.push(rest.subarray(0, length));
  }
  return batches;
}

test.each(KAFKA_PARTITIONS)('groups get their part of what the official consumer got: $name', async (partition) => {
  const random = new Seeded(KAFKA_PARTITIONS.indexOf(partition));
  const stage = stageOf(random);
  const readers = [1, 1, 3, 17].map(async (every, index) => {
    const isCommitted = index % 2 === 0;
    const end = isCommitted ? partition.lastStableOffset : partition.highWatermark;
    const seen = await consume(stage, new Seeded(random.below(1e9)), {
      batches: partition.segments.flatMap(batchesIn).filter((batch) => lastOf(batch) < end),
      start: partition.logStart,
      aborted: isCommitted ? partition.aborted : [],
      entry: stage.group(`record.offset % ${every} == 0`),
      compression: COMPRESSIONS[index]!,
    });
    const all = expectedOf(partition, isCommitted);
    const records = all.filter(({ offset }) => offset % every === 0).map(byHeaderKey);
    expect(seen).toEqual({ records, stops: [], examined: all.length, matched: records.length });
  });
  await Promise.all(readers);
});

test.each([
  ['gzip', 1],
  ['snappy-java', 2],
  ['lz4', 3],
  ['zstd', 4],
])('the setting keeps the codec of %s, or leaves it out', async (name, codec) => {
  const stage = new FilterStage();
  const records = KAFKA_PARTITIONS.find((partition) => partition.name === name)!.segments[0]!.bytes;
  const codecs = async (compression: Compression) => {
    const filtered = await stage.filter({ entry: stage.group('record.offset % 5 != 0'), records, compression });
    return new Set((await readBatches(filtered.records)).map(({ attributes }) => attributes & 7));
  };
  expect(await codecs('keep')).toContain(codec);
  expect(await codecs('none')).toEqual(new Set([0]));
});

const CODECS = [
  [0, (bytes: Uint8Array) => bytes],
  [1, (bytes: Uint8Array) => gzipSync(bytes)],
  [2, (bytes: Uint8Array) => compressSync(bytes)],
  [3, (bytes: Uint8Array) => compressFrameSync(Buffer.from(bytes))],
] as const;

/** A compacted log in which two producers have transactions at the same time. */
function randomLog(random: Seeded) {
  const batches: Buffer[] = [];
  const aborted: AbortedTransaction[] = [];
  const open = new Map<bigint, number>();
  const all = [];
  const start = random.pick([0, 2 ** 40]);
  let next = start;
  const advance = () => (next += random.pick([1, 1, 1, 4])) - 1;
  while (batches.length < 20) {
    const producerId = random.pick([-1n, -1n, 7n, 8n]);
    const baseOffset = (next += random.pick([0, 0, 9]));
    if (open.has(producerId) && random.chance(0.6)) {
      const isAborted = random.chance(0.6);
      if (isAborted) aborted.push({ producerId, firstOffset: open.get(producerId)!, lastOffset: baseOffset });
      open.delete(producerId);
      const records = [{ offset: next++, key: Uint8Array.of(0, 0, 0, isAborted ? 0 : 1), value: new Uint8Array(6) }];
      batches.push(Buffer.from(kafkaBatch({ baseOffset, producerId, attributes: 48, records })));
      continue;
    }
    if (producerId >= 0n && !open.has(producerId)) open.set(producerId, baseOffset);
    const records = Array.from({ length: random.pick([0, 1, 4, 16]) }, () => ({
      producerId,
      offset: advance(),
      timestamp: random.below(5000),
      key: random.pick([null, '', 'key']),
      headers: ['h', 'kind'].filter(() => random.chance(0.6)).map((key) => [key, random.pick(FILTER_TEXTS)] as const),
      value: random.chance(0.05) ? null : randomRecord(random).payload,
    }));
    const lastOffset = records.length === 0 || random.chance(0.2) ? advance() : next - 1;
    const attributes = producerId < 0n ? 0 : 16;
    batches.push(
      Buffer.from(kafkaBatch({ baseOffset, lastOffset, producerId, attributes, records, codec: random.pick(CODECS) })),
    );
    all.push(...records);
  }
  const committed = all.filter(
    ({ producerId, offset }) =>
      !aborted.some((one) => one.producerId === producerId && one.firstOffset <= offset && offset <= one.lastOffset),
  );
  return { batches, start, aborted, all, committed };
}

function byOracle(text: string, visible: ReturnType<typeof randomLog>['all']) {
  const oracle = oracleOf(text);
  const records: SeenRecord[] = [];
  const stops: number[] = [];
  for (const { offset, timestamp, key, headers, value } of visible) {
    const values = new Map(headers.map(([name, one]) => [name, { kind: 'raw', value: Buffer.from(one) } as const]));
    const outcome = oracle.evaluate({ headers: () => values, payload: value }, { maxPayloadBytes: PAYLOAD_BYTES_MAX });
    const ofFault = isDataFault(reasonOf(outcome)) ? oracle.filter.faultPolicy : 'pass';
    const policy = verdictOf(outcome) === FAULT ? ofFault : verdictOf(outcome) === SELECTED ? 'pass' : 'drop';
    if (policy === 'pass') records.push({ offset, timestamp, key, headers, value: recordedBytes(value) });
    if (policy === 'stop') stops.push(offset);
  }
  return { records, stops, examined: visible.length, matched: records.length };
}

const LOGS = fuzzScale(60);

test('groups with random filters get what the oracle selects, whether or not they share a pass', async () => {
  let sharedPasses = 0;
  for (let seed = 0; seed < LOGS; seed += 1) {
    const random = new Seeded(seed);
    const stage = stageOf(random);
    // A log that was replaced has other records at the same offsets.
    const logs = [randomLog(random), randomLog(random)];
    const texts = Array.from({ length: 4 }, () => randomFilter(random));
    const readers = [...texts, ...texts.slice(0, 2)].map(async (text) => {
      const log = logs[Number(random.chance(0.15))]!;
      const isCommitted = random.chance(0.5);
      const entry = stage.group({ filter_text: text });
      const reading = { ...log, aborted: isCommitted ? log.aborted : [], entry, compression: COMPRESSIONS[seed % 4]! };
      const seen = await consume(stage, new Seeded(random.below(1e9)), reading);
      expect(seen, `seed ${seed}: ${text}`).toEqual(byOracle(text, isCommitted ? log.committed : log.all));
    });
    await Promise.all(readers);
    sharedPasses += stage.tasks.filter(({ jobs }) => jobs[0]!.filters.length > 1).length;
  }
  expect(sharedPasses).toBeGreaterThan(5 * LOGS);
});
