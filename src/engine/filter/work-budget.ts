/**
 * The one budget that all expressions, regexes and text tests of a filter share on a record (`core/limits/expression-limits.ts`).
 * Both evaluators charge it alike, and no charge depends on a clock or a cache, so a verdict never does.
 */
import { grantExtraTime } from '../../core/extra-time.js';
import {
  EXPRESSION_WORK_MAX,
  FILTER_WORK_MAX,
  QUICK_WORK_MAX,
  RECORD_WORK_MAX,
} from '../../core/limits/expression-limits.js';
import { COMPILED_PATTERNS_MAX } from '../../core/limits/limits.js';
import { UNCHARGED_STEPS_MAX } from '../../core/limits/regex-limits.js';

/** A pattern that stays within these steps is never charged, if the filter's other patterns do so too. */
export const QUICK_STEPS_MAX = UNCHARGED_STEPS_MAX / COMPILED_PATTERNS_MAX;

export class WorkBudget {
  /** What may still be charged. */
  workLeft: number;
  /** How many more steps the regexes may take at worst before their searches are charged. */
  stepsLeft = UNCHARGED_STEPS_MAX;
  chargedSearches = 0;
  /** The work that was really done since a caller set it to 0. It tells when to read the clock, and decides no verdict. */
  work = 0;
  private readonly workMax: number;

  constructor(workMax: number = RECORD_WORK_MAX) {
    this.workLeft = this.workMax = workMax;
  }

  /** Call it before a filter is evaluated. */
  refill(): void {
    this.workLeft = this.workMax;
    this.stepsLeft = UNCHARGED_STEPS_MAX;
    this.chargedSearches = 0;
  }

  /**
   * Call it before an optimization tests one condition apart from its filter. If every condition of a filter gets by
   * with this little, they don't use up the whole budget together. If one doesn't, the filter must be evaluated.
   * A caller that passes another limit must ensure the same.
   */
  refillForQuickTest(workMax: number = QUICK_WORK_MAX): void {
    this.workLeft = workMax;
    this.stepsLeft = QUICK_STEPS_MAX;
    this.chargedSearches = 0;
  }

  /** Returns false, and spends nothing, if the budget doesn't cover the work. */
  spend(work: number): boolean {
    this.countWork(work);
    if (work > this.workLeft) return false;
    this.workLeft -= work;
    return true;
  }

  /** Adds to `work`, which stops at `FILTER_WORK_MAX`, so that it stays a small integer. */
  countWork(work: number): void {
    this.work = Math.min(this.work + work, FILTER_WORK_MAX);
    // Free tests, and a second pass after a type mismatch, come on top of the budget. Their sum must not cost a worker.
    if (this.work >= EXPRESSION_WORK_MAX) grantExtraTime();
  }
}
