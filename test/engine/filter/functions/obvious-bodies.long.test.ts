/**
 * A declaration is all that a function needs. This file declares some that the product doesn't have, and takes away all
 * fast bodies.
 */
import { describe, expect, it, vi } from 'vitest';
import { consoleFunctions, functionTable } from '../../../../src/build/function-reference.js';
import { Refusal } from '../../../../src/core/error-codes.js';
import { filterCost } from '../../../../src/engine/filter/advice/cost.js';
import { compileFilter } from '../../../../src/engine/filter/dialect/dialects.js';
import { isLinear } from '../../../../src/engine/filter/compiled/expression/term-faults.js';
import type { CelFunction } from '../../../../src/engine/filter/functions/declaration.js';
import { FUNCTIONS } from '../../../../src/engine/filter/functions/table.js';
import type { ExpressionLeaf } from '../../../../src/engine/filter/term.js';
import { compareExpressions } from '../../../support/filter/expression-differential.js';
import { agreedVerdict, exampleVerdicts } from '../../../support/filter/function-examples.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { cachedRegexEngine } from '../../../support/filter/regex-engine.js';
import { agreedVerdicts } from '../../../support/filter/schema-verdicts.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import {
  randomTypedAvro,
  randomTypedProtobuf,
  TYPED_AVRO,
  TYPED_FIELDS,
  TYPED_PROTOBUF,
} from '../../../support/random/random-typed.js';
import { Seeded } from '../../../support/random/seeded.js';

vi.mock('../../../../src/engine/filter/compiled/expression/fast-bodies.js', () => ({ FAST_BODIES: new Map() }));

vi.mock('../../../../src/engine/filter/functions/lists.js', async (original) => {
  const { overload } = await import('../../../../src/engine/filter/functions/declaration.js');
  const { INTEGER, LIST, oneOf, TEXT } = await import('../../../../src/engine/filter/functions/parameters.js');
  const usual = { form: 'method', description: 'a trial', cost: { work: 64, score: 700 } } as const;
  const trials: CelFunction[] = [
    {
      ...usual,
      name: 'cut',
      example: { call: 'a.cut(1, 3)', payload: '{"a":"abcd"}', gives: '"bc"' },
      overloads: [
        overload([TEXT, INTEGER], 'a string', (text, from) => text.slice(Number(from))),
        overload([TEXT, INTEGER, INTEGER], 'a string', (text, from, to) => text.slice(Number(from), Number(to))),
      ],
    },
    {
      ...usual,
      name: 'pieces',
      example: { call: 'a.pieces(",")[1]', payload: '{"a":"x,é"}', gives: '"é"' },
      cost: { work: 64, score: 60, growth: 4 },
      overloads: [overload([TEXT, TEXT], 'a list or an object', (text, mark) => text.split(mark))],
    },
    {
      ...usual,
      name: 'glued',
      example: { call: 'a.glued("-")', payload: '{"a":["x","y"]}', gives: '"x-y"' },
      overloads: [overload([LIST, TEXT], 'a string', (list, mark) => list.map((one) => TEXT.read(one)).join(mark))],
    },
    {
      ...usual,
      name: 'times',
      example: { call: 'a.times(2)', payload: '{"a":"ab"}', gives: '"abab"' },
      overloads: [
        overload(
          [TEXT, INTEGER],
          'a string',
          (text, count) => text.repeat(Number(count)),
          (text, count) => text.length * Number(count),
        ),
      ],
    },
    {
      ...usual,
      name: 'text.cased',
      form: 'function',
      example: { call: 'text.cased(a, "up")', payload: '{"a":"x"}', gives: '"X"' },
      overloads: [
        overload([TEXT, oneOf('up', 'same')], 'a string', (text, how) => (how === 'up' ? text.toUpperCase() : text)),
      ],
    },
    {
      ...usual,
      name: 'mixed',
      form: 'function',
      example: { call: 'mixed()', payload: '{"a":{"k":[null,true,-9007199254740993,0.5,"é",{}]}}', gives: 'a' },
      overloads: [
        overload(
          [],
          'a list or an object',
          () => new Map([['k', [null, true, -9007199254740993n, 0.5, 'é', new Map()]]]),
        ),
      ],
    },
  ];
  const { LIST_FUNCTIONS } = await original<{ LIST_FUNCTIONS: CelFunction[] }>();
  return { LIST_FUNCTIONS: [...LIST_FUNCTIONS, ...trials] };
});

const compiled = (text: string) => compileFilter('cel', text, { strict: false, regex: cachedRegexEngine });

function refusalOf(text: string): [position: unknown, sentence: string] | undefined {
  try {
    return void compiled(text);
  } catch (thrown) {
    if (thrown instanceof Refusal) return [thrown.problem.position, thrown.problem.detail.split('\n')[0]!];
    throw thrown;
  }
}

describe('without a fast body', () => {
  it.each([...FUNCTIONS.values()])('the example of $name holds in every evaluator', ({ example }) => {
    expect(exampleVerdicts(example)).toEqual({ equal: 'selected', unequal: 'rejected' });
  });

  it('the engine agrees with the oracle on random expressions', () => {
    expect(compareExpressions(fuzzSeed(5), fuzzScale(10_000, 200_000))['selected']).toBeGreaterThan(0.02);
  });

  it.each([
    ['avro', TYPED_AVRO, randomTypedAvro],
    ['protobuf', TYPED_PROTOBUF, randomTypedProtobuf],
  ] as const)('a body gets the typed values of %s as the oracle has them', (codec, source, randomPayload) => {
    const random = new Seeded(fuzzSeed(6));
    const payloads = Array.from({ length: 4 }, () => [randomPayload(random).toString('hex'), 0] as [string, number]);
    const calls = ['string(@)', 'size(@)', 'int(@)', 'timestamp(@)', 'duration(@)', 'dyn(@).glued("")'];
    // A difference of times is refused by the checker for some of these calls, before any body runs.
    for (const field of ['payload', ...TYPED_FIELDS[codec].filter((one) => !one.startsWith('('))]) {
      const texts = calls.map((call) => `string(${call.replace('@', field)}) < "5"`);
      const ordered = `string(${field}).cut(2, 9).contains("a")`;
      const filters = [...texts, ordered].map((text) => loweredIn('cel', text, { codec, schemaRefs: [0] }));
      expect(agreedVerdicts(filters, new Map([[0, source]]), payloads)).toHaveLength(filters.length * payloads.length);
    }
  });
});

describe('a new function', () => {
  it.each([
    ['a.cut(2) == "c"', '{"a":"abc"}', 'selected'],
    ['a.cut(b, c) == "b"', '{"a":"abc","b":1}', 'rejected'],
    ['a.cut(b, c) == "b"', '{"a":"abc","b":1,"c":null}', 'rejected'],
    ['a.cut(b, c) == "b"', '{"a":"abc","b":1,"c":"2"}', 'type_mismatch'],
    ['a.exists(x, x.pieces(",").exists(y, y.pieces("-").glued("") == "cd"))', '{"a":["q","a-b,c-d"]}', 'selected'],
    ['"b" in a.pieces(",") && a.pieces(",") == b', '{"a":"a,b","b":["a","b"]}', 'selected'],
    ['text.cased(text, "up") == "X" && text.size() == 1', '{"text":"x"}', 'selected'],
    ['a.times(b) == ""', '{"a":"x","b":1000000000000}', 'too_large'],
  ])('in `%s` gives %s the verdict %s', (filter, payload, verdict) => {
    expect(agreedVerdict(filter, { payload })).toBe(verdict);
  });

  it('pays for a list that it looks into, also if no overload takes the call', () => {
    const payload = JSON.stringify({ a: Array(100).fill(0), b: [['x'.repeat(100_000)]] });
    expect(agreedVerdict('a.exists(x, b.glued(x) == "")', { payload })).toBe('too_large');
  });

  it.each([
    ['a.cut() == ""', 2, 'Call `cut` as in `a.cut(1, 3)`.'],
    ['cut(a, 1) == ""', 0, 'Call `cut` as in `a.cut(1, 3)`.'],
    ['a.cut(1, "2") == ""', 9, '`cut` needs an integer, but this is a string.'],
    ['a.cut(1) > 2', 9, '`>` does not take a string and an integer.'],
    ['a.cutt(1) == ""', 2, 'Did you mean `cut`?'],
    ['text.cased(a, b) == ""', 14, '`text.cased` takes "up" or "same" here, as in `text.cased(a, "up")`.'],
  ])('is checked: `%s` is refused at %i', (text, position, message) => {
    expect(refusalOf(text)).toEqual([position, expect.stringContaining(message)]);
  });

  it('has a canonical text and a cost', () => {
    expect(compiled("text . cased( (a).cut( 1,2 ),'up')==b").canonical).toBe('text.cased(a.cut(1, 2), "up") == b');
    const [plain, cut] = ['a + 1 == b', 'a.cut(1) == b'].map((text) => filterCost(compiled(text).lowered.root).score);
    expect(cut! - plain!).toBe(700 - 25);
  });

  it.each(['a.cut(1) == "b"', 'a.pieces(",")[0] == "b"'])('keeps shortcuts away from `%s`', (text) => {
    expect(isLinear((compiled(text).lowered.root as ExpressionLeaf).term)).toBe(false);
  });

  it('is in the docs and in the console', () => {
    expect(functionTable()).toContain('| `text.cut(integer)`, `text.cut(integer, integer)` | a trial |');
    expect(consoleFunctions()).toContain(
      JSON.stringify({ call: 'glued("|")', of: ['list', 'map'], gives: ['string'] }).slice(1),
    );
  });
});
