/** What all parts of one channel share: its source, its caller and its registry, and how it waits and retries. */
import { setTimeout as pause } from 'node:timers/promises';
import { type ErrorCode, Refusal } from '../../../core/error-codes.js';
import { DEADLINE_MS_DEFAULT } from '../../../core/limits/limits.js';
import type { PartitionLocation } from '../../../engine/scan/plan/query.js';
import type { WaitLimits } from '../fetched-schemas.js';
import type { CheckOwner } from '../groups/policies.js';
import type { Registry } from '../registries.js';
import type { Rights } from '../run-request.js';
import type { RunnerOptions } from '../runner-options.js';

export interface ChannelScope {
  readonly options: RunnerOptions;
  readonly place: PartitionLocation;
  readonly shard: string;
  readonly requestId: string;
  /** The broker or store that the caller has named for its schema registry. */
  readonly registryName: string | undefined;
  readonly registry: Registry;
  readonly rights: Rights | undefined;
  readonly checkOwner: CheckOwner;
  /** Aborts when the channel is closed. */
  readonly closed: AbortSignal;
}

/** How often a message may lose a worker that has no other message to work on. */
export const WORKER_LOSSES_MAX = 3;

const RETRY_MS = 500;

const TEMPORARY: readonly ErrorCode[] = ['unavailable', 'catalog_unavailable', 'capacity_exhausted'];

/**
 * Calls `attempt` until it no longer fails for a reason that passes, such as a registry that is down. A channel has no
 * deadline, so only closing it ends the wait, with an exception.
 */
export async function untilAvailable<Result>(
  { options, closed }: Pick<ChannelScope, 'options' | 'closed'>,
  attempt: (limits: WaitLimits) => Promise<Result>,
): Promise<Result> {
  for (;;) {
    try {
      return await attempt({ deadlineAtMs: options.clock.nowMs() + DEADLINE_MS_DEFAULT, signals: [closed] });
    } catch (thrown) {
      if (!(thrown instanceof Refusal) || !TEMPORARY.includes(thrown.code)) throw thrown;
    }
    await pause(RETRY_MS, undefined, { signal: closed });
  }
}
