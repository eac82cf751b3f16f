/** The warnings about tests that often select other records than were meant, and what their advice selects. */
import { describe, expect, it } from 'vitest';
import { compileSchema, describeSchemaPath } from '../../../../../src/engine/codec/codecs.js';
import { compileCel } from '../../../../../src/engine/filter/dialect/cel/compile.js';
import type { KnownSchema } from '../../../../../src/engine/filter/dialect/known-schemas.js';
import { testFilter, validateFilter } from '../../../../../src/engine/scan/compile/filter-tasks.js';
import { planTest, planValidate } from '../../../../../src/engine/scan/plan/plan-filter.js';
import type { ValidateRequest } from '../../../../../src/api/filter-request.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';
import { newRunner } from '../../../../support/scan/scan-harness.js';

const { compiler } = newRunner();

function warningsOf(filter_text: string, more: ValidateRequest = {}) {
  const { warnings } = validateFilter(compiler, planValidate({ dialect: 'cel', filter_text, ...more }));
  return warnings.filter(({ reason }) => reason !== 'heavy');
}

/** A request can't carry `.proto` text, so the schema is given as the topic's latest. */
function warningsWithProto(filter: string, text: string, messageType: string) {
  const compiled = compileSchema({ kind: 'proto_text', text, messageType });
  const schema: KnownSchema = {
    family: 'protobuf',
    describe: (path, isTyped) => describeSchemaPath(compiled, path, isTyped),
  };
  const schemas = { find: () => undefined, mayLack: true, latest: { id: 7, schema } };
  return compileCel(filter, { strict: false, regex: cachedRegexEngine, seeksMistakes: true, schemas }).warnings;
}

function matchesOf(filter_text: string, records: readonly object[], more: ValidateRequest): number[] {
  return records.flatMap((one, index) => {
    const payload = Buffer.from(one instanceof Uint8Array ? one : JSON.stringify(one)).toString('base64');
    const request = { ...more, dialect: 'cel', filter_text, record: JSON.stringify({ payload }) } as const;
    return testFilter(compiler, planTest(request)).explanation.verdict === 'selected' ? index : [];
  });
}

/** `marked` has the part to replace between « and ». The filter must be wrong before that, and right afterwards. */
function expectAdvice(reason: string, marked: string, records: object[], intended: number[], more = {}): void {
  const [before, part, after] = marked.split(/[«»]/) as [string, string, string];
  const warnings = warningsOf(before + part + after, more);
  expect(warnings.map((one) => one.reason)).toEqual([reason]);
  expect(matchesOf(before + part + after, records, more)).not.toEqual(intended);
  const followed = before + /write `([^`]+)`/i.exec(warnings[0]!.hint)![1] + after;
  expect(matchesOf(followed, records, more), followed).toEqual(intended);
  expect(warningsOf(followed, more), followed).toEqual([]);
}

const withSchema = (codec: string, source: object) =>
  ({ codec, schema_refs: [7], schemas: [{ id: 7, source: { kind: codec, ...source } }] }) as ValidateRequest;

describe('a test for a missing field', () => {
  const long = 'n'.repeat(70);
  const records = [
    { id: 0, list: [{}] },
    { id: 1, a: null, user: {}, list: [{ a: 1 }], [long]: 1 },
    { id: 2, a: 'x', user: { name: null }, list: [] },
    { id: 3, a: 'y', user: { name: 'Ada' }, list: [{ a: null }] },
  ];

  it.each([
    ['«a == null»', [0, 1]],
    ['id < 1 && «null == a»', [0]],
    ['«a in ["x", null]»', [0, 1, 2]],
    ['«user.name == null»', [0, 1, 2]],
    ['list.exists(e, «e.a == null»)', [0, 3]],
    ['list.exists(a, «payload.a == null»)', [0, 1]],
    [`«${long} == null»`, [0, 2, 3]],
  ])('is added to %s', (marked, intended) => expectAdvice('null_not_missing', marked, records, intended));

  it.each([
    ['«!has(user.name)»', [0, 1]],
    ['id != null && «!has(user.name.first)» && id < 3', [0, 1, 2]],
  ])('is added to the nested %s', (marked, intended) => expectAdvice('not_over_missing', marked, records, intended));

  it.each([
    'a != null',
    '!(a == null)',
    'has(a) && a == null',
    '"a" in payload && a == null',
    'payload == null || record.key == null',
    'before == null || payload.payload.after == null || after.deleted_at == null',
  ])('is not asked of %s', (text) => expect(warningsOf(text)).toEqual([]));

  const record = (name: string, types: object) => ({
    type: 'record',
    name,
    fields: Object.entries(types).map(([field, type]) => ({ name: field, type })),
  });
  const note = ['null', 'string'];
  const schema = record('Order', {
    note,
    buyer: record('Buyer', { note }),
    gift: ['null', record('Gift', { note })],
    items: ['null', { type: 'array', items: 'Gift' }],
    tags: { type: 'map', values: note },
  });
  const avro = withSchema('avro', { schema: JSON.stringify(schema) });
  const proto = `syntax = "proto3"; import "google/protobuf/wrappers.proto"; import "google/protobuf/struct.proto";
    message Order { google.protobuf.StringValue note = 1; Order gift = 2; google.protobuf.Value any = 3; }`;

  it.each([
    ['note == null || buyer.note == null || items.exists(i, i.note == null)', 0],
    ['gift.note == null || tags.color == null', 2],
  ])('is asked of %s %d times, as its Avro schema says', (text, count) => {
    expect(warningsOf(text, avro).map(({ reason }) => reason)).toEqual(Array(count).fill('null_not_missing'));
  });

  it.each([
    ['note == null || any == null', 0],
    ['gift == null || gift.note == null', 2],
  ])('is asked of %s %d times, as its Protobuf schema says', (text, count) => {
    const reasons = warningsWithProto(text, proto, 'Order').map(({ reason }) => reason);
    expect(reasons).toEqual(Array(count).fill('null_not_missing'));
  });
});

describe('times that are compared as text', () => {
  const records = [
    '2026-03-02T07:00:00Z',
    '2026-03-02T20:00:00.250Z',
    '2026-03-02T16:30:00-05:00',
    '2026-03-02 21:00:00',
    '2026-03-02T20:30:00+02:00',
  ].map((at) => ({ at, times: [at] }));

  it.each([
    ['«at >= "2026-03-02 20:00"»', [1, 2, 3]],
    ['«at >= "2026-03-02T20:00:00Z"»', [1, 2, 3]],
    ['«"2026-03-02T20:00Z" > at»', [0, 4]],
    ['«at <= "2026-03-02 21:00:00,250+01:00"»', [0, 1, 4]],
    ['times.exists(t, «t > "2026-03-02T20:00:00"»)', [1, 2, 3]],
  ])('are compared as times after the advice for %s', (marked, intended) =>
    expectAdvice('time_as_text', marked, records, intended),
  );

  it.each(['day >= "2026-03-02"', 'at == "2026-03-02T20:00:00Z"', 'at.startsWith("2026-03-02T20:00")', 'name > "M"'])(
    'are not seen in %s',
    (text) => expect(warningsOf(text)).toEqual([]),
  );
});

describe('an escape that writes a control character', () => {
  const texts = ['an error here', 'errors', 'C:\\temp\\new.txt', 'CORP\\bob', 'CORP\\tom', 'logs\\run.log'];
  const records = texts.map((text) => ({ text }));

  it.each([
    [String.raw`text.matches(«"\berror\b"»)`, [0]],
    [String.raw`text.matches(«'\\w+r\b'»)`, [0]],
    [String.raw`text.matches(«"^C:\temp"»)`, [2]],
    [String.raw`text.matches(«"CORP\bob"»)`, [3]],
    [String.raw`text.startsWith(«"C:\temp"»)`, [2]],
    [String.raw`text == «"C:\\temp\new.txt"»`, [2]],
    [String.raw`has(text) && text != «"CORP\bob"»`, [0, 1, 2, 4, 5]],
    [String.raw`text in ["errors", «"""CORP\tom"""»]`, [1, 4]],
    [String.raw`text.endsWith(«"logs\run.log"»)`, [5]],
  ])('keeps its backslash after the advice for %s', (marked, intended) =>
    expectAdvice('control_character', marked, records, intended),
  );

  it.each([
    String.raw`text.contains("\n") || text.contains("\r\n") || text.contains("\f")`,
    String.raw`text.contains("ERROR\tdisk") || text.contains("\n\tat com.acme") || text == "one\ntwo"`,
    String.raw`text.matches("a\tb[\f\v]") || text.matches(r"\berror\b") || text.matches("\\berrors\\b")`,
    String.raw`text == "a\x08" || text == "C:\\temp" || text == r"C:\temp\new"`,
  ])('is taken as meant in %s', (text) => expect(warningsOf(text)).toEqual([]));
});
