/** Shortens an untrusted name for logging, in such a way that two different names never look the same. */
import { bytesDigest } from './digest.js';
import { isWellFormed } from './json/json-node.js';

/** 128 bits, so nobody finds a second name with the same ending. */
const DIGEST_DIGITS = 32;

/**
 * Returns a name of up to `lengthMax` UTF-16 units as it is. A longer one is cut there, and gets `…` and a digest of the
 * whole. That makes it longer than any name that wasn't cut. A name with half a surrogate pair gets U+FFFD and the digest
 * too, because strict readers of JSON would refuse its line.
 */
export function boundedName(name: string, lengthMax: number): string {
  if (name.length <= lengthMax && isWellFormed(name)) return name;
  const digest = bytesDigest('winnow.name', [Buffer.from(name, 'utf16le')]).slice(0, DIGEST_DIGITS);
  return `${name.slice(0, lengthMax).replaceAll(/\p{Surrogate}/gu, '\uFFFD')}…${digest}`;
}
