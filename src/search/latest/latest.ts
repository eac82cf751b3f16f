/**
 * Finds each key's latest record for a search with `latest`.
 *
 * Before the search filters anything, an inner search reads the keys, one partition at a time. Of a key's last records
 * in each partition, the one with the highest timestamp is its latest. Only the offsets of those records are kept. The
 * main search then filters just those, so order, limits and counts work as usual.
 *
 * Invariants:
 * - A topic gives matches only if the keys of all its partitions were read. Any of them may replace a record elsewhere.
 * - If a latest record is deleted before the main search reads it, its partition gets a problem.
 * - A continuation token has a digest of the offsets, and resumes only if they are still the same.
 * - Cancelling takes effect within one slice of a scan, or one step of sorting.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Problem, Refusal, refuse } from '../../core/error-codes.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { NO_KEY } from '../../core/record/verdict.js';
import type { SliceKeys } from '../../engine/scan/task.js';
import { refuseClientGone } from '../../server/run/acquire.js';
import type { Cursor } from '../cursor/cursor.js';
import { rangeOf } from '../cursor/end.js';
import { TOPICS_MAX } from '../limits.js';
import type { TopicCursors } from '../miss-warnings.js';
import { isOfPartition } from '../problems.js';
import type { InnerSearch, SearchEnd, SearchQuery } from '../query.js';
import { keepLatestOfKey } from '../by-key/latest-of-key.js';
import { addTotals } from '../totals.js';
import { KeyTable } from './key-table.js';
import { LatestOffsets, RECORDS_REMOVED } from './latest-offsets.js';
import { OVER_BUDGET, problemOf, problemOfTopic } from './latest-problems.js';
import { KeyAccount, PROCESS_KEY_MEMORY } from './memory.js';

/**
 * Each round of `#readKeys` reads what was written during the round before. The last round reads records that are too
 * new to have been compacted.
 */
const ROUNDS_MAX = 4;

/** Caches the offsets of 4 million keys, so that a continuation needn't read the keys again. */
const KEPT_BYTES_MAX = 32 * 1024 * 1024;

/** The cache of each topic's offset lists, by the digests of all its partitions. */
export const KEPT_OFFSETS: RecentlyUsed<readonly (LatestOffsets | undefined)[]> = new RecentlyUsed(
  TOPICS_MAX,
  KEPT_BYTES_MAX,
);

/** Now and then it yields how many records' keys were read so far. */
type Steps<Result> = AsyncGenerator<number, Result, void>;

interface KeysRead {
  start: number;
  end: number;
  keyless: number;
  identity: string | undefined;
  /** In a continuation: the digest of the partition's own last records, which is what tokens up to 0.9.0 have. */
  ownDigest?: string;
}

type PartitionKeys = KeysRead & { readonly latest: LatestOffsets };

export class LatestRecords {
  // oxlint-disable-next-line no-unused-private-class-members -- The rule overlooks the `yield` that reads it.
  #keysRead = 0;
  readonly #query: SearchQuery;
  readonly #signal: AbortSignal;
  readonly #search: InnerSearch;
  readonly #account = new KeyAccount(PROCESS_KEY_MEMORY);
  /** What is left of `keyBudgets`. */
  readonly #left: { examined: number; bytes: number };

  /** Refuses a query that can't have `latest`. */
  constructor(query: SearchQuery, signal: AbortSignal, search: InnerSearch) {
    const place = { field: '/latest' };
    if (query.follow === true) refuse('invalid_request', 'A live search has no end, and so no latest records.', place);
    // The caller would learn of records that the group's filter hides.
    if (query.filter.group !== undefined) refuse('invalid_request', "`latest` can't be combined with `group`.", place);
    this.#query = query;
    this.#signal = signal;
    this.#search = search;
    this.#left = { examined: Infinity, bytes: Infinity, ...query.keyBudgets };
  }

  /** Gives each cursor of a topic its `latest` or a problem. */
  async *find({ topic, cursors }: TopicCursors): Steps<void> {
    if (this.#query.key !== undefined) return yield* keepLatestOfKey(this.#query, { topic, cursors }, this.#search);
    if (!cursors.some(({ needsWindow }) => needsWindow)) return;
    const kept = KEPT_OFFSETS.get(digestsOf(cursors));
    if (kept !== undefined) {
      this.#account.take(bytesOf(kept));
      return cursors.forEach((cursor, at) => kept[at] && cursor.judgeOnly(kept[at]));
    }
    // A continuation also needs the keys of the partitions that it has finished.
    const all = cursors.filter((cursor) => cursor.state !== 'caught up' || cursor.latestDigest !== undefined);
    const found = yield* this.#findIn(all);
    for (const [at, cursor] of all.entries()) {
      if (!('code' in found)) this.#apply(cursor, found[at]!);
      else if (cursor.needsWindow) cursor.fail(found);
    }
    if (cursors.some(({ problem }) => problem !== undefined)) return;
    const [digests, lists] = [digestsOf(cursors), cursors.map(({ latest }) => latest)];
    if (bytesOf(lists) <= KEPT_BYTES_MAX) KEPT_OFFSETS.set(digests, lists, bytesOf(lists) + digests.length);
  }

  close(): void {
    this.#account.giveBack();
  }

  /** Finds the latest offsets of each of a topic's partitions. */
  async *#findIn(cursors: readonly Cursor[]): Steps<PartitionKeys[] | Problem> {
    const failed = cursors.find(({ problem }) => problem !== undefined);
    if (failed !== undefined) return problemOfTopic(failed.problem!, failed.partition, cursors.length);
    const reads: KeysRead[] = [];
    let ofTopic: KeyTable | undefined;
    try {
      for (const [index, cursor] of cursors.entries()) {
        const table = new KeyTable(this.#account);
        ofTopic ??= table;
        try {
          const read = yield* this.#readKeys(cursor, (keys) => table.add(keys, index));
          if ('code' in read) return problemOfTopic(read, cursor.partition, cursors.length);
          if (cursor.latestDigest !== undefined && cursor.needsWindow) {
            const own = new LatestOffsets((yield* this.#inTurns(table.offsets()))[index]);
            this.#account.giveBack(own.bytes);
            read.ownDigest = own.digest;
          }
          reads.push(read);
          if (table !== ofTopic) yield* this.#inTurns(ofTopic.absorb(table));
        } finally {
          if (table !== ofTopic) table.close();
        }
      }
      const lists = yield* this.#inTurns(ofTopic!.offsets());
      return reads.map((read, index) => ({ ...read, latest: new LatestOffsets(lists[index]) }));
    } finally {
      ofTopic?.close();
    }
  }

  /** Records without a key are counted once, not again in a continuation. */
  #apply(cursor: Cursor, { latest, ownDigest, start, end, keyless, identity }: PartitionKeys): void {
    const { latestDigest } = cursor;
    if (latestDigest !== undefined && cursor.needsWindow && ![latest.digest, ownDigest].includes(latestDigest))
      return cursor.fail(RECORDS_REMOVED);
    cursor.judgeOnly(latest);
    if (latestDigest !== undefined) return;
    cursor.identify(identity ?? cursor.identity);
    cursor.measure(start, end);
    cursor.lookAhead(end, end);
    if (keyless > 0) addTotals(cursor.topic.totals, { leftOut: { [NO_KEY]: keyless } });
  }

  /** Lets the event loop run between the steps. Otherwise a cancellation couldn't be noticed. */
  async *#inTurns<Result>(steps: Generator<void, Result, void>): Steps<Result> {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      await nextTurn(undefined, { signal: this.#signal });
      yield this.#keysRead;
    }
  }

  /**
   * Passes a partition's keys to `take`. If the offsets have gaps, compaction may just have removed a key's record in
   * favour of one beyond the range's end. So unless that end was given, it also reads what was written meanwhile.
   */
  async *#readKeys(cursor: Cursor, take: (keys: SliceKeys) => void): Steps<KeysRead | Problem> {
    const { filter, schemas, checkOwner, sinceUs, untilUs, offsets: asked = {}, mayRead } = this.#query;
    const read: KeysRead = { start: Infinity, end: 0, keyless: 0, identity: undefined };
    const takeKeys: SearchQuery['takeKeys'] = (slices, { identity }) => {
      read.identity = identity;
      for (const keys of slices) {
        take(keys);
        read.keyless += keys.keyless;
        this.#keysRead += keys.ends.length + keys.keyless;
      }
    };
    const log = { ...cursor.topic.place, partitions: [cursor.partition] };
    const query = {
      log,
      filter,
      schemas,
      ...(checkOwner && { checkOwner }),
      sinceUs,
      untilUs,
      readsToEnd: true,
      countsOnly: true,
      takeKeys,
      outage: this.#query.outage,
      mayRead: () => mayRead?.() !== false && cursor.topic.mayRead(),
    };
    let offsets = cursor.latestDigest === undefined ? asked : rangeOf(cursor.range!.start, cursor.range!.end);
    const rounds = (untilUs ?? offsets.end) === undefined ? ROUNDS_MAX : 1;
    for (let round = 0; round < rounds; round++) {
      const ending = yield* this.#run({ ...query, offsets });
      if ('code' in ending) return ending;
      const { start, end } = ending.partitions[0]!.read!;
      read.start = Math.min(read.start, start);
      read.end = end;
      if (ending.totals.examined === end - start) break;
      offsets = { start: end };
    }
    return read;
  }

  /** Returns the search's end, or the problem of its partition. Throws what concerns all partitions. */
  async *#run(query: SearchQuery): Steps<SearchEnd | Problem> {
    let end!: SearchEnd;
    try {
      for await (const event of this.#search({ ...query, budgets: { ...this.#left } })) {
        if (event.kind === 'problem') return problemOf(event);
        if (event.kind === 'end') end = event;
        else yield this.#keysRead;
      }
    } catch (thrown) {
      if (thrown instanceof Refusal && isOfPartition(thrown.problem)) return thrown.problem;
      throw thrown;
    }
    if (end.problem !== undefined) throw new Refusal(end.problem);
    this.#left.examined -= end.totals.examined;
    this.#left.bytes -= end.totals.examinedBytes;
    if (end.stop === 'budget' || this.#left.examined < 0 || this.#left.bytes < 0) throw new Refusal(OVER_BUDGET);
    return end.stop === 'end_of_range' ? end : refuseClientGone();
  }
}

function digestsOf(cursors: readonly Cursor[]): string {
  return cursors.map(({ latestDigest }) => latestDigest).join();
}

function bytesOf(lists: readonly (LatestOffsets | undefined)[]): number {
  return lists.reduce((sum, list) => sum + (list?.bytes ?? 0), 0);
}
