/** For tests that need a view or a group whatever its check finds, such as a filter on records that don't fit it. */
import { REASON_CODES } from '../../src/api/warning-codes.js';
import { MISTAKES } from '../../src/views/http/check/filter-findings.js';

/** Both a request's member and a client's option. It doesn't widen. */
export const ANY_MISTAKE = {
  overrule: [
    ...Object.entries(REASON_CODES).flatMap(([reason, { level }]) => (level === 'mistake' ? [reason] : [])),
    ...MISTAKES,
  ],
};
