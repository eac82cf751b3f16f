/**
 * The topics of a search, each with its partitions. Offsets are looked up for several topics at once, so the topics
 * share requests, and a broker that is down delays them only once. A *live* search is one with `follow`.
 *
 * Invariant: if the offsets of one of several topics can't be looked up, it gets a problem, and the others are read.
 */
import { PROCESS_CLOCK, WALL_CLOCK } from '../core/clock.js';
import { asRefusal, type Problem, Refusal, refuse } from '../core/error-codes.js';
import { JOINT_TOPICS_MAX } from '../core/limits/broker-limits.js';
import { EmptyViewTopic } from '../server/run/logs/empty-topics.js';
import type { FindEnds, Log, LogCall } from '../server/run/logs/log.js';
import type { Runner } from '../server/run/runner.js';
import type { RemoteView } from '../connectors/remote/remote-log.js';
import { cursorsOf, type SavedTopic } from './continuation.js';
import { type Cursor, heldBackOf } from './cursor/cursor.js';
import { HELD_BACK_POLL_MS, MARKS_AT_ONCE, NEW_TOPICS_POLL_MS, PARTITIONS_MAX } from './limits.js';
import { POLL_MS, POLL_MS_PER_SCANNED_PARTITION, POLL_MS_PER_TOPIC, TIME_LOOKUPS_MAX, TOPICS_MAX } from './limits.js';
import { TRANSACTION_WAIT_MS } from './limits.js';
import { Partitions, RECREATED } from './partitions.js';
import { whenFree } from './problems.js';
import type { SearchProblem, SearchQuery, SearchStatus, TopicReport } from './query.js';
import { type FindRanges, rangesOf, sharedRanges } from '../server/samples/ranges.js';
import { compareTopics, SearchedTopic } from './searched-topic.js';
import { TopicFinder } from './topic-finder.js';
import { addTotals, noTotals } from './totals.js';
import type { WindowScans } from './windows/window-scans.js';

interface SearchCall extends LogCall {
  /** After this time, the search no longer waits for a leader election. */
  readonly leaderDeadlineAtMs: number;
}

export class TopicSet {
  /** In the order of their names. */
  all: readonly Partitions[] = [];
  /** By topic, then by partition. */
  cursors: readonly Cursor[] = [];
  /** The cursors that are read now. A search with `key` postpones the partitions that are unlikely to have it. */
  active: readonly Cursor[] = [];
  views: readonly RemoteView[] = [];
  /** The problems of whole topics that have yet to be delivered. */
  readonly untold: SearchProblem[] = [];
  readonly #runner: Runner;
  readonly #log: Log;
  readonly #findEnds: FindEnds | undefined;
  readonly #query: SearchQuery;
  readonly #scans: WindowScans;
  readonly #call: SearchCall;
  /** Undefined if the search has one topic. */
  readonly #finder: TopicFinder | undefined;
  /** The topics that fit a pattern, and that the broker has shown to be views. */
  readonly #leftOut = new Set<string>();
  /** The ranks (negated timestamps) for which {@link lookUp} has already asked the broker. */
  readonly #lookedUp = new Set<number>();
  /** The cursors that {@link mark} has yet to look at. */
  readonly #unmarked: Cursor[] = [];
  /** When a live search asks again about open transactions, and about new topics. */
  #heldBackDueAtMs = 0;
  #topicsDueAtMs = 0;
  #awaitsTopics = false;
  #hasAwaitedTransactions = false;

  constructor(runner: Runner, log: Log, query: SearchQuery, scans: WindowScans, call: SearchCall) {
    this.#runner = runner;
    this.#log = log;
    this.#findEnds = log.ends?.(call);
    this.#query = query;
    this.#scans = scans;
    this.#call = call;
    this.#finder = query.topics && new TopicFinder(runner.logs, query.log, query.topics, call);
  }

  /** True if a live search still waits for records, or for topics. */
  get isOpen(): boolean {
    return this.#awaitsTopics || this.cursors.some(({ isOpen }) => isOpen);
  }

  /** False if the partitions of some topic aren't known. */
  get isKnown(): boolean {
    return this.all.every(({ topic }) => topic.problem === undefined);
  }

  /** True if all that may match was read and delivered. */
  get isWhole(): boolean {
    return this.isKnown && this.cursors.every(({ isWhole }) => isWhole);
  }

  /** The pause between two calls of {@link grow}, so that an idle live search uses little CPU. */
  get pollMs(): number {
    const { all, cursors } = this;
    const isScanned = this.#findEnds === undefined;
    return Math.max(
      POLL_MS,
      isScanned ? cursors.length * POLL_MS_PER_SCANNED_PARTITION : all.length * POLL_MS_PER_TOPIC,
    );
  }

  /** Finds the topics and their offset ranges, or restores those that a continuation `saved`. It is safe to retry. */
  async open(saved: readonly SavedTopic[] | undefined): Promise<void> {
    const [finder, query] = [this.#finder, this.#query];
    const found = await (saved === undefined ? finder?.first() : finder?.again(saved.map(({ name }) => name)));
    const topics = (found ?? [new SearchedTopic(query.log, this.#log)]).map((topic, at) => {
      topic.isNew = saved?.[at]!.isNew === true;
      topic.loss = saved?.[at]!.loss;
      topic.keyChoice = saved?.[at]!.keyChoice;
      return this.#partitionsOf(topic, saved === undefined ? [] : cursorsOf(saved[at]!, topic, query));
    });
    this.untold.length = 0;
    await this.#add(topics);
    this.#awaitsTopics = finder?.hasPatterns === true;
    if (saved !== undefined) return;
    this.#heldBackDueAtMs = PROCESS_CLOCK.nowMs() + HELD_BACK_POLL_MS;
    if (finder === undefined) return;
    finder.checkPatterns(this.all.map(({ topic }) => topic));
    const known = new Set(this.cursors.map(({ partition }) => partition));
    const given = query.log.partitions?.find((id) => !known.has(id));
    if (given !== undefined && this.untold.length === 0)
      refuse('not_found', `None of these topics has a partition ${given}.`, { given });
  }

  /** Call it when a topic's `keyChoice` has changed. */
  applyKeyChoices(): void {
    this.#keep(this.all);
  }

  /** With `key`: goes on to the partitions that were postponed. Returns false if there are none. */
  activateAll(): boolean {
    const narrowed = this.all.filter(({ topic }) => topic.keyPartitions !== undefined);
    for (const { topic } of narrowed) topic.keyChoice = topic.hasMatch ? { hasMatch: true } : {};
    this.applyKeyChoices();
    return narrowed.length > 0;
  }

  /** Waits once for the open transactions that hide records. Returns true if there may be more to read now. */
  async awaitTransactions(): Promise<boolean> {
    const { isInner, transactionWaitMs = TRANSACTION_WAIT_MS } = this.#query;
    if (isInner === true || this.#hasAwaitedTransactions || heldBackOf(this.cursors).length === 0) return false;
    this.#hasAwaitedTransactions = true;
    const untilMs = Math.min(PROCESS_CLOCK.nowMs() + transactionWaitMs, this.#call.leaderDeadlineAtMs);
    await this.#each(this.all, (one, find) => one.awaitTransactions(find, untilMs));
    return true;
  }

  status(): Pick<SearchStatus, 'totals' | 'heldBack' | 'topics'> {
    const totals = this.all.reduce((sum, { topic }) => addTotals(sum, topic.totals), noTotals());
    if (this.#finder === undefined) return { totals, heldBack: heldBackOf(this.cursors) };
    return { totals, heldBack: [], topics: this.all.map(reportOf) };
  }

  /**
   * Looks up the leader epochs of up to MARKS_AT_ONCE idle partitions of a live search. The search has read nothing
   * there, so it couldn't otherwise detect a truncation.
   */
  async mark(): Promise<void> {
    if (this.#query.follow !== true) return;
    const some: Cursor[] = [];
    while (this.#unmarked.length > 0 && some.length < MARKS_AT_ONCE) {
      const cursor = this.#unmarked.pop()!;
      if (cursor.lacksMark) some.push(cursor);
    }
    await Promise.all(some.map((cursor) => this.all.find(({ topic }) => topic === cursor.topic)!.mark(cursor)));
  }

  /** Extends the ranges to the current end offsets, and adds partitions and topics that are new or reachable again. */
  async grow(): Promise<void> {
    const nowMs = PROCESS_CLOCK.nowMs();
    const isHeldBackDue = nowMs >= this.#heldBackDueAtMs;
    if (isHeldBackDue) this.#heldBackDueAtMs = nowMs + HELD_BACK_POLL_MS;
    const known = this.all.filter(({ topic }) => topic.problem === undefined);
    await this.#each(known, (one, find) => one.grow(find, isHeldBackDue).catch((thrown) => this.#fail(one, thrown)));
    this.#keep(this.all);
    if (this.#finder === undefined || nowMs < this.#topicsDueAtMs) return;
    this.#topicsDueAtMs = nowMs + NEW_TOPICS_POLL_MS;
    await whenFree(Infinity, this.#call.signal, async () => {
      const failed = this.all.filter(({ topic }) => topic.problem !== undefined);
      await this.#add([...failed, ...(await this.#findNew(this.#finder!))]);
    });
  }

  /** After a broker error on one partition, finds and fails the other partitions that are affected too. */
  async lookUpRanges({ topic }: Cursor, problem: Problem): Promise<void> {
    if (!this.#measuresItself) return;
    // Check only this topic after a non-retryable error. It delays no other, and is mostly per topic, like a missing
    // ACL.
    const isOfBroker = problem.code === 'unavailable' && problem.retryable !== false;
    const concerned = this.all.filter((one) => isOfBroker || one.topic === topic);
    return this.#each(concerned, (one, find) => one.lookUpRanges(find, ({ needsWindow }) => needsWindow));
  }

  /**
   * For a newest-first search: asks the broker where each partition's records become older than the waiting match with
   * this rank (its negated timestamp). That saves reading thousands of records of each partition. Returns true if the
   * cursors' merge order may have changed.
   */
  async lookUp(rank: number): Promise<boolean> {
    if (!this.#measuresItself || this.#lookedUp.size === TIME_LOOKUPS_MAX) return false;
    if (rank >= 0 || this.#lookedUp.has(rank)) return false;
    this.#lookedUp.add(rank);
    await this.#each(this.all, (one, find) => one.lookUp(find, rank));
    return true;
  }

  /**
   * True if the log can look up its offset ranges. Otherwise that takes scans, which use slots and cost a full read.
   */
  get #measuresItself(): boolean {
    return this.#log.measure !== undefined;
  }

  async #findNew(finder: TopicFinder): Promise<Partitions[]> {
    if (!finder.hasPatterns) return [];
    const isBeforeUntil = WALL_CLOCK.unixMs() * 1000 < (this.#query.untilUs ?? Infinity);
    const topics = await this.#listNew(finder).catch(asRefusal);
    if (topics instanceof Refusal) {
      // While some partition can still be read, the next look may succeed.
      if (topics.code === 'capacity_exhausted' || !this.cursors.some(({ isOpen }) => isOpen)) throw topics;
      return [];
    }
    for (const topic of topics) topic.isNew = true;
    this.#awaitsTopics = isBeforeUntil;
    return topics.map((topic) => this.#partitionsOf(topic, []));
  }

  async #listNew(finder: TopicFinder): Promise<SearchedTopic[]> {
    const listed = new Set(await finder.list());
    for (const name of this.#leftOut) if (!listed.has(name)) this.#leftOut.delete(name);
    for (const one of this.all) if (listed.has(one.topic.name)) this.#tellIfBack(one);
    const known = new Set([...this.#leftOut, ...this.all.map(({ topic }) => topic.name)]);
    return finder.fitting([...listed].filter((name) => !known.has(name)));
  }

  /** Reports a deleted topic that was recreated. It isn't read, or one topic and offset would name two records. */
  #tellIfBack({ topic, cursors }: Partitions): void {
    if (cursors.length === 0 || !cursors.every(({ problem }) => problem?.code === 'not_found')) return;
    for (const cursor of cursors) cursor.fail(RECREATED);
    this.untold.push({ kind: 'problem', ...topic.label, problem: RECREATED });
  }

  /** Looks up the offset ranges of `topics`, and adds those that aren't in the set yet. */
  async #add(topics: readonly Partitions[]): Promise<void> {
    const all = [...new Set([...this.all, ...topics])];
    if (all.length > TOPICS_MAX) refuseMoreThan(TOPICS_MAX, 'topics');
    await this.#each(topics, async (one, find) => {
      try {
        if (this.#finder !== undefined) await this.#scans.checkTopic(one.topic, this.#call.signal);
        await one.measure(find);
        one.topic.problem = undefined;
      } catch (thrown) {
        this.#fail(one, thrown);
      }
    });
    const kept = all.filter(({ topic }) => !this.#leftOut.has(topic.name));
    this.#keep(kept.toSorted((a, b) => compareTopics(a.topic, b.topic)));
  }

  #keep(all: readonly Partitions[]): void {
    const cursors = all.flatMap((one) => one.cursors);
    if (cursors.length > PARTITIONS_MAX) refuseMoreThan(PARTITIONS_MAX, 'partitions');
    this.all = all;
    this.cursors = cursors;
    this.active = cursors.filter(({ topic, partition }) => topic.keyPartitions?.includes(partition) !== false);
    this.views = all.flatMap(({ topic }) => topic.place.view ?? []);
  }

  /** Makes a failure the problem of its topic. Throws it if it concerns the whole search. */
  #fail({ topic, cursors }: Partitions, thrown: unknown): void {
    const { problem } = asRefusal(thrown);
    if (this.#finder === undefined || this.#call.signal.aborted || problem.code === 'capacity_exhausted') throw thrown;
    if (cursors.length > 0) for (const cursor of cursors) cursor.fail(cursor.problem ?? problem);
    else if (thrown instanceof EmptyViewTopic && !this.#finder.isNamed(topic.name)) this.#leftOut.add(topic.name);
    else {
      if (topic.problem === undefined) this.untold.push({ kind: 'problem', ...topic.label, problem });
      topic.problem = problem;
    }
  }

  async #each(topics: readonly Partitions[], ask: (one: Partitions, find: FindRanges) => Promise<void>): Promise<void> {
    const [runner, call] = [this.#runner, this.#call];
    const find: FindRanges =
      this.#finder === undefined
        ? (log, wanted) => rangesOf(runner, log, wanted, call, call.signal)
        : sharedRanges(runner, this.#query.log, call);
    const atOnce = this.#measuresItself ? JOINT_TOPICS_MAX : 1;
    for (let at = 0; at < topics.length; at += atOnce)
      await Promise.all(topics.slice(at, at + atOnce).map((one) => ask(one, find)));
  }

  #partitionsOf(topic: SearchedTopic, cursors: readonly Cursor[]): Partitions {
    return new Partitions(topic, cursors, {
      logs: this.#runner.logs,
      query: this.#query,
      bounds: this.#scans.bounds,
      call: this.#call,
      leaderDeadlineAtMs: this.#call.leaderDeadlineAtMs,
      findEnds: topic.log === this.#log ? this.#findEnds : topic.log.ends?.(this.#call),
      onPlaced: (cursor) => void this.#unmarked.push(cursor),
    });
  }
}

function reportOf({ topic, cursors }: Partitions): TopicReport {
  const problem = topic.problem ?? cursors.find((cursor) => cursor.problem !== undefined)?.problem;
  const totals = { ...topic.totals, leftOut: { ...topic.totals.leftOut } };
  return { topic: topic.name, totals, heldBack: heldBackOf(cursors), ...(problem && { problem }) };
}

function refuseMoreThan(limit: number, things: string): never {
  return refuse('too_large', `A search reads at most ${limit} ${things}. Name some of them.`, { limit });
}
