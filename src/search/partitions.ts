/**
 * The partitions of a searched topic, each with a cursor and an offset range. The ranges are *measured* (looked up in
 * the log) at the start, and again whenever a *live* search (one with `follow`) has caught up.
 *
 * Invariant: a partition that can't be measured gets a problem, and never an empty range, unless the filter rules it out.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type Bounds, type NumberRange, offsetsWithin } from '../core/bounds.js';
import { PROCESS_CLOCK, WALL_CLOCK } from '../core/clock.js';
import { asRefusal, type Problem, Refusal } from '../core/error-codes.js';
import { LOOKUP_ANSWER_MS_MAX } from '../core/limits/status-limits.js';
import { areOfTwoLogs } from '../core/log-identity.js';
import { changeOf, kafkaIdentityAt, type LogState, type ReaderPosition } from '../core/same-log.js';
import { refuseClientGone } from '../server/run/acquire.js';
import type { FindEnds, LogCall } from '../server/run/logs/log.js';
import type { Logs } from '../server/run/logs/logs.js';
import { tryRequest } from '../connectors/remote/retries.js';
import { LeaderWait } from './chunks/leader-wait.js';
import { Cursor } from './cursor/cursor.js';
import type { End } from './cursor/end.js';
import { POLL_MS } from './limits.js';
import { changeProblem, isOfPartition, isTemporary } from './problems.js';
import type { SearchQuery } from './query.js';
import type { FindRanges, LogRanges, PartitionRange, SearchedLog, TimeRange } from '../server/samples/ranges.js';
import type { SearchedTopic } from './searched-topic.js';

interface PartitionsDeps {
  readonly logs: Logs;
  readonly query: SearchQuery;
  /** The partitions and offsets that the filter doesn't rule out. */
  readonly bounds: Bounds | undefined;
  readonly call: LogCall;
  /** After this time, the search no longer waits for a leader election. */
  readonly leaderDeadlineAtMs: number;
  /** Looks up the partitions' end offsets. Undefined if only a scan can find them. */
  readonly findEnds: FindEnds | undefined;
  /** Called for each cursor that was positioned without reading a record: restored or measured. */
  onPlaced(cursor: Cursor): void;
}

export class Partitions {
  readonly topic: SearchedTopic;
  readonly #deps: PartitionsDeps;
  readonly #query: SearchQuery;
  readonly #cursors: Map<number, Cursor>;
  #sorted: readonly Cursor[] = [];
  /** Set while a live search gets no end offset for some partition, as during a leader election. */
  #leaderWait: LeaderWait | undefined;

  /** `cursors` are those of a continuation. */
  constructor(topic: SearchedTopic, cursors: readonly Cursor[], deps: PartitionsDeps) {
    this.topic = topic;
    this.#deps = deps;
    this.#query = topic.isNew ? { ...deps.query, sinceUs: undefined, offsets: undefined } : deps.query;
    this.#cursors = new Map(cursors.map((cursor) => [cursor.partition, cursor]));
    for (const cursor of cursors) deps.onPlaced(cursor);
  }

  /** By partition number. */
  get cursors(): readonly Cursor[] {
    if (this.#sorted.length < this.#cursors.size)
      this.#sorted = [...this.#cursors.values()].sort((a, b) => a.partition - b.partition);
    return this.#sorted;
  }

  /** Waits while the whole cluster is away, if the search may. See `Outage.isOver`. */
  readonly isOutageOver = async (): Promise<boolean> =>
    (await this.#query.outage?.isOver(this.topic, this.#deps.call)) === true;

  /** Looks up the ranges that aren't known yet. Throws any error that affects more than one partition. */
  async measure(find: FindRanges): Promise<void> {
    const { log, place } = this.topic;
    const { order, offsets } = this.#query;
    this.topic.timePath = await log.findTimePath?.(place.source);
    const { sinceUs, untilUs }: TimeRange = this.topic.timePath === undefined ? this.#query : {};
    // A search from the start needs no measuring, which can take a pass over the log and fail at corrupt data.
    const isFromStart = order !== 'newest' && sinceUs === undefined && offsets === undefined;
    const unknown = this.cursors.filter(({ isHeldBack }) => isHeldBack === undefined);
    if (this.#cursors.size > 0 && unknown.length === 0) return;
    if (log.lacksIndex === true && isFromStart) return this.#add(place.partitions?.[0] ?? 0, 'open');
    // Files are often an excerpt, so missing old records are reported only for a folder searched with `since`.
    const wantsLoss = log.isDistant === true || (sinceUs !== undefined && log.lacksIndex !== true);
    const wanted = { sinceUs, untilUs, wantsIdentity: true, wantsVisibleEnd: true, wantsLoss } as const;
    const { call, leaderDeadlineAtMs } = this.#deps;
    const ask = (): Promise<LogRanges> => find(unknown.length > 0 ? this.#logOf(unknown) : place, wanted);
    // The leader wait counts from the search's start, so that the waits of many topics don't add up.
    const wait = new LeaderWait(this.topic, leaderDeadlineAtMs, call.arrivedAtMs);
    const problemsIn = ({ partitions }: LogRanges): Problem[] =>
      partitions.flatMap((range) => ('problem' in range && !this.#isRuledOut(range) ? [range.problem] : []));
    const found = await wait.retried(call.signal, ask, problemsIn, this.isOutageOver);
    const { identity, partitions } = found;
    const general = problemsIn(found).find((problem) => problem.code !== 'unavailable' && !isOfPartition(problem));
    if (general !== undefined) throw new Refusal(general);
    // If any partition still has records before `since`, retention hasn't reached that time. A partition that retention
    // has emptied was then merely idle, and has lost no records of the range.
    const keepsOlder =
      sinceUs !== undefined &&
      partitions.some((one) => 'start' in one && one.start > 0 && one.lostBeforeUs === undefined);
    for (const range of partitions) {
      const cursor = this.#cursor(range.partition);
      if (cursor.range === undefined) cursor.identify('identity' in range ? range.identity : identity);
      if (!('problem' in range)) this.#takeRange(cursor, range, keepsOlder);
      else if (this.#isRuledOut(range)) this.#add(range.partition, 0);
      else if (range.problem.code !== 'source_corrupt' || !isFromStart) cursor.fail(range.problem);
      else if (cursor.range === undefined) this.#add(range.partition, 'open');
      this.#deps.onPlaced(cursor);
    }
    for (const cursor of unknown) if (cursor.state === 'unmeasured') cursor.fail(RECREATED);
  }

  #takeRange(cursor: Cursor, range: PartitionRange, keepsOlder: boolean): void {
    const { start = 0, end: last = Infinity } = this.#query.offsets ?? {};
    const { order, offsetsEach = Infinity } = this.#query;
    const { visibleEnd = range.end } = range;
    const end = Math.min(range.end, last);
    const possible = this.#possibleIn(cursor);
    if (cursor.range === undefined) {
      const [from, to] = [Math.max(range.start, start, possible.start), Math.min(end, possible.end)];
      // An empty range lies at the end, where a live search goes on.
      if (from >= to) cursor.measure(end, end);
      else if (order === 'newest') cursor.measure(Math.max(from, to - offsetsEach), to);
      else cursor.measure(from, Math.min(to, from + offsetsEach));
      const isWantedBefore = Math.max(start, possible.start) < Math.min(range.start, last, possible.end);
      const wasIdle = keepsOlder && range.start === visibleEnd;
      if (range.lostBeforeUs !== undefined && isWantedBefore && !wasIdle) this.#noteLoss(range.lostBeforeUs);
    }
    cursor.noteHeldBack(this.#hiddenEndOf(range));
    const cut = cursor.range!.end;
    if (offsetsEach < Infinity) cursor.lookAhead(end, end);
    // A live search doesn't start its look-ahead here, but reads on until it meets a record from `until` on.
    else if (this.#query.follow !== true && cut !== 'open')
      cursor.lookAhead(Math.max(cut, start, possible.start), Math.min(visibleEnd, last, possible.end));
  }

  /** Returns where the wanted records end that an open transaction hides, or undefined if it hides none. */
  #hiddenEndOf(range: PartitionRange): number | undefined {
    const { visibleEnd = range.end, heldBack = 0 } = range;
    const end = Math.min(visibleEnd + heldBack, this.#query.offsets?.end ?? Infinity, this.#possibleIn(range).end);
    return end > visibleEnd ? end : undefined;
  }

  /**
   * Waits until the hidden records are visible, and adds them to the ranges. It doesn't wait for records that were written
   * later, because a busy producer always has a transaction open.
   */
  async awaitTransactions(find: FindRanges, untilMs: number): Promise<void> {
    const hidden = (): Cursor[] => this.cursors.filter((one) => one.isHeldBack === true && one.problem === undefined);
    while (hidden().length > 0) {
      const found = await find(this.#logOf(hidden()), { wantsVisibleEnd: true }).catch(asRefusal);
      for (const range of found instanceof Refusal ? [] : found.partitions) {
        if (!('start' in range)) continue;
        const [cursor, possible] = [this.#cursor(range.partition), this.#possibleIn(range)];
        const { start = 0, end = Infinity } = this.#query.offsets ?? {};
        cursor.noteHeldBack(cursor.hiddenEnd ?? Math.min(range.end + (range.heldBack ?? 0), end, possible.end));
        if (range.end >= cursor.hiddenEnd!) cursor.reveal(Math.max(start, possible.start));
      }
      if (hidden().length === 0 || PROCESS_CLOCK.nowMs() + POLL_MS > untilMs) return;
      await pause(POLL_MS, undefined, { signal: this.#deps.call.signal }).catch(refuseClientGone);
    }
  }

  /** Counts a partition whose oldest records were deleted. A view omits the time, which may be a hidden record's. */
  #noteLoss(beforeUs: number): void {
    const { topic } = this;
    const { partitions = 0, wholeFromUs = 0 } = topic.loss ?? {};
    topic.loss = { partitions: partitions + 1, wholeFromUs: topic.place.view ? 0 : Math.max(wholeFromUs, beforeUs) };
  }

  /** Returns the offsets at which the filter can match. */
  #possibleIn({ partition }: Pick<Cursor, 'partition'>): NumberRange {
    return offsetsWithin(this.#deps.bounds, partition);
  }

  /** True if the search needs nothing of this partition, so that its trouble doesn't matter. */
  #isRuledOut(place: Pick<Cursor, 'partition'>): boolean {
    const { follow, untilUs } = this.#query;
    return this.#possibleIn(place).end === 0 && (follow !== true || untilUs === undefined);
  }

  /** The partitions whose records a live search waits for. */
  get #awaited(): readonly Cursor[] {
    return this.cursors.filter((cursor) => cursor.isOpen && !this.#isRuledOut(cursor));
  }

  /** Past the last possible match, a live search reads on only to learn when the records have reached `until`. */
  #readsOn(cursor: Cursor): boolean {
    return this.#query.untilUs !== undefined || cursor.read < this.#possibleIn(cursor).end;
  }

  /** Adds a partition that is read from its start, without being measured. */
  #add(partition: number, end: End): void {
    const cursor = this.#cursor(partition);
    cursor.measure(0, end);
    cursor.noteHeldBack(undefined);
  }

  /** Extends the ranges to the current end offsets, adds new partitions, and resumes those that are reachable again. */
  async grow(find: FindRanges, isHeldBackDue: boolean): Promise<void> {
    const wereOpen = this.#awaited;
    await this.#moveEnds(find);
    const due = wereOpen.filter(({ state, isOpen }) => state !== 'failed' && (isHeldBackDue || !isOpen));
    await this.#askHeldBack(find, due);
  }

  /** Asks in which partitions an open transaction hides the newest records. Without an answer, nothing changes. */
  async #askHeldBack(find: FindRanges, cursors: readonly Cursor[]): Promise<void> {
    const { log, place } = this.topic;
    if (cursors.length === 0 || place.isolation === 'uncommitted' || log.neverHoldsBack === true) return;
    const found = await find(this.#logOf(cursors), { wantsVisibleEnd: true }).catch(asRefusal);
    for (const range of found instanceof Refusal ? [] : found.partitions)
      if ('start' in range) this.#cursor(range.partition).noteHeldBack(this.#hiddenEndOf(range));
  }

  async #moveEnds(find: FindRanges): Promise<void> {
    const { logs, findEnds, leaderDeadlineAtMs, call } = this.#deps;
    const { place } = this.topic;
    const isPastUntil = WALL_CLOCK.unixMs() * 1000 >= (this.#query.untilUs ?? Infinity);
    if (findEnds === undefined) {
      const ids = place.partitions === undefined ? await logs.partitions(place, call) : [];
      for (const id of ids) if (!this.#cursors.has(id)) this.#add(id, 0);
      for (const cursor of this.#cursors.values()) if (this.#readsOn(cursor)) cursor.grow('open', isPastUntil);
      return;
    }
    const known = this.cursors;
    const ends = await findEnds(place, known[0]?.identity);
    if (this.#awaited.some(({ partition }) => ends[partition] === undefined)) {
      this.#leaderWait ??= new LeaderWait(this.topic, leaderDeadlineAtMs);
      // The other partitions go on during an election. Without any end, the topic itself may be gone.
      const isElecting = ends.length > 0 && (await this.#leaderWait.goesOn(call.signal));
      if (!isElecting && !(await this.isOutageOver()))
        await this.lookUpRanges(find, (cursor) => cursor.isOpen && !this.#isRuledOut(cursor));
    } else this.#leaderWait = undefined;
    // Check for truncation now. A scan would notice only once the log has outgrown its old end, which may take long.
    for (const cursor of this.#awaited)
      if ((ends[cursor.partition] ?? cursor.read) < cursor.read) await this.#failIfCut(cursor);
    ends.forEach((end, id) => {
      if (end === undefined || place.partitions?.includes(id) === false) return;
      if (!this.#cursors.has(id)) this.#add(id, 0);
      const cursor = this.#cursor(id);
      cursor.recover();
      if (this.#readsOn(cursor)) cursor.grow(end, isPastUntil);
    });
    if (known.some(({ range, partition }) => range === undefined && ends[partition] !== undefined))
      await this.measure(find);
  }

  async #failIfCut(cursor: Cursor): Promise<void> {
    const { read, identity } = cursor;
    const state = await this.#stateOf(cursor, [], [identity]);
    const problem = state && changeProblem(state, { offset: read - 1, log_identity: identity ?? null });
    if (problem !== undefined) cursor.fail(problem);
  }

  /** Adds the leader epoch of a cursor's place to its identity, if that can be found. */
  async mark(cursor: Cursor): Promise<void> {
    const { read, identity } = cursor;
    const state = await this.#stateOf(cursor, [{ offset: read - 1, log_identity: null }], []);
    if (state === undefined || changeOf(state, { offset: -1, log_identity: identity ?? null })) return;
    cursor.identify(kafkaIdentityAt(state, read - 1) ?? identity);
  }

  /** Returns the state of the partition's log, or undefined if it isn't available. */
  async #stateOf(
    { partition }: Cursor,
    stored: readonly ReaderPosition[],
    continued: readonly (string | undefined)[],
  ): Promise<LogState | undefined> {
    const [{ log, place }, { signal }] = [this.topic, this.#deps.call];
    const opening = log.openChunks?.(place, partition, signal);
    const state = await opening?.then((opened) => opened.stateFor(stored, continued, signal)).catch(asRefusal);
    return state instanceof Refusal ? undefined : state;
  }

  /**
   * Asks the broker about all partitions that `areNeeded` at once, and fails those that can't be reached. So a dead
   * broker costs one timeout, and not one for each partition.
   */
  async lookUpRanges(find: FindRanges, areNeeded: (cursor: Cursor) => boolean): Promise<void> {
    const needed = this.cursors.filter((cursor) => cursor.problem === undefined && areNeeded(cursor));
    if (needed.length === 0) return;
    const found = await find(this.#logOf(needed), {}).catch(asRefusal);
    const answers = found instanceof Refusal ? [found] : found.partitions;
    // The whole cluster may have become unreachable since the caller checked.
    if (answers.some((one) => 'problem' in one && isTemporary(one.problem)) && (await this.isOutageOver())) return;
    if (this.#deps.call.signal.aborted) return;
    needed.forEach((cursor, at) => {
      const range = found instanceof Refusal ? found : found.partitions[at];
      const identity = found instanceof Refusal ? undefined : found.identity;
      if (range === undefined) cursor.fail(RECREATED);
      else if ('problem' in range) cursor.fail(range.problem);
      else if (cursor.identity === undefined) cursor.identify(identity);
      else if (identity && areOfTwoLogs(cursor.identity, identity)) cursor.fail(RECREATED);
    });
  }

  /**
   * For a newest-first search with a waiting match at the time `-rank`: asks the broker below which offset each
   * partition has only older records. This is only an optimization, so the lookup has a short timeout.
   */
  async lookUp(find: FindRanges, rank: number): Promise<void> {
    const { cursors } = this;
    if (cursors.some(({ problem }) => problem !== undefined) || !cursors.some(({ needsWindow }) => needsWindow)) return;
    const late = AbortSignal.timeout(LOOKUP_ANSWER_MS_MAX);
    const found = await tryRequest(late, () => find(this.#logOf(cursors), { sinceUs: -rank }).catch(asRefusal));
    for (const range of found === undefined || found instanceof Refusal ? [] : found.partitions)
      if ('start' in range) this.#cursor(range.partition).noteOlder(range.start, rank + 1);
  }

  #logOf(cursors: readonly Cursor[]): SearchedLog {
    return { ...this.topic.place, partitions: cursors.map(({ partition }) => partition) };
  }

  #cursor(partition: number): Cursor {
    return this.#cursors.getOrInsertComputed(partition, () => new Cursor(this.topic, partition, this.#query));
  }
}

export const RECREATED: Problem = {
  code: 'source_changed',
  detail: 'The topic was deleted and recreated during the search. Start a new one.',
};
