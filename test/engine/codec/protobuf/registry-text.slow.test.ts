/** `.proto` files as schema registries serve them: built-in imports, descriptors in base64, and maps written as lists. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { builtInText } from '../../../../src/engine/codec/protobuf/built-in-files.js';
import { compileProtoText } from '../../../../src/engine/codec/protobuf/proto-text.js';
import { readFileDescriptor } from '../../../../src/engine/codec/protobuf/descriptor-set.js';
import type { LoweredFilter } from '../../../../src/engine/filter/ir.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { agreedVerdicts, equalTo } from '../../../support/filter/schema-verdicts.js';
import { problemFrom } from '../../../support/refused.js';

const PROTO3 = 'syntax = "proto3";';

/** The real files' descriptors in base64, by name. */
const DESCRIPTORS = new Map(
  readFileSync(new URL('../../../fixtures/protobuf/descriptors.tsv', import.meta.url), 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => line.split('\t') as [string, string]),
);

describe('built-in imports', () => {
  it.each([...DESCRIPTORS])('%s declares what the real file declares', (name, text) => {
    const real = readFileDescriptor(Buffer.from(text, 'base64'));
    const fields = [...real.messages, ...real.enums].map(
      (type, at) => `${real.package}.${type.name} f${at} = ${at + 1};`,
    );
    const user = `${PROTO3} import "${name}"; message M { ${fields.join(' ')} }`;
    expect(builtInText(name)).toBeDefined();
    expect(compileProtoText(user, '').root).toEqual(compileProtoText(user, '', [{ name, text }]).root);
  });

  it('have the decimal under both of its paths', () => {
    const imports = 'import "confluent/types/decimal.proto"; import "confluent/type/decimal.proto";';
    const { root } = compileProtoText(`${PROTO3} ${imports} message M { confluent.type.Decimal d = 1; }`, '');
    expect(root.fields[0]?.message?.fields).toHaveLength(3);
  });

  it('give way to a reference of the same name', () => {
    const name = 'google/type/date.proto';
    const text = `${PROTO3} package google.type; message Date { int32 era = 9; }`;
    const user = `${PROTO3} import "${name}"; message M { google.type.Date d = 1; }`;
    expect(compileProtoText(user, '', [{ name, text }]).root.fields[0]?.message?.fields).toMatchObject([
      { name: 'era' },
    ]);
  });
});

describe('a file from a registry', () => {
  it('may have custom options and comments anywhere', () => {
    const text = `${PROTO3} import "confluent/meta.proto"; option (confluent.file_meta) = { doc: "// /*" };
      message M { option (confluent.message_meta).tags = "a";
        int32/**/a = 1/* one */ [(confluent.field_meta) = { params: [{ key: "connect.type", value: "int16" }] }]; }`;
    expect(compileProtoText(text, '').root.fields).toMatchObject([{ name: 'a', number: 1, type: 'int32' }]);
  });

  it('may be a descriptor in base64, whose imports are checked too', () => {
    const schema = compileProtoText(DESCRIPTORS.get('google/type/datetime.proto')!, '');
    expect(schema.messages.map((one) => one.schema?.root.name)).toEqual([
      'google.type.DateTime',
      'google.type.TimeZone',
    ]);
    const importing = Buffer.from('\x1a\x07x.proto').toString('base64');
    expect(problemFrom(() => compileProtoText(importing, '')).detail).toMatch(/^A descriptor imports "x.proto"/);
    expect(problemFrom(() => compileProtoText('////', '')).detail).toMatch(/neither .proto text nor a descriptor/);
  });

  it('stands for the file that it imports if it has nothing else', () => {
    const text = `${PROTO3} import public "a.proto";`;
    const inner = { name: 'a.proto', text: `${PROTO3} package a; message A {} message B {}` };
    expect(compileProtoText(text, '', [inner]).messages.map((one) => one.schema?.root.name)).toEqual(['a.A', 'a.B']);
    const circle = problemFrom(() => compileProtoText(text, '', [{ name: 'a.proto', text }]));
    expect(circle.detail).toMatch(/declares no message/);
  });

  it('is refused if it is full of comments or strings that never end', () => {
    for (const text of ['/* '.repeat(300_000), `"${'\\"'.repeat(400_000)}`]) {
      expect(problemFrom(() => compileProtoText(text, '')).detail).toMatch(/cannot be parsed/);
    }
  });

  it('counts its nested messages as they stand in the text', () => {
    const nested = (body: string) =>
      compileProtoText(`${PROTO3} message M { ${body} message Line {} }`, '').messages[0]!.nested.findIndex(
        ({ schema }) => schema?.root.name === 'M.Line',
      );
    expect(nested('map<string, string> tags = 1; enum E { Z = 0; }')).toBe(0);
    expect(nested('repeated TagsEntry tags = 1; message TagsEntry { string key = 1; string value = 2; }')).toBe(1);
  });
});

describe('a list of entry messages', () => {
  const PAIR = 'string key = 1; string value = 2;';
  const TAGS = `repeated .shop.M.TagsEntry tags = 1; message TagsEntry { ${PAIR} }`;
  const OPTIONS = { codec: 'protobuf', schemaRefs: [1] } as const;
  const cel = (text: string): LoweredFilter => loweredIn('cel', text, OPTIONS);

  /** Judges a record with the one entry a: b, in a message with this body. */
  function verdicts(body: string, ...filters: LoweredFilter[]): string[] {
    const text = `${PROTO3} package shop; message M { ${body} } message Outer { ${PAIR} }`;
    const source = { kind: 'proto_text', text, messageType: '' } as const;
    return agreedVerdicts(filters, new Map([[1, source]]), [['0a06 0a0161 120162', 1]]);
  }

  it.each([
    ['its name', TAGS],
    ['the option', `repeated Pair tags = 1; message Pair { option map_entry = true; ${PAIR} }`],
    ["Kafka Connect's name", `repeated ConnectDefault2Entry tags = 1; message ConnectDefault2Entry { ${PAIR} }`],
  ])('is a map by %s', (_, body) => {
    const filters = ['"a" in tags', 'tags.a == "b"', 'tags.exists(k, k == "a")', '!("b" in tags)'].map(cel);
    expect(verdicts(body, ...filters)).toEqual(filters.map(() => 'selected'));
  });

  it.each([
    ['has another name', TAGS.replaceAll('TagsEntry', 'LabelEntry')],
    ['is declared elsewhere', 'repeated Outer tags = 1;'],
    ['is used twice', `${TAGS} TagsEntry best = 2;`],
    ['has a third field', TAGS.replace(PAIR, `${PAIR} int32 rank = 3;`)],
    ['has other fields', TAGS.replace('value', 'text')],
    ['has a repeated value', TAGS.replace('string value', 'repeated string value')],
    ['has bytes as its key', TAGS.replace('string key', 'bytes key')],
    ['says that it is no entry', TAGS.replace(PAIR, `option map_entry = false; ${PAIR}`)],
  ])('stays a list if the message %s', (_, body) => {
    expect(verdicts(body, cel('size(tags[0]) >= 2'), cel('"a" in tags'))).toEqual(['selected', 'rejected']);
  });

  it('stays a list for filters that read its entries, while another filter of the pass sees the map', () => {
    const filters = [
      cel('tags.exists(t, t.key == "a" && t.value == "b")'),
      cel('tags.a == "b"'),
      cel('tags[0].value == "b"'),
      equalTo({ tags: [{ key: 'a', value: 'b' }] }, OPTIONS),
    ];
    expect(verdicts(TAGS, ...filters)).toEqual(filters.map(() => 'selected'));
  });

  it.each([
    'tags[size(tags) - 1].key == "a"',
    'size(tags) > 0 && tags[0] != null',
    'size(tags[n + 0]) == 2',
    'tags[n].value == "b"',
    '"key" in tags[n]',
    'dyn(tags)[dyn(0)] != null',
    'tags.exists(e, "key" in e)',
    'tags.exists(e, e.exists(k, e[k] == "b"))',
  ])('stays a list for %s', (text) => {
    expect(verdicts(`${TAGS} int32 n = 2;`, cel(text))).toEqual(['selected']);
  });

  /** Judges a record in hex. */
  function verdictsOn(hex: string, body: string, texts: string[]): string[] {
    const source = { kind: 'proto_text', text: `${PROTO3} message M { ${body} }`, messageType: '' } as const;
    return agreedVerdicts(texts.map(cel), new Map([[1, source]]), [[hex, 1]]);
  }

  it('stays a list if it is compared with one', () => {
    const body = `repeated AEntry a = 1; repeated BEntry b = 2; message AEntry { ${PAIR} } message BEntry { ${PAIR} }`;
    const texts = [
      'a[0] in b',
      'a == b && a[0].key == "a"',
      'a.all(x, x.key == "a" && b.exists(y, x == y))',
      'a == b && b.a == "b"',
    ];
    expect(verdictsOn('0a06 0a0161 120162 1206 0a0161 120162', body, texts)).toEqual(texts.map(() => 'selected'));
  });

  it('is a map under integer keys, and if its values have a field `value`', () => {
    const body = `repeated MEntry m = 1; string name = 2; int32 id = 3;
      message MEntry { int32 key = 1; Box value = 2; } message Box { string value = 1; }`;
    const texts = [
      '"7" in m',
      'm["7"].value == "b"',
      'm[string(id)].value == "b"',
      'm[name].value == "b"',
      'm.all(k, m[k].value == "b" && int(k) == 7)',
    ];
    expect(verdictsOn('0a07 0807 1203 0a0162 120137 1807', body, texts)).toEqual(texts.map(() => 'selected'));
  });

  it('is a map for a filter that reads the entries of another field', () => {
    const filter = cel('"a" in tags && !others.exists(o, o.key == "a")');
    expect(verdicts(`${TAGS} repeated Outer others = 2;`, filter)).toEqual(['selected']);
  });
});
