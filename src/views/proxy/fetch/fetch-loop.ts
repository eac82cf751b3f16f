/**
 * Decides whether a Fetch that has found no match keeps reading instead of replying (docs/contract/kafka-progress.md).
 * Java's `poll` returns no records for such a reply, and many programs take that for the end of the topic.
 *
 * A reply without matches has only markers. The proxy does what the client would do next: it saves the markers, and
 * runs the same Fetch from the offsets after them. For example, a Fetch at 0 finds nothing up to 400, then nothing up
 * to 800, and then replies with the match at 900.
 *
 * Invariants:
 * - Each iteration is a whole Fetch, with its own checks of rights and filters.
 * - Only markers are saved. An iteration with a match, an unfiltered batch or an error is the last.
 * - A saved marker hasn't moved the client yet. So if a later iteration finds another filter, the markers are dropped,
 *   and the client fetches again from its own position.
 * - It never spins: an iteration follows only one that advanced a partition, or deferred a partition that may have
 *   more.
 */
import { isBlank, readableEnd } from '../../../connectors/kafka/client/fetch-ends.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { NO_BYTES } from '../../../connectors/kafka/protocol/fields.js';
import { type RequestedPartition, type FetchedPartition, type FetchRequest, keyOf } from '../fetch-messages.js';
import type { FilteredRecords } from '../passes/filter-request.js';
import { type FilteredSelection, filterKeyOf, type Selection } from './selections.js';

/** How far an iteration has got in a partition without finding a match. */
interface Passed extends Pick<FilteredRecords, 'lastOffset' | 'leaderEpoch'> {
  readonly selection: FilteredSelection;
}

/**
 * An earlier iteration's answer that has only a marker, and the filter that rejected the records before that marker.
 */
interface SavedMarker {
  readonly marker: FetchedPartition;
  readonly selection: FilteredSelection;
}

const NO_MARKERS: ReadonlyMap<RequestedPartition, FetchedPartition> = new Map();

/** The state of one client Fetch across its iterations. */
export class FetchLoop {
  /** The request of this iteration. */
  request: FetchRequest;
  /** By partition of `request`: the last answer of an earlier iteration that had a marker. */
  readonly #markers = new Map<RequestedPartition, SavedMarker>();
  readonly #passed = new Map<RequestedPartition, Passed>();
  /** The keys of the partitions that wait for their turn in a later iteration. */
  readonly #deferred = new Set<string>();
  /** The keys of the partitions that can't go on, as at a fault. */
  readonly #stopped = new Set<string>();
  /** The keys of the partitions that had more to read after the last iteration. Undefined during the first. */
  #behind: ReadonlySet<string> | undefined;
  #hasFilterChanged = false;

  constructor(request: FetchRequest) {
    this.request = request;
  }

  get isFirstIteration(): boolean {
    return this.#behind === undefined;
  }

  notePassed(asked: RequestedPartition, selection: FilteredSelection, filtered: FilteredRecords): void {
    this.#passed.set(asked, { lastOffset: filtered.lastOffset, leaderEpoch: filtered.leaderEpoch, selection });
  }

  /**
   * Returns false if another filter has moved the partition in an earlier iteration. This iteration mustn't serve it
   * then.
   */
  confirmFilter(asked: RequestedPartition, selection: Selection): boolean {
    const saved = this.#markers.get(asked);
    if (saved === undefined || selection.is === 'problem') return true;
    if (selection.is === 'filtered' && filterKeyOf(selection) === filterKeyOf(saved.selection)) return true;
    this.#hasFilterChanged = true;
    return false;
  }

  noteDeferred(key: string): void {
    this.#deferred.add(key);
  }

  noteStopped(key: string): void {
    this.#stopped.add(key);
  }

  /** Ends an iteration. Returns true if another should follow, and `request` is then that of the next. */
  prepareNextIteration(served: ReadonlyMap<RequestedPartition, FetchedPartition>): boolean {
    const hasMoved = this.#passed.size > 0;
    if (this.#hasFilterChanged || (!hasMoved && this.isFirstIteration)) return false;
    const behind = new Set([...this.#deferred].filter((key) => this.#behind?.has(key) ?? true));
    for (const [asked, answer] of served) {
      if (this.#isForClient(asked, answer)) return false;
      if (hasMoved && this.#hasMore(asked, answer) && !this.#stopped.has(keyOf(asked))) behind.add(keyOf(asked));
    }
    if (behind.size === 0) return false;
    this.request = { ...this.request, partitions: this.request.partitions.map((one) => this.#advance(one, served)) };
    this.#behind = behind;
    this.#passed.clear();
    this.#deferred.clear();
    return true;
  }

  /**
   * Returns the kept answers for the partitions in which the last iteration has no records. As with any batch, only the
   * first of a reply may exceed the client's limits. A marker that doesn't fit is left out, and made again for a later
   * Fetch.
   */
  collectSavedMarkers(
    served: ReadonlyMap<RequestedPartition, FetchedPartition>,
  ): ReadonlyMap<RequestedPartition, FetchedPartition> {
    if (this.#markers.size === 0) return NO_MARKERS;
    const answers = new Map<RequestedPartition, FetchedPartition>();
    let bytes = 0;
    for (const { records } of served.values()) bytes += records.length;
    for (const [asked, { marker }] of this.#markers) {
      const bytesLeft = bytes === 0 ? Infinity : Math.min(asked.bytesMax, this.request.bytesMax - bytes);
      if (served.get(asked)?.records.length) continue;
      const records = marker.records.length <= bytesLeft && !this.#hasFilterChanged ? marker.records : NO_BYTES;
      answers.set(asked, { ...marker, records });
      bytes += records.length;
    }
    return answers;
  }

  /** True if the last iteration has found no match and no error, and has left nothing to read. */
  isAtEnd(served: ReadonlyMap<RequestedPartition, FetchedPartition>): boolean {
    for (const [asked, answer] of served)
      if (this.#isForClient(asked, answer) || this.#hasMore(asked, answer)) return false;
    return true;
  }

  /** True if no iteration has moved a partition, and the same Fetch again wouldn't get further. */
  hasNoProgress(served: ReadonlyMap<RequestedPartition, FetchedPartition>): boolean {
    if (!this.isFirstIteration || this.#passed.size > 0) return false;
    for (const { records } of served.values()) if (records.length > 0) return false;
    return this.#deferred.size === 0 || served.size === 0 || !this.isAtEnd(served);
  }

  #isForClient(asked: RequestedPartition, answer: FetchedPartition): boolean {
    return hasNotice(answer) || (answer.records.length > 0 && !this.#passed.has(asked));
  }

  #hasMore(asked: RequestedPartition, answer: FetchedPartition): boolean {
    const passed = this.#passed.get(asked);
    const next = passed === undefined ? asked.offset : passed.lastOffset + 1;
    return isBlank(answer) || next < readableEnd(answer, this.request.isCommitted);
  }

  /** A client without markers keeps its offset, and its connection remembers the rest (progress.ts). */
  #advance(asked: RequestedPartition, served: ReadonlyMap<RequestedPartition, FetchedPartition>): RequestedPartition {
    const marker = served.get(asked);
    if (marker === undefined || marker.records.length === 0) return asked;
    const { lastOffset, leaderEpoch, selection } = this.#passed.get(asked)!;
    const lastFetchedEpoch = asked.lastFetchedEpoch < 0 ? -1 : leaderEpoch;
    const next = { ...asked, offset: BigInt(lastOffset + 1), lastFetchedEpoch };
    this.#markers.delete(asked);
    this.#markers.set(next, { marker, selection });
    return next;
  }
}

/** True if the client has to act on it: an error, another replica, or a tagged field such as a diverging epoch. */
export function hasNotice({ error, preferredReplica, tags }: FetchedPartition): boolean {
  return error !== KAFKA_ERRORS.none || preferredReplica >= 0 || Boolean(tags?.length);
}
