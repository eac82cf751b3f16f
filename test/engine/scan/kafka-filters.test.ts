/**
 * What filters see of Kafka's records in a scan (docs/contract/logs.md §5): the key as a header, header values as text, and the two
 * headers that say what the payload is as the integers that they write.
 */
import { describe, expect, it } from 'vitest';
import { kafkaBatch, type KafkaRecordInput } from '../../support/kafka/kafka-writer.js';
import { newKernel } from '../../support/kernel.js';
import { newRunner, scanned } from '../../support/scan/scan-harness.js';
import { requestOf } from '../../support/scan/scan-requests.js';

const ENGINES = [
  { name: 'kernel', runner: newRunner({ kernel: newKernel() }) },
  { name: 'adapter', runner: newRunner({ kernel: undefined }) },
];

const header = (key: string, op: string, value: object) => ({ header: { key, op, value } });
const text = (value: string) => ({ kind: 'string', value });
const int = (value: number) => ({ kind: 'int', value });

const long = 'x'.repeat(300);
const RECORDS: readonly KafkaRecordInput[] = [
  { key: 'sat-1', value: '{"row":1}', headers: [['trace', 'é1']] },
  { key: null, value: '{"row":1}', headers: [['kafka.key', 'sat-1']] },
  { key: 'sat-2', value: '{"row":1}', headers: [['kafka.key', 'sat-1']] },
  { key: '', value: '{"row":1}', headers: [['trace', '']] },
  { key: Uint8Array.of(0xff), value: '{"row":1}', headers: [['trace', null]] },
  { key: long, value: '{"row":1}', headers: [['trace', long]] },
];

describe.each(ENGINES)('over the $name', ({ runner }) => {
  function offsetsOf(records: readonly KafkaRecordInput[], filter: object, more: object = {}): readonly number[] {
    const laser = { v: 1, evaluator_version: 1, codec: 'headers_only', ...filter };
    const request = requestOf([{ format: 'kafka', bytes: kafkaBatch({ records }) }], {
      filters: [{ id: 'f', filter: JSON.stringify(laser) }],
      reply: 'offsets',
      ...more,
    });
    const [page] = scanned([runner], request).pages;
    expect(page!.stop).toBe('end_of_visible');
    return page!.offsets!;
  }

  it.each([
    ['the key as text', header('kafka.key', 'eq', text('sat-1')), [0, 1]],
    ['the key before a header of its name', header('kafka.key', 'eq', text('sat-2')), [2]],
    ['an empty key', header('kafka.key', 'eq', text('')), [3]],
    ['a long key', header('kafka.key', 'eq', text(long.slice(0, 256))), []],
    ['the start of a key', header('kafka.key', 'prefix', text('xxx')), [5]],
    ['header values as text', header('trace', 'eq', text('é1')), [0]],
    ['empty header values', header('trace', 'eq', text('')), [3]],
    ['long header values', header('trace', 'prefix', text('xxx')), [5]],
  ])('a filter finds %s', (_name, expr, offsets) => {
    expect(offsetsOf(RECORDS, { expr })).toEqual(offsets);
  });

  it('the content type and the schema id are numbers', () => {
    const records: KafkaRecordInput[] = ['1', '5', '01', '300'].map((type) => ({
      value: null,
      headers: [
        ['agdx.ct', type],
        ['agdx.sid', '70000'],
        ['other', type],
      ],
    }));
    expect(offsetsOf(records, { expr: header('agdx.ct', 'gte', int(5)) })).toEqual([1, 3]);
    expect(offsetsOf(records, { expr: header('agdx.sid', 'eq', int(70_000)) })).toEqual([0, 1, 2, 3]);
    expect(offsetsOf(records, { expr: header('other', 'gte', int(5)) })).toEqual([]);
  });

  it('a payload is read as its headers say', () => {
    const schema = '{"type":"record","name":"Plot","fields":[{"name":"row","type":"int"}]}';
    const row = Uint8Array.of(2);
    const records: KafkaRecordInput[] = [
      {
        value: row,
        headers: [
          ['agdx.ct', '5'],
          ['agdx.sid', '7'],
        ],
      },
      {
        value: row,
        headers: [
          ['agdx.ct', '1'],
          ['agdx.sid', '7'],
        ],
      },
      { value: Uint8Array.of(4), headers: [['agdx.sid', '7']] },
      { value: null, headers: [['agdx.sid', '7']] },
      { value: row, headers: [['agdx.sid', '7']] },
    ];
    const expr = { pred: { field: 'row', op: 'eq', value: int(1) } };
    const schemas = [{ id: 7, source: { kind: 'avro', schema } }];
    expect(offsetsOf(records, { expr, codec: 'avro', schema_refs: [7] }, { schemas })).toEqual([0, 4]);
  });

  it('a record without a payload stops no filter, and an empty payload does', () => {
    const expr = { not: { present: 'row' } };
    expect(offsetsOf([{ value: '{}' }, { value: null }, { value: '{"row":1}' }], { expr, codec: 'json' })).toEqual([
      0, 1,
    ]);
    const request = requestOf([{ format: 'kafka', bytes: kafkaBatch({ records: [{ value: null }, { value: '' }] }) }], {
      filters: [{ id: 'f', filter: JSON.stringify({ v: 1, evaluator_version: 1, expr, codec: 'json' }) }],
    });
    expect(scanned([runner], request).pages[0]).toMatchObject({
      matched: 1,
      stop: 'fault',
      fault: { offset: 1, reason: 'malformed' },
    });
  });
});
