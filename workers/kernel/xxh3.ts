/**
 * Computes the checksum of Iggy records: 64-bit XxHash3 with seed 0 and the default secret. The specification at
 * https://xxhash.com defines the constants and a separate algorithm for each range of lengths.
 *
 * It is in the kernel so that frames are checked while their bytes are in the cache, and because a library call costs
 * more than hashing a record. Input over 240 bytes is read in 64-byte stripes, with eight sums in four vectors.
 *
 * Invariant: nothing outside the input is read.
 */

const PRIME32_1: u64 = 0x9e3779b1;
const PRIME32_2: u64 = 0x85ebca77;
const PRIME32_3: u64 = 0xc2b2ae3d;
const PRIME64_1: u64 = ((<u64>0x9e3779b1) << 32) | 0x85ebca87;
const PRIME64_2: u64 = ((<u64>0xc2b2ae3d) << 32) | 0x27d4eb4f;
const PRIME64_3: u64 = ((<u64>0x165667b1) << 32) | 0x9e3779f9;
const PRIME64_4: u64 = ((<u64>0x85ebca77) << 32) | 0xc2b2ae63;
const PRIME64_5: u64 = ((<u64>0x27d4eb2f) << 32) | 0x165667c5;
const PRIME_MX1: u64 = ((<u64>0x16566791) << 32) | 0x9e3779f9;
const PRIME_MX2: u64 = ((<u64>0x9fb21c65) << 32) | 0x1e98df25;

// oxfmt-ignore
const SECRET: usize = memory.data<u8>([
  0xb8, 0xfe, 0x6c, 0x39, 0x23, 0xa4, 0x4b, 0xbe, 0x7c, 0x01, 0x81, 0x2c, 0xf7, 0x21, 0xad, 0x1c,
  0xde, 0xd4, 0x6d, 0xe9, 0x83, 0x90, 0x97, 0xdb, 0x72, 0x40, 0xa4, 0xa4, 0xb7, 0xb3, 0x67, 0x1f,
  0xcb, 0x79, 0xe6, 0x4e, 0xcc, 0xc0, 0xe5, 0x78, 0x82, 0x5a, 0xd0, 0x7d, 0xcc, 0xff, 0x72, 0x21,
  0xb8, 0x08, 0x46, 0x74, 0xf7, 0x43, 0x24, 0x8e, 0xe0, 0x35, 0x90, 0xe6, 0x81, 0x3a, 0x26, 0x4c,
  0x3c, 0x28, 0x52, 0xbb, 0x91, 0xc3, 0x00, 0xcb, 0x88, 0xd0, 0x65, 0x8b, 0x1b, 0x53, 0x2e, 0xa3,
  0x71, 0x64, 0x48, 0x97, 0xa2, 0x0d, 0xf9, 0x4e, 0x38, 0x19, 0xef, 0x46, 0xa9, 0xde, 0xac, 0xd8,
  0xa8, 0xfa, 0x76, 0x3f, 0xe3, 0x9c, 0x34, 0x3f, 0xf9, 0xdc, 0xbb, 0xc7, 0xc7, 0x0b, 0x4f, 0x1d,
  0x8a, 0x51, 0xe0, 0x4b, 0xcd, 0xb4, 0x59, 0x31, 0xc8, 0x9f, 0x7e, 0xc9, 0xd9, 0x78, 0x73, 0x64,
  0xea, 0xc5, 0xac, 0x83, 0x34, 0xd3, 0xeb, 0xc3, 0xc5, 0x81, 0xa0, 0xff, 0xfa, 0x13, 0x63, 0xeb,
  0x17, 0x0d, 0xdd, 0x51, 0xb7, 0xf0, 0xda, 0x49, 0xd3, 0x16, 0x55, 0x26, 0x29, 0xd4, 0x68, 0x9e,
  0x2b, 0x16, 0xbe, 0x58, 0x7d, 0x47, 0xa1, 0xfc, 0x8f, 0xf8, 0xb8, 0xd1, 0x7a, 0xd0, 0x31, 0xce,
  0x45, 0xcb, 0x3a, 0x8f, 0x95, 0x16, 0x04, 0x28, 0xaf, 0xd7, 0xfb, 0xca, 0xbb, 0x4b, 0x40, 0x7e,
]);

const STRIPE_BYTES: usize = 64;
/** After so many stripes the secret is used up, and the sums are mixed. */
const BLOCK_STRIPES: usize = 16;

/** Hashes the `length` bytes at address `at`. */
export function xxh3(at: usize, length: usize): u64 {
  if (length > 240) return hashStripes(at, length);
  if (length > 128) return hashUpTo240(at, length);
  if (length > 16) return hashUpTo128(at, length);
  return hashUpTo16(at, length);
}

function hashUpTo16(at: usize, length: usize): u64 {
  if (length > 8) {
    const low = load<u64>(at) ^ load<u64>(SECRET, 24) ^ load<u64>(SECRET, 32);
    const high = load<u64>(at + length - 8) ^ load<u64>(SECRET, 40) ^ load<u64>(SECRET, 48);
    return finish(<u64>length + bswap<u64>(low) + high + foldedProduct(low, high));
  }
  if (length >= 4) {
    const both = <u64>load<u32>(at + length - 4) + ((<u64>load<u32>(at)) << 32);
    let hash = both ^ load<u64>(SECRET, 8) ^ load<u64>(SECRET, 16);
    hash ^= rotl<u64>(hash, 49) ^ rotl<u64>(hash, 24);
    hash *= PRIME_MX2;
    hash ^= (hash >> 35) + <u64>length;
    hash *= PRIME_MX2;
    return hash ^ (hash >> 28);
  }
  let hash = load<u64>(SECRET, 56) ^ load<u64>(SECRET, 64);
  if (length > 0) {
    const middle = <u32>load<u8>(at + (length >> 1));
    const bytes = ((<u32>load<u8>(at)) << 16) | (middle << 24) | <u32>load<u8>(at + length - 1) | ((<u32>length) << 8);
    hash = <u64>(bytes ^ load<u32>(SECRET) ^ load<u32>(SECRET, 4));
  }
  hash ^= hash >> 33;
  hash *= PRIME64_2;
  hash ^= hash >> 29;
  hash *= PRIME64_3;
  return hash ^ (hash >> 32);
}

/** From both ends towards the middle, 16 bytes of each at a time. */
function hashUpTo128(at: usize, length: usize): u64 {
  const end = at + length;
  let hash = <u64>length * PRIME64_1 + mixed(at, SECRET) + mixed(end - 16, SECRET + 16);
  if (length > 32) hash += mixed(at + 16, SECRET + 32) + mixed(end - 32, SECRET + 48);
  if (length > 64) hash += mixed(at + 32, SECRET + 64) + mixed(end - 48, SECRET + 80);
  if (length > 96) hash += mixed(at + 48, SECRET + 96) + mixed(end - 64, SECRET + 112);
  return finish(hash);
}

function hashUpTo240(at: usize, length: usize): u64 {
  let hash = <u64>length * PRIME64_1;
  for (let i: usize = 0; i < 128; i += 16) hash += mixed(at + i, SECRET + i);
  hash = finish(hash);
  for (let i: usize = 128; i + 16 <= length; i += 16) hash += mixed(at + i, SECRET + i - 125);
  return finish(hash + mixed(at + length - 16, SECRET + 119));
}

function hashStripes(at: usize, length: usize): u64 {
  let a = i64x2(PRIME32_3, PRIME64_1);
  let b = i64x2(PRIME64_2, PRIME64_3);
  let c = i64x2(PRIME64_4, PRIME32_2);
  let d = i64x2(PRIME64_5, PRIME32_1);
  const last = at + length - STRIPE_BYTES;
  let secret = SECRET;
  let left = BLOCK_STRIPES;
  let isLast = false;
  do {
    // The last stripe ends with the input, may overlap the one before, and has a secret of its own.
    if (at >= last) {
      isLast = true;
      at = last;
      secret = SECRET + 121;
    }
    // Each sum adds its neighbour's raw input, and the product of the two halves of its own input XORed with the
    // secret. PERF: shuffles limit this loop, and multiplying two vectors together saves one shuffle for each.
    const inputA = v128.load(at);
    const inputB = v128.load(at, 16);
    const inputC = v128.load(at, 32);
    const inputD = v128.load(at, 48);
    const keyedA = v128.xor(inputA, v128.load(secret));
    const keyedB = v128.xor(inputB, v128.load(secret, 16));
    const keyedC = v128.xor(inputC, v128.load(secret, 32));
    const keyedD = v128.xor(inputD, v128.load(secret, 48));
    const lowAB = v128.shuffle<u32>(keyedA, keyedB, 0, 2, 4, 6);
    const highAB = v128.shuffle<u32>(keyedA, keyedB, 1, 3, 5, 7);
    const lowCD = v128.shuffle<u32>(keyedC, keyedD, 0, 2, 4, 6);
    const highCD = v128.shuffle<u32>(keyedC, keyedD, 1, 3, 5, 7);
    a = i64x2.add(i64x2.add(a, swapped(inputA)), i64x2.extmul_low_i32x4_u(lowAB, highAB));
    b = i64x2.add(i64x2.add(b, swapped(inputB)), i64x2.extmul_high_i32x4_u(lowAB, highAB));
    c = i64x2.add(i64x2.add(c, swapped(inputC)), i64x2.extmul_low_i32x4_u(lowCD, highCD));
    d = i64x2.add(i64x2.add(d, swapped(inputD)), i64x2.extmul_high_i32x4_u(lowCD, highCD));
    at += STRIPE_BYTES;
    secret += 8;
    left--;
    if (left == 0 && !isLast) {
      a = scrambled(a, SECRET + 128);
      b = scrambled(b, SECRET + 144);
      c = scrambled(c, SECRET + 160);
      d = scrambled(d, SECRET + 176);
      secret = SECRET;
      left = BLOCK_STRIPES;
    }
  } while (!isLast);
  const hash = merged(a, SECRET + 11) + merged(b, SECRET + 27) + merged(c, SECRET + 43) + merged(d, SECRET + 59);
  return finish(<u64>length * PRIME64_1 + hash);
}

function swapped(halves: v128): v128 {
  return v128.shuffle<u64>(halves, halves, 1, 0);
}

function scrambled(sums: v128, secret: usize): v128 {
  const keyed = v128.xor(v128.xor(sums, i64x2.shr_u(sums, 47)), v128.load(secret));
  return i64x2.mul(keyed, i64x2.splat(PRIME32_1));
}

function merged(sums: v128, secret: usize): u64 {
  return foldedProduct(
    <u64>i64x2.extract_lane(sums, 0) ^ load<u64>(secret),
    <u64>i64x2.extract_lane(sums, 1) ^ load<u64>(secret, 8),
  );
}

/** Mixes 16 bytes of input with 16 bytes of the secret. */
function mixed(at: usize, secret: usize): u64 {
  return foldedProduct(load<u64>(at) ^ load<u64>(secret), load<u64>(at, 8) ^ load<u64>(secret, 8));
}

/** Returns the XOR of the two halves of a 128-bit product. */
function foldedProduct(a: u64, b: u64): u64 {
  const aLow = a & 0xffffffff;
  const aHigh = a >> 32;
  const bLow = b & 0xffffffff;
  const bHigh = b >> 32;
  const lowLow = aLow * bLow;
  const highLow = aHigh * bLow;
  const lowHigh = aLow * bHigh;
  const cross = (lowLow >> 32) + (highLow & 0xffffffff) + lowHigh;
  const upper = (highLow >> 32) + (cross >> 32) + aHigh * bHigh;
  return (a * b) ^ upper;
}

function finish(hash: u64): u64 {
  hash ^= hash >> 37;
  hash *= PRIME_MX1;
  return hash ^ (hash >> 32);
}

/** True if the `length` bytes at address `at` hash to `high` × 2^32 + `low`. */
export function hasXxh3(at: usize, length: usize, high: u32, low: u32): bool {
  return xxh3(at, length) == (((<u64>high) << 32) | <u64>low);
}
