/**
 * The partitions of a search and their ranges: measured at the start, and again whenever a live search has caught up.
 *
 * Invariant: a partition that can't be measured gets a problem, and never an empty range.
 */
import { PROCESS_CLOCK, WALL_CLOCK } from '../core/clock.js';
import { asRefusal, type Problem, Refusal, refuse } from '../core/error-codes.js';
import { areOfTwoLogs, markOfIdentity, stampOfIdentity } from '../core/log-identity.js';
import type { Asker } from '../run/run-request.js';
import type { Runner } from '../run/runner.js';
import type { WantedRanges } from '../source/remote/remote-log.js';
import type { BrokerTopic } from './broker-topic.js';
import { Cursor } from './cursor.js';
import { HELD_BACK_POLL_MS, MARKS_AT_ONCE, PARTITIONS_MAX, TIME_LOOKUPS_MAX } from './limits.js';
import type { SearchQuery } from './query.js';
import { type PartitionRange, rangesOf } from './ranges.js';
import { isOfPartition } from './window-scans.js';

export class Partitions {
  readonly #runner: Runner;
  readonly #query: SearchQuery;
  readonly #asker: Asker;
  readonly #signal: AbortSignal;
  readonly #cursors: Map<number, Cursor>;
  /** The ranks that the time index was asked about. */
  readonly #lookedUp = new Set<number>();
  /** The cursors that {@link mark} has yet to look at. */
  readonly #unmarked: Cursor[];
  /** When a live search asks again about open transactions. */
  #heldBackDueAtMs = 0;

  /** `cursors` are those of a continuation. */
  constructor(runner: Runner, query: SearchQuery, asker: Asker, signal: AbortSignal, cursors: readonly Cursor[]) {
    [this.#runner, this.#query, this.#asker, this.#signal] = [runner, query, asker, signal];
    this.#cursors = new Map(cursors.map((cursor) => [cursor.partition, cursor]));
    this.#unmarked = [...cursors];
  }

  /** Ascending. */
  get all(): Cursor[] {
    return [...this.#cursors.values()].toSorted((a, b) => a.partition - b.partition);
  }

  /** Finds the ranges that aren't known yet. Throws what concerns the whole search. */
  async measure(): Promise<void> {
    const { log, order, sinceUs, untilUs, offsets } = this.#query;
    // Then a file can be read without being measured, which would take a pass, and would fail at damage.
    const isFromStart = order !== 'newest' && sinceUs === undefined && offsets === undefined;
    // A continuation of 0.3.0 has ranges, but doesn't say what lies after them.
    const unknown = this.all.filter(({ isHeldBack }) => isHeldBack === undefined).map(({ partition }) => partition);
    if (this.#cursors.size > 0 && unknown.length === 0) return;
    if (log.segments !== undefined && isFromStart) return this.#add(log.partitions?.[0] ?? 0, Infinity);
    const wanted = { sinceUs, untilUs, wantsIdentity: true, wantsVisibleEnd: true } as const;
    const { identity, partitions } = await this.#ranges(unknown.length > 0 ? unknown : log.partitions, wanted);
    const problems = partitions.flatMap((range) => ('problem' in range ? [range.problem] : []));
    const general = problems.find((problem) => problem.code !== 'unavailable' && !isOfPartition(problem));
    if (general !== undefined) throw new Refusal(general);
    for (const range of partitions) {
      const cursor = this.#cursor(range.partition);
      if (!cursor.isMeasured) cursor.identity = 'identity' in range ? range.identity : identity;
      if (!('problem' in range)) this.#takeRange(cursor, range);
      else if (range.problem.code !== 'source_corrupt' || !isFromStart) cursor.problem = range.problem;
      else if (!cursor.isMeasured) this.#add(range.partition, Infinity);
      this.#unmarked.push(cursor);
    }
    this.#heldBackDueAtMs = PROCESS_CLOCK.nowMs() + HELD_BACK_POLL_MS;
  }

  #takeRange(cursor: Cursor, range: PartitionRange): void {
    const { start = 0, end: last = Infinity } = this.#query.offsets ?? {};
    const { visibleEnd = range.end } = range;
    const end = Math.min(range.end, last);
    if (!cursor.isMeasured) cursor.measure(Math.min(Math.max(range.start, start), end), end);
    cursor.isHeldBack = range.isHeldBack === true && visibleEnd < last;
    // A live search reads on until it meets the cut.
    if (this.#query.follow !== true && cursor.end < Infinity)
      cursor.ahead?.begin(Math.max(cursor.end, start), Math.min(visibleEnd, last));
  }

  /** Adds a partition that is read from its start, without being measured. */
  #add(partition: number, end: number): void {
    const cursor = this.#cursor(partition);
    cursor.measure(0, end);
    cursor.isHeldBack = false;
  }

  /**
   * Finds the leader epochs of some partitions in which a live search only waits. It has read nothing there, so it
   * wouldn't notice a cut otherwise.
   */
  async mark(broker: BrokerTopic | undefined): Promise<void> {
    const some: Cursor[] = [];
    while (this.#unmarked.length > 0 && some.length < MARKS_AT_ONCE) {
      const cursor = this.#unmarked.pop()!;
      const isKnown = (markOfIdentity(cursor.identity) ?? stampOfIdentity(cursor.identity)) !== undefined;
      if (!isKnown && isOpen(cursor) && cursor.read > 0 && !cursor.hasUnread) some.push(cursor);
    }
    if (broker === undefined || this.#query.follow !== true) return;
    await Promise.all(some.map(async (cursor) => (cursor.identity = await broker.markOf(cursor, this.#signal))));
  }

  /** Moves the ends to where the logs end now, adds new partitions, and takes up those that can be reached again. */
  async grow(broker: BrokerTopic | undefined): Promise<void> {
    const wereOpen = this.all.filter(isOpen);
    await this.#moveEnds(broker);
    const areDue = PROCESS_CLOCK.nowMs() >= this.#heldBackDueAtMs;
    if (areDue) this.#heldBackDueAtMs = PROCESS_CLOCK.nowMs() + HELD_BACK_POLL_MS;
    await this.#askHeldBack(wereOpen.filter(({ problem, isClosed }) => problem === undefined && (areDue || isClosed)));
  }

  /** What the log doesn't tell stays as it was. */
  async #askHeldBack(cursors: readonly Cursor[]): Promise<void> {
    const { log } = this.#query;
    const hasNone = log.isolation === 'uncommitted' || this.#runner.logs.of(log).remote?.hasTransactions === false;
    if (cursors.length === 0 || hasNone || log.segments !== undefined) return;
    const ids = cursors.map(({ partition }) => partition);
    const found = await this.#ranges(ids, { wantsVisibleEnd: true }).catch(asRefusal);
    for (const range of found instanceof Refusal ? [] : found.partitions)
      if ('start' in range) this.#cursor(range.partition).isHeldBack = range.isHeldBack === true;
  }

  /**
   * Moves the end of the range or, past the cut, that of the look-ahead. Before the clock has reached `until`, the record
   * at the cut is from a clock that runs ahead, so the partition stays open.
   */
  #moveEnd(cursor: Cursor, end: number, nowUs: number): void {
    if (!isOpen(cursor)) return;
    const part = cursor.ahead?.hasBegun === true ? cursor.ahead : cursor;
    part.end = Math.max(part.end, end);
    cursor.isClosed = part !== cursor && nowUs >= this.#query.untilUs!;
  }

  async #moveEnds(broker: BrokerTopic | undefined): Promise<void> {
    const nowUs = WALL_CLOCK.unixMs() * 1000;
    const { log } = this.#query;
    const { partitions } = log;
    if (broker === undefined) {
      const ids = partitions === undefined ? await this.#runner.logs.partitions(log, this.#asker) : [];
      for (const id of ids) if (!this.#cursors.has(id)) this.#add(id, 0);
      for (const cursor of this.#cursors.values()) this.#moveEnd(cursor, Infinity, nowUs);
      return;
    }
    const known = this.all;
    const ends = await broker.ends(known[0]?.identity, this.#signal);
    if (known.some((cursor) => isOpen(cursor) && ends[cursor.partition] === undefined)) await this.lookUpRanges(isOpen);
    // A log that was cut is read again only once it has outgrown its old end, which may take long.
    for (const cursor of known)
      if (isOpen(cursor) && (ends[cursor.partition] ?? Infinity) < cursor.read)
        cursor.problem ??= await broker.changeFor(cursor, this.#signal);
    ends.forEach((end, id) => {
      if (end === undefined || partitions?.includes(id) === false) return;
      if (!this.#cursors.has(id)) this.#add(id, 0);
      const cursor = this.#cursor(id);
      if (cursor.isMeasured && cursor.problem?.code === 'unavailable') cursor.problem = undefined;
      this.#moveEnd(cursor, end, nowUs);
    });
    if (known.some(({ isMeasured, partition }) => !isMeasured && ends[partition] !== undefined)) await this.measure();
  }

  /**
   * Asks the broker about all partitions at once, and gives a problem to those that `areNeeded` and can't be reached. So
   * a dead broker costs one wait, and not one for each partition.
   */
  async lookUpRanges(areNeeded: (cursor: Cursor) => boolean): Promise<void> {
    const needed = this.all.filter((cursor) => cursor.problem === undefined && areNeeded(cursor));
    if (needed.length === 0) return;
    const found = await this.#ranges(
      needed.map(({ partition }) => partition),
      {},
    ).catch(asRefusal);
    if (this.#signal.aborted) return;
    needed.forEach((cursor, at) => {
      const range = found instanceof Refusal ? found : found.partitions[at]!;
      if ('problem' in range) cursor.problem = range.problem;
      else if (
        'identity' in found &&
        found.identity &&
        areOfTwoLogs((cursor.identity ??= found.identity), found.identity)
      )
        cursor.problem = RECREATED;
    });
  }

  /**
   * Asks the broker where its records become older than a match that waits with this rank. That saves reading a long
   * stretch of each partition. Returns true if the cursors' ranks may have changed.
   */
  async lookUp(rank: number): Promise<boolean> {
    if (this.#runner.logs.of(this.#query.log).remote === undefined || this.#lookedUp.size === TIME_LOOKUPS_MAX)
      return false;
    if (rank >= 0 || this.#lookedUp.has(rank) || this.all.some(({ problem }) => problem !== undefined)) return false;
    this.#lookedUp.add(rank);
    const found = await this.#ranges([...this.#cursors.keys()], { sinceUs: -rank }).catch(asRefusal);
    if (found instanceof Refusal) return false;
    for (const range of found.partitions)
      if ('start' in range) this.#cursor(range.partition).older = { offset: range.start, rank: rank + 1 };
    return true;
  }

  #ranges(partitions: readonly number[] | undefined, times: WantedRanges) {
    return rangesOf(this.#runner, { ...this.#query.log, partitions }, times, this.#asker, this.#signal);
  }

  #cursor(partition: number): Cursor {
    const cursor = this.#cursors.get(partition) ?? new Cursor(partition, this.#query);
    if (this.#cursors.set(partition, cursor).size <= PARTITIONS_MAX) return cursor;
    const detail = `A search reads at most ${PARTITIONS_MAX} partitions. Name some of them.`;
    return refuse('too_large', detail, { limit: PARTITIONS_MAX });
  }
}

const RECREATED: Problem = {
  code: 'source_changed',
  detail: 'The topic was deleted and recreated during the search. Start a new one.',
};

/** True if a live search still waits for its records. */
export function isOpen({ problem, isClosed }: Cursor): boolean {
  return problem === undefined && !isClosed;
}
