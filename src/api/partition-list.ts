/** Names partitions in a message. */
import { shortList } from '../core/short-list.js';

/** A message names this many, and counts the others. */
const PARTITIONS_NAMED_MAX = 10;

/** Such as "partitions 0, 2". */
export function listedPartitions(ids: readonly number[]): string {
  const sorted = ids.toSorted((a, b) => a - b);
  return `partition${ids.length > 1 ? 's' : ''} ${shortList(sorted, PARTITIONS_NAMED_MAX)}`;
}
