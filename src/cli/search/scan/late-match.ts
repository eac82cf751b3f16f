/** `winnow scan --until` stops at the first record from that time on. This checks that no older match follows it. */
import type { ScanQuery } from '../../../engine/scan/plan/query.js';
import { search } from '../../../search/search.js';
import { logOf } from '../../input/list.js';
import { createCliContext, type LocalEngine } from '../../local-engine.js';

/** Returns why the scan that stopped at the offset `next` may have missed a match, or undefined if it hasn't. */
export async function findLateMatch(
  { runner, clock }: LocalEngine,
  { place, filters, schemas, start, until }: ScanQuery,
  next = typeof start === 'object' && 'offset' in start ? Number(start.offset) : 0,
): Promise<string | undefined> {
  const query = { log: logOf(place), filter: filters[0]!, schemas, untilUs: Number(until?.timestamp), limit: 1 };
  const signal = new AbortController().signal;
  for await (const event of search(runner, { ...query, offsets: { start: next } }, createCliContext(clock), signal)) {
    if (event.kind === 'records')
      return `stopped at --until, but the later offset ${event.records[0]!.offset} has an older match. winnow grep finds all.`;
    if (event.kind === 'problem' || (event.kind === 'end' && !event.isComplete)) break;
    if (event.kind === 'end') return undefined;
  }
  return "stopped at --until, and couldn't rule out older matches at later offsets. winnow grep says why.";
}
