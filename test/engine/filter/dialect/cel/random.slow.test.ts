/**
 * Compares our answers on random expressions and records with those of the library's own evaluator.
 *
 * The cases avoid three of its differences: it orders strings by UTF-16 unit, rounds an integer to compare it with a
 * double, and reads `timestamp(integer)` as milliseconds. It also has no `string` of a list or an object.
 */
import { celEnv, celFunc, type CelInput, CelScalar, listType, mapType, parse, plan } from '@bufbuild/cel';
import { strings } from '@bufbuild/cel/ext';
import { describe, expect, it } from 'vitest';
import { decodeJson } from '../../../../../src/engine/codec/json/decode.js';
import { Refusal } from '../../../../../src/core/error-codes.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed, testSize } from '../../../../support/fuzz-mode.js';
import { givenRecord } from '../../../../support/filter/oracle.js';
import { DEFAULT_LIMITS } from '../../../../support/filter/program.js';
import { Seeded } from '../../../../support/random/seeded.js';
import { celAnswerOf, compiled } from './judge.js';
import { randomExpression, randomPayload } from './random-expression.js';

const EXPRESSIONS = { quick: 200, full: 20_000, fuzz: 200_000 }[testSize];
const { BOOL, DOUBLE, DYN, INT, STRING } = CelScalar;

const MIXED: Record<string, (a: number, b: number) => number> = {
  '_+_': (a, b) => a + b,
  '_-_': (a, b) => a - b,
  '_*_': (a, b) => a * b,
  '_/_': (a, b) => a / b,
};

/** JavaScript ignores white space around a number, and CEL doesn't. */
function numeral(text: string): string {
  if (text === '' || text !== text.trim() || Number.isNaN(Number(text))) throw new Error('not a number');
  return text;
}

const ENV = celEnv({
  funcs: [
    ...strings,
    // The contract adds arithmetic between integers and doubles.
    ...Object.entries(MIXED).flatMap(([name, apply]) => [
      celFunc(name, [INT, DOUBLE], DOUBLE, (a, b) => apply(Number(a), b)),
      celFunc(name, [DOUBLE, INT], DOUBLE, (a, b) => apply(a, Number(b))),
    ]),
    // By the contract, `+` doesn't join two fields, and those lists are empty. The library's macros append with it.
    celFunc('_+_', [listType(DYN), listType(DYN)], listType(DYN), (left, right) => {
      if (right.size === 0) throw new Error('no such overload');
      return [...left, ...right];
    }),
    // The library reads "" as 0 and "a" as NaN, and takes a key whose value is null for absent.
    celFunc('int', [STRING], INT, (text) => BigInt(numeral(text))),
    celFunc('double', [STRING], DOUBLE, (text) => Number(numeral(text))),
    celFunc('@in', [STRING, mapType(DYN, DYN)], BOOL, (key, map) => map.get(key) !== undefined),
  ],
});

/** Makes the library's `has` see a null value too. */
function forLibrary(text: string): string {
  return text.replaceAll(/has\(([\w.]+)\.(\w+)\)/g, '($& || type($1) == map && "$2" in $1)');
}

describe('random expressions', FUZZ_SUITE, () => {
  it(`get the library's answer in ${EXPRESSIONS} cases`, { timeout: 1_200_000 }, () => {
    const random = new Seeded(fuzzSeed(18));
    const counts = new Map<unknown, number>();
    const differences: string[] = [];
    for (let round = 0; round < EXPRESSIONS && differences.length < 10; round++) {
      const text = randomExpression(random);
      const json = Buffer.from(randomPayload(random));
      const headers = [
        { key: 'n', value: { kind: 'int', value: BigInt(random.below(4)) } } as const,
        { key: 's', value: { kind: 'string', value: random.pick(['a', '12', '2.5']) } } as const,
      ].filter(() => random.chance(0.8));
      const { value: payload } = decodeJson(json, DEFAULT_LIMITS) as { value: unknown } as {
        value: Map<string, CelInput>;
      };
      const scope = {
        ...Object.fromEntries(payload),
        payload,
        headers: new Map(headers.map(({ key, value }) => [key, value.value])),
      };
      const result = plan(ENV, parse(forLibrary(text)))(scope);
      const wanted = typeof result === 'boolean' ? result : 'error';
      const answer = celAnswerOf(text, givenRecord(headers, json));
      if (answer !== wanted) differences.push(`${text} is ${answer}, not ${wanted}, for ${json.toString()}`);
      counts.set(wanted, (counts.get(wanted) ?? 0) + 1);
    }
    expect(differences).toEqual([]);
    for (const answer of [true, false, 'error']) expect(counts.get(answer)).toBeGreaterThan(EXPRESSIONS / 8);
  });

  it('are refused with a position when damaged, or else mean the same as their canonical text', () => {
    const random = new Seeded(fuzzSeed(19));
    const pieces = ['', '', ' in ', '//', '1e', '0x', '!!', '--', ...'()[]{}.,?:!-"\'\\ \nu1é'];
    let accepted = 0;
    for (let round = 0; round < fuzzScale(4000, 200_000); round++) {
      const whole = randomExpression(random);
      const at = random.below(whole.length + 1);
      const text = whole.slice(0, at) + random.pick(pieces) + whole.slice(at + random.below(3));
      let filter;
      try {
        filter = compiled(text);
      } catch (thrown) {
        expect(thrown, text).toBeInstanceOf(Refusal);
        expect((thrown as Refusal).problem.position, text).toBeLessThanOrEqual(Buffer.byteLength(text));
        continue;
      }
      const again = compiled(filter.canonical);
      expect([again.digest, again.lowered.root], text).toEqual([filter.digest, filter.lowered.root]);
      accepted += 1;
    }
    expect(accepted).toBeGreaterThan(fuzzScale(400));
  });
});
