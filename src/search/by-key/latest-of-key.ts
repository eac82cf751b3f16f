/**
 * Finds the only record that a search with `key` and `latest` filters: of the key's last records in each partition, the
 * one with the highest timestamp. Among equal timestamps, the highest partition wins. It reads backwards and stores no
 * other keys, so their number doesn't matter.
 */
import { type Problem, Refusal } from '../../core/error-codes.js';
import { refuseClientGone } from '../../server/run/acquire.js';
import { partsOf, timestampOf } from '../../engine/scan/pages/plain-page.js';
import { expressionEntry } from '../../engine/scan/plan/expression-entry.js';
import { OVER_BUDGET, problemOf } from '../latest/latest-problems.js';
import type { TopicCursors } from '../miss-warnings.js';
import type { FoundRecord, InnerSearch, SearchQuery } from '../query.js';
import type { SearchedTopic } from '../searched-topic.js';

/** Now and then it yields how many records were read so far. */
type Steps<Result> = AsyncGenerator<number, Result, void>;

/** Shrinks the cursors' ranges to the key's latest record, or to nothing if that record is a tombstone. */
export async function* keepLatestOfKey(
  query: SearchQuery,
  { topic, cursors }: TopicCursors,
  search: InnerSearch,
): Steps<void> {
  if (cursors.every(({ latestDigest, problem }) => (latestDigest ?? problem) !== undefined)) return;
  const open = cursors.filter(
    ({ latestDigest, problem, needsWindow }) => needsWindow || (latestDigest ?? problem) === undefined,
  );
  const lookup = new KeyLookup(query, topic, search);
  const newest = yield* lookup.newestIn(cursors.map(({ partition }) => partition));
  // Any partition that can't be read may have a newer record than the others.
  if (lookup.problem !== undefined) return open.forEach((cursor) => cursor.fail(lookup.problem!));
  const isDeleted = newest !== undefined && partsOf(newest).payload === null;
  topic.keyTombstone = isDeleted ? { partition: newest.partition, offset: newest.offset } : undefined;
  const latest = isDeleted ? undefined : newest;
  for (const cursor of open) cursor.keepOnly(cursor.partition === latest?.partition ? latest.offset : undefined);
}

class KeyLookup {
  problem: Problem | undefined;
  readonly #query: SearchQuery;
  readonly #topic: SearchedTopic;
  readonly #search: InnerSearch;
  #examined = 0;

  constructor(query: SearchQuery, topic: SearchedTopic, search: InnerSearch) {
    this.#query = query;
    this.#topic = topic;
    this.#search = search;
  }

  /**
   * Finds a record in the key's likely partitions, or else in the others. A search with `since` is exact, so it then
   * searches the remaining partitions only from that record's timestamp on. That includes partitions that it has searched
   * already, because a newest-first search may miss a newer record that is followed by many older ones, as after a backfill.
   */
  async *newestIn(partitions: readonly number[]): Steps<FoundRecord | undefined> {
    const likely = this.#topic.keyPartitions ?? partitions;
    let newest = yield* this.#firstBackwards(likely);
    let others = newest === undefined ? partitions.filter((partition) => !likely.includes(partition)) : partitions;
    newest ??= yield* this.#firstBackwards(others);
    others = others.filter((partition) => partition !== newest?.partition);
    while (newest !== undefined) {
      const later = yield* this.#firstBackwards(others, timestampOf(newest) || this.#query.sinceUs);
      if (later === undefined) break;
      const last = yield* this.#firstBackwards([later.partition]);
      if (last !== undefined && (timestampOf(last) - timestampOf(newest) || last.partition - newest.partition) > 0)
        newest = last;
      others = others.filter((partition) => partition !== later.partition);
    }
    return newest;
  }

  async *#firstBackwards(partitions: readonly number[], sinceUs = this.#query.sinceUs): Steps<FoundRecord | undefined> {
    const { key, untilUs, offsets, outage, keyBudgets, mayRead } = this.#query;
    if (this.problem !== undefined || partitions.length === 0) return undefined;
    const events = this.#search({
      log: { ...this.#topic.place, partitions },
      filter: expressionEntry('true'),
      key,
      sinceUs,
      untilUs,
      offsets,
      outage,
      order: 'newest',
      limit: 1,
      readsToEnd: true,
      budgets: keyBudgets,
      mayRead: () => mayRead?.() !== false && this.#topic.mayRead(),
    });
    let found: FoundRecord | undefined;
    for await (const event of events) {
      if (event.kind === 'progress') yield this.#examined + event.totals.examined;
      else if (event.kind === 'problem') return void (this.problem = problemOf(event));
      else if (event.kind === 'records') [found] = event.records;
      else if (event.kind !== 'end') continue;
      else if (event.stop === 'cancelled') refuseClientGone();
      else if (event.problem || event.stop === 'budget') throw new Refusal(event.problem ?? OVER_BUDGET);
      else this.#examined += event.totals.examined;
    }
    return found;
  }
}
