/**
 * The stage after the verdict. Every record that a scan or a fetch delivers leaves through `Output.take`:
 *
 *   verdict ► Output ┬► pages (`pages/filter-pager.ts`) ► decoded records (`describe/`)
 *                    ├► printed lines (`lines/line-printer.ts`) ► pages
 *                    ├► a search's selected values (`describe/selected-frame.ts`) ► pages
 *                    ├► counts (`count/counter.ts`)
 *                    └► Kafka batches (`fetch/filter-batcher.ts`)
 *
 * `Output` gets a filter's matches and faults, and decides whether a record is delivered and with which bytes. So code
 * that rewrites records, or holds one back after its verdict, belongs in `take` and nowhere else.
 *
 * Invariants:
 * - Pages and batches get a record's bytes and size only from here. They use the stored frame to count what was read.
 * - Counts are made of the bytes that would be delivered, so they show no hidden field.
 * - Pages and batches copy rewritten bytes immediately, so one buffer can serve every record.
 * - Nothing is allocated or copied for a record that is delivered unchanged.
 * - A filter that hides fields never delivers the stored bytes of a faulty record, whatever its policies are. Only a
 *   view that delivers a filter's faulty records instead of its matches does.
 */
import {
  FAULT,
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
  TOO_LARGE,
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

/** The settings of one filter that decide whether and how its records are delivered. */
export interface OutputRules {
  readonly lowered: LoweredFilter;
  /** Set if the filter has `as_table`. */
  readonly table?: TableRewriter | undefined;
  /** Set if the filter hides fields. */
  readonly rewriter?: RecordRewriter | undefined;
  /** True for a view of faults, which delivers the filter's faulty records instead of its matches. */
  readonly deliversFaults?: boolean | undefined;
  /** True in a search, where the `pass` policy serves to report faults and not to deliver them. */
  readonly passesToReport?: boolean | undefined;
}

/**
 * What the counter did with a match. `declined`: the match must be delivered as a record instead. `pending`: its schema
 * must be fetched first.
 */
export type Counted = 'counted' | 'declined' | 'pending';

export interface MatchCounter {
  /** `isAsStored` is true if the record wasn't rewritten, so that the bytes are the program's current record. */
  take(bytes: Uint8Array, frame: Frame, isAsStored: boolean): Counted;
}

/**
 * What the printer did with a match. `outside` and `inside` refer to the time range, and mean that nothing was printed.
 * `declined`: the match must be delivered as a record.
 */
export type LineFate = 'printed' | 'outside' | 'inside' | 'declined';

export interface MatchPrinter {
  /** After `printed`, the line is `frame` in `bytes`. */
  readonly bytes: Uint8Array;
  readonly frame: Frame;
  /** `frame` is `stored`, the program's current record, unless that was rewritten. */
  take(bytes: Uint8Array, frame: Frame, storedBytes: Uint8Array, stored: Frame): LineFate;
}

/**
 * How many placeholders (see `deliverPlaceholder`) in a slice get an error detail. Finding the detail means decoding
 * the record again, which is slow, and reports show only the first few.
 */
const EXPLAINED_PLACEHOLDERS_MAX = 20;

const NO_BYTES = new Uint8Array(0);
const NO_FRAME = new Frame();

const faultWriter = new FrameWriter();

/** True if `Output.take` would drop a record with this outcome, whatever its bytes are. */
export function alwaysDrops({ lowered, deliversFaults }: OutputRules, outcome: Outcome): boolean {
  return verdictOf(outcome) === FAULT && deliversFaults !== true && policyFor(lowered, reasonOf(outcome)) === 'drop';
}

/**
 * Each filter of a pass has its own `Output`. The fields describe the record last given to `take`, and are valid until
 * the pass moves to another record.
 */
export class Output {
  /** The record to deliver is `frame` in `bytes`. It has the same format as the stored record. */
  bytes: Uint8Array = NO_BYTES;
  frame: Frame = NO_FRAME;
  /** Why the record is a fault. NO_REASON for a match. With SCHEMA_PENDING, it must be judged again. */
  reason: Reason = NO_REASON;
  /** True if the counter has counted the record, which is then not delivered. */
  isCounted = false;
  /** True if a printed line is delivered in place of the record. */
  isPrinted = false;
  private readonly counter: MatchCounter | undefined;
  private readonly printer: MatchPrinter | undefined;
  private storedBytes: Uint8Array = NO_BYTES;
  private readonly rules: OutputRules;
  private readonly factsOf: FactsOfFault;
  private stored: Frame = NO_FRAME;
  /** The rewriter that failed, if the filter selected the record but the record couldn't be rewritten. */
  private failed: TableRewriter | RecordRewriter | undefined;
  private standIns = 0;

  constructor(rules: OutputRules, factsOf: FactsOfFault, counter?: MatchCounter, printer?: MatchPrinter) {
    this.printer = printer;
    this.counter = counter;
    this.rules = rules;
    this.factsOf = factsOf;
  }

  /** True if the bytes to deliver are in the buffer that the record was read into. Only then may they be copied later. */
  get isInReadBuffer(): boolean {
    return this.bytes === this.storedBytes;
  }

  /** True if the record is delivered unchanged. Only then may it be sent still compressed. */
  get isAsStored(): boolean {
    return this.frame === this.stored;
  }

  /** True if the filter drops records that are too large. */
  get dropsTooLarge(): boolean {
    return policyFor(this.rules.lowered, TOO_LARGE) === 'drop' && this.rules.deliversFaults !== true;
  }

  /** Decides the fate of the stored record `frame`, which is a match or a fault. Rejected records never get here. */
  take(outcome: Outcome, bytes: Uint8Array, frame: Frame): Fate {
    const fate = this.decide(outcome, bytes, frame);
    this.isCounted = this.isPrinted = false;
    if (fate !== 'pass' || this.reason !== NO_REASON) return fate;
    const { printer } = this;
    const line = printer?.take(this.bytes, this.frame, bytes, frame) ?? 'inside';
    if (line === 'outside') return 'reject';
    this.isPrinted = line === 'printed';
    if (this.isPrinted) this.deliverAs(printer!.bytes, printer!.frame);
    if (this.counter === undefined || line !== 'inside') return fate;
    const counted = this.counter.take(this.bytes, this.frame, this.isAsStored);
    this.isCounted = counted === 'counted';
    if (counted !== 'pending') return fate;
    this.reason = SCHEMA_PENDING;
    return 'stop';
  }

  /** Says what is wrong with a record whose fate was `stop`. */
  describeFault(): FaultFacts {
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
    this.storedBytes = bytes;
    this.failed = undefined;
    this.deliverAs(bytes, frame);
    this.reason = verdictOf(outcome) === SELECTED ? this.rewrite(outcome) : reasonOf(outcome);
    if (this.reason !== NO_REASON) this.deliverAs(bytes, frame);
    if (this.rules.deliversFaults === true) return this.decideForFaultView();
    return this.reason === NO_REASON ? 'pass' : this.applyFaultPolicy();
  }

  /** Fields are hidden last, so that a tombstone gets the hashed key of its row. */
  private rewrite(outcome: Outcome): Reason {
    const { table, rewriter } = this.rules;
    const reason = table?.changes(outcome, this.bytes, this.frame) ? this.rewriteWith(table, outcome) : NO_REASON;
    return reason === NO_REASON && rewriter !== undefined ? this.rewriteWith(rewriter, outcome) : reason;
  }

  private rewriteWith(rewriter: TableRewriter | RecordRewriter, outcome: Outcome): Reason {
    const reason = rewriter.rewrite(this.bytes, this.frame, outcome);
    if (reason === NO_REASON) this.deliverAs(rewriter.bytes, rewriter.frame);
    else this.failed = rewriter;
    return reason;
  }

  private applyFaultPolicy(): Fate {
    const { lowered, table, rewriter } = this.rules;
    // A filter that reads no payload can select a foreign record, which only the rewriter then notices. Drop it, unless
    // `foreign_policy` is `pass`.
    if (this.failed !== undefined && !isDataFault(this.reason) && lowered.foreignPolicy !== 'pass') return 'drop';
    const fate = policyFor(lowered, this.reason);
    if (fate === 'pass' && (table ?? rewriter) !== undefined) this.deliverPlaceholder();
    return fate;
  }

  /**
   * Replaces a faulty record with a placeholder, so that a search can report the fault without showing the stored
   * bytes. The placeholder has the record's offset, and its payload is the `Diagnosis` as JSON, if there is one.
   */
  private deliverPlaceholder(): void {
    this.standIns += 1;
    const isExplained = this.reason === NOT_REWRITABLE || this.standIns <= EXPLAINED_PLACEHOLDERS_MAX;
    const { detail, cause } = isExplained ? this.describeFault() : {};
    faultWriter.writePlaceholder(
      this.bytes,
      this.stored,
      detail === undefined ? '' : JSON.stringify({ detail, cause }),
    );
    this.deliverAs(faultWriter.out.bytes, faultWriter.frame);
  }

  /**
   * Decides for a view of faults: a faulty record is delivered with a header that names the reason, and a match is
   * rejected (docs/contract/hidden-fields.md "A view of faults").
   */
  private decideForFaultView(): Fate {
    const { reason } = this;
    // Until the record's schema is found, it is unknown whether the record is faulty.
    if (reason === SCHEMA_PENDING) return 'stop';
    if (reason === UNKNOWN_SCHEMA) return this.rules.passesToReport === true ? this.applyFaultPolicy() : 'stop';
    if (!isDataFault(reason) && reason !== MISSING_SCHEMA) return 'reject';
    faultWriter.writeWithHeader(this.bytes, this.stored, FAULT_HEADER, REASON_NAMES[reason]);
    this.deliverAs(faultWriter.out.bytes, faultWriter.frame);
    this.reason = NO_REASON;
    return 'pass';
  }

  private deliverAs(bytes: Uint8Array, frame: Frame): void {
    this.bytes = bytes;
    this.frame = frame;
  }
}
