/**
 * The equality index picks the filters that have to be evaluated on a record, so that many filters can share one pass
 * (docs/contract/scan-protocol.md §1).
 *
 * Each filter with a top-level equality (see `equality.ts`) is indexed by its literals. For example, with a thousand
 * filters `tenant eq "…"`, the record's `tenant` leads to the few that may match. All others would reject the record
 * and are skipped. A filter that tests a header and the payload is indexed by the header first, then by the payload.
 * `index-tree.ts` builds the tree that this file walks.
 *
 * The index must never change a result or a count, so it falls back to evaluation in these cases:
 * - The header block is malformed: every filter that validates it is evaluated, and faults.
 * - The payload is broken or in another codec: every filter that may read it is evaluated, and gives that reason unless
 *   a header decides first.
 * - The value is missing, null or of another type: a filter is evaluated if its policy could still deliver the record
 *   after a fault or mismatch in a later condition. For another type, so are the filters that count a mismatch.
 * - A gate (a test that the index runs once for many filters) faults or finds no value: those filters are evaluated.
 *
 * The index reads a payload only if evaluation would read it too, or if testing the headers for every filter would
 * cost too much. It allocates nothing per record.
 */
import type { FrameTable } from '../../../core/kernel.js';
import { QUICK_WORK_MAX } from '../../../core/limits/expression-limits.js';
import { EVALUATIONS_BETWEEN_CHECKS } from '../../../core/limits/limits.js';
import type { Slots } from '../../../core/record/slots.js';
import { NO_REASON } from '../../../core/record/verdict.js';
import type { HeaderReader } from './deps.js';
import type { Branch, Gate, Group, IndexBuilder, IndexNode } from './index-tree.js';
import { ABSENT, UNDECIDED, UNKNOWN_VALUE } from './literal-table.js';
import type { ProgramRecord } from './record.js';

/**
 * How many payload bytes can be read (1.5 ns each) in the time one filter takes to reject by headers (15 ns). Within
 * this size, reading the payload before testing the headers at most doubles the cost.
 */
const BYTES_PER_EVALUATION = 10;

/** With this many filters, a payload of any size is parsed first, because one of them is likely to need it. */
const SHARED_READING_FILTERS_MIN = 64;

/** A gate costs about one evaluation, and a filter may still need its own. With fewer filters, it saves too little. */
const GATE_FILTERS_MIN = 4;

/**
 * Returns true if a filter rejects the record by its headers alone, with no fault or mismatch, and false if it would
 * need the payload. The record's valid header block must be in the current row of header slots, and its bytes in
 * `bytes`.
 */
export type RejectsByHeaders = (filter: number, bytes: Uint8Array) => boolean;

/**
 * The most filters that `skipRejected` evaluates per record and header. If there are more, it leaves them to `select`.
 */
const FILTERS_AHEAD_MAX = 4;

/** `skipRejected` evaluates no filter on a larger header block, because the clock isn't read in between. */
const AHEAD_HEADER_BYTES_MAX = 1024;

export class EqualityIndex {
  /** After `select`: the filters to evaluate, in no particular order. */
  readonly candidates: Int32Array;
  /** False if some filter has to be evaluated on every record. */
  readonly maySkipRejected: boolean;
  /** True if the top level of the index only tests headers. */
  readonly testsHeadersOnly: boolean;
  /** How many evaluations the last `skipRejected` made on the records that it skipped. */
  evaluations = 0;
  private count = 0;
  private readonly record: ProgramRecord;
  private readonly headers: HeaderReader;
  private readonly rejects: RejectsByHeaders;
  private readonly root: IndexNode;
  /** For each filter: whether it is active in the pass, and the groups that contain it. */
  private readonly isActive: Uint8Array;
  private readonly groupsOf: readonly (readonly Group[])[];

  /** Only the filters that `builder` has placed are ever candidates. */
  constructor(builder: IndexBuilder, record: ProgramRecord, headers: HeaderReader, rejects: RejectsByHeaders) {
    this.record = record;
    this.headers = headers;
    this.rejects = rejects;
    this.candidates = new Int32Array(builder.groupsOf.length);
    this.isActive = new Uint8Array(builder.groupsOf.length);
    this.root = builder.root;
    this.groupsOf = builder.groupsOf;
    this.maySkipRejected = this.root.filters.length === 0;
    this.testsHeadersOnly = this.root.testsHeadersOnly;
  }

  /** Activates or deactivates a filter. All filters start inactive. */
  setActive(filter: number, isActive: boolean): void {
    const value = isActive ? 1 : 0;
    const change = value - this.isActive[filter]!;
    if (change === 0) return;
    this.isActive[filter] = value;
    for (const group of this.groupsOf[filter]!) group.active += change;
  }

  /**
   * Finds the active filters that have to be evaluated on the current record and returns their number. Every other
   * active filter rejects it, for no reason that is counted.
   */
  select(): number {
    this.count = 0;
    this.record.work = 0;
    this.visitNode(this.root);
    return this.count;
  }

  /** Like `select`, but returns every active filter. */
  selectAll(): number {
    this.count = 0;
    for (let filter = 0; filter < this.isActive.length; filter++)
      if (this.isActive[filter] === 1) this.candidates[this.count++] = filter;
    return this.count;
  }

  /**
   * Skips the rows in `[from, end)` that all filters reject by headers alone, and returns the first row not skipped.
   * Returns `from` if header blocks can't be read in rows. It may stop early, for example so that the caller can check
   * the clock. Call it only if `testsHeadersOnly` and `maySkipRejected` are true.
   */
  skipRejected(frames: FrameTable, bytes: Uint8Array, from: number, end: number): number {
    const { headers } = this;
    this.evaluations = this.record.work = 0;
    if (headers.readRows === undefined) return from;
    const { slots } = headers;
    const { headerReasons, frameEnds, payloadEnds } = frames;
    const branches = this.root.headers;
    let row = from;
    while (row < end) {
      const past = headers.readRows(row, end);
      for (let { base } = slots; row < past; row++, base += slots.count) {
        if (headerReasons[row] !== NO_REASON || this.evaluations >= EVALUATIONS_BETWEEN_CHECKS) return row;
        const evaluations = this.evaluations;
        const headerBytes = frameEnds[row]! - payloadEnds[row]!;
        for (let at = 0; at < branches.length; at++) {
          const branch = branches[at]!;
          if (branch.active === 0 || this.rejectsAll(branch, bytes, slots, base, headerBytes)) continue;
          this.evaluations = evaluations;
          return row;
        }
      }
    }
    return end;
  }

  /**
   * Returns true if all filters of the branch reject, with NO_REASON, the record whose header slots start at `base`.
   */
  private rejectsAll(branch: Branch, bytes: Uint8Array, slots: Slots, base: number, headerBytes: number): boolean {
    const found = branch.table.find(bytes, slots, base + branch.slot, this.record.headerTexts.walker);
    if (found === ABSENT) return true;
    if (found === UNKNOWN_VALUE) return false;
    const { filters, testsHeadersOnly } = found === UNDECIDED ? branch.undecidedFor(slots, base) : branch.nodes[found]!;
    if (!testsHeadersOnly || filters.length > (found === UNDECIDED ? 0 : FILTERS_AHEAD_MAX)) return false;
    slots.base = base;
    for (let at = 0; at < filters.length; at++) {
      const filter = filters[at]!;
      if (this.isActive[filter] === 0) continue;
      const isClockDue = this.evaluations >= EVALUATIONS_BETWEEN_CHECKS || this.record.work > QUICK_WORK_MAX;
      if (isClockDue || headerBytes > AHEAD_HEADER_BYTES_MAX || !this.rejects(filter, bytes)) return false;
      this.evaluations += 1;
    }
    return true;
  }

  private visitNode(node: IndexNode): void {
    this.add(node.filters);
    for (let at = 0; at < node.headers.length; at++) this.visitHeaderBranch(node.headers[at]!);
    for (let at = 0; at < node.sure.length; at++) this.visitPayloadBranch(node.sure[at]!);
    for (let at = 0; at < node.guarded.length; at++) this.visitGuardedBranch(node.guarded[at]!);
    for (let at = 0; at < node.gates.length; at++) this.visitGate(node.gates[at]!);
  }

  private visitGate(gate: Gate): void {
    if (gate.active === 0) return;
    const node = gate.active >= GATE_FILTERS_MIN && this.record.hasHeaders() ? gate.next() : null;
    if (node === null) this.add(gate.filters);
    else this.visitNode(node);
  }

  private visitHeaderBranch(branch: Branch): void {
    if (branch.active === 0) return;
    if (this.record.hasHeaders()) this.follow(branch);
    else this.add(branch.filters);
  }

  /** Selects among filters that read the payload regardless of the headers. */
  private visitPayloadBranch(branch: Branch): void {
    if (branch.active === 0) return;
    if (this.record.isContentTypeJudged()) this.followPayloadBranch(branch);
    else this.add(branch.filters);
  }

  /** Selects among filters whose header tests may decide before the payload is read. */
  private visitGuardedBranch(branch: Branch): void {
    if (branch.active === 0) return;
    const { record } = this;
    const isWorthReading =
      branch.source.isReady ||
      branch.active >= SHARED_READING_FILTERS_MIN ||
      record.payloadEnd - record.payloadStart <= branch.active * BYTES_PER_EVALUATION;
    if (record.hasHeaders() && isWorthReading) this.followPayloadBranch(branch);
    else this.add(branch.filters);
  }

  private followPayloadBranch(branch: Branch): void {
    const { source } = branch;
    if (source.isReady || source.load()) this.follow(branch);
    else this.add(branch.filters);
  }

  private follow(branch: Branch): void {
    const { source, slot } = branch;
    const { slots, texts } = source;
    let found = branch.table.find(this.record.bytes, slots, slots.base + slot, texts.walker);
    if (found === UNKNOWN_VALUE) found = branch.findTyped();
    if (found >= 0) this.visitNode(branch.nodes[found]!);
    else if (found === UNDECIDED) this.visitNode(branch.undecidedFor(slots, slots.base));
    else if (found === UNKNOWN_VALUE) this.add(branch.filters);
  }

  private add(filters: readonly number[]): void {
    for (let at = 0; at < filters.length; at++) {
      const filter = filters[at]!;
      if (this.isActive[filter] === 1) this.candidates[this.count++] = filter;
    }
  }
}
