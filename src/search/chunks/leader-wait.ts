/**
 * Retries a search's failed broker requests while a leader election may fix them. When a partition's leader dies, the
 * cluster needs some seconds to notice, and then a replica takes over.
 *
 * Invariants:
 * - A search waits only while the cluster says that a replica can take over. So a wrong address still fails soon.
 * - A search waits at most LEADER_WAIT_MS_MAX, and not past its deadline.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { PROCESS_CLOCK } from '../../core/clock.js';
import { type Problem, Refusal } from '../../core/error-codes.js';
import { LEADER_WAIT_MS_MAX } from '../../core/limits/broker-limits.js';
import { isTemporary } from '../problems.js';
import type { SearchedTopic } from '../searched-topic.js';

/** The backoff between two tries. A Kafka consumer's backoff is between 100 and 1,000 ms. */
const PAUSE_MS = 250;

export class LeaderWait {
  readonly #topic: SearchedTopic;
  readonly #untilMs: number;

  /** Times are on the process clock. */
  constructor(topic: SearchedTopic, deadlineAtMs: number, sinceMs: number = PROCESS_CLOCK.nowMs()) {
    this.#topic = topic;
    this.#untilMs = Math.min(sinceMs + LEADER_WAIT_MS_MAX, deadlineAtMs);
  }

  /** True if another try may succeed. */
  async goesOn(signal: AbortSignal): Promise<boolean> {
    const { log, place } = this.#topic;
    return PROCESS_CLOCK.nowMs() < this.#untilMs && (await log.mayElect?.(place, signal)) === true;
  }

  /**
   * Repeats `attempt` after a temporary error, which it either throws or has in its result (`problemsOf` extracts
   * those). Gives up once neither `goesOn` nor `isOutageOver` expects another try to succeed.
   */
  async retried<Result>(
    signal: AbortSignal,
    attempt: () => Promise<Result>,
    problemsOf: (result: Result) => readonly Problem[] = () => [],
    isOutageOver?: () => Promise<boolean>,
  ): Promise<Result> {
    const goesOn = async (): Promise<boolean> => (await this.goesOn(signal)) || (await isOutageOver?.()) === true;
    for (;;) {
      try {
        const result = await attempt();
        if (!problemsOf(result).some(isTemporary) || !(await goesOn())) return result;
      } catch (thrown) {
        if (!(thrown instanceof Refusal && isTemporary(thrown.problem))) throw thrown;
        if (!(await goesOn())) throw thrown;
      }
      // Ignore an abort here: the next attempt sees the signal and reports it.
      await pause(PAUSE_MS, undefined, { signal }).catch(() => undefined);
    }
  }
}
