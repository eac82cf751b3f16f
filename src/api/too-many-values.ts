/** Rejects a body with too many values. The code is `too_large`, so that clients split the request and retry. */
import { refuse } from '../core/error-codes.js';
import { JSON_VALUES_MAX } from '../core/limits/limits.js';

export function refuseTooManyValues(): never {
  const detail =
    `The body has more than ${JSON_VALUES_MAX} values. Split it into several requests. ` +
    "In a list of records, each of a record's headers counts as up to nine values.";
  return refuse('too_large', detail, { limit: JSON_VALUES_MAX });
}
