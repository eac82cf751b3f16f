/** Serializes a filter that a program gives as an object to JSON text, and refuses what that text would lose. */
import { refuse } from '../core/error-codes.js';
import { exactText } from '../core/json/exact-text.js';

/**
 * A `bigint` becomes a number with all its digits, and bytes become base64. Throws `invalid_request` for a value that
 * JSON would drop or change, such as `undefined`, NaN or a Map.
 *
 * Only in `laser` may a member be `undefined`. Its optional members are settings with defaults, such as `fault_policy`,
 * and the service refuses a condition that lacks a member.
 */
export function documentText(filter: string | object, dialect = 'laser'): string {
  if (typeof filter === 'string') return filter;
  if (filter === undefined) refuse('invalid_request', 'The filter is undefined. Give one, such as cel`total > 900`.');
  return exactText(filter, (key, member) => {
    if (member === undefined && dialect !== 'laser')
      refuse('invalid_request', `In the filter, ${JSON.stringify(key)} is undefined. Give it a value, or omit it.`);
    if (typeof member === 'bigint' && dialect === 'iii' && !Number.isSafeInteger(Number(member)))
      refuse('invalid_request', `iii would round ${member}, which is beyond ±(2^53−1). Use cel to compare it exactly.`);
  });
}
