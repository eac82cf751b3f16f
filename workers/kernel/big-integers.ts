/**
 * Positive integers of up to 3,040 bits, for exact rounding in `workers/kernel/json/json-decimals.ts`.
 *
 * An integer is an address. The word there counts its 32-bit limbs, which follow from the lowest to the highest. The
 * highest limb is never zero. Callers make sure that results fit.
 */

export const BIG_BYTES: usize = 384;

export function setBig(big: usize, value: u64): void {
  store<i32>(big, (95 - <i32>clz(value)) >> 5);
  store<u64>(big, value, 4);
}

/** big = big × factor + plus. */
export function multiplyAdd(big: usize, factor: u32, plus: u32): void {
  const length = load<i32>(big);
  let carry = <u64>plus;
  for (let at = 0; at < length; at++) {
    carry += limb(big, at) * <u64>factor;
    setLimb(big, at, carry);
    carry >>= 32;
  }
  setLimb(big, length, carry);
  store<i32>(big, length + i32(carry != 0));
}

/** big = big ÷ divisor, rounded down. */
export function divide(big: usize, divisor: u64): void {
  const length = load<i32>(big);
  let rest: u64 = 0;
  for (let at = length - 1; at >= 0; at--) {
    rest = (rest << 32) | limb(big, at);
    setLimb(big, at, rest / divisor);
    rest %= divisor;
  }
  trim(big, length);
}

/** product = a × b. The product must have an address of its own. */
export function multiply(product: usize, a: usize, b: usize): void {
  const rows = load<i32>(a);
  const length = load<i32>(b);
  for (let row = 0; row < rows; row++) {
    const factor = limb(a, row);
    let carry: u64 = 0;
    for (let at = 0; at < length; at++) {
      carry += factor * limb(b, at) + (row == 0 ? 0 : limb(product, row + at));
      setLimb(product, row + at, carry);
      carry >>= 32;
    }
    setLimb(product, row + length, carry);
  }
  trim(product, rows + length);
}

/** Returns a number with the sign of a × 2^(32 × `places`) − b. So `places` shifts `a` left by whole limbs. */
export function compareShifted(a: usize, places: i32, b: usize): i32 {
  const length = load<i32>(b);
  const longer = load<i32>(a) + places - length;
  if (longer != 0) return longer;
  for (let at = length - 1; at >= 0; at--) {
    const own = at < places ? <u64>0 : limb(a, at - places);
    if (own != limb(b, at)) return own < limb(b, at) ? -1 : 1;
  }
  return 0;
}

export function bitLength(big: usize): i32 {
  const length = load<i32>(big);
  return (length << 5) - <i32>clz(<u32>limb(big, length - 1));
}

/** Returns the highest 64 bits of an integer that has more. */
export function leadingBits(big: usize): u64 {
  const top = load<i32>(big) - 1;
  const upper = (limb(big, top) << 32) | limb(big, top - 1);
  const zeros = clz(upper);
  return (upper << zeros) | (limb(big, top - 2) >> (32 - zeros));
}

/** Sets the length to `length` limbs, or to one less if the highest is zero. */
function trim(big: usize, length: i32): void {
  store<i32>(big, length - i32(limb(big, length - 1) == 0));
}

function limb(big: usize, at: i32): u64 {
  return <u64>load<u32>(big + ((<usize>at) << 2), 4);
}

function setLimb(big: usize, at: i32, value: u64): void {
  store<u32>(big + ((<usize>at) << 2), <u32>value, 4);
}
