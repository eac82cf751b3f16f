/**
 * Lets a command-line search survive while its whole cluster is unreachable, as when a VPN reconnects.
 *
 * Invariants:
 * - It waits only once the search has begun, so a wrong address or login fails at once.
 * - While any broker answers, it doesn't wait. A dead broker then costs only its own partitions.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { PROCESS_CLOCK } from '../core/clock.js';
import { type Problem, Refusal } from '../core/error-codes.js';
import { LEADER_WAIT_MS_MAX } from '../core/limits/broker-limits.js';
import type { Log, LogCall } from '../server/run/logs/log.js';
import { OUTAGE_PAUSE_MS } from './limits.js';
import { isTemporary } from './problems.js';
import type { SearchedLog } from '../server/samples/ranges.js';

type Topic = { readonly log: Log; readonly place: SearchedLog };

/** How long a topic without any leader is probed: a stopping broker gives up its partitions, but still answers. */
const STOPPING_MS = 5000;

export class Outage {
  hasBegun = false;
  readonly #timeoutMs: number;
  readonly #onWait: (problem: Problem) => Promise<void>;
  /** The wait in progress. All requests that fail during one outage share it. */
  #waiting: Promise<boolean> | undefined;
  #endedAtMs = -Infinity;
  #hasGivenUp = false;

  /** `timeoutMs` is the longest wait for one outage, and 0 means no wait. `onWait` is called once for each outage. */
  constructor(timeoutMs: number, onWait: (problem: Problem) => Promise<void>) {
    this.#timeoutMs = timeoutMs;
    this.#onWait = onWait;
  }

  get mayWait(): boolean {
    return this.#timeoutMs > 0 && this.hasBegun && !this.#hasGivenUp;
  }

  /** Call it after a temporary failure. Waits out any outage, and returns true if the cluster has just come back. */
  async isOver(topic: Topic, call: LogCall): Promise<boolean> {
    if (!this.mayWait || topic.log.mayElect === undefined) return false;
    this.#waiting ??= this.#wait(topic, call).finally(() => (this.#waiting = undefined));
    // Allow retries for a while after the outage: older requests still fail, and restarted brokers must elect leaders.
    return (await this.#waiting) && PROCESS_CLOCK.nowMs() < this.#endedAtMs + LEADER_WAIT_MS_MAX;
  }

  /** Returns false if the cluster stays away, or the search is cancelled. */
  async #wait({ log, place }: Topic, call: LogCall): Promise<boolean> {
    const { signal } = call;
    const startedAtMs = PROCESS_CLOCK.nowMs();
    for (let wasAway = false; !signal.aborted;) {
      const reply: unknown = await log.partitions(place.source, call).catch((thrown: unknown) => thrown);
      if (signal.aborted) break;
      const waitedMs = PROCESS_CLOCK.nowMs() - startedAtMs;
      if (reply instanceof Refusal && isTemporary(reply.problem)) {
        this.#hasGivenUp = waitedMs >= this.#timeoutMs;
        if (this.#hasGivenUp) break;
        if (!wasAway) await this.#onWait(reply.problem);
        wasAway = true;
      } else if (wasAway || waitedMs >= STOPPING_MS || !(await hasNoLeader({ log, place }, call))) {
        if (wasAway) this.#endedAtMs = PROCESS_CLOCK.nowMs();
        return true;
      }
      await pause(OUTAGE_PAUSE_MS, undefined, { signal }).catch(() => undefined);
    }
    return false;
  }
}

/** True if no partition of the topic reports an end offset. False for a deleted topic. */
async function hasNoLeader({ log, place }: Topic, call: LogCall): Promise<boolean> {
  const ends = (await log.ends?.(call)(place, undefined)) ?? [];
  return ends.length > 0 && ends.every((end) => end === undefined);
}
