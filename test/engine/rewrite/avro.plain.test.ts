/** What `keep`, `hide` and `hash` do with Avro (docs/contract/hidden-fields.md). `avsc` writes and reads the datums. */
import avsc from 'avsc';
import { describe, expect, it } from 'vitest';
import { compileAvro } from '../../../src/engine/codec/avro/schema.js';
import { asConfluentWrites } from '../../../src/engine/codec/schema-roots.js';
import { binaryRewriting, detailOf, dotted, type DottedLists, hex } from '../../support/rewrite/binary-rewriting.js';
import { hashOfBytes, hashOfText } from '../../support/rewrite/obvious-rewriter.js';

const record = (name: string, fields: object): object => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});
const array = (items: unknown): object => ({ type: 'array', items });
const map = (values: unknown): object => ({ type: 'map', values });
const fixed = (size: number): object => ({ type: 'fixed', name: 'F', size });
const ENUM = { type: 'enum', name: 'E', symbols: ['A', 'B', 'C'] };
const ANN = Buffer.from('ann');
const SIXTEEN = Buffer.alloc(16, 7);

function rewrittenBytes(schema: unknown, stored: Buffer, lists: DottedLists): Buffer | string {
  return binaryRewriting(compileAvro(JSON.stringify(schema)), dotted(lists))(stored);
}

function rewritten(schema: unknown, value: unknown, lists: DottedLists): unknown {
  const peer = avsc.Type.forSchema(schema as avsc.Schema);
  const result = rewrittenBytes(schema, peer.toBuffer(value), lists);
  return typeof result === 'string' ? result : peer.fromBuffer(result);
}

/** For a record whose one field is `f`. */
const field = (type: unknown, f: unknown, lists: DottedLists): unknown =>
  rewritten(record('R', { f: type }), { f }, lists);
const fieldBytes = (type: unknown, stored: string, lists: DottedLists): unknown =>
  rewrittenBytes(record('R', { f: type }), hex(stored), lists);

describe('a hidden Avro field', () => {
  it.each<[string, unknown, unknown, unknown]>([
    ['null if its union has it anywhere', ['string', 'int', 'null'], 'x', null],
    ['the first branch of another union', ['int', 'string'], 'x', 0],
    ['0 for an int', 'int', -70_000, 0],
    ['0 for a float', 'float', 1.5, 0],
    ['0 for a double', 'double', NaN, 0],
    ['0 for a time', { type: 'long', logicalType: 'timestamp-millis' }, 2 ** 41, 0],
    ['false', 'boolean', true, false],
    ['the empty text', 'string', 'x', ''],
    ['an empty list', array('int'), [1], []],
    ['an empty map', map('int'), { a: 1 }, {}],
    ['one zero byte for bytes', 'bytes', ANN, hex('00')],
    ['one zero byte for a decimal', { type: 'bytes', logicalType: 'decimal', precision: 9 }, ANN, hex('00')],
    ['zeros for a fixed', fixed(3), ANN, hex('000000')],
    ['the nil UUID', { type: 'string', logicalType: 'uuid' }, 'x', '00000000-0000-0000-0000-000000000000'],
    ['the nil UUID in a fixed', { ...fixed(16), logicalType: 'uuid' }, SIXTEEN, Buffer.alloc(16)],
    ['02 00 00 for a big-decimal', { type: 'bytes', logicalType: 'big-decimal' }, ANN, hex('020000')],
    ['"0" for a text with java-class', { type: 'string', 'java-class': 'java.math.BigDecimal' }, '1.5', '0'],
    ["its enum's default", { ...ENUM, default: 'B' }, 'C', 'B'],
    ['the first symbol of an enum without a default', ENUM, 'C', 'A'],
    ["its record's empty values", record('In', { a: 'int', b: ['int', 'null'] }), { a: 1, b: 2 }, { a: 0, b: null }],
  ])('becomes %s', (_, type, value, f) => {
    expect(field(type, value, { hide: 'f' })).toEqual({ f });
  });

  it("doesn't get the field's default", () => {
    const schema = { type: 'record', name: 'R', fields: [{ name: 'f', type: 'string', default: 'n/a' }] };
    expect(rewritten(schema, { f: 'x' }, { hide: 'f' })).toEqual({ f: '' });
  });

  it('passes over a branch that contains itself, also by way of another record', () => {
    expect(field(['R', 'string'], { f: 'x' }, { hide: 'f' })).toEqual({ f: '' });
    expect(field([record('In', { r: 'R' }), 'int'], 5, { hide: 'f' })).toEqual({ f: 0 });
  });

  it('takes a branch whose recursion ends at an empty list or a null', () => {
    const tree = record('Tree', { kids: array('Tree'), next: ['Tree', 'null'] });
    expect(field([tree, 'int'], 5, { hide: 'f' })).toEqual({ f: { kids: [], next: null } });
  });

  it('takes the branch that ends soonest if all contain themselves', () => {
    expect(fieldBytes(['R', record('B', { g: ['R', 'int'] })], '00 02 02 0a', { hide: 'f' })).toEqual(hex('02 02 00'));
  });

  it('passes over a branch that has no value', () => {
    expect(fieldBytes([{ ...ENUM, symbols: [] }, 'int'], '02 0a', { hide: 'f' })).toEqual(hex('02 00'));
  });
});

describe('a path in Avro', () => {
  it('applies to every element of a list and every branch of a union', () => {
    const type = array(array(['null', record('A', { x: 'int' }), record('B', { x: 'string', y: 'int' })]));
    expect(field(type, [[null, { A: { x: 1 } }], [{ B: { x: 'x', y: 2 } }]], { hide: 'f.x' })).toEqual({
      f: [[null, { A: { x: 0 } }], [{ B: { x: '', y: 2 } }]],
    });
  });

  it('names one level of a recursive record', () => {
    const value = { id: 1, boss: { id: 2, boss: { id: 3, boss: null } } };
    expect(rewritten(record('R', { id: 'int', boss: ['null', 'R'] }), value, { hide: 'boss.id' })).toEqual({
      ...value,
      boss: { ...value.boss, id: 0 },
    });
  });

  it("has a map's key as a step, and a hidden entry is removed", () => {
    const tags = { region: 'eu', User: 'ann', ssn: '1' };
    expect(field(map('string'), tags, { keep: 'f.region', hash: 'f.user' })).toEqual({
      f: { region: 'eu', User: hashOfText('ann') },
    });
    expect(field(map('string'), tags, { keep: 'f.other' })).toEqual({ f: {} });
  });

  it('hides a repeated key each time, also if that empties a block', () => {
    expect(fieldBytes(map('int'), '02 0261 02  04 0262 04 0261 06  00', { hide: 'f.a' })).toEqual(hex('02 0262 04 00'));
  });

  it('leaves a count of several bytes for a large map', () => {
    const f = Object.fromEntries(Array.from({ length: 9000 }, (_, index) => [`k${index}`, index]));
    expect(field(map('int'), { ssn: 1, ...f }, { hide: 'f.ssn' })).toEqual({ f });
  });

  it('does nothing if the record lacks it, and kept values keep their bytes', () => {
    expect(fieldBytes(array('int'), '01 06 828000 8000', { hide: 'g.x' })).toEqual(hex('01 06 828000 8000'));
  });

  it.each(['CONTACT', 'Mail', 'mail'])('matches the case or alias %s in hide and hash, but not in keep', (name) => {
    const schema = { type: 'record', name: 'R', fields: [{ name: 'contact', type: 'string', aliases: ['Mail'] }] };
    expect(rewritten(schema, { contact: 'ann' }, { hide: name })).toEqual({ contact: '' });
    expect(rewritten(schema, { contact: 'ann' }, { hash: name })).toEqual({ contact: hashOfText('ann') });
    expect(rewritten(schema, { contact: 'ann' }, { keep: name })).toEqual({ contact: '' });
  });

  it('goes on into JSON in a text, where null and the empty text stay', () => {
    expect(field(array(['null', 'string']), [null, '', '[{"x":1,"y":1.50}]'], { hide: 'f.x' })).toEqual({
      f: [null, '', '[{"y":1.50}]'],
    });
  });

  it.each<[string, unknown, unknown]>([
    ['a number', 'int', 1],
    ['an enum', ENUM, 'A'],
    ['bytes that hold JSON', 'bytes', Buffer.from('{}')],
    ['a fixed', fixed(16), SIXTEEN],
    ['a text that is not whole JSON', 'string', '{"x":1'],
  ])("can't go on below %s", (_, type, value) => {
    expect(field(type, value, { hide: 'f.x' })).toBe('not_rewritable');
    expect(field(['null', type], null, { hide: 'f.x' })).toEqual({ f: null });
  });

  it('leaves no byte size in a block that it enters', () => {
    expect(fieldBytes(array(record('In', { x: 'string' })), '03 08 0261 0262 00', { hide: 'f.x' })).toEqual(
      hex('04 00 00 00'),
    );
    expect(fieldBytes(map('int'), '03 0c 0261 02 0262 04 00', { hide: 'f.a' })).toEqual(hex('02 0262 04 00'));
  });

  it('begins at a root that is no record', () => {
    expect(rewritten(array(map('int')), [{ x: 1, y: 2 }], { keep: 'y' })).toEqual([{ y: 2 }]);
    expect(rewritten('string', '{"x":1,"y":2}', { keep: 'y' })).toBe('{"y":2}');
    expect(rewritten('long', 5, { keep: 'y' })).toBe('not_rewritable');
  });
});

describe('a hash in Avro', () => {
  it.each<[string, unknown, unknown, unknown]>([
    ['a string', 'string', 'é', hashOfText('é')],
    ["Java's plain text", { type: 'string', 'avro.java.string': 'String' }, 'a', hashOfText('a')],
    ['a uuid', { type: 'string', logicalType: 'uuid' }, 'a', hashOfText('a')],
    ['a text of an unknown logical type', { type: 'string', logicalType: 'varchar' }, 'a', hashOfText('a')],
    ['a text with java-class', { type: 'string', 'java-class': 'java.net.URI' }, 'a', hashOfText('a')],
    ['bytes', 'bytes', ANN, hashOfBytes(ANN)],
    ['a fixed of 16', fixed(16), SIXTEEN, hashOfBytes(SIXTEEN)],
    [
      'a list by element, but for null and empty values',
      array(['null', 'string', 'bytes']),
      [null, '', hex(''), 'a'],
      [null, '', hex(''), hashOfText('a')],
    ],
  ])('takes %s', (_, type, value, f) => {
    expect(field(type, value, { hash: 'f' })).toEqual({ f });
  });

  it.each<[string, unknown, unknown]>([
    ['a number', 'long', 1],
    ['an enum', ENUM, 'A'],
    ['a record', record('In', { x: 'string' }), { x: 'a' }],
    ['a map', map('string'), { x: 'a' }],
    ['a fixed of another size', fixed(3), ANN],
    ['a decimal of 16 bytes', { ...fixed(16), logicalType: 'decimal', precision: 9 }, SIXTEEN],
    ['a big-decimal', { type: 'bytes', logicalType: 'big-decimal' }, ANN],
    ['bytes of an unknown logical type', { type: 'bytes', logicalType: 'geometry' }, ANN],
    ['a number that Java writes as a text', { type: 'string', 'java-class': 'java.math.BigDecimal' }, '1'],
    ["Java's URL", { type: 'string', 'java-class': 'java.net.URL' }, 'a'],
  ])("doesn't take %s", (_, type, value) => {
    expect(field(type, value, { hash: 'f' })).toBe('not_rewritable');
  });

  it("takes a whole key, also as Confluent's bytes without a length", () => {
    expect(rewritten('string', 'ann', { hash: '' })).toBe(hashOfText('ann'));
    const bare = asConfluentWrites(compileAvro('"bytes"'));
    expect(binaryRewriting(bare, dotted({ hash: '' }))(ANN)).toEqual(hashOfBytes(ANN));
    expect(binaryRewriting(bare, dotted({ hide: 'x' }))(ANN)).toBe('not_rewritable');
  });

  it('names the path in its fault, and no key or value of the record', () => {
    expect(detailOf(compileAvro(JSON.stringify(map('int'))), dotted({ hash: 'a' }), hex('02 0241 54 00'))).toBe(
      "`a` is a number, which can't be hashed",
    );
  });
});

describe('rewriting Avro fails closed', () => {
  it.each<[string, unknown, string]>([
    ['bytes after the datum', 'string', '00 00'],
    ['a text that is cut off', 'string', '04 61'],
    ['a negative length', 'bytes', '01'],
    ['a length of 2^31, whose lower 32 bits are 0', 'bytes', '8080808010'],
    ["a string that isn't UTF-8", 'string', '02 ff'],
    ['a varint of eleven bytes', 'string', '80808080808080808080 00'],
    ['a branch that is not there', ['null', 'string'], '04'],
    ['a list without its end', array('string'), '02 00'],
    ['a block whose size is too small', array('string'), '01 02 0261 00'],
    ['a block whose size is too large', array('string'), '01 06 0261 00'],
  ])('at %s, whatever its rule', (_, type, stored) => {
    for (const lists of [{ keep: 'f' }, { hide: 'f' }, { hash: 'f' }])
      expect(fieldBytes(type, stored, lists)).toBe('malformed');
  });

  it('at a huge count of items that take no bytes', () => {
    for (const lists of [{ keep: 'f' }, { hide: 'f' }, { hide: 'f.x' }])
      expect(fieldBytes(array('null'), 'feffffffffffffff7f 00', lists)).toBe('too_large');
  });

  it('at values that are nested too deeply', () => {
    expect(fieldBytes(['null', 'R'], `${'02'.repeat(31)}00`, { hide: 'f' })).toEqual(hex('00'));
    expect(fieldBytes(['null', 'R'], `${'02'.repeat(32)}00`, { hide: 'f' })).toBe('too_deep');
    expect(fieldBytes('R', '', { keep: 'f' })).toBe('too_deep');
  });

  it('at an empty value that is over the limit of payloads', () => {
    expect(fieldBytes([fixed(2 ** 40), 'int'], '02 02', { hide: 'f' })).toBe('too_large');
  });

  it('at a value of no bytes that doubles at each level, stored or empty', () => {
    let type = record('D0', {});
    for (let level = 1; level <= 50; level++) type = record(`D${level}`, { a: type, b: `D${level - 1}` });
    expect(fieldBytes([type, 'int'], '00', { keep: 'f' })).toBe('too_large');
    expect(fieldBytes([type, 'int'], '02 02', { hide: 'f' })).toBe('too_large');
  });
});
