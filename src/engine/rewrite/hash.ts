/** Computes the HMAC that replaces each field in a view's `hash` list (docs/contract/hidden-fields.md "Hashes"). */
import { createHmac, createSecretKey, hkdfSync, type KeyObject } from 'node:crypto';
import type { Splice } from './splice.js';
import { spend } from './work.js';

export const HASH_BYTES = 16;

/** The length of a hash as text: a UUID with its hyphens. */
export const HASH_TEXT_BYTES = 36;

const HEX_DIGITS = Buffer.from('0123456789abcdef');
const HYPHEN = 0x2d;

/** Consumers store hashes, so these two must never change. */
const CONTEXT_SALT = 'winnow.views.hash_context';
const CONTEXT_KEY_BYTES = 32;

export class Hasher {
  private readonly key: KeyObject;

  /** Each `context` derives a different key from the secret. With an empty context, the secret itself is the key. */
  constructor(secret: Uint8Array, context: string = '') {
    this.key = createSecretKey(context === '' ? secret : keyOfContext(secret, context));
  }

  /** Appends the hash as raw bytes. Callers don't hash an empty value or Debezium's placeholder for a missing value. */
  writeBytes(out: Splice, bytes: Uint8Array, start: number, end: number): void {
    out.copy(this.uuidOf(bytes, start, end), 0, HASH_BYTES);
  }

  /** Appends the hash of a string's UTF-8, formatted as a UUID. */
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
 * Derives the key with HKDF, because HMAC(secret, context) would leak. A consumer who can also write to a view's source
 * could have a view without a context hash the context string, and would see half of the derived key. HKDF avoids this
 * by using the secret as the HMAC's message, not as its key.
 */
function keyOfContext(secret: Uint8Array, context: string): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', secret, CONTEXT_SALT, context, CONTEXT_KEY_BYTES));
}
