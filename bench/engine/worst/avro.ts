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

/** The same for a condition in `cel`, which sees typed values. */
function typed(name: string, type: unknown, payload: WorstCase['payload'], condition: string): WorstCase {
  return { ...worst(name, type, payload), filters: [{ dialect: 'cel', document: condition }] };
}

const bytesOf =
  (hex: string): WorstCase['payload'] =>
  (bytes) =>
    block(hex)(bytes).subarray(0, -1);

const UUID = { type: 'fixed', name: 'Id', size: 16, logicalType: 'uuid' };
const TIME_TEXT = { type: 'string', 'connect.name': 'io.debezium.time.ZonedTimestamp' };
const CLOCK = { type: 'int', 'connect.name': 'io.debezium.time.Time' };

export const AVRO_CASES: WorstCase[] = [
  worst('`contains` in zeros', array('long'), block('00')),
  worst('`contains` in nulls, which take no bytes', array('null'), block('', 1)),
  worst('`contains` in unions', array(['null', 'long']), block('00')),
  worst('`contains` in linked lists', array(record('Link', ['null', 'Link'])), block(`${'02'.repeat(29)}00`, 31)),
  worst('`contains` in one-byte `fixed`', array({ type: 'fixed', name: 'Byte', size: 1 }), block('00')),
  worst('`contains` in bytes', 'bytes', bytesOf('00')),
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
  typed('floats of nine digits', array('float'), block('d0cc2c41'), 'a.exists(x, x < 0)'),
  typed('floats, in a loop in a loop', array('float'), block('ffff7f00'), 'a.exists(x, a.exists(y, x + y < 0))'),
  typed('`search` in floats', array('float'), block('d0cc2c41'), 'search("-")'),
  typed('`search` in bytes that are no text', 'bytes', bytesOf('ff'), 'search("-")'),
  typed('`search` in empty bytes', array('bytes'), block('00'), 'search("-")'),
  typed('the text of bytes, in a loop', 'bytes', bytesOf('61'), 'a.exists(x, string(a) == "")'),
  typed('`search` in UUIDs', array(UUID), block('00'.repeat(16)), 'search("00000000-1")'),
  typed('`search` in times of day', array(CLOCK), block('02'), 'search("-")'),
  typed(
    'texts that are times',
    array(TIME_TEXT),
    block(`28${Buffer.from('2026-01-01T00:00:00Z').toString('hex')}`),
    'a.exists(x, a.exists(y, x < timestamp(0) || y < timestamp(0)))',
  ),
];
