/** The Avro payloads that keep a worker longest: the most values that the budget allows, and maps with many wanted keys. */
import type { WorstCase } from './worst-case.js';

/** Room for the count, the last block and the values around the repeated part. */
const FRAME_BYTES = 16;

const CONTAINS = { pred: { field: 'a', op: 'contains', value: { kind: 'long', value: 7 } } };
const anyPresent = (path: (index: number) => string) => ({
  any: Array.from({ length: 120 }, (_, index) => ({ present: path(100 + index) })),
});

const record = (name: string, type: unknown) => ({ type: 'record', name, fields: [{ name: 'a', type }] });
const array = (items: unknown) => ({ type: 'array', items });
const map = (values: unknown) => ({ type: 'map', values });

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value * 2;
  for (; rest > 0x7f; rest >>= 7) bytes.push((rest & 0x7f) | 0x80);
  return Buffer.from([...bytes, rest]);
}

/** Makes one block of equal items. Each takes `cost` of the size limit, which is also the value budget. */
function block(hex: string, cost = hex.length / 2): WorstCase['payload'] {
  return (bytes) => {
    const count = Math.floor((bytes - FRAME_BYTES) / cost);
    return Buffer.concat([varint(count), Buffer.from(hex.repeat(count), 'hex'), Buffer.of(0)]);
  };
}

/** The payload is a record whose field `a` has `type`. */
function worst(name: string, type: unknown, payload: WorstCase['payload'], expr: unknown = CONTAINS): WorstCase {
  const document = { v: 1, evaluator_version: 1, codec: 'avro', fault_policy: 'stop', schema_refs: [1], expr };
  const schema = JSON.stringify(record('Root', type));
  return { name, payload, filters: [{ dialect: 'laser', document }], schema: { kind: 'avro', schema } };
}

export const AVRO_CASES: WorstCase[] = [
  worst('`contains` in zeros', array('long'), block('00')),
  worst('`contains` in nulls, which take no bytes', array('null'), block('', 1)),
  worst('`contains` in unions', array(['null', 'long']), block('00')),
  worst('`contains` in linked lists', array(record('Link', ['null', 'Link'])), block(`${'02'.repeat(29)}00`, 31)),
  worst('`contains` in one-byte `fixed`', array({ type: 'fixed', name: 'Byte', size: 1 }), block('00')),
  worst('`contains` in bytes', 'bytes', (bytes) => block('00')(bytes).subarray(0, -1)),
  worst(
    'a key among 120 similar wanted keys',
    map('null'),
    block('0a6b3939396b'),
    anyPresent((key) => `a.k${key}k`),
  ),
  worst(
    'a repeated key above 120 wanted paths',
    map('null'),
    block('026b'),
    anyPresent((key) => `a.k.k${key}`),
  ),
];
