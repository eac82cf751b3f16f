/** A planted mistake finds its place after a harmless edit, and says what to do after any other. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { LEAKS } from './leaks.js';
import { plant } from './mutant.js';
import { MUTANTS } from './mutants.js';
import { POSITION_MUTANTS } from './position-mutants.js';

const MUTANT = { rule: 'the limit is exact', file: 'a.ts', from: 'stop(depth > MAX)', to: 'stop(depth >= MAX)' };

it.each([
  ['comments', '/** stop(depth > MAX) */ stop(depth /* why */ > MAX);', '/** stop(depth > MAX) */ stop(depth >= MAX);'],
  ['formatting', 'stop(\n  depth>MAX, // why\n);', 'stop(depth >= MAX);'],
  ['a renamed local', '(depth) => 1; (level) => stop(level > MAX);', '(depth) => 1; (level) => stop(level >= MAX);'],
  ['similar code', '(a) => stop(a > MAX); stop(depth > MAX);', '(a) => stop(a > MAX); stop(depth >= MAX);'],
])('a mistake is planted in spite of %s', (_, source, planted) => {
  expect(plant(source, MUTANT)).toBe(planted);
});

it.each([
  ['uses another operator', 'stop(depth < MAX);'],
  ['uses another constant', 'stop(depth > MIN);'],
  ['uses another variable', '(depth, width) => stop(width > MAX);'],
  ['occurs twice', 'stop(depth > MAX); stop(depth > MAX);'],
])('a mistake is not planted in code that %s', (_, source) => {
  expect(() => plant(source, MUTANT)).toThrow('update the entry "the limit is exact" in test/mutants/');
});

it.each(Object.values({ ...MUTANTS, ...LEAKS, ...POSITION_MUTANTS }).flat())(
  'the mistake against $rule has a place in $file',
  (mutant) => {
    const source = readFileSync(join(import.meta.dirname, '../..', mutant.file), 'utf8');
    expect(plant(source, mutant)).not.toBe(source);
  },
);
