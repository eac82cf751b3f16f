/** The glue to the regex engine: meaning, refusals, traps, and the bounds on work and memory. */
import { expect, test } from 'vitest';
import { divideCacheBytes } from '../../../../src/core/limits/compiled-limits.js';
import { RECORD_WORK_MAX } from '../../../../src/core/limits/expression-limits.js';
import { Refusal } from '../../../../src/core/error-codes.js';
import { fromRe2 } from '../../../../src/engine/filter/text/re2.js';
import { refuseIn } from '../../../../src/core/text-place.js';
import type { CompiledRegex } from '../../../../src/engine/filter/text/regex.js';
import { rustRegexEngine } from '../../../../src/engine/filter/text/rust-regex.js';
import { WorkBudget } from '../../../../src/engine/filter/work-budget.js';
import { randomBits } from '../../../support/filter/random-bits.js';
import { loadRegexModule } from '../../../../workers/regex-module.js';
import { releaseTest } from '../../../support/release-test.js';

const module = loadRegexModule();
const engine = rustRegexEngine(module);
const MIB = 2 ** 20;
const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

function search(pattern: string, subject: string, caseInsensitive = false): boolean | undefined {
  const bytes = utf8(subject);
  return engine.compile(pattern, caseInsensitive).search(bytes, 0, bytes.length);
}

/** Searches a text with each regex. `work` includes compiling. */
function searchAll(all: readonly CompiledRegex[], subject: string): { matching: number[]; work: number } {
  const text = utf8(subject);
  let work = 0;
  const matching = all.flatMap((regex, n) => {
    const budget = new WorkBudget();
    const isFound = regex.search(text, 0, text.length, budget);
    work += budget.work;
    return isFound ? n : [];
  });
  return { matching, work };
}

function refusalOf(run: () => unknown): Refusal {
  try {
    run();
  } catch (thrown) {
    expect(thrown).toBeInstanceOf(Refusal);
    return thrown as Refusal;
  }
  throw new Error('nothing was refused');
}

test('a search is unanchored and linear classes are Unicode-aware', () => {
  expect(search('b+', 'aabbcc')).toBe(true);
  expect(search('^b+$', 'aabbcc')).toBe(false);
  expect(search(String.raw`^\d$`, '٣')).toBe(true);
  expect(search(String.raw`^\w+$`, 'naïve')).toBe(true);
  expect(search(String.raw`\p{Greek}`, 'a λ')).toBe(true);
  expect(search('[[:alpha:]]', '1a')).toBe(true);
  expect(search('a.b', 'a\nb')).toBe(false);
  expect(search('', '')).toBe(true);
});

test('ignoring case folds simply: Kelvin, long s and capital sharp s match, dotted capital I does not', () => {
  expect(search('^K$', '\u212a', true)).toBe(true);
  expect(search('^s$', 'ſ', true)).toBe(true);
  expect(search('^ß$', 'ẞ', true)).toBe(true);
  expect(search('^i$', 'İ', true)).toBe(false);
  expect(search('^k$', 'K', false)).toBe(false);
  expect(search('a|B', 'b', true)).toBe(true);
});

test('only the given range of the subject is searched', () => {
  const regex = engine.compile('^b$', false);
  expect(regex.search(utf8('abc'), 1, 2)).toBe(true);
  expect(regex.search(utf8('abc'), 0, 2)).toBe(false);
  expect(regex.search(utf8('abc'), 1, 1)).toBe(false);
});

test('a pattern that does not compile is refused in the words of the engine and of the user', () => {
  for (const caseInsensitive of [false, true]) {
    const refusal = refusalOf(() => engine.compile('a(b', caseInsensitive));
    expect(refusal.problem.code).toBe('invalid_request');
    expect(refusal.problem.detail).toContain('unclosed group');
    expect(refusal.problem.detail).not.toContain('(?i)');
  }
});

releaseTest('a pattern beyond the bound of the engine is refused', () => {
  expect(refusalOf(() => engine.compile('(?:a{1000}){1000}', false)).problem.code).toBe('invalid_request');
  expect(refusalOf(() => engine.compile(String.raw`(?:\pL{1000}){1000}`, true)).problem.code).toBe('invalid_request');
});

test('a pattern far over the size bound of the contract still compiles, so the engine does not decide', () => {
  expect(search(String.raw`^\w{90}$`, 'a'.repeat(90))).toBe(true);
});

test('a pattern that takes too long to compile is refused, and the engine goes on', () => {
  const wide = String.raw`[\Sa-z\s]`;
  expect(refusalOf(() => engine.compile(wide.repeat(7), true)).problem.detail).toContain('too complex');
  expect(search(`a${wide}b`, 'A\nB', true)).toBe(true);
});

test.each([String.raw`[\s\S]`, String.raw`[\W\w]`, String.raw`[\d\D]`, String.raw`[\S\s]`])(
  'words with %s between them may ignore case',
  (any) => {
    const words = ['from', 'to', 'subject', 'date', 'invoice', 'total', 'iban', 'regards'];
    const [pattern, text] = [words.join(`${any}*`), words.join('\né ').toUpperCase()];
    expect([search(pattern, text, true), search(pattern, text.slice(1), true)]).toEqual([true, false]);
    expect(search(fromRe2(`(?i)${pattern}`, refuseIn(pattern)), text)).toBe(true);
  },
);

test.each(['.', '[^a-z]', String.raw`\W`, String.raw`[^\W_]`])('%s many times over may ignore case', (part) => {
  expect(search(part.repeat(12), '', true)).toBe(false);
});

test('a pattern is refused even if its form for ASCII texts is valid and cached', () => {
  expect(search(String.raw`[[0-9]-.]\w`, '-a')).toBe(true);
  expect(refusalOf(() => engine.compile(String.raw`[\d-.]\w`, false)).problem.code).toBe('invalid_request');
});

test.each([1, 200])('a character beyond ASCII is noticed after %i others', (length) => {
  const texts = ['a', 'é', '€'].map((last) => 'a'.repeat(length) + last);
  expect(texts.map((text) => search(String.raw`^\w+$`, text))).toEqual([true, true, false]);
});

test.each([
  ['^(a|b)+(?:c)((d)?)$', 'abc', 'ac?'],
  ['^[(]a[)(]$', '(a(', '?a:'],
  ['^[](]$', '(', ':'],
  ['^[^](]$', '?', '('],
  ['^[a[(]&&[^a]]$', '(', '?'],
  ['^[[:alpha:](]$', '(', '?'],
  [String.raw`^\(\\(a)$`, String.raw`(\a`, String.raw`:\a`],
])('dropping the captures of %s changes no match', (pattern, matching, other) => {
  expect([search(pattern, matching), search(pattern, other)]).toEqual([true, false]);
});

test('a search that runs out of fuel or memory harms neither its own pattern nor another', () => {
  const own = rustRegexEngine(module, 0);
  const [costly, plain] = [own.compile('[01]*1[01]{900}[xy]', false), own.compile('[a-n]+e$', false)];
  const expectRight = (): void => {
    expect([plain.search(utf8('needle'), 0, 6), plain.search(utf8('needles'), 0, 7)]).toEqual([true, false]);
    expect(costly.search(utf8(`${'1'.repeat(901)}x`), 0, 902)).toBe(true);
  };
  expectRight();
  expect(costly.search(utf8(randomBits(60_000)), 0, 60_000, new WorkBudget(2 ** 23))).toBeUndefined();
  expectRight();
  expect(plain.search(new Uint8Array(30 * MIB), 0, 30 * MIB)).toBeUndefined();
  expectRight();
});

test.each([
  ['one long text', 1, 30_000],
  ['the texts of a loop', 40, 1000],
])('the charge for %s is the same whatever was searched before', (_, texts, length) => {
  const bits = utf8(randomBits(texts * length));
  const chargeIn = (one: typeof engine): number => {
    const [regex, budget] = [one.compile('[01]*1[01]{12}[xy]|z{300}', false), new WorkBudget()];
    for (let at = 0; at < bits.length; at += length) expect(regex.search(bits, at, at + length, budget)).toBe(false);
    return RECORD_WORK_MAX - budget.workLeft;
  };
  const first = chargeIn(rustRegexEngine(module, 0));
  expect(first).toBeGreaterThan(0);
  expect([chargeIn(engine), chargeIn(engine), chargeIn(engine)]).toEqual([first, first, first]);
});

test('a large pattern is not compiled again for each long text', () => {
  const regex = engine.compile(Array.from({ length: 100 }, (_, n) => `word${n}[xy]`).join('|'), true);
  const text = utf8('some other words '.repeat(1000));
  const workOfSearch = (): number => {
    const budget = new WorkBudget();
    expect(regex.search(text, 0, text.length, budget)).toBe(false);
    expect(budget.chargedSearches).toBe(1);
    return budget.work;
  };
  workOfSearch();
  expect(workOfSearch()).toBeLessThan(3 * text.length);
});

test('4,096 short patterns stay compiled together', () => {
  const own = rustRegexEngine(module);
  const all = Array.from({ length: 4096 }, (_, n) => own.compile(`^/shops/${n}/(orders|refunds)/[0-9]+$`, true));
  const [text, budget] = [utf8('/shops/7/orders/17'), new WorkBudget()];
  const findMatching = () => all.flatMap((regex, n) => (regex.search(text, 0, text.length, budget) ? n : []));
  expect(findMatching()).toEqual([7]);
  budget.work = 0;
  budget.refill();
  expect(findMatching()).toEqual([7]);
  expect(budget.work).toBeLessThan(100 * all.length);
  expect(own.memoryBytes()).toBeLessThan(48 * MIB);
});

test('4,096 patterns with Unicode classes stay compiled in the share of one of two workers with 1 GiB', () => {
  const own = rustRegexEngine(module, divideCacheBytes(128 * MIB).regexBytes);
  const all = Array.from({ length: 4096 }, (_, n) => own.compile(String.raw`^\w+@tenant${n}\.\w+$`, false, true));
  for (const text of ['bob@tenant7.com', 'zoë@tenant7.com']) expect(searchAll(all, text).matching).toEqual([7]);
  for (const text of ['bob@tenant7.com', 'zoë@tenant7.com'])
    expect(searchAll(all, text).work).toBeLessThan(200 * all.length);
});

test('the memory for regexes grows with the share of a worker', () => {
  const limits = [128 * MIB, 1024 * MIB, undefined].map((share) => divideCacheBytes(share).regexBytes);
  expect(limits).toEqual([96 * MIB, 768 * MIB, 96 * MIB]);
});

test('of a list that is a little too large most stays compiled, until another list takes its place', () => {
  const own = rustRegexEngine(module, 88 * MIB);
  // Without literals, every pattern is compiled for every text.
  const listOf = (length: number, name: string): CompiledRegex[] =>
    Array.from({ length }, (_, n) => own.compile(`(?i)^${n}${name}.{0,400}$`, false, true));
  const large = listOf(135, 'a');
  const { work } = searchAll(large, '7a');
  const again = searchAll(large, '7a');
  expect(again.matching).toEqual([7]);
  expect(again.work).toBeGreaterThan(0.1 * work);
  expect(again.work).toBeLessThan(0.6 * work);
  const next = listOf(40, 'b');
  const works = Array.from({ length: 8 }, () => searchAll(next, '7b').work);
  expect(works.at(-1)).toBeLessThan(works[0]! / 100);
  expect(own.memoryBytes()).toBeLessThanOrEqual(64 * MIB);
});

test('after a costly search the next makes no warm attempt, and is charged the same', () => {
  const regex = engine.compile('[01]*1[01]{14}[xy]|y{900}', false);
  const [costly, cheap] = [utf8(randomBits(20_000)), utf8('z'.repeat(6000))];
  const [cheapWarm, first, second, cheapCold] = [cheap, costly, costly, cheap].map((text) => {
    const budget = new WorkBudget();
    expect(regex.search(text, 0, text.length, budget)).toBe(false);
    return budget;
  });
  expect([second!.workLeft, cheapCold!.workLeft]).toEqual([first!.workLeft, cheapWarm!.workLeft]);
  expect(second!.work).toBeLessThan(first!.work - 2 ** 20);
});

test('more patterns and caches than fit stay within the memory limit, and all give right results', () => {
  const own = rustRegexEngine(module, 40 * MIB);
  const large = Array.from({ length: 80 }, (_, n) => own.compile(String.raw`^${n}-\w{4}$`, false));
  const growing = Array.from({ length: 10 }, (_, n) => own.compile(`[01]*1[01]{20}[xy]|z${n}`, false));
  const bits = utf8(`${randomBits(12_000)}z3`);
  expect(growing.flatMap((regex, n) => (regex.search(bits, 0, bits.length) ? n : []))).toEqual([3]);
  for (const n of large.keys()) expect(searchAll(large, `${n}-abcé`).matching).toContain(n);
  expect(searchAll(large, '17-abcd').matching).toEqual([17]);
  expect(own.memoryBytes()).toBeLessThanOrEqual(16 * MIB);
});

test('subjects of every size up to the bound are searched to their last byte', () => {
  const regex = engine.compile('z$', false);
  for (const size of [1, 2, 15, 16, 17, 4095, 4096, 65535, 65536]) {
    const bytes = new Uint8Array(size).fill(97);
    expect(regex.search(bytes, 0, size)).toBe(false);
    bytes[size - 1] = 122;
    expect(regex.search(bytes, 0, size)).toBe(true);
  }
});

releaseTest('hundreds of thousands of searches leave heap and engine memory where they were', () => {
  const regex = engine.compile(String.raw`\bz\w+\d{3}$`, false);
  const bytes = utf8('some words and zebra12 and more words that never match at the end');
  const run = (times: number): number => {
    let found = 0;
    for (let i = 0; i < times; i++) if (regex.search(bytes, i & 31, bytes.length)) found++;
    return found;
  };
  run(20_000);
  globalThis.gc!();
  const before = process.memoryUsage();
  expect(run(300_000)).toBe(0);
  globalThis.gc!();
  const after = process.memoryUsage();
  expect(after.heapUsed - before.heapUsed).toBeLessThan(64 * 1024);
  expect(after.external - before.external).toBeLessThan(64 * 1024);
});
