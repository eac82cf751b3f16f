/** The empty values of Debezium's and Connect's types in Avro and Protobuf (docs/contract/hidden-fields.md). */
import avsc from 'avsc';
import protobuf from 'protobufjs';
import { expect, it } from 'vitest';
import { compileAvro } from '../../../src/engine/codec/avro/schema.js';
import { compileProtoText } from '../../../src/engine/codec/protobuf/proto-text.js';
import { binaryRewriting, hex } from '../../support/rewrite/binary-rewriting.js';
import { hashOfText } from '../../support/rewrite/obvious-rewriter.js';

const record = (name: string, fields: object): object => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});
const text = (name: string, allowed?: string): object => ({
  type: 'string',
  'connect.name': `io.debezium.${name}`,
  ...(allowed && { 'connect.parameters': { allowed } }),
});

function rewritten(type: unknown, f: unknown, list: 'hide' | 'hash' = 'hide'): unknown {
  const schema = record('Row', { f: type });
  const peer = avsc.Type.forSchema(schema as avsc.Schema);
  const result = binaryRewriting(compileAvro(JSON.stringify(schema)), { [list]: [['f']] })(peer.toBuffer({ f }));
  return typeof result === 'string' ? result : peer.fromBuffer(result).f;
}

it.each([
  [text('time.ZonedTimestamp'), '1970-01-01T00:00:00Z'],
  [text('time.IsoTimestamp'), '1970-01-01T00:00:00Z'],
  [text('time.ZonedTime'), '00:00:00Z'],
  [text('time.IsoTime'), '00:00:00Z'],
  [text('time.IsoDate'), '1970-01-01Z'],
  [text('time.Interval'), 'P0Y0M0DT0H0M0S'],
  [text('data.Uuid'), '00000000-0000-0000-0000-000000000000'],
  [text('data.Json'), '{}'],
  [text('data.Xml'), '<empty/>'],
  [text('data.Enum', 'small,large'), 'small'],
  [text('data.Enum', 'a\\,b\\\\,c'), 'a,b\\'],
  [text('data.Enum', 'é'.repeat(70)), 'é'.repeat(70)],
  [text('data.EnumSet', 'a,b'), ''],
  [text('data.Ltree'), ''],
  [[text('data.Json'), 'null'], null],
])('a hidden text of %j becomes %j', (type, empty) => {
  expect(rewritten(type, 'secret')).toBe(empty);
});

const [INT, BYTES] = [
  ['null', 'int'],
  ['null', 'bytes'],
];

it.each([
  ['data.VariableScaleDecimal', { scale: 'int', value: 'bytes' }, { scale: 0, value: hex('00') }],
  ['data.geometry.Geometry', { wkb: 'bytes', srid: INT }, { wkb: hex('01 07000000 00000000'), srid: null }],
  ['data.geometry.Point', { x: 'double', wkb: BYTES }, { x: 0, wkb: hex(`01 01000000 ${'00'.repeat(16)}`) }],
  ['time.StructuredDate', { year: INT, month: INT, day: INT }, { year: 1970, month: 1, day: 1 }],
  ['time.StructuredTime', { hour: 'string' }, { hour: '' }],
])('a hidden %s gets values that a sink can read', (name, fields, empty) => {
  const stored = {
    scale: 2,
    value: hex('07'),
    wkb: hex('07'),
    srid: 4326,
    x: 7,
    year: 1990,
    month: 5,
    day: 6,
    hour: '7',
  };
  expect(rewritten(record(`io.debezium.${name}`, fields), stored)).toEqual(empty);
});

it("a text of Debezium's is hashed like any other, even if a hash is no such value", () => {
  expect(rewritten(text('time.ZonedTimestamp'), 'secret', 'hash')).toBe(hashOfText('secret'));
});

it('a required decimal or date of Protobuf gets a valid value', () => {
  const schema = compileProtoText(
    `syntax = "proto2"; import "confluent/type/decimal.proto"; import "google/type/date.proto";
    message M { required confluent.type.Decimal price = 1; required google.type.Date born = 2; }`,
    'M',
  );
  const peer = protobuf
    .parse(
      `syntax = "proto3"; message M { Decimal price = 1; Date born = 2; } message Decimal { bytes value = 1; }
      message Date { int32 year = 1; int32 month = 2; int32 day = 3; }`,
    )
    .root.lookupType('M');
  const stored = peer.encode({ price: { value: hex('07') }, born: { year: 1990, month: 5, day: 6 } }).finish();
  const result = binaryRewriting(schema, { hide: [['price'], ['born']] })(stored) as Buffer;
  expect(peer.decode(result).toJSON()).toEqual({ price: { value: 'AA==' }, born: { year: 1970, month: 1, day: 1 } });
});
