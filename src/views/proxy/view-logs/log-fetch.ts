/** Sends one Fetch for any fetch caches of one broker, and adds the reply's batches to them as fetched ranges. */
import type { Clock } from '../../../core/clock.js';
import { isBlank, readableEnd } from '../../../connectors/kafka/client/fetch-ends.js';
import { REMOTE_WAIT, STORAGE_WAIT } from '../../../connectors/kafka/client/fetch-pace.js';
import { FetchedBatches } from '../../../connectors/kafka/client/fetched-batches.js';
import { FETCH_FROM_LEADER } from '../../../connectors/kafka/client/requests.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { FETCH_TOPIC_IDS_FROM } from '../../../connectors/kafka/protocol/messages.js';
import { type FetchedPartition, inOrderOf } from '../fetch-messages.js';
import { firstMissed } from '../missed.js';
import type { Base } from './base.js';
import type { BatchMemory, Block } from './batch-memory.js';
import { type FetchCache, NONE_ABORTED, type FetchedRange } from './fetch-cache.js';
import { GAP_MARGIN, OWN_FETCH_BYTES, OWN_FETCH_SHARE, OWN_PARTITION_BYTES, TAIL_WAIT } from './limits.js';
import type { BrokerClient } from './broker-client.js';

export interface WantedCache {
  readonly base: Base;
  readonly cache: FetchCache;
  readonly from: number;
  /** The most that its readers have use for, if that is known. */
  readonly windowBytes?: number;
  /** Its share of the reply, if the caches don't have equal ones. */
  readonly share?: number;
}

/** An answer whose fetched ranges are in their caches. Release its block when they are filtered. */
export interface FetchResult {
  readonly block: Block | undefined;
  readonly fetchedRanges: ReadonlyMap<FetchCache, FetchedRange>;
}

/** Any reader would get these errors too, and gets them by asking again. */
const { offsetOutOfRange, leaderNotAvailable, notLeader, olderLeaderEpoch, newerLeaderEpoch } = KAFKA_ERRORS;
const READERS_ERRORS: readonly number[] = [
  offsetOutOfRange,
  leaderNotAvailable,
  notLeader,
  olderLeaderEpoch,
  newerLeaderEpoch,
];

export class LogFetcher {
  readonly brokerClient: BrokerClient;
  /** The most that one fetch asks for. */
  readonly bytesMax: number;
  readonly #isCommitted: boolean;
  readonly #memory: BatchMemory;
  readonly #clock: Clock;

  constructor(brokerClient: BrokerClient, isCommitted: boolean, memory: BatchMemory, clock: Clock) {
    this.brokerClient = brokerClient;
    this.bytesMax = Math.floor(Math.min(OWN_FETCH_BYTES, memory.bytesMax * OWN_FETCH_SHARE));
    this.#isCommitted = isCommitted;
    this.#memory = memory;
    this.#clock = clock;
  }

  /** Resolves when the connection of that name isn't throttled. It never rejects. */
  ready(connection: string): Promise<void> {
    return this.brokerClient.ready(`${this.#isCommitted} ${connection}`).catch(() => undefined);
  }

  /**
   * Asks on the connection of that name. A tail fetch waits for new records, and moves the caches' tails. It never
   * rejects. A broker fills its reply in the order of `wanted`.
   */
  async fetch(
    wanted: readonly WantedCache[],
    connection: string,
    isTail: boolean,
    bytesMax = this.bytesMax,
  ): Promise<FetchResult> {
    const isCommitted = this.#isCommitted;
    // A cache holds only the leader's batches. The versions in which the leader can't name another replica have no
    // topic ids.
    const isByName = this.brokerClient.namesReplicas;
    const partitions = wanted.map(({ base, cache, from, windowBytes = Infinity, share = 1 / wanted.length }) => {
      const { index, leaderEpoch } = cache;
      const shareBytes = Math.min(Math.max(Math.floor(bytesMax * share), OWN_PARTITION_BYTES), bytesMax);
      // What reaches into the next fetched range is thrown away.
      const bytes = Math.min(shareBytes, windowBytes, GAP_MARGIN * cache.estimateGapBytes(from), cache.pace.bytesMax);
      return { topic: isByName ? base.topic : base.id, index, leaderEpoch, offset: BigInt(from), bytesMax: bytes };
    });
    const fetchedRanges = new Map<FetchCache, FetchedRange>();
    let block: Block | undefined;
    try {
      const isSlowed = wanted.some(({ cache, from }) => cache.pace.isSlowed && from < cache.end);
      const wait = isSlowed ? REMOTE_WAIT : isTail ? TAIL_WAIT : STORAGE_WAIT;
      const request = { waitMs: wait.waitMs, bytesMin: wait.bytesMin, bytesMax, isCommitted, partitions };
      const memory = (length: number) => (block = this.#memory.allocate(length, this.#clock.nowMs())).bytes;
      const version = isByName ? FETCH_FROM_LEADER.api.newest : FETCH_TOPIC_IDS_FROM;
      const reply = await this.brokerClient.fetch(request, version, `${isCommitted} ${connection}`, memory, !isTail);
      // This ends the caches of a base whose name is now another topic's.
      if (isByName) await Promise.all(basesOf(wanted).map((base) => base.confirm()));
      const nowMs = this.#clock.nowMs();
      const answers = inOrderOf(partitions, reply.partitions);
      noteFetched(wanted, answers);
      const missed = firstMissed(partitions, reply, isCommitted);
      wanted[missed]?.cache.pace.noteEmpty(partitions[missed]!.bytesMax);
      wanted[missed]?.cache.noteTurn(isTail, nowMs);
      for (const [at, one] of wanted.entries()) {
        const answer = answers[at];
        const fetchedRange = answer && !one.cache.hasEnded ? this.#take(one, answer, block!, isTail, nowMs) : undefined;
        if (fetchedRange !== undefined) fetchedRanges.set(one.cache, fetchedRange);
      }
    } catch (thrown) {
      for (const base of basesOf(wanted)) base.fail(thrown);
    }
    if (fetchedRanges.size > 0)
      block!.onDrop = () => fetchedRanges.forEach((fetchedRange, cache) => cache.remove(fetchedRange));
    return { block, fetchedRanges };
  }

  #take(
    { base, cache, from }: WantedCache,
    answer: FetchedPartition,
    block: Block,
    isTail: boolean,
    nowMs: number,
  ): FetchedRange | undefined {
    if (answer.error !== KAFKA_ERRORS.none) {
      if (READERS_ERRORS.includes(answer.error)) base.end(cache);
      else base.failWith(answer.error);
      return undefined;
    }
    if (isBlank(answer) || answer.preferredReplica >= 0) return undefined;
    base.noteSuccess();
    const limit = Math.min(cache.nextRangeStart(from), (!isTail && cache.tail?.next) || Infinity);
    const aborted = this.#isCommitted ? answer.aborted : NONE_ABORTED;
    const batches = answer.records.length === 0 ? undefined : new FetchedBatches(answer.records, aborted, limit);
    base.noteTransactions(answer, batches);
    if (cache.hasEnded) return undefined;
    const reached = (batches?.lastOffset ?? -1) + 1;
    cache.noteAnswer(answer, reached, nowMs);
    const known = cache.fetchedRangeAt(from);
    // A reader meets a batch with a wrong length in its own pass, and reports it. No tail fetch can get past it.
    const next = known?.next ?? Math.min(Math.max(reached, batches?.isBroken ? from + 1 : from), limit);
    if (isTail && cache.tail !== undefined) {
      // A cache that one tail fetch couldn't empty would make the next ones slow for all. But if a backlog has used up
      // the quota, it isn't that cache's doing, and as a backlog it would wait for long.
      const isBehind = next < cache.end && next < readableEnd(answer, this.#isCommitted);
      if ((isBehind && !this.brokerClient.budget.isOverdrawn) || batches?.isBroken) cache.endTail();
      else cache.setTail(next);
    }
    if (batches === undefined || known !== undefined || next <= from) return undefined;
    const fetchedRange = {
      from,
      next,
      batches,
      records: batches.isBroken ? answer.records : batches.bytes,
      aborted,
      block,
    };
    cache.add(fetchedRange);
    if (isTail) this.brokerClient.budget.noteLive();
    cache.noteTurn(isTail, nowMs);
    cache.pace.noteRecords();
    return fetchedRange;
  }
}

function basesOf(wanted: readonly WantedCache[]): Base[] {
  return [...new Set(wanted.map(({ base }) => base))];
}

function noteFetched(wanted: readonly WantedCache[], answers: readonly (FetchedPartition | undefined)[]): void {
  const bytesByBase = new Map<Base, number>();
  for (const [at, { base }] of wanted.entries()) {
    const bytes = answers[at]?.records.length ?? 0;
    if (bytes > 0) bytesByBase.set(base, (bytesByBase.get(base) ?? 0) + bytes);
  }
  for (const [base, bytes] of bytesByBase) base.noteFetched(bytes);
}
