/**
 * Asks a partition's leader for its current offsets and leader epoch. It needs only Describe, and reads no record.
 *
 * Its callers can do without an answer, so it tries once, and returns undefined for any failure.
 */
import type { Clock } from '../../../core/clock.js';
import { REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import { GAP_CHECK_MS_MAX, GAP_CHECK_BACKOFF_MS } from '../../../core/limits/gap-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { LeadersLog } from '../../../core/same-log.js';
import { BrokerFault, tryRequest } from '../../remote/retries.js';
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import { NO_UUID } from '../protocol/fields.js';
import { faultOf } from './broker-fault.js';
import type { Cluster } from './cluster.js';
import { epochEnd, LOG_END, LOG_START, offsetsAt } from './requests.js';

export class LeaderLookup {
  readonly #cluster: Cluster;
  readonly #clock: Clock;
  /** Requests that are in flight, or have failed recently. All views of one source topic share them. */
  readonly #asked = new RecentlyUsed<{ answer: Promise<unknown>; untilMs: number }>(REQUEST_ITEMS_MAX, Infinity);

  constructor(cluster: Cluster, clock: Clock) {
    this.#cluster = cluster;
    this.#clock = clock;
  }

  fetchTopicId(topic: string): Promise<string | undefined> {
    return this.#shared(topic, async () => {
      const { id, error } = await this.#cluster.jointTopic(topic);
      return error === KAFKA_ERRORS.none && id !== NO_UUID ? id : undefined;
    });
  }

  fetchLeadersLog(topic: string, partition: number, epoch: number): Promise<LeadersLog | undefined> {
    return this.#shared(`${topic} ${partition} ${epoch}`, async () => {
      const { id, leaders, leaderEpochs } = await this.#cluster.jointTopic(topic);
      const [leader, leaderEpoch = -1] = [leaders[partition], leaderEpochs?.[partition]];
      if (leader === undefined || leaderEpoch < 0) throw new BrokerFault('names no leader with an epoch');
      // The leader refuses this if the metadata was out of date.
      const found = await this.#cluster.send(
        leader,
        epochEnd({ topic, partition, isCommitted: false }, leaderEpoch, epoch),
      );
      const offsetAt = async (time: number, isCommitted = false): Promise<number> => {
        const listed = await this.#cluster.sendListOffsets(
          leader,
          offsetsAt({ topic, isCommitted }, [partition], time),
        );
        const { error, offset } = listed(partition);
        if (error !== KAFKA_ERRORS.none) throw faultOf(error);
        return offset;
      };
      const [start, stableEnd] = await Promise.all([offsetAt(LOG_START), offsetAt(LOG_END, true)]);
      // Requested last, so that `end` is never below `start` or `stableEnd`.
      const end = await offsetAt(LOG_END);
      // For an epoch that retention has deleted, a broker answers with the log's start, wherever it really ended.
      const isKnown = found?.epoch === epoch && found.end > start;
      return { id, leaderEpoch, start, end, stableEnd, epochEnd: isKnown ? found.end : -1 };
    });
  }

  async #shared<Answer>(key: string, send: () => Promise<Answer>): Promise<Answer | undefined> {
    const known = this.#asked.get(key);
    // SAFETY: a topic's name has no space, so the two kinds of request have different keys.
    if (known !== undefined && this.#clock.nowMs() < known.untilMs) return known.answer as Promise<Answer | undefined>;
    const answer = tryRequest(AbortSignal.timeout(GAP_CHECK_MS_MAX), send);
    this.#asked.set(key, { answer, untilMs: this.#clock.nowMs() + GAP_CHECK_BACKOFF_MS }, 0);
    if ((await answer) !== undefined) this.#asked.delete(key);
    return answer;
  }
}
