/** The warnings of a search with `key`: why it may have found nothing. */
import type { Warning } from '../../api/warnings.js';
import type { SearchQuery } from '../query.js';
import { type KeyChoice, namesOf, type SearchedTopic } from '../searched-topic.js';
import { keyExpression } from './key-expression.js';

export const KEY_ENCODING = 'key_encoding';

type Why = NonNullable<KeyChoice['why']>;

const QUOTE_ADVICE: Partial<Record<Why, string>> = {
  'in JSON quotes': 'Give the key with its quotes',
  'plain text': 'Give the key without quotes or braces',
};

/** Warns of the topics whose keys have another encoding than the given key. */
export function choiceWarnings(topics: readonly SearchedTopic[], key: string): Warning[] {
  const reasons = new Set(topics.flatMap(({ keyChoice }) => keyChoice?.why ?? []));
  const encodings = [...reasons].filter((why) => why !== 'unusual' && why !== 'missed');
  return encodings.map((why) => {
    const names = namesOf(topics.filter(({ keyChoice }) => keyChoice?.why === why));
    const advice = QUOTE_ADVICE[why] ?? `Leave the key out, and search for \`${keyExpression(key)}\``;
    const hint = `The sampled keys in ${names} are ${why}, and this one isn't. ${advice}.`;
    return { pointer: '', reason: KEY_ENCODING, hint };
  });
}

/** For a search that has reached its end. */
export function keyMissWarnings(
  topics: readonly SearchedTopic[],
  { key, latest, continuation }: SearchQuery,
): Warning[] {
  if (key === undefined) return [];
  const deleted = topics.filter(({ keyTombstone }) => keyTombstone !== undefined);
  if (deleted.length > 0) {
    const { partition, offset } = deleted[0]!.keyTombstone!;
    const place = deleted.length > 1 ? '' : `, at offset ${offset} of partition ${partition}`;
    const hint = `The key was deleted from ${namesOf(deleted)}: its latest record is a tombstone${place}.`;
    return [{ pointer: '', reason: 'key_deleted', hint }];
  }
  // Only a topic with a `keyChoice` records in the continuation token whether an earlier reply had a match.
  const mayHaveKey = ({ hasMatch, keyChoice, totals }: SearchedTopic): boolean =>
    hasMatch || (continuation !== undefined && keyChoice === undefined) || (latest === true && totals.examined > 0);
  if (topics.some(mayHaveKey)) return [];
  const hint =
    'No record with exactly this key matches. ' +
    `To find it in another spelling, or as a part of a key, search for \`${keyExpression(key, true)}\` instead.`;
  return [{ pointer: '', reason: 'key_not_found', hint }];
}
