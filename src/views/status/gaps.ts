/**
 * Remembers each filter's gaps, so that nobody has to read them again (docs/contract/kafka-progress.md "Gaps"). For
 * example, replies for 10 to 30 with a match at 14, and for 30 to 50 without one, leave the gap from 15 to 50.
 *
 * Invariants:
 * - A gap never mixes records from before and after a log truncation. Two gaps merge at once only if their last batches
 *   have the same leader epoch, because the records up to such a batch are the same in every log that has it. Other
 *   gaps merge only after the leader has confirmed them.
 * - Any gap may be forgotten at any time.
 */
import { savedOptionsOf } from '../../core/options/saved-filter.js';
import type { Clock } from '../../core/clock.js';
import { domainDigest } from '../../core/digest.js';
import { GAP_TOPICS_MAX, GAPS_PER_PARTITION } from '../../core/limits/gap-limits.js';
import { MATCH_PARTITIONS_MAX } from '../../core/limits/status-limits.js';
import { onceForEach } from '../../core/once-for-each.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { LeadersLog } from '../../core/same-log.js';
import type { ResolvedEntry } from '../../engine/scan/plan/plan-resolved.js';

/** Nothing is delivered from `from` up to `next`. */
export interface Gap {
  from: number;
  next: number;
  /** The offsets from `epochFrom` up to `next` were written in this leader epoch. */
  readonly epoch: number;
  epochFrom: number;
  /**
   * Infinity unless aborted records were passed over. The gap then holds only for `read_committed`, and only up to this
   * leader epoch, because an unclean election can lose an abort marker that lies beyond it.
   */
  abortedIn: number;
}

/** One partition under one filter. `id` is that of the topic that has the records, as 32 hex digits. */
export interface FilteredPartition {
  readonly entry: ResolvedEntry;
  readonly topic: string;
  readonly id: string;
  readonly partition: number;
}

export interface GapsOptions {
  readonly clock: Clock;
  /** Looks up the leaders of partitions. Both answers are undefined if the broker doesn't give them. */
  readonly leaders?:
    | {
        fetchTopicId(topic: string): Promise<string | undefined>;
        fetchLeadersLog(topic: string, partition: number, epoch: number): Promise<LeadersLog | undefined>;
      }
    | undefined;
  onFault(fault: unknown): void;
}

/** Both isolation levels have the same list until a transaction is aborted. */
type Lists = Record<'committed' | 'uncommitted', Gap[]>;

/** Returns a hash of everything that can change which records a filter delivers. */
export const versionOf = onceForEach(({ policy, definition, isPrivate }: ResolvedEntry) => {
  const { digest, options } = definition ?? {};
  const saved = definition && savedOptionsOf(definition);
  return domainDigest('winnow.lag', JSON.stringify([policy, digest, options, saved, isPrivate]));
});

export class Gaps {
  readonly #options: GapsOptions;
  readonly #lists = new RecentlyUsed<Lists>(MATCH_PARTITIONS_MAX, Infinity);
  readonly #ids = new RecentlyUsed<{ readonly id: string; readonly sinceMs: number }>(GAP_TOPICS_MAX, Infinity);

  constructor(options: GapsOptions) {
    this.#options = options;
  }

  /** Returns a partition's gaps. They are live objects that keep growing, and aren't checked against truncation. */
  of(filteredPartition: FilteredPartition, isCommitted: boolean): readonly Readonly<Gap>[] {
    return this.#listOf(filteredPartition, isCommitted);
  }

  /** Like {@link of}, but only the newest that has this offset. */
  at(filteredPartition: FilteredPartition, isCommitted: boolean, offset: number): Readonly<Gap> | undefined {
    return this.#listOf(filteredPartition, isCommitted).findLast(({ from, next }) => from <= offset && offset < next);
  }

  note(filteredPartition: FilteredPartition, gap: Readonly<Gap>, logStart: number): void {
    if (gap.from >= gap.next || gap.epoch < 0) return;
    const key = keyOf(filteredPartition);
    let lists = this.#lists.get(key);
    if (lists === undefined) {
      const both: Gap[] = [];
      this.#lists.set(key, (lists = { committed: both, uncommitted: both }), 0);
    }
    if (gap.abortedIn === Infinity) this.#add(filteredPartition, false, lists.uncommitted, gap, logStart);
    else if (lists.committed === lists.uncommitted) lists.committed = structuredClone(lists.uncommitted);
    if (lists.committed !== lists.uncommitted) this.#add(filteredPartition, true, lists.committed, gap, logStart);
  }

  /**
   * Verifies the gap at `offset` and the adjacent later ones with the leader. Merges valid ones, drops an invalid one.
   */
  async confirm(
    filteredPartition: FilteredPartition,
    isCommitted: boolean,
    offset: number,
  ): Promise<{ readonly gap: Gap; readonly log: LeadersLog } | undefined> {
    const { topic, partition } = filteredPartition;
    let found: { gap: Gap; log: LeadersLog } | undefined;
    let known = this.at(filteredPartition, isCommitted, offset);
    while (known !== undefined && known.epoch > (found?.gap.epoch ?? -1)) {
      const gap = { ...known };
      const log = await this.#options.leaders?.fetchLeadersLog(topic, partition, gap.epoch);
      if (log === undefined || log.leaderEpoch !== (found?.log ?? log).leaderEpoch) break;
      if (log.id !== filteredPartition.id) this.#ids.delete(topic);
      if (log.id !== filteredPartition.id || !isGapValid(log, gap)) {
        remove(this.#listOf(filteredPartition, isCommitted), (one) => one === known);
        break;
      }
      if (found !== undefined) {
        gap.from = Math.min(gap.from, found.gap.from);
        gap.abortedIn = Math.min(gap.abortedIn, found.gap.abortedIn);
        this.note(filteredPartition, gap, log.start);
      }
      found = { gap, log };
      known = this.at(filteredPartition, isCommitted, gap.next);
    }
    return found;
  }

  /**
   * For a Fetch by name: returns an id that the topic had before `sentAtMs`. If {@link confirm} finds it unchanged, the
   * Fetch's answer came from that topic. If no id is cached, a lookup starts for the next call.
   */
  idBefore(topic: string, sentAtMs: number): string | undefined {
    const known = this.#ids.get(topic);
    if (known === undefined) this.currentId(topic).catch((fault) => this.#options.onFault(fault));
    return known !== undefined && known.sinceMs < sentAtMs ? known.id : undefined;
  }

  async currentId(topic: string): Promise<string | undefined> {
    const id = await this.#options.leaders?.fetchTopicId(topic);
    if (id !== undefined && id !== this.#ids.get(topic)?.id)
      this.#ids.set(topic, { id, sinceMs: this.#options.clock.nowMs() }, 0);
    return id;
  }

  #listOf(filteredPartition: FilteredPartition, isCommitted: boolean): Gap[] {
    return this.#lists.get(keyOf(filteredPartition))?.[isCommitted ? 'committed' : 'uncommitted'] ?? [];
  }

  #add(
    filteredPartition: FilteredPartition,
    isCommitted: boolean,
    gaps: Gap[],
    gap: Readonly<Gap>,
    logStart: number,
  ): void {
    if (gaps.some((one) => covers(one, gap))) return;
    let grown: Gap | undefined;
    for (const one of gaps) {
      if (one.epoch === gap.epoch && one.from <= gap.next && gap.from <= one.next)
        grown = grown === undefined ? widen(one, gap) : widen(grown, one);
    }
    const joined = grown ?? { ...gap };
    const earlier = gaps.find((one) => one.epoch < gap.epoch && one.from < gap.from && gap.from <= one.next);
    remove(gaps, (one) => covers(joined, one) || one.next < logStart);
    if (gaps.length === GAPS_PER_PARTITION) {
      const front = gaps.reduce((most, { next }) => Math.max(most, next), joined.next);
      const worth = (one: Gap): number => (one.next === front || one === earlier ? Infinity : one.next - one.from);
      const least = gaps.reduce((a, b) => (worth(b) < worth(a) ? b : a));
      remove(gaps, (one) => one === least);
    }
    gaps.push(joined);
    // Once retention has deleted the earlier epoch, no leader can confirm it any more.
    if (earlier !== undefined && grown === undefined)
      this.confirm(filteredPartition, isCommitted, earlier.from).catch((fault) => this.#options.onFault(fault));
  }
}

/** True if no truncation has cut into the gap. A leader never truncates the records of its own epoch. */
export function isGapValid(
  { leaderEpoch, epochEnd }: Pick<LeadersLog, 'leaderEpoch' | 'epochEnd'>,
  gap: Readonly<Gap>,
): boolean {
  return (
    leaderEpoch <= gap.abortedIn && (gap.epoch === leaderEpoch || (gap.epoch < leaderEpoch && gap.next <= epochEnd))
  );
}

function covers(outer: Readonly<Gap>, inner: Readonly<Gap>): boolean {
  return outer.from <= inner.from && inner.next <= outer.next && inner.epoch <= outer.epoch;
}

function widen(gap: Gap, by: Readonly<Gap>): Gap {
  gap.from = Math.min(gap.from, by.from);
  gap.next = Math.max(gap.next, by.next);
  gap.epochFrom = Math.min(gap.epochFrom, by.epochFrom);
  gap.abortedIn = Math.min(gap.abortedIn, by.abortedIn);
  return gap;
}

/** PERF: it runs for each partition of each reply, and `splice` would make an array. */
function remove(gaps: Gap[], shouldRemove: (gap: Gap) => boolean): void {
  let kept = 0;
  for (const gap of gaps) if (!shouldRemove(gap)) gaps[kept++] = gap;
  while (gaps.length > kept) gaps.pop();
}

/** PERF: caches the keys. Each reply looks its partitions up twice, and a new string would be hashed each time. */
const lastKeysOf = onceForEach((_entry: ResolvedEntry) => ({ id: '', byPartition: new Map<number, string>() }));

function keyOf({ entry, id, partition }: FilteredPartition): string {
  const keys = lastKeysOf(entry);
  if (keys.id !== id) keys.byPartition.clear();
  keys.id = id;
  return keys.byPartition.getOrInsertComputed(partition, () => `${partition} ${id} ${versionOf(entry)}`);
}
