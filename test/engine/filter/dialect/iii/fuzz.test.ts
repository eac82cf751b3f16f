/** Random and damaged filter texts: compiling ends, with a filter or a refusal whose place lies in the text, never otherwise. */
import { describe, expect, it } from 'vitest';
import { compileIii } from '../../../../../src/engine/filter/dialect/iii/compile.js';
import { fuzzScale } from '../../../../support/fuzz-mode.js';
import { releaseTest } from '../../../../support/release-test.js';
import { randomIiiFilter } from '../../../../support/random/random-iii-filter.js';
import { problemFrom } from '../../../../support/refused.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';
import { Seeded } from '../../../../support/random/seeded.js';

const options = { strict: false, regex: cachedRegexEngine, seeksMistakes: true };

/** Compiles, and checks what is promised of a refusal. True when the text was accepted. */
function survives(text: string): boolean {
  let accepted = true;
  try {
    const { canonical, digest } = compileIii(text, options);
    if (compileIii(canonical, options).digest !== digest) expect.fail(`another digest: ${text}`);
  } catch (thrown) {
    accepted = false;
    const problem = problemFrom(() => {
      throw thrown;
    });
    const { position = -1, field = '?' } = problem;
    const isPlaced = position >= 0 && position <= Buffer.byteLength(text) && /^(\/|$)/.test(field);
    if (!isPlaced || problem.code !== 'invalid_request' || problem.filter_code !== 'INVALID_FILTER') {
      expect.fail(`${JSON.stringify(problem)} for ${text}`);
    }
    // A problem goes out as JSON: every number in it must be one.
    expect(JSON.parse(JSON.stringify(problem))).toEqual(problem);
    expect(problem.detail.length).toBeLessThan(4_000);
  }
  return accepted;
}

const PIECES = ['\\', '"', '{', '}', '[', ',', '1', '.', '@', '$', '"$any":', '{"$eq":', '\0', 'é', '\\ud800', 'e999'];
const VALUES = ['null', 'true', '-0', '1e999', '9007199254740993', '""', '"\\ud800"', '[]', '{}', '[{}]', '{"$eq":1}'];
const TOKEN = /"(?:[^"\\]|\\.)*"|-?[0-9][0-9.e+-]*|true|false|null|[{}[\],:]/g;

describe('hostile texts', () => {
  it('damaged by characters: cut, doubled, spliced', () => {
    const random = new Seeded(51);
    let accepted = 0;
    for (let round = 0; round < fuzzScale(2_000); round += 1) {
      let text = randomIiiFilter(random);
      for (let edits = 1 + random.below(2); edits > 0; edits -= 1) {
        const at = random.below(text.length);
        const to = at + random.below(12);
        const inserted = random.chance(0.5) ? random.pick(PIECES) : '';
        text = text.slice(0, random.chance(0.3) ? to : at) + inserted + text.slice(random.chance(0.5) ? to : at);
      }
      if (survives(text)) accepted += 1;
    }
    expect(accepted).toBeGreaterThan(fuzzScale(50));
    expect(accepted).toBeLessThan(fuzzScale(1_000));
  });

  it('damaged by structure: a token replaced by a value, or by another token', () => {
    const random = new Seeded(52);
    let accepted = 0;
    for (let round = 0; round < fuzzScale(2_000); round += 1) {
      const text = randomIiiFilter(random);
      const tokens = [...text.matchAll(TOKEN)];
      const { index, 0: token } = random.pick(tokens);
      const other = random.chance(0.7) ? random.pick(VALUES) : random.pick(tokens)[0];
      if (survives(text.slice(0, index) + other + text.slice(index + token.length))) accepted += 1;
    }
    expect(accepted).toBeGreaterThan(fuzzScale(50));
    expect(accepted).toBeLessThan(fuzzScale(1_000));
  });

  it('made of random tokens', () => {
    const random = new Seeded(53);
    const tokens = [
      ...PIECES,
      ...VALUES,
      '"$and":',
      '"$or":[',
      '"$not":',
      '"input.a":',
      '"@":',
      '"$in":[',
      ']',
      '}',
      '}}',
    ];
    for (let round = 0; round < fuzzScale(2_000); round += 1) {
      survives(`{${Array.from({ length: random.below(12) }, () => random.pick(tokens)).join('')}`);
    }
  });

  releaseTest('of hostile size are refused', () => {
    const equal = (literal: string): string => `{"input.a":{"$eq":${literal}}}`;
    const hostile = [
      `{"$and":[${'{},'.repeat(100_000)}{"x":1}]}`,
      `{"$and":[{"$or":[${'{},'.repeat(100_000)}{}]}]}`,
      `{"$and":[${'{"input.a":{"$eq":1}},'.repeat(15_000)}{}]}`,
      `${'{"$not":'.repeat(200)}{}${'}'.repeat(200)}`,
      `${'{"$and":['.repeat(100_000)}`,
      `{"input${'.a'.repeat(200_000)}":{"$eq":1}}`,
      `{"${'\\\\\\\\'.repeat(200_000)}":{"$eq":1}}`,
      equal(`[${'1,'.repeat(200_000)}1]`),
      equal(`9007199254740993.${'0'.repeat(500_000)}1`),
      equal('9'.repeat(500_000)),
      equal(`"${'a'.repeat(500_000)}"`),
      equal(`{${Array.from({ length: 50_000 }, (_, index) => `"m${index}":0`).join(',')}}`),
      `{"${'k'.repeat(200_000)}":[${'1,'.repeat(200_000)}1]}`,
      `{"input.${'k'.repeat(200_000)}":{"$eq":[${'1,'.repeat(200_000)}1]}}`,
    ];
    for (const text of hostile) expect(survives(text)).toBe(false);
    expect(survives(equal(`9007199254740992.${'0'.repeat(500_000)}1`))).toBe(true);
  });
});
