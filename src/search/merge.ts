/**
 * Merges the findings (matches and problems) of a search's partitions by timestamp, and keeps the totals. Each
 * partition has a cursor, whose *rank* is the time of its next finding, actual or estimated (negated for newest-first).
 *
 * The cursor with the lowest rank is next. If it holds a finding, that is delivered. Otherwise it has to be read first.
 * For example, partition 0 holds a match of 10:06, and partition 1 was read up to 10:05. So 1 is next, and the match waits
 * until 1 has found an earlier one or is past 10:06.
 *
 * Invariant: the held findings take at most twice the search's memory allowance (`room.ts`), plus one finding of the
 * next cursor. That finding is always held, or a match larger than the allowance could never be delivered.
 */
import { Histogram } from '../core/histogram.js';
import type { Cursor } from './cursor/cursor.js';
import { AT_ONCE, type Finding, isTime, LAST, matchesIn } from './cursor/findings.js';
import type { WindowRead } from './cursor/span.js';
import { TASKS_AT_ONCE } from './limits.js';
import { replyOf, type SearchQuery, type SearchStatus } from './query.js';
import type { Room } from './room.js';
import { compareTopics } from './searched-topic.js';
import type { TopicSet } from './topic-set.js';
import { addTotals, sumOf } from './totals.js';
import type { Window } from './windows/window.js';

export class Merge {
  readonly #query: SearchQuery;
  readonly #room: Room;
  readonly #histogram: Histogram | undefined;
  readonly #topics: Pick<TopicSet, 'active'>;
  /** The cursors from which `#sorted` was made. Undefined if one of them has changed since. */
  #sortedFrom: readonly Cursor[] | undefined;
  #sorted: Cursor[] = [];
  /** The cursors whose problem was delivered. */
  readonly #told = new Set<Cursor>();
  #matched = 0;
  #broken = 0;
  #heldBytes = 0;
  /** The rank of the last match that was delivered. */
  #lastRank = AT_ONCE;

  constructor(query: SearchQuery, room: Room, topics: Pick<TopicSet, 'active'>) {
    this.#query = query;
    this.#room = room;
    this.#topics = topics;
    this.#histogram = query.wantsHistogram === true ? new Histogram() : undefined;
  }

  get next(): Cursor | undefined {
    return this.#queue.at(-1);
  }

  get partitions(): number {
    return this.#topics.active.length;
  }

  /** How many more matches the limit allows. */
  get missing(): number {
    return (this.#query.limit ?? Infinity) - this.#matched;
  }

  /** The broken records that were delivered, in all topics. */
  get broken(): number {
    return this.#broken;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  get bucketUs(): number | undefined {
    return this.#histogram?.widthUs;
  }

  /** The rank of the first match that waits for its turn, if that is a time. */
  get waitingRank(): number | undefined {
    const rank = this.#heldBytes === 0 ? undefined : this.#queue.findLast(({ held }) => held.next !== undefined)?.rank;
    return rank !== undefined && isTime(rank) ? rank : undefined;
  }

  /** How many matches wait for their turn, as far as the limit allows them. */
  get waiting(): number {
    const matches = this.#queue.reduce((sum, { held }) => sum + held.matches, 0);
    return Math.min(matches, this.missing);
  }

  /** Returns the cursors whose turn comes first, in that order. */
  soonest(count: number): Cursor[] {
    return this.#queue.slice(-count).reverse();
  }

  /**
   * The bytes that a cursor may hold: an equal share of the room, or more while the others leave it free. With 16 MiB
   * and 2,000 partitions, the share is 8 KiB. But if no other cursor holds anything, this one may hold 2 MiB.
   */
  bufferShareOf({ held }: Cursor): number {
    const free = this.#room.bytes - this.#heldBytes + held.bytes;
    return Math.max(this.#room.bytes / this.partitions, free / (2 * TASKS_AT_ONCE));
  }

  /**
   * Takes the next cursor's finding. A failed cursor that holds none leaves the queue instead. The result is then
   * undefined, and the caller delivers the cursor's problem.
   */
  take(): Finding | undefined {
    const cursor = this.#queue.pop()!;
    const finding = cursor.take();
    if (finding === undefined) return void this.#told.add(cursor);
    const { problem, run, rank, bytes } = finding;
    this.#heldBytes -= bytes;
    if (isTime(rank)) this.#lastRank = rank;
    const { totals } = cursor.topic;
    if (problem === undefined) {
      this.#matched += matchesIn(finding);
      totals.matched += matchesIn(finding);
      if (run !== undefined) this.#query.countBy!.take(run);
    } else if ('deleted' in problem) totals.deleted += problem.deleted;
    else {
      this.#broken += 1;
      totals.broken += 1;
    }
    this.#insert(cursor);
    return finding;
  }

  /** Applies the result of one scan to its cursor and to the totals. */
  apply(window: Window, read: WindowRead): void {
    const { cursor } = window;
    const { held } = cursor;
    const keepsOne = held.next === undefined && (cursor === this.next || this.#heldBytes < this.#room.bytes);
    const [roomBytes, heldBefore] = [this.bufferShareOf(cursor), held.bytes];
    this.#queue.splice(this.#queue.lastIndexOf(cursor), 1);
    if (window.kind === 'ahead') cursor.advanceAhead(window, read);
    else {
      if (!cursor.readsAgain) this.#count(cursor, read);
      cursor.advance(window, read, roomBytes, keepsOne);
    }
    this.#heldBytes += held.bytes - heldBefore;
    this.#insert(cursor);
  }

  /** Drops the held findings, except those of failed partitions, which can't be read again. */
  dropHeld(): void {
    for (const cursor of this.#queue) {
      if (cursor.state === 'failed') continue;
      this.#heldBytes -= cursor.held.bytes;
      cursor.dropHeld();
    }
  }

  /** `areAll` is false if the partitions of some topic aren't known. */
  status(cursors: readonly Cursor[], areAll: boolean): Omit<SearchStatus, 'totals' | 'heldBack'> {
    const slowest = this.#queue.reduce((lowest, { reachedRank }) => Math.min(lowest, reachedRank), LAST);
    const rank = Math.max(this.#lastRank, this.#queue.length > 0 ? slowest : AT_ONCE);
    const known = cursors.map(({ progress }) => progress).filter((progress) => progress !== undefined);
    const all = sumOf(known, 'all');
    const shareOf = (part: 'delivered' | 'examined'): number | undefined => {
      if (!areAll || known.length < cursors.length) return undefined;
      return all === 0 ? 1 : sumOf(known, part) / all;
    };
    return {
      shareRead: shareOf('delivered'),
      shareExamined: shareOf('examined'),
      reachedUs: rank === AT_ONCE ? undefined : Math.abs(rank),
      histogram: this.#histogram?.counts(),
    };
  }

  /**
   * The cursors that have something left to read or deliver, in reverse order, so that `pop` gives the next. `take` and
   * `apply` keep the order. After any other change, such as a failure or a new partition, they are sorted again.
   */
  get #queue(): Cursor[] {
    const cursors = this.#topics.active;
    if (cursors === this.#sortedFrom) return this.#sorted;
    for (const cursor of cursors) cursor.watch(this.#onChange);
    for (const cursor of this.#told) if (cursor.state !== 'failed') this.#told.delete(cursor);
    this.#sorted = cursors.filter((one) => hasMore(one) && !this.#told.has(one)).sort((a, b) => compare(b, a));
    this.#sortedFrom = cursors;
    return this.#sorted;
  }

  readonly #onChange = (): void => {
    this.#sortedFrom = undefined;
  };

  #count({ topic: { totals } }: Cursor, { pages, times }: WindowRead): void {
    const examined = sumOf(pages, 'examined');
    addTotals(totals, { examined: examined - sumOf(times, 'outside'), examinedBytes: sumOf(pages, 'examined_bytes') });
    for (const { unvalidated, left_out: leftOut } of pages) addTotals(totals, { unvalidated, leftOut });
    // With `follow`, every poll sees the same half-written tail of the log, so idle polls don't count it.
    const torn = examined > 0 || this.#query.follow !== true ? sumOf(pages, 'torn_bytes') : 0;
    if (torn > 0) addTotals(totals, { torn_bytes: torn });
    if (replyOf(this.#query) === 'count') totals.matched += sumOf(pages, 'matched');
    for (const { histogram } of times) if (histogram) this.#histogram!.merge(histogram);
  }

  #insert(cursor: Cursor): void {
    if (!hasMore(cursor)) return;
    const queue = this.#sorted;
    let [low, high] = [0, queue.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (compare(queue[middle]!, cursor) > 0) low = middle + 1;
      else high = middle;
    }
    queue.splice(low, 0, cursor);
  }
}

/** True if a cursor has a finding or a problem to deliver, and so needs no further scan first. */
export function hasNews({ held, problem }: Cursor): boolean {
  return held.next !== undefined || problem !== undefined;
}

function hasMore(cursor: Cursor): boolean {
  return hasNews(cursor) || cursor.needsWindow;
}

function compare(a: Cursor, b: Cursor): number {
  const rank = a.rank;
  const other = b.rank;
  if (rank !== other) return rank - other;
  if (rank === AT_ONCE && hasRunNext(a) !== hasRunNext(b)) return hasRunNext(a) ? -1 : 1;
  // While nothing is known of their times, partitions take turns, so that a recent match in any of them is found early.
  const lead = rank === AT_ONCE && a.isNewest ? readFromEnd(a) - readFromEnd(b) : 0;
  return lead || compareTopics(a.topic, b.topic) || a.partition - b.partition;
}

function hasRunNext({ held }: Cursor): boolean {
  return held.next?.run !== undefined;
}

function readFromEnd(cursor: Cursor): number {
  return hasNews(cursor) ? -1 : cursor.progress!.delivered;
}
