/**
 * Searches all partitions of one or several topics with ordinary scans (docs/contract/search.md). Each partition has a
 * *cursor*, and is scanned one *window* (offset range) at a time. *Findings* are matches and problems.
 *
 * Invariants:
 * - While its client doesn't read, a search starts no scan and holds no scan slot. It may lose its memory (`room.ts`).
 * - Cursors change only between two events, so a continuation token covers exactly the events before it. Dropping a
 *   cursor's buffered findings doesn't change the position that the token saves.
 * - Whatever the budgets and the deadline, a search *moves* before it stops: it reads a window or delivers a finding.
 *   So even requests with `deadline_ms: 1` reach the end, one continuation after another. A failed partition doesn't
 *   count as a move, or every continuation might stop at that partition and never get to the others.
 */
import { PROCESS_CLOCK } from '../core/clock.js';
import { type Problem, Refusal, refuse } from '../core/error-codes.js';
import { refuseShutdown } from '../server/run/acquire.js';
import type { RequestContext } from '../server/run/run-request.js';
import type { Runner } from '../server/run/runner.js';
import { REVOKED } from '../server/run/slice-driver.js';
import { hintWarning } from '../api/findings.js';
import type { Warning } from '../api/warnings.js';
import { choiceWarnings } from './by-key/choice-warnings.js';
import { chooseByKey } from './by-key/key-choice.js';
import { WindowChunks } from './chunks/window-chunks.js';
import { CONTINUATION_FIELD, readPosition, writePosition } from './continuation.js';
import type { Cursor } from './cursor/cursor.js';
import type { WindowRead } from './cursor/span.js';
import { eventBytesOf } from './event-weight.js';
import { LatestRecords } from './latest/latest.js';
import { BUSY_START_MS_MAX, EVENT_BYTES, PROGRESS_MS, TASKS_AT_ONCE, WINDOW_BYTES_LEAST } from './limits.js';
import { hasNews, Merge } from './merge.js';
import { missWarnings } from './miss-warnings.js';
import { BROKER_FIELD, isOfPartition, isTemporary, whenFree } from './problems.js';
import { beginsAtEnd } from './query.js';
import type { FoundRecord, InnerSearch, SearchEnd, SearchEvent, SearchQuery, SearchStatus } from './query.js';
import { logOf } from '../server/samples/ranges.js';
import { type GiveUp, PROCESS_ROOMS, Room, type Rooms } from './room.js';
import type { SearchedTopic } from './searched-topic.js';
import { TopicSet } from './topic-set.js';
import { Planner, type Task } from './windows/planner.js';
import type { Window } from './windows/window.js';
import { WindowScans } from './windows/window-scans.js';
import { abortedBy } from '../connectors/remote/aborted-by.js';

/**
 * Throws a `Refusal` only before `begin`. After that the last event is `end`, also if `signal` aborts or the runner
 * drains.
 */
export async function* search(
  runner: Runner,
  given: SearchQuery,
  asker: RequestContext,
  signal: AbortSignal,
  rooms: Rooms = PROCESS_ROOMS,
): AsyncGenerator<SearchEvent, void, void> {
  if (given.follow === true && (given.order === 'newest' || given.offsets?.end !== undefined))
    refuse('invalid_request', 'A live search goes from old to new, and has no last offset.', { field: '/follow' });
  const { continuationKeys: keys, scansPerShard } = runner.settings;
  const earlier = given.continuation === undefined ? undefined : readPosition(keys, given, given.continuation);
  const { sinceUs, untilUs } = earlier ?? given;
  const query = { ...given, sinceUs, untilUs };
  const stop = abortedBy([signal, runner.stopped]);
  const room = new Room(rooms);
  let latest: LatestRecords | undefined;
  const innerSearch: InnerSearch = (inner) =>
    search(runner, { ...inner, isInner: true }, { ...asker, arrivedAtMs: PROCESS_CLOCK.nowMs() }, stop.signal, rooms);
  try {
    if (query.latest === true) latest = new LatestRecords(query, stop.signal, innerSearch);
    const log = logOf(runner, query.log);
    const leaderDeadlineAtMs = asker.arrivedAtMs + (query.budgets?.leaderWaitMs ?? Infinity);
    const chunks = new WindowChunks(log, leaderDeadlineAtMs);
    const scans = new WindowScans(runner, log, chunks, query, asker);
    const topics = new TopicSet(runner, log, query, scans, { ...asker, signal: stop.signal, leaderDeadlineAtMs });
    const { begin, token } = await whenFree(PROCESS_CLOCK.nowMs() + BUSY_START_MS_MAX, stop.signal, async () => {
      const checked = await scans.check(earlier?.scanToken, stop.signal).catch(pointAtContinuation);
      await topics.open(earlier?.topics);
      if (earlier === undefined && beginsAtEnd(query)) await topics.awaitTransactions();
      await topics.mark();
      return checked;
    }).catch((thrown: unknown) => {
      if (runner.stopped.aborted) refuseShutdown();
      throw thrown;
    });
    if (query.outage !== undefined) query.outage.hasBegun = true;
    if (query.key !== undefined && earlier === undefined && query.isInner !== true) {
      await chooseByKey(query, topics.all, innerSearch);
      topics.applyKeyChoices();
    }
    const { totals: _totals, ...status } = topics.status();
    const ranges = topics.cursors.map((cursor) => cursor.report());
    yield { kind: 'begin', ...begin, ...status, ranges, specOf: (topic) => scans.checkedFor(topic).begin.spec };
    yield* new Search({
      query,
      scans,
      chunks,
      topics,
      latest,
      room,
      stop,
      // Half of the shard's slots stay free for its other work.
      tasksMax: Math.min(TASKS_AT_ONCE, Math.ceil(scansPerShard / 2)),
      deadlineAtMs: asker.arrivedAtMs + (query.budgets?.deadlineMs ?? Infinity),
      innerSearch,
      continuation: () => writePosition(keys, query, { sinceUs, untilUs, scanToken: token, topics: topics.all }),
    }).events();
  } finally {
    stop.abort();
    room.keep(0);
    latest?.close();
  }
}

function pointAtContinuation(thrown: unknown): never {
  const isOfToken = thrown instanceof Refusal && thrown.problem.field === '/start/continue';
  throw isOfToken ? new Refusal({ ...thrown.problem, field: CONTINUATION_FIELD }) : thrown;
}

interface SearchParts {
  readonly query: SearchQuery;
  readonly scans: WindowScans;
  readonly chunks: WindowChunks;
  readonly topics: TopicSet;
  readonly latest: LatestRecords | undefined;
  readonly room: Room;
  readonly stop: AbortController;
  readonly tasksMax: number;
  readonly innerSearch: InnerSearch;
  deadlineAtMs: number;
  continuation(): string;
}

/** `unread`: a task over prefetched data skipped the window, as at a new schema. It then gets a scan of its own. */
type Outcome = WindowRead | 'unread' | { readonly thrown: unknown };

class Search {
  readonly #parts: SearchParts;
  readonly #merge: Merge;
  readonly #planner: Planner;
  readonly #tasks = new Set<Promise<void>>();
  readonly #finished: [Window, Outcome][] = [];
  /** The cursors whose last window failed and is being retried. */
  readonly #retried = new Set<Cursor>();
  #warnings: readonly Warning[] = [];
  #hasMoved = false;
  #progressAtMs = PROCESS_CLOCK.nowMs() + PROGRESS_MS;
  #pollAtMs = 0;
  #wake = (): void => undefined;

  constructor(parts: SearchParts) {
    this.#parts = parts;
    this.#merge = new Merge(parts.query, parts.room, parts.topics);
    this.#planner = new Planner(parts.query, this.#merge, parts.room, parts.chunks);
    parts.stop.signal.addEventListener('abort', () => this.#wake());
  }

  async *events(): AsyncGenerator<SearchEvent, void, void> {
    const { query, stop, topics, latest, room, innerSearch, continuation } = this.#parts;
    let ending: Pick<SearchEnd, 'stop' | 'problem' | 'sampledForHints'>;
    try {
      if (latest !== undefined) yield* this.#findLatest(latest);
      // Send the warnings first, because a client may stop reading at the first match.
      if (this.#status.warnings) yield { kind: 'progress', ...this.#status, waiting: 0, continuation };
      do ending = { stop: yield* this.#untilStop() };
      while (ending.stop === 'end_of_range' && (await this.#findMore()));
      const misses = await missWarnings(query, topics.all, ending.stop, innerSearch);
      const hints = this.#parts.scans.hintsAfter(this.#status.totals, ending.stop === 'end_of_range');
      this.#warnings = [...misses, ...hints.map(hintWarning)];
      if (hints.length > 0) ending = { ...ending, sampledForHints: hints[0]!.records };
    } catch (thrown) {
      if (stop.signal.aborted) ending = { stop: 'cancelled' };
      else if (thrown instanceof Refusal) ending = { stop: 'failed', problem: thrown.problem };
      else throw thrown;
    } finally {
      stop.abort();
      await Promise.all(this.#tasks);
    }
    const end: SearchEvent = {
      kind: 'end',
      ...ending,
      ...this.#status,
      isComplete: ending.stop !== 'failed' && topics.isWhole,
      partitions: topics.cursors.map((cursor) => cursor.report()),
      continuation: continuation(),
    };
    yield* room.offer(end, this.#giveUp);
  }

  /**
   * Reads the keys for `latest`. That time is added to the deadline, because a continuation can't go on in the middle
   * of a partition's keys.
   */
  async *#findLatest(latest: LatestRecords): AsyncGenerator<SearchEvent, void, void> {
    const { topics, continuation } = this.#parts;
    const startedAtMs = PROCESS_CLOCK.nowMs();
    for (const partitions of topics.all) {
      const cursor = partitions.cursors.find(({ needsWindow }) => needsWindow);
      for await (const keysRead of latest.find(partitions)) {
        if (PROCESS_CLOCK.nowMs() < this.#progressAtMs) continue;
        yield { kind: 'progress', ...this.#status, waiting: 0, keysRead, continuation };
        this.#progressAtMs = PROCESS_CLOCK.nowMs() + PROGRESS_MS;
      }
      if (cursor?.problem?.code === 'unavailable') await topics.lookUpRanges(cursor, cursor.problem);
    }
    this.#parts.deadlineAtMs += PROCESS_CLOCK.nowMs() - startedAtMs;
    topics.activateAll();
  }

  /** When all active partitions are read: adds those that `key` has postponed, or else what transactions have hidden. */
  async #findMore(): Promise<boolean> {
    const { query, topics } = this.#parts;
    return topics.activateAll() || (!beginsAtEnd(query) && (await topics.awaitTransactions()));
  }

  /**
   * The main loop. Each round takes in the finished windows, delivers what is due, checks whether to stop, starts more
   * windows, and waits. It returns why it stopped.
   */
  async *#untilStop(): AsyncGenerator<SearchEvent, SearchEnd['stop'], void> {
    const { query, chunks, topics, room, stop, deadlineAtMs, continuation } = this.#parts;
    const merge = this.#merge;
    for (;;) {
      while (this.#finished.length > 0 && !stop.signal.aborted) {
        const [window, outcome] = this.#finished.shift()!;
        this.#planner.done(window);
        // The cursor may have failed meanwhile, if another partition's error showed that it is unreachable too.
        if (window.cursor.state !== 'failed') {
          if (outcome === 'unread') this.#planner.readAlone(window);
          else if ('thrown' in outcome) await this.#fail(window, outcome.thrown);
          else this.#apply(window, outcome);
        }
        chunks.settle(window.cursor);
      }
      if (stop.signal.aborted) return 'cancelled';
      for (const problem of topics.untold.splice(0)) yield* room.offer(problem, this.#giveUp);
      for (const view of topics.views) await view.confirm();
      if (query.mayRead?.() === false) throw new Refusal(REVOKED);
      for (const event of this.#deliver()) yield* room.offer(event, this.#giveUp);

      const { next } = merge;
      const nowMs = PROCESS_CLOCK.nowMs();
      if (next === undefined && (query.follow !== true || !topics.isOpen)) return 'end_of_range';
      if (merge.missing <= 0) return 'limit';
      if (nowMs >= deadlineAtMs && this.#hasMoved) return 'deadline';
      if (nowMs >= this.#progressAtMs) {
        if (!topics.all.every(({ topic }) => topic.mayRead())) throw new Refusal(REVOKED);
        yield* room.offer({ kind: 'progress', ...this.#status, waiting: merge.waiting, continuation }, this.#giveUp);
        this.#progressAtMs = PROCESS_CLOCK.nowMs() + PROGRESS_MS;
      }
      if (next?.hasFoundNothingYet === true && (await this.#lookUp())) continue;
      const dueAtMs = chunks.link.byteRate?.dueAtMs ?? -Infinity;
      const isOverRate = next !== undefined && PROCESS_CLOCK.nowMs() < dueAtMs;
      if (!isOverRate) this.#launch();
      await topics.mark();
      if (next === undefined) await this.#poll();
      else if (hasNews(next) || this.#finished.length > 0) continue;
      else if (this.#tasks.size === 0 && !isOverRate) return 'budget';
      else await this.#sleep(Math.min(this.#hasMoved ? deadlineAtMs : Infinity, isOverRate ? dueAtMs : Infinity));
    }
  }

  /** Delivers the matches whose turn has come, up to one event's worth, or up to a problem. */
  *#deliver(): Generator<SearchEvent, void, void> {
    const merge = this.#merge;
    const records: FoundRecord[] = [];
    const allowed = new Set<SearchedTopic>();
    for (let bytes = 0; bytes < EVENT_BYTES && merge.missing > 0;) {
      const cursor = merge.next;
      if (cursor === undefined || !hasNews(cursor)) break;
      const { topic, partition, problem } = cursor;
      if (!allowed.has(topic)) {
        if (topic.mayRead()) allowed.add(topic);
        else if (records.length > 0) break;
        else throw new Refusal(REVOKED);
      }
      const finding = merge.take();
      this.#hasMoved ||= finding !== undefined;
      const event =
        finding === undefined
          ? ({ kind: 'problem', ...topic.label, partition, problem: problem! } as const)
          : finding.problem;
      if (finding?.record !== undefined) records.push(finding.record);
      bytes += finding === undefined ? 0 : eventBytesOf(finding);
      if (event === undefined) continue;
      if (records.length > 0) yield { kind: 'records', records };
      return yield event;
    }
    if (records.length > 0) yield { kind: 'records', records };
  }

  get #status(): SearchStatus {
    const { query, topics, scans } = this.#parts;
    const ofKey =
      query.key === undefined
        ? []
        : choiceWarnings(
            topics.all.map(({ topic }) => topic),
            query.key,
          );
    const warnings = [...ofKey, ...this.#warnings];
    return {
      ...topics.status(),
      ...this.#merge.status(topics.cursors, topics.isKnown),
      ...(scans.bounds && { isNarrowed: true }),
      ...(warnings.length > 0 && { warnings }),
    };
  }

  get #usedBytes(): number {
    return this.#merge.heldBytes + this.#parts.chunks.keptBytes + this.#planner.runningBytes;
  }

  /** Another search calls this to free our buffers when memory is short and our client has stalled (`room.ts`). */
  readonly #giveUp: GiveUp = () => {
    const { chunks } = this.#parts;
    if (this.#tasks.size > 0) return undefined;
    for (const [window] of this.#finished.splice(0)) this.#planner.done(window);
    chunks.dropAll();
    this.#merge.dropHeld();
    return this.#usedBytes;
  };

  /** Starts as many tasks as are useful, and fetches ahead for them and for the next ones. */
  #launch(): void {
    const { chunks, room, stop, tasksMax } = this.#parts;
    if (this.#merge.next === undefined) return room.keep(this.#usedBytes);
    room.claim(this.#usedBytes);
    // A finished window keeps its memory until `#untilStop` takes it in, so nothing new starts before that.
    const free = Math.min(tasksMax, room.bytes / WINDOW_BYTES_LEAST) - this.#tasks.size;
    if (free <= 0 || this.#finished.length > 0) return;
    if (this.#hasMoved) chunks.prefetch(this.#planner.upcoming(), room.bytes, stop.signal);
    for (let started = 0; started < free; started += 1) {
      const planned = this.#planner.plan(this.#hasMoved);
      if (planned === undefined) break;
      const task = this.#read(planned).then((outcomes) => {
        this.#tasks.delete(task);
        this.#finished.push(...outcomes);
        this.#wake();
      });
      this.#tasks.add(task);
    }
  }

  /** Runs one task. It never rejects: a failure becomes the outcome of each of its windows. */
  async #read({ windows, hasChunks }: Task): Promise<[Window, Outcome][]> {
    const { scans, stop, deadlineAtMs } = this.#parts;
    const busyUntilMs = this.#hasMoved ? Infinity : deadlineAtMs;
    try {
      if (!hasChunks) return [[windows[0]!, await scans.read(windows[0]!, busyUntilMs, stop.signal)]];
      const reads = await scans.readTogether(windows, stop.signal);
      return windows.map((window) => [window, reads.get(window) ?? 'unread']);
    } catch (thrown) {
      return windows.map((window) => [window, { thrown }]);
    }
  }

  #apply(window: Window, read: WindowRead): void {
    this.#retried.delete(window.cursor);
    if (!this.#planner.learn(window, read)) return;
    this.#merge.apply(window, read);
    this.#hasMoved = true;
    this.#parts.query.takeKeys?.(
      read.times.flatMap(({ keys }) => keys ?? []),
      window.cursor,
    );
  }

  /** Handles a failed window. Rethrows the error unless it affects only the window's partition. */
  async #fail(window: Window, thrown: unknown): Promise<void> {
    const { topics } = this.#parts;
    const { cursor } = window;
    if (!(thrown instanceof Refusal) || !isOfPartition(thrown.problem)) throw thrown;
    const { problem } = thrown;
    if (await this.#triesAgain(cursor, problem)) return;
    if (problem.code !== 'source_corrupt') cursor.fail(problem);
    // Newest-first, the records above the corrupt data may still be readable.
    else if (this.#planner.halve(window)) return;
    else cursor.failAtDamage(window, problem);
    if (problem.field === BROKER_FIELD) await topics.lookUpRanges(cursor, problem);
  }

  /** Waits out an outage. The cursor hasn't moved, so its window is simply planned again. */
  async #triesAgain(cursor: Cursor, problem: Problem): Promise<boolean> {
    const { query, topics } = this.#parts;
    if (query.outage === undefined || problem.field !== BROKER_FIELD || !isTemporary(problem)) return false;
    if (await topics.all.find(({ topic }) => topic === cursor.topic)!.isOutageOver()) return true;
    // The link may have come back just after the window failed.
    const isFirst = query.outage.mayWait && !this.#retried.has(cursor);
    this.#retried.add(cursor);
    return isFirst;
  }

  /** Asks the broker's time index whether a waiting match can go out sooner. Returns true if ranks may have changed. */
  async #lookUp(): Promise<boolean> {
    const rank = this.#merge.waitingRank;
    return rank !== undefined && this.#parts.topics.lookUp(rank);
  }

  async #poll(): Promise<void> {
    const { topics, deadlineAtMs } = this.#parts;
    if (PROCESS_CLOCK.nowMs() < this.#pollAtMs) return this.#sleep(Math.min(this.#pollAtMs, deadlineAtMs));
    this.#pollAtMs = PROCESS_CLOCK.nowMs() + topics.pollMs;
    await topics.grow();
    this.#hasMoved ||= this.#merge.next === undefined;
  }

  /** Ends early if a window is done, progress is due or the search is cancelled. */
  async #sleep(untilMs: number): Promise<void> {
    if (this.#finished.length > 0 || this.#parts.stop.signal.aborted) return;
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((wake) => {
      this.#wake = wake;
      timer = setTimeout(wake, Math.max(1, Math.min(untilMs, this.#progressAtMs) - PROCESS_CLOCK.nowMs()));
    });
    clearTimeout(timer);
  }
}
