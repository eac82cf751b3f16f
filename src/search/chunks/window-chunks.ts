/**
 * Gets the windows of a search their chunks, if the log arrives in chunks. All topics share the same buffers.
 *
 * A chunk comes from one of three places. It was *kept*, because the partition's last window ended inside it. It was
 * *prefetched*, while other windows were read. Or it is fetched now.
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
 * How many rooms the prefetches may fill. They include the chunks of the running windows, at half a room for each task.
 */
const PREFETCH_ROOMS = TASKS_AT_ONCE / 2;

/** The chunk that was kept for a window, and the one that it fetches. */
const REUSED_CHUNKS_MAX = 2;

/** It has the offsets from `first` on. */
type Chunk = LogChunk & { readonly first: number };

export interface WindowLog extends FetchedLog {
  /** Those of a view, in the chunks that were read so far. */
  readonly faults: readonly RecordFault[];
}

export class WindowChunks {
  readonly link: Link;
  readonly #deadlineAtMs: number;
  /** Partitions are known by the keys of their cursors. */
  readonly #logs = new Map<string, Promise<RemotePartition>>();
  readonly #sizes: FetchSizes;
  readonly #prefetches = new Prefetches();
  /** By partition. */
  readonly #kept = new RecentlyUsed<Chunk>(PARTITIONS_MAX, ROOM_BYTES_MAX);
  /** By partition: the chunks that its running window was given. */
  readonly #inUse = new Map<string, Set<Chunk>>();
  #canPrefetch = false;

  /** The search waits for no new leader past `deadlineAtMs`. */
  constructor(link: Link = {}, deadlineAtMs = Infinity) {
    this.link = link;
    this.#sizes = new FetchSizes(link);
    this.#deadlineAtMs = deadlineAtMs;
  }

  get keptBytes(): number {
    return this.#kept.totalWeight + this.#prefetches.bytes;
  }

  /** A window that goes backwards is fetched whole, so it must not be wider than the byte rate allows at once. */
  offsetsMax({ key, isNewest }: Cursor): number {
    return isNewest ? this.#sizes.offsetsIn(key, this.#sizes.burstBytes / TASKS_AT_ONCE) : Infinity;
  }

  /**
   * Returns the log as the scan of a window sees it, or undefined if the log has no chunks. Forwards it ends with the first
   * chunk, so no chunk is cut up.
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
      // A window that goes backwards may cross any number of chunks, so only the first few are held for reuse.
      if (inUse.size < REUSED_CHUNKS_MAX) inUse.add(chunk);
      if (offset === from) this.#kept.set(key, chunk, memoryOf(chunk));
      this.#kept.trim(roomBytes);
      for (const fault of chunk.faults ?? []) if (fault.offset >= offset) faults.push(fault);
      if (chunk !== kept) work += chunk.work ?? 0;
      const goesOn = kind === 'newest' && faults.length < VIEW_FAULTS_MAX && work < WINDOW_WORK_MAX;
      // Within a window, a batch that the chunk before had whole would count as damage.
      const overlaps = offset > from && chunk.first < offset && offset < chunk.nextOffset;
      const rest = (overlaps ? log.restOf?.(chunk, offset) : undefined) ?? chunk;
      return { ...rest, end: goesOn ? to : Math.min(to, chunk.nextOffset) };
    };
    return { reading: { next }, faults, state };
  }

  /** True if the cursor's next window can share a task: its chunk was kept or prefetched, or is on its way. */
  readonly hasChunk = (cursor: Cursor): boolean => {
    const [ranges, isKept] = [this.#prefetches.of(cursor.key).length, this.#kept.has(cursor.key)];
    return this.#comesInParts(cursor) ? ranges === 1 && !isKept : ranges > 0 || (this.#canPrefetch && isKept);
  };

  /** True if the cursor's next chunk has come from far away. Until it is read, it keeps another from being fetched. */
  readonly isInTheWay = ({ key }: Cursor): boolean =>
    this.link.hasLongRoundTrip === true && this.#prefetches.hasArrived(key);

  /**
   * Returns the window's kept or prefetched chunk, or undefined if its fetch failed or it lacks the offsets. It
   * never retries: the window is then read by itself, and that scan deals with the fault.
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
   * Begins the fetches of windows that will be read, the soonest first. If their partitions are too few to fill
   * the link, it also fetches further ranges of each. Call it before those windows start.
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
    // Fetches begin in bursts, so that many share a request: once a window in the sooner half of `upcoming` lacks its
    // chunk. While over half of `bytesMax` is in use, only the first few windows count.
    const urgent = Math.min(upcoming.length / 2, this.#prefetches.bytes > bytesMax / 2 ? 2 * atOnce : Infinity);
    if (upcoming.slice(0, Math.max(atOnce, urgent)).some(lacksChunk)) {
      for (const window of upcoming.filter(lacksChunk)) {
        if (!begin(window, window.from)) return;
        goOn(window, partsOf(window));
      }
    }
    for (const window of upcoming) if (window.kind === 'oldest') goOn(window, atOnce / upcoming.length);
  }

  /** Call it when a window is done. It lets go of the partition's chunks, but for those that the cursor will need. */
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

  /** True if a window may need several chunks at once. Backwards it can't end with its first. */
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

  /** A failure isn't remembered, so the next window tries again. */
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

  /** Fetches from `offset` to the end of the window, or to a chunk that is `kept` or prefetched. */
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
    // A scan would count those offsets, but not say where they are. The next try finds them at the window's start.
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
    // A broker sends nothing unless the whole reply fits the quota, so fetching early would only use that up.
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
