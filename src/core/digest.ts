/**
 * Computes digests, as lower-case hex. A digest identifies a filter or a schema; detecting corruption is the job of a
 * checksum.
 */
import { createHash, hash } from 'node:crypto';

/**
 * SHA-256 over the domain name, one zero byte and the UTF-8 of the text, in lower-case hex (64 characters).
 *
 * The domain keeps digests of different things apart even where their texts are equal
 * (docs/contract/laser-filter.md §1).
 */
export function domainDigest(domain: string, text: string): string {
  return hash('sha256', `${domain}\0${text}`);
}

/** SHA-256 over the domain name, one zero byte and the parts one after another, in lower-case hex. */
export function bytesDigest(domain: string, parts: readonly Uint8Array[]): string {
  const digest = createHash('sha256').update(`${domain}\0`, 'utf8');
  for (const part of parts) digest.update(part);
  return digest.digest('hex');
}
