/**
 * Reads a Java keystore (JKS). Numbers are big-endian. A name has a 2-byte length prefix, and a blob a 4-byte one.
 *
 *   store:        FEEDFEED, version 2 (4), count (4), entries, SHA-1 (20)
 *   entry:        1 (4), alias, date (8), key blob, count (4), certificates  |  2 (4), alias, date (8), certificate
 *   certificate:  type name, DER blob
 *   key blob:     DER that ends in an octet string of salt (20), masked PKCS#8 key, SHA-1 (20)
 */
import { createHash, createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';

const SHA1_BYTES = 20;
const KEY_ENTRY = 1;
/** Java puts these words into the store's digest. */
const DIGEST_WORDS = Buffer.from('Mighty Aphrodite');

export interface KeyStore {
  readonly trusted: X509Certificate[];
  /** A chain starts with the key's own certificate. `openKey` throws if its password is wrong. */
  readonly identities: { readonly chain: X509Certificate[]; openKey(): KeyObject }[];
}

/** Throws if the store is damaged or `password` is wrong. As in Java, certificates can be read without one. */
export function readJks(bytes: Buffer, password: string | undefined, keyPassword: string): KeyStore {
  const [body, digest] = [bytes.subarray(0, -SHA1_BYTES), bytes.subarray(-SHA1_BYTES)];
  if (password !== undefined && !sha1(password, DIGEST_WORDS, body).equals(digest)) throw new Error('wrong digest');
  let at = 8;
  const take = (length: number): Buffer => body.subarray(at, (at += length));
  const number = (): number => take(4).readUInt32BE();
  const skipName = (): void => void take(take(2).readUInt16BE());
  const certificate = (): X509Certificate => {
    skipName();
    return new X509Certificate(take(number()));
  };
  const store: KeyStore = { trusted: [], identities: [] };
  for (let left = number(); left > 0; left -= 1) {
    const kind = number();
    skipName();
    take(8);
    if (kind === KEY_ENTRY) {
      const blob = take(number());
      const chain: X509Certificate[] = [];
      for (let count = number(); count > 0; count -= 1) chain.push(certificate());
      store.identities.push({ chain, openKey: () => unmasked(blob, keyPassword) });
      store.trusted.push(...chain.slice(0, 1));
    } else store.trusted.push(certificate());
  }
  return store;
}

/** Decrypts a key by XOR with a mask. Each block of the mask is the SHA-1 of the password and the previous block. */
function unmasked(blob: Buffer, password: string): KeyObject {
  const members = afterDerHeader(blob);
  const sealed = afterDerHeader(members.subarray(2 + members[1]!));
  const key = Buffer.from(sealed.subarray(SHA1_BYTES, -SHA1_BYTES));
  let mask = sealed.subarray(0, SHA1_BYTES);
  for (let at = 0; at < key.length; at += 1) {
    if (at % SHA1_BYTES === 0) mask = sha1(password, mask);
    key[at]! ^= mask[at % SHA1_BYTES]!;
  }
  if (!sha1(password, key).equals(sealed.subarray(-SHA1_BYTES))) throw new Error('wrong digest');
  return createPrivateKey({ key, format: 'der', type: 'pkcs8' });
}

function afterDerHeader(der: Buffer): Buffer {
  return der.subarray(2 + Math.max(0, der[1]! - 0x80));
}

function sha1(password: string, ...parts: readonly Buffer[]): Buffer {
  return createHash('sha1').update(Buffer.from(password, 'utf16le').swap16()).update(Buffer.concat(parts)).digest();
}
