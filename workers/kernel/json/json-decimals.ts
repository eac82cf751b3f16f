/**
 * Rounds a decimal to the nearest double, and a tie to the even one.
 *
 * The first 19 digits are multiplied by the first 64 bits of the power of ten. That leaves ten bits more than a double
 * has, which decide nearly every number. The others are too close to the midpoint between two doubles, and are compared
 * with it exactly, as big integers. A payload may hold nothing but such numbers, so that step has a table too.
 */
import {
  BIG_BYTES,
  bitLength,
  compareShifted,
  divide,
  leadingBits,
  multiply,
  multiplyAdd,
  setBig,
} from '../big-integers';
import { DECIMALS_AT } from '../layout';

/** Any number with this many digits fits 64 bits. */
export const LEADING_DIGITS: i32 = 19;
/** A midpoint has at most 768 significant digits. Of later digits, it only matters whether all are zero. */
const DIGITS_MAX: i32 = 800;
/** Beyond these powers of ten, any leading digits round to zero or overflow. */
const POWER_MIN: i32 = -342;
const POWER_MAX: i32 = 308;
/** The smallest double is 2 to this power. */
const UNIT_MIN: i32 = -1074;

/** 5^0 … 5^13, the powers that fit a limb. */
const SMALL_FIVES: usize = memory.data<u32>([
  1, 5, 25, 125, 625, 3125, 15625, 78125, 390625, 1953125, 9765625, 48828125, 244140625, 1220703125,
]);
const FIVES_STEP: i32 = 13;
const FIVES_COUNT: i32 = (DIGITS_MAX - LEADING_DIGITS - POWER_MIN) / FIVES_STEP + 1;

// Big integers. The largest has 800 digits, or is 54 bits times 5^1123. Both are below 2^2700, even when shifted.
const NUMBER: usize = DECIMALS_AT;
const MIDPOINT: usize = NUMBER + BIG_BYTES;
const PRODUCT: usize = MIDPOINT + BIG_BYTES;
/** 5^0, 5^13, 5^26 and so on, as big integers. */
const FIVES: usize = PRODUCT + BIG_BYTES;
/** For each power of ten, 16 bytes: its first 64 bits, and the power of two that the last of them stands for. */
const TENS: usize = FIVES + <usize>FIVES_COUNT * BIG_BYTES;

let hasTables: bool = false;

/**
 * Returns the nearest double, or Infinity, for the unsigned number at `text`. Its leading significant digits are
 * `digits` × 10^`power`, and `isCut` says that it has more.
 */
export function nearestDouble(text: usize, digits: u64, power: i32, isCut: bool): f64 {
  if (digits == 0 || power < POWER_MIN) return 0;
  if (power > POWER_MAX) return Infinity;
  if (!hasTables) fillTables();
  // In units of 2^scale, the number is at least `product` and less than `product + error`. Cutting the power and the
  // product loses less than 1 each. Cut digits lose less than 16, since 19 digits are shifted by at most 4 bits.
  const zeros = clz(digits);
  const product = upperHalf(digits << zeros, load<u64>(tenAt(power)));
  const scale = load<i32>(tenAt(power), 8) + 64 - <i32>zeros;
  const error: u64 = isCut ? 18 : 2;

  // A double keeps 53 bits, or fewer if it is subnormal.
  const dropped = max(11 - <i32>clz(product), UNIT_MIN - scale);
  if (dropped > 64) return 0;
  const halfBit = <u64>(dropped - 1);
  const half = (<u64>1) << halfBit;
  const rest = product & (half * 2 - 1);
  const mantissa = (product >> halfBit) >> 1;
  const unit = scale + dropped;
  // The difference wraps around if `rest` is larger.
  const isUp = half - rest < error ? roundsUp(text, power, mantissa, unit) : rest > half;
  // The mantissa's leading bit adds to the exponent, and so does a carry from rounding.
  const bits = ((<u64>(unit - UNIT_MIN)) << 52) + mantissa + u64(isUp);
  return bits >> 52 >= 0x7ff ? Infinity : reinterpret<f64>(bits);
}

/** True if the number is above (`mantissa` + ½) × 2^`unit`, or equals that and `mantissa` is odd. */
function roundsUp(text: usize, leadingPower: i32, mantissa: u64, unit: i32): bool {
  const power = leadingPower - max(readDigits(text) - LEADING_DIGITS, 0);
  setBig(MIDPOINT, mantissa * 2 + 1);
  // 10^n is 5^n × 2^n. Each factor goes to the side where it multiplies. Shifts by whole limbs are only counted.
  const twos = power - (unit - 1);
  multiplyAdd(twos < 0 ? MIDPOINT : NUMBER, 1 << (abs(twos) & 31), 0);
  const number = power > 0 ? timesFives(NUMBER, power) : NUMBER;
  const midpoint = power < 0 ? timesFives(MIDPOINT, -power) : MIDPOINT;
  const places = abs(twos) >> 5;
  const order = twos < 0 ? -compareShifted(midpoint, places, number) : compareShifted(number, places, midpoint);
  return order > 0 || (order == 0 && (hasTail || (mantissa & 1) == 1));
}

/** True if `readDigits` left out a digit other than zero. */
let hasTail: bool = false;

/** Reads up to DIGITS_MAX significant digits into NUMBER, nine at a time. Returns how many. */
function readDigits(text: usize): i32 {
  setBig(NUMBER, 0);
  hasTail = false;
  let count = 0;
  let group: u32 = 0;
  let factor: u32 = 1;
  for (let at = text; !hasTail; at++) {
    if (load<u8>(at) == 0x2e) continue;
    const digit = <u32>load<u8>(at) - 0x30;
    if (digit > 9) break;
    if (count == DIGITS_MAX) hasTail = digit != 0;
    else if (count != 0 || digit != 0) {
      count++;
      group = group * 10 + digit;
      factor *= 10;
      if (factor < 1_000_000_000) continue;
      multiplyAdd(NUMBER, factor, group);
      group = 0;
      factor = 1;
    }
  }
  multiplyAdd(NUMBER, factor, group);
  return count;
}

/** Returns the address of big × 5^power. It overwrites `big`. */
function timesFives(big: usize, power: i32): usize {
  multiplyAdd(big, smallFive(power % FIVES_STEP), 0);
  multiply(PRODUCT, big, FIVES + <usize>(power / FIVES_STEP) * BIG_BYTES);
  return PRODUCT;
}

/** Returns the upper 64 bits of a × b. */
function upperHalf(a: u64, b: u64): u64 {
  const low = <u64>u32.MAX_VALUE;
  const first = (a >> 32) * (b & low) + (((a & low) * (b & low)) >> 32);
  const second = (a & low) * (b >> 32) + (first & low);
  return (a >> 32) * (b >> 32) + (first >> 32) + (second >> 32);
}

function fillTables(): void {
  setBig(NUMBER, 1);
  for (let index = 0; index < FIVES_COUNT; index++) {
    memory.copy(FIVES + <usize>index * BIG_BYTES, NUMBER, BIG_BYTES);
    multiplyAdd(NUMBER, smallFive(FIVES_STEP), 0);
  }
  // NUMBER is 10^power × 2^shift, rounded down. The shift leaves even the smallest power more than 64 bits.
  const shift = 1280;
  setBig(NUMBER, 1);
  for (let bits = 0; bits < shift; bits += 16) multiplyAdd(NUMBER, 1 << 16, 0);
  for (let power = 0; power < POWER_MAX; power++) multiplyAdd(NUMBER, 10, 0);
  for (let power = POWER_MAX; power >= POWER_MIN; power--) {
    store<u64>(tenAt(power), leadingBits(NUMBER));
    store<i32>(tenAt(power), bitLength(NUMBER) - 64 - shift, 8);
    divide(NUMBER, 10);
  }
  hasTables = true;
}

function tenAt(power: i32): usize {
  return TENS + ((<usize>(power - POWER_MIN)) << 4);
}

function smallFive(power: i32): u32 {
  return load<u32>(SMALL_FIVES + ((<usize>power) << 2));
}
