/** Names partitions in a message. */

/** A message names this many, and counts the others. */
const PARTITIONS_NAMED_MAX = 10;

/** Such as "partitions 0, 2". */
export function listedPartitions(ids: readonly number[]): string {
  const named = ids.toSorted((a, b) => a - b).slice(0, PARTITIONS_NAMED_MAX);
  const more = ids.length > named.length ? ` and ${ids.length - named.length} more` : '';
  return `partition${ids.length > 1 ? 's' : ''} ${named.join(', ')}${more}`;
}
