/** Says that the matches of a search with `latest` may be old states, because a key is in several partitions. */
import type { Warning } from '../../api/warnings.js';
import type { SearchedTopic } from '../searched-topic.js';

export const SPLIT_KEYS = 'key_in_several_partitions';
export const UNCOMPARED_KEYS = 'keys_not_compared';

/** Every `progress` event repeats the warnings, so they must stay short. */
const NAMED_TOPICS_MAX = 5;

export function keyWarnings(topics: readonly SearchedTopic[]): Warning[] {
  const warnings: Warning[] = [];
  const split = topics.filter(({ keySpread }) => keySpread !== undefined && keySpread.splitKeys > 0);
  if (split.length > 0) {
    const count = split.reduce((sum, { keySpread }) => sum + keySpread!.splitKeys, 0);
    const hint =
      `${count === 1 ? '1 key is' : `${count} keys are`} in several partitions of ${namesOf(split)}, as happens after ` +
      'partitions are added. Each partition gives its own last record of a key, so old states and deleted keys may ' +
      'be among the matches.';
    warnings.push({ pointer: '', reason: SPLIT_KEYS, hint });
  }
  const partial = topics.filter(({ keySpread }) => keySpread?.isPartial === true);
  if (partial.length > 0) {
    const hint =
      `Not all keys of ${namesOf(partial)} could be compared between partitions. ` +
      'A key that is in several has a last record in each.';
    warnings.push({ pointer: '', reason: UNCOMPARED_KEYS, hint });
  }
  return warnings;
}

export function namesOf(topics: readonly SearchedTopic[]): string {
  const names = topics.slice(0, NAMED_TOPICS_MAX).map(({ name }) => name);
  return names.join(', ') + (topics.length > names.length ? ` and ${topics.length - names.length} more` : '');
}
