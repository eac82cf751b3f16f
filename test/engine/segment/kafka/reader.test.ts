/**
 * What Kafka's batches become: which of their records may be seen, and how each looks as a plain frame (docs/contract/logs.md §2, §5).
 */
import { compressFrameSync } from 'lz4-napi';
import { describe, expect, it } from 'vitest';
import type { ReaderOptions } from '../../../../src/engine/segment/frame.js';
import {
  MARK_KEY_LAST,
  MARK_NO_TIMESTAMP,
  MARK_NULL_PAYLOAD,
  MARK_ODD_HEADERS,
  NULL_HEADER_KIND,
} from '../../../../src/engine/segment/plain-frame.js';
import type { BatchDrainOptions } from '../../../support/segment/batch-drain.js';
import { drainKafka } from '../../../support/kafka/kafka-drain.js';
import {
  kafkaBatch,
  kafkaMessage,
  type KafkaBatchInput,
  type KafkaRecordInput,
} from '../../../support/kafka/kafka-writer.js';

const SEALED = { partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: true };
const THREE = [{ value: 'a' }, { value: 'b' }, { value: 'c' }];

const LOG_APPEND_TIME = 1 << 3;
const TRANSACTIONAL = 1 << 4;
const CONTROL = 1 << 5;

function read(bytes: Uint8Array, options: Partial<ReaderOptions> & BatchDrainOptions = {}) {
  const { records, batches, ending } = drainKafka({ ...SEALED, ...options }, bytes, options);
  expect(ending).toBe('end');
  return { records, batches, offsets: records.map(({ offset }) => offset) };
}

const bytesOf = (text: string) => new TextEncoder().encode(text);

/** The plain record of one input. */
function one(record: KafkaRecordInput, batch: Partial<KafkaBatchInput> = {}) {
  const { records } = read(kafkaBatch({ records: [record], ...batch }));
  expect(records.length).toBe(1);
  return records[0]!;
}

describe('the records of a batch', () => {
  it('are left out where they are transaction markers, but their offsets count', () => {
    const marker = kafkaBatch({ records: THREE, attributes: TRANSACTIONAL | CONTROL, baseOffset: 4 });
    expect(read(marker)).toMatchObject({ offsets: [], batches: [[4, 6]] });
  });

  it('count by the header where compaction took some, or all', () => {
    const some = kafkaBatch({ baseOffset: 10, lastOffset: 19, records: [{ offset: 13, value: 'x' }] });
    const none = kafkaBatch({ baseOffset: 20, lastOffset: 29, records: [] });
    expect(read(Buffer.concat([some, none]))).toMatchObject({
      offsets: [13],
      batches: [
        [10, 19],
        [20, 29],
      ],
    });
  });

  it('do not exist below the start of the log', () => {
    const bytes = Buffer.concat([kafkaBatch({ records: THREE }), kafkaBatch({ baseOffset: 3, records: THREE })]);
    expect(read(bytes, { logStart: 4 }).offsets).toEqual([4, 5]);
    expect(read(bytes, { logStart: 3 }).offsets).toEqual([3, 4, 5]);
    expect(read(bytes, { logStart: 9 })).toMatchObject({
      offsets: [],
      batches: [
        [0, 2],
        [3, 5],
      ],
    });
  });

  it('begin where the reader begins, also inside a batch', () => {
    const bytes = kafkaBatch({ baseOffset: 5, records: THREE });
    expect(read(bytes, { fromOffset: 6 }).offsets).toEqual([6, 7]);
    const set = Buffer.concat([0, 1, 2].map((offset) => kafkaMessage(1, offset, { value: 'x' })));
    const message = kafkaMessage(1, 7, { value: compressFrameSync(set) }, 3);
    expect(read(message, { fromOffset: 6 })).toMatchObject({ offsets: [6, 7], batches: [[5, 7]] });
  });

  it('are left out where their transaction was aborted, and only there', () => {
    const batch = (baseOffset: number, producerId: bigint, attributes = TRANSACTIONAL) =>
      kafkaBatch({ baseOffset, producerId, attributes, records: [{ value: 'x' }] });
    const bytes = Buffer.concat([
      batch(0, 7n),
      batch(1, 8n),
      batch(2, 7n),
      batch(3, 7n, 0),
      batch(4, 7n),
      batch(5, 7n),
    ]);
    const aborted = [
      { producerId: 7n, firstOffset: 5, lastOffset: 6 },
      { producerId: 7n, firstOffset: 1, lastOffset: 3 },
      { producerId: 9n, firstOffset: 0, lastOffset: 9 },
    ];
    expect(read(bytes, { aborted }).offsets).toEqual([0, 1, 3, 4]);
    expect(read(bytes, { aborted: [] }).offsets).toEqual([0, 1, 2, 3, 4, 5]);
    expect(read(bytes).offsets).toEqual([0, 1, 2, 3, 4, 5]);
  });
});

describe('messages of the old formats', () => {
  const set = (magic: 0 | 1, offsets: readonly number[]) =>
    compressFrameSync(
      Buffer.concat(offsets.map((offset) => kafkaMessage(magic, offset, { value: `${offset}`, timestamp: offset }))),
    );

  it('stand beside batches in one file', () => {
    const bytes = Buffer.concat([
      kafkaMessage(0, 3, { key: 'k', value: 'v' }),
      kafkaMessage(0, 6, { value: set(0, [4, 6]) }, 3),
      kafkaMessage(1, 9, { value: set(1, [0, 1, 2]) }, 3),
      kafkaMessage(1, 10, { value: null }),
      kafkaBatch({ baseOffset: 11, records: THREE }),
    ]);
    expect(read(bytes)).toMatchObject({
      offsets: [3, 4, 6, 7, 8, 9, 10, 11, 12, 13],
      batches: [
        [3, 3],
        [4, 6],
        [7, 9],
        [10, 10],
        [11, 13],
      ],
    });
  });

  it('have the time that the broker stamped on their set', () => {
    const timestamps = (attributes: number) =>
      read(kafkaMessage(1, 5, { value: set(1, [1, 2]), timestamp: 77 }, attributes)).records.map(
        ({ timestamp }) => timestamp,
      );
    expect(timestamps(3)).toEqual([1000n, 2000n]);
    expect(timestamps(3 | LOG_APPEND_TIME)).toEqual([77_000n, 77_000n]);
  });

  it('are refused where a set is empty, nested, or has offsets that cannot be', () => {
    const endingOf = (message: Uint8Array) => drainKafka(SEALED, message).ending;
    expect(endingOf(kafkaMessage(1, 5, { value: set(1, []) }, 3))).toBe('count at 0');
    expect(endingOf(kafkaMessage(1, 5, { value: null }, 3))).toBe('length at 0');
    expect(endingOf(kafkaMessage(1, 5, { value: set(1, [3, 2]) }, 3))).toBe('order at 0');
    expect(endingOf(kafkaMessage(1, 5, { value: set(1, [8]) }, 3))).toBe('offset at 0');
    expect(endingOf(kafkaMessage(0, 5, { value: set(0, [8]) }, 3))).toBe('offset at 0');
    const nested = compressFrameSync(Buffer.from(kafkaMessage(1, 0, { value: set(1, [0]) }, 3)));
    expect(endingOf(kafkaMessage(1, 5, { value: nested }, 3))).toBe('codec at 0');
  });
});

describe('a plain frame', () => {
  it('tells a null value from an empty one', () => {
    expect(one({ value: null })).toMatchObject({ value: null, marks: MARK_NULL_PAYLOAD });
    expect(one({ value: '' })).toMatchObject({ value: new Uint8Array(0), marks: 0 });
  });

  it('has the key last, and none for a null one', () => {
    expect(one({ key: 'k', value: 'v', headers: [['kafka.key', 'other']] })).toMatchObject({
      key: bytesOf('k'),
      headers: [{ key: bytesOf('kafka.key'), value: bytesOf('other') }],
      marks: MARK_KEY_LAST,
    });
    expect(one({ key: '', value: 'v' })).toMatchObject({
      key: new Uint8Array(0),
      marks: MARK_KEY_LAST | MARK_ODD_HEADERS,
    });
    expect(one({ key: null, value: 'v' })).toMatchObject({ key: null, headers: [], marks: 0 });
  });

  it('has the time in microseconds, and a mark where there is none', () => {
    expect(one({ value: 'v', timestamp: 1_750_000_000_123 }).timestamp).toBe(1_750_000_000_123_000n);
    expect(one({ value: 'v', timestamp: 2 ** 53 - 1 }).timestamp).toBe((2n ** 53n - 1n) * 1000n);
    expect(one({ value: 'v', timestamp: -1 })).toMatchObject({ timestamp: null, marks: MARK_NO_TIMESTAMP });
    expect(one({ value: 'v', timestamp: 5 }, { attributes: LOG_APPEND_TIME }).timestamp).toBe(1_000_000n);
  });

  it('keeps headers in order, repeats, nulls and odd lengths included', () => {
    const long = 'x'.repeat(256);
    const { headers, marks } = one({
      value: 'v',
      headers: [
        ['a', '1'],
        ['a', null],
        ['', ''],
        [long, long],
      ],
    });
    expect(
      headers.map(({ keyKind, key, kind, value }) => [
        keyKind,
        `${Buffer.from(key)}`,
        kind,
        value && `${Buffer.from(value)}`,
      ]),
    ).toEqual([
      [2, 'a', 1, '1'],
      [2, 'a', NULL_HEADER_KIND, null],
      [2, '', 1, ''],
      [2, long, 1, long],
    ]);
    expect(marks).toBe(MARK_ODD_HEADERS);
    expect(one({ value: 'v', headers: [['a', 'x'.repeat(255)]] }).marks).toBe(0);
  });

  it('has raw keys where they are not UTF-8, so that no filter trips over them', () => {
    expect(
      one({
        value: 'v',
        headers: [
          [Uint8Array.of(0xff), '1'],
          ['é', '2'],
        ],
      }).headers.map(({ keyKind }) => keyKind),
    ).toEqual([1, 2]);
  });

  it('reads what the payload is as the unsigned integer that the text writes', () => {
    const kindAndValue = (key: string, value: string) => {
      const [header] = one({ value: 'v', headers: [[key, value]] }).headers;
      return [header!.kind, ...header!.value!];
    };
    expect(kindAndValue('agdx.ct', '0')).toEqual([9, 0]);
    expect(kindAndValue('agdx.ct', '255')).toEqual([9, 255]);
    expect(kindAndValue('agdx.sid', '256')).toEqual([10, 0, 1]);
    expect(kindAndValue('agdx.sid', '65536')).toEqual([11, 0, 0, 1, 0]);
    expect(kindAndValue('agdx.sid', '4294967295')).toEqual([11, 255, 255, 255, 255]);
    for (const text of ['4294967296', '99999999999', '01', '+1', '-1', ' 1', '1.0', 'json']) {
      expect(kindAndValue('agdx.sid', text)).toEqual([1, ...Buffer.from(text)]);
    }
    expect(kindAndValue('agdx.st', '1')).toEqual([1, 49]);
  });
});
