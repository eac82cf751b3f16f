/**
 * Measures the lag of Kafka groups from their first waiting match on (docs/operating/lag.md). Some clients
 * commit only after a match, so their plain lag never returns to 0.
 *
 * It reads the log from each commit to the first match, and remembers how far nothing matched. It skips the ranges
 * known to have no match (gaps.ts), and adds to them. It works without running consumers, and covers all partitions.
 *
 * Invariants:
 * - A group has one figure for all its partitions, or none. A sum over some of them could be 0 while a match waits.
 * - In the long run it fetches at most `bytesPerSecond`, whatever the number of groups and scrapes.
 */
import type { Catalog, GroupKey } from '../../server/catalog/catalog.js';
import type { StoredView } from '../../server/catalog/views/view.js';
import { asRefusal } from '../../core/error-codes.js';
import {
  LOOKUP_ANSWER_MS_MAX,
  MATCH_FETCHES_AT_ONCE,
  MATCH_GROUPS_MAX,
  MATCH_PARTITIONS_MAX,
  MATCH_SAVED_MS_MAX,
  MATCH_SEARCH_MS_MIN,
  MATCH_SHOWN_AGE_MS_MAX,
  MATCH_WARNING_REPEAT_MS,
  SCRAPE_PAUSE_FACTOR,
} from '../../core/limits/status-limits.js';
import { LoopShare } from '../../core/loop-share.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { namesOf } from '../../core/view-key.js';
import type { ResolvedEntry } from '../../engine/scan/plan/plan-resolved.js';
import type { Range } from '../../connectors/remote/remote-log.js';
import type { LagProblem, ViewReader } from '../../api/group-status.js';
import { MatchCursor, type MatchFinder } from './match-cursor.js';
import { MatchWalk, type WalkDeps } from './match-walk.js';
import { toResolvedEntry, markAsPrivate } from '../../server/run/groups/policies.js';
import { versionOf } from './gaps.js';
import { abortedBy } from '../../connectors/remote/aborted-by.js';

const TOO_MANY: LagProblem = {
  code: 'too_large',
  detail: `Only ${MATCH_GROUPS_MAX} groups with ${MATCH_PARTITIONS_MAX} partitions in all are measured.`,
};

const UNSETTLED: LagProblem = {
  code: 'unavailable',
  detail: "The search for the first waiting match hasn't ended. If that lasts, raise kafka.match_lag_rate.",
};

const DELETED: LagProblem = { code: 'not_found', detail: 'A deleted view has no filter.' };

export interface MatchLagOptions extends Pick<WalkDeps, 'open' | 'clock' | 'gaps'> {
  readonly catalog: Pick<Catalog, 'policy' | 'progress'>;
  readonly bytesPerSecond: number;
  /** The setting `kafka.fetch_once`. */
  readonly isFetchOnce: boolean;
  /** Returns undefined if private views may have this base. */
  whyUnlisted(base: string): string | undefined;
  finderOf(entry: ResolvedEntry, topic: string): Promise<MatchFinder>;
  onFetch(bytes: number): void;
  warn(fields: object, message: string): void;
}

/** A view, or a group with a filter, and the Kafka groups that read through it. */
export interface FilteredTopic {
  readonly key: GroupKey;
  readonly view?: StoredView;
  readonly generation: string;
  /** False if no record has ever stopped the filter. There are then no skipped offsets to load. */
  readonly hasFaults: boolean;
  /** The topic that has the records. */
  readonly topic: string;
  /** By Kafka group and then by partition: the offsets that the group has not committed. */
  readonly unread: ReadonlyMap<string, readonly Range[]>;
}

type Labels = Readonly<Record<string, string>>;

/** One Kafka group on a {@link FilteredTopic}. */
interface Reader {
  readonly labels: Labels;
  readonly topic: string;
  /** By partition. */
  readonly cursors: readonly MatchCursor[];
  readonly unread: readonly Range[];
  readonly view: StoredView | undefined;
}

export class MatchLag {
  readonly #options: MatchLagOptions;
  /**
   * These caches survive a measurement that lacks their group, so a short broker outage doesn't undo hours of reading.
   */
  readonly #finders = new RecentlyUsed<MatchFinder>(2 * MATCH_GROUPS_MAX, Infinity);
  readonly #cursors = new RecentlyUsed<readonly MatchCursor[]>(2 * MATCH_GROUPS_MAX, 2 * MATCH_PARTITIONS_MAX);
  /** A view stays the same object until its policy changes. */
  readonly #entries = new WeakMap<StoredView, ResolvedEntry>();
  /** The remaining byte budget. Negative if the last fetches exceeded it. */
  #bytesLeft = 0;
  #fetches = 0;
  /** The groups of views whose search came to an end in the last measurement, by {@link readerKey}. */
  readonly #settled = new Map<
    string,
    { readonly lag: number; readonly unread: readonly Range[]; readonly atMs: number }
  >();
  /** Why the last measurement failed, by {@link readerKey}. */
  #failures: ReadonlyMap<string, LagProblem> = new Map();
  #measuredAtMs = -Infinity;
  #warnedAtMs = -Infinity;

  constructor(options: MatchLagOptions) {
    this.#options = options;
  }

  /**
   * Says why the settings rule out the match lag of a view, or else of a group with a filter. Winnow's principal reads
   * records, and uses up its quota, only where the operator has agreed: by `kafka.fetch_once` or `kafka.private_bases`.
   */
  whyOff(view?: StoredView): string | undefined {
    const { bytesPerSecond, isFetchOnce, whyUnlisted } = this.#options;
    if (bytesPerSecond === 0) return 'The match lag is off, because kafka.match_lag_rate is 0.';
    if (isFetchOnce) return undefined;
    if (view?.private) return whyUnlisted(view.topic);
    return "The match lag needs kafka.fetch_once = true or a private view, because Winnow's principal reads the base for it.";
  }

  /** Returns a series for each group whose figure is known. Calls must not overlap. */
  async measure(topics: readonly FilteredTopic[], disconnected: AbortSignal): Promise<[Labels, number | undefined][]> {
    const readers: Reader[] = [];
    const failures = new Map<string, LagProblem>();
    const fail = (
      names: Labels,
      view: StoredView | undefined,
      groups: Iterable<string>,
      { code, detail }: LagProblem,
    ) => {
      if (code !== 'revision_disabled') this.#warn(names, detail);
      if (view !== undefined) for (const group of groups) failures.set(readerKey(view, group), { code, detail });
    };
    let partitions = 0;
    let isFull = false;
    const share = new LoopShare(this.#options.clock);
    for (const one of topics) {
      await share.yieldIfDue();
      for (const { length } of one.unread.values()) partitions += length;
      isFull ||= readers.length + one.unread.size > MATCH_GROUPS_MAX || partitions > MATCH_PARTITIONS_MAX;
      const found = isFull ? undefined : await this.#prepareReaders(one).catch(asRefusal);
      if (Array.isArray(found)) for (const reader of found) readers.push(reader);
      else fail(namesOf(one.key), one.view, one.unread.keys(), found?.problem ?? TOO_MANY);
    }
    await this.#search(readers, disconnected);
    this.#settled.clear();
    this.#failures = failures;
    if (disconnected.aborted) return [];
    return readers.map(({ labels, view, cursors, unread }) => {
      const group = labels['group']!;
      const failure = cursors.find((cursor) => cursor.failure !== undefined)?.failure;
      if (failure !== undefined) {
        fail(labels, view, [group], failure.problem);
        return [labels, undefined];
      }
      const lag = cursors.reduce((sum, cursor) => sum + cursor.lag, 0);
      if (view !== undefined && !cursors.some(({ wantsMore }) => wantsMore))
        this.#settled.set(readerKey(view, group), { lag, unread, atMs: this.#measuredAtMs });
      return [labels, lag];
    });
  }

  /** Returns the status fields with the result of {@link lastOf}, or with the reason why there is none. */
  statusFieldsOf(
    view: StoredView,
    group: string,
    unread: readonly Range[],
  ): Pick<ViewReader, 'match_lag' | 'match_lag_problem'> {
    if (view.state === 'deleted') return { match_lag_problem: DELETED };
    const detail = this.whyOff(view);
    if (detail !== undefined) return { match_lag_problem: { code: 'unsupported', detail } };
    const match_lag = this.lastOf(view, group, unread);
    if (match_lag !== undefined) return { match_lag };
    return { match_lag_problem: this.#failures.get(readerKey(view, group)) ?? UNSETTLED };
  }

  /**
   * Returns the last measured match lag of a group whose uncommitted ranges are now `unread`. Unlike the metric, it is
   * never a guess: it is undefined during the search, or if the filter changed or the group was rewound since.
   */
  lastOf(view: StoredView, group: string, unread: readonly Range[]): number | undefined {
    const last = this.#settled.get(readerKey(view, group));
    if (last === undefined || this.#options.clock.nowMs() - last.atMs > MATCH_SHOWN_AGE_MS_MAX) return undefined;
    if (unread.some(({ start }, partition) => start < (last.unread[partition]?.start ?? Infinity))) return undefined;
    const records = unread.reduce((sum, { start, end }) => sum + end - start, 0);
    return Math.min(last.lag, records);
  }

  /** Moves the cursors to the current commits. A changed filter gets new cursors, which begin at the commits. */
  async #prepareReaders({ key, view, generation, topic, hasFaults, unread }: FilteredTopic): Promise<Reader[]> {
    if (unread.size === 0) return [];
    const { catalog, clock } = this.#options;
    const saved = (view && this.#entries.get(view)) ?? toResolvedEntry(key, await catalog.policy(key, generation), '');
    if (view !== undefined) this.#entries.set(view, saved);
    const entry = view?.private ? markAsPrivate(saved) : saved;
    const skips = hasFaults ? (await catalog.progress.proxyStops(key)).skips : undefined;
    const version = JSON.stringify([key, topic, versionOf(entry)]);
    const finder = this.#finders.get(version) ?? (await this.#options.finderOf(entry, topic));
    this.#finders.set(version, finder, 0);
    return [...unread].map(([group, ranges]) => {
      const known = this.#cursors.get(version + group);
      const cursors = ranges.map((range, partition) => {
        const cursor = known?.[partition] ?? new MatchCursor(finder, entry);
        cursor.skips = skips?.get(partition) ?? [];
        cursor.moveTo(range, clock.nowMs());
        return cursor;
      });
      this.#cursors.set(version + group, cursors, cursors.length);
      return { labels: { ...namesOf(key), group }, topic, cursors, unread: ranges, view };
    });
  }

  /** Partitions take turns, one fetch each, so one with a long way to go doesn't keep the others from their ends. */
  async #search(readers: readonly Reader[], disconnected: AbortSignal): Promise<void> {
    const { open, clock, gaps } = this.#options;
    const searchMs = this.#refillBudget();
    const endsAtMs = clock.nowMs() + searchMs;
    using ending = abortedBy([disconnected], searchMs + LOOKUP_ANSWER_MS_MAX);
    const deps = {
      open,
      clock,
      gaps,
      endsAtMs,
      signal: ending.signal,
      noteFetch: (bytes: number) => this.#noteFetch(bytes),
    };
    const walks = walksOf(readers, deps);
    await Promise.all(walks.map((walk) => walk.open()));
    const queue = walks.filter(({ due }) => due !== undefined).sort((a, b) => a.due!.turn - b.due!.turn);
    const work = async (): Promise<void> => {
      while (queue.length > 0 && this.#bytesLeft > 0 && clock.nowMs() < endsAtMs && !ending.signal.aborted) {
        const walk = queue.shift()!;
        for (const next of [await walk.step(), walk]) if (next?.due !== undefined) queue.push(next);
      }
    };
    await Promise.all(Array.from({ length: MATCH_FETCHES_AT_ONCE }, work));
    for (const walk of walks) walk.catchUp();
  }

  /** Grants the bytes for the time since the last measurement, and returns how long this one may search. */
  #refillBudget(): number {
    const { clock, bytesPerSecond } = this.#options;
    const bytesFor = (ms: number): number => (bytesPerSecond * ms) / 1000;
    const passedMs = Math.min(clock.nowMs() - this.#measuredAtMs, MATCH_SAVED_MS_MAX);
    this.#measuredAtMs = clock.nowMs();
    this.#bytesLeft = Math.min(this.#bytesLeft + bytesFor(passedMs), bytesFor(MATCH_SAVED_MS_MAX));
    return Math.max(passedMs / (SCRAPE_PAUSE_FACTOR + 1), MATCH_SEARCH_MS_MIN);
  }

  #noteFetch(bytes: number): number {
    this.#options.onFetch(bytes);
    this.#bytesLeft -= bytes;
    return ++this.#fetches;
  }

  #warn(names: Labels, detail: string): void {
    const nowMs = this.#options.clock.nowMs();
    if (nowMs - this.#warnedAtMs < MATCH_WARNING_REPEAT_MS) return;
    this.#warnedAtMs = nowMs;
    this.#options.warn({ ...names, detail }, 'the match lag is not measured');
  }
}

function readerKey({ name, policy_generation }: StoredView, group: string): string {
  return `${name} ${policy_generation} ${group}`;
}

/** Returns one walk for each partition in which some group has lag. */
function walksOf(readers: readonly Reader[], deps: WalkDeps): MatchWalk[] {
  const byTopic = new Map<string, Map<number, MatchCursor[]>>();
  for (const { topic, cursors } of readers) {
    const partitions = byTopic.getOrInsertComputed(topic, () => new Map<number, MatchCursor[]>());
    for (const [partition, cursor] of cursors.entries()) {
      if (cursor.isAtEnd) continue;
      partitions.getOrInsert(partition, []).push(cursor);
    }
  }
  return [...byTopic].flatMap(([topic, partitions]) =>
    [...partitions].map(
      ([partition, cursors]) => new MatchWalk({ topic, partition, isCommitted: true }, cursors, deps),
    ),
  );
}
