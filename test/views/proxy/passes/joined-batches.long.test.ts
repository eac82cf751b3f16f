/** Joining the matches of compressed batches changes nothing that a consumer sees, and readers still share their passes. */
import { expect, test } from 'vitest';
import { FilterStage } from '../../../support/kafka/fetch-filter-stage.js';
import { kafkaBatch, sealBatch } from '../../../support/kafka/kafka-writer.js';
import { readBatches } from '../../../support/kafka/kafkajs-batches.js';
import { CODECS } from '../../../support/kafka/producer-codecs.js';
import { Seeded } from '../../../support/random/seeded.js';

const LOG_APPEND_TIME = 8;
const DAY_MS = 86_400_000;

const valueOf = (share: number) => JSON.stringify({ share, text: 'winnow '.repeat(60) });
const endOf = (batch: Buffer) => Number(batch.readBigInt64BE(0)) + batch.readInt32BE(23) + 1;

function batchOf({ epoch = 0, codec = CODECS.zstd, ...input }): Buffer {
  const batch = Buffer.from(kafkaBatch({ ...input, codec: codec ?? undefined }));
  batch.writeInt32BE(epoch, 12);
  if (input.attributes & LOG_APPEND_TIME) batch.writeBigInt64BE(BigInt(input.records[0].timestamp), 35);
  sealBatch(batch);
  return batch;
}

async function dataIn(bytes: Uint8Array) {
  return (await readBatches(bytes)).filter(({ isControl }) => !isControl);
}

async function recordsIn(bytes: Uint8Array) {
  return (await dataIn(bytes)).flatMap(({ records, leaderEpoch, attributes }) =>
    records.map((record) => ({ ...record, leaderEpoch, timestampType: attributes & LOG_APPEND_TIME })),
  );
}

function readerOf(stage: FilterStage, filter: string, from: number, compression = 'auto') {
  const entry = stage.group({ dialect: 'cel', filter_text: filter, fault_policy: 'drop', validate: 'all' });
  const reader = {
    next: from,
    replies: [] as Uint8Array[],
    counts: { examined: 0, matched: 0, dropped: 0 },
    async fetch(log: Buffer[], batches: number, bytesMax = 2 ** 20) {
      const records = Buffer.concat(log.filter((batch) => endOf(batch) > reader.next).slice(0, batches));
      const reply = await stage.filter({ entry, records, from: reader.next, compression, bytesMax });
      expect(reply.lastOffset).toBeGreaterThanOrEqual(reader.next);
      if (reply.counts.matched > 1) expect(reply.records.length).toBeLessThanOrEqual(bytesMax);
      reader.replies.push(reply.records);
      reader.next = reply.lastOffset + 1;
      for (const name of Object.keys(reader.counts)) reader.counts[name] += reply.counts[name];
    },
  };
  return reader;
}

test.each([
  ['nothing else', {}, {}, 1],
  ['the producer', {}, { producerId: 7n }, 1],
  ['an earlier time', { timestamp: DAY_MS }, {}, 1],
  ['nothing else, with LogAppendTime', { attributes: LOG_APPEND_TIME }, { attributes: LOG_APPEND_TIME }, 1],
  ['their LogAppendTime', { attributes: LOG_APPEND_TIME }, { attributes: LOG_APPEND_TIME, timestamp: 1001 }, 2],
  ['the timestamp type', {}, { attributes: LOG_APPEND_TIME }, 2],
  ['a month', {}, { timestamp: 30 * DAY_MS }, 2],
  ['the leader epoch', {}, { epoch: 1 }, 2],
  ['the codec', {}, { codec: CODECS.lz4 }, 2],
  ['more than a delta can hold', {}, { baseOffset: 2 ** 31 + 5 }, 2],
])('two batches that differ in offsets and %s', async (_, one, other, batches) => {
  const log = [one, other].map(({ timestamp = 1000, ...more }, at) =>
    batchOf({ baseOffset: 2 * at, records: [0, 1].map((share) => ({ value: valueOf(share), timestamp })), ...more }),
  );
  const reader = readerOf(new FilterStage(), 'share == 0', 0, 'keep');
  await reader.fetch(log, 2);
  const stored = await recordsIn(Buffer.concat(log));
  expect(await recordsIn(reader.replies[0])).toEqual([stored[0], stored[2]]);
  expect(await dataIn(reader.replies[0])).toHaveLength(batches);
});

/** Returns the batches, and the share of each offset. That is NaN for a broken record. */
function randomLog(random: Seeded) {
  const shares = new Map<number, number>();
  const now = { epoch: 0, codec: CODECS.zstd, attributes: 0 };
  let [next, time] = [0, 1000];
  const log = Array.from({ length: 5 + random.below(40) }, () => {
    if (random.chance(0.05)) now.epoch += 1;
    if (random.chance(0.1)) now.codec = random.pick([null, ...Object.values(CODECS)]);
    if (random.chance(0.05)) now.attributes ^= LOG_APPEND_TIME;
    if (random.chance(0.5)) time = 1000 + random.below(DAY_MS);
    const baseOffset = next;
    const records = Array.from({ length: 1 + random.below(25) }, () => {
      const [offset, share] = [next + random.pick([0, 0, 0, 2]), random.chance(0.02) ? NaN : random.below(100)];
      shares.set(offset, share);
      next = offset + 1;
      const value = Number.isNaN(share) ? valueOf(0).slice(0, -1) : valueOf(share);
      return { offset, value, timestamp: time + random.below(2), key: `k${offset}`, headers: [['h', `${share}`]] };
    });
    return batchOf({ ...now, baseOffset, records });
  });
  return { log, shares, end: next };
}

test.each(['auto', 'auto_gzip', 'auto_lz4', 'keep'])(
  'with %s, any start and any fetch sizes give exact records',
  async (mode) => {
    const stage = new FilterStage();
    for (let seed = 1; seed <= 25; seed++) {
      const random = new Seeded(seed);
      const { log, shares, end } = randomLog(random);
      const readers = [2, 10, 10, 50, 100].map((percent) => {
        const from = random.pick([0, 0, random.below(end)]);
        return Object.assign(readerOf(stage, `share < ${percent}`, from, mode), { percent, from });
      });
      for (let left = readers; left.length > 0; left = readers.filter(({ next }) => next < end))
        await random.pick(left).fetch(log, 1 + random.below(15), random.pick([1, 3000, 2 ** 20, 2 ** 20]));

      const stored = await recordsIn(Buffer.concat(log));
      for (const { percent, from, replies, counts } of readers) {
        const examined = stored.filter(({ offset }) => offset >= from);
        const wanted = examined.filter(({ offset }) => shares.get(offset) < percent);
        const dropped = examined.filter(({ offset }) => Number.isNaN(shares.get(offset))).length;
        expect(await recordsIn(Buffer.concat(replies)), `seed ${seed}`).toEqual(wanted);
        expect(counts, `seed ${seed}`).toEqual({ examined: examined.length, matched: wanted.length, dropped });
      }
    }
  },
);

test('a reader whose fetches end inside joined batches needs no pass of its own', async () => {
  const records = Array.from({ length: 20 }, (_, share) => ({ value: valueOf(share) }));
  const log = Array.from({ length: 200 }, (_, at) => batchOf({ baseOffset: 20 * at, records }));
  const stage = new FilterStage();
  const [owner, sharer] = [readerOf(stage, 'share < 5', 0), readerOf(stage, 'share >= 10', 0)];
  // The sharer is left five batches behind the start of the long pass.
  await sharer.fetch(log, 1);
  await owner.fetch(log, 7);
  await sharer.fetch(log, 1);
  await owner.fetch(log, Infinity);
  await sharer.fetch(log, 37);

  const tasks = stage.tasks.length;
  while (sharer.next < owner.next) await sharer.fetch(log, 37);
  expect([stage.tasks.length, sharer.counts.matched]).toEqual([tasks, 2000]);
});
