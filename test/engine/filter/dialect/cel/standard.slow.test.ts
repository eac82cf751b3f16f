/** Lists, maps, types, headers, zones and the extensions on records, in every evaluator. Conformance has the literals. */
import { describe, expect, it } from 'vitest';
import { compileCel } from '../../../../../src/engine/filter/dialect/cel/compile.js';
import { clausesOf } from '../../../../../src/engine/filter/compiled/prefilter/clauses.js';
import { agreedVerdict } from '../../../../support/filter/function-examples.js';
import { loweredIn } from '../../../../support/filter/languages.js';
import { givenRecord } from '../../../../support/filter/oracle.js';
import { cachedRegexEngine as regex } from '../../../../support/filter/regex-engine.js';
import { agreedVerdicts } from '../../../../support/filter/schema-verdicts.js';
import { field, join, TYPED_PROTOBUF } from '../../../../support/random/random-typed.js';
import { answerOf, compiled } from './judge.js';

const RECORD = {
  payload: JSON.stringify({
    a: [1, 2],
    b: [3],
    o: { z: 1, y: [2] },
    items: [{ qty: 3 }, {}],
    type: 'list',
    list: 'list',
    ref: 'é/😀/c',
    name: 'ce_type',
    pattern: '^.\\W',
    broken: '(',
    zone: 'Asia/Kathmandu',
    spring: '2026-03-29T01:00:00Z',
  }),
  key: 'k',
  headers: { ce_type: 'paid', region: 'north' },
};

describe('on a record', () => {
  it.each([
    'a == [1, 2.0] && a != [2, 1] && a != [] && o == {"y": [2], "z": 1}',
    'dyn({}) != dyn([]) && o != [] && a != {}',
    'a + b + [] == [1, 2, 3] && a + b == [1, 2, 3] && (a + b)[2] == 3 && 3 in a + b',
    'o.map(k, k) == ["z", "y"] && a.map(x, x > 1, x * 2) == [4]',
    'size(items.filter(i, has(i.qty) && i.qty > 2)) == 1',
    '["x", ref].exists(t, t.startsWith("é")) && {1: "a", true: "b"}[a[0]] == "a"',
    'string([a, {1: b"a"}, duration("1s")]) == \'[[1,2],{"1":[97]},"1s"]\'',
    'type == list && type(a) == list && type(type) == string && type(o.z) in [int, double]',
    'headers == {"region": "north", "ce_type": "paid"} && headers[name] == "paid" && name in headers',
    'headers.filter(k, k.startsWith("ce_")) == [name]',
    'ref.split("/")[1] == "😀" && ref.indexOf("c") == 4 && ref.substring(2, 3) == ref.charAt(2)',
    'base64.decode("aw") == record.key && base64.encode(record.key) == "aw=="',
    'ref.matches(pattern) && !name.matches(pattern)',
    'timestamp(spring).getHours("Europe/Berlin") == 3 && timestamp(spring).getMinutes(zone) == 45',
    '(timestamp(spring) - duration("1ns")).getHours("Europe/Berlin") == 1',
    'duration("123.321456789s").getMilliseconds() == 123321',
    'duration(string(a[0]) + "\\u03bcs") == duration("1us") && timestamp(spring).getHours("") == 1',
    'bool("T") && !bool("F")',
    '7 / 2 == 3.5',
  ])('`%s` holds', (text) => {
    expect(agreedVerdict(text, RECORD)).toBe('selected');
  });

  it.each([
    ['a + b > 5', 'type_mismatch'],
    ['size(a + b) == 3', 'type_mismatch'],
    ['{name: 1, "ce_type": 2} != {}', 'type_mismatch'],
    ['ref.substring(6) == ""', 'type_mismatch'],
    ['base64.decode(ref) != b""', 'type_mismatch'],
    ['string(base64.decode("/w")) != ""', 'type_mismatch'],
    ['ref.matches(broken)', 'type_mismatch'],
    ['timestamp(spring).getHours(name) >= 0', 'type_mismatch'],
    ['size(items.filter(i, i.qty > 2)) >= 0', 'rejected'],
    ['missing.?z.or(o.?z).hasValue()', 'rejected'],
    ['[missing] != []', 'rejected'],
  ])('neither `%s` nor its negation holds', (text, verdict) => {
    expect([text, `!(${text})`].map((one) => agreedVerdict(one, RECORD))).toEqual([verdict, verdict]);
  });
});

it('the fields of a message are listed as they are declared, not as they are written', () => {
  const payload = join(field(17, 'a'), field(4, 1n), field(1)).toString('hex');
  const filter = loweredIn('cel', 'payload.map(k, k).join().startsWith("amountstatus")', {
    codec: 'protobuf',
    schemaRefs: [0],
  });
  expect(agreedVerdicts([filter], new Map([[0, TYPED_PROTOBUF]]), [[payload, 0]])).toEqual(['selected']);
});

it("a record's time beyond the year 9999 has no parts", () => {
  const record = { ...givenRecord([], Buffer.from('{}')), timeNanos: 10n ** 22n };
  expect(answerOf('record.time.getHours() >= 0', record)).toBe('mismatch');
});

it.each([
  ['a + b > 5 && mode == "safe"', 1],
  ['ref.split("/")[1] == "tags"', 0],
  ['["tags", a].exists(x, x == "tags")', 0],
])('the prefilter has for `%s` %i clauses', (text, count) => {
  expect(clausesOf(loweredIn('cel', text))).toHaveLength(count);
});

it.each([
  ['type( a )==google.protobuf.Timestamp', 'type(a) == google.protobuf.Timestamp'],
  ["{'a':[1,],2:{},}==b", '{"a": [1], 2: {}} == b'],
  ['a.map(x, x > 1, x) == b', 'a.filter(x, x > 1).map(x, x) == b'],
])('the canonical text of `%s` is `%s`', (text, canonical) => {
  expect([compiled(text).canonical, compiled(canonical).canonical]).toEqual([canonical, canonical]);
});

it('the size of a sum of two fields gets advice that counts lists', () => {
  const [warning] = compileCel('size(a + b) == 3', { strict: true, regex, seeksMistakes: true }).warnings;
  const advised = /`(\(size.*)`/.exec(warning!.hint)![1];
  expect(agreedVerdict(`${advised} == 3`, RECORD)).toBe('selected');
});
