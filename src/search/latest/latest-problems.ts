/** The errors that keep a search with `latest` from finding a key's latest record. */
import type { Problem } from '../../core/error-codes.js';
import type { SearchProblem } from '../query.js';
import { RECORDS_REMOVED } from './latest-offsets.js';

export const OVER_BUDGET: Problem = {
  code: 'too_large',
  detail:
    "`latest` reads all keys in one request, and this range is beyond the service's limits.max_examined or " +
    'limits.max_examined_bytes. Search fewer partitions or from a later time, or use winnow grep --latest without --address.',
  field: '/latest',
};

export function problemOf(event: SearchProblem): Problem {
  if ('problem' in event) return event.problem;
  if ('deleted' in event) return RECORDS_REMOVED;
  const detail = `The record at offset ${event.offset} can't be read (${event.reason}), and may be the latest of any key.`;
  return { code: 'unsupported', detail };
}
