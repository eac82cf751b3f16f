/** What stays in place of a hash, and which keys are plain texts (docs/contract/hidden-fields.md "Hashes"). */
import { describe, expect, it } from 'vitest';
import { compileAvro } from '../../../src/engine/codec/avro/schema.js';
import { compileProtoText } from '../../../src/engine/codec/protobuf/proto-text.js';
import { binaryRewriting, dotted } from '../../support/rewrite/binary-rewriting.js';
import { hashOfText, type Lists } from '../../support/rewrite/obvious-rewriter.js';
import { type KafkaRecord, PREFIX, recordRewriting } from '../../support/rewrite/record-rewriting.js';

const PLACEHOLDER = '__debezium_unavailable_value';
const KEY = ['record.key'];

function rewritten(lists: Lists, parts: Partial<KafkaRecord>): KafkaRecord | string {
  return recordRewriting(lists)(recordOf(parts));
}

function recordOf(parts: Partial<KafkaRecord>): KafkaRecord {
  return { payload: Buffer.from('{}'), headers: [], key: null, ...parts };
}

describe.each([
  ['as a text', PLACEHOLDER],
  ['in base64', 'X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=='],
  ['in hex', '5f5f646562657a69756d5f756e617661696c61626c655f76616c7565'],
  ['as a UUID', 'b68a35a7-17ad-35b3-af2a-ae46edb4545a'],
  ['as an hstore', `{"${PLACEHOLDER}":"${PLACEHOLDER}"}`],
])("Debezium's placeholder %s", (_, text) => {
  const bytes = Buffer.from(text);
  const inAvro = Buffer.of(2 * bytes.length, ...bytes);
  const inProtobuf = Buffer.of(10, bytes.length, ...bytes);
  const avroOf = (type: unknown) =>
    compileAvro(JSON.stringify({ type: 'record', name: 'R', fields: [{ name: 'f', type }] }));
  const protobufOf = (type: string) => compileProtoText(`syntax = "proto3"; message R { ${type} f = 1; }`, 'R');

  it.each([
    ['hash', []],
    ['hash', ['email']],
    ['hide', ['email']],
  ])('stays in JSON, a key and a header under %s, with the steps %j below it', (list, below) => {
    const stored = recordOf({
      payload: Buffer.from(JSON.stringify({ f: text, list: [text] })),
      headers: [['h', bytes]],
      key: bytes,
    });
    const paths = [['payload', 'f'], ['payload', 'list'], ['headers', 'h'], KEY].map((path) => [...path, ...below]);
    expect(rewritten({ [list]: paths }, stored)).toEqual(stored);
  });

  it.each([
    ['an Avro string', avroOf('string'), 'f', inAvro],
    ['an Avro string that a path enters', avroOf('string'), 'f.email', inAvro],
    ['Avro bytes', avroOf('bytes'), 'f', inAvro],
    ['an Avro list', avroOf({ type: 'array', items: 'string' }), 'f', Buffer.of(2, ...inAvro, 0)],
    ['a Protobuf string', protobufOf('string'), 'f', inProtobuf],
    ['a Protobuf string that a path enters', protobufOf('string'), 'f.email', inProtobuf],
    ['a list of Protobuf bytes', protobufOf('repeated bytes'), 'f', inProtobuf],
  ])('stays in %s', (_name, schema, hash, stored) => {
    expect(binaryRewriting(schema, dotted({ hash }))(stored)).toEqual(stored);
  });

  it('is hidden like any value', () => {
    const payload = Buffer.from(JSON.stringify({ f: text }));
    expect(rewritten({ hide: [['payload', 'f'], KEY] }, { payload, key: bytes })).toEqual(recordOf({}));
  });

  it('is data if one character differs', () => {
    for (const other of [`!${text.slice(1)}`, `${text.slice(0, -1)}!`, `${text}!`, text.slice(0, -1)]) {
      const key = Buffer.from(hashOfText(other));
      expect(rewritten({ hash: [KEY] }, { key: Buffer.from(other) })).toEqual(recordOf({ key }));
    }
  });
});

describe('a text that only begins like JSON', () => {
  const TEXTS = ['{tenant=a, id=7}', '[eu]-17', '"Ann" <a@example.com>', '"', '["a",', '["a"]["b"]', '{"a":"b"},'];

  it.each(TEXTS)('%s has one hash as a key, a header and a field', (text) => {
    const partsOf = (own: string): KafkaRecord => ({
      payload: Buffer.from(JSON.stringify({ f: own })),
      headers: [['h', Buffer.from(own)]],
      key: Buffer.from(own),
    });
    const hash = [KEY, ['headers', 'h'], ['payload', 'f']];
    expect(rewritten({ hash }, partsOf(text))).toEqual(partsOf(hashOfText(text)));
  });

  it.each(TEXTS)('%s fails closed as a key with a path below it', (text) => {
    for (const list of ['keep', 'hide', 'hash'])
      expect(rewritten({ [list]: [[...KEY, 'a']] }, { key: Buffer.from(text) })).toBe('malformed');
  });

  it('is no plain text if it names a schema, or is no UTF-8', () => {
    expect(rewritten({ hash: [KEY] }, { key: Buffer.concat([PREFIX, Buffer.from('{id}')]) })).toBe('malformed');
    expect(rewritten({ hash: [KEY] }, { key: Buffer.of(0x7b, 0xff) })).toBe('not_rewritable');
  });
});
