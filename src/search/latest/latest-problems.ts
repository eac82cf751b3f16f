/** The errors that keep a search with `latest` from finding a key's latest record. */
import type { Problem } from '../../core/error-codes.js';
import type { SearchProblem } from '../query.js';
import { RECORDS_REMOVED } from './latest-offsets.js';

export const OVER_BUDGET: Problem = {
  code: 'too_large',
  detail:
    "`latest` reads all keys in one request, and this range is beyond the service's limits.max_examined or " +
    'limits.max_examined_bytes. Search from a later time, or use winnow grep --latest without --address.',
  field: '/latest',
};

/** Returns the problem of all `partitions` of a topic, if the keys of one of them can't be read. */
export function problemOfTopic(problem: Problem, partition: number, partitions: number): Problem {
  if (partitions === 1) return problem;
  return { ...problem, detail: `Partition ${partition} may have the latest record of any key. ${problem.detail}` };
}

export function problemOf(event: SearchProblem): Problem {
  if ('problem' in event) return event.problem;
  if ('deleted' in event) return RECORDS_REMOVED;
  const detail = `The record at offset ${event.offset} can't be read (${event.reason}), and may be the latest of any key.`;
  return { code: 'unsupported', detail };
}
