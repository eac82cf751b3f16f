/**
 * Knows since when the replies on one connection have told nothing new: no record, no error, and the same offsets.
 *
 * Such a reply discloses nothing, so after a while the reader's right is checked less often. Otherwise a thousand
 * consumers of a silent topic would ask the broker a thousand times a second.
 */
import { RIGHTS_TRUSTED_MS, SILENT_RIGHTS_TRUSTED_MS } from '../limits.js';
import type { FetchedPartition } from '../fetch-messages.js';
import type { QuietPartition } from '../view-logs/view-read.js';

export class Silence {
  /** Those of the last reply, if all its partitions were quiet. A fetch cache makes a new object for any change. */
  #offsets: readonly FetchedPartition[] = [];
  #sinceMs = Infinity;

  /** How old the broker's word on a right may be. */
  rightsTrustedMs(nowMs: number): number {
    return nowMs - this.#sinceMs >= SILENT_RIGHTS_TRUSTED_MS ? SILENT_RIGHTS_TRUSTED_MS : RIGHTS_TRUSTED_MS;
  }

  /** Ends the silence, unless a reply of `count` partitions with these quiet ones would repeat the last. */
  compare(quiet: readonly QuietPartition[], count: number): void {
    if (quiet.length < count || quiet.some(({ offsets }, at) => offsets !== this.#offsets[at]))
      this.#sinceMs = Infinity;
  }

  /** Takes the quiet partitions that have passed the gate. */
  noteAllowed(quiet: readonly QuietPartition[], count: number, nowMs: number): void {
    this.compare(quiet, count);
    if (quiet.length < count || this.#sinceMs < Infinity) return;
    this.#offsets = quiet.map(({ offsets }) => offsets);
    this.#sinceMs = nowMs;
  }
}
