/** Properties of the bus language over random filters, and that its compiler ends well on every text. */
import { describe, expect, it } from 'vitest';
import { compileNet } from '../../../../../src/engine/filter/dialect/net/compile.js';
import { fuzzScale } from '../../../../support/fuzz-mode.js';
import { netOptions } from '../../../../support/filter/net-options.js';
import { breakJson } from '../../../../support/random/random-json.js';
import { randomNetFilter, untidiedNet } from '../../../../support/random/random-net.js';
import { problemFrom } from '../../../../support/refused.js';
import { Seeded } from '../../../../support/random/seeded.js';

const strict = netOptions();
const compat = netOptions({ netCompat: true });

describe('random filters', () => {
  it('have a text form that reads back as itself, in both modes alike', () => {
    const random = new Seeded(31);
    for (let round = 0; round < fuzzScale(1_000); round += 1) {
      const compiled = compileNet(randomNetFilter(random), strict);
      expect(compiled.warnings).toEqual([]);
      expect(compileNet(compiled.canonical, strict)).toEqual(compiled);
      expect(compileNet(compiled.canonical, compat)).toEqual(compiled);
    }
  });

  it('keep text form, digest and meaning however they are written', () => {
    const random = new Seeded(32);
    const reasons = new Map<string, number>();
    for (let round = 0; round < fuzzScale(1_000); round += 1) {
      const text = randomNetFilter(random);
      const compiled = compileNet(text, strict);
      expect(compileNet(untidiedNet(text, random), strict)).toEqual(compiled);
      const loose = untidiedNet(text, random, true);
      const { warnings, ...rest } = compileNet(loose, compat);
      expect({ ...rest, warnings: [] }).toEqual(compiled);
      for (const { reason } of warnings) reasons.set(reason, (reasons.get(reason) ?? 0) + 1);
      // Strict mode refuses exactly what compatibility warns of.
      if (warnings.length === 0) expect(compileNet(loose, strict)).toEqual(compiled);
      else expect(problemFrom(() => compileNet(loose, strict)).field).toMatch(/^\//);
    }
    const expected = ['equality_as_list', 'ignored_form', 'malformed_form', 'repeated_key', 'unknown_member'];
    expect([...reasons.keys()].toSorted()).toEqual(expected);
    expect(Math.min(...reasons.values())).toBeGreaterThan(fuzzScale(20));
  });
});

describe('damaged filters', () => {
  it('are compiled or refused with a place in the text, never otherwise', () => {
    const random = new Seeded(33);
    let accepted = 0;
    for (let round = 0; round < fuzzScale(2_500); round += 1) {
      let bytes = Buffer.from(untidiedNet(randomNetFilter(random, 2), random, true));
      for (let edits = 1 + random.below(3); edits > 0; edits -= 1) bytes = Buffer.from(breakJson(random, bytes));
      accepted += survives(bytes.toString('utf8')) ? 1 : 0;
    }
    expect(accepted).toBeGreaterThan(fuzzScale(100));
  });

  it('made of the pieces of the language in any order are no exception', () => {
    const random = new Seeded(34);
    const pieces = [
      '{',
      '}',
      '[',
      ']',
      ',',
      ':',
      '"$and"',
      '"$or"',
      '"$not"',
      '"$eq"',
      '"path"',
      '"value"',
      '"a.0"',
      '1',
    ];
    for (let round = 0; round < fuzzScale(2_500); round += 1) {
      survives(Array.from({ length: random.below(14) }, () => random.pick(pieces)).join(''));
      survives(randomTree(random, pieces.slice(6), 4));
    }
  });
});

/** Valid JSON over the language's keys, most of it no filter. */
function randomTree(random: Seeded, words: readonly string[], depth: number): string {
  const roll = depth === 0 ? 2 : random.below(6);
  const inner = () => randomTree(random, words, depth - 1);
  if (roll === 0) return `[${Array.from({ length: random.below(3) }, inner).join()}]`;
  if (roll > 2) {
    return `{${Array.from({ length: random.below(4) }, () => `${random.pick(words.slice(0, 6))}:${inner()}`).join()}}`;
  }
  return random.pick(words.slice(6));
}

/** Compiles in both modes and checks what is promised; true where compatibility accepted the text. */
function survives(text: string): boolean {
  const isStrictlyValid = accepts(text, strict);
  const isValid = accepts(text, compat);
  expect(isValid || !isStrictlyValid).toBe(true);
  return isValid;
}

function accepts(text: string, options: typeof strict): boolean {
  let canonical: string;
  try {
    canonical = compileNet(text, options).canonical;
  } catch (thrown) {
    const problem = problemFrom(() => {
      throw thrown;
    });
    expect(problem.code).toBe('invalid_request');
    expect(problem.position).toBeGreaterThanOrEqual(0);
    expect(problem.position).toBeLessThanOrEqual(Buffer.byteLength(text));
    if (!problem.detail.startsWith('Invalid JSON.')) expect(problem.field).toMatch(/^(\/|$)/);
    return false;
  }
  expect(compileNet(canonical, strict).canonical).toBe(canonical);
  return true;
}
