/** Writes seeded random segments in every format, with filters that fit their records. */
import { gzipSync } from 'node:zlib';
import { COST_FILTERS } from '../datasets/cost-filters.js';
import { mixedDataset } from '../datasets/mixed.js';
import { inCodec, ORBIT_CODECS } from '../datasets/orbit-codecs.js';
import { ORBIT_AVRO, ORBIT_MESSAGE, ORBIT_SCHEMA_IDS, orbitDescriptorSet } from '../datasets/orbit-schemas.js';
import { encodeIggySegment, encodePolledBody, type IggyRecord } from '../segment/iggy-frames.js';
import { encodeBatch, encodeEarlySegment, encodeReply, join } from '../segment/iggy-writer.js';
import { kafkaBatch } from '../kafka/kafka-writer.js';
import { edgePayload, randomExpression } from './random-expressions.js';
import { FILTER_HEADER_KEYS, FILTER_TEXTS, randomFilter } from './random-filter.js';
import { randomIiiDocument, randomIiiFilter } from './random-iii-filter.js';
import { randomNetFilter } from './random-net.js';
import { randomRecord } from './random-record.js';
import type { Seeded } from './seeded.js';

/** Records, and the filters and other request members that go with them. */
export interface Feed {
  record(random: Seeded): Pick<IggyRecord, 'payload' | 'headers'>;
  entry(random: Seeded): object;
  readonly members?: object;
}

const mixed = mixedDataset();
const faultPolicy = (random: Seeded) => ({ fault_policy: random.pick(['drop', 'drop', 'pass', 'stop']) });

export const FEEDS: Record<string, Feed> = {
  laser: {
    record: randomRecord,
    entry: (random) => ({ filter_text: randomFilter(random, { depthMax: 1 + random.below(4) }) }),
  },
  net: {
    record: randomRecord,
    entry: (random) => ({ dialect: 'net', filter_text: randomNetFilter(random, random.below(3)) }),
  },
  iii: {
    record: (random) => ({
      ...randomRecord(random),
      ...(random.chance(0.9) && { payload: Buffer.from(randomIiiDocument(random)) }),
    }),
    entry: (random) => ({
      dialect: 'iii',
      filter_text: randomIiiFilter(random),
      ...faultPolicy(random),
      ...(random.chance(0.2) && { document: 'input' }),
    }),
  },
  cel: {
    record: (random) => ({ ...randomRecord(random), ...(random.chance(0.9) && { payload: edgePayload(random) }) }),
    entry: (random) => ({
      dialect: 'cel',
      // A column answers an expression that reads one value.
      filter_text: randomExpression(random, random.pick([['a'], ['b'], ['headers.raw'], ['a', 'b']])),
      ...faultPolicy(random),
      mismatch_policy: random.pick(['reject', 'reject', 'pass']),
    }),
  },
  'every codec': {
    record: (random) => mixed.record(random.below(2000)),
    entry(random) {
      const filter = inCodec(random.pick(COST_FILTERS), random.pick(ORBIT_CODECS));
      return {
        filter_text: JSON.stringify({
          ...filter,
          ...faultPolicy(random),
          foreign_policy: random.pick(['reject', 'reject', 'pass']),
        }),
      };
    },
    members: {
      schemas: [
        { id: ORBIT_SCHEMA_IDS.avro, source: { kind: 'avro', schema: ORBIT_AVRO } },
        {
          id: ORBIT_SCHEMA_IDS.protobuf,
          source: { kind: 'protobuf', descriptor_set: orbitDescriptorSet(), message_type: ORBIT_MESSAGE },
        },
      ],
    },
  },
};

export interface Layout {
  readonly format: string;
  readonly hasGaps?: boolean;
  write(records: readonly IggyRecord[], random: Seeded): Uint8Array;
}

export const LAYOUTS: Record<string, Layout> = {
  frames: { format: 'iggy', hasGaps: true, write: encodeIggySegment },
  'early frames': {
    format: 'iggy',
    write: (records) => encodeEarlySegment(records.map((one) => ({ ...one, headers: new Uint8Array(0) }))),
  },
  batches: { format: 'iggy_batch', write: iggyBatches },
  'polled frames': { format: 'iggy_polled', write: (records) => encodePolledBody(0, 500, records) },
  'polled batches': {
    format: 'iggy_polled',
    write: (records, random) => encodeReply(16, 0, 500, records.length, iggyBatches(records, random)),
  },
  lines: { format: 'ndjson', write: lines },
  kafka: {
    format: 'kafka',
    hasGaps: true,
    write: (records, random) => join(grouped(records, random).map((some) => inKafka(some, random))),
  },
};

export const microsecondsAt = (offset: number) => 1.7e15 + 1000 * (offset % 2 ** 20);

/** Returns up to 60 records from `offset` on. Their timestamps don't always rise. */
export function randomRecords(random: Seeded, feed: Feed, { hasGaps }: Layout, offset: number): IggyRecord[] {
  let next = offset;
  let record = feed.record(random);
  return Array.from({ length: 1 + random.below(60) }, () => {
    if (random.chance(0.7)) record = feed.record(random);
    if (hasGaps && random.chance(0.05)) next += random.below(5);
    const timestamp = BigInt(microsecondsAt(next + random.below(5)));
    return {
      ...record,
      offset: next++,
      id: BigInt(next),
      timestamp,
      originTimestamp: BigInt(microsecondsAt(0)),
      hasChecksum: true,
    };
  });
}

function grouped(records: readonly IggyRecord[], random: Seeded): IggyRecord[][] {
  const left = [...records];
  const groups = [];
  while (left.length > 0) groups.push(left.splice(0, 1 + random.below(random.pick([2, 8, 40]))));
  return groups;
}

function iggyBatches(records: readonly IggyRecord[], random: Seeded): Uint8Array {
  return join(grouped(records, random).map((some) => encodeBatch({ records: some })));
}

function lines(records: readonly IggyRecord[], random: Seeded): Uint8Array {
  const ends = random.pick([['\n'], ['\r\n'], ['\n', '\n', '\n\n', '\r\n \n']]);
  const parts = records.flatMap(({ payload }) => [
    payload.map((byte) => (byte === 10 ? 32 : byte)),
    Buffer.from(random.pick(ends)),
  ]);
  return join([Buffer.from(random.pick(['', '\ufeff'])), ...(random.chance(0.3) ? parts.slice(0, -1) : parts)]);
}

/** A third of the batches belong to transactions of producer 7. */
function inKafka(records: readonly IggyRecord[], random: Seeded): Uint8Array {
  return kafkaBatch({
    baseOffset: records[0]!.offset,
    records: records.map(({ offset, timestamp, payload }) => ({
      offset,
      timestamp: Number(timestamp) / 1000,
      value: random.chance(0.03) ? null : payload,
      headers: Array.from(
        { length: random.below(4) },
        () => [random.pick(FILTER_HEADER_KEYS), random.pick([null, ...FILTER_TEXTS])] as const,
      ),
    })),
    ...(random.chance(0.3) && { codec: [1, gzipSync] as const }),
    ...(random.chance(0.3) && { attributes: 16, producerId: 7n }),
  });
}
