/** `record.json()` parses like `JSON.parse`, except that it rounds no integer. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { parseExactly } from '../../src/client/exact-parse.js';
import { exactText } from '../../src/core/json/exact-text.js';

const BIG = '9007199254740993';

it.each([
  [BIG, 2n ** 53n + 1n],
  ['[9007199254740991,9007199254740992,-9007199254740991]', [2 ** 53 - 1, 2n ** 53n, 1 - 2 ** 53]],
  [' { "a" : [ -9223372036854775808,\n18446744073709551615 ] }', { a: [-(2n ** 63n), 2n ** 64n - 1n] }],
  [`1${'0'.repeat(400)}`, 10n ** 400n],
  [`{"a":${BIG},"a":1,"b":"x","b":${BIG}}`, { a: 1, b: 2n ** 53n + 1n }],
  [`["\\\\",${BIG},"\\" ${BIG}"]`, ['\\', 2n ** 53n + 1n, `" ${BIG}`]],
])('keeps the integers of %s exact', (text, value) => {
  expect(parseExactly(text)).toEqual(value);
});

it.each([`[${BIG}.0,0.${BIG},${BIG}e0,1e-${BIG},1E+${BIG},1700000000000000]`, `{"${BIG}":"a ${BIG} b"}`])(
  'leaves the fractions, exponents, safe integers and strings of %s alone',
  (text) => {
    expect(parseExactly(text)).toEqual(JSON.parse(text));
  },
);

it.each([`{${BIG}:1}`, `[0${BIG}]`, `[${BIG}`])('refuses the invalid JSON %s', (text) => {
  expect(() => parseExactly(text)).toThrow(SyntaxError);
});

it('keeps `__proto__` an ordinary member', () => {
  const value = parseExactly(`{"__proto__":${BIG}}`) as object;
  expect([Object.entries(value), Object.getPrototypeOf(value)]).toEqual([
    [['__proto__', 2n ** 53n + 1n]],
    Object.prototype,
  ]);
});

it('reads a deeply nested integer', () => {
  let value = parseExactly(`${'['.repeat(20_000)}${BIG}${']'.repeat(20_000)}`);
  while (Array.isArray(value)) [value] = value;
  expect(value).toBe(2n ** 53n + 1n);
});

it('gives back any value that was written exactly', async () => {
  const text = fc.string({ unit: fc.constantFrom('"', '\\', ',', ':', ' ', '-', 'é', '\n', BIG) });
  const integer = fc
    .bigInt(-(2n ** 64n), 2n ** 64n)
    .map((one) => (Number.isSafeInteger(Number(one)) ? Number(one) : one));
  const fraction = fc.double({ min: 1e-30, max: 1e15, noNaN: true });
  const { value } = fc.letrec((inner) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      integer,
      fraction,
      text,
      fc.constant(null),
      fc.array(inner('value')),
      fc.dictionary(text, inner('value')),
    ),
  }));
  await fc.assert(
    fc.property(value, (one) => void expect(parseExactly(exactText(one))).toEqual(one)),
    { seed: 1, numRuns: 300 },
  );
});
