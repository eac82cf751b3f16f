/**
 * The stage after the verdict. Every record that a scan or a fetch delivers leaves through `Output.take`:
 *
 *   verdict ► Output ┬► pages (`pages/filter-pager.ts`) ► decoded records (`describe/`)
 *                    ├► counts (`count/counter.ts`)
 *                    └► Kafka batches (`fetch/filter-batcher.ts`)
 *
 * It takes a filter's matches and faults, and decides whether a record leaves and as which bytes. So whatever is to
 * rewrite records, or to hold one back after its verdict, belongs in `take` and nowhere else.
 *
 * Invariants:
 * - Pages and batches get a record's bytes and size only from here. They use the stored frame to count what was read.
 * - Counts are made of the bytes that would leave, so they show no hidden field.
 * - Pages and batches copy bytes that aren't the stored ones at once, so one buffer can serve every record.
 * - Nothing is allocated or copied for a record that leaves as it is stored.
 * - A filter that hides fields lets no stored byte of a fault out, whatever its policies are. Only its view of
 *   faults does.
 */
import {
  FAULT_HEADER,
  isDataFault,
  MISSING_SCHEMA,
  NO_REASON,
  NOT_REWRITABLE,
  type Outcome,
  type Reason,
  REASON_NAMES,
  reasonOf,
  SCHEMA_PENDING,
  SELECTED,
  UNKNOWN_SCHEMA,
  verdictOf,
} from '../../core/record/verdict.js';
import type { FaultPolicy, LoweredFilter } from '../filter/ir.js';
import { FrameWriter } from '../rewrite/frame-writer.js';
import type { RecordRewriter } from '../rewrite/record-rewriter.js';
import type { TableRewriter } from '../rewrite/table/table-rewriter.js';
import { Frame } from '../segment/frame.js';
import type { FactsOfFault, FaultFacts } from './fault-detail.js';
import { policyFor } from './fault-policy.js';

/**
 * What becomes of a record: it is delivered (`pass`), it is left out (`drop`), the filter ends before it (`stop`), or
 * it counts as if the filter had said no (`reject`).
 */
export type Fate = FaultPolicy | 'reject';

/** What decides about the records of one filter. */
export interface OutputRules {
  readonly lowered: LoweredFilter;
  /** Set if it has `as_table`. */
  readonly table?: TableRewriter | undefined;
  /** Set if it hides fields. */
  readonly rewriter?: RecordRewriter | undefined;
  /** True if its faults leave in place of its matches. */
  readonly deliversFaults?: boolean | undefined;
  /** True if a `pass` policy only brings faults to a search, which reports them. */
  readonly passesToReport?: boolean | undefined;
}

/** A match is counted, or has to leave as a record, or waits for its schema to be fetched. */
export type Counted = 'counted' | 'declined' | 'pending';

export interface MatchCounter {
  /** `isAsStored` says that the bytes are those of the program's current record. */
  take(bytes: Uint8Array, frame: Frame, isAsStored: boolean): Counted;
}

/** The stand-ins of a slice that get a detail from the plain decoder. That is slow, and reports show only the first. */
const EXPLAINED_STAND_INS_MAX = 20;

const NO_BYTES = new Uint8Array(0);
const NO_FRAME = new Frame();

const faultWriter = new FrameWriter();

/** Each filter of a pass has its own. Its members describe the last record taken, until the pass moves on. */
export class Output {
  /** The record that leaves is `frame` in `bytes`. It has the layout of the stored one. */
  bytes: Uint8Array = NO_BYTES;
  frame: Frame = NO_FRAME;
  /** Why the record is a fault. NO_REASON for a match. With SCHEMA_PENDING, it must be judged again. */
  reason: Reason = NO_REASON;
  /** True if the record has passed into the counter, so that its bytes don't leave. */
  isCounted = false;
  private readonly counter: MatchCounter | undefined;
  private readonly rules: OutputRules;
  private readonly factsOf: FactsOfFault;
  private stored: Frame = NO_FRAME;
  /** Set if the filter selected the record, and the fault is this rewriter's. */
  private failed: TableRewriter | RecordRewriter | undefined;
  private standIns = 0;

  constructor(rules: OutputRules, factsOf: FactsOfFault, counter?: MatchCounter) {
    this.counter = counter;
    this.rules = rules;
    this.factsOf = factsOf;
  }

  /** True if the record leaves as it is stored. Only then may its bytes be copied late, or be sent still compressed. */
  get isAsStored(): boolean {
    return this.frame === this.stored;
  }

  /** True if its policy leaves faults out. */
  get dropsFaults(): boolean {
    return this.rules.lowered.faultPolicy === 'drop' && this.rules.deliversFaults !== true;
  }

  /** Takes a match or a fault for the stored record `frame`. Rejections never get here. */
  take(outcome: Outcome, bytes: Uint8Array, frame: Frame): Fate {
    const fate = this.decide(outcome, bytes, frame);
    this.isCounted = false;
    if (this.counter === undefined || fate !== 'pass' || this.reason !== NO_REASON) return fate;
    const counted = this.counter.take(this.bytes, this.frame, this.isAsStored);
    this.isCounted = counted === 'counted';
    if (counted !== 'pending') return fate;
    this.reason = SCHEMA_PENDING;
    return 'stop';
  }

  /** Says what is wrong with a record whose fate was `stop`. */
  facts(): FaultFacts {
    const { lowered } = this.rules;
    if (this.failed === undefined) return this.factsOf(lowered, this.bytes, this.stored);
    const { part, detail } = this.failed;
    const own = detail === undefined ? {} : { detail: part === 'key' ? `in the key, ${detail}` : detail };
    if (this.reason === NOT_REWRITABLE) return own;
    const facts = this.factsOf(lowered, this.bytes, this.stored, part);
    return facts.detail === undefined ? { ...facts, ...own } : facts;
  }

  private decide(outcome: Outcome, bytes: Uint8Array, frame: Frame): Fate {
    this.stored = frame;
    this.failed = undefined;
    this.leaveAs(bytes, frame);
    this.reason = verdictOf(outcome) === SELECTED ? this.rewrite(outcome) : reasonOf(outcome);
    if (this.reason !== NO_REASON) this.leaveAs(bytes, frame);
    if (this.rules.deliversFaults === true) return this.takeIfFault();
    return this.reason === NO_REASON ? 'pass' : this.takeFault();
  }

  /** Fields are hidden last, so that a tombstone gets the hashed key of its row. */
  private rewrite(outcome: Outcome): Reason {
    const { table, rewriter } = this.rules;
    const reason = table?.changes(outcome, this.bytes, this.frame) ? this.rewriteWith(table, outcome) : NO_REASON;
    return reason === NO_REASON && rewriter !== undefined ? this.rewriteWith(rewriter, outcome) : reason;
  }

  private rewriteWith(rewriter: TableRewriter | RecordRewriter, outcome: Outcome): Reason {
    const reason = rewriter.rewrite(this.bytes, this.frame, outcome);
    if (reason === NO_REASON) this.leaveAs(rewriter.bytes, rewriter.frame);
    else this.failed = rewriter;
    return reason;
  }

  private takeFault(): Fate {
    const { lowered, table, rewriter } = this.rules;
    // A filter that reads no payload doesn't notice that it is foreign.
    if (this.failed !== undefined && !isDataFault(this.reason) && lowered.foreignPolicy !== 'pass') return 'drop';
    const fate = policyFor(lowered, this.reason);
    if (fate === 'pass' && (table ?? rewriter) !== undefined) this.leaveAsStandIn();
    return fate;
  }

  /** A search passes its faults in order to report them. It gets their place, and their `Diagnosis` as a JSON payload. */
  private leaveAsStandIn(): void {
    this.standIns += 1;
    const isExplained = this.reason === NOT_REWRITABLE || this.standIns <= EXPLAINED_STAND_INS_MAX;
    const { detail, cause } = isExplained ? this.facts() : {};
    faultWriter.writeStandIn(this.bytes, this.stored, detail === undefined ? '' : JSON.stringify({ detail, cause }));
    this.leaveAs(faultWriter.out.bytes, faultWriter.frame);
  }

  /** For a view of faults (docs/contract/hidden-fields.md "A view of faults"). */
  private takeIfFault(): Fate {
    const { reason } = this;
    // Nobody knows yet whether these are faults.
    if (reason === SCHEMA_PENDING) return 'stop';
    if (reason === UNKNOWN_SCHEMA) return this.rules.passesToReport === true ? this.takeFault() : 'stop';
    if (!isDataFault(reason) && reason !== MISSING_SCHEMA) return 'reject';
    faultWriter.writeWithHeader(this.bytes, this.stored, FAULT_HEADER, REASON_NAMES[reason]);
    this.leaveAs(faultWriter.out.bytes, faultWriter.frame);
    this.reason = NO_REASON;
    return 'pass';
  }

  private leaveAs(bytes: Uint8Array, frame: Frame): void {
    this.bytes = bytes;
    this.frame = frame;
  }
}
