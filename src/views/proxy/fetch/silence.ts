/**
 * Knows since when the replies on one connection have told nothing new: no record, no error, and the same offsets.
 *
 * Such a reply discloses nothing, so after a while the reader's ACLs are checked less often. Otherwise a thousand
 * consumers of an idle topic would send the broker a thousand authorization checks a second.
 */
import { RIGHTS_TRUSTED_MS, SILENT_RIGHTS_TRUSTED_MS } from '../limits.js';
import type { FetchedPartition } from '../fetch-messages.js';
import type { UnchangedPartition } from '../view-logs/view-read.js';

export class Silence {
  /** The last reply's offsets, if no partition had news. Compared by identity: any change makes a new object. */
  #offsets: readonly FetchedPartition[] = [];
  #sinceMs = Infinity;

  /** How long a cached authorization check stays valid. */
  rightsTrustedMs(nowMs: number): number {
    return nowMs - this.#sinceMs >= SILENT_RIGHTS_TRUSTED_MS ? SILENT_RIGHTS_TRUSTED_MS : RIGHTS_TRUSTED_MS;
  }

  /**
   * Resets the timer, unless all `count` partitions of the reply are in `unchanged`, with the same offsets as last
   * time.
   */
  compare(unchanged: readonly UnchangedPartition[], count: number): void {
    if (unchanged.length < count || unchanged.some(({ offsets }, at) => offsets !== this.#offsets[at]))
      this.#sinceMs = Infinity;
  }

  /**
   * Takes the partitions without news that the reader may read (gate.ts). Starts the timer if those are all `count`.
   */
  noteAllowed(unchanged: readonly UnchangedPartition[], count: number, nowMs: number): void {
    this.compare(unchanged, count);
    if (unchanged.length < count || this.#sinceMs < Infinity) return;
    this.#offsets = unchanged.map(({ offsets }) => offsets);
    this.#sinceMs = nowMs;
  }
}
