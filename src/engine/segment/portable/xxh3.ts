/**
 * XxHash3-64 with seed 0 in JavaScript, for installations without the native library (see `../native-library.ts`).
 *
 * It takes the same steps as `workers/kernel/xxh3.ts`, with bigints. That is slow, but the kernel still hashes the
 * records in its own memory.
 */

const PRIME32_1 = 0x9e3779b1n;
const PRIME32_2 = 0x85ebca77n;
const PRIME32_3 = 0xc2b2ae3dn;
const PRIME64_1 = 0x9e3779b185ebca87n;
const PRIME64_2 = 0xc2b2ae3d27d4eb4fn;
const PRIME64_3 = 0x165667b19e3779f9n;
const PRIME64_4 = 0x85ebca77c2b2ae63n;
const PRIME64_5 = 0x27d4eb2f165667c5n;
const PRIME_MX1 = 0x165667919e3779f9n;
const PRIME_MX2 = 0x9fb21c651e98df25n;

const SECRET = viewOf(
  Buffer.from(
    'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221' +
      'b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
      'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb' +
      '170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e',
    'hex',
  ),
);

const STRIPE_BYTES = 64;
const BLOCK_STRIPES = 16;

/** Returns the hash as an unsigned integer. */
export function xxh64(bytes: Uint8Array): bigint {
  const input = viewOf(bytes);
  const { length } = bytes;
  if (length <= 16) return hashUpTo16(input, length);
  let hash = BigInt(length) * PRIME64_1;
  if (length <= 128) {
    for (let at = 0; 2 * at < length; at += 16) {
      hash += mixed(input, at, 2 * at) + mixed(input, length - 16 - at, 2 * at + 16);
    }
  } else if (length <= 240) {
    for (let at = 0; at < 128; at += 16) hash += mixed(input, at, at);
    hash = finish(hash) + mixed(input, length - 16, 119);
    for (let at = 128; at + 16 <= length; at += 16) hash += mixed(input, at, at - 125);
  } else {
    const sums = sumStripes(input, length);
    for (let lane = 0; lane < 8; lane += 2) {
      hash += foldedProduct(sums[lane]! ^ u64(SECRET, 11 + 8 * lane), sums[lane + 1]! ^ u64(SECRET, 19 + 8 * lane));
    }
  }
  return finish(hash);
}

function hashUpTo16(input: DataView, length: number): bigint {
  if (length > 8) {
    const low = u64(input, 0) ^ u64(SECRET, 24) ^ u64(SECRET, 32);
    const lowSwapped = input.getBigUint64(0) ^ SECRET.getBigUint64(24) ^ SECRET.getBigUint64(32);
    const high = u64(input, length - 8) ^ u64(SECRET, 40) ^ u64(SECRET, 48);
    return finish(BigInt(length) + lowSwapped + high + foldedProduct(low, high));
  }
  if (length >= 4) {
    let hash = (u32(input, length - 4) + (u32(input, 0) << 32n)) ^ u64(SECRET, 8) ^ u64(SECRET, 16);
    hash = wrapped((hash ^ rotated(hash, 49n) ^ rotated(hash, 24n)) * PRIME_MX2);
    return xorShifted((hash ^ ((hash >> 35n) + BigInt(length))) * PRIME_MX2, 28n);
  }
  let hash = u64(SECRET, 56) ^ u64(SECRET, 64);
  if (length > 0) {
    const bytes =
      (input.getUint8(length >> 1) << 24) | (input.getUint8(0) << 16) | (length << 8) | input.getUint8(length - 1);
    hash = BigInt(bytes >>> 0) ^ u32(SECRET, 0) ^ u32(SECRET, 4);
  }
  return xorShifted(xorShifted(xorShifted(hash, 33n) * PRIME64_2, 29n) * PRIME64_3, 32n);
}

function sumStripes(input: DataView, length: number): BigUint64Array {
  const sums = BigUint64Array.of(
    PRIME32_3,
    PRIME64_1,
    PRIME64_2,
    PRIME64_3,
    PRIME64_4,
    PRIME32_2,
    PRIME64_5,
    PRIME32_1,
  );
  const last = length - STRIPE_BYTES;
  for (let at = 0, stripe = 0; at < last; at += STRIPE_BYTES) {
    addStripe(sums, input, at, 8 * stripe);
    stripe = (stripe + 1) % BLOCK_STRIPES;
    if (stripe === 0)
      sums.set(sums.map((sum, lane) => (xorShifted(sum, 47n) ^ u64(SECRET, 128 + 8 * lane)) * PRIME32_1));
  }
  // The last stripe ends with the input, so it may overlap the one before.
  addStripe(sums, input, last, 121);
  return sums;
}

function addStripe(sums: BigUint64Array, input: DataView, at: number, secretAt: number): void {
  for (let lane = 0; lane < 8; lane += 1) {
    const value = u64(input, at + 8 * lane);
    const keyed = value ^ u64(SECRET, secretAt + 8 * lane);
    sums[lane ^ 1]! += value;
    sums[lane]! += (keyed & 0xffff_ffffn) * (keyed >> 32n);
  }
}

function mixed(input: DataView, at: number, secretAt: number): bigint {
  return foldedProduct(u64(input, at) ^ u64(SECRET, secretAt), u64(input, at + 8) ^ u64(SECRET, secretAt + 8));
}

function foldedProduct(a: bigint, b: bigint): bigint {
  const product = a * b;
  return wrapped(product) ^ (product >> 64n);
}

function finish(hash: bigint): bigint {
  return xorShifted(xorShifted(hash, 37n) * PRIME_MX1, 32n);
}

function xorShifted(value: bigint, bits: bigint): bigint {
  const low = wrapped(value);
  return low ^ (low >> bits);
}

function rotated(value: bigint, bits: bigint): bigint {
  return wrapped(value << bits) | (value >> (64n - bits));
}

function wrapped(value: bigint): bigint {
  return BigInt.asUintN(64, value);
}

function u64(view: DataView, at: number): bigint {
  return view.getBigUint64(at, true);
}

function u32(view: DataView, at: number): bigint {
  return BigInt(view.getUint32(at, true));
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
