/** `**` in `hide` and `hash` (docs/contract/hidden-fields.md "A name at any depth"). */
import avsc from 'avsc';
import { describe, expect, it } from 'vitest';
import { compileAvro } from '../../../src/engine/codec/avro/schema.js';
import { compileProtoText } from '../../../src/engine/codec/protobuf/proto-text.js';
import { createRootShape } from '../../../src/engine/rewrite/json/json-schema.js';
import { ANY_DEPTH } from '../../../src/engine/rewrite/listed-path.js';
import { covers, listedText, pathsOf } from '../../../src/engine/scan/plan/field-lists.js';
import { ProtobufBytes } from '../../support/random/random-protobuf-bytes.js';
import { binaryRewriting, dotted, type DottedLists } from '../../support/rewrite/binary-rewriting.js';
import { hashOfText } from '../../support/rewrite/obvious-rewriter.js';
import { PREFIX, recordRewriting } from '../../support/rewrite/record-rewriting.js';

const HASH = hashOfText('x');
const PIN = { hide: '**.pin' };

function json(lists: DottedLists, value: unknown, schema?: string): unknown {
  const rooted = Object.entries(lists).map(([list, paths]) => [list, paths.replaceAll(/^|,/g, '$&payload.')]);
  const prefix = schema === undefined ? Buffer.of() : PREFIX;
  const payload = Buffer.concat([prefix, Buffer.from(JSON.stringify(value))]);
  const result = recordRewriting(dotted(Object.fromEntries(rooted)), schema)({ payload, headers: [], key: null });
  return typeof result === 'string' ? result : JSON.parse(String(result.payload.subarray(prefix.length)));
}

describe('the text of a path', () => {
  it.each([
    ['**.pin', 'payload', [ANY_DEPTH, 'pin']],
    ['users.*.**["e-mail"]', 'payload', ['users', null, ANY_DEPTH, 'e-mail']],
    ['payload["**"].pin', 'payload', ['**', 'pin']],
    ['headers.**.pin', 'headers', [ANY_DEPTH, 'pin']],
    ['record.key.**.card.pin', 'key', [ANY_DEPTH, 'card', 'pin']],
  ] as const)('%s is read, and written the same again', (text, part, steps) => {
    expect(pathsOf({ hide: [text] })).toEqual([{ list: 'hide', text, part, steps }]);
    expect(listedText(part, steps)).toBe(text);
  });

  it.each([
    ...['$..pin', '..pin', '*pin*', '.*pin.*', '**pin', '**/pin', "$..['pin']"].map((text) => [text, '**.pin']),
    ['$.user..card.pin', 'user.**.card.pin'],
    ['**.e-mail', '**["e-mail"]'],
    ['headers.*token*', 'headers.**.token'],
  ])('%s gets the advice %s, except in keep', (text, meant) => {
    expect(() => pathsOf({ hide: [text] })).toThrow(`write ${meant}. `);
    expect(pathsOf({ hide: [meant], hash: [meant] })).toHaveLength(2);
    for (const one of [text, meant]) expect(() => pathsOf({ keep: [one] })).toThrow('List each place');
  });

  it.each([
    ['**', 'A name must follow'],
    ['user.**.*', 'A name must follow'],
    ['**.user.**.pin', 'takes one `**`'],
    ['**.items[0].pin', 'write **.items.pin.'],
    ['record.**.pin', 'only the key'],
    ['$.user.pin', 'Did you mean user.pin?'],
    [`${'*.'.repeat(65)}pin`, 'too many steps: use at most 63. For a name at any depth'],
  ])('%s is refused with advice', (text, advice) => {
    expect(() => pathsOf({ hide: [text] })).toThrow(advice);
  });

  it('may have the 63 steps that the advice allows', () => {
    expect(pathsOf({ hide: [`${'*.'.repeat(62)}pin`] })).toHaveLength(1);
  });

  it.each([
    ['**.pin', 'PIN', true],
    ['**.pin', 'a.*.pin.b', true],
    ['**.pin', 'a.**.pin', true],
    ['a', 'a.**.pin', true],
    ['*.pin', '**.pin', false],
    ['a.**.pin', '**.pin', false],
    ['**.pin', 'headers.pin', false],
  ])('%s covers %s: %s', (outer, inner, isCovered) => {
    const [one, other] = pathsOf({ hide: [outer, inner] });
    expect(covers(one!, other!)).toBe(isCovered);
  });
});

describe('JSON', () => {
  it.each<[DottedLists, unknown, unknown]>([
    [PIN, { pin: 1, a: [[{ b: { PIN: {}, spin: 2 } }], 3] }, { a: [[{ b: { spin: 2 } }], 3] }],
    [PIN, { 'a.b.pin': 1, 'pin.old': 2, 'a.b': { 'c.pin': 3, 'c.d': 4 } }, { 'a.b': { 'c.d': 4 } }],
    [PIN, { body: '{"a":{"pin":1}}' }, { body: '{"a":{}}' }],
    [PIN, { body: Buffer.from('{"pin":1}', 'utf16le').toString() }, { body: '' }],
    [{ hide: 'a.**.pin' }, { pin: 1, a: { pin: 2, b: { pin: 3 } } }, { pin: 1, a: { b: {} } }],
    [{ hide: '**.a.pin' }, { a: { a: { pin: 1 }, b: { pin: 2 } } }, { a: { a: {}, b: { pin: 2 } } }],
    [{ hash: '**.id' }, { id: 'x', a: { id: ['x'] } }, { id: HASH, a: { id: [HASH] } }],
    [{ hash: '**.id' }, { a: { id: 1 } }, 'not_rewritable'],
    [{ keep: 'a', ...PIN }, { a: { pin: 1, n: 2 }, b: { n: 3 } }, { a: { n: 2 } }],
    [{ keep: 'a', hash: '**.id,b.**.n' }, { a: { id: 'x' }, b: { n: 'x' }, id: 'x' }, { a: { id: HASH } }],
  ])('under %j, turns %j into %j', (lists, stored, delivered) => {
    expect(json(lists, stored)).toEqual(delivered);
  });

  it.each(['wrong pin', '[INFO] up', 'User{id=1}', 'got {"id":1'])('leaves the text %s', (text) => {
    expect(json(PIN, { text })).toEqual({ text });
  });

  it.each([
    'User{Pin=1}',
    'got {"pin":1',
    String.raw`{"p\u0069n":1`,
    String.raw`Error {code: 5} at C:\temp`,
    'Hi {name}, your pin: 1',
  ])('empties the text %s, and delivers the rest', (text) => {
    const around = (one: string): object => ({ id: 1, one, list: [one, 'a'], inner: JSON.stringify({ one }) });
    expect(json(PIN, around(text))).toEqual(around(''));
    expect(json({ hash: '**.pin' }, around(text))).toEqual(around(''));
    const schema = { type: 'struct', optional: false, fields: [{ field: 'text', type: 'string', optional: false }] };
    expect(json(PIN, { schema, payload: { text } })).toEqual({ schema, payload: { text: '' } });
    expect(json({ hide: '**.pin,text.pin' }, { text })).toBe('not_rewritable');
  });

  it('takes a string with too many brackets as text', () => {
    const text = '['.repeat(2000);
    expect(json(PIN, { text, other: `${text}{"pin":1}` })).toEqual({ text, other: '' });
  });

  it('empties no string of a key', () => {
    const rewrite = recordRewriting({ hide: [['record.key', ...dotted(PIN).hide![0]!]] });
    const key = Buffer.from('{"id":"User{pin=1}"}');
    expect(rewrite({ payload: Buffer.from('{}'), headers: [], key })).toBe('not_rewritable');
  });

  it('is found in headers and keys', () => {
    const rewrite = recordRewriting({
      hide: ['headers', 'record.key'].map((part) => [part, ...dotted(PIN).hide![0]!]),
    });
    const [stored, left] = [Buffer.from('{"a":{"pin":1}}'), Buffer.from('{"a":{}}')];
    const headers = ['pin', 'x.pin', 'user'].map((name): [string, Buffer] => [name, stored]);
    expect(rewrite({ payload: stored, headers, key: stored })).toEqual({
      payload: stored,
      headers: [['user', left]],
      key: left,
    });
  });

  it('gets an empty value at each level of a recursive schema, whose levels share a shape', () => {
    const text = JSON.stringify({ properties: { pin: { type: 'integer' }, next: { $ref: '#' } }, required: ['pin'] });
    const chain = (pin: number): object => ({ pin, next: { pin, next: { pin } } });
    expect(json(PIN, chain(7), text)).toEqual(chain(0));
    const second = createRootShape({ text }).member('next')!;
    expect(second.member('next')).toBe(second);
  });

  it("leaves the schema in Connect's envelope too", () => {
    const struct = (...fields: object[]): object => ({ type: 'struct', optional: false, fields });
    const envelope = (row: object): object => {
      const user = struct(...Object.keys(row).map((field) => ({ field, type: 'int32' })));
      const map = { field: 'map', type: 'map', keys: { type: 'string' }, values: user };
      return {
        schema: struct(map, { field: 'list', type: 'array', items: user }),
        payload: { map: { ann: row }, list: [row] },
      };
    };
    expect(json(PIN, envelope({ id: 1, pin: 2 }))).toEqual(envelope({ id: 1 }));
  });
});

it('a recursive Avro record loses the name at each level, also as an alias and as the key of a map', () => {
  const fields = [
    { name: 'code', aliases: ['pin'], type: 'int' },
    { name: 'tags', type: { type: 'map', values: 'string' } },
    { name: 'team', type: { type: 'array', items: ['null', 'User'] } },
  ];
  const schema = { type: 'record', name: 'User', fields };
  const peer = avsc.Type.forSchema(schema as avsc.Schema);
  const chain = (own: object, levels = 10): object => ({ ...own, team: [levels > 0 ? chain(own, levels - 1) : null] });
  const rewrite = binaryRewriting(compileAvro(JSON.stringify(schema)), dotted(PIN));
  expect(rewrite(peer.toBuffer(chain({ code: 7, tags: { pin: 'x', id: 'x' } })))).toEqual(
    peer.toBuffer(chain({ code: 0, tags: { id: 'x' } })),
  );
});

it('a recursive Protobuf message loses the name at each level, and fails closed at bytes', () => {
  const wire = new ProtobufBytes();
  const sized = (number: number, ...parts: (Buffer | string)[]): Buffer =>
    Buffer.concat([wire.tag(number, 2), wire.sized(Buffer.concat(parts.map((part) => Buffer.from(part))))]);
  const text =
    'syntax = "proto3"; message M { string pin = 1; map<string, string> tags = 2; M next = 3; bytes b = 4; }';
  const rewrite = binaryRewriting(compileProtoText(text, 'M'), dotted(PIN));
  const tag = (key: string): Buffer => sized(2, sized(1, key), sized(2, 'x'));
  const chain = (own: Buffer[], levels = 20): Buffer => sized(3, ...own, levels > 0 ? chain(own, levels - 1) : '');
  expect(rewrite(chain([sized(1, 'x'), tag('pin'), tag('id')]))).toEqual(chain([tag('id')]));
  expect(rewrite(chain([sized(4, 'x')]))).toBe('not_rewritable');
});
