/** Patterns that count as valid without being compiled. */
import { expect, it } from 'vitest';
import { COMPILE_FUEL_MAX } from '../../../../src/core/limits/regex-limits.js';
import { RegexInstance } from '../../../../src/engine/filter/text/regex-instance.js';
import { rustRegexEngine } from '../../../../src/engine/filter/text/rust-regex.js';
import { isSimplePattern } from '../../../../src/engine/filter/text/simple-pattern.js';
import { loadRegexModule } from '../../../../workers/regex-module.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { Seeded } from '../../../support/random/seeded.js';

const SEED = fuzzSeed(130);
const instance = new RegexInstance(loadRegexModule(), 2 ** 24);
const split = (patterns: string): string[] => patterns.split(/\s+/);

const PARTS =
  split(String.raw`a z 9 é 😀 - - : & ~ # . ^ $ | \ \. \- \/ \] \d \s \S \n \b (?-u:\b) \y (?: (?: ) ) (? [ [ [^ ] ] ]
  a-z 0-9 z-a [a-f] [\d-] * + ? *? { } {2} {0,} {1,3} {3,1} {,2}`);

function compile(source: string): void {
  instance.free(instance.compile(source, COMPILE_FUEL_MAX)!);
}

it.each(
  split(String.raw`^site/7/[a-z]+/(?:temp|load)$ ^\w+@tenant7\.\w+$ error.*time(?:out)? [^/]{1,20} (?:[a-z]{99}){20}`),
)('%s is simple, and compiles', (pattern) => {
  expect(isSimplePattern(pattern)).toBe(true);
  compile(pattern);
});

it.each(split(String.raw`a) (?:a [z-a] [\w-a] a{3,1} *a (?:+) \y [] (?:\w{99}){99} (?i)[\Sa-z]`))(
  '%s is left to the engine',
  (pattern) => expect(isSimplePattern(pattern)).toBe(false),
);

it(`the engine compiles every simple pattern (seed ${SEED})`, () => {
  const random = new Seeded(SEED);
  const patterns = Array.from({ length: fuzzScale(30_000) }, () =>
    Array.from({ length: 1 + random.below(8) }, () => random.pick(PARTS)).join(''),
  );
  const simple = new Set(patterns.filter(isSimplePattern));
  expect(simple.size).toBeGreaterThan(fuzzScale(2000));
  for (const pattern of simple) expect(() => compile(pattern), pattern).not.toThrow();
});

it('a simple pattern is compiled only for a text that has its literals', () => {
  const engine = rustRegexEngine(loadRegexModule());
  const regex = engine.compile('^site/7/[a-z]+$', false);
  const search = (text: string) => [regex.search(Buffer.from(text), 0, text.length), engine.memoryBytes() > 0];
  expect(['site/8/hall', 'site/7/1', 'site/7/hall'].map(search)).toEqual([
    [false, false],
    [false, true],
    [true, true],
  ]);
});
