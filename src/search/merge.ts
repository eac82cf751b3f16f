/**
 * Decides which partition of a search is next, plans the windows to read, and counts what they bring.
 *
 * The cursor with the lowest rank is next. If it holds a finding, that is delivered. Otherwise it has to be read first.
 *
 * Invariants:
 * - The held findings take at most twice the search's room, and the one that is next.
 * - A window that is read backwards counts only if it was read whole.
 */
import { Histogram } from '../core/histogram.js';
import { identityOfPage, markOfIdentity, stampOfIdentity } from '../core/log-identity.js';
import { AT_ONCE, type Cursor, type SearchFinding, type UpcomingWindow, type Window } from './cursor.js';
import {
  FIRST_WINDOW_OFFSETS,
  ROOM_BYTES_PER_RECORD,
  STRETCH_RECORDS,
  WINDOW_GROWTH,
  WINDOW_GROWTH_WITHOUT_LIMIT,
  WINDOWS_AT_ONCE,
} from './limits.js';
import type { SearchQuery, SearchStatus } from './query.js';
import type { Room } from './room.js';
import { compareTopics } from './searched-topic.js';
import { addTotals } from './totals.js';
import { isCounted, replyOf, sumOf, type WindowRead } from './window-scans.js';

/** A window looks for at least so many findings, whatever the limit, and for more once broken records were many. */
const FINDINGS_MIN = 16;

/** How many cursors after the next one may be read ahead. */
const READ_AHEAD_CURSORS = 64;

/** Keeps a window across a large gap within 32-bit arithmetic. */
const WIDTH_MAX = 2 ** 30;

export class Merge {
  /** The matches and the broken records that were delivered, in all topics. */
  matched = 0;
  #broken = 0;
  readonly #query: SearchQuery;
  readonly #room: Room;
  readonly #histogram: Histogram | undefined;
  /** The cursors that have something left to read or tell. The next one is the last. */
  #queue: Cursor[] = [];
  #partitions = 0;
  #heldBytes = 0;
  /** For a partition's first window, as the others suggest. After a stretch, their matches no longer wait for it. */
  #firstSize: Pick<Cursor, 'width' | 'bytesPerOffset'> | undefined;
  /** Of the last match that was delivered. */
  #lastRank = AT_ONCE;
  /** What is left of the budgets. Windows that are thrown away or read again use them up too. */
  readonly #left: { examined: number; bytes: number };

  constructor(query: SearchQuery, room: Room) {
    this.#query = query;
    this.#room = room;
    this.#histogram = query.wantsHistogram === true ? new Histogram() : undefined;
    this.#left = { examined: query.budgets?.examined ?? Infinity, bytes: query.budgets?.bytes ?? Infinity };
  }

  get next(): Cursor | undefined {
    return this.#queue.at(-1);
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** The rank of the first match that waits for its turn. */
  get waitingRank(): number | undefined {
    if (this.#heldBytes === 0) return undefined;
    return this.#queue.findLast(({ held }) => held.length > 0)?.rank;
  }

  /** How many matches wait for their turn, as far as the limit allows them. */
  get waiting(): number {
    let matches = 0;
    for (const { held } of this.#queue) for (const finding of held) matches += matchesIn(finding);
    return Math.min(matches, (this.#query.limit ?? Infinity) - this.matched);
  }

  /** Call it whenever cursors were changed from outside. `told` are those whose problem was delivered. */
  gather(cursors: readonly Cursor[], told: ReadonlySet<Cursor>): void {
    this.#partitions = cursors.length;
    this.#queue = cursors.filter((cursor) => hasMore(cursor) && !told.has(cursor)).toSorted((a, b) => compare(b, a));
  }

  /** Takes the next cursor's finding. If it holds none, it leaves the merge. */
  take(): SearchFinding | undefined {
    const cursor = this.#queue.pop()!;
    if (cursor.held.length === 0) return undefined;
    const finding = cursor.take();
    const { problem, rank, bytes } = finding;
    this.#heldBytes -= bytes;
    if (Number.isFinite(rank)) this.#lastRank = rank;
    const { totals } = cursor.topic;
    if (problem === undefined) {
      const matches = matchesIn(finding);
      this.matched += matches;
      totals.matched += matches;
      if (isCounted(finding)) this.#query.countBy!.take(finding.run);
    } else if ('deleted' in problem) {
      cursor.deleted += problem.deleted;
      totals.deleted += problem.deleted;
    } else {
      this.#broken += 1;
      totals.broken += 1;
    }
    this.#insert(cursor);
    return finding;
  }

  /**
   * Returns a window to read beside the `running` ones, if one is useful and the budgets allow it. Until the search has
   * moved, that is only the next cursor's, whatever the budgets.
   */
  plan(running: readonly Window[], hasMoved: boolean): Window | undefined {
    const least = hasMoved ? 0 : 1;
    const left = (name: 'examined' | 'bytes', windows: readonly Window[]): number =>
      Math.max(this.#left[name] - sumOf(windows, name), least);
    const judging = running.filter(({ kind }) => kind !== 'ahead');
    const examined = Math.min(left('examined', judging), this.#examinedMax);
    const bytes = Math.min(left('bytes', running), this.#room.bytes);
    const mayReadAhead = hasMoved && this.#heldBytes < this.#room.bytes;
    const cursor = this.#queue
      .slice(mayReadAhead ? -READ_AHEAD_CURSORS : -1)
      .findLast((one) => this.#wantsMore(one) && !running.some((window) => window.cursor === one));
    if (cursor === undefined || bytes === 0) return undefined;
    if (cursor.looksAhead) return this.#planAhead(cursor, bytes);
    if (examined === 0) return undefined;

    const { read, counted, end } = cursor;
    const offsets = this.#offsetsOf(cursor, examined, bytes);
    cursor.hasHadWindow = true;
    const window = {
      cursor,
      offsets,
      bytes,
      roomBytes: this.#room.bytes,
      bucketUs: this.#histogram?.widthUs,
      findings: Infinity,
    };
    if (cursor.isNewest) {
      const from = startBackwards(cursor, offsets);
      return { ...window, kind: 'newest', from, to: read, examined: Math.min(examined, read - from) };
    }
    return {
      ...window,
      kind: 'oldest',
      from: read,
      to: counted > read ? counted : end,
      // A broker's chunk may have more records than were expected.
      examined: Math.min(examined, offsets * WINDOW_GROWTH),
      ...(replyOf(this.#query) !== 'count' && { findings: this.#findingsWanted(cursor) }),
    };
  }

  /** Returns the `running` windows and those that will follow, the soonest first, if the search is sure to read them. */
  upcoming(running: readonly Window[]): UpcomingWindow[] {
    const readsOn = this.#readsAll && this.#query.order !== 'newest';
    // Otherwise only one window of each is certain, and fetching it early pays only if many can share a request.
    if (!readsOn && this.#partitions <= READ_AHEAD_CURSORS) return [];
    const isSure = (cursor: Cursor): boolean =>
      (this.#readsAll || cursor.rank === AT_ONCE) && this.#wantsMore(cursor) && !cursor.looksAhead;
    const waiting = this.#queue
      .slice(-READ_AHEAD_CURSORS)
      .filter((one) => isSure(one) && !running.some(({ cursor }) => cursor === one))
      .map((cursor) => ({ cursor, offsets: this.#offsetsOf(cursor, this.#examinedMax, this.#room.bytes) }));
    const windows = [...running.filter(({ kind }) => kind !== 'ahead'), ...waiting.toReversed()].map(
      ({ cursor, offsets }): UpcomingWindow => {
        const { read, end } = cursor;
        if (cursor.isNewest) return { cursor, offsets, from: startBackwards(cursor, offsets), to: read };
        return { cursor, offsets, from: read, to: readsOn ? end : Math.min(end, read + offsets) };
      },
    );
    const isAffordable = sumOf(windows, 'offsets') < this.#left.examined && this.#room.bytes < this.#left.bytes;
    return isAffordable ? windows : [];
  }

  get #readsAll(): boolean {
    return this.#query.limit === undefined && this.#query.follow !== true;
  }

  get #examinedMax(): number {
    return Math.floor(this.#room.bytes / ROOM_BYTES_PER_RECORD);
  }

  #offsetsOf(cursor: Cursor, examined: number, bytes: number): number {
    const { width, bytesPerOffset } = cursor.hasHadWindow ? cursor : (this.#firstSize ?? cursor);
    // Where the last window had no record, the budgets say nothing about offsets.
    const affordable = bytesPerOffset === 0 ? Infinity : Math.min(examined, Math.ceil(bytes / 2 / bytesPerOffset));
    return Math.min(width, affordable);
  }

  /** Sizes the cursor's next window by its last one, which was planned with `offsets` and has covered `span`. */
  #resize(cursor: Cursor, offsets: number, span: number, findings: readonly SearchFinding[]): void {
    const { bytesPerOffset } = cursor;
    const last = Math.max(offsets, Math.min(cursor.width, span));
    // No match is delivered until all partitions have had their turn, so each leaves the others a share of the budgets.
    const share = Math.floor(Math.min(this.#left.examined, this.#left.bytes / bytesPerOffset) / 2 / this.#partitions);
    const leap = this.#readsAll && bytesPerOffset > 0 ? Math.min(last * WINDOW_GROWTH_WITHOUT_LIMIT, share) : 0;
    const filling = Math.ceil((span * this.#findingsWanted(cursor)) / findings.length);
    cursor.width = Math.min(Math.max(last * WINDOW_GROWTH, leap), filling, WIDTH_MAX);
    if (!this.#readsAll && this.#partitions > READ_AHEAD_CURSORS) {
      // Where matches are rare, each of many partitions is spared its smallest window.
      const width = FIRST_WINDOW_OFFSETS * WINDOW_GROWTH;
      this.#firstSize =
        findings.length === 0 && bytesPerOffset > 0 && share >= width ? { width, bytesPerOffset } : undefined;
    }
    if (leap <= 0) return;
    const fitting = Math.floor((span * this.#room.bytes) / this.#partitions / 2 / sumOf(findings, 'bytes'));
    const width = Math.max(Math.min(leap, fitting, STRETCH_RECORDS), FIRST_WINDOW_OFFSETS);
    this.#firstSize = { width, bytesPerOffset };
  }

  /** No filter judges its records, so of the budgets only the bytes bound it. */
  #planAhead(cursor: Cursor, bytesLeft: number): Window {
    const { at, end, width, wanted } = cursor.ahead!;
    const bytes = Math.min(bytesLeft, wanted.bytes);
    const offsets = Math.min(width, wanted.records, Math.ceil(bytes / cursor.bytesPerOffset));
    const limits = { offsets, examined: Math.min(wanted.records, offsets * WINDOW_GROWTH), bytes, findings: Infinity };
    return { cursor, kind: 'ahead', from: at, to: end, ...limits, roomBytes: this.#room.bytes, bucketUs: undefined };
  }

  /** Takes in a window that was read. Returns false if that was in vain, and a narrower one has to be read. */
  apply(window: Window, read: WindowRead): boolean {
    if (window.kind !== 'ahead') return this.#applyToRange(window, read);
    this.#queue.splice(this.#queue.lastIndexOf(window.cursor), 1);
    this.#applyAhead(window, read);
    this.#insert(window.cursor);
    return true;
  }

  #applyAhead({ cursor, from, to }: Window, { reached, stop, pages, times, resume }: WindowRead): void {
    const ahead = cursor.ahead!;
    const [orders, bytes] = [times.map(({ order }) => order), sumOf(pages, 'examined_bytes')];
    this.#left.bytes -= bytes;
    // Offsets that were deleted meanwhile may have had older records too. In the range, they are reported.
    const deletedEnd = Math.min(from + sumOf(pages, 'skipped_offsets'), to);
    const end = orders.reduce((most, { lastOlder }) => Math.max(most, lastOlder + 1), deletedEnd);
    if (end > from && !cursor.mayExtend) return void (ahead.isBlocked = true);
    if (end > from) cursor.extend(from, end);
    ahead.advance(Math.max(reached, end), orders, sumOf(pages, 'examined'), bytes);
    if (stop === 'end_of_visible' && to === Infinity) ahead.end = ahead.at;
    ahead.width = Math.min(ahead.width * WINDOW_GROWTH, WIDTH_MAX);
    ahead.resume = resume;
    cursor.bytesPerOffset = bytes / Math.max(reached - from, 1);
  }

  #applyToRange({ cursor, from, to, offsets }: Window, read: WindowRead): boolean {
    const { reached, stop, pages, findings, times } = read;
    const [examined, bytes] = [sumOf(pages, 'examined'), sumOf(pages, 'examined_bytes')];
    const { isNewest } = cursor;
    this.#left.examined -= examined;
    this.#left.bytes -= bytes;
    if (isNewest && reached < to) {
      cursor.width =
        stop === 'oversized_record' ? to - reached : Math.max(1, Math.min(reached - from, (to - from) >> 1));
      return false;
    }
    if (cursor.read === cursor.counted) {
      const { totals } = cursor.topic;
      addTotals(totals, { examined: examined - sumOf(times, 'outside'), examinedBytes: bytes });
      for (const { unvalidated, left_out: leftOut } of pages) addTotals(totals, { unvalidated, leftOut });
      // A live search sees the same unfinished end with every poll.
      const torn = examined > 0 || this.#query.follow !== true ? sumOf(pages, 'torn_bytes') : 0;
      if (torn > 0) addTotals(totals, { torn_bytes: torn });
      if (replyOf(this.#query) === 'count') totals.matched += sumOf(pages, 'matched');
      for (const { histogram } of times) if (histogram) this.#histogram!.merge(histogram);
      const orders = times.map(({ order }) => order);
      cursor.ahead?.noteRange(orders, isNewest);
    }
    const span = Math.max(reached - from, 1);
    cursor.bytesPerOffset = bytes / span;
    if (findings.length > 0) cursor.bytesPerFinding = sumOf(findings, 'bytes') / findings.length;
    this.#resize(cursor, offsets, span, findings);
    // Backwards, the first page is the one that a cut would reach first.
    const isFixed = isNewest && (stampOfIdentity(cursor.identity) ?? markOfIdentity(cursor.identity)) !== undefined;
    if (!isFixed) cursor.identity = identityOfPage(pages.at(-1) ?? {}) ?? cursor.identity;
    cursor.resume = read.resume ?? cursor.resume;
    if (stop === 'until') cursor.ahead!.begin(reached, to);
    if (stop === 'until' || (stop === 'end_of_visible' && to === Infinity)) cursor.end = reached;

    const keepsOne = cursor.held.length === 0 && (cursor === this.next || this.#heldBytes < this.#room.bytes);
    const [room, heldBefore] = [this.#roomOf(cursor), cursor.heldBytes];
    this.#queue.splice(this.#queue.lastIndexOf(cursor), 1);
    cursor.noteTimes(times);
    cursor.advance(isNewest ? Math.min(from, findings.at(-1)?.from ?? from) : reached, findings, room, keepsOne);
    this.#heldBytes += cursor.heldBytes - heldBefore;
    this.#insert(cursor);
    return true;
  }

  /** Drops the held findings, but for those of partitions that can't be read again. Call `gather` afterwards. */
  dropHeld(): void {
    for (const cursor of this.#queue) {
      if (cursor.problem !== undefined) continue;
      this.#heldBytes -= cursor.heldBytes;
      cursor.dropHeld();
    }
  }

  status(cursors: readonly Cursor[], areAll: boolean): Omit<SearchStatus, 'totals' | 'heldBack'> {
    const slowest = this.#queue.reduce((lowest, { reachedRank }) => Math.min(lowest, reachedRank), Infinity);
    const rank = Math.max(this.#lastRank, this.#queue.length > 0 ? slowest : AT_ONCE);
    let [read, examined, all] = [0, 0, 0];
    for (const { start, end, next, counted, isNewest } of cursors) {
      read += isNewest ? end - next : next - start;
      examined += isNewest ? end - counted : counted - start;
      all += end - start;
    }
    const isKnown = areAll && all < Infinity && cursors.every(({ isMeasured }) => isMeasured);
    const shareOf = (offsets: number): number | undefined => (!isKnown ? undefined : all === 0 ? 1 : offsets / all);
    return {
      shareRead: shareOf(read),
      shareExamined: shareOf(examined),
      reachedUs: rank === AT_ONCE ? undefined : Math.abs(rank),
      histogram: this.#histogram?.counts(),
    };
  }

  /** With a limit, what is held may already be enough. Without one, reading ahead keeps the workers busy. */
  #wantsMore(cursor: Cursor): boolean {
    if (!cursor.needsWindow || cursor.problem !== undefined) return false;
    if (this.#query.limit === undefined) return cursor.heldBytes < this.#roomOf(cursor) / 2;
    return cursor.held.length === 0 && this.next!.held.length === 0;
  }

  /** Every partition has an equal share. Often only a few are busy, so they may also take a part of what is free. */
  #roomOf({ heldBytes }: Cursor): number {
    const free = this.#room.bytes - this.#heldBytes + heldBytes;
    return Math.max(this.#room.bytes / this.#partitions, free / (2 * WINDOWS_AT_ONCE));
  }

  /** It leaves some room free, because windows differ. */
  #findingsWanted(cursor: Cursor): number {
    const missing = Math.max((this.#query.limit ?? Infinity) - this.matched, FINDINGS_MIN, this.#broken);
    return Math.min(missing, Math.ceil(this.#roomOf(cursor) / 2 / cursor.bytesPerFinding));
  }

  #insert(cursor: Cursor): void {
    if (!hasMore(cursor)) return;
    const queue = this.#queue;
    let [low, high] = [0, queue.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (compare(queue[middle]!, cursor) > 0) low = middle + 1;
      else high = middle;
    }
    queue.splice(low, 0, cursor);
  }
}

/** Where a window of a search for the newest begins. It doesn't mix offsets that were counted with others. */
function startBackwards({ read, counted, start }: Cursor, offsets: number): number {
  return Math.max(read - offsets, counted < read ? counted : start);
}

function matchesIn(finding: SearchFinding): number {
  if (isCounted(finding)) return finding.run.matched;
  return finding.problem === undefined ? 1 : 0;
}

function hasMore({ held, needsWindow, problem }: Cursor): boolean {
  return held.length > 0 || needsWindow || problem !== undefined;
}

function compare(a: Cursor, b: Cursor): number {
  if (a.rank !== b.rank) return a.rank - b.rank;
  if (a.rank === AT_ONCE && hasRunNext(a) !== hasRunNext(b)) return hasRunNext(a) ? -1 : 1;
  // While nothing is known of their times, partitions take turns, so that a recent match in any of them is found early.
  const lead = a.rank === AT_ONCE && a.isNewest ? readFromEnd(a) - readFromEnd(b) : 0;
  return lead || compareTopics(a.topic, b.topic) || a.partition - b.partition;
}

function hasRunNext({ held }: Cursor): boolean {
  return held.length > 0 && isCounted(held.at(-1)!);
}

function readFromEnd({ held, problem, end, read }: Cursor): number {
  return held.length > 0 || problem !== undefined ? -1 : end - read;
}
