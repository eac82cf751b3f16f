/**
 * Fills view logs: it decides which passes run over the fetched ranges of fetch caches, and gives their results to the
 * view logs.
 *
 * A pass runs the filters of all readers whose next offset is in its fetched range. The slowest go first, so that they
 * meet. For example, A is at 40, B at 90, and fetched ranges cover 40 to 120. A's filter runs up to B's fetched range,
 * and then both run.
 *
 * Invariants:
 * - A quarantine program (../passes/topic-programs.ts) runs in tasks of its own, so it holds up no other filter.
 * - A fetched range is held while a worker reads it.
 */
import type { FilteringOptions } from '../fetch-options.js';
import type { SharedProgram } from '../passes/shared-program.js';
import type { TopicPrograms } from '../passes/topic-programs.js';
import { PendingBatches } from '../passes/pending-batches.js';
import type { PassOutcome, ViewPass } from '../passes/view-passes.js';
import type { BatchMemory } from './batch-memory.js';
import { type FetchCache, type FetchedRange, wakeFetches } from './fetch-cache.js';
import { OWN_FETCH_BYTES, PART_BYTES, TASK_BYTES_MIN, TASK_PASSES_MAX } from './limits.js';
import { FilteredRange, type ViewLog } from './view-log.js';

/** Which passes one loop of tasks is for. */
interface Lane {
  /** True for the fetched ranges that a tail fetch has just brought. */
  readonly isLive: boolean;
  /** Without it, the lane is for all regular programs. */
  readonly quarantine?: SharedProgram;
  /**
   * The fetched bytes to plan for one task. It follows what a task gets through, because the rest is planned in vain.
   */
  taskBytes: number;
}

/** The caches that may need passes, each with the lowest offset to look at. */
type Work = Map<FetchCache, number>;

interface PlannedPass extends ViewPass {
  readonly cache: FetchCache;
  readonly fetchedRange: FetchedRange;
  /** In the order of the filters. */
  readonly members: readonly { readonly view: ViewLog; readonly reserved: FilteredRange }[];
}

export class Filling {
  readonly #memory: BatchMemory;
  readonly #options: FilteringOptions;
  readonly #live: Lane = { isLive: true, taskBytes: PART_BYTES };
  readonly #behind: Lane = { isLive: false, taskBytes: PART_BYTES };
  /** The caches whose readers have found fetched ranges that nobody filters. */
  #noted: Work = new Map();
  /** The caches whose readers haven't heard of their last tail fetch yet. */
  readonly #unwoken = new Set<FetchCache>();
  #isPumping = false;
  /** By cache: the latest fetched range of its backlog, until that is filtered. Its readers ask again then. */
  readonly #filling = new Map<FetchCache, FetchedRange>();
  /**
   * What waits for each quarantine program. The fetched range is held, because one that is too large to be kept would
   * go.
   */
  readonly #quarantined = new Map<SharedProgram, Map<FetchCache, FetchedRange>>();
  /**
   * By cache: the offset of the pass that last filled a task. Readers beyond the next gap in its fetched ranges come
   * next.
   */
  readonly #resumeOffsets = new WeakMap<FetchCache, number>();

  constructor(memory: BatchMemory, options: FilteringOptions) {
    this.#memory = memory;
    this.#options = options;
  }

  /** Filters the fetched ranges of a tail fetch, and wakes their readers. It never rejects. */
  async fillTail(fetchedRanges: ReadonlyMap<FetchCache, FetchedRange>): Promise<void> {
    for (const cache of fetchedRanges.keys()) this.#unwoken.add(cache);
    await this.#fill(fetchedRanges, this.#live);
    // A cache has no pass if its readers have no filter yet, or run passes of their own.
    wakeFetches([...fetchedRanges.keys()].filter((cache) => this.#unwoken.delete(cache)));
  }

  /** The same for a backlog. It begins once the fetched ranges `before` these are done. */
  async fillBacklog(
    fetchedRanges: ReadonlyMap<FetchCache, FetchedRange>,
    before: Promise<void> | undefined,
  ): Promise<void> {
    for (const [cache, fetchedRange] of fetchedRanges) this.#filling.set(cache, fetchedRange);
    await before;
    await this.#fill(fetchedRanges, this.#behind);
    for (const [cache, fetchedRange] of fetchedRanges)
      if (this.#filling.get(cache) === fetchedRange) this.#filling.delete(cache);
  }

  async #fill(fetchedRanges: ReadonlyMap<FetchCache, FetchedRange>, lane: Lane): Promise<void> {
    const parts: Work[] = [];
    let bytes = Infinity;
    const partBytes = partBytesOf(fetchedRanges, this.#options.fetchFilter.viewPasses.workers);
    for (const [cache, fetchedRange] of fetchedRanges) {
      if (bytes >= partBytes) {
        parts.push(new Map());
        bytes = 0;
      }
      parts.at(-1)!.set(cache, lane.isLive ? fetchedRange.from : 0);
      bytes += fetchedRange.batches.bytes.length;
    }
    await Promise.all(parts.map((part) => this.#run(part, lane)));
  }

  /** A reader of this cache needs a pass over a fetched range that is there. */
  note(cache: FetchCache, isLive: boolean): void {
    // A reader at the end may have missed a tail fetch, and must not wait for the backlog.
    if (this.#filling.has(cache) && !isLive) return;
    this.#noted.set(cache, 0);
    if (!this.#isPumping) void this.#pump();
  }

  async #pump(): Promise<void> {
    this.#isPumping = true;
    // The other partitions of the same Fetch are noted first.
    await undefined;
    await this.#run(this.#noted, this.#behind);
    this.#isPumping = false;
    if (this.#noted.size > 0) void this.#pump();
  }

  async #runQuarantine(quarantine: SharedProgram): Promise<void> {
    const lane = { isLive: false, quarantine, taskBytes: TASK_BYTES_MIN };
    for (let held = this.#quarantined.get(quarantine)!; held.size > 0; held = this.#quarantined.get(quarantine)!) {
      this.#quarantined.set(quarantine, new Map());
      const all = (): Work => new Map(Array.from(held.keys(), (cache) => [cache, 0]));
      await this.#run(all(), lane);
      // Its filters may have proved themselves by now.
      await this.#run(all(), this.#behind);
      for (const { block } of held.values()) this.#memory.release(block);
    }
    this.#quarantined.delete(quarantine);
  }

  /** Runs one task after another, until these caches need no more passes in this lane. */
  async #run(work: Work, lane: Lane): Promise<void> {
    const { fetchFilter, onFault } = this.#options;
    while (work.size > 0) {
      let passes: PlannedPass[] = [];
      let outcomes: readonly PassOutcome[] = [];
      try {
        // Readers that keep up take their results at once, so they don't wait for those of a backlog.
        if (!lane.isLive) await fetchFilter.memory.untilTaken();
        outcomes = await fetchFilter.viewPasses.run(lane.isLive, () => (passes = this.#planTask(work, lane)));
      } catch (thrown) {
        onFault(thrown);
        work.clear();
      }
      lane.taskBytes = nextTaskBytes(lane.taskBytes, passes, outcomes);
      this.#settle(passes, outcomes, work, lane);
    }
  }

  /** Takes the caches that it is done with out of `work`, and puts the one that fills the task last. */
  #planTask(work: Work, lane: Lane): PlannedPass[] {
    const nowMs = this.#options.clock.nowMs();
    const passes: PlannedPass[] = [];
    // Other tasks may have filled the memory during the wait for a worker.
    if (!lane.isLive && this.#options.fetchFilter.memory.hasBackpressure) return passes;
    let bytes = 0;
    for (const [cache, fromMin] of work) {
      work.delete(cache);
      const programs = this.#options.fetchFilter.viewPasses.programs.of(this.#options.settings.stream, cache.topic);
      const last = lane.isLive ? undefined : this.#resumeOffsets.get(cache);
      let resumeAt = last === undefined ? fromMin : cache.firstMissing(last, Infinity)!;
      for (;;) {
        const pass = this.#planPass(cache, resumeAt, lane, programs, nowMs);
        if (pass === undefined && resumeAt <= fromMin) break;
        if (pass === undefined) resumeAt = fromMin;
        if (pass === undefined || pass === 'unusual') continue;
        passes.push(pass);
        bytes += pass.batches.bytes.length - pass.at;
        const isTaskFull = bytes >= lane.taskBytes || passes.length >= TASK_PASSES_MAX;
        if (!isTaskFull && lane.isLive && servesAll(pass)) break;
        if (!isTaskFull) continue;
        this.#resumeOffsets.set(cache, pass.from);
        work.set(cache, fromMin);
        return passes;
      }
    }
    return passes;
  }

  /** Plans the pass for the slowest reader from `fromMin` on that has a fetched range to go on with. */
  #planPass(
    cache: FetchCache,
    fromMin: number,
    lane: Lane,
    programs: TopicPrograms,
    nowMs: number,
  ): PlannedPass | 'unusual' | undefined {
    let slowest: Pick<PlannedPass, 'from' | 'fetchedRange' | 'program' | 'compression'> | undefined;
    for (const reader of cache.readers) {
      const { pendingFrom: from, view } = reader;
      if (from === undefined) continue;
      // It has missed a tail fetch or lost its results. If it sleeps, all further tail fetches would pass it by.
      if (from < fromMin && lane.isLive && reader.isLive) reader.requestMore(nowMs);
      if (from < fromMin || from >= (slowest?.from ?? Infinity)) continue;
      const fetchedRange = reader.isActive(nowMs) ? cache.fetchedRangeAt(from) : undefined;
      if (fetchedRange === undefined) continue;
      const program = programs.programOf(view!.filter, nowMs);
      if (this.#isInLane(program, cache, fetchedRange, lane))
        slowest = { from, fetchedRange, program, compression: view!.compression };
    }
    if (slowest === undefined) return undefined;
    const { from, fetchedRange, program, compression } = slowest;
    const members: PlannedPass['members'][number][] = [];
    const whole = new FilteredRange([], from, fetchedRange.next, 'filtering', 0);
    const ends = new Set<number>();
    for (const view of cache.views) {
      const start = view.compression === compression ? view.firstWanted(from, fetchedRange.next) : undefined;
      if (start === undefined) continue;
      const own = programs.programOf(view.filter, nowMs);
      if (!this.#isInLane(own, cache, fetchedRange, lane) || own !== program) continue;
      const reserved = view.reserve(start, whole);
      members.push({ view, reserved });
      if (start > from) ends.add(start);
      if (reserved.next < fetchedRange.next) ends.add(reserved.next);
    }
    const { batches } = fetchedRange;
    const { topic, index: partition } = cache;
    const where = { topic, partition, pending: new PendingBatches(batches, from) };
    const { at, bytesLeft } = where.pending;
    // Only a batch with a wrong length is left, or the view's filter would lose the worker.
    const isUnusual = ({ filter }: ViewLog): boolean =>
      bytesLeft === 0 || this.#options.fetchFilter.costly.hasGivenUp(filter, where);
    if (members.some(({ view }) => isUnusual(view))) {
      for (const { view, reserved } of members) view.settle(reserved, undefined, isUnusual(view), nowMs);
      wakeFetches([cache]);
      return 'unusual';
    }
    this.#memory.hold(fetchedRange.block);
    const filters = members.map(({ view }) => view.filter);
    const boundaries = [...ends].sort((one, other) => one - other);
    return {
      cache,
      fetchedRange,
      members,
      programs,
      program,
      topic,
      partition,
      compression,
      filters,
      batches,
      from,
      at,
      boundaries,
    };
  }

  /** A quarantine program is handed to its own lane. */
  #isInLane(program: SharedProgram, cache: FetchCache, fetchedRange: FetchedRange, lane: Lane): boolean {
    if (lane.quarantine !== undefined) return program === lane.quarantine;
    if (!program.isQuarantine) return true;
    const isRunning = this.#quarantined.has(program);
    const held = this.#quarantined.get(program) ?? new Map<FetchCache, FetchedRange>();
    if (!held.has(cache)) {
      this.#memory.hold(fetchedRange.block);
      this.#quarantined.set(program, held.set(cache, fetchedRange));
    }
    if (!isRunning) queueMicrotask(() => void this.#runQuarantine(program));
    return false;
  }

  #settle(passes: readonly PlannedPass[], outcomes: readonly PassOutcome[], work: Work, lane: Lane): void {
    const { clock, fetchFilter } = this.#options;
    const nowMs = clock.nowMs();
    const caches = new Set<FetchCache>();
    for (const [index, pass] of passes.entries()) {
      const { cache, fetchedRange, members } = pass;
      const outcome = outcomes[index] ?? { is: 'failed' };
      if (outcome.is === 'evaluated') giveResults(pass, outcome, nowMs);
      else for (const { view, reserved } of members) view.settle(reserved, undefined, outcome.is === 'failed', nowMs);
      const isCut =
        outcome.is === 'undone' || (outcome.is === 'evaluated' && outcome.lastOffset + 1 < fetchedRange.next);
      if (isCut && !work.has(cache)) work.set(cache, lane.isLive ? fetchedRange.from : 0);
      caches.add(cache);
      this.#unwoken.delete(cache);
    }
    fetchFilter.memory.shrink();
    if (!lane.isLive) for (const cache of caches) for (const reader of cache.readers) reader.requestMore(nowMs);
    // A reader that needs a pass of its own holds the fetched range from here on.
    wakeFetches(caches);
    for (const { fetchedRange } of passes) this.#memory.release(fetchedRange.block);
  }
}

/**
 * True if the pass takes each reader of its cache to the end. PERF: that spares a tail fetch another walk over them
 * all.
 */
function servesAll({ cache, fetchedRange, members }: PlannedPass): boolean {
  const isEachMember = members.length === cache.readers.size && fetchedRange.next >= cache.end;
  return isEachMember && members.every(({ reserved }) => reserved.next === fetchedRange.next);
}

function nextTaskBytes(before: number, passes: readonly PlannedPass[], outcomes: readonly PassOutcome[]): number {
  let bytes = 0;
  for (const [index, { batches, at }] of passes.entries()) {
    if (outcomes[index]?.is === 'undone') return Math.max(bytes, TASK_BYTES_MIN);
    bytes += batches.bytes.length - at;
  }
  return Math.min(Math.max(before, 1.5 * bytes), OWN_FETCH_BYTES);
}

/** PERF: most views keep nothing of a tail fetch's few records, and those share one filtered range. */
function giveResults(pass: PlannedPass, outcome: Extract<PassOutcome, { is: 'evaluated' }>, nowMs: number): void {
  const { from, members } = pass;
  const { results, rejected, lastOffset } = outcome;
  const next = rejected.lastOffset + 1;
  let shared: readonly FilteredRange[] | undefined;
  for (let place = 0; place < members.length; place++) {
    const { view, reserved } = members[place]!;
    const batches = results[place] ?? rejected;
    if (
      batches === rejected &&
      reserved.from === from &&
      (reserved.next === next || (reserved.next > next && next > lastOffset))
    ) {
      shared ??= [
        new FilteredRange(
          members.map((member) => member.view),
          from,
          next,
          rejected,
          nowMs,
        ),
      ];
      view.replace(reserved, shared);
    } else {
      view.settle(reserved, batches, batches.lastOffset < lastOffset, nowMs);
    }
  }
}

/** PERF: with more parts than workers, a task would always wait, and so cut every task down to one slice. */
function partBytesOf(fetchedRanges: ReadonlyMap<FetchCache, FetchedRange>, workers: number): number {
  // One worker keeps up with a reader that is alone, and a second one would only add CPU time.
  if (hasOneReader(fetchedRanges.keys())) return Infinity;
  let bytes = 0;
  for (const { batches } of fetchedRanges.values()) bytes += batches.bytes.length;
  return Math.max(PART_BYTES, bytes / workers);
}

function hasOneReader(caches: Iterable<FetchCache>): boolean {
  let only: unknown;
  for (const cache of caches)
    for (const { waitingFetch } of cache.readers) if (waitingFetch !== (only ??= waitingFetch)) return false;
  return true;
}
