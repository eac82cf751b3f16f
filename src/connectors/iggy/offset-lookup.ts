/**
 * Asks an Iggy server where the partitions of a topic begin and end. One request returns all end offsets. Polls are
 * needed only for timestamps, for a log's identity, and for partitions that have lost old records.
 *
 * Invariants:
 * - A server that is down delays a lookup once.
 * - In a cluster, each partition's end is confirmed by its primary. If that fails, only that partition fails. This step
 *   needs requests for each partition, so each has a timeout, and the whole has none.
 */
import { setMaxListeners } from 'node:events';
import { asRefusal, type Refusal } from '../../core/error-codes.js';
import { LOOKUP_ANSWER_MS_MAX, LOOKUP_RETRY_MS_MAX } from '../../core/limits/status-limits.js';
import { identityOfStamp } from '../../core/log-identity.js';
import type { TopicName } from '../../engine/source/files/listed-partition.js';
import type { OffsetLookup, Range, TopicRanges, WantedRanges } from '../remote/remote-log.js';
import { tryRequest, unlessAborted } from '../remote/retries.js';
import type { PartitionSize } from './messages.js';
import { IggyPartition } from './partition.js';
import type { IggyServer } from './server.js';

export class IggyOffsetLookup implements OffsetLookup {
  readonly #server: IggyServer;
  readonly #disconnected: AbortSignal;
  #down: Refusal | undefined;

  constructor(server: IggyServer, disconnected: AbortSignal) {
    this.#server = server;
    this.#disconnected = disconnected;
    // Each partition that is being measured adds a listener.
    setMaxListeners(0, disconnected);
  }

  async ranges(topic: TopicName, wanted: WantedRanges = {}): Promise<TopicRanges> {
    if (this.#down !== undefined) throw this.#down;
    const indexes = wanted.indexes && new Set(wanted.indexes);
    const sizes = await this.#withShortTimeout(() => this.#server.listed(topic)).catch((thrown: unknown) => {
      const refusal = asRefusal(thrown);
      // Don't mark the server as down for a permanent error: that causes no delay, and may concern only this topic.
      if (refusal.problem.retryable !== false) this.#down = refusal;
      throw refusal;
    });
    const partitions = (sizes ?? this.#server.refuseMissing(topic)).map((size, partition) => {
      if (indexes?.has(partition) === false) return { start: 0, end: 0 };
      const partitionName = { ...topic, partition };
      const log = new IggyPartition(this.#server, partitionName);
      const measure = async (): Promise<Range> =>
        findRange(log, await this.#server.confirmSize(partitionName, size), wanted);
      return this.#server.withRetries(this.#disconnected, measure, LOOKUP_RETRY_MS_MAX).catch(asRefusal);
    });
    return { partitions: await Promise.all(partitions) };
  }

  async ends(topic: TopicName): Promise<(number | undefined)[]> {
    const sizes = await this.#withShortTimeout(() => this.#server.listed(topic), 0).catch(() => null);
    const ends = (sizes ?? []).map(async (size, partition) => {
      const confirmed = await tryRequest(this.#disconnected, () =>
        this.#server.confirmSize({ ...topic, partition }, size),
      );
      return confirmed?.end;
    });
    return Promise.all(ends);
  }

  async #withShortTimeout<Answer>(send: () => Promise<Answer>, retryMsMax = LOOKUP_RETRY_MS_MAX): Promise<Answer> {
    const late = AbortSignal.timeout(LOOKUP_ANSWER_MS_MAX);
    try {
      return await unlessAborted(late, this.#server.withRetries(this.#disconnected, send, retryMsMax));
    } catch (thrown) {
      if (!late.aborted && !this.#disconnected.aborted) throw thrown;
      throw this.#server.refusalOf(this.#server.fault("didn't answer in time"));
    }
  }
}

async function findRange(log: IggyPartition, { end, count }: PartitionSize, wanted: WantedRanges): Promise<Range> {
  const { sinceUs, untilUs, wantsNewest, wantsIdentity } = wanted;
  const needsLast = end > 0 && (sinceUs ?? untilUs ?? wantsNewest ?? wantsIdentity) !== undefined;
  const last = needsLast ? (await log.edge('last')).first : undefined;
  const at = async (timeUs: number): Promise<number> =>
    Math.min(end, (await log.firstSince(timeUs, last))?.offset ?? end);
  // The server doesn't read `end` and `count` atomically, so `end - count` isn't a reliable start offset.
  const lowest = async (): Promise<number> => Math.min(end, (await log.edge('first')).first?.offset ?? end);
  const start = sinceUs !== undefined ? await at(sinceUs) : count >= end ? 0 : await lowest();
  const mayFollowLoss = wanted.wantsLoss && start > 0 && count < end;
  const oldest = mayFollowLoss && sinceUs !== undefined ? (await log.edge('first')).first : undefined;
  return {
    start,
    ...(mayFollowLoss && start <= (oldest?.offset ?? end) && { lostBeforeUs: Number(oldest?.timestamp ?? 0) }),
    end: untilUs === undefined ? end : await at(untilUs),
    ...(wantsNewest && last && { newestUs: BigInt(last.timestamp) }),
    ...(wantsIdentity && last && { identity: identityOfStamp(last) }),
    ...(wanted.wantsVisibleEnd && { visibleEnd: end }),
  };
}
