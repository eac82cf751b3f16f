/**
 * Limits concurrent mutations, in total and per caller (docs/contract/catalog.md §2). This keeps the database's queue
 * short and stops one caller from locking out the others.
 *
 * Further mutations wait, because they come in bursts: views that are created together all reach the catalog when the
 * broker has made the last topic. A refused mutation can be retried with the same operation id.
 */
import { FairSemaphore, type SemaphoreDecision, type SemaphoreRefusal } from '../admission/fair-semaphore.js';
import type { Clock } from '../../core/clock.js';
import { refuse } from '../../core/error-codes.js';
import {
  MUTATION_WAIT_MS_MAX,
  MUTATIONS_MAX,
  MUTATIONS_PER_CALLER_MAX,
  RUNNING_MUTATIONS_MAX,
  RUNNING_MUTATIONS_PER_CALLER_MAX,
} from '../../core/limits/catalog-limits.js';

export class MutationLimiter {
  readonly #clock: Clock;
  /** The semaphore is fair among shards. Each caller is given as a shard, so callers take turns. */
  readonly #turns = new FairSemaphore({
    units: RUNNING_MUTATIONS_MAX,
    holdersPerShard: RUNNING_MUTATIONS_PER_CALLER_MAX,
    queuePerShard: MUTATIONS_PER_CALLER_MAX - RUNNING_MUTATIONS_PER_CALLER_MAX,
    queue: MUTATIONS_MAX - RUNNING_MUTATIONS_MAX,
  });

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `work` in its turn. Throws `capacity_exhausted` if too many wait, or if its turn comes too late. */
  async run<T>(caller: string, work: () => Promise<T>): Promise<T> {
    const turn = await this.#turnOf(caller);
    if (turn.state === 'refused') refuseMutation(turn.refusal);
    try {
      return await work();
    } finally {
      // This needs no timer, since the database's own time limits end a mutation that hangs.
      this.#turns.expire(this.#clock.nowMs());
      turn.permit.release(this.#clock.nowMs());
    }
  }

  #turnOf(caller: string): Promise<SemaphoreDecision> {
    const nowMs = this.#clock.nowMs();
    const request = { shard: caller, units: 1, nowMs, deadlineAtMs: nowMs + MUTATION_WAIT_MS_MAX };
    return new Promise((resolve) => {
      const decision: SemaphoreDecision = this.#turns.take(request, (refusal) =>
        resolve(refusal === null ? decision : { state: 'refused', refusal }),
      );
      if (decision.state !== 'waiting') resolve(decision);
    });
  }
}

function refuseMutation({ reason }: SemaphoreRefusal): never {
  const advice = 'Retry with the same operation id.';
  if (reason === 'queue_deadline')
    refuse('capacity_exhausted', `The catalog is too slow for the changes that wait for it. ${advice}`, {
      retryable: true,
    });
  const [whose, limit] = reason === 'shard_full' ? ['per caller ', MUTATIONS_PER_CALLER_MAX] : ['', MUTATIONS_MAX];
  refuse('capacity_exhausted', `At most ${limit} catalog changes ${whose}can be under way at once. ${advice}`, {
    limit,
    given: limit + 1,
    retryable: true,
  });
}
