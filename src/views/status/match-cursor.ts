/**
 * What is known of one partition for one Kafka group and one filter: how far after its commit nothing matches.
 *
 *     commit          next                end
 *       |-- rejected --|x----- unread -----|      x: a match, or a record at which the filter stops
 *
 * Invariant: `lag` is 0 only if every offset from the commit to the end was judged, in the log as it is now.
 */
import type { Refusal } from '../../core/error-codes.js';
import { MATCH_RECHECK_MS } from '../../core/limits/status-limits.js';
import { identityOfTopic } from '../../core/log-identity.js';
import { changeOf, kafkaIdentityAt, type LogState } from '../../core/same-log.js';
import type { ResolvedEntry } from '../../engine/scan/plan/plan-resolved.js';
import type { LogChunk } from '../../engine/source/log-chunk.js';
import type { Range } from '../../connectors/remote/remote-log.js';
import type { Gap } from './gaps.js';

/** Nothing before `next` is delivered. `isWaiting` means that the record at `next` matches, or blocks its reader. */
export interface FirstMatch {
  readonly next: number;
  readonly isWaiting: boolean;
  /** True if the filter couldn't evaluate some of the records before `next`. */
  readonly hasLeftOut: boolean;
}

/** Judges records as the Kafka proxy does for one view or group. */
export interface MatchFinder {
  /** Judges `stored` from the offset `from` on. `skips` are the faults that the proxy may drop. */
  firstMatch(
    stored: LogChunk,
    partition: number,
    from: number,
    skips: readonly number[],
    signal: AbortSignal,
  ): Promise<FirstMatch>;
}

export class MatchCursor {
  readonly finder: MatchFinder;
  readonly entry: ResolvedEntry;
  skips: readonly number[] = [];
  /** The number of the fetch that last served it. The lowest goes first. */
  turn = 0;
  #unread: Range = { start: 0, end: 0 };
  /** Nothing matches from `#from` up to `#next`, in the log that has `#identity`. */
  #from = 0;
  #next = 0;
  #identity: string | undefined;
  /** Ascending. */
  #gaps: readonly Readonly<Gap>[] = [];
  #state: 'unread' | 'searching' | 'waiting' = 'unread';
  #foundAtMs = -Infinity;
  #failure: { readonly refusal: Refusal; readonly atMs: number } | undefined;

  constructor(finder: MatchFinder, entry: ResolvedEntry) {
    this.entry = entry;
    this.finder = finder;
  }

  get next(): number {
    return this.#next;
  }

  /** The log identities (topic id and leader epoch) that the `LogState` given to {@link check} must cover. */
  get identities(): (string | undefined)[] {
    return [this.#identity, ...this.#gaps.map((gap) => identityOf(gap))];
  }

  /** True if the commit alone says that nothing waits. */
  get isAtEnd(): boolean {
    return this.#unread.start >= this.#unread.end;
  }

  get wantsMore(): boolean {
    return this.#failure === undefined && this.#state !== 'waiting' && this.#next < this.#unread.end;
  }

  get failure(): Refusal | undefined {
    return this.isAtEnd ? undefined : this.#failure?.refusal;
  }

  /**
   * The offsets from the first match to the end. A search that has found nothing yet counts as 1: after a restart it
   * may have days of rejected records ahead, and an autoscaler should then keep one consumer, not start a hundred.
   */
  get lag(): number {
    const left = Math.max(this.#unread.end - this.#next, 0);
    // The match may have arrived after the end was measured.
    if (this.#state === 'waiting') return Math.max(left, 1);
    return this.#state === 'searching' ? Math.min(left, 1) : left;
  }

  /** Begins a measurement. `unread` goes from the group's commit, or else the log's start, to the log's end. */
  moveTo(unread: Range, nowMs: number): void {
    this.#unread = unread;
    if (unread.start < this.#from || unread.start > this.#next || unread.end < this.#next) this.#forget();
    // A match can vanish without a commit: it is compacted away, its transaction is aborted, or a fault is skipped.
    if (this.#state === 'waiting' && nowMs - this.#foundAtMs >= MATCH_RECHECK_MS) this.#state = 'unread';
    if (this.#failure !== undefined && nowMs - this.#failure.atMs >= MATCH_RECHECK_MS) this.#failure = undefined;
  }

  /** Sets the gaps (ranges known to have no match) that the cursor may skip in this measurement. */
  setGaps(gaps: readonly Readonly<Gap>[]): void {
    this.#gaps = gaps.filter(({ next }) => next >= this.#next).sort((a, b) => a.from - b.from);
  }

  /** Forgets the progress if a new leader has truncated those offsets, or the topic was created again. */
  check(log: LogState): void {
    if (changeOf(log, { offset: this.#next - 1, log_identity: this.#identity ?? null }) !== undefined) this.#forget();
    this.#gaps = this.#gaps.filter((gap) => !changeOf(log, { offset: gap.next - 1, log_identity: identityOf(gap) }));
  }

  /** Passes over the gaps that begin no later than `next`. Call {@link check} first. */
  catchUp(topicId: string | undefined): void {
    for (const gap of this.#gaps) {
      if (this.#next < gap.from || this.#next >= gap.next) continue;
      this.#next = gap.next;
      this.#identity = identityOf(gap, topicId);
      this.#state = 'searching';
    }
  }

  noteJudged({ next, isWaiting }: FirstMatch, log: LogState, nowMs: number): void {
    this.#next = next;
    this.#identity = kafkaIdentityAt(log, next - 1);
    this.#state = isWaiting ? 'waiting' : 'searching';
    this.#foundAtMs = nowMs;
  }

  noteFailure(refusal: Refusal, nowMs: number): void {
    this.#failure = { refusal, atMs: nowMs };
  }

  #forget(): void {
    this.#from = this.#next = this.#unread.start;
    this.#identity = undefined;
    this.#state = 'unread';
  }
}

function identityOf({ epoch, next }: Gap, topicId = ''): string {
  return identityOfTopic(topicId, { epoch, first: next - 1, last: next - 1 });
}
