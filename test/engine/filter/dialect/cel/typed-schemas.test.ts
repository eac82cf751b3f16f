/** What the checks against schemas say about typed values (docs/contract/typed-values.md). */
import { describe, expect, it } from 'vitest';
import { compileSchema, describeSchemaPath } from '../../../../../src/engine/codec/codecs.js';
import type { SchemaSource } from '../../../../../src/engine/codec/schema-source.js';
import type { CodecName } from '../../../../../src/core/codecs.js';
import { CEL_OPTIONS, compileCel } from '../../../../../src/engine/filter/dialect/cel/compile.js';
import { optionDefaults } from '../../../../../src/engine/filter/dialect/filter-options.js';
import type { KnownSchema } from '../../../../../src/engine/filter/dialect/known-schemas.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';
import { TYPED_AVRO, TYPED_PROTOBUF } from '../../../../support/random/random-typed.js';
import { UUID, WRITTEN_AVRO } from '../../../../support/random/random-written.js';

function known(source: SchemaSource): KnownSchema {
  const schema = compileSchema(source);
  return { family: schema.family, describe: (path, isTyped) => describeSchemaPath(schema, path, isTyped) };
}

const AVRO = known(TYPED_AVRO);
const PROTOBUF = known(TYPED_PROTOBUF);
const WRITTEN = known(WRITTEN_AVRO);

/** The schema has the id 7, and is the topic's latest. */
function warnings(text: string, schema?: KnownSchema, codec: CodecName = 'auto', schemaRefs: number[] = []): string[] {
  const { warnings: found } = compileCel(text, {
    strict: false,
    regex: cachedRegexEngine,
    seeksMistakes: true,
    filterOptions: { ...optionDefaults(CEL_OPTIONS), codec, schemaRefs },
    schemas: { find: () => schema, mayLack: false, ...(schema && { latest: { id: 7, schema } }) },
  });
  return found.filter(({ reason }) => reason !== 'heavy').map(({ reason, hint }) => `${reason}: ${hint}`);
}

describe('the checks against schemas', () => {
  it.each([
    ['amount > 10 && day > timestamp(0) && at > 5 && amounts.exists(a, a == 0.5)', AVRO],
    ['amount == 40.58 && at > record.time && took > duration("1s") && at.seconds > 0', PROTOBUF],
    ['status == "SETTLED" && history.exists(s, s in ["OPEN", "PAID"]) && history[0] == 2', PROTOBUF],
    ['has(region) && region == "north" && count.value > 1 && meta.a.b == 1 && list[0].x == "y" && any == 1', PROTOBUF],
    ['string(status) == "9" && string(int(status)) == "1" && string(status) + note == "PAID1"', PROTOBUF],
    ['amount in [0.0, 40.580, -1e21, 1.5e-7, .5] && ratio == 0.12345678901234567891', AVRO],
    [`id == "${UUID}" && amount > 10 && zoned > at && day > timestamp(0) && zoned > timestamp(0)`, WRITTEN],
    ['clock > duration("8h") && took > duration("1s") && price == 19.99 && string(body) == "a"', WRITTEN],
  ])('say nothing about %s', (text, schema) => {
    expect(warnings(text, schema, schema.family, [7])).toEqual([]);
  });

  it.each([
    ['status == "PAYD"', 'type_never_compares: `status` is never `PAYD`; did you mean `PAID`?'],
    ['history.exists(s, s in ["OPEN", "paid"])', 'did you mean `PAID`?'],
    ['history.filter(s, s > 0).exists(s, s == "paid")', 'did you mean `PAID`?'],
    ['size(items.map(i, true, i.statsu)) > 0', 'did you mean `status`?'],
    ['string(status) == "SETTLED"', '`string(status)` is never `SETTLED`'],
    ['string(status) == "1"', 'write `string(int(status))`'],
    ['string(status) in ["OPEN", "2"]', 'write `string(int(status))`'],
    ['string(status).startsWith("1")', 'write `string(int(status))`'],
    ['note + string(status) == "a1"', 'write `string(int(status))`'],
    ['amount == 12345678901234567.89', 'write `amount * 100 == 1234567890123456789`'],
    ['-1.234567890123456789e16 < amount + 1', 'write `-1234567890123456789 < (amount + 1) * 100`'],
    ['amount in [1, 123456789012345678901.5]', '`string(amount) == "123456789012345678901.5"`'],
    ['count == "1"', '`count` has the type integer'],
    ['note > timestamp(0)', 'write `timestamp(note)`'],
    ['region.valeu == "north"', 'path_not_in_schema: In schema 7, `region` has no keys'],
    ['statsu == 2', 'path_not_in_schema: In schema 7, the payload has no `statsu`; did you mean `status`?'],
  ])("warn about %s with the topic's latest schema", (text, hint) => {
    expect(warnings(text, PROTOBUF)).toEqual([expect.stringContaining(hint)]);
  });

  it.each([
    ['body == "PAID"', 'write `string(body)`'],
    [`body == "${UUID}"`, `write \`hex(body) == "${UUID.replaceAll('-', '')}"\``],
    [`body == "${'0A'.repeat(16)}"`, `For an id in 16 bytes, write \`hex(body) == "${'0a'.repeat(16)}"\``],
    [`id == "${UUID.toUpperCase()}"`, `Write "${UUID}"`],
    ['id in ["0f8fad5b"]', 'Write all 32 digits'],
  ])('warn about %s on bytes', (text, hint) => {
    expect(warnings(text, WRITTEN)).toEqual([expect.stringContaining(hint)]);
  });

  it('warn about a misspelt symbol of an Avro enum', () => {
    const status = { type: 'enum', name: 'Status', symbols: ['OPEN', 'PAID'] };
    const fields = [
      { name: 'status', type: ['null', status] },
      { name: 'note', type: ['Status', 'string'] },
    ];
    const schema = known({ kind: 'avro', schema: JSON.stringify({ type: 'record', name: 'R', fields }) });
    expect(warnings('status == "PAYD"', schema)).toEqual([expect.stringContaining('did you mean `PAID`?')]);
    expect(warnings('status == "PAID" && note == "PAYD"', schema)).toEqual([]);
  });

  it('take an integer as a key only of a Protobuf map with integer keys', () => {
    const text = 'syntax = "proto3"; message M { map<sint32, int32> stock = 1; map<string, int32> prices = 2; }';
    const schema = known({ kind: 'proto_text', messageType: '', text });
    expect(warnings('stock[7] > 0 && stock[-2] > 0 && stock["7"] > 0', schema, 'protobuf', [7])).toEqual([]);
    expect(() => warnings('prices[7] > 0', schema, 'protobuf', [7])).toThrow('`prices` is not an array');
  });

  const TAGGED = known({
    kind: 'proto_text',
    messageType: '',
    text: `syntax = "proto3"; message M { repeated TagsEntry tags = 1; repeated string names = 2; Inner inner = 3;
      message TagsEntry { string key = 1; string value = 2; } message Inner { map<string, string> tags = 1; } }`,
  });

  it.each(['"a" in tags', 'tags.a == "n"', 'has(tags.a)', 'tags.exists(k, k == "a")'])(
    'warn about %s only if the filter reads the entries too',
    (test) => {
      for (const schema of [TAGGED, undefined]) {
        expect(warnings(`tags.exists(e, e.key == "z") || ${test}`, schema)).toEqual([
          expect.stringContaining('Use one form'),
        ]);
        expect(warnings(test, schema)).toEqual([]);
      }
    },
  );

  it('say nothing about a plain list or a declared map beside a list of entries', () => {
    expect(warnings('tags[0].key == "a" && "a" in inner.tags && names[0] == "a" && "b" in names', TAGGED)).toEqual([]);
  });

  it.each([
    ['record.key.tags.exists(e, e.key == "a")', 'write `"a" in record.key.tags`'],
    ['record.key == 1234', 'Write `bigEndian(record.key)`'],
    ['record.key in [1, 2]', 'the string `"1"`'],
  ])('warn about the key in %s', (text, hint) => {
    expect(warnings(text)).toEqual([expect.stringContaining(hint)]);
  });

  it('refuse an unknown field only if no record can have it', () => {
    expect(() => warnings('statsu == 2', PROTOBUF, 'protobuf', [7])).toThrow('did you mean `status`?');
    expect(warnings('statsu == 2', PROTOBUF, 'auto', [7])).toHaveLength(1);
    expect(warnings('statsu == 2', PROTOBUF, 'protobuf')).toHaveLength(1);
  });

  it('warn without a schema about equality with a time, which would fail in silence', () => {
    expect(warnings('at == timestamp(0)')).toEqual([expect.stringContaining('write `timestamp(at)`')]);
    expect(warnings('at > timestamp(0)')).toEqual([]);
  });

  it('warn about a schema with encrypted fields', () => {
    expect(warnings('at > 5', { ...AVRO, isEncrypted: true })).toEqual([expect.stringContaining('encrypted_fields')]);
  });
});
