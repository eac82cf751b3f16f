/** What CBOR tags mean to the obvious decoder when it reads leniently (docs/contract/lenient-cbor.md). */
import { CBOR_BIGNUM_BYTES_MAX } from '../../core/limits/limits.js';
import type { Value } from '../value.js';

export const BIGNUM = 2n;
export const NEGATIVE_BIGNUM = 3n;
export const DECIMAL = 4n;

/** String references (25), shared values (29), packed CBOR (6, 51, 113) and the older records of `cbor-x` (105). */
const REFERENCES: readonly bigint[] = [6n, 25n, 29n, 51n, 105n, 113n];
/** The bundled strings and the records of `cbor-x`. */
const RECORDS_FIRST = 0xdff9n;
const RECORDS_LAST = 0xe0ffn;

/** True if the tag's content stands for data elsewhere. Without the tag, a filter would see a wrong value. */
export function isReference(tag: bigint): boolean {
  return REFERENCES.includes(tag) || (tag >= RECORDS_FIRST && tag <= RECORDS_LAST);
}

/** Returns the integer that a bignum's bytes stand for, or null if they are too many. */
export function bignumOf(tag: bigint, bytes: Uint8Array): bigint | null {
  if (bytes.subarray(0, -CBOR_BIGNUM_BYTES_MAX).some((byte) => byte !== 0)) return null;
  const stored = bytes.subarray(-CBOR_BIGNUM_BYTES_MAX).reduce((sum, byte) => (sum << 8n) + BigInt(byte), 0n);
  return tag === BIGNUM ? stored : -1n - stored;
}

/** Returns `mantissa` × 10^`exponent`: a 64-bit integer if it is written as one, else the nearest double or null. */
export function numberOf(mantissa: bigint, exponent = 0n): Value {
  if (exponent === 0n && mantissa >= -(2n ** 63n) && mantissa < 2n ** 64n) return mantissa;
  const nearest = Number(`${mantissa}e${exponent}`);
  return Number.isFinite(nearest) ? nearest : null;
}
