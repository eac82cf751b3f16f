/**
 * Reads the `Winnow-Shard` header (docs/contract/scan-protocol.md §1). A shard is the caller's unit of isolation:
 * admission limits each shard separately, and shards take turns on the workers.
 */
import { refuse } from '../../core/error-codes.js';
import { SHARD_NAME_BYTES_MAX } from '../../core/limits/service-limits.js';

/** The shard of a request without the header. */
export const DEFAULT_SHARD = 'default';

const SHARD_PATTERN = /^[A-Za-z0-9._/:-]+$/;

/**
 * Returns the shard's name. Throws `invalid_request` unless it has 1 to 64 characters of `[A-Za-z0-9._/:-]`. A repeated
 * header arrives as a list or joined by commas, so it is refused too.
 */
export function shardOf(header: string | readonly string[] | undefined): string {
  if (header === undefined) return DEFAULT_SHARD;
  if (typeof header !== 'string' || !SHARD_PATTERN.test(header)) {
    refuse(
      'invalid_request',
      `Invalid Winnow-Shard header. Send it once, with 1 to ${SHARD_NAME_BYTES_MAX} characters from [A-Za-z0-9._/:-].`,
    );
  }
  if (header.length > SHARD_NAME_BYTES_MAX) {
    refuse(
      'invalid_request',
      `The Winnow-Shard header has ${header.length} bytes, but the limit is ${SHARD_NAME_BYTES_MAX}. Use a shorter name.`,
      {
        limit: SHARD_NAME_BYTES_MAX,
        given: header.length,
      },
    );
  }
  return header;
}
