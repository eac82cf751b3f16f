/**
 * Finds the number that the writer of a 32-bit float meant (docs/contract/typed-values.md): the decimal with the fewest
 * digits that gives that float. For the float 19.989999771118164 it is 19.99. Both evaluators use this.
 *
 * It allocates nothing and builds no strings, because one record may contain millions of floats.
 */

/** The powers of ten that the last digit of a float can have. */
const POWER_MIN = -54;
const POWER_MAX = 38;

/** Every integer up to this is a float, and its own shortest decimal. */
const WHOLE_MAX = 2 ** 24;

/** From 2^−126 on, no two decimals of six digits give the same float. So shorter ones needn't be tried. */
const NORMAL_EXPONENT_MIN = -125;

const LOG10_OF_2 = Math.log10(2);

/** Nine digits take 30 bits, so their product with this many bits is exact. */
const PART_BITS = 23n;

/** Each power of ten as the sum of three doubles, of which the first two have PART_BITS. */
const PARTS = Float64Array.from(
  Array.from({ length: POWER_MAX - POWER_MIN + 1 }, (_, index) => partsOf(index + POWER_MIN)).flat(),
);

function partsOf(power: number): number[] {
  const fractionBits = 400;
  const fixed = ((10n ** BigInt(power - POWER_MIN)) << BigInt(fractionBits)) / 10n ** BigInt(-POWER_MIN);
  const bits = BigInt(fixed.toString(2).length);
  const afterFirst = fixed % (1n << (bits - PART_BITS));
  const afterSecond = fixed % (1n << (bits - 2n * PART_BITS));
  return [fixed - afterFirst, afterFirst - afterSecond, afterSecond].map((part) => Number(part) / 2 ** fractionBits);
}

/** Replaces the float in `cell[0]` with the double of its shortest decimal. The array avoids boxing in V8. */
export function shortenFloat(cell: Float64Array): void {
  const size = Math.abs(cell[0]!);
  if (!(size < Infinity) || (size <= WHOLE_MAX && size === Math.floor(size))) return;
  for (let power = firstPowerOf(cell); power >= POWER_MIN; power--) {
    const at = 3 * (power - POWER_MIN);
    const digits = Math.floor(size / (PARTS[at]! + PARTS[at + 1]! + PARTS[at + 2]!) + 0.5);
    const high = digits * PARTS[at]!;
    const middle = digits * PARTS[at + 1]!;
    // Compensated summation: the rounding error of `sum` is added back, so the result is rounded once, like a literal.
    const sum = high + middle;
    const decimal = sum + (high - sum + middle + digits * PARTS[at + 2]!);
    if (Math.fround(decimal) !== size) continue;
    cell[0] = cell[0]! < 0 ? -decimal : decimal;
    return;
  }
}

const FLOAT = new Float32Array(1);
const FLOAT_BITS = new Int32Array(FLOAT.buffer);

/** The power of ten at which the search starts: at least that of the sixth digit, or of the first for a subnormal. */
function firstPowerOf(cell: Float64Array): number {
  FLOAT[0] = cell[0]!;
  const exponent = ((FLOAT_BITS[0]! >> 23) & 0xff) - 126;
  // The float is below 2^exponent. PERF: this spares a logarithm.
  return Math.floor(exponent * LOG10_OF_2) - (exponent === NORMAL_EXPONENT_MIN - 1 ? 0 : 5);
}

/** Like `shortenFloat`, for callers that may allocate. */
export function shortestOf(float: number): number {
  const cell = Float64Array.of(float);
  shortenFloat(cell);
  return cell[0]!;
}
