/**
 * Remembers which Kafka groups have had members lately, so that they get lag metrics in preference to abandoned ones.
 */
import type { Clock } from '../../core/clock.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { Absences } from '../../server/metrics/group-figures.js';

/** How long a group without members, as in a rebalance or crash, keeps its metrics. `WinnowLagGrows` needs them. */
const MISSED_MS = 60 * 60_000;
/** Far more groups than can have metrics. The length limit is for all their names together. */
const [GROUPS_MAX, NAMES_LENGTH_MAX] = [16_384, 4 * 1024 * 1024];

export class RunningGroups {
  readonly #clock: Clock;
  readonly #seenAtMs = new RecentlyUsed<number>(GROUPS_MAX, NAMES_LENGTH_MAX);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Says of each of a topic's `readers` that isn't `running` whether it has stopped lately, or is abandoned. */
  absences(topic: string, readers: readonly { readonly group: string }[], running: readonly string[]): Absences {
    const nowMs = this.#clock.nowMs();
    const absences = new Map<string, 'stopped' | 'abandoned'>();
    for (const { group } of readers) {
      const seenAtMs = this.#seenAtMs.get(`${topic} ${group}`) ?? -Infinity;
      absences.set(group, nowMs - seenAtMs < MISSED_MS ? 'stopped' : 'abandoned');
    }
    for (const group of running)
      if (absences.delete(group)) this.#seenAtMs.set(`${topic} ${group}`, nowMs, topic.length + group.length);
    return absences;
  }
}
