/**
 * The offset range that a partition's cursor wants scanned next (`Span`), and the result (`WindowRead`). A *window* is
 * a span with the limits of its scan.
 */
import type { PlainPage } from '../../engine/scan/pages/plain-page.js';
import type { ExaminedTimes } from '../../engine/scan/task.js';
import type { StartInput } from '../../api/scan-request.js';
import type { Finding } from './findings.js';

/** The offsets from `from` up to, but not including, `to`. The scan itself always reads forwards. */
export interface Span {
  /**
   * - `oldest`: for an oldest-first search. The scan may end early, and the next window continues from there.
   * - `newest`: for a newest-first search. Usable only if read completely, as its last records are delivered first.
   * - `ahead`: reads only timestamps past `until`, to find out-of-order records (`look-ahead.ts`).
   */
  readonly kind: 'oldest' | 'newest' | 'ahead';
  readonly from: number;
  readonly to: number;
  /** True if `to` is only a limit, and the log may end anywhere before it. */
  readonly isOpenEnded: boolean;
  /** How a scan finds `from`. */
  readonly start: StartInput;
  /** True if the scan must find the offset at which `until` is reached, as in a growing or unmeasured log. */
  readonly seeksCut: boolean;
}

/** A scan's continuation token. It resumes at `offset` without searching the file for that position. */
export interface Resume {
  readonly offset: number;
  readonly token: string;
}

export interface WindowRead {
  /** Everything below this offset was read. */
  readonly reached: number;
  /** Why the scan ended. Undefined if it failed after it had produced `pages`. */
  readonly stop: PlainPage['stop'] | undefined;
  readonly pages: readonly PlainPage[];
  /** In the order of the search. */
  readonly findings: readonly Finding[];
  readonly times: readonly ExaminedTimes[];
  /** Only in a log that lacks an index. */
  readonly resume: Resume | undefined;
}
