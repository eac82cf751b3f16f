/** Seeded records with the values that an encoding may get wrong: wide integers, odd texts, nulls and empty bytes. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { encodeHeaders } from '../../../src/engine/segment/header-encode.js';
import { Random } from '../datasets/random.js';
import { kafkaBatch } from '../kafka/kafka-writer.js';
import { encodeIggySegment } from '../segment/iggy-frames.js';

export const random = new Random();
const TEXTS = [
  'a',
  'trace-id',
  'Malmö 衛星 🛰',
  '\ufeffx',
  '\u2028\x7f',
  'a"b',
  'a\\b',
  'a\nb',
  '\x1f',
  ' '.repeat(255),
];
const EDGES = [0n, 10n, 10n ** 9n, 2n ** 31n, 2n ** 32n, 9n * 10n ** 15n, 2n ** 53n, 2n ** 63n, 2n ** 64n];
const FLOATS = [0, -0, 1.5, -3, 1e21, 2 ** 53, 1e-7, Number.NaN, -Infinity];
/** Bytes of each kind of header value from 3 (bool) to 15 (f64). */
const WIDTHS = [1, 1, 2, 4, 8, 16, 1, 2, 4, 8, 16, 4, 8];

export const sometimes = (oneIn) => random.below(oneIn) === 0;
export const randomBytes = (length) => Uint8Array.from({ length }, () => random.pick([0, 1, 255, random.below(256)]));
export const randomU64 = () =>
  BigInt.asUintN(64, random.pick(EDGES) + BigInt(random.between(-2, 2) * random.pick([1, 7919])));

function randomValue(isOdd) {
  const code = random.between(3, 15);
  return random.pick([
    { kind: 'string', value: random.pick(TEXTS) },
    { kind: 'raw', value: randomBytes(random.between(isOdd ? 0 : 1, 9)) },
    { kind: 'bool', value: sometimes(2) },
    { kind: random.pick(['f32', 'f64']), value: random.pick(FLOATS) },
    { kind: 'u64', value: randomU64() },
    { kind: 'code', code, value: randomBytes(WIDTHS[code - 3]) },
    isOdd
      ? { kind: 'null', value: null }
      : { kind: 'code', code: random.pick([2, 3, 6, 99, 255]), value: randomBytes(2) },
  ]);
}

/** More than 15 headers take a longer start of their list in MessagePack. */
const randomHeaderCount = () => (sometimes(12) ? random.between(15, 17) : random.below(4));

/** `isOdd` allows what only Kafka has: empty keys and values, and null values. */
export function randomHeaders(isOdd) {
  return Array.from({ length: randomHeaderCount() }, () => ({
    key: sometimes(8) ? randomBytes(random.between(isOdd ? 0 : 1, 3)) : random.pick(TEXTS),
    keyCode: random.pick([1, 2, 12]),
    value: randomValue(isOdd),
  }));
}

export const RANDOM_LOG_RECORDS = 300;
export const RANDOM_LOGS = ['random/iggy.log', 'random/kafka.log', 'random/lines.ndjson'];

/** Writes `RANDOM_LOGS` into a store. The offsets of Iggy and Kafka cross 2^32. */
export function writeRandomLogs(store: string, seed: number): void {
  random.place(seed, 0);
  const baseOffset = 2 ** 32 - 100;
  const offsets = Array.from({ length: RANDOM_LOG_RECORDS }, (_, at) => baseOffset + at);
  const payload = () => randomBytes(sometimes(100) ? 70_000 : random.below(sometimes(5) ? 400 : 4));
  const nullable = () => (sometimes(4) ? null : randomBytes(random.below(3)));
  const iggy = offsets.map((offset) => ({
    offset,
    id: (random.pick([0n, randomU64()]) << 64n) | randomU64(),
    timestamp: randomU64(),
    originTimestamp: randomU64(),
    headers: encodeHeaders(randomHeaders(false), true),
    payload: payload(),
  }));
  const kafka = offsets.map(() => ({
    timestamp: random.pick([0, 1_700_000_000_000, 2 ** 50]),
    key: nullable(),
    headers: Array.from(
      { length: randomHeaderCount() },
      () => [random.pick([...TEXTS, randomBytes(2)]), nullable()] as const,
    ),
    value: sometimes(5) ? null : payload(),
  }));
  const lines = offsets.map(() => `${JSON.stringify({ text: random.pick(TEXTS) })}\n`);
  const logs = [encodeIggySegment(iggy), kafkaBatch({ baseOffset, records: kafka }), lines.join('')];
  mkdirSync(join(store, 'random'), { recursive: true });
  RANDOM_LOGS.forEach((path, at) => writeFileSync(join(store, path), logs[at]!));
}
