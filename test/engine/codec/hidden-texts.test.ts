/** Which texts a filter can see in Avro and Protobuf although the payload doesn't hold them. */
import { describe, expect, it } from 'vitest';
import { type AvroSchema, compileAvro } from '../../../src/engine/codec/avro/schema.js';
import { mayHideText } from '../../../src/engine/codec/hidden-texts.js';
import { compileProtoText } from '../../../src/engine/codec/protobuf/proto-text.js';
import type { Path } from '../../../src/core/record/path.js';

const avro = (type: unknown): AvroSchema => compileAvro(JSON.stringify(type));
const record = (name: string, ...fields: object[]): object => ({ type: 'record', name, fields });

const STATUS = { type: 'enum', name: 'Status', symbols: ['OPEN', 'PAID'] };
const FIELDS = [
  { name: 'note', type: ['null', 'string'] },
  { name: 'status', type: STATUS },
  { name: 'at', type: { type: 'long', logicalType: 'timestamp-millis' } },
  { name: 'history', type: { type: 'map', values: { type: 'array', items: ['null', 'Status'] } } },
  { name: 'parent', type: ['null', 'Order'] },
];
const ORDER = avro(record('Order', ...FIELDS));

type Case = [path: Path | null, text: string, isHidden: boolean];

describe('an Avro schema', () => {
  it.each<Case>([
    [['note'], 'PAID', false],
    [['status'], 'PAID', true],
    [['status'], 'ai', true],
    [['status'], 'LOST', false],
    [['history', 'any key', 3], 'OPEN', true],
    [['history'], 'any key', false],
    [['parent', 'parent', 'status'], 'PAID', true],
    [['parent', 'parent', 'note'], 'PAID', false],
    [['parent'], 'note', true],
    [['unknown'], 'PAID', false],
    [null, 'paid', true],
    [null, 'timeout', false],
  ])('at %j may hide %j: %s', (path, text, isHidden) => {
    expect(mayHideText(ORDER, undefined, path, text)).toBe(isHidden);
  });

  const reader = avro(
    record(
      'Order',
      { name: 'remark', aliases: ['note'], type: ['null', 'string'] },
      { name: 'status', type: { ...STATUS, symbols: ['OPEN', 'OTHER'], default: 'OTHER' } },
      { name: 'city', type: 'string', default: 'İstanbul' },
      { name: 'tags', type: { type: 'map', values: { type: 'array', items: 'string' } }, default: { team: ['red'] } },
    ),
  );

  it.each<Case>([
    [['remark'], 'İstanbul', false],
    [['city'], 'İstanbul', true],
    [null, 'istanbul', true],
    [['status'], 'OTHER', true],
    [['status'], 'PAID', false],
    [['tags'], 'team', true],
    [['tags', 'team', 0], 'red', true],
    [[], 'remark', true],
  ])('under a reader schema at %j may hide %j: %s', (path, text, isHidden) => {
    expect(mayHideText(ORDER, reader, path, text)).toBe(isHidden);
  });

  it('may hide any text if the reader cannot read it, or takes bytes without a length as a text', () => {
    expect(mayHideText(ORDER, avro('string'), ['note'], 'timeout')).toBe(true);
    expect(mayHideText(avro('bytes'), avro('string'), [], 'timeout')).toBe(true);
    expect(mayHideText(ORDER, undefined, ['note'], 'timeout')).toBe(false);
  });

  it('may hide any text where it has too many symbols to look through', () => {
    const symbols = Array.from({ length: 10_000 }, (_, index) => `CODE_${index}`);
    const large = avro(record('Order', { name: 'code', type: { ...STATUS, symbols } }, FIELDS[0]!));
    expect(mayHideText(large, undefined, ['code'], 'timeout')).toBe(true);
    expect(mayHideText(large, undefined, ['note'], 'timeout')).toBe(false);
  });
});

describe('a Protobuf schema', () => {
  const text = `syntax = "proto3";
    import "google/protobuf/struct.proto";
    import "google/protobuf/timestamp.proto";
    enum Status { option allow_alias = true; OPEN = 0; PAID = 1; SETTLED = 1; }
    message Order {
      string note = 1;
      Status status = 2;
      google.protobuf.Timestamp at = 3;
      google.protobuf.Struct meta = 4;
      map<int32, string> stock = 5;
      map<bool, string> flags = 6;
      map<string, Status> history = 7;
      repeated Order parts = 8;
      repeated SizesEntry sizes = 9;
      message SizesEntry { sint64 key = 1; Status value = 2; }
    }`;
  const order = compileProtoText(text, 'Order');

  it.each<Case>([
    [['note'], 'PAID', false],
    [['note'], '', true],
    [['status'], 'SETTLED', true],
    [['parts', 0, 'parts', 1, 'status'], 'OPEN', true],
    [['parts', 0, 'note'], 'OPEN', false],
    [['parts', 0], 'note', true],
    [['stock'], '-17', true],
    [['stock'], 'A-17', false],
    [['flags'], 'true', true],
    [['history'], '17', false],
    [['history', 'any key'], 'PAID', true],
    [['sizes'], '17', true],
    [['sizes', '17'], 'PAID', true],
    [['sizes', 0], 'key', true],
    [['meta', 'color'], 'red', false],
    [['meta'], 'fields', true],
    [null, 'paid', true],
    [null, 'timeout', false],
  ])('at %j may hide %j: %s', (path, sought, isHidden) => {
    expect(mayHideText(order, undefined, path, sought)).toBe(isHidden);
  });
});
