/**
 * Limits concurrent mutations, in total and per caller (docs/contract/catalog.md §2). This keeps the database's queue
 * short and stops one caller from locking out the others. A refused mutation can be retried with the same operation id.
 */
import { MUTATIONS_MAX, MUTATIONS_PER_CALLER_MAX } from '../core/limits/catalog-limits.js';
import { refuse } from '../core/error-codes.js';

export class MutationLimiter {
  readonly #running = new Map<string, number>();
  #runningTotal = 0;

  /** Runs `work`, or throws `capacity_exhausted` if a limit is reached. */
  async run<T>(caller: string, work: () => Promise<T>): Promise<T> {
    const ofCaller = this.#running.get(caller) ?? 0;
    if (ofCaller >= MUTATIONS_PER_CALLER_MAX) refuseFull('per caller ', MUTATIONS_PER_CALLER_MAX);
    if (this.#runningTotal >= MUTATIONS_MAX) refuseFull('', MUTATIONS_MAX);
    this.#running.set(caller, ofCaller + 1);
    this.#runningTotal += 1;
    try {
      return await work();
    } finally {
      this.#runningTotal -= 1;
      const left = this.#running.get(caller)! - 1;
      if (left === 0) this.#running.delete(caller);
      else this.#running.set(caller, left);
    }
  }
}

function refuseFull(whose: string, limit: number): never {
  refuse(
    'capacity_exhausted',
    `At most ${limit} catalog changes ${whose}can run at once. Retry with the same operation id.`,
    {
      limit,
      given: limit + 1,
      retryable: true,
    },
  );
}
