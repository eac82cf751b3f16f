/** Filters `FIELD == VALUE && (FILTER)`, one for each tenant: a record is evaluated for its own tenant only. */
import { describe, expect, it } from 'vitest';
import { CEL_LIMITS, FILTER_WORK_MAX, QUICK_WORK_MAX } from '../../../../src/core/limits/expression-limits.js';
import type { FilterOptions } from '../../../../src/engine/filter/dialect/compiled-filter.js';
import { compileProgram } from '../../../../src/engine/filter/compiled/program.js';
import type { LoweredFilter } from '../../../../src/engine/filter/ir.js';
import { programInputs } from '../../../../src/engine/scan/compile/program-inputs.js';
import { loweredIn } from '../../../support/filter/languages.js';
import {
  agreedIn,
  avroRecord,
  candidatesIn,
  guidOf,
  hexGuid,
  hexId,
  SHOP,
  type TopicRecord,
  type World,
} from '../../../support/filter/mixed-topic.js';
import { beginRecord, DEFAULT_LIMITS } from '../../../support/filter/program.js';
import { cachedRegexEngine } from '../../../support/filter/regex-engine.js';
import { avroSource } from '../../../support/filter/schema-verdicts.js';
import { glueFrame } from '../../../support/glue-frames.js';

const TENANTS = 70;
const TYPED = avroRecord('Typed', {
  id: { type: 'fixed', name: 'Id', size: 16, logicalType: 'uuid' },
  amount: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 0 },
});
const WRAPPED = `syntax = "proto3"; import "google/protobuf/wrappers.proto";
  message M { google.protobuf.StringValue tag = 1; E kind = 2; E alias = 3; }
  enum E { option allow_alias = true; t0 = 0; t7 = 7; t1 = 1; t2 = 1; }`;
const WORLD: World = {
  registry: new Map(SHOP).set(20, avroSource(TYPED)).set(21, { kind: 'proto_text', text: WRAPPED, messageType: '' }),
};

/** These are all of tenant 7. */
const JSON_VALUE = `\`{"qty":7,"tag":"t7","wide":9007199254740999,"pad":"${'x'.repeat(2000)}"}\``;
const JSON_KEY = '`{"qty":7,"tag":"\\u00747","wide":9007199254740999}`';
const AVRO = `00${hexId(1)} 0e 04 \`t7\``;
const PROTOBUF = `00${hexId(3)} 00 0807 1202 \`t7\``;
const TYPED_AVRO = `00${hexId(20)} ${hexGuid(7)} 02 07`;
const TYPED_PROTOBUF = `00${hexId(21)} 00 0a04 0a02 \`t7\` 1007 1801`;
const RECORD: TopicRecord = {
  payload: JSON_VALUE,
  key: '`t7`',
  headers: [
    ['org', '`t7`'],
    ['digits', '`7`'],
    ['number', 7],
    ['op', '`u`'],
  ],
};

type Literal = (tenant: number) => string;
const text: Literal = (tenant) => `"t${tenant}"`;
const wide: Literal = (tenant) => String(2n ** 53n + BigInt(tenant));
const uuid: Literal = (tenant) => `"${guidOf(tenant)}"`;

type Form = [field: string, literal: Literal, record: Partial<TopicRecord>, options?: Partial<FilterOptions>];

const inBoth = (field: string, literal: Literal, bytes: string): Form[] => [
  [field, literal, { payload: bytes }],
  [`record.key.${field}`, literal, { key: bytes }],
];
const inCodec = (codec: FilterOptions['codec'], payload: string): Form[] => [
  ['tag', text, { payload }, { codec }],
  ['qty', String, { payload }, { codec }],
];

const FORMS: readonly Form[] = [
  ['headers.org', text, {}],
  ['headers.number', String, {}],
  ['int(headers.digits)', String, {}],
  ['record.key', text, {}],
  ['decoded(record.key)', text, { key: '`"t7"`' }],
  ['decoded(record.key)', String, { key: '`7`' }],
  ['bigEndian(record.key)', String, { key: hexId(7, 8) }],
  ['bigEndian(record.key)', wide, { key: '0020000000000007' }],
  ...[JSON_KEY, AVRO, PROTOBUF].flatMap((bytes) => [...inBoth('tag', text, bytes), ...inBoth('qty', String, bytes)]),
  ...inBoth('wide', wide, JSON_KEY),
  ...inBoth('id', uuid, TYPED_AVRO),
  ...inBoth('amount', String, TYPED_AVRO),
  ...inBoth('tag', text, TYPED_PROTOBUF),
  ...inBoth('kind', text, TYPED_PROTOBUF),
  ...inCodec('json', JSON_VALUE),
  ...inCodec('avro', AVRO),
  ...inCodec('protobuf', PROTOBUF),
  ...inCodec('cbor', 'a2 63 `qty` 07 63 `tag` 62 `t7`'),
  ...inCodec('msgpack', '82 a3 `qty` 07 a3 `tag` a2 `t7`'),
];

const FILTERS = [
  'qty > 5 || op == "d"',
  'tag.matches("^t") && items.exists(i, i.price * qty > 5)',
  'headers.op == "u" && has(headers.org)',
  `headers.op in ["u", ${Array.from({ length: 64 }, (_, at) => text(at))}]`,
  'headers.op.matches("^u") && qty > 5',
  'record.key.region != "eu" || size(headers) > 1',
];

function tenants(field: string, literal: Literal, filter: string, options?: Partial<FilterOptions>): LoweredFilter[] {
  return Array.from({ length: TENANTS }, (_, tenant) =>
    loweredIn('cel', `${field} == ${literal(tenant)} && (${filter})`, options),
  );
}

it.each(FORMS)('leaves one candidate for form %#, %s', (...[field, literal, record, options]) => {
  const filters = tenants(field, literal, FILTERS[0]!, options);
  expect(candidatesIn(WORLD, filters, [{ ...RECORD, ...record }])).toEqual([[7]]);
});

it.each([...FILTERS, 'search("7")'])('leaves one candidate with the filter %s', (filter) => {
  for (const field of ['tag', 'headers.org', 'record.key.tag'])
    expect(candidatesIn(WORLD, tenants(field, text, filter), [{ ...RECORD, key: JSON_KEY }])).toEqual([[7]]);
});

it.each(FILTERS)('evaluates nothing for a tombstone or a record without a tenant: %s', (filter) => {
  const records = [null, '`{}`'].map((payload): TopicRecord => ({ payload, headers: [['op', '`u`']] }));
  for (const field of ['tag', 'headers.org', 'record.key'])
    expect(candidatesIn(WORLD, tenants(field, text, filter), records)).toEqual([[], []]);
});

it.each<[string, string, string, Partial<TopicRecord>]>([
  ['the key has a fault before the tenant', 'tag', 'record.key.id > 5', { key: `00${hexId(99)} 0e` }],
  ['the key with the tenant has a fault', 'record.key.tag', 'qty > 5', { key: `00${hexId(99)} 0e` }],
  ['the tenant is missing, and the payload is broken', 'headers.none', 'qty > 5', { payload: '`{`' }],
  ['an enum has two names', 'record.key.alias', 'qty > 5', { key: TYPED_PROTOBUF }],
  [
    'a shared test is slow',
    'tag',
    'record.key.split("").all(a, record.key.split("").all(b, a == b))',
    { key: '61'.repeat(50) },
  ],
  ['a shared test lacks the offset', 'tag', 'size(record.key) > record.offset', {}],
])('evaluates every filter if %s', (_, field, filter, record) => {
  expect(candidatesIn(WORLD, tenants(field, text, filter), [{ ...RECORD, ...record }])[0]).toHaveLength(TENANTS);
});

it.each([
  ['tag', 'headers.org.matches("t")'],
  ['none', 'tag.matches("t")'],
  ['headers.none', 'tag.matches("t")'],
])('evaluates every filter if a text is too long: %s, %s', (field, filter) => {
  const regex = { ...cachedRegexEngine, subjectBytesMax: 1 };
  expect(candidatesIn(WORLD, tenants(field, text, filter), [RECORD], regex)[0]).toHaveLength(TENANTS);
});

it('looks into a compressed key', () => {
  const key = glueFrame(guidOf(4), Buffer.from('{"tag":"t7"}'), true).toString('hex');
  const filters = tenants('record.key.tag', text, 'qty > 5');
  expect(candidatesIn({ ...WORLD, isGlue: true }, filters, [{ ...RECORD, key }])).toEqual([[7]]);
});

it('leaves every expression the work that the index counts on', () => {
  expect(FILTER_WORK_MAX / CEL_LIMITS.nodes_max).toBeGreaterThanOrEqual(4 * QUICK_WORK_MAX);
});

describe("another tenant's record", () => {
  const verdictOf = (filter: string, record: Partial<TopicRecord> = {}): string =>
    agreedIn(WORLD, [loweredIn('cel', filter)], [{ ...RECORD, ...record }]).verdicts[0]![0]!;

  it.each(['tag', 'headers.org', 'record.key'])('is no mismatch for a tenant in %s', (field) => {
    expect(verdictOf(`${field} == "t7" && headers.op > 5 && tag > 5`)).toBe('rejected type_mismatch');
    expect(verdictOf(`${field} == "t1" && headers.op > 5 && tag > 5`)).toBe('rejected');
  });

  it('is a fault only in a condition that runs before a tenant in the payload', () => {
    const record = { key: `00${hexId(99)} 0e` };
    expect(verdictOf('headers.org == "t1" && record.key.id > 5', record)).toBe('rejected');
    expect(verdictOf('record.key == "t1" && record.key.id > 5', record)).toBe('rejected');
    expect(verdictOf('tag == "t1" && record.key.id > 5', record)).toBe('fault unknown_schema');
    expect(verdictOf('tag == "t1" && (tag != "t1" || record.key.id > 5)', record)).toBe('rejected');
  });
});

it('compiles only the filters that it evaluates', () => {
  let compiled = 0;
  const compile = (pattern: string) => {
    compiled += 1;
    return cachedRegexEngine.compile(pattern, false);
  };
  const inputs = programInputs({ compile, compileBriefly: compile }, DEFAULT_LIMITS);
  const program = compileProgram(tenants('tag', text, 'note.matches("^a")'), inputs);
  beginRecord(program, Buffer.from('{"tag":"t7"}'), new Uint8Array(0));
  program.evaluate(7);
  program.evaluate(7);
  expect(compiled).toBe(1);
});
