/**
 * Plans what a search reads next, within the request's budgets and the search's memory allowance (its *room*). A
 * *window* is an offset range of one partition, a *task* is one job that scans windows, a *cursor* is the position in a
 * partition, and a *chunk* is the data of one fetch. *Findings* are matches and problems.
 *
 * A large window has a task of its own. Small ones share a task if their chunks were fetched ahead, because a task costs
 * more than a few hundred records do. So 2,000 partitions of 500 records take about 150 tasks.
 *
 * Invariant: until the search has made progress (`hasMoved`), it reads only the window of the cursor that is next in
 * the merge order, and it reads that window even if the budgets are used up.
 */
import type { WindowChunks } from '../chunks/window-chunks.js';
import type { Cursor } from '../cursor/cursor.js';
import { AT_ONCE } from '../cursor/findings.js';
import type { Span, WindowRead } from '../cursor/span.js';
import { MANY_PARTITIONS, READ_IN_VAIN_BYTES, ROOM_BYTES_PER_RECORD, WINDOW_GROWTH } from '../limits.js';
import type { Merge } from '../merge.js';
import { replyOf, type SearchQuery } from '../query.js';
import type { Room } from '../room.js';
import { sumOf } from '../totals.js';
import type { UpcomingWindow, Window } from './window.js';
import { WindowSizes } from './window-sizes.js';

/** A window looks for at least this many findings, even if the limit is lower. Many broken records raise it. */
const FINDINGS_MIN = 16;

/** How many cursors may be read ahead, besides those that are being read. */
const READ_AHEAD_CURSORS = 128;

/** A window of up to this many expected bytes may share a task. Above it, a task's overhead is a few percent. */
const SMALL_WINDOW_BYTES = 1024 * 1024;

/** A window in a shared task may examine this many times its expected bytes, so that it seldom ends early. */
const SMALL_WINDOW_SLACK = 4;

/** What windows may still use up. */
interface Budget {
  examined: number;
  bytes: number;
}

export interface Task {
  readonly windows: readonly Window[];
  /** True if the windows' chunks were prefetched, so they need no ordinary scan. Always true for several windows. */
  readonly hasChunks: boolean;
}

type Chunks = Pick<WindowChunks, 'link' | 'hasChunk' | 'isInTheWay' | 'offsetsMax'>;

export class Planner {
  readonly #query: SearchQuery;
  readonly #merge: Merge;
  readonly #room: Room;
  readonly #chunks: Chunks;
  readonly #sizes: WindowSizes;
  /** What is left of the request's budgets. Windows that are discarded or read again count too. */
  readonly #left: Budget;
  /** By their cursors: the windows that were planned, and aren't `done`. */
  readonly #running = new Map<Cursor, Window>();
  /** The cursors whose running windows share a task. */
  readonly #sharing = new Set<Cursor>();
  /** The cursors whose next window needs a task of its own. */
  readonly #alone = new Set<Cursor>();
  /** The bytes examined since the last window that had a finding. */
  #bytesInVain = 0;

  constructor(query: SearchQuery, merge: Merge, room: Room, chunks: Chunks) {
    this.#chunks = chunks;
    this.#query = query;
    this.#merge = merge;
    this.#room = room;
    this.#sizes = new WindowSizes(this.#readsAll);
    this.#left = { examined: query.budgets?.examined ?? Infinity, bytes: query.budgets?.bytes ?? Infinity };
  }

  /** The most bytes that the running windows may examine. */
  get runningBytes(): number {
    return sumOf([...this.#running.values()], 'bytes');
  }

  /** Returns one more task, unless no window is useful or the budgets allow none. */
  plan(hasMoved: boolean): Task | undefined {
    const { hasChunk, isInTheWay } = this.#chunks;
    const mayReadAhead = hasMoved && this.#merge.heldBytes < this.#room.bytes;
    const waiting = this.#waiting(mayReadAhead ? this.#horizon : 1);
    const cursors = waiting.some(isInTheWay) ? waiting.filter(isInTheWay) : waiting;
    const budget = this.#budgetOfTask(hasMoved);
    const [first] = cursors;
    if (first === undefined || budget.bytes === 0 || (budget.examined === 0 && first.state === 'reading'))
      return undefined;
    const isSmall = this.#shareOf(first, budget) !== undefined;
    const shared = isSmall && hasChunk(first) ? this.#share(cursors.filter(hasChunk), budget) : [];
    // Don't spend a task on one small window: once the running tasks free memory, many chunks are fetched together.
    if (isSmall && shared.length <= 1 && this.#sharing.size > 0 && this.#isSure(first)) return undefined;
    const windows = shared.length > 1 ? shared : [this.#windowOf(first, this.#offsetsOf(first, budget), budget)];
    for (const window of windows) this.#running.set(window.cursor, window);
    if (windows === shared) for (const { cursor } of shared) this.#sharing.add(cursor);
    const hasChunks = hasMoved && hasChunk(first) && !this.#needsOwnScan(first, windows[0]!);
    this.#alone.delete(first);
    return { windows, hasChunks };
  }

  /** Returns the running windows and those that will follow, the soonest first, if the search is sure to read them. */
  upcoming(): UpcomingWindow[] {
    const readsOn = this.#readsAll && this.#query.order !== 'newest';
    // Unless the search reads everything oldest-first, only one window per partition is certain. Prefetching that
    // window pays off only with many partitions, or on a high-latency link.
    if (!readsOn && this.#merge.partitions <= MANY_PARTITIONS && this.#chunks.link.hasLongRoundTrip !== true) return [];
    const budget = { examined: this.#examinedMax, bytes: this.#room.bytes };
    const waiting = this.#waiting(this.#horizon).filter((cursor) => this.#isSure(cursor));
    const windows: UpcomingWindow[] = [];
    let offsetsLeft = this.#room.bytes < this.#left.bytes ? this.#left.examined : 0;
    for (const cursor of [...this.#running.keys(), ...waiting]) {
      const running = this.#running.get(cursor);
      const offsets = running?.offsets ?? this.#offsetsOf(cursor, budget);
      const { kind, from, to } = running ?? cursor.nextSpan(offsets);
      offsetsLeft -= Math.min(offsets, to - from);
      if (offsetsLeft <= 0) break;
      windows.push({
        cursor,
        kind,
        offsets,
        from,
        to: readsOn && kind === 'oldest' ? to : Math.min(to, from + offsets),
      });
    }
    return windows;
  }

  /** Call it when a window's task is over, whatever came of it. */
  done({ cursor }: Window): void {
    this.#running.delete(cursor);
    this.#sharing.delete(cursor);
  }

  /** Updates budgets and sizes. Returns false if a newest-first window was incomplete, and must be retried narrower. */
  learn(window: Window, read: WindowRead): boolean {
    const { cursor, kind, from, to } = window;
    const { reached, stop, pages } = read;
    // A look-ahead (kind `ahead`) only checks timestamps past `until`. It runs no filter, so only its bytes count.
    if (kind !== 'ahead') this.#left.examined -= sumOf(pages, 'examined');
    this.#left.bytes -= sumOf(pages, 'examined_bytes');
    this.#bytesInVain = read.findings.length > 0 ? 0 : this.#bytesInVain + sumOf(pages, 'examined_bytes');
    if (kind === 'newest' && reached < to) {
      const fitting = Math.max(1, Math.min(reached - from, (to - from) >> 1));
      this.#sizes.narrow(cursor, stop === 'oversized_record' ? to - reached : fitting);
      return false;
    }
    const findings = (): number => this.#findingsWanted(cursor);
    const { partitions } = this.#merge;
    this.#sizes.learn(window, read, { partitions, roomBytes: this.#room.bytes, findings, ...this.#left });
    return true;
  }

  /** Retries only the upper half of a newest-first window that hit corrupt data. False if it can't be halved. */
  halve({ cursor, kind, from, to }: Window): boolean {
    if (kind !== 'newest' || to - from <= 1) return false;
    this.#sizes.narrow(cursor, (to - from) >> 1);
    return true;
  }

  /** Gives the cursor's next window a task of its own, because a shared task has left this one unread. */
  readAlone({ cursor }: Window): void {
    this.#alone.add(cursor);
  }

  /**
   * True if the search is expected to read its whole range. On a high-latency link that is also assumed of a search
   * with a limit that has long found nothing: reading too much costs less than a round trip for each window.
   */
  get #readsAll(): boolean {
    const isLikely = this.#bytesInVain > READ_IN_VAIN_BYTES && this.#chunks.link.hasLongRoundTrip === true;
    return (this.#query.limit === undefined || isLikely) && this.#query.follow !== true;
  }

  get #examinedMax(): number {
    return Math.floor(this.#room.bytes / ROOM_BYTES_PER_RECORD);
  }

  get #horizon(): number {
    return this.#running.size + READ_AHEAD_CURSORS;
  }

  /** Of the first `count` cursors in the merge order, returns those that need a window and have none running. */
  #waiting(count: number): Cursor[] {
    return this.#merge.soonest(count).filter((cursor) => !this.#running.has(cursor) && this.#wantsMore(cursor));
  }

  /** With a limit, the buffered matches may already be enough. Without one, reading ahead keeps the workers busy. */
  #wantsMore(cursor: Cursor): boolean {
    if (!cursor.needsWindow) return false;
    if (this.#query.limit === undefined) return cursor.held.bytes < this.#merge.bufferShareOf(cursor) / 2;
    return cursor.held.next === undefined && this.#merge.next!.held.next === undefined;
  }

  /** True if the search can't end before it has read the cursor's next window. */
  #isSure(cursor: Cursor): boolean {
    return this.#readsAll || cursor.rank === AT_ONCE;
  }

  #budgetOfTask(hasMoved: boolean): Budget {
    const least = hasMoved ? 0 : 1;
    const running = [...this.#running.values()];
    const judging = running.filter(({ kind }) => kind !== 'ahead');
    return {
      examined: Math.min(Math.max(this.#left.examined - sumOf(judging, 'examined'), least), this.#examinedMax),
      bytes: Math.min(Math.max(this.#left.bytes - sumOf(running, 'bytes'), least), this.#room.bytes),
    };
  }

  /** Returns as many small windows as one task's budget covers. */
  #share(cursors: readonly Cursor[], budget: Budget): Window[] {
    const windows: Window[] = [];
    const left = { ...budget };
    for (const cursor of cursors) {
      const own = this.#shareOf(cursor, budget);
      if (own === undefined) continue;
      if (cursor.state === 'reading') left.examined -= own.examined;
      left.bytes -= own.bytes;
      if (left.examined < 0 || left.bytes < 0) break;
      windows.push(this.#windowOf(cursor, this.#offsetsOf(cursor, budget), own));
    }
    return windows;
  }

  /** Returns what a cursor's next window may use up in a shared task, or undefined if it needs one of its own. */
  #shareOf(cursor: Cursor, budget: Budget): Budget | undefined {
    const offsets = this.#offsetsOf(cursor, budget);
    const span = cursor.nextSpan(offsets);
    const length = span.to - span.from;
    const bytes = Math.ceil(Math.min(offsets, length) * this.#sizes.of(cursor).bytesPerOffset);
    if (this.#needsOwnScan(cursor, span) || bytes === 0 || bytes > SMALL_WINDOW_BYTES) return undefined;
    return { examined: Math.min(offsets * WINDOW_GROWTH, length), bytes: bytes * SMALL_WINDOW_SLACK };
  }

  /**
   * True if the window needs an ordinary scan. A group's filter and stored offsets are checked for each partition. A
   * view's chunks list its broken records and the work it did, which only an ordinary scan accounts for.
   */
  #needsOwnScan(cursor: Cursor, { isOpenEnded, seeksCut }: Span): boolean {
    const isOfGroupOrView = this.#query.filter.group !== undefined || cursor.topic.place.view !== undefined;
    return isOfGroupOrView || isOpenEnded || seeksCut || this.#alone.has(cursor);
  }

  #offsetsOf(cursor: Cursor, { examined, bytes }: Budget): number {
    const { width, bytesPerOffset } = this.#sizes.of(cursor);
    if (cursor.state === 'looking ahead') {
      const wanted = cursor.wantedAhead;
      return Math.min(width, wanted.records, Math.ceil(Math.min(bytes, wanted.bytes) / bytesPerOffset));
    }
    // If the last window had no records (a gap in the offsets), the budgets can't be converted into offsets.
    if (bytesPerOffset === 0) return width;
    return Math.min(width, examined, Math.ceil(bytes / 2 / bytesPerOffset), this.#chunks.offsetsMax(cursor));
  }

  /**
   * PERF: the span's members are copied one by one, because `...span` would cost more than all the rest of the plan.
   */
  #windowOf(cursor: Cursor, offsets: number, budget: Budget): Window {
    const { kind, from, to, isOpenEnded, start, seeksCut } = cursor.nextSpan(offsets);
    // A look-ahead runs no filter, so the byte budget limits it but the record budget doesn't.
    const wanted = kind === 'ahead' ? cursor.wantedAhead : { records: budget.examined, bytes: budget.bytes };
    return {
      cursor,
      kind,
      from,
      to,
      isOpenEnded,
      start,
      seeksCut,
      offsets,
      // When reading oldest-first, allow extra records: a broker's chunk may have more than were expected.
      examined: Math.min(wanted.records, kind === 'newest' ? to - from : offsets * WINDOW_GROWTH),
      bytes: Math.min(wanted.bytes, budget.bytes),
      findings: kind === 'oldest' && replyOf(this.#query) !== 'count' ? this.#findingsWanted(cursor) : undefined,
      roomBytes: this.#room.bytes,
      bucketUs: kind === 'ahead' ? undefined : this.#merge.bucketUs,
    };
  }

  /** How many findings a window should return. Their size is a guess, so they fill only half the cursor's memory. */
  #findingsWanted(cursor: Cursor): number {
    const merge = this.#merge;
    const missing = Math.max(merge.missing, FINDINGS_MIN, merge.broken);
    return Math.min(missing, Math.ceil(merge.bufferShareOf(cursor) / 2 / this.#sizes.bytesPerFinding(cursor)));
  }
}
