/**
 * Finds each key's latest record for a search with `latest`.
 *
 * Before the search filters anything, an inner search reads the keys, one partition at a time. Only the offset of each
 * key's last record is kept. The main search then filters just those, so order, limits and counts work as usual.
 *
 * Invariants:
 * - A partition gives matches only if all keys of its range were read.
 * - If a latest record is deleted before the main search reads it, its partition gets a problem.
 * - A continuation token has a digest of the offsets, and resumes only if they are still the same.
 * - A topic's `keySpread` (keys in several partitions) covers every partition that gives matches, also on resuming.
 * - Cancelling takes effect within one slice of a scan, or one step of sorting.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Problem, Refusal, refuse } from '../../core/error-codes.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { NO_KEY } from '../../core/record/verdict.js';
import { refuseClientGone } from '../../server/run/acquire.js';
import type { Cursor } from '../cursor/cursor.js';
import { rangeOf } from '../cursor/end.js';
import { PARTITIONS_MAX } from '../limits.js';
import type { TopicCursors } from '../miss-warnings.js';
import { isOfPartition } from '../problems.js';
import type { InnerSearch, SearchEnd, SearchQuery } from '../query.js';
import { keepLatestOfKey } from '../by-key/latest-of-key.js';
import { addTotals } from '../totals.js';
import { KeyTable } from './key-table.js';
import { LatestOffsets, RECORDS_REMOVED } from './latest-offsets.js';
import { OVER_BUDGET, problemOf } from './latest-problems.js';
import { KeyAccount, PROCESS_KEY_MEMORY } from './memory.js';
import { SeenKeys } from './seen-keys.js';

/**
 * Each round of `#readKeys` reads what was written during the round before. The last round reads records that are too
 * new to have been compacted.
 */
const ROUNDS_MAX = 4;

/** Caches the offsets of 4 million keys, so that a continuation needn't read the keys again. */
const KEPT_BYTES_MAX = 32 * 1024 * 1024;

/** The cache of offset lists, by their digests. */
export const KEPT_OFFSETS: RecentlyUsed<LatestOffsets> = new RecentlyUsed(PARTITIONS_MAX, KEPT_BYTES_MAX);

/** Now and then it yields how many records' keys were read so far. */
type Steps<Result> = AsyncGenerator<number, Result, void>;

interface KeysRead {
  start: number;
  end: number;
  keyless: number;
  identity: string | undefined;
}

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

  /**
   * Gives each cursor of a topic its `latest` or a problem, and the topic its `keySpread`. `onRead` is awaited after each
   * of those cursors.
   */
  async *find({ topic, cursors }: TopicCursors, onRead: (cursor: Cursor) => Promise<void>): Steps<void> {
    if (this.#query.key !== undefined) return yield* keepLatestOfKey(this.#query, { topic, cursors }, this.#search);
    const fresh = cursors.filter((cursor) => cursor.latestDigest === undefined && cursor.needsWindow);
    const known = cursors.filter((cursor) => cursor.latestDigest !== undefined);
    const all = [...fresh, ...known];
    const seen = new SeenKeys(this.#account);
    try {
      for (const cursor of all) {
        seen.isLastPartition = cursor === all.at(-1);
        const isFresh = cursor.latestDigest === undefined;
        // If a partition is first read in a continuation, the others' keys are read again to compare it with them.
        const isCompared = all.length > 1 && (isFresh || topic.keySpread === undefined);
        if (!cursor.needsWindow) {
          if (isCompared && !isFresh) yield* this.#compare(cursor, seen);
          continue;
        }
        yield* this.#findIn(cursor, isCompared ? seen : undefined);
        if (isFresh && cursor.problem === undefined) topic.keySpread = undefined;
        seen.isPartial ||= isCompared && !isFresh && cursor.problem !== undefined;
        await onRead(cursor);
      }
      topic.keySpread ??= { splitKeys: seen.splitKeys, isPartial: seen.isPartial };
    } finally {
      seen.close();
    }
  }

  close(): void {
    this.#account.giveBack();
  }

  /** Finds one partition's latest offsets. Records without a key are counted once, not again in a continuation. */
  async *#findIn(cursor: Cursor, seen: SeenKeys | undefined): Steps<void> {
    const { latestDigest } = cursor;
    const kept = latestDigest === undefined || seen !== undefined ? undefined : KEPT_OFFSETS.get(latestDigest);
    if (kept !== undefined) {
      this.#account.take(kept.bytes);
      return cursor.judgeOnly(kept);
    }
    const table = new KeyTable(this.#account, seen);
    try {
      const read = yield* this.#readKeys(cursor, table);
      if ('code' in read) return cursor.fail(read);
      const latest = new LatestOffsets(yield* this.#inTurns(table.offsets()));
      if (latest.bytes <= KEPT_BYTES_MAX) KEPT_OFFSETS.set(latest.digest, latest, latest.bytes);
      if (latestDigest !== undefined && latest.digest !== latestDigest) return cursor.fail(RECORDS_REMOVED);
      cursor.judgeOnly(latest);
      if (latestDigest !== undefined) return;
      cursor.identify(read.identity ?? cursor.identity);
      cursor.measure(read.start, read.end);
      cursor.lookAhead(read.end, read.end);
      if (read.keyless > 0) addTotals(cursor.topic.totals, { leftOut: { [NO_KEY]: read.keyless } });
    } finally {
      table.close();
    }
  }

  /** Lets the event loop run between the steps. Otherwise a cancellation couldn't be noticed. */
  async *#inTurns<Result>(steps: Generator<void, Result, void>): Steps<Result> {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      await nextTurn(undefined, { signal: this.#signal });
      yield this.#keysRead;
    }
  }

  /** Reads the keys of a finished partition, only to detect keys that are in several partitions. */
  async *#compare(cursor: Cursor, seen: SeenKeys): Steps<void> {
    const table = new KeyTable(this.#account, seen);
    try {
      if (cursor.problem !== undefined || 'code' in (yield* this.#readKeys(cursor, table))) seen.isPartial = true;
    } finally {
      table.close();
    }
  }

  /**
   * Reads a partition's keys into `table`. If the offsets have gaps, compaction may just have removed a key's record in
   * favour of one beyond the range's end. So unless that end was given, it also reads what was written meanwhile.
   */
  async *#readKeys(cursor: Cursor, table: KeyTable): Steps<KeysRead | Problem> {
    const { filter, schemas, checkOwner, sinceUs, untilUs, offsets: asked = {}, mayRead } = this.#query;
    const read: KeysRead = { start: Infinity, end: 0, keyless: 0, identity: undefined };
    const takeKeys: SearchQuery['takeKeys'] = (slices, { identity }) => {
      read.identity = identity;
      for (const keys of slices) {
        table.add(keys);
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
      cursor.noteHeldBack(cursor.isHeldBack === true || ending.heldBack.length > 0);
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
    return end.isComplete ? end : refuseClientGone();
  }
}
