/**
 * Fetches and buffers the records that a search reads from a remote log, such as Kafka. All topics share the buffers.
 *
 * A *window* is the offset range of one partition that one scan reads. A *chunk* is the record batches that one fetch
 * returned for that partition. A *cursor* is the search's position in a partition. `roomBytes` is the search's current
 * memory allowance (`../room.ts`). A window gets each chunk in one of three ways:
 * - The chunk was *kept* in memory, because the partition's previous window ended in the middle of it.
 * - The chunk was *prefetched* while other windows were being scanned.
 * - The chunk is fetched when the scan asks for it.
 */
import { PROCESS_CLOCK } from '../../core/clock.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { VIEW_FAULTS_MAX } from '../../core/limits/broker-limits.js';
import { WINDOW_WORK_MAX } from '../../core/limits/expression-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { LogState } from '../../core/same-log.js';
import type { LogChunk, RecordFault } from '../../engine/source/log-chunk.js';
import type { FetchedLog } from '../../connectors/remote/log-reading.js';
import type { RemotePartition } from '../../connectors/remote/remote-log.js';
import { reuseReplyMemory } from '../../connectors/remote/reply-memory.js';
import type { Cursor } from '../cursor/cursor.js';
import { PARTITIONS_MAX, QUICK_FETCH_MS, RECORD_BYTES_GUESS, ROOM_BYTES_MAX, TASKS_AT_ONCE } from '../limits.js';
import { BROKER_FIELD } from '../problems.js';
import type { UpcomingWindow, Window } from '../windows/window.js';
import { FetchSizes, type Link } from './fetch-sizes.js';
import { LeaderWait } from './leader-wait.js';
import { type PrefetchedRange, Prefetches } from './prefetches.js';

/**
 * Prefetched chunks may take this many times `roomBytes`. That includes the prefetched chunks that are being scanned,
 * for which each concurrent task is allowed half of `roomBytes`.
 */
const PREFETCH_ROOMS = TASKS_AT_ONCE / 2;

/** The most chunks per window whose buffers are recycled: the kept chunk, and one that the window fetches. */
const REUSED_CHUNKS_MAX = 2;

/** A chunk that covers the offsets from `first` up to, but not including, `nextOffset`. */
type Chunk = LogChunk & { readonly first: number };

export interface WindowLog extends FetchedLog {
  /** Only if the topic is a view: the records that the view failed to process, in the chunks read so far. */
  readonly faults: readonly RecordFault[];
}

export class WindowChunks {
  readonly link: Link;
  readonly #deadlineAtMs: number;
  /** The opened partitions. This map and the ones below are keyed by `Cursor.key`: partition number and topic. */
  readonly #logs = new Map<string, Promise<RemotePartition>>();
  readonly #sizes: FetchSizes;
  readonly #prefetches = new Prefetches();
  /** For each partition, a chunk that its next window may still need. */
  readonly #kept = new RecentlyUsed<Chunk>(PARTITIONS_MAX, ROOM_BYTES_MAX);
  /** For each partition, the chunks that its running window is scanning. `settle` recycles their buffers. */
  readonly #inUse = new Map<string, Set<Chunk>>();
  #canPrefetch = false;

  /** After `deadlineAtMs`, a failed fetch no longer waits for the election of a new partition leader. */
  constructor(link: Link = {}, deadlineAtMs = Infinity) {
    this.link = link;
    this.#sizes = new FetchSizes(link);
    this.#deadlineAtMs = deadlineAtMs;
  }

  get keptBytes(): number {
    return this.#kept.totalWeight + this.#prefetches.bytes;
  }

  /**
   * The most offsets that the cursor's next window may span. A newest-first search can only use a window that was
   * fetched completely, so the window must fit into one task's share of the burst that the rate limit allows.
   */
  offsetsMax({ key, isNewest }: Cursor): number {
    return isNewest ? this.#sizes.offsetsIn(key, this.#sizes.burstBytes / TASKS_AT_ONCE) : Infinity;
  }

  /**
   * Returns the reader from which the window's scan pulls its chunks, or undefined if the log isn't read in chunks.
   * Unless the window is read newest-first, the reader ends after one chunk, so no chunk is split between windows.
   */
  async logOf(window: Window, signal: AbortSignal): Promise<WindowLog | undefined> {
    const { cursor, kind, from, to, roomBytes } = window;
    const { key, topic } = cursor;
    if (topic.log.openChunks === undefined) return undefined;
    const leaderWait = (): LeaderWait => new LeaderWait(topic, this.#deadlineAtMs);
    const kept = this.#kept.get(key);
    this.#kept.delete(key);
    const inUse = new Set(kept && [kept]);
    this.#inUse.set(key, inUse);
    const [log, state] = await leaderWait().retried(signal, async () => {
      const opened = await this.#open(cursor, signal);
      return [opened, await opened.stateFor([], [cursor.identity], signal).catch(marked)] as const;
    });
    const faults: RecordFault[] = [];
    let work = 0;
    const next: FetchedLog['reading']['next'] = async ({ offset }, ending) => {
      const fits = kept && (kept.mayOverlap === true || offset === from ? kept.first <= offset : kept.first === offset);
      const fetch = (): Promise<Chunk> => this.#fetch(log, window, offset, kept, ending);
      const chunk = fits && offset < kept.nextOffset ? kept : await leaderWait().retried(ending, fetch);
      // A newest-first window may span any number of chunks, so only the first few are held for buffer recycling.
      if (inUse.size < REUSED_CHUNKS_MAX) inUse.add(chunk);
      if (offset === from) this.#kept.set(key, chunk, memoryOf(chunk));
      this.#kept.trim(roomBytes);
      for (const fault of chunk.faults ?? []) if (fault.offset >= offset) faults.push(fault);
      if (chunk !== kept) work += chunk.work ?? 0;
      const goesOn = kind === 'newest' && faults.length < VIEW_FAULTS_MAX && work < WINDOW_WORK_MAX;
      // Prefetched chunks can overlap. Cut off the repeated batches, or the scan would report the log as corrupt.
      const overlaps = offset > from && chunk.first < offset && offset < chunk.nextOffset;
      const rest = (overlaps ? log.restOf?.(chunk, offset) : undefined) ?? chunk;
      return { ...rest, end: goesOn ? to : Math.min(to, chunk.nextOffset) };
    };
    return { reading: { next }, faults, state };
  }

  /**
   * True if the chunk for the cursor's next window is in memory or being prefetched. The window can then be scanned in
   * one worker task together with other partitions' windows.
   */
  readonly hasChunk = (cursor: Cursor): boolean => {
    const [ranges, isKept] = [this.#prefetches.of(cursor.key).length, this.#kept.has(cursor.key)];
    return this.#comesInParts(cursor) ? ranges === 1 && !isKept : ranges > 0 || (this.#canPrefetch && isKept);
  };

  /**
   * True if the link has high latency and the cursor's prefetched chunk has arrived. Such a chunk should be scanned
   * first: until then it counts against the prefetch limit, and so delays the next fetch.
   */
  readonly isInTheWay = ({ key }: Cursor): boolean =>
    this.link.hasLongRoundTrip === true && this.#prefetches.hasArrived(key);

  /**
   * Returns the window's kept or prefetched chunk, or undefined if the fetch failed or the chunk lacks the window's
   * offsets. It never retries: the window then gets a scan of its own (`logOf`), which handles the error.
   */
  async fetchedFor(window: Window, signal: AbortSignal): Promise<{ chunk: LogChunk; state: LogState } | undefined> {
    const { cursor, kind, from, to, roomBytes } = window;
    const { key, identity } = cursor;
    try {
      const state = await (await this.#open(cursor, signal)).stateFor([], [identity], signal);
      const chunk = this.#kept.get(key) ?? (await this.#prefetched(cursor, from, signal));
      if (chunk === undefined) return undefined;
      this.#inUse.set(key, new Set([chunk]));
      this.#kept.set(key, chunk, memoryOf(chunk));
      this.#kept.trim(roomBytes);
      const isEnough = chunk.first <= from && chunk.nextOffset >= (kind === 'newest' ? to : from + 1);
      return isEnough ? { chunk: { ...chunk, end: Math.min(to, chunk.nextOffset) }, state } : undefined;
    } catch (thrown) {
      if (thrown instanceof Refusal) return undefined;
      throw thrown;
    }
  }

  /**
   * Starts fetching for the `upcoming` windows, which are ordered soonest first. If there are too few partitions to
   * saturate the link, it also fetches later offset ranges of each partition. Call it before those windows start.
   */
  prefetch(upcoming: readonly UpcomingWindow[], roomBytes: number, signal: AbortSignal): void {
    if (!this.#canPrefetch) return;
    const { sumMax, atOnce } = this.#sizes;
    const bytesMax = Math.min(sumMax, PREFETCH_ROOMS * roomBytes);
    const rangesOf = ({ cursor }: UpcomingWindow): readonly PrefetchedRange[] => this.#prefetches.of(cursor.key);
    const lacksChunk = (window: UpcomingWindow): boolean => {
      const { cursor, from } = window;
      const isKept =
        this.#kept.has(cursor.key) && !(this.#comesInParts(cursor) && this.#kept.get(cursor.key)!.first > from);
      return rangesOf(window).length === 0 && !this.#inUse.has(cursor.key) && !isKept;
    };
    const begin = (window: UpcomingWindow, from: number): boolean => {
      const { cursor, offsets, to } = window;
      const { key } = cursor;
      const bytes = this.#sizes.bytesAheadFor(window, Math.min(offsets, to - from), roomBytes);
      if (from >= to || this.#prefetches.bytes + bytes > bytesMax) return false;
      const prefetch = this.#open(cursor, signal).then(
        (log) => log.prefetch?.(from, bytes, signal),
        () => undefined,
      );
      this.#prefetches.add(key, { from, to: from + this.#sizes.offsetsIn(key, bytes), bytes, prefetch });
      return true;
    };
    const goOn = (window: UpcomingWindow, rangesMax: number): void => {
      while (rangesOf(window).length > 0 && rangesOf(window).length < rangesMax)
        if (!begin(window, rangesOf(window).at(-1)!.to)) return;
    };
    const partsOf = ({ cursor, kind }: UpcomingWindow): number =>
      kind === 'newest' && this.#comesInParts(cursor) ? Infinity : 1;
    for (const window of upcoming) goOn(window, partsOf(window));
    // Start many fetches at once, so that they can share one request to the broker. The trigger is that a window in the
    // first half of `upcoming` has no chunk. While over half of `bytesMax` is in use, only the first few windows can
    // trigger it.
    const urgent = Math.min(upcoming.length / 2, this.#prefetches.bytes > bytesMax / 2 ? 2 * atOnce : Infinity);
    if (upcoming.slice(0, Math.max(atOnce, urgent)).some(lacksChunk)) {
      for (const window of upcoming.filter(lacksChunk)) {
        if (!begin(window, window.from)) return;
        goOn(window, partsOf(window));
      }
    }
    for (const window of upcoming) if (window.kind === 'oldest') goOn(window, atOnce / upcoming.length);
  }

  /** Call it when a window is done. Releases the partition's chunks, except those that the cursor will still need. */
  settle({ key, wantedOffset, needsWindow, isNewest }: Cursor): void {
    const kept = this.#kept.get(key);
    if (kept && (wantedOffset < kept.first || wantedOffset >= kept.nextOffset)) this.#kept.delete(key);
    for (const chunk of this.#inUse.get(key) ?? []) if (chunk !== this.#kept.get(key)) reuseReplyMemory(chunk.bytes);
    this.#inUse.delete(key);
    this.#prefetches.settle(key, !needsWindow || isNewest);
  }

  dropAll(): void {
    for (const key of this.#kept.keys()) this.#kept.delete(key);
    this.#inUse.clear();
    this.#prefetches.clear();
  }

  /**
   * True if one window is prefetched as several chunks. A high-latency link uses small fetches, and a newest-first
   * window has to be read completely, so it can't stop after its first chunk.
   */
  #comesInParts({ isNewest }: Cursor): boolean {
    return isNewest && this.link.hasLongRoundTrip === true;
  }

  async #prefetched({ key, topic }: Cursor, offset: number, signal: AbortSignal): Promise<Chunk | undefined> {
    const prefetched = await this.#prefetches.take(key, offset, signal);
    if (prefetched === undefined) return undefined;
    const { chunk, tookMs } = prefetched;
    this.#sizes.learn(key, chunk, tookMs);
    if (topic.log.wasThrottledSince?.(PROCESS_CLOCK.nowMs() - QUICK_FETCH_MS) === true) this.#canPrefetch = false;
    return { first: Math.min(chunk.firstOffset, offset), ...chunk };
  }

  /** Opens the partition once and caches it. A failure isn't cached, so the next window tries again. */
  #open({ topic, partition, key }: Cursor, signal: AbortSignal): Promise<RemotePartition> {
    const opening =
      this.#logs.get(key) ??
      topic.log.openChunks!(topic.place, partition, signal, true).catch((thrown: unknown) => {
        this.#logs.delete(key);
        return marked(thrown);
      });
    this.#logs.set(key, opening);
    return opening;
  }

  /**
   * Returns the chunk at `offset`, prefetched if possible. A new fetch is sized to reach the end of the window, or the
   * start of the next chunk that is already `kept` or prefetched.
   */
  async #fetch(
    log: RemotePartition,
    window: Window,
    offset: number,
    kept: Chunk | undefined,
    signal: AbortSignal,
  ): Promise<Chunk> {
    const {
      cursor: { key, topic },
      from,
      to,
      offsets,
      roomBytes,
    } = window;
    const known = [kept?.first ?? to, ...this.#prefetches.of(key).map((range) => range.from)];
    const upTo = known.reduce(
      (least, first) => (first > offset ? Math.min(least, first) : least),
      Math.min(to, from + offsets),
    );
    const bytesMax = this.#sizes.bytesFor(window, upTo - offset, roomBytes);
    const startedAtMs = PROCESS_CLOCK.nowMs();
    const prefetched = await this.#prefetches.take(key, offset, signal).catch(marked);
    const chunk = prefetched?.chunk ?? (await log.read(offset, bytesMax, signal).catch(marked));
    const { bytes, firstOffset, nextOffset, logStart } = chunk;
    // Retention has deleted records in the middle of the window. The scan would count the missing offsets, but could
    // not report which they are. On the retry they lie at the window's start, where they can be reported.
    if (offset > from && logStart > offset) {
      this.#kept.delete(key);
      refuse('source_changed', 'The broker deletes records while they are read.');
    }
    if (bytes.length === 0 && nextOffset < to) {
      const detail = `The partition now ends at offset ${chunk.end}, before the end of the search. Try again.`;
      refuse('unavailable', detail, { field: BROKER_FIELD });
    }
    if (bytes.length === 0) return { ...chunk, first: nextOffset };
    this.#sizes.learn(key, chunk, prefetched?.tookMs ?? PROCESS_CLOCK.nowMs() - startedAtMs);
    // Don't prefetch while the broker throttles us. It sends nothing unless the whole response fits the quota, so
    // fetching early would only use up the quota.
    this.#canPrefetch =
      log.prefetch !== undefined && topic.log.wasThrottledSince?.(startedAtMs - QUICK_FETCH_MS) !== true;
    return { ...chunk, first: Math.min(firstOffset, offset) };
  }
}

function memoryOf({ bytes, faults = [] }: Chunk): number {
  return bytes.buffer.byteLength + faults.length * RECORD_BYTES_GUESS;
}

function marked(thrown: unknown): never {
  throw thrown instanceof Refusal ? new Refusal({ ...thrown.problem, field: BROKER_FIELD }) : thrown;
}
