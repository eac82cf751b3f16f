/** What a view with `as_table` makes of rows that lack a tested column, have another type there, or hide its value. */
import { readFileSync } from 'node:fs';
import avro from 'avsc';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import { CONNECTORS } from '../../../src/core/record/change-feeds.js';
import { faultAdvice } from '../../../src/core/record/fault-advice.js';
import { PLACEHOLDER } from '../../../src/core/record/placeholder.js';
import { FUZZ_SUITE, fuzzSeed, testSize } from '../../support/fuzz-mode.js';
import {
  ALTERATIONS,
  type AlteredEvent,
  AlteredTable,
  asJson,
  type Columns,
  MEANT_FILTERS,
} from '../../support/random/altered-table.js';
import { Seeded } from '../../support/random/seeded.js';
import { PREFIX } from '../../support/rewrite/record-rewriting.js';
import {
  recordOf,
  type TestRecord,
  type TestView,
  viewOutput,
  viewOutputs,
} from '../../support/rewrite/view-outputs.js';

const FORMS = ['debezium', 'upsert'] as const;
const CHANGED = 'stop: column_changed';
const TOMBSTONE = recordOf(null);
const HISTORIES = { quick: 1, full: 20, fuzz: 2000 }[testSize];

const event = (before: object | null, after: object | null, connector = 'mysql', table = 'orders'): TestRecord =>
  recordOf({ before, after, source: { connector, table }, op: before ? (after ? 'u' : 'd') : 'c' });
const debezium = (where: string, more: Partial<TestView> = {}) => viewOutput({ where, as_table: 'debezium', ...more });
const upsert = (where: string, more: Partial<TestView> = {}) => viewOutput({ where, as_table: 'upsert', ...more });
const PRIVATE = { table: { sinceMicros: 0, isPrivate: true } };

interface Encoding {
  readonly source?: SchemaSource;
  encode(value: object): Buffer;
  decode(bytes: Buffer): { op: string };
}

// oxlint-disable-next-line no-underscore-dangle -- avsc has no other name for it.
const EXACT_LONG = avro.types.LongType.__with({
  fromBuffer: (bytes: Buffer) => bytes.readBigInt64LE(),
  toBuffer: (value: bigint) => Buffer.from(BigInt64Array.of(value).buffer),
  fromJSON: BigInt,
  toJSON: Number,
  isValid: (value: unknown) => typeof value === 'bigint',
  compare: (a: bigint, b: bigint) => Number(a - b),
});

const ENCODINGS: Record<string, (columns: Columns) => Encoding> = {
  JSON: () => ({ encode: (value) => Buffer.from(asJson(value)), decode: (bytes) => JSON.parse(String(bytes)) }),
  Avro(columns) {
    const struct = (name: string, types: object) => ({
      type: 'record',
      name,
      fields: Object.entries(types).map(([field, type]) => ({ name: field, type: ['null', type] })),
    });
    const source = struct('Source', { connector: 'string', table: 'string' });
    const { fields, ...envelope } = struct('Envelope', { before: struct('Row', columns), after: 'Row', source });
    const schema = JSON.stringify({ ...envelope, fields: [...fields, { name: 'op', type: 'string' }] });
    const type = avro.Type.forSchema(JSON.parse(schema), { registry: { long: EXACT_LONG } });
    return {
      source: { kind: 'avro', schema },
      encode: (value) => Buffer.concat([PREFIX, type.toBuffer(value)]),
      decode: (bytes) => type.fromBuffer(bytes.subarray(PREFIX.length)),
    };
  },
  Protobuf(columns) {
    const names = { int: 'int32', long: 'int64', string: 'string', boolean: 'bool' };
    const fields = Object.entries(columns).map(([name, type], at) => `optional ${names[type]} ${name} = ${at + 1};`);
    const text = `syntax = "proto3";
      message Envelope { Row before = 1; Row after = 2; Source source = 3; string op = 4; }
      message Row { ${fields.join(' ')} }
      message Source { string connector = 1; string table = 2; }`;
    const type = protobuf.parse(text).root.lookupType('Envelope');
    return {
      source: { kind: 'proto_text', text, messageType: 'Envelope' },
      encode(value) {
        const texts = JSON.stringify(value, (_, one) => (typeof one === 'bigint' ? String(one) : one));
        return Buffer.concat([PREFIX, Buffer.of(0), type.encode(type.fromObject(JSON.parse(texts))).finish()]);
      },
      decode: (bytes) => type.decode(bytes.subarray(PREFIX.length + 1)) as unknown as { op: string },
    };
  },
};

describe.each(Object.entries(ENCODINGS))('a table in %s whose columns change', FUZZ_SUITE, (_, encodingOf) => {
  const views = FORMS.flatMap((as_table) => MEANT_FILTERS.map((filter) => ({ filter, as_table })));
  const runners = new Map<string, Encoding & { run: ReturnType<typeof viewOutputs> }>();
  const runnerOf = (columns: Columns) => {
    const key = JSON.stringify(columns);
    if (!runners.has(key)) {
      const encoding = encodingOf(columns);
      const tried = views.map(({ filter: { where }, as_table }) => ({ where, as_table }));
      runners.set(key, { ...encoding, run: viewOutputs(tried, encoding.source) });
    }
    return runners.get(key)!;
  };

  it('equals its query until it stops, and equals it with a filter for both forms', () => {
    const random = new Seeded(fuzzSeed(1));
    const said = new Set<string>();
    for (let history = 0; history < HISTORIES; history++) {
      const table = new AlteredTable(random);
      const readers = views.map((view) => ({ ...view, ids: new Set<number>(), isTold: false }));
      for (let step = 0; step < 71; step++) {
        // The first history has them all.
        if (step % 12 === 11)
          table.made.add(history === 0 ? ALTERATIONS.at(-table.made.size - 1)! : random.pick(ALTERATIONS));
        const { id, meant, columns, value } = table.change();
        const runner = runnerOf(columns);
        const { results } = runner.run(recordOf(runner.encode(value)));
        for (const [at, reader] of readers.entries()) {
          const [{ filter, as_table, ids }, result] = [reader, results[at]!];
          const place = `${as_table} ${filter.where} at ${asJson(value)}`;
          if (typeof result !== 'string') {
            const isDelete = result.value === null || runner.decode(result.value).op === 'd';
            expect(!isDelete, place).toBe(meant !== undefined && filter.query(meant));
            ids[isDelete ? 'delete' : 'add'](id);
          } else if (result !== 'rejected') {
            expect(
              filter.breaksAt.filter((one) => table.made.has(one)),
              `${result}: ${place}`,
            ).not.toEqual([]);
            reader.isTold = true;
            said.add(result);
          }
          if (!reader.isTold)
            expect(
              [...ids].toSorted((a, b) => a - b),
              place,
            ).toEqual(table.idsOf(filter));
        }
      }
    }
    expect(said).toEqual(new Set([CHANGED, 'stop: unavailable_value']));
  });
});

describe('a table whose producer leaves things out', FUZZ_SUITE, () => {
  type Change = AlteredEvent['value'];
  const withoutNulls = (row: object | null): object | null =>
    row && Object.fromEntries(Object.entries(row).filter(([, value]) => value !== null));
  const document = (idName: string, headers = {}, mark: object = { __deleted: false }) => ({
    forms: ['upsert'] as const,
    row: 'payload',
    hasColumns: false,
    write({ after }: Change): TestRecord {
      const { id, ...fields } = (withoutNulls(after) ?? {}) as { id?: number };
      const value =
        after === null ? { __deleted: true } : { [idName]: String(id).padStart(24, '0'), ...fields, ...mark };
      return recordOf(Buffer.from(asJson(value)), { headers });
    },
  });
  const FEEDS = {
    "MongoDB's documents": document('_id'),
    "MongoDB's documents with `id`": document('id'),
    "MongoDB's documents with its header": document('id', { '__debezium.context.connectorName': 'mongodb' }, {}),
    'events without NULLs': {
      forms: FORMS,
      row: 'after',
      hasColumns: true,
      write: ({ before, after, ...rest }: Change) =>
        recordOf(Buffer.from(asJson({ ...rest, before: withoutNulls(before), after: withoutNulls(after) }))),
    },
  };

  it.each(Object.entries(FEEDS))('equals its query for %s', (_, { forms, row, hasColumns, write }) => {
    const views = forms.flatMap((as_table) => MEANT_FILTERS.map((filter) => ({ filter, as_table })));
    const run = viewOutputs(
      views.map(({ filter, as_table }) => ({ where: filter.where.replaceAll('after.', `${row}.`), as_table })),
    );
    const table = new AlteredTable(new Seeded(fuzzSeed(2)));
    const copies = views.map(() => new Set<number>());
    for (let step = 0; step < 200 * Math.sqrt(HISTORIES); step++) {
      const { id, value } = table.change();
      for (const [at, result] of run(write(value)).results.entries()) {
        const [{ filter, as_table }, ids] = [views[at]!, copies[at]!];
        const place = `${as_table} ${filter.where} at ${asJson(value)}`;
        if (typeof result !== 'string')
          ids[result.value === null || JSON.parse(String(result.value)).op === 'd' ? 'delete' : 'add'](id);
        // An insert without a column can't be told from one after a rename.
        else expect(hasColumns ? ['rejected', CHANGED] : ['rejected'], place).toContain(result);
        expect(
          [...ids].toSorted((a, b) => a - b),
          place,
        ).toEqual(table.idsOf(filter));
      }
    }
  });
});

describe('a recording of MySQL', () => {
  const fatesOf = (name: string, view: ReturnType<typeof viewOutput>): string[] =>
    readFileSync(new URL(`../../fixtures/altered-tables/${name}.flat.jsonl`, import.meta.url), 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
      .map(({ value, ...rest }) => view(recordOf(Buffer.from(value), rest)))
      .map((result) => (typeof result === 'string' ? result : result.value === null ? '-' : '+'));
  const SNAPSHOT = ['+', '+', '+', '-', '-', '+'];

  it.each([
    ['renamed', 'region == "eu"', 'region == "eu" || area == "eu"'],
    ['flags', 'active == 1', 'active in [1, true]'],
  ])('deletes no flattened row of %s, and is right with the advised filter', (name, where, advised) => {
    expect(fatesOf(name, upsert(where))).toEqual([...SNAPSHOT, CHANGED, CHANGED, '-', CHANGED, CHANGED]);
    expect(fatesOf(name, upsert(advised))).toEqual([...SNAPSHOT, '+', '-', '-', '+', '+']);
  });
});

describe('a table with a filter on', () => {
  const [INSIDE, OUTSIDE] = [{ ip: '10.0.0.1' }, { ip: '11.0.0.1' }];
  const opOf = (result: TestRecord | string): string =>
    typeof result === 'string' ? result : JSON.parse(String(result.value)).op;

  it.each([
    'cidr("10.0.0.0/8").containsIP(after.ip)',
    'after.?ip.orValue("") != "11.0.0.1"',
    '!after.?ip.hasValue() || after.ip == "10.0.0.1"',
  ])('%s inserts a row that enters, and deletes a row that leaves', (where) => {
    const events = [
      event(OUTSIDE, INSIDE),
      event(INSIDE, INSIDE),
      event(INSIDE, OUTSIDE),
      event(INSIDE, null),
      event(OUTSIDE, null),
      event(null, OUTSIDE),
    ];
    const view = debezium(where);
    expect(events.map((one) => opOf(view(one)))).toEqual(['c', 'u', 'd', 'd', 'rejected', 'rejected']);
  });

  it('an address says that the column has changed when it holds numbers', () => {
    expect(debezium('cidr("10.0.0.0/8").containsIP(after.ip)')(event(null, { ip: 167_772_161 }))).toBe(CHANGED);
  });
});

describe('a row that lacks a tested column', () => {
  const ROW = { org: 'acme', total: 5 };

  it.each([
    ['after.org == "birch" && after.region == "eu"', 'rejected'],
    ['source.table == "users" && after.region == "eu"', 'rejected'],
    ['record.key.id == 2 && after.region == "eu"', 'rejected'],
    ['has(after.region) ? after.region == "eu" : after.org == "birch"', 'rejected'],
    ['after.org == "acme" || after.region == "eu"', event(null, ROW)],
    ['!has(after.region) || after.region == "eu"', event(null, ROW)],
    ['after.?region.orValue("eu") == "eu"', event(null, ROW)],
    ['after.?region.orValue("us") == "eu"', 'rejected'],
    ['after.?region.value() == "eu"', CHANGED],
    ['cidr("10.0.0.0/8").containsIP(after.ip)', CHANGED],
    ['after.org == "birch" || after.region == "eu"', CHANGED],
    ['after.region == "eu" || after.area == "eu"', CHANGED],
    ['!(after.region == "us")', CHANGED],
    ['after.region == null', CHANGED],
    ['after.meta.color == "red"', CHANGED],
    ['size(after.region) == 2', CHANGED],
  ])('is judged under %s if the other conditions decide', (where, expected) => {
    for (const fault_policy of ['stop', 'drop'] as const)
      expect(debezium(where, { fault_policy })(event(null, ROW))).toEqual(expected);
  });

  it('becomes a create if its new row matches anyway, and never a delete', () => {
    const view = debezium('after.org == "acme" || after.region == "eu"');
    expect(view(event({ org: 'birch' }, ROW))).toEqual(event(null, ROW));
    expect(view(event(ROW, { org: 'birch' }))).toBe(CHANGED);
  });

  it('concerns all tenants only if their column is in doubt, and its table may be theirs', () => {
    const where = (n: number) => `after.org == "t${n}" && source.table == "orders" && (after.a == 1 || after.b == 1)`;
    const run = viewOutputs(Array.from({ length: 50 }, (_, n) => ({ where: where(n), as_table: 'debezium' })));
    expect(run(event(null, { org: 't1', b: 1 })).candidates).toBe(1);
    expect(run(event(null, { name: 'x' }, 'mysql', 'users')).candidates).toBe(0);
    expect(new Set(run(event(null, { owner: 't1', a: 1 })).results)).toEqual(new Set([CHANGED]));
  });

  const HEADERS = { '__debezium.context.connectorName': 'mysql' };
  const SCHEMA = { type: 'struct' };
  const OF_TABLE = { database: 'shop', table: 'orders', type: 'update', ts: 1 };
  it.each<[string, string, object, TestRecord['headers']?]>([
    ['Maxwell', 'data', { ...OF_TABLE, data: ROW }],
    ['Canal', 'data[0]', { ...OF_TABLE, isDdl: false, data: [ROW] }],
    ["Connect's schema", 'payload.payload', { schema: SCHEMA, payload: ROW }],
    ['the mark of deletes', 'payload', { ...ROW, __deleted: 'false' }],
    ["Debezium's headers", 'payload', ROW, HEADERS],
  ])('is known as a row by %s', (_, row, value, headers = {}) => {
    expect(upsert(`${row}.region == "eu"`)(recordOf(value, { headers }))).toBe(CHANGED);
  });

  it.each<[string, string, object, TestRecord['headers']?]>([
    ['any document', 'payload', ROW],
    ["MongoDB's document", 'payload', { ...ROW, _id: 1, __deleted: false }, HEADERS],
    ["MongoDB's event", 'after', { op: 'c', after: '{}', source: { connector: 'mongodb' } }],
    ["an outbox's event", 'payload', ROW, { ...HEADERS, id: '1' }],
    ['a row of DMS', 'data', { data: ROW, metadata: { 'record-type': 'data', operation: 'update' } }],
    ['a JSON column', 'meta', { meta: {} }, HEADERS],
  ])('is not %s, which is deleted', (_, row, value, headers = {}) => {
    expect(upsert(`${row}.region == "eu"`)(recordOf(value, { headers }))).toEqual(TOMBSTONE);
  });
});

describe('a record without the tested column', () => {
  const MAXWELL = { database: 'shop', table: 'orders', ts: 1 };

  it.each<[string, object]>([
    ['payload', { __deleted: true }],
    ['payload', { area: 'eu', __deleted: 'true' }],
    ['payload', { area: 'eu', __op: 'd' }],
    ['payload.payload', { schema: { type: 'struct' }, payload: { __deleted: true } }],
    ['data', { ...MAXWELL, type: 'delete', data: { area: 'eu' } }],
    ['data[0]', { ...MAXWELL, isDdl: false, type: 'DELETE', data: [{ area: 'eu' }] }],
    ['data', { ...MAXWELL, type: 'update', data: { id: 1 }, old: { region: 'eu' } }],
  ])('is a tombstone if it is a delete, or its old row has the column: %s in %j', (row, value) => {
    expect(upsert(`${row}.region == "eu"`)(recordOf(value))).toEqual(TOMBSTONE);
    const withTime = recordOf(value, { timeMicros: 1 });
    expect(upsert(`${row}.region == "eu"`, { table: { sinceMicros: 2, isPrivate: true } })(withTime)).toEqual(
      TOMBSTONE,
    );
  });

  it.each<[object, TestRecord['headers']]>([
    [{ id: 1, area: 'eu', __deleted: 'false' }, {}],
    [{ id: 1, area: 'eu', __deleted: false }, {}],
    [{ id: '123e4567-e89b-12d3-a456-426614174000', area: 'eu', __deleted: false }, {}],
    [{ id: 'a'.repeat(24), area: 'eu', __deleted: false, __table: 'orders' }, {}],
    [{ id: 'a'.repeat(24), area: 'eu', __deleted: false, __lsn: 5 }, {}],
    [{ id: 'a'.repeat(24), area: 'eu', __deleted: false }, { __table: 'orders' }],
    [{ id: 1, area: 'eu', __deleted: 'false', type: 'delete' }, {}],
    [{ id: 1, area: 'eu', __deleted: false }, { '__debezium.context.connectorName': 'mysql' }],
  ])('is no tombstone if it may be a renamed row: %j', (value, headers) => {
    expect(upsert('region == "eu"')(recordOf(value, { headers }))).toBe(CHANGED);
  });

  it("is no document of MongoDB if it has a row's schema", () => {
    const row = { id: 'a'.repeat(24), area: 'eu', __deleted: false };
    const wrapped = (name: string) => recordOf({ schema: { type: 'struct', name }, payload: row });
    expect(upsert('payload.payload.region == "eu"')(wrapped('shop.orders.Value'))).toBe(CHANGED);
    expect(upsert('payload.payload.region == "eu"')(wrapped('shop.orders'))).toEqual(TOMBSTONE);
    const fields = Object.entries(row).map(([name, value]) => ({ name, type: typeof value }));
    const schema = JSON.stringify({ type: 'record', name: 'shop.orders.Value', fields });
    const view = viewOutput({ where: 'region == "eu"', as_table: 'upsert' }, { kind: 'avro', schema });
    expect(view(recordOf(Buffer.concat([PREFIX, avro.Type.forSchema(JSON.parse(schema)).toBuffer(row)])))).toBe(
      CHANGED,
    );
  });

  it.each([
    [
      { id: 1, region: 'eu' },
      { id: 1, area: 'eu' },
    ],
    [
      { id: 1, area: 'eu' },
      { id: 1, region: 'us' },
    ],
    [{ id: 1 }, { id: 1, region: 'us' }],
  ])('is reported in an update from %j to %j', (before, after) => {
    expect(debezium('after.region == "eu"')(event(before, after))).toBe(CHANGED);
  });

  it('is judged if the old row makes no difference, or the new row only leaves out a NULL', () => {
    const [view, row] = [debezium('after.region == "eu"'), { id: 1, region: 'eu' }];
    expect(view(event({ id: 1 }, row))).toEqual(event(null, row));
    expect(view(event(row, { id: 1 }))).toEqual(event(row, null));
    expect(upsert('after.region == "eu"')(event(row, { id: 1 }))).toEqual(TOMBSTONE);
    expect(upsert('after.region == "eu"')(event(row, { id: 1, area: 'eu' }))).toBe(CHANGED);
  });

  it('is reported if the filter asks for the NULL that was left out', () => {
    const update = event({ id: 1, region: 'eu' }, { id: 1 });
    expect(debezium('after.region == "eu" || after.region == null')(update)).toBe(CHANGED);
    expect(debezium('after.region != null')(update)).toEqual(event({ id: 1, region: 'eu' }, null));
  });
});

describe('a flattened row that lacks a tested column, and has only its schema as a sign', () => {
  const record = (namespace: string, name: string, field: string) => ({
    type: 'record',
    namespace,
    name,
    fields: [{ name: field, type: 'string' }],
  });
  const fateOf = (source: SchemaSource, datum: number[]) =>
    viewOutput({ where: 'region == "eu"', as_table: 'upsert' }, source)(recordOf(Buffer.of(...PREFIX, ...datum)));

  it.each([
    [record('shop.orders', 'Value', 'area'), [0], CHANGED],
    [['null', record('shop.orders', 'Value', 'area')], [2, 0], CHANGED],
    [record('shop', 'OrderCancelled', 'area'), [0], TOMBSTONE],
    [record('mongo.orders', 'Value', '_id'), [0], TOMBSTONE],
  ])('is judged by the name of %j', (schema, datum, expected) => {
    expect(fateOf({ kind: 'avro', schema: JSON.stringify(schema) }, datum)).toEqual(expected);
  });

  it.each([
    ['area', CHANGED],
    ['region', TOMBSTONE],
  ])('is no NULL in Protobuf unless it is declared, as with %s', (field, expected) => {
    const text = `syntax = "proto3"; package shop; message Value { int32 id = 1; optional string ${field} = 2; }`;
    expect(fateOf({ kind: 'proto_text', text, messageType: 'shop.Value' }, [0, 8, 1])).toEqual(expected);
  });
});

it('takes another type inside a JSON column for no match, and in the column itself for a change', () => {
  const row = event(null, { meta: '{"n":"a"}', placed: 1_767_225_600_000_000 });
  expect(upsert('json(after.meta).n > 5')(row)).toEqual(TOMBSTONE);
  expect(upsert('timestamp(after.placed, "ms") > timestamp("2025-01-01T00:00:00Z")')(row)).toBe(CHANGED);
});

it.each([
  ['int(after.c) > 5', '7', 'abc', true],
  ['100 / after.c > 5', 2, 0, '2'],
  ['100 / int(after.c) > 5', '2', '0', '2.00'],
  ['double(after.c) > 5', '12.50', 'unknown', 'BOI='],
  ['double(after.c) > 5', '400.00', 'none', 'AJxA'],
  ['double(after.c) > 5', '12.50', '', '12,50'],
  ['double(after.c) > 5', '12.50', '1e999', '$12.50'],
  ['bigEndian(base64.decode(after.c)) > 500', 'BOI=', 'n/a!', '12.50'],
  ['timestamp(after.c) > timestamp(0)', '2026-01-01T00:00:00Z', '2026-02-30T00:00:00Z', '2026-01-01 00:00:00'],
  ['timestamp(after.c) > timestamp(0)', '2026-01-01T00:00:00Z', 'unknown', '1767225600'],
  ['duration(after.c) > duration("1m")', '1h', 'never', 'PT1H'],
  ['bool(after.c)', 'true', 'maybe', 'Y'],
  ['bool(after.c)', 'true', '', 'ON'],
  ['double(after.c) > 5', '12.50', 'Rejected', { scale: 2, value: 'BOI=' }],
  ['double(after.c) > 5', '12.50', 'Free', 'EUR 12.50'],
  ['double(after.c) > 5', '12.50', 'A12', 'R$ 12,50'],
  ['double(after.c.replace(",", ".")) > 5', '12,50', '1,2,3', 'BOI='],
  ['timestamp(after.c) > timestamp(0)', '2026-01-01T00:00:00Z', '0000-00-00 00:00:00', '2026-01-01T00:00Z'],
  ['timestamp(after.c) > timestamp(0)', '2026-01-01T00:00:00Z', 'never', 'Thu, 01 Jan 2026 00:00:00 GMT'],
  ['timestamp(after.c) > timestamp(0)', 1_767_225_600, -9223372036832400000, 1_767_225_600_000],
  ['duration(after.c) > duration("1m")', '1h', '9999999h', '2 hours'],
  ['after.c.substring(0, 3) == "abc"', 'abcd', 'a', 5],
  ['timestamp(after.c) > timestamp("2025-01-01T00:00:00Z")', '2026-01-01T00:00:00Z', '', true],
  ['after.c > 5', 7, 'NaN', '7'],
  ['after.c > 5', 7, '-Infinity', '7'],
  ['after.c * 2 > 5', 7, 'NaN', '7'],
  ['timestamp(after.c, "ms") < timestamp("2025-01-01T00:00:00Z")', 1000, 9223372036825200000, 1_767_225_600_000_000],
])('deletes a row whose value fails under %s, but not one of another type or form', (where, good, bad, retyped) => {
  const update = (c: unknown): TestRecord => event({ c: good }, { c });
  expect([bad, retyped].map(update).map(debezium(where))).toEqual([event({ c: good }, null), CHANGED]);
  expect([bad, retyped].map(update).map(upsert(where))).toEqual([TOMBSTONE, CHANGED]);
});

describe('a record from before the view', () => {
  const TERMS = { table: { sinceMicros: 2000, isPrivate: false } };
  const old = (record: TestRecord): TestRecord => ({ ...record, timeMicros: 1000 });
  const [IN, OUT] = [{ a: 1 }, { a: 0 }];

  it('may be from before a column was added', () => {
    const where = 'after.a == 1 || after.added == 2';
    expect(debezium(where, TERMS)(old(event(IN, OUT)))).toEqual(event(IN, null));
    expect(upsert(where, TERMS)(old(event(IN, OUT)))).toEqual(TOMBSTONE);
    expect(debezium('after.level != "secret"', TERMS)(old(event(null, IN)))).toBe('rejected');
    expect(debezium(where, TERMS)({ ...event(IN, OUT), timeMicros: 2000 })).toBe(CHANGED);
  });

  it("deletes no row that can't match without that column, and shows none in a private view", () => {
    expect(upsert('after.region == "eu"', TERMS)(old(event(IN, OUT)))).toBe('left out: older_row');
    const view = debezium('after.a != true', { table: { ...TERMS.table, isPrivate: true } });
    expect(view(old(event(null, IN)))).toBe('left out: older_row');
  });
});

describe('a placeholder in the old row', () => {
  const view = debezium('after.note != "secret" && after.n == 1');
  const row = (note: string, n = 1): object => ({ note, n });

  it('stops the view, unless the table is right whatever it stands for', () => {
    expect(view(event(row(PLACEHOLDER), null))).toBe('stop: unavailable_value');
    expect(view(event(row(PLACEHOLDER), row('secret')))).toBe('stop: unavailable_value');
    expect(view(event(row(PLACEHOLDER), row('open')))).toEqual(event(null, row('open')));
    expect(view(event(row(PLACEHOLDER, 2), row(PLACEHOLDER, 3)))).toBe('rejected');
    expect(view(event(row('secret'), row(PLACEHOLDER)))).toBe('rejected');
  });

  it("is the new row's value in SQL Server", () => {
    const update = (note: string, n: number): TestRecord => event(row(PLACEHOLDER), row(note, n), 'sqlserver');
    expect(view(update('secret', 1))).toBe('rejected');
    expect(view(update('open', 1))).toEqual(update('open', 1));
    expect(view(update('open', 2))).toEqual(event(row(PLACEHOLDER), null, 'sqlserver'));
  });
});

describe("a NULL in SQL Server's old row", () => {
  const UNSURE = 'stop: old_row_unsure';
  const update = (after: object, connector = 'sqlserver'): TestRecord => event({ org: null, n: 1 }, after, connector);

  it('stops the view only if a row may have had to leave', () => {
    const view = debezium('after.org == "acme" && after.n == 1');
    expect(view(update({ org: 'acme', n: 2 }))).toBe(UNSURE);
    expect(view(update({ org: 'acme', n: 1 }))).toEqual(event(null, { org: 'acme', n: 1 }, 'sqlserver'));
    expect(view(update({ org: 'birch', n: 2 }))).toBe('rejected');
    expect(view(update({ org: 'acme', n: 2 }, 'postgresql'))).toBe('rejected');
    expect(debezium('after.org == 7 && after.n == 1')(update({ org: 7, n: 2 }))).toBe('rejected');
  });

  it('follows the fault policy, which a changed column does not', () => {
    const view = debezium('after.org == "acme" && after.n == 1', { fault_policy: 'drop' });
    expect(view(update({ org: 'acme', n: 2 }))).toBe('drop: old_row_unsure');
    expect(view(event(null, { owner: 'acme', n: 1 }))).toBe(CHANGED);
  });

  it('is no record for a view of faults, and neither is a changed column', () => {
    const faults = debezium('after.org == "acme" && after.n == 1', { deliversFaults: true });
    expect([update({ org: 'acme', n: 2 }), event(null, { owner: 'acme', n: 1 })].map(faults)).toEqual([
      'rejected',
      'rejected',
    ]);
  });

  it('shows a row that may be rejected only in a view that is not private', () => {
    const [where, stored] = ['after.org != "secret"', update({ org: 'secret', n: 2 })];
    expect(debezium(where, PRIVATE)(stored)).toBe(UNSURE);
    expect(debezium(where)(stored)).toEqual(event({ org: null, n: 1 }, null, 'sqlserver'));
  });
});

it.each(['no_old_row', 'unavailable_value'])("the advice on %s has each database's setting", (reason) => {
  for (const { oldRows, hasDocuments } of CONNECTORS.values())
    if (hasDocuments !== true) expect(faultAdvice({ reason })).toContain(oldRows.setting ?? '');
});
