/** The keyed hash of `hash` (docs/contract/hidden-fields.md "Hashes"). */
import { createHmac, createSecretKey, type KeyObject } from 'node:crypto';
import type { Splice } from './splice.js';

export const HASH_BYTES = 16;

/** A UUID with its hyphens. */
export const HASH_TEXT_BYTES = 36;

const HEX_DIGITS = Buffer.from('0123456789abcdef');
const HYPHEN = 0x2d;

export class Hasher {
  private readonly key: KeyObject;

  constructor(secret: Uint8Array) {
    this.key = createSecretKey(secret);
  }

  /** Appends the hash of some bytes. The caller leaves an empty value as it is. */
  writeBytes(out: Splice, bytes: Uint8Array, start: number, end: number): void {
    out.copy(this.uuidOf(bytes, start, end), 0, HASH_BYTES);
  }

  /** Appends the hash of a text's UTF-8, as a text. */
  writeText(out: Splice, bytes: Uint8Array, start: number, end: number): void {
    const uuid = this.uuidOf(bytes, start, end);
    let to = out.reserve(HASH_TEXT_BYTES);
    for (let at = 0; at < HASH_BYTES; at++) {
      if (at === 4 || at === 6 || at === 8 || at === 10) out.bytes[to++] = HYPHEN;
      out.bytes[to++] = HEX_DIGITS[uuid[at]! >> 4]!;
      out.bytes[to++] = HEX_DIGITS[uuid[at]! & 0xf]!;
    }
  }

  /** The first HASH_BYTES have the version and variant bits of a UUID of version 8. */
  private uuidOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
    const digest = createHmac('sha256', this.key).update(bytes.subarray(start, end)).digest();
    digest[6] = (digest[6]! & 0x0f) | 0x80;
    digest[8] = (digest[8]! & 0x3f) | 0x80;
    return digest;
  }
}
