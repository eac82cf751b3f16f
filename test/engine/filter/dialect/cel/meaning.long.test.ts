/** What expressions mean where the library can't judge: our additions, exact numbers and times, patterns and work. */
import { celEnv, parse, plan } from '@bufbuild/cel';
import { describe, expect, it } from 'vitest';
import { decodeJson } from '../../../../../src/engine/codec/json/decode.js';
import { Refusal } from '../../../../../src/core/error-codes.js';
import { compileProgram } from '../../../../../src/engine/filter/compiled/program.js';
import { Evaluator } from '../../../../../src/engine/filter/reference/evaluate.js';
import { encodeHeaders, type HeaderValueInput } from '../../../../../src/engine/segment/header-encode.js';
import { fuzzSample, fuzzScale, fuzzSeed } from '../../../../support/fuzz-mode.js';
import { givenRecord, storedRecord } from '../../../../support/filter/oracle.js';
import { beginRecord, DEFAULT_LIMITS, shown } from '../../../../support/filter/program.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';
import { Seeded } from '../../../../support/random/seeded.js';
import { ADAPTER_ENGINE } from '../../../../support/codec/walker-engine.js';
import { answerOf, compiled } from './judge.js';

describe('an expression', () => {
  it.each([
    ['has(a) && has(b.c) && !has(d)', '{"a":null,"b":{"c":null}}', true],
    ['!has(a.b.c)', '{"a":{}}', 'absent'],
    ['has(a.b) && has(a.b.c)', '{"a":{"b":null}}', false],
    ['a.exists(i, has(i.b))', '{"a":[null,1,[]]}', false],
    ['a == null', '{}', 'absent'],
    ['a + 1 > 0', '{"a":null}', 'absent'],
    ['a + 1 > 0', '{"a":"1"}', 'mismatch'],
    ['a / b == 2.5 && 5 / 2 == 2.5 && 6 / 2 % 2 == 1', '{"a":5,"b":2}', true],
    ['a % 2 == 1', '{"a":5.0}', 'mismatch'],
    ['a > b && a - 1 == b', '{"a":9007199254740993,"b":9007199254740992.0}', true],
    ['a + 1 == 9223372036854775808', '{"a":9223372036854775807}', true],
    ['int(a) + 1 > 0', '{"a":9223372036854775807}', 'mismatch'],
    ['a < b', '{"a":"\\uffff","b":"😀"}', true],
    ['int(a) == 0 || double(a) == 0 || double(b) == 16', '{"a":"","b":"0x10"}', 'mismatch'],
    ['payload.headers == payload["@t"] && true_count == 1', '{"headers":1,"@t":1,"true_count":1}', true],
    ['a.exists(i, i == payload.i) && a.all(i, b.exists(i, i == 3))', '{"a":[1,2],"b":[3],"i":2}', true],
    ['json(a).b[0] == 9007199254740993', '{"a":"{\\"b\\":[9007199254740993]}"}', true],
    ['json(a).b != 1', '{"a":"{"}', 'mismatch'],
    ['json(a) == 1 || has(a)', `{"a":"${'['.repeat(65)}${']'.repeat(65)}"}`, 'too_deep'],
    [`a${'.a'.repeat(19)} == 1`, `${'{"a":'.repeat(20)}1${'}'.repeat(20)}`, true],
    [
      'timestamp(a) - timestamp(b) == duration("1ns")',
      '{"a":"2026-01-31 08:00:00.000000001+0000","b":"2026-01-31T09:30:00+01:30"}',
      true,
    ],
    ['string(timestamp(a)) == "1970-01-02T00:00:00Z"', '{"a":86400}', true],
    ['int(timestamp(a)) == -1', '{"a":"1969-12-31T23:59:59.5Z"}', true],
    [
      'a.exists(t, timestamp(t) > timestamp(0))',
      '{"a":["2026-02-29T00:00:00Z","2026-01-31T08:00:00","2026-01-31T08:00:00.0000000001Z"]}',
      'mismatch',
    ],
  ])('%s on %s is %s', (text, payload, wanted) => {
    expect(answerOf(text, payload)).toBe(wanted);
  });

  it("reads the record's own data without its payload", () => {
    const bare = givenRecord([], Buffer.from('not JSON'));
    const record = { ...bare, key: Buffer.from('k'), offset: 7n, timeNanos: 1_000_000_000n };
    expect(answerOf('record.key == "k" && record.offset == 7 && record.time == timestamp(1)', record)).toBe(true);
    expect(answerOf('record.key == null && !has(record.key) && !has(record.time)', bare)).toBe(true);
  });

  it('selects a NaN header wherever CEL does', () => {
    const record = givenRecord([{ key: 'a', value: { kind: 'float', value: NaN } }], Buffer.from('{}'));
    expect(answerOf('headers.a != 1 && !(headers.a < 1) && !(headers.a in [1, 2])', record)).toBe(true);
  });

  it.each(
    fuzzSample(
      [
        ['a.exists(x, a.exists(y, x < y))', fuzzScale(600), 2000],
        ['a.exists(x, text.endsWith("b"))', 100, 1000],
        ['a.exists(x, nested != nested)', 100, 3000],
        ['a.exists(x, longKey != longKey)', 100, 1000],
      ] as const,
      3,
    ),
  )('is a fault that nothing absorbs if it needs too much work: %s', (text, fits, tooMany) => {
    const payload = (length: number): string => {
      const a = Array.from({ length }, () => 0);
      return JSON.stringify({ a, nested: [a], longKey: { ['k'.repeat(50_000)]: 0 }, text: 'a'.repeat(50_000) });
    };
    expect(answerOf(text, payload(fits))).toBe(false);
    const filter = compiled(`dyn(${text} && false)`);
    expect(answerOf(filter, payload(tooMany))).toBe('too_large');
    const program = compileProgram([filter.lowered], ADAPTER_ENGINE.programInputs(DEFAULT_LIMITS));
    beginRecord(program, Buffer.from(payload(tooMany)), new Uint8Array(0));
    expect(shown(program.evaluate(0))).toEqual({ verdict: 'fault', reason: 'too_large' });
  });
});

describe('a test against literals', () => {
  const LITERALS = [
    'null',
    'true',
    '""',
    '"a"',
    '1',
    '1.0',
    '0.5',
    '9007199254740992',
    '9007199254740993',
    '9007199254740992.0',
    '18446744073709551615',
    '-9223372036854775807',
    '1e30',
  ];
  const HEADERS: HeaderValueInput[] = [
    { kind: 'bool', value: true },
    { kind: 'string', value: 'a' },
    { kind: 'raw', value: Uint8Array.of(0xff) },
    { kind: 'u8', value: 1 },
    { kind: 'i64', value: 2n ** 53n + 1n },
    { kind: 'f64', value: 2 ** 53 },
  ];

  it('uses the leaves that the index and columns know', () => {
    const { root } = compiled(
      'a == "x" && 20.5 > b.c && d in [9007199254740993] && headers.e >= 2 && f && has(g) && h.matches("a")',
    ).lowered;
    expect(root).toMatchObject({
      children: ['compare', 'compare', 'compare', 'compare', 'compare', 'presence', 'text'].map((node) => ({ node })),
    });
  });

  it.each(['a', 'headers.a'])(
    'on %s means the same in the program as the general leaf does in the reference',
    (name) => {
      const tests = LITERALS.flatMap((one, index) => [
        ...(one === 'null' ? ['==', '!='] : ['==', '!=', '<', '>=']).map((op) => `${one} ${op} ${name}`),
        ...LITERALS.slice(index).map((other) => `${name} in [${one}, ${other}]`),
      ]);
      const texts = [...tests, name, `has(${name})`, `${name}.contains("")`].flatMap((text) => [text, `!(${text})`]);
      const program = compileProgram(
        texts.map((text) => compiled(text).lowered),
        ADAPTER_ENGINE.programInputs(DEFAULT_LIMITS),
      );
      const general = texts.map(
        (text) => new Evaluator(compiled(`dyn(${text})`).lowered, decodeJson, cachedRegexEngine),
      );
      for (const [index, json] of [...[...LITERALS, '[1]', '{}'].map((one) => `{"a":${one}}`), '{}'].entries()) {
        const block = encodeHeaders(HEADERS.slice(index, index + 1).map((value) => ({ key: 'a', value })));
        const record = storedRecord(block, Buffer.from(json));
        beginRecord(program, record.payload!, block);
        const differing = texts.filter(
          (_, at) => program.evaluate(at) !== general[at]!.evaluate(record, DEFAULT_LIMITS),
        );
        expect(differing, json).toEqual([]);
      }
    },
  );
});

describe('`matches`', () => {
  it("takes the same patterns as the library's RE2, and finds the same texts", () => {
    const random = new Seeded(fuzzSeed(20));
    // No piece ends in `{`: the library refuses `{*`, which RE2 itself takes.
    const pieces =
      String.raw`a B é . ^ $ | * +? {2} {,2} {a } ] ( ) (a|b) (?i) (?s:.) (?m) (?P<n>a) (?=a) \d \D \w \W \s \b \B \< \z \1 \141 \x{e9} \Q.*\E \pL \p{^Lu} [a&&b] [[a] []a] [^\d] [\w-.] [+--] [b-a] [[:upper:]]`.split(
        ' ',
      );
    const texts = [
      '',
      'a',
      'aa',
      'Ab',
      'é',
      'É a',
      '٣',
      '1',
      '\v',
      '\u00a0',
      'a\nB',
      '&',
      '[',
      ',',
      '<a',
      '.*',
      'a{,2}',
    ];
    const randomPattern = () =>
      [...new Set(Array.from({ length: 1 + random.below(3) }, () => random.pick(pieces)))].join('');
    const repeatsAcrossFlags = ['^a(?i)*$', '^A(?i)(?s)?B', '(?i)*', 'a|(?m)+'];
    for (const pattern of [...repeatsAcrossFlags, ...Array.from({ length: fuzzScale(1000, 5000) }, randomPattern)]) {
      const text = `a.matches(r"${pattern}")`;
      const theirs = plan(celEnv(), parse(text));
      if (typeof theirs({ a: '' }) !== 'boolean') {
        expect(() => compiled(text), text).toThrow(Refusal);
        continue;
      }
      const filter = compiled(text);
      expect(
        texts.filter((a) => answerOf(filter, JSON.stringify({ a })) !== theirs({ a })),
        text,
      ).toEqual([]);
    }
  });
});
