/**
 * Remembers what the listener has rejected since each view's last match, so that the match lag needn't read it again.
 * For example, replies for 10 to 30 with a match at 14, and for 30 to 50 without one, leave the run from 15 to 50.
 *
 * Invariant: a run lies in one history of its partition. Two replies join only if their last batches have the same
 * leader epoch, because the records up to such a batch are the same in every log that has it.
 */
import { domainDigest } from '../core/digest.js';
import { MATCH_PARTITIONS_MAX } from '../core/limits/status-limits.js';
import { onceForEach } from '../core/once-for-each.js';
import { RecentlyUsed } from '../core/recently-used.js';
import type { ResolvedEntry } from '../scan/plan/plan-resolved.js';

/** Nothing is delivered from `from` up to `next`. The batch before `next` was written in `epoch`. */
export interface RejectedRun {
  from: number;
  next: number;
  readonly epoch: number;
}

/** Returns a text that changes with anything that can change a verdict. */
export const versionOf = onceForEach(({ policy, definition }: ResolvedEntry) => {
  const { digest, options, beside } = definition ?? {};
  return domainDigest('winnow.lag', JSON.stringify([policy, digest, options, beside]));
});

export class RejectedRuns {
  readonly #runs = new RecentlyUsed<RejectedRun>(MATCH_PARTITIONS_MAX, Infinity);

  /** The run goes on changing while its epoch lasts. */
  of(entry: ResolvedEntry, topic: string, partition: number): Readonly<RejectedRun> | undefined {
    return this.#runs.get(keyOf(entry, topic, partition));
  }

  /** Of readers at different offsets, the one in front counts. */
  note(entry: ResolvedEntry, topic: string, partition: number, run: RejectedRun): void {
    const key = keyOf(entry, topic, partition);
    const known = this.#runs.get(key);
    if (known === undefined || run.epoch > known.epoch) return this.#runs.set(key, run, 0);
    if (run.epoch < known.epoch || run.next < known.from) return;
    known.from = run.from > known.next ? run.from : Math.min(known.from, run.from);
    known.next = Math.max(known.next, run.next);
  }
}

function keyOf(entry: ResolvedEntry, topic: string, partition: number): string {
  return `${partition} ${topic} ${versionOf(entry)}`;
}
