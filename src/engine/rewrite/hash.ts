/** The keyed hash of `hash` (docs/contract/hidden-fields.md "Hashes"). */
import { createHmac, createSecretKey, hkdfSync, type KeyObject } from 'node:crypto';
import type { Splice } from './splice.js';
import { spend } from './work.js';

export const HASH_BYTES = 16;

/** A UUID with its hyphens. */
export const HASH_TEXT_BYTES = 36;

const HEX_DIGITS = Buffer.from('0123456789abcdef');
const HYPHEN = 0x2d;

/** Consumers store hashes, so these two must never change. */
const CONTEXT_SALT = 'winnow.views.hash_context';
const CONTEXT_KEY_BYTES = 32;

export class Hasher {
  private readonly key: KeyObject;

  /** An empty context is the same as none. */
  constructor(secret: Uint8Array, context: string = '') {
    this.key = createSecretKey(context === '' ? secret : keyOfContext(secret, context));
  }

  /** Appends the hash of some bytes. The caller leaves an empty value and a placeholder as they are. */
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
    spend(3);
    const digest = createHmac('sha256', this.key).update(bytes.subarray(start, end)).digest();
    digest[6] = (digest[6]! & 0x0f) | 0x80;
    digest[8] = (digest[8]! & 0x3f) | 0x80;
    return digest;
  }
}

/**
 * An HMAC of the context under the secret would not do. A reader who may write to a base can have any bytes hashed by
 * a view without a context, and would see half of that key. HKDF takes the secret as its message, not as its key.
 */
function keyOfContext(secret: Uint8Array, context: string): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', secret, CONTEXT_SALT, context, CONTEXT_KEY_BYTES));
}
