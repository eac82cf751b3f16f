/**
 * Batches small passes into one worker task. Fifty views of 96 partitions have 4,800 passes in one measurement of the
 * match lag, and a round trip to a worker costs more than each of them.
 *
 * Invariant: one pass can't make another fail. If a shared task loses its worker, each of its passes is retried alone.
 */
import { Refusal } from '../../core/error-codes.js';
import { MATCH_PASSES_PER_TASK } from '../../core/limits/status-limits.js';
import type { FetchJob, FetchPassReply, FetchTaskReply } from '../tasks/fetch/fetch-task.js';

type RunPasses = (jobs: readonly FetchJob[], signal: AbortSignal) => Promise<FetchTaskReply>;

interface QueuedPass {
  readonly job: FetchJob;
  resolve(reply: FetchPassReply): void;
  reject(thrown: unknown): void;
}

export class JointPasses {
  readonly #runPasses: RunPasses;
  /** The passes that were asked for in this turn of the event loop. */
  readonly #asked = new Map<AbortSignal, QueuedPass[]>();

  constructor(runPasses: RunPasses) {
    this.#runPasses = runPasses;
  }

  run(job: FetchJob, signal: AbortSignal): Promise<FetchPassReply> {
    if (!this.#asked.has(signal)) {
      this.#asked.set(signal, []);
      setImmediate(() => {
        const asked = this.#asked.get(signal)!;
        this.#asked.delete(signal);
        void this.#runAll(asked, MATCH_PASSES_PER_TASK, signal);
      });
    }
    return new Promise((resolve, reject) => this.#asked.get(signal)!.push({ job, resolve, reject }));
  }

  /** A worker task may run out of time before its last passes. Those go into the next task. */
  async #runAll(left: QueuedPass[], perTurn: number, signal: AbortSignal): Promise<void> {
    while (left.length > 0) {
      const some = left.splice(0, perTurn);
      try {
        const jobs = some.map(({ job }) => job);
        const { passes } = await this.#runPasses(jobs, signal);
        for (const [at, pass] of passes.entries()) {
          if ('problem' in pass) some[at]!.reject(new Refusal(pass.problem));
          else some[at]!.resolve(pass);
        }
        left = some.slice(passes.length).concat(left);
      } catch (thrown) {
        if (some.length === 1) some[0]!.reject(thrown);
        else await this.#runAll(some, 1, signal);
      }
    }
  }
}
