/**
 * Warns of records that a search couldn't have found: deleted ones, and those without a timestamp, which no time range
 * includes.
 *
 * Invariant: for a view, a warning reveals no more about the source topic than the reported offset ranges do.
 */
import { asRefusal } from '../core/error-codes.js';
import { timestampOf } from '../engine/scan/pages/plain-page.js';
import { expressionEntry } from '../engine/scan/plan/expression-entry.js';
import type { Warning } from '../api/warnings.js';
import { keyMissWarnings } from './by-key/choice-warnings.js';
import type { Cursor } from './cursor/cursor.js';
import type { InnerSearch, SearchEnd, SearchQuery } from './query.js';
import { namesOf, type SearchedTopic } from './searched-topic.js';

export const RECORDS_DELETED = 'records_deleted';
export const RECORDS_WITHOUT_TIME = 'records_without_time';

/** Each probe costs a fetch, and a producer that writes no timestamps seldom writes to only one partition. */
const PROBED_PARTITIONS_MAX = 4;

/** Reads a partition's last record. The search is over by then, so a slow broker must not delay it for long. */
const LAST_RECORD: Omit<SearchQuery, 'log'> = {
  filter: expressionEntry('true'),
  order: 'newest',
  limit: 1,
  budgets: { deadlineMs: 1000, leaderWaitMs: 0 },
};

export interface TopicCursors {
  readonly topic: SearchedTopic;
  readonly cursors: readonly Cursor[];
}

/** True if deleted records need a warning. Without `since` they are expected, so only a topic with no match warns. */
export function needsLossWarning(sinceUs: number | undefined, { loss, totals }: SearchedTopic): boolean {
  return loss !== undefined && (sinceUs !== undefined || totals.matched === 0);
}

export async function missWarnings(
  query: SearchQuery,
  topics: readonly TopicCursors[],
  stop: SearchEnd['stop'],
  search: InnerSearch,
): Promise<Warning[]> {
  const { sinceUs, order, follow, isInner } = query;
  if (follow === true || isInner === true) return [];
  const isAtEnd = stop === 'end_of_range';
  const hasMetLoss = isAtEnd || (sinceUs !== undefined && order !== 'newest');
  const lossy = hasMetLoss ? topics.filter(({ topic }) => needsLossWarning(sinceUs, topic)) : [];
  const missed = topics.filter(({ topic }) => topic.totals.matched === 0);
  const untimed = isAtEnd && sinceUs !== undefined ? await untimedAmong(missed, search) : [];
  const ofKey = isAtEnd
    ? keyMissWarnings(
        topics.map(({ topic }) => topic),
        query,
      )
    : [];
  return [
    ...ofKey,
    ...(lossy.length > 0 ? [lossWarning(lossy)] : []),
    ...(untimed.length > 0 ? [timeWarning(untimed)] : []),
  ];
}

function lossWarning(lossy: readonly TopicCursors[]): Warning {
  const topics = lossy.map(({ topic }) => topic);
  const count = topics.reduce((sum, { loss }) => sum + loss!.partitions, 0);
  const all = lossy.reduce((sum, { cursors }) => sum + cursors.length, 0);
  const wholeFromUs = Math.max(...topics.map(({ loss }) => loss!.wholeFromUs));
  const time = new Date(wholeFromUs / 1000).toJSON() as string | null;
  const which = wholeFromUs > 0 && time !== null ? `records before ${time}` : 'the oldest records';
  const where = all > 1 ? `, in ${count} of ${all} partitions` : '';
  const hint = `Retention or a deletion has taken ${which} from ${namesOf(topics)}${where}. Matches may be gone.`;
  return { pointer: '', reason: RECORDS_DELETED, hint };
}

function timeWarning(topics: readonly SearchedTopic[]): Warning {
  const hint = `The newest records of ${namesOf(topics)} have no time, so a time range skips them. Search without one.`;
  return { pointer: '', reason: RECORDS_WITHOUT_TIME, hint };
}

/**
 * Returns the topics whose last record in some partition has no timestamp. It probes only partitions with an empty
 * range: elsewhere the search does read such records, if they follow a record of its time range.
 */
async function untimedAmong(topics: readonly TopicCursors[], search: InnerSearch): Promise<SearchedTopic[]> {
  const skipped = topics
    .flatMap(({ topic, cursors }) => ((topic.place.view ?? topic.timePath) === undefined ? cursors : []))
    .filter(({ range, problem }) => problem === undefined && range?.start === range?.end && range?.end !== 0);
  const untimed = new Set<SearchedTopic>();
  const probe = async ({ topic, partition }: Cursor): Promise<void> => {
    const log = { ...topic.place, partitions: [partition] };
    for await (const event of search({ log, ...LAST_RECORD }))
      if (event.kind === 'records' && timestampOf(event.records[0]!) <= 0) untimed.add(topic);
  };
  await Promise.all(skipped.slice(0, PROBED_PARTITIONS_MAX).map((cursor) => probe(cursor).catch(asRefusal)));
  return [...untimed];
}
