/**
 * The budgets of one response (docs/reference/http.md "Budgets"). Each filter gets the full amount.
 *
 * Running out of budget is a stop, never an error. The first record of a response is always examined, so a budget
 * smaller than one record still makes progress.
 */
import type { Budgets } from './plan/spec.js';

/** What a filter may use in one response. */
export class ScanBudgets {
  /** The most records, and the most reply bytes, that one page may deliver. */
  readonly count: number;
  readonly replyBytes: number;
  /** The most pages that a response may fill. Infinite for `pages: 0`. */
  readonly pages: number;
  /** The most records, and the most stored bytes, that a response may examine. */
  readonly examined: number;
  readonly examinedBytes: number;

  constructor(budgets: Budgets) {
    this.count = budgets.count;
    this.replyBytes = budgets.max_reply_bytes;
    this.pages = budgets.pages === 0 ? Number.POSITIVE_INFINITY : budgets.pages;
    this.examined = budgets.max_examined;
    this.examinedBytes = budgets.max_examined_bytes;
  }
}
