/** The findings of a search in one partition (matches and problems), and the order in which they are delivered. */
import type { CountedRun } from '../../engine/scan/pages/plain-page.js';
import type { FoundRecord, SearchProblem } from '../query.js';

/**
 * A rank is a place in the order of delivery, and the lowest goes first. A match's rank is its time, negated in a search
 * for the newest. These two ranks come before and after every time.
 */
export const AT_ONCE = -Infinity;
export const LAST = Infinity;

export function isTime(rank: number): boolean {
  return rank !== AT_ONCE && rank !== LAST;
}

/** A match, a problem, or a `run` of matches that a worker only counted, with the offsets that it covers. */
export interface Finding {
  readonly from: number;
  readonly to: number;
  /** A problem has no timestamp, so its rank is AT_ONCE. A run normally has the rank of its last match. */
  readonly rank: number;
  /** The memory that it takes. */
  readonly bytes: number;
  readonly record?: FoundRecord | undefined;
  readonly problem?: SearchProblem;
  readonly run?: CountedRun;
}

export function matchesIn({ run, problem }: Finding): number {
  return run?.matched ?? (problem === undefined ? 1 : 0);
}

/** The findings of one partition that wait for their turn. */
export class HeldFindings {
  /** In reverse order, so that `pop` gives the next finding. */
  #findings: Finding[] = [];
  #bytes = 0;

  get next(): Finding | undefined {
    return this.#findings.at(-1);
  }

  get bytes(): number {
    return this.#bytes;
  }

  get matches(): number {
    return this.#findings.reduce((sum, finding) => sum + matchesIn(finding), 0);
  }

  /**
   * Adds findings while they fit into `roomBytes`, and returns the first that doesn't. With `keepsOne`, the first
   * finding is added even if it is too large.
   */
  add(findings: readonly Finding[], roomBytes: number, keepsOne: boolean): Finding | undefined {
    let kept = 0;
    for (const { bytes } of findings) {
      if (this.#bytes + bytes > roomBytes && !(keepsOne && kept === 0)) break;
      this.#bytes += bytes;
      kept += 1;
    }
    if (kept > 0) this.#findings = findings.slice(0, kept).toReversed().concat(this.#findings);
    return findings[kept];
  }

  take(): Finding | undefined {
    const finding = this.#findings.pop();
    this.#bytes -= finding?.bytes ?? 0;
    return finding;
  }

  clear(): void {
    [this.#findings, this.#bytes] = [[], 0];
  }
}
