/** Finds and names the groups that have offsets on a view's empty topic. */
import type { TopicReaders } from '../../connectors/kafka/client/offset-lookup.js';
import type { Commits } from '../../connectors/kafka/client/requests.js';
import { furthestOffsetOf } from '../../connectors/kafka/floor.js';
import { shortList } from '../../core/short-list.js';

/** A message names this many groups, and counts the others. */
const GROUPS_NAMED_MAX = 5;

/** Returns the groups that have an offset above 0 on the topic, with those offsets. */
export function groupsPastZeroIn({ commits }: TopicReaders, name: string): Map<string, Commits> {
  const groups = new Map<string, Commits>();
  for (const [group, read] of commits.get(name) ?? []) {
    const past = new Map([...read(furthestOffsetOf)].filter(([, offset]) => offset > 0));
    if (past.size > 0) groups.set(group, past);
  }
  return groups;
}

/** Such as "the groups audit, billing". */
export function formatGroupList(groups: readonly string[]): string {
  return `the group${groups.length > 1 ? 's' : ''} ${shortList(groups.toSorted(), GROUPS_NAMED_MAX)}`;
}
