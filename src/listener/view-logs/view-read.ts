/**
 * The part of one Fetch that is answered from kept logs. It asks for what they lack, and sleeps until it has enough.
 *
 * Invariants:
 * - A client's wait is for new records. It doesn't cut off an answer that the broker owes.
 * - What the read returns was there when the reader's right was last checked.
 */
import type { StoredView } from '../../catalog/views/view.js';
import { PROGRESS_BATCH_BYTES } from '../../kafka/client/fetched-batches.js';
import type { FetchCall } from '../exchange.js';
import type { FetchedPartition, FetchRequest, PartitionToServe } from '../fetch-messages.js';
import type { HeldBatches, KeptSource } from '../passes/filter-request.js';
import type { FilteringOptions } from '../fetch-options.js';
import type { BaseFetcher } from './broker-fetcher.js';
import type { Base } from './base.js';
import type { BatchMemory } from './batch-memory.js';
import type { KeptLog, Piece } from './kept-log.js';
import { OWED_MS_MAX, SLEEPER_SHARE_MAX } from './limits.js';
import type { FetchReply } from './login.js';
import { PIECES_AHEAD, type Place } from './fetch-position.js';

/** A partition of a view in a Fetch. */
export interface ViewPartition extends PartitionToServe {
  readonly view: StoredView;
}

/** What a kept log has for one partition of a Fetch. */
export interface KeptAnswer extends ViewPartition {
  /** It has no records. */
  readonly fetched: FetchedPartition;
  readonly leaderEpoch: number;
  /** Present if the reader can move on. `bytes` is about what it will get, at most. */
  readonly kept: { readonly source: KeptSource; readonly bytes: number } | undefined;
}

/** The topic on which a reader of the view needs Read. */
export function guardOf(view: StoredView): string {
  return view.private ? view.name : view.topic;
}

export class SharedRead {
  readonly places: ReadonlyMap<ViewPartition, Place>;
  /** True once the Fetch should be answered. */
  isDue = false;
  /** True if a log has ended, so that its readers must start anew. */
  isOutdated = false;
  endpoints: FetchReply['endpoints'];
  readonly #call: FetchCall;
  readonly #bytesMin: number;
  readonly #fetcherOf: (base: Base, log: KeptLog) => BaseFetcher;
  readonly #memory: BatchMemory;
  readonly #options: FilteringOptions;
  /** True while the broker or a worker is about to bring the reader something. */
  #isOwed = false;
  #isOver = false;
  #resume: (() => void) | undefined;
  readonly #held = new Set<Piece>();

  constructor(
    call: FetchCall,
    { bytesMin }: FetchRequest,
    places: ReadonlyMap<ViewPartition, Place>,
    fetcherOf: (base: Base, log: KeptLog) => BaseFetcher,
    memory: BatchMemory,
    options: FilteringOptions,
  ) {
    this.places = places;
    this.#call = call;
    this.#bytesMin = bytesMin;
    this.#fetcherOf = fetcherOf;
    this.#memory = memory;
    this.#options = options;
    this.look();
  }

  /** Sees what the logs have now, and asks for what they lack. */
  readonly look = (): void => {
    if (this.#isOver) return;
    const { clock, policies, settings } = this.#options;
    const [nowMs, catalog] = [clock.nowMs(), policies.lastKafkaTopics(settings.stream)];
    const missing: [BaseFetcher, KeptLog, number][] = [];
    let [bytes, bytesAhead, passBytes] = [0, 0, 0];
    let [hasNews, hasMoved, isChecking, isBehind] = [false, false, false, false];
    for (const place of this.places.values()) {
      const { log, base, offset } = place;
      if (place.isChecking) {
        isChecking = true;
        continue;
      }
      if (log === undefined || log.hasEnded) {
        hasNews = true;
        this.isOutdated ||= place.refusal === undefined;
        continue;
      }
      log.waiters.add(this.look);
      place.advance(log, this.#bytesMin, nowMs);
      const { batchesEnd, batchBytes, matchBytes, needsPass, canMove } = place;
      const fetcher = this.#fetcherOf(base, log);
      const reachesEnd = batchesEnd >= (log.tail?.next ?? log.end);
      if (reachesEnd) fetcher.wantEnd(log, nowMs);
      else if (place.hasGap) missing.push([fetcher, log, batchesEnd]);
      const isLive = reachesEnd && offset >= log.tail!.from;
      // What a filter will keep of the batches isn't known yet, so they count as they are.
      bytes += matchBytes + (needsPass ? batchBytes : 0);
      passBytes += place.passBytes;
      if (!isLive) bytesAhead += matchBytes + batchBytes;
      hasMoved ||= canMove;
      isBehind ||= place.reach < log.end && !base.login.isThrottled;
      // The results may be those of an old filter. And a backlog's progress shows at once, as its end does.
      hasNews ||= canMove && (place.catalog !== catalog || (!isLive && (needsPass || this.#bytesMin <= 1)));
    }
    for (const [fetcher, log, gap] of missing) if (bytesAhead < PIECES_AHEAD * fetcher.bytesMax) fetcher.want(log, gap);
    hasNews ||= bytes >= Math.max(this.#bytesMin, 1) || passBytes >= settings.cache_max * SLEEPER_SHARE_MAX;
    this.#isOwed = isChecking || (isBehind && !hasMoved);
    this.isDue = (hasNews && !isChecking) || this.#call.gone.aborted;
    if (this.isDue) this.#holdBatches();
    this.#resume?.();
  };

  /** Resolves when the Fetch is due, or the client's wait has ended at `endsAtMs`. What is owed gets more time. */
  wait(endsAtMs: number, owedMsMax = OWED_MS_MAX): Promise<void> {
    const { clock } = this.#options;
    if (this.isDue) return Promise.resolve();
    return new Promise((resolve) => {
      let isLate = false;
      const end = (): void => {
        clearTimeout(timer);
        this.#resume = undefined;
        resolve();
      };
      const onLate = (): void => {
        isLate = true;
        if (this.#isOwed) timer = setTimeout(end, owedMsMax);
        else end();
      };
      let timer = setTimeout(onLate, Math.max(endsAtMs - clock.nowMs(), 0));
      this.#resume = () => void ((this.isDue || (isLate && !this.#isOwed)) && end());
    });
  }

  /** Ends the wait, and checks the reader's rights again. A partition that is left out gets nothing. */
  async answers(): Promise<KeptAnswer[]> {
    this.#stopLooking();
    const answers: KeptAnswer[] = [];
    let fetcher: BaseFetcher | undefined;
    for (const [partition, place] of this.places) {
      const answer = this.#answerOf(partition, place);
      if (answer !== undefined) answers.push(answer);
      if (answer?.kept !== undefined) fetcher ??= this.#fetcherOf(place.base, place.log!);
    }
    if (fetcher !== undefined) fetcher.replies += 1;
    const rights = await this.#call.mayRead(answers.map(({ view }) => guardOf(view)));
    return answers.filter(({ view }) => rights.get(guardOf(view)) === 'granted');
  }

  /** Call it once the reply is made, or never will be. */
  end(): void {
    this.#stopLooking();
    for (const { block } of this.#held) this.#memory.release(block);
    this.#held.clear();
  }

  #answerOf({ key, asked, sent, view }: ViewPartition, place: Place): KeptAnswer | undefined {
    const { log, refusal, reach, offset } = place;
    if (refusal !== undefined) {
      place.refusal = undefined;
      this.endpoints ??= refusal.endpoints;
      return { key, asked, sent, view, fetched: refusal.answer, leaderEpoch: -1, kept: undefined };
    }
    if (log === undefined || log.hasEnded) return undefined;
    const { offsets: fetched, leaderEpoch, end } = log;
    const needsPass = log.pieceAt(reach)?.isFiltering === false;
    if (!needsPass && reach === offset) return { key, asked, sent, view, fetched, leaderEpoch, kept: undefined };
    const { policies, settings } = this.#options;
    place.catalog = policies.lastKafkaTopics(settings.stream);
    const hold = (at: number): HeldBatches | undefined => {
      const piece = log.pieceAt(at);
      // One that has come since may have records that are newer than this answer and the reader's filter.
      if (piece === undefined || piece.isFiltering || piece.next > end) return undefined;
      const { batches, block } = log.hold(piece, end, this.#memory);
      return { batches, release: () => this.#memory.release(block) };
    };
    const source = { followers: log.followersOf(place.compression), reader: place, end, hold };
    const bytes = needsPass ? Infinity : place.matchBytes + PROGRESS_BATCH_BYTES;
    return { key, asked, sent, view, fetched, leaderEpoch, kept: { source, bytes } };
  }

  /** Keeps what the reader's own passes will read first. A Fetch that sleeps holds nothing, or it could stop all fetching. */
  #holdBatches(): void {
    for (const { log, reach, needsPass } of this.places.values()) {
      const piece = needsPass ? log?.pieceAt(reach) : undefined;
      if (piece === undefined || this.#held.has(piece)) continue;
      this.#held.add(piece);
      this.#memory.hold(piece.block);
    }
  }

  #stopLooking(): void {
    this.#isOver = true;
    for (const { log } of this.places.values()) log?.waiters.delete(this.look);
  }
}
