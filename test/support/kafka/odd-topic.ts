/**
 * Fills a topic with orders that are late, large, compressed, labelled, aborted, and in any partition whatever their key.
 * It notes what each record means, so the reference needs no decoder.
 */
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { encode as encodeCbor } from 'cbor-x';
import { pack } from 'msgpackr';
import { testSize } from '../fuzz-mode.js';
import type { Seeded } from '../random/seeded.js';
import { type KafkaRecordInput, varint } from './kafka-writer.js';
import type { LogBroker } from './log-broker.js';

export const PARTITIONS = 3;
export const KEYS = 40;
export const START_MS = 1_800_000_000_000;
export const AVRO_SCHEMA = JSON.stringify({
  type: 'record',
  name: 'Order',
  fields: [{ name: 'state', type: 'string' }],
});

/** Each partition gets so many records that a late one lies thousands of records behind its time. */
const BATCHES = 300;
const BATCH_RECORDS = 60;
/** The large ones cost more than all other records together. Even the smaller share gives each kind about twice. */
const ODD_SHARE = testSize === 'quick' ? 0.0008 : 0.002;

export interface Order {
  readonly partition: number;
  readonly offset: number;
  readonly key: string;
  readonly timeMs: number;
  readonly isOpen: boolean;
  /** False if Winnow can't read it at its defaults. */
  readonly isReadable: boolean;
}

type Encode = (state: string) => Pick<KafkaRecordInput, 'value' | 'headers'>;

const json = (state: string, padding = 0): string => JSON.stringify({ note: 'x'.repeat(padding), state });
const labelled = (code: number, value: Uint8Array | string) => ({ value, headers: [['agdx.ct', `${code}`]] as const });

const READABLE: readonly Encode[] = [
  (state) => ({ value: json(state, 1_200_000) }),
  (state) => ({ value: gzipSync(json(state, 100)) }),
  (state) => ({ value: gzipSync(json(state, 3_000_000)) }),
  (state) => labelled(1, json(state)),
  (state) => labelled(2, pack({ state })),
  (state) => labelled(3, encodeCbor({ state })),
  (state) => labelled(5, Buffer.concat([Buffer.of(0, 0, 0, 0, 1), varint(state.length), Buffer.from(state)])),
];

export const UNREADABLE: Readonly<Record<string, Encode>> = {
  base64: (state) => ({ value: btoa(json(state)) }),
  // Brotli begins with `[` if it holds more than 64 KiB.
  Brotli: (state) => ({ value: brotliCompressSync(json(state, 100_000)) }),
  'gzip twice': (state) => ({ value: gzipSync(gzipSync(json(state, 100))) }),
  'gzip of 17 MiB': (state) => ({ value: gzipSync(json(state, 17 << 20)) }),
  '17 MiB': (state) => ({ value: json(state, 17 << 20) }),
  BSON: () => labelled(4, Buffer.of(5, 0, 0, 0, 0)),
};

/** Creates the topic, and returns its committed orders. With `unreadable`, one open order is written that way. */
export function writeOddTopic(broker: LogBroker, topic: string, random: Seeded, unreadable?: Encode): Order[] {
  broker.add(topic, { partitions: PARTITIONS });
  const committed: Order[] = [];
  const open = Array.from({ length: PARTITIONS }, () => new Map<number, Order[]>());
  const end = (partition: number, producer: number): void => {
    const commits = random.chance(0.5);
    broker.log(topic, partition).endTransaction(producer, commits ? 'commit' : 'abort');
    if (commits) committed.push(...open[partition]!.get(producer)!);
    open[partition]!.delete(producer);
  };
  const gapAt = unreadable && 1 + random.below(BATCHES - 1);
  let odd = 0;
  for (let batch = 0; batch < BATCHES; batch++) {
    const partition = random.below(PARTITIONS);
    const log = broker.log(topic, partition);
    const producer = batch !== gapAt && random.chance(0.2) ? 1 + random.below(2) : undefined;
    const orders: Order[] = [];
    const records = Array.from({ length: BATCH_RECORDS }, (_, at) => {
      const n = batch * BATCH_RECORDS + at;
      const isGap = batch === gapAt && at === BATCH_RECORDS / 2;
      const [isOdd, isLate] = [random.chance(ODD_SHARE), random.chance(0.002)];
      const isOpen = isGap || random.chance(isOdd || isLate || batch > BATCHES - 5 ? 0.6 : 0.002);
      // No two records have the same time.
      const timeMs = isLate ? START_MS - 1 - n : START_MS + n;
      const key = `k${random.below(KEYS)}`;
      orders.push({ partition, offset: log.end + at, key, timeMs, isOpen, isReadable: !isGap });
      const encode = isGap ? unreadable! : isOdd ? READABLE[odd++ % READABLE.length] : undefined;
      const state = isOpen ? 'open' : 'paid';
      return { key, timestamp: timeMs, ...(encode?.(state) ?? { value: json(state) }) };
    });
    log.appendRecords(records, { ...(producer && { producer }), ...(random.chance(0.3) && { codec: [1, gzipSync] }) });
    if (producer === undefined) committed.push(...orders);
    else open[partition]!.set(producer, [...(open[partition]!.get(producer) ?? []), ...orders]);
    if (producer !== undefined && random.chance(0.5)) end(partition, producer);
  }
  for (const [partition, producers] of open.entries())
    for (const producer of producers.keys()) end(partition, producer);
  if (odd < READABLE.length) throw new Error(`This seed gives only ${odd} of the odd kinds of records.`);
  return committed.sort((a, b) => a.partition - b.partition || a.offset - b.offset);
}

/** Returns the latest order of each key: the last in its partition, and the newest of those. */
export function latestOf(orders: readonly Order[]): Order[] {
  const lasts = [...new Map(orders.map((order) => [`${order.partition} ${order.key}`, order])).values()];
  return [...new Map(lasts.sort((a, b) => a.timeMs - b.timeMs).map((order) => [order.key, order])).values()];
}
