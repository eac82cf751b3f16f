/** A filter that was saved before 0.10.0 keeps its results (docs/contract/expressions.md "Saved filters of earlier releases"). */
import { expect, it } from 'vitest';
import type { CodecName } from '../../../../../src/core/codecs.js';
import type { SchemaSource } from '../../../../../src/engine/codec/schema-source.js';
import { loweredIn } from '../../../../support/filter/languages.js';
import { agreedVerdicts } from '../../../../support/filter/schema-verdicts.js';

const SCHEMA: SchemaSource = {
  kind: 'proto_text',
  text: 'syntax = "proto3"; import "google/protobuf/struct.proto"; message M { google.protobuf.Value meta = 1; int32 n = 2; }',
  messageType: 'M',
};
const json = (value: unknown) => Buffer.from(JSON.stringify(value)).toString('hex');

it.each<[string, CodecName, string]>([
  ['duration(d).getMilliseconds() > 500', 'json', json({ d: '2.1s' })],
  ['string(base64.decode(t)) == "hello!"', 'json', json({ t: 'aGVs\r\nbG8h' })],
  ['t.indexOf("a", 9) == -1', 'json', json({ t: 'abc' })],
  ['int(dyn(duration(d))) == 2100000000', 'json', json({ d: '2.1s' })],
  ['bool(t)', 'json', json({ t: 'T' })],
  ['duration(d) > duration("0s")', 'json', json({ d: '7\u03bcs' })],
  ['timestamp(0).getHours(zone) == 0', 'json', json({ zone: '' })],
  ['timestamp(0).getMilliseconds(zone) == 0', 'json', json({ zone: '' })],
  ['!(user in blocked)', 'json', json({ user: null, blocked: { ann: 1 } })],
  ['hex(payload) == "81ff"', 'text', '81ff'],
  ['t > 100', 'cbor', 'a1 6174 f97c00'],
  // {"a": 1} in the extension 99 of MessagePack-CSharp
  ['a == 1', 'msgpack', 'c70a63 d200000004 40 81a16101'],
  ['search("abc")', 'protobuf', '4a03616263'],
  ['!has(meta.color)', 'protobuf', '1001'],
  ['!has(n)', 'protobuf', '0a020800'],
])('selects a record with %s only from version 2 on, also in one program', (where, codec, hex) => {
  const schemaRefs = codec === 'protobuf' ? [1] : [];
  const filters = [1, 2, 1].map((celVersion) => loweredIn('cel', where, { codec, schemaRefs, celVersion }));
  const verdicts = agreedVerdicts(filters, new Map([[1, SCHEMA]]), [[hex, schemaRefs[0]]]);
  expect(verdicts.map((verdict) => verdict.split(' ')[0])).toEqual(['rejected', 'selected', 'rejected']);
});

it.each<[string, CodecName, string]>([
  ['invalid UTF-8 in Protobuf', 'protobuf', '0a031a01ff'],
  ['Protobuf without message indexes', 'protobuf', '0000000001 1001'],
  ['invalid UTF-8 in CBOR', 'cbor', 'a1 6174 61ff'],
  ['invalid UTF-8 in MessagePack', 'msgpack', '81 a174 a1ff'],
  ['a boolean key in CBOR', 'cbor', 'a1 f5 01'],
  ['a boolean key in MessagePack', 'msgpack', '81 c3 01'],
])('reads %s only from version 2 on', (_what, codec, hex) => {
  const schemaRefs = codec === 'protobuf' ? [1] : [];
  const filters = [1, 2].map((celVersion) => loweredIn('cel', '!has(payload.x)', { codec, schemaRefs, celVersion }));
  const verdicts = agreedVerdicts(filters, new Map([[1, SCHEMA]]), [
    [hex, hex.startsWith('00') ? undefined : schemaRefs[0]],
  ]);
  expect(verdicts.map((verdict) => verdict.split(' ')[0])).toEqual(['fault', 'selected']);
});

it("gives a time's milliseconds in both versions", () => {
  const filters = [1, 2].map((celVersion) =>
    loweredIn('cel', 'timestamp(at).getMilliseconds() == 250', { celVersion }),
  );
  const verdicts = agreedVerdicts(filters, new Map(), [[json({ at: '2026-01-01T00:00:07.25Z' })]]);
  expect(verdicts).toEqual(['selected', 'selected']);
});
