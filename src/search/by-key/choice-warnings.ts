/** The warnings of a search with `key`: which partitions it read, and why it may have found nothing. */
import { textLiteral } from '../../engine/scan/plan/expression-entry.js';
import type { Warning } from '../../api/warnings.js';
import { namesOf } from '../latest/key-warnings.js';
import type { SearchQuery } from '../query.js';
import type { KeyChoice, SearchedTopic } from '../searched-topic.js';
import { keyExpression } from './key-expression.js';

export const PARTITIONS_SKIPPED = 'partitions_skipped';
export const ALL_PARTITIONS = 'all_partitions_read';
export const KEY_ENCODING = 'key_encoding';

type Why = Extract<KeyChoice, { why: unknown }>['why'];

const QUOTE_ADVICE: Partial<Record<Why, string>> = {
  'in JSON quotes': 'Give the key with its quotes',
  'plain text': 'Give the key without quotes or braces',
};

export function choiceWarnings(topics: readonly SearchedTopic[], key: string): Warning[] {
  const whyOf = ({ keyChoice }: SearchedTopic): Why | undefined =>
    keyChoice && 'why' in keyChoice ? keyChoice.why : undefined;
  const reasons = new Set(topics.flatMap((topic) => whyOf(topic) ?? []));
  const warnings = Array.from(reasons, (why) => ({
    pointer: '',
    reason: why === 'unusual' || why === 'missed' ? ALL_PARTITIONS : KEY_ENCODING,
    hint: hintOf(why, namesOf(topics.filter((topic) => whyOf(topic) === why)), key),
  }));
  const narrowed = topics.find(({ keyPartitions, hasMatch }) => keyPartitions !== undefined && hasMatch);
  if (narrowed === undefined) return warnings;
  const { partitions, of } = narrowed.keyChoice as Extract<KeyChoice, { of: number }>;
  const which = `partition${partitions.length > 1 ? 's' : ''} ${partitions.join(', ')} of ${of}`;
  const hint =
    `The search covers only ${which} in ${narrowed.name}, where the usual clients put this key. ` +
    `To get its records from all, search for \`record.key == ${textLiteral(key)}\` instead.`;
  return [...warnings, { pointer: '', reason: PARTITIONS_SKIPPED, hint }];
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

function hintOf(why: Why, names: string, key: string): string {
  if (why === 'missed') return `The key's usual partitions in ${names} have no match, so the others are read too.`;
  if (why === 'unusual')
    return `Keys in ${names} aren't where the usual clients put them, as after partitions were added. So all are read.`;
  const advice = QUOTE_ADVICE[why] ?? `Leave the key out, and search for \`${keyExpression(key)}\``;
  return `The sampled keys in ${names} are ${why}, and this one isn't. ${advice}.`;
}
