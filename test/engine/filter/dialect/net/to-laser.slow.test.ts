/** Filters of the bus language as `laser` documents: the same verdict on every record, or a refusal that says why not. */
import { describe, expect, it } from 'vitest';
import { decodeJson } from '../../../../../src/engine/codec/json/decode.js';
import { FAULT, reasonOf, SELECTED, verdictOf } from '../../../../../src/core/record/verdict.js';
import { netToLaser } from '../../../../../src/engine/filter/dialect/net/to-laser.js';
import { compileLaser } from '../../../../../src/engine/filter/dialect/laser/compile.js';
import { compileNet } from '../../../../../src/engine/filter/dialect/net/compile.js';
import { Evaluator } from '../../../../../src/engine/filter/reference/evaluate.js';
import { netOptions } from '../../../../support/filter/net-options.js';
import { givenRecord } from '../../../../support/filter/oracle.js';
import { fuzzScale } from '../../../../support/fuzz-mode.js';
import { randomNetFilter } from '../../../../support/random/random-net.js';
import { RANDOM_RECORD_LIMITS, randomRecord } from '../../../../support/random/random-record.js';
import { problemFrom } from '../../../../support/refused.js';
import { Seeded } from '../../../../support/random/seeded.js';

const strict = { netCompat: false };

function converted(text: string): string {
  return netToLaser(text, strict).text;
}

/** The expression of the document that a filter becomes. */
function expressionOf(text: string): unknown {
  return (JSON.parse(converted(text)) as { expr: unknown }).expr;
}

/** Both evaluators, or undefined where the filter has no form in `laser`. */
function pairOf(text: string): { net: Evaluator; laser: Evaluator } | undefined {
  const { regex } = netOptions();
  let document: string;
  try {
    document = converted(text);
  } catch (thrown) {
    const problem = problemFrom(() => {
      throw thrown;
    });
    expect(problem).toMatchObject({ code: 'invalid_request', field: expect.any(String), position: expect.any(Number) });
    return undefined;
  }
  const laser = compileLaser(document, { strict: true, regex });
  expect(laser.canonical).toBe(document);
  const net = compileNet(text, netOptions());
  return { net: new Evaluator(net.lowered, decodeJson, regex), laser: new Evaluator(laser.lowered, decodeJson, regex) };
}

/** What is promised of a record: its verdict, and of a fault the reason. */
function verdict(evaluator: Evaluator, payload: Uint8Array): number {
  const outcome = evaluator.evaluate(givenRecord([], payload), RANDOM_RECORD_LIMITS);
  return verdictOf(outcome) === FAULT ? FAULT + reasonOf(outcome) : verdictOf(outcome);
}

const VALUES = [
  ['null', 'true', 'false', '""', '"a"', '"5"', '"+5"', '"5.0"', '"-0"', '"9223372036854775808"', '"true"'],
  ['0', '-0', '0.0', '5', '5.0', '5e0', '-5', '5.5', '0.1', '1e-400', '9007199254740992', '9007199254740993'],
  ['9007199254740993.0', '9223372036854775807', '9223372036854775808', '9223372036854775808.0', '9223372036854775809'],
  ['-9223372036854775808', '-9223372036854775809', '18446744073709551615', '18446744073709551616', '1e19', '1e20'],
  ['18446744073709552000', '10000000000000000000', '9300000000000000001', '9300000000000000001.0', '1.5e308'],
  ['[]', '[[]]', '[null]', '[true]', '[5]', '[5.0]', '[5,5]', '["a",null]', '["a"]', '[[5.5],"a"]', '[["a",null]]'],
  ['{}', '{"0":5}', '{"0":null,"1":5}', '{"a":1}'],
].flat();

/** Whole floats, which equal integers there, by whatever spelling; an integer that has the digits of a float; objects. */
const WITHOUT_FORM = [
  ['-0', '0.0', '5.0', '5e0', '1e-400', '9007199254740993.0', '9223372036854775808.0', '-9223372036854775809', '1e19'],
  ['10000000000000000000', '9300000000000000001.0', '[5.0]', '{}', '{"0":5}', '{"0":null,"1":5}', '{"a":1}'],
].flat();

describe('a converted filter', () => {
  it('says the same of every value for every literal, wherever it can be written', () => {
    const payloads = VALUES.flatMap((value) => [`{"a":${value}}`, `{"a":{"0":${value}}}`, `{"a":[${value}]}`, value]);
    const events = [...payloads, '{"b":1}', '{"a":1,"a":5}'].map((text) => new TextEncoder().encode(text));
    const refused: Record<string, string[]> = { a: [], 'a.0': [], '': [], 'not a': [] };
    for (const literal of VALUES) {
      for (const name of Object.keys(refused)) {
        const equality = `{"path":"${name.replace('not ', '')}","value":${literal}}`;
        const filter = name.startsWith('not ') ? `{"$not":${equality}}` : equality;
        const pair = pairOf(filter);
        if (pair === undefined) refused[name]!.push(literal);
        else {
          const differing = events.filter((event) => verdict(pair.laser, event) !== verdict(pair.net, event));
          expect(differing.map((event) => `${filter} ${new TextDecoder().decode(event)}`)).toEqual([]);
        }
      }
    }
    expect(refused['a']).toEqual(WITHOUT_FORM);
    expect(refused['a.0']).toEqual(WITHOUT_FORM);
    // The whole event has no path, but the elements of a list have.
    expect(VALUES.filter((value) => !refused['']!.includes(value) && !value.startsWith('['))).toEqual([]);
    expect(VALUES.filter((value) => !refused['not a']!.includes(value))).toEqual(['null']);
  });

  it('selects, rejects and fails as before, for random filters and records', () => {
    const random = new Seeded(51);
    let filters = 0;
    let selected = 0;
    while (filters < fuzzScale(250)) {
      const pair = pairOf(randomNetFilter(random, 3));
      if (pair === undefined) continue;
      filters += 1;
      for (let round = 0; round < 25; round += 1) {
        const { payload } = randomRecord(random);
        const expected = verdict(pair.net, payload);
        expect(verdict(pair.laser, payload)).toBe(expected);
        selected += expected === SELECTED ? 1 : 0;
      }
    }
    expect(selected).toBeGreaterThan(fuzzScale(200));
  });

  it('reads as a person would write it where nothing stands against that', () => {
    const eq = (field: string, value: string) => ({ pred: { field, op: 'eq', value: { kind: 'string', value } } });
    const equality = (path: string, value: string) => `{"path":"${path}","value":"${value}"}`;
    expect(expressionOf(equality('a.b[1]', 'x'))).toEqual(eq('a.b\\[1\\]', 'x'));
    const nested = `{"$and":[${equality('a', 'x')},{"$and":[${equality('b', 'y')},{"$not":{"$and":[]}}]}]}`;
    expect(expressionOf(nested)).toEqual({ all: [eq('a', 'x'), eq('b', 'y')] });
    expect(expressionOf(`{"$not":{"$not":{"$or":[${equality('a', 'x')},{"$or":[]}]}}}`)).toEqual(eq('a', 'x'));
    expect(expressionOf('{"$not":{"$or":[]}}')).toEqual({ any: [{ present: 'a' }, { absent: 'a' }] });
    expect(expressionOf(equality('list.+1', 'x'))).toEqual({ any: [eq('list.+1', 'x'), eq('list[1]', 'x')] });
  });

  it('drops faults, as the bus does, and comes with notes on what stands around it', () => {
    const { text, notes } = netToLaser('{"path":"a","value":"x"}', strict);
    expect(text).toMatch(/"codec":"json","fault_policy":"drop"\}$/);
    expect(notes).toEqual([expect.stringMatching(/64 containers/), expect.stringMatching(/agdx\.ct/)]);
    expect(netToLaser('{"path":"a","value":5}', strict).notes).toHaveLength(3);
    const loose = netToLaser('{"path":"a","value":"x","op":"gt"}', { netCompat: true });
    expect(loose.text).toBe(text);
    expect(loose.notes[0]).toMatch(/^Ignored \/op: /);
  });
});

describe('a conversion refuses', () => {
  const deep = (levels: number): string =>
    levels === 0
      ? '{"path":"a","value":"x"}'
      : `{"${levels % 2 === 0 ? '$and' : '$or'}":[{"path":"b","value":"y"},${deep(levels - 1)}]}`;
  const many = (count: number) => `{"$or":[${Array.from({ length: count }, () => '{"path":"a","value":""}').join()}]}`;

  it.each([
    ['a denied equality', '{"$and":[{"$not":{"$eq":{"path":"a","value":"x"}}}]}', '/$and/0/$not', {}],
    ['a whole float', '{"$or":[{"path":"a","value":["x",[5.0]]}]}', '/$or/0/value/1/0', {}],
    ['an object', '{"$eq":{"path":"a","value":[{}]}}', '/$eq/value/0', {}],
    ['the whole event', '{"path":"","value":1}', '/path', {}],
    ['an empty key', '{"path":"a..b","value":1}', '/path', {}],
    [
      'a path that is too long',
      `{"$eq":{"path":"${'p'.repeat(257)}","value":1}}`,
      '/$eq/path',
      { limit: 256, given: 257 },
    ],
    ['a text that is too long', `{"path":"a","value":"${'x'.repeat(1025)}"}`, '/value', { limit: 1024, given: 1025 }],
    [
      'groups that nest too deeply',
      deep(8),
      '/$and/1/$or/1/$and/1/$or/1/$and/1/$or/1/$and/1/$or/0',
      { limit: 8, given: 9 },
    ],
    ['too many equalities', many(128), '/$or/127', { limit: 128, given: 129 }],
    ['too many readings of digits', '{"path":"0.0.0.0.0.0.0.0","value":1}', '/path', { limit: 128, given: 256 }],
    ['lists that multiply', `{"path":"0.0.0.0.0.0.0","value":[${'0,'.repeat(3900)}0]}`, '', { limit: 128, given: 130 }],
    [
      'a path of thousands of segments',
      `{"path":"0${'.a'.repeat(4000)}","value":0}`,
      '/path',
      { limit: 16, given: 4001 },
    ],
    ['what is no filter', '{"path":"a"}', '/value', {}],
  ])('%s', (_, text, field, limits) => {
    const problem = problemFrom(() => netToLaser(text, strict));
    expect(problem).toMatchObject({ code: 'invalid_request', field, position: expect.any(Number), ...limits });
  });
});
