/**
 * What a view with `as_table` makes of each record (docs/guides/copy-part-of-a-table.md). avsc and protobufjs write the
 * expected bytes.
 */
import { gzipSync } from 'node:zlib';
import avro from 'avsc';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import { hashOfText } from '../../support/rewrite/obvious-rewriter.js';
import { PREFIX } from '../../support/rewrite/record-rewriting.js';
import { recordOf, type TestView, viewOutput, viewOutputs } from '../../support/rewrite/view-outputs.js';

const PLACEHOLDER = '__debezium_unavailable_value';
const ACME = { org: 'acme', note: 'ours', blob: null };
const BIRCH = { org: 'birch', note: 'theirs', blob: null };
const OF_ACME: TestView = { where: 'after.org == "acme"', as_table: 'debezium' };

const event = (op: string, before: unknown, after: unknown, query: string | null = null): object => ({
  before,
  after,
  source: { query, table: 'orders', name: 'n'.repeat(200) },
  op,
});

const field = (name: string, type: unknown = 'string'): object => ({ name, type });
const struct = (name: string, ...fields: object[]): object => ({ type: 'record', name, fields });
const AVRO = JSON.stringify(
  struct(
    'Envelope',
    field('before', ['null', struct('Row', field('org'), field('note'), field('blob', ['null', 'bytes']))]),
    field('after', ['Row', 'null']),
    field('source', struct('Source', field('query', ['null', 'string']), field('table'), field('name'))),
    field('op'),
  ),
);
const PROTO = `syntax = "proto3";
  message Envelope { Row before = 1; Row after = 2; Source source = 3; string op = 4; }
  message Row { string org = 1; string note = 2; bytes blob = 3; }
  message Source { string query = 1; string table = 2; string name = 3; }`;
const PROTO_SOURCE: SchemaSource = { kind: 'proto_text', text: PROTO, messageType: 'Envelope' };

const avroType = avro.Type.forSchema(JSON.parse(AVRO));
const protoType = protobuf.parse(PROTO).root.lookupType('Envelope');
const asProto = (...parts: object[]): Buffer =>
  Buffer.concat([PREFIX, Buffer.of(0), ...parts.map((part) => protoType.encode(part).finish())]);
const asJson = (value: object): Buffer =>
  Buffer.from(JSON.stringify(value, (_, one) => (one?.type === 'Buffer' ? Buffer.from(one).toString('base64') : one)));

const CODECS: [name: string, path: string, encode: (value: object) => Buffer, source?: SchemaSource][] = [
  ['JSON', '', asJson],
  [
    'JSON with a byte order mark and half an emoji',
    '',
    (value) => Buffer.from(`\uFEFF${asJson({ ...value, preview: 'Thanks \ud83d' })}`),
  ],
  ["Connect's JSON", 'payload.payload.', (payload) => asJson({ schema: { type: 'struct', op: 'u' }, payload })],
  ['Avro', '', (value) => Buffer.concat([PREFIX, avroType.toBuffer(value)]), { kind: 'avro', schema: AVRO }],
  ['Protobuf', '', asProto, PROTO_SOURCE],
];

for (const [name, path, encode, source] of CODECS) {
  describe(`a table in ${name}`, () => {
    const stored = (...parts: Parameters<typeof event>) => recordOf(encode(event(...parts)));
    const viewOf = (where: string, more: Partial<TestView> = {}) =>
      viewOutput({ as_table: 'debezium', where: where.replaceAll(/after|source/g, `${path}$&`), ...more }, source);
    const acme = viewOf(OF_ACME.where);
    const eventsOf = (row: object) => [
      stored('c', null, row),
      stored('r', null, row),
      stored('u', row, row, 'q'),
      stored('d', row, null),
    ];

    it("gets its own rows' events as they are stored, and no others", () => {
      for (const one of eventsOf(ACME)) expect(acme(one)).toEqual(one);
      for (const one of [...eventsOf(BIRCH), stored('m', null, null), recordOf(null)])
        expect(acme(one)).toBe('rejected');
    });

    it.each([OF_ACME.where, 'size(after.org) == 4', '!(after.org == "birch")', 'has(after.org) && after.org < "b"'])(
      'gets a create or a delete when a row moves under %s',
      (where) => {
        const view = viewOf(where);
        expect(view(stored('u', BIRCH, ACME, 'birch'))).toEqual(stored('c', null, ACME));
        expect(view(stored('u', ACME, BIRCH, 'birch'))).toEqual(stored('d', ACME, null));
      },
    );

    it('gets a truncate whatever its scope, unless that is of another table', () => {
      const truncate = { ...stored('t', null, null), key: null };
      expect(viewOf('record.key.id == 2')(truncate)).toEqual(truncate);
      expect(viewOf('source.table == "orders" && !(after.org == "a")')(truncate)).toEqual(truncate);
      expect(viewOf('source.table == "a" && after.org == "a" || source.table == "b"')(truncate)).toBe('rejected');
    });

    it('stops without the old row, if the key and the table may be its own', () => {
      for (const one of [stored('u', null, BIRCH), stored('d', null, null)]) {
        expect(acme(one)).toBe('stop: no_old_row');
        expect(viewOf('record.key.id == 2 && after.org == "acme"')(one)).toBe('rejected');
        expect(viewOf('source.table == "users"')(one)).toBe('rejected');
      }
    });

    it.each(['debezium', 'upsert'] as const)('stops at a placeholder only in a tested column, as %s', (as_table) => {
      const one = stored(
        'u',
        { ...ACME, blob: Buffer.from('a') },
        { ...ACME, note: PLACEHOLDER, blob: Buffer.from(PLACEHOLDER) },
      );
      expect(viewOf('after.note == "ours"', { as_table })(one)).toBe('stop: unavailable_value');
      const created = stored('c', null, { ...ACME, note: PLACEHOLDER });
      expect(viewOf('after.note != "secret"', { as_table })(created)).toBe('stop: unavailable_value');
      expect(viewOf('size(after.blob) < 9', { as_table })(one)).toBe('stop: unavailable_value');
      expect(viewOf(OF_ACME.where, { as_table })(one)).toEqual(one);
    });

    it.each(['debezium', 'upsert'] as const)('makes no delete of a record that is cut off, as %s', (as_table) => {
      const cut = recordOf(encode(event('u', ACME, BIRCH)).subarray(0, -1));
      expect(viewOf(OF_ACME.where, { as_table })(cut)).toBe('stop: malformed');
      expect(viewOf(OF_ACME.where, { as_table, fault_policy: 'drop' })(cut)).toBe('drop: malformed');
    });

    it('hides fields in the event that it has made', () => {
      const hash = [`${path}before.note`];
      const expected = viewOutput({ where: 'true', hash }, source)(stored('d', ACME, null));
      expect(expected).toHaveProperty('value');
      expect(viewOf(OF_ACME.where, { hash })(stored('u', ACME, BIRCH))).toEqual(expected);
    });
  });
}

describe('debezium', () => {
  const acme = viewOutput(OF_ACME);

  it('keeps large numbers, and drops every occurrence of a row', () => {
    const text = (row: string, op: string) =>
      recordOf(
        Buffer.from(
          `{"\\u0061fter": ${row} ,"before":{"org":"acme"},"after":${row},"op":"${op}","ts_ns":1798870149996970529}`,
        ),
      );
    expect(acme(text('{"org":"birch"}', 'u'))).toEqual(text('null', 'd'));
    const merged = recordOf(asProto({ after: BIRCH }, event('u', ACME, BIRCH)));
    expect(viewOutput(OF_ACME, PROTO_SOURCE)(merged)).toEqual(recordOf(asProto(event('d', ACME, null))));
  });

  it('stops at what is no change event', () => {
    const odd = [event('c', null, '{}'), event('u', ACME, null), event('u', ACME, 5), event('c', BIRCH, ACME)];
    for (const value of [...odd, ACME, { payload: event('c', null, ACME) }])
      expect(acme(recordOf(value))).toBe('stop: not_change_event');
  });

  it("stops at a compressed event that it can't edit", () => {
    expect(acme(recordOf(gzipSync(asJson(event('u', ACME, BIRCH)))))).toBe('stop: not_rewritable');
  });

  it("removes the other key, and from a made delete all headers but the schema's", () => {
    const naming = { 'apicurio.value.encoding': 'JSON' };
    const headers = { '__debezium.newkey': '2', trace: 't', '__debezium.oldkey': '3', ...naming };
    expect(acme(recordOf(event('d', ACME, null), { headers }))).toHaveProperty('headers', { trace: 't', ...naming });
    expect(acme(recordOf(event('u', ACME, BIRCH), { headers }))).toHaveProperty('headers', naming);
  });

  it('gives its faults to a view of faults as they are stored', () => {
    const faults = viewOutput({ ...OF_ACME, deliversFaults: true });
    const value = event('u', null, ACME);
    expect(faults(recordOf(value))).toEqual(recordOf(value, { headers: { 'winnow.fault': 'no_old_row' } }));
    expect(faults(recordOf(event('u', ACME, BIRCH)))).toBe('rejected');
  });

  it("evaluates only a row's two owners among many tenants, and leaves other views alone", () => {
    const tenants = Array.from({ length: 50 }, (_, n) => ({ ...OF_ACME, where: `after.org == "t${n}"` }));
    const run = viewOutputs([...tenants, { where: 'after.org == "t2"' }]);
    const move = recordOf(event('u', { org: 't1' }, { org: 't2' }));
    expect(run(move).candidates).toBe(3);
    expect(run(move).results.at(-1)).toEqual(move);
    expect(run(recordOf(event('t', null, null))).candidates).toBe(50);
  });
});

describe('upsert', () => {
  const view: TestView = { where: 'record.key.id == 1 && total > 5', as_table: 'upsert' };
  const large = viewOutput(view);

  it('delivers a match, and a tombstone for every other record in scope', () => {
    expect(large(recordOf({ total: 9 }))).toEqual(recordOf({ total: 9 }));
    for (const value of [{ total: 1 }, { total: 'x' }, {}, Buffer.from('null'), null])
      expect(large(recordOf(value, { headers: { trace: 't' } }))).toEqual(recordOf(null));
  });

  it('says nothing of other keys, and counts records without one', () => {
    for (const value of [{ total: 9 }, Buffer.from('{'), null])
      expect(large(recordOf(value, { key: '{"id":2}' }))).toBe('rejected');
    expect(large(recordOf({ total: 9 }, { key: null }))).toBe('left out: no_key');
  });

  it("gives a tombstone its row's hashed key", () => {
    const hashing = viewOutput({ ...view, where: 'total > 5', hash: ['record.key'] });
    expect(hashing(recordOf({ total: 1 }, { key: 'k' }))).toEqual(recordOf(null, { key: hashOfText('k') }));
  });

  it.each(['cbor', 'msgpack'] as const)('works with %s', (codec) => {
    const row = (n: number) => recordOf(Buffer.of(...(codec === 'cbor' ? [0xa1, 0x61] : [0x81, 0xa1]), 0x6e, n));
    const output = viewOutput({ ...view, where: 'n > 5', codec });
    expect([output(row(9)), output(row(1))]).toEqual([row(9), recordOf(null)]);
  });
});

describe('a definition', () => {
  it.each<[Partial<TestView>, string]>([
    [{ where: 'after.org == "a" || before.org == "a"' }, 'reads `before.org`'],
    [{ where: 'op == "c"' }, 'reads `op`'],
    [{ where: 'source.lsn > 1' }, 'reads `source.lsn`'],
    [{ where: 'headers.org == "a"' }, 'reads headers'],
    [{ where: 'record.offset > 1' }, 'reads record.offset'],
    [{ where: 'search("a")' }, 'search()'],
    [{ codec: 'cbor' }, 'the codec cbor'],
    [{ as_table: 'upsert', mismatch_policy: 'pass' }, 'mismatch_policy "pass"'],
    [{ as_table: 'upsert', hide: ['record.key.org'] }, 'the whole key'],
    [{ as_table: 'upsert', keep: ['after'] }, 'Add record.key'],
    [{ as_table: 'upsert', keep: ['after', 'record.key.id'] }, 'Add record.key'],
    [{ hide: ['before'] }, 'needs `before`'],
    [{ hash: ['**.op'] }, 'needs `op`'],
    [{ where: 'true', keep: ['record.key', 'op', 'after.id'] }, 'needs `before`'],
    [{ keep: ['record.key', 'op', 'after.id', 'after.org'] }, 'Add before.id,before.org to `keep`'],
    [{ keep: ['record.key', 'op', 'before.id', 'before.pin'], hide: ['before.pin'] }, 'Add after.id to `keep`'],
  ])('is refused with %j', (change, words) => {
    expect(() => viewOutput({ ...OF_ACME, ...change })).toThrow(words);
  });

  it.each<Partial<TestView>>([
    { hide: ['**.password'] },
    { where: 'true', keep: ['record.key', 'op', 'source', 'before.org', 'after.org'] },
    { where: 'after.org == "acme" && (record.key.id == 1 || payload == null)' },
  ])('is accepted with %j', (change) => {
    const stored = recordOf(event('d', { org: 'acme' }, null));
    expect(viewOutput({ ...OF_ACME, ...change })(stored)).toEqual(stored);
  });
});

describe("`upsert` deletes no row that it couldn't judge", () => {
  const viewOf = (where: string, more = {}) => viewOutput({ where, as_table: 'upsert', ...more });

  it.each(['search("eu")', 'string(payload).contains("eu")'])('so %s is refused, except on text', (where) => {
    expect(() => viewOf(where)).toThrow('Name the fields');
    expect(() => viewOf(where, { codec: 'text' })).not.toThrow();
  });

  it("so a key's field needs a scope, which leaves out a key that can't be decoded", () => {
    expect(() => viewOf('record.key.id == 1 || vip')).toThrow('has(record.key.id) &&');
    const stored = { ...recordOf(asJson({ vip: false })), key: Buffer.concat([PREFIX, Buffer.of(2)]) };
    expect(viewOf('has(record.key.id) && (record.key.id == 1 || vip)')(stored)).toBeTypeOf('string');
  });
});

it.each(['record.key.id < 7', '!has(region) || region != "us"'])(
  '`upsert` makes a tombstone of a flattened delete that matches %s',
  (where) => {
    const view = viewOutput({ where, as_table: 'upsert' });
    for (const text of ['null', '{"schema":{"type":"struct"},"payload":null}'])
      expect(view(recordOf(Buffer.from(text)))).toEqual(recordOf(null));
    const row = recordOf({ region: 'eu', more: {}, payload: null });
    expect(view(row)).toEqual(row);
  },
);
