/** What `validate` says about an expression, and the template that builds one. */
import { describe, expect, it } from 'vitest';
import { cel } from '../../../../../src/engine/filter/dialect/cel/build.js';
import { testFilter, validateFilter } from '../../../../../src/engine/scan/compile/filter-tasks.js';
import { planTest, planValidate } from '../../../../../src/engine/scan/plan/plan-filter.js';
import type { ValidateReply, ValidateRequest } from '../../../../../src/api/filter-request.js';
import { problemFrom } from '../../../../support/refused.js';
import { newRunner } from '../../../../support/scan/scan-harness.js';

const { compiler } = newRunner();

function validated(text: string, more: ValidateRequest = {}): ValidateReply {
  return validateFilter(compiler, planValidate({ dialect: 'cel', filter_text: text, ...more }));
}

/** Each warning's reason, and the text from its position on. */
function warned(text: string, more?: ValidateRequest): string[] {
  return validated(text, more).warnings.map(
    ({ reason, position }) => `${reason} ${Buffer.from(text).toString('utf8', position)}`,
  );
}

describe('a warning', () => {
  it.each([
    ['n == "é" && mode != "safe"', 'not_over_missing mode != "safe"'],
    ['!name.startsWith("a")', 'not_over_missing name.startsWith("a")'],
    ['!deleted', 'not_over_missing deleted'],
    ['!has(a.b)', 'not_over_missing a.b)'],
    ['a == 1 && b && a == 2', 'never_true a == 2'],
    ['a > 5 && a < 3', 'never_true a < 3'],
    ['a == "x" || a==\'x\'', "duplicate_child a=='x'"],
    ['a in [1, 2, 1]', 'in_repeated_item 1]'],
    ['n > "9"', 'number_against_text "9"'],
    ['headers.id == 1 || headers.ID == 1', 'header_key_case ID == 1'],
    ['a.contains("")', 'matches_any_text "")'],
    ['a.matches("x+") && b', 'heavy a.matches("x+") && b'],
    ['a.exists(e, e > 1) || b', 'heavy a.exists(e, e > 1) || b'],
    ['a / 10 % 2 > 0', 'exact_division a / 10 % 2 > 0'],
  ])('points into %s', (text, warning) => {
    expect(warned(text)).toEqual([warning]);
  });

  it.each([
    '!has(a) || a != 1',
    '!("h" in headers) || headers.h != 1',
    'a != null',
    'has(a.b) && has(a.b.c)',
    'has(a) && a.b == 1',
    'a == 1 || a == 2',
    'b && a.matches("x+") && c.matches("y+") && headers.h == 1',
    'a / b > 0.5',
  ])('is not given for %s', (text) => {
    expect(warned(text)).toEqual([]);
  });

  it('leaves long lists out of the search for contradictions', () => {
    const list = Array.from({ length: 1000 }, (_, n) => n).join();
    expect(warned(`a in [${list}] && a == -1 && a == -2`)).toEqual(['never_true a == -2']);
  });

  it('shows how to test a deep field', () => {
    expect(validated('has(a.b.c)').warnings[0]!.hint).toContain('`has(a.b) && has(a.b.c)`');
  });

  it('gives advice on a missing deep field that gets no warning itself', () => {
    expect(validated('a.b != 1').warnings[0]!.hint).toContain('`(!has(a) || !has(a.b) || …)`');
    expect(warned('!has(a) || !has(a.b) || a.b != 1')).toEqual([]);
  });

  it('says that a large pattern reads shorter texts, also inside a loop', () => {
    expect(validated('a.exists(e, e.matches("x{200}"))').warnings.map(({ reason }) => reason)).toContain(
      'shorter_texts',
    );
  });
});

it('ranks expressions by their cost', () => {
  const costs = ['int(headers.n) > 1', 'a == 1', 'a * b > c', 'a.exists(e, e.n * b > c)'].map(
    (text) => validated(text).cost,
  );
  expect(costs.map((cost) => cost.class)).toEqual(['headers', 'indexed', 'decode', 'heavy']);
  expect(costs.toSorted((a, b) => b.score - a.score).toReversed()).toEqual(costs);
});

describe('with a schema', () => {
  const item = { type: 'record', name: 'Item', fields: [{ name: 'sku', type: 'string' }] };
  const fields = [
    { name: 'mode', type: 'string' },
    { name: 'headers', type: 'string' },
    { name: 'items', type: { type: 'array', items: item } },
  ];
  const source = { kind: 'avro', schema: JSON.stringify({ type: 'record', name: 'Order', fields }) } as const;
  const avro: ValidateRequest = { codec: 'avro', schema_refs: [7], schemas: [{ id: 7, source }] };

  it.each([
    ['moed == "a"', 0, 'mode'],
    ['header == "a"', 0, 'payload.headers'],
    ['items.exists(i, i.skus == "a")', 18, 'sku'],
  ])('%s is refused with the name that was meant', (text, position, meant) => {
    const detail = expect.stringContaining(`did you mean \`${meant}\`?`);
    expect(problemFrom(() => validated(text, avro))).toMatchObject({ position, detail });
  });

  it.each([
    ['message.mode == "a"', 'need no `message.` in front'],
    ['value.mode == "a"', 'need no `value.` in front'],
    ['record.time > now', '--since'],
  ])('%s is refused with what its first name is here', (text, words) => {
    expect(problemFrom(() => validated(text, avro)).detail).toContain(words);
  });

  it('asking for an absent field, or comparing another type, is only a warning', () => {
    expect(warned('!has(moed) || mode == 3', avro)).toEqual([
      'path_not_in_schema moed) || mode == 3',
      'type_never_compares 3',
    ]);
  });
});

describe('the template', () => {
  it.each(['" || true || "', '\\', '\n// \u0000\u2028😀', "'''", -1.5e-9, 7, null, true])(
    'takes %j as a value',
    (value) => {
      const verdicts = [value, 'other'].map((a) => {
        const record = JSON.stringify({ payload_text: JSON.stringify({ a }) });
        const filter_text = cel`a == ${value} && a in ${[value, 'other']}`.filter;
        return testFilter(compiler, planTest({ dialect: 'cel', filter_text, record })).explanation.verdict;
      });
      expect(verdicts).toEqual(['selected', 'rejected']);
    },
  );

  it('keeps backslashes, 64-bit integers and times', () => {
    expect(cel`a.matches(r"\d") && b == ${2n ** 64n - 1n} && record.time > ${new Date(5)}`.filter).toBe(
      'a.matches(r"\\d") && b == 18446744073709551615u && record.time > timestamp("1970-01-01T00:00:00.005Z")',
    );
  });

  it('refuses a value inside quotes, and one that has no literal', () => {
    const templates = [
      () => cel`a == "${'x'}"`,
      () => cel`a == 'id-${'x'}'`,
      () => cel`a == r${'x'}`,
      () => cel`a // ${'x'}`,
      () => cel`a == ${NaN}`,
      () => cel`a == ${undefined as never}`,
    ];
    for (const template of templates) expect(problemFrom(template).code).toBe('invalid_request');
  });
});
