/** What a cursor wants to have read next, and what it gets back. */
import type { PlainPage } from '../../engine/scan/pages/plain-page.js';
import type { ExaminedTimes } from '../../engine/scan/task.js';
import type { StartInput } from '../../api/scan-request.js';
import type { Finding } from './findings.js';

/** The offsets from `from` to `to`. Each kind is read forwards. */
export interface Span {
  /**
   * - `oldest` may end early, and the next window goes on from there.
   * - `newest` counts only if it was read whole, because its last records are the first to be delivered.
   * - `ahead` belongs to the look-ahead, and reads only times.
   */
  readonly kind: 'oldest' | 'newest' | 'ahead';
  readonly from: number;
  readonly to: number;
  /** True if `to` is only a limit, and the log may end anywhere before it. */
  readonly isOpenEnded: boolean;
  /** How a scan finds `from`. */
  readonly start: StartInput;
  /** True if the range's end at `until` has yet to be found, as in a log that grows or wasn't measured. */
  readonly seeksCut: boolean;
}

/** A scan's token that goes on at `offset`, without looking for its place in the file. */
export interface Resume {
  readonly offset: number;
  readonly token: string;
}

export interface WindowRead {
  /** Everything below this offset was read. */
  readonly reached: number;
  /** Why the reading ended. Undefined if it broke off after its pages. */
  readonly stop: PlainPage['stop'] | undefined;
  readonly pages: readonly PlainPage[];
  /** In the order of the search. */
  readonly findings: readonly Finding[];
  readonly times: readonly ExaminedTimes[];
  /** Only in a log that lacks an index. */
  readonly resume: Resume | undefined;
}
