/**
 * The stage after the verdict. Every record that a scan or a fetch delivers leaves through `Output.take`:
 *
 *   verdict ► Output ┬► pages (`pages/filter-pager.ts`) ► decoded records (`describe/`)
 *                    └► Kafka batches (`fetch/filter-batcher.ts`)
 *
 * It takes a filter's matches and faults, and decides whether a record leaves and as which bytes. So whatever is to
 * rewrite records, or to hold one back after its verdict, belongs in `take` and nowhere else.
 *
 * Invariants:
 * - Pages and batches get a record's bytes and size only from here. They use the stored frame to count what was read.
 * - They copy bytes that aren't the stored ones at once, so one buffer can serve every record.
 * - Nothing is allocated or copied for a record that leaves as it is stored.
 */
import { NO_REASON, type Outcome, type Reason, reasonOf, SELECTED, verdictOf } from '../core/record/verdict.js';
import type { FaultPolicy, LoweredFilter } from '../filter/ir.js';
import { Frame } from '../segment/frame.js';
import { policyFor } from './fault-policy.js';

/** What becomes of a record: it is delivered (`pass`), it is left out (`drop`), or the filter ends before it (`stop`). */
export type Fate = FaultPolicy;

const NO_BYTES = new Uint8Array(0);
const NO_FRAME = new Frame();

/** Each filter of a pass has its own. Its members describe the last record taken, until the pass moves on. */
export class Output {
  /** The record that leaves is `frame` in `bytes`. It has the layout of the stored one. */
  bytes: Uint8Array = NO_BYTES;
  frame: Frame = NO_FRAME;
  /** Why the record is a fault. NO_REASON for a match. */
  reason: Reason = NO_REASON;
  private readonly filter: LoweredFilter;
  private stored: Frame = NO_FRAME;

  constructor(filter: LoweredFilter) {
    this.filter = filter;
  }

  /** True if the record leaves as it is stored. Only then may its bytes be copied late, or be sent still compressed. */
  get isAsStored(): boolean {
    return this.frame === this.stored;
  }

  /** Takes a match or a fault for the stored record `frame`. Rejections never get here. */
  take(outcome: Outcome, bytes: Uint8Array, frame: Frame): Fate {
    this.stored = frame;
    this.bytes = bytes;
    this.frame = frame;
    this.reason = verdictOf(outcome) === SELECTED ? NO_REASON : reasonOf(outcome);
    return this.reason === NO_REASON ? 'pass' : policyFor(this.filter, this.reason);
  }
}
