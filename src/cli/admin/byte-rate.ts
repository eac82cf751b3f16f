/** Reads a view's byte rate from a flag or a file. */
import { readSize } from '../../config/setting.js';
import { refuse } from '../../core/error-codes.js';
import { BYTE_RATE_MIN } from '../../core/limits/catalog-limits.js';

/** Returns bytes per second, or null for `none`. `name` is the flag or key to mention in an error message. */
export function byteRateOf(given: unknown, name: string): number | null | undefined {
  if (given === undefined) return undefined;
  if (given === 'none') return null;
  const rate = readSize(given);
  if (rate !== undefined && rate >= BYTE_RATE_MIN) return rate;
  const forms = 'a number, a size such as "5 MiB" (KiB, MiB, GiB), or "none"';
  const fault = rate === undefined ? "can't be read as a size" : `must be at least ${BYTE_RATE_MIN} bytes a second`;
  refuse('invalid_request', `${name} ${fault}. Give ${forms}.`);
}
