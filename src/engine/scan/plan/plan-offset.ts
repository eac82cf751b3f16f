/**
 * Reads offsets from requests, which may give them as numbers or as decimal strings.
 */
import { refuse } from '../../../core/error-codes.js';
import { OFFSET_MAX } from '../../../core/limits/limits.js';

/** Returns the offset as a number. Refuses one above OFFSET_MAX. */
export function parseRequestOffset(input: number | string, field: string): number {
  const offset = Number(input);
  if (offset > OFFSET_MAX) {
    refuse('invalid_request', `Offset ${input} is too large. The highest supported offset is ${OFFSET_MAX}.`, {
      field,
      limit: OFFSET_MAX,
      given: String(input),
    });
  }
  return offset;
}
