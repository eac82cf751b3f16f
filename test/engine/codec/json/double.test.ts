/** Decimal text to the nearest double, against the language's own conversion. */
import { test } from 'vitest';
import { checkDouble, midpoint, randomDouble } from '../../../support/codec/double-check.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { Seeded } from '../../../support/random/seeded.js';

test('random doubles, in shortest and in other spellings', () => {
  const random = new Seeded(fuzzSeed(4));
  for (let round = 0; round < fuzzScale(20_000); round++) {
    const value = randomDouble(random);
    checkDouble(String(value));
    checkDouble(value.toPrecision(1 + random.below(30)));
    const small = random.next() * 10 ** (random.below(40) - 20);
    checkDouble(String(small));
    checkDouble(small.toFixed(random.below(20)));
  }
});

test('midpoints between doubles round to even, a digit more or less to its own side', () => {
  const random = new Seeded(5);
  for (let round = 0; round < fuzzScale(1500); round++) {
    const { digits, exponent } = midpoint(Math.abs(randomDouble(random)));
    checkDouble(`${digits}e${exponent}`);
    checkDouble(`${digits}00000000000000000001e${exponent - 20}`);
    checkDouble(`${digits}${'0'.repeat(850)}1e${exponent - 851}`);
    checkDouble(`${digits}${'0'.repeat(851)}e${exponent - 851}`);
    checkDouble(`${digits - 1n}e${exponent}`);
    checkDouble(`-${digits + 1n}e${exponent}`);
  }
});

test('the first digits of a midpoint, at every size of double', () => {
  const random = new Seeded(7);
  const word = new DataView(new ArrayBuffer(8));
  for (let size = 0; size < 2047; size++) {
    word.setUint32(0, size * 2 ** 20 + random.below(2 ** 20));
    word.setUint32(4, random.below(2 ** 32));
    const { digits, exponent } = midpoint(word.getFloat64(0));
    const text = String(digits);
    const length = Math.min(text.length, 15 + random.below(9));
    const power = exponent + text.length - length;
    const first = BigInt(text.slice(0, length));
    for (const near of [0n, 1n]) {
      checkDouble(`${first + near}e${power}`);
      checkDouble(`-0.00${first + near}0e${power + length + 2}`);
    }
  }
});

test('numbers next to powers of two and to zero', () => {
  const random = new Seeded(6);
  for (let round = 0; round < fuzzScale(200); round++) {
    const value = randomDouble(random);
    checkDouble(String(value));
    checkDouble(value.toPrecision(1 + random.below(30)));
    const { digits, exponent } = midpoint(Math.abs(value));
    checkDouble(`${digits}e${exponent}`);
    checkDouble(`${digits}${'0'.repeat(851)}1e${exponent - 852}`);
    checkDouble(`-${digits - 1n}e${exponent}`);
    // Below a power of two the doubles stand twice as close.
    const below = midpoint(2 ** (round * 5 - 500) * (1 - 2 ** -53));
    for (const near of [-1n, 0n, 1n]) checkDouble(`${below.digits + near}e${below.exponent}`);
  }
  for (const text of ['0', '0.0', '0e999', '2e-324', '2.4703282292062327e-324', '2.4703282292062328e-324', '5e-324']) {
    checkDouble(text);
    checkDouble(`-${text}`);
  }
  for (const text of [
    '1',
    '0.5',
    '2.2250738585072014e-308',
    '2.225073858507201e-308',
    '1.7976931348623157e308',
    '9007199254740993.000',
  ]) {
    checkDouble(text);
  }
});

test('numbers that data often holds', () => {
  for (const text of [
    '0.1',
    '-12.50',
    '1e22',
    '123456789.123456',
    '0.30000000000000004',
    '1e-7',
    '6.02214076e23',
    '97.4',
  ]) {
    checkDouble(text);
  }
});

test('short, full and cut digits at every power of ten', () => {
  const mantissas = ['1', '3', '25', '9'.repeat(19), '9'.repeat(20), `1${'0'.repeat(18)}99`, String(2n ** 63n)];
  for (let power = -365; power <= 310; power++) for (const digits of mantissas) checkDouble(`${digits}e${power}`);
});

test('midpoints between subnormal doubles, with more digits than are kept', () => {
  for (let bits = 0; bits <= 53; bits++) {
    const { digits, exponent } = midpoint((2 ** bits - 1) * 5e-324);
    checkDouble(`${digits}e${exponent}`);
    checkDouble(`${digits}.${'0'.repeat(100)}1e${exponent}`);
    checkDouble(`${digits - 1n}.${'9'.repeat(100)}e${exponent}`);
  }
});

test('the ends of the range', () => {
  const threshold = 2n ** 1024n - 2n ** 970n;
  for (const text of [
    '1.7976931348623157e308',
    '1.7976931348623158e308',
    '1.7976931348623159e308',
    '0.00000017976931348623158079e315',
    String(threshold),
    String(threshold - 1n),
    `${threshold}.0`,
    `${threshold - 1n}.99999`,
    '1e308',
    '1e309',
    '9e307',
    '2e308',
    '1e99999999999',
    '1e-99999999999',
    '0e99999999999',
    `1${'0'.repeat(308)}`,
    `1${'0'.repeat(309)}`,
    `0.${'0'.repeat(400)}1e401`,
    `0.${'0'.repeat(400)}1e710`,
    `${'9'.repeat(900)}e-900`,
    `0.${'9'.repeat(2000)}`,
    `${'123'.repeat(400)}.5e-1100`,
    `1e${'0'.repeat(400)}308`,
    `1e${'0'.repeat(400)}309`,
    `1e-${'9'.repeat(400)}`,
    `${'9'.repeat(400)}e-91`,
    `${'9'.repeat(400)}e-92`,
    `1.${'9'.repeat(400)}`,
    '4.9e-324',
    '2.4703282292062327e-324',
    '2.4703282292062328e-324',
    '2.2250738585072011e-308',
    '2.2250738585072014e-308',
    '1e-400',
    '-0.0',
    '-0e5',
    '0.000',
  ])
    checkDouble(text);
});
