/**
 * The index picks the filters that have to be evaluated on a record, so that many filters can share one pass
 * (docs/contract/scan-protocol.md §1).
 *
 * Each filter that requires some key, such as a text, a prefix or a range, is indexed by its keys (see `covers.ts`). For
 * example, with a thousand filters `tenant eq "…"`, the record's `tenant` leads to the few that may match. All others
 * would reject the record and are skipped. A filter that tests a header and the payload is indexed by the header first,
 * then by the payload. `index-builder.ts` builds the tree that this file walks.
 *
 * If a filter needs nothing but its key, as `path.startsWith("/a/")` does, finding the key replaces the evaluation too.
 *
 * The index must never change a result or a count, so it falls back to evaluation in these cases:
 * - The header block is malformed: every filter that validates it is evaluated, and faults.
 * - The payload is broken or in another codec: every filter that may read it is evaluated, and gives that reason unless
 *   a header decides first.
 * - A gate (the checks that the index runs once for many filters) finds that its filters might fault before their key.
 * - The value is missing, null or of another type, and a gate finds that its filters might fault, or might have a
 *   mismatch that is delivered or counted.
 * - Looking the value up takes too much work, or its table doesn't know its type.
 *
 * The index reads a payload only if evaluation would read it too, or if testing the headers for every filter would
 * cost too much. It allocates no more per record than one evaluation of each condition would.
 */
import type { FrameTable } from '../../../core/kernel.js';
import { QUICK_WORK_MAX } from '../../../core/limits/expression-limits.js';
import { EVALUATIONS_BETWEEN_CHECKS } from '../../../core/limits/limits.js';
import type { Slots } from '../../../core/record/slots.js';
import { UNKNOWN } from '../../../core/record/truth.js';
import { NO_REASON } from '../../../core/record/verdict.js';
import type { HeaderReader } from './deps.js';
import type { IndexBuilder } from './index-builder.js';
import {
  type Gate,
  type Group,
  type IndexNode,
  type Lookup,
  SHARING_FILTERS_MIN,
  SlotLookup,
  type TableLookup,
} from './index-tree.js';
import { ABSENT, UNDECIDED, UNKNOWN_VALUE } from './literal-table.js';
import { FAULTED, type ProgramRecord } from './record.js';

/**
 * How many payload bytes can be read (1.5 ns each) in the time one filter takes to reject by headers (15 ns). Within
 * this size, reading the payload before testing the headers at most doubles the cost.
 */
const BYTES_PER_EVALUATION = 10;

/** With this many filters, a payload of any size is parsed first, because one of them is likely to need it. */
const SHARED_READING_FILTERS_MIN = 64;

/**
 * The states of a filter. It is TAKEN or MATCHED only during `select`, once it is among the candidates. It is MATCHED if
 * it got there only by keys of an exact cover.
 */
const INACTIVE = 0;
const ACTIVE = 1;
const TAKEN = 2;
const MATCHED = 3;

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

export class FilterIndex {
  /** After `select`: the filters to evaluate, in no particular order. */
  readonly candidates: Int32Array;
  /** False if some filter has to be evaluated on every record. */
  readonly maySkipRejected: boolean;
  /** True if the top level of the index only tests equalities of headers. */
  readonly testsHeadersOnly: boolean;
  /** How many evaluations the last `skipRejected` made on the records that it skipped. */
  evaluations = 0;
  private count = 0;
  private readonly record: ProgramRecord;
  private readonly headers: HeaderReader;
  private readonly rejects: RejectsByHeaders;
  private readonly root: IndexNode;
  /** For each filter: its state in the pass, and the groups that contain it. */
  private readonly states: Uint8Array;
  private readonly groupsOf: readonly (readonly Group[])[];
  private readonly isExact: Uint8Array;
  /** For each filter: the serial number of the last record that `select` has found to be its match. */
  private readonly matchedSerials: Float64Array;

  /** Only the filters that `builder` has placed are ever candidates. */
  constructor(builder: IndexBuilder, record: ProgramRecord, headers: HeaderReader, rejects: RejectsByHeaders) {
    this.record = record;
    this.headers = headers;
    this.rejects = rejects;
    this.candidates = new Int32Array(builder.groupsOf.length);
    this.states = new Uint8Array(builder.groupsOf.length);
    this.root = builder.root;
    this.groupsOf = builder.groupsOf;
    this.isExact = builder.isExact;
    this.matchedSerials = new Float64Array(builder.groupsOf.length).fill(-1);
    this.maySkipRejected = this.root.filters.length === 0;
    const { headers: onHeaders, sure, guarded, gates } = this.root;
    // With alternatives, `skipRejected` would evaluate and count a filter once for each.
    this.testsHeadersOnly =
      !builder.hasAlternatives &&
      sure.length + guarded.length + gates.length === 0 &&
      onHeaders.every((lookup) => lookup instanceof SlotLookup);
  }

  /** Activates or deactivates a filter. All filters start inactive. */
  setActive(filter: number, isActive: boolean): void {
    const value = isActive ? ACTIVE : INACTIVE;
    const change = value - this.states[filter]!;
    if (change === 0) return;
    this.states[filter] = value;
    for (const group of this.groupsOf[filter]!) group.active += change;
  }

  /**
   * Finds the active filters that have to be evaluated on the current record and returns their number. Every other
   * active filter rejects it, for no reason that is counted.
   */
  select(): number {
    const { states, candidates } = this;
    this.count = 0;
    this.visitNode(this.root);
    for (let at = 0; at < this.count; at++) {
      const filter = candidates[at]!;
      if (states[filter] === MATCHED) this.matchedSerials[filter] = this.record.serial;
      states[filter] = ACTIVE;
    }
    return this.count;
  }

  /** True if `select` has found that the filter selects the current record, unless that needs guards. */
  selects(filter: number): boolean {
    return this.matchedSerials[filter] === this.record.serial;
  }

  /** Like `select`, but returns every active filter. */
  selectAll(): number {
    this.count = 0;
    for (let filter = 0; filter < this.states.length; filter++)
      if (this.states[filter] === ACTIVE) this.candidates[this.count++] = filter;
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
    const lookups = this.root.headers as readonly SlotLookup[];
    let row = from;
    while (row < end) {
      const past = headers.readRows(row, end);
      for (let { base } = slots; row < past; row++, base += slots.count) {
        if (headerReasons[row] !== NO_REASON || this.evaluations >= EVALUATIONS_BETWEEN_CHECKS) return row;
        const evaluations = this.evaluations;
        const headerBytes = frameEnds[row]! - payloadEnds[row]!;
        for (let at = 0; at < lookups.length; at++) {
          const lookup = lookups[at]!;
          if (lookup.active === 0 || this.rejectsAll(lookup, bytes, slots, base, headerBytes)) continue;
          this.evaluations = evaluations;
          return row;
        }
      }
    }
    return end;
  }

  /**
   * Returns true if all filters of the lookup reject, with NO_REASON, the record whose header slots start at `base`.
   */
  private rejectsAll(lookup: SlotLookup, bytes: Uint8Array, slots: Slots, base: number, headerBytes: number): boolean {
    const found = lookup.table.find(bytes, slots, base + lookup.slot, this.record.headerTexts.walker);
    if (found === ABSENT) return true;
    if (found === UNKNOWN_VALUE) return false;
    const { filters, hasGroups } = found === UNDECIDED ? lookup.undecidedFor(slots, base) : lookup.nodes[found]!;
    if (hasGroups || filters.length > (found === UNDECIDED ? 0 : FILTERS_AHEAD_MAX)) return false;
    slots.base = base;
    for (let at = 0; at < filters.length; at++) {
      const filter = filters[at]!;
      if (this.states[filter] === INACTIVE) continue;
      const isClockDue = this.evaluations >= EVALUATIONS_BETWEEN_CHECKS || this.record.work > QUICK_WORK_MAX;
      if (isClockDue || headerBytes > AHEAD_HEADER_BYTES_MAX || !this.rejects(filter, bytes)) return false;
      this.evaluations += 1;
    }
    return true;
  }

  /** `isCertain` is true if the record has the key in the sense of `Cover.isExact`. */
  private visitKey({ onlyFilters, nodes }: Lookup, key: number, isCertain: boolean): void {
    const filter = onlyFilters[key]!;
    if (filter >= 0) this.addOne(filter, isCertain);
    else this.visitNode(nodes[key]!, isCertain);
  }

  private visitNode(node: IndexNode, isCertain = false): void {
    this.add(node.filters, isCertain);
    for (let at = 0; at < node.headers.length; at++) this.visitHeaderLookup(node.headers[at]!);
    for (let at = 0; at < node.sure.length; at++) this.visitPayloadLookup(node.sure[at]!);
    for (let at = 0; at < node.guarded.length; at++) this.visitGuardedLookup(node.guarded[at]!);
    for (let at = 0; at < node.gates.length; at++) this.visitGate(node.gates[at]!);
  }

  private visitGate(gate: Gate): void {
    if (gate.active === 0) return;
    if (gate.active >= SHARING_FILTERS_MIN && this.record.hasHeaders() && gate.isPassed()) this.visitNode(gate.node);
    else this.add(gate.filters);
  }

  private visitHeaderLookup(lookup: Lookup): void {
    if (lookup.active === 0) return;
    if (lookup.active >= lookup.filtersMin && this.record.hasHeaders()) this.follow(lookup);
    else this.add(lookup.filters);
  }

  /** Selects among filters that read the payload regardless of the headers. */
  private visitPayloadLookup(lookup: Lookup): void {
    if (lookup.active === 0) return;
    if (lookup.active >= lookup.filtersMin && this.record.isContentTypeJudged()) this.followPayloadLookup(lookup);
    else this.add(lookup.filters);
  }

  /** Selects among filters whose header tests may decide before the payload is read. */
  private visitGuardedLookup(lookup: Lookup): void {
    if (lookup.active === 0) return;
    const { record } = this;
    const isWorthReading =
      lookup.source.isReady ||
      lookup.active >= SHARED_READING_FILTERS_MIN ||
      record.payloadEnd - record.payloadStart <= lookup.active * BYTES_PER_EVALUATION;
    if (lookup.active >= lookup.filtersMin && record.hasHeaders() && isWorthReading) this.followPayloadLookup(lookup);
    else this.add(lookup.filters);
  }

  private followPayloadLookup(lookup: Lookup): void {
    const { source } = lookup;
    if (source.isReady || source.load()) this.follow(lookup);
    else this.add(lookup.filters);
  }

  private follow(lookup: Lookup): void {
    if (lookup instanceof SlotLookup) this.followSlot(lookup);
    else this.followTable(lookup);
  }

  private followSlot(lookup: SlotLookup): void {
    const { source, slot } = lookup;
    const { slots, texts } = source;
    let found = lookup.table.find(this.record.bytes, slots, slots.base + slot, texts.walker);
    if (found === UNKNOWN_VALUE) found = lookup.findTyped();
    if (found >= 0) this.visitKey(lookup, found, lookup.isCertain());
    else if (found === UNDECIDED) this.visitNode(lookup.undecidedFor(slots, slots.base));
    else if (found === UNKNOWN_VALUE) this.add(lookup.filters);
  }

  private followTable(lookup: TableLookup): void {
    const truth = lookup.find();
    if (truth === FAULTED) return this.add(lookup.filters);
    const { foundKeys, foundCount } = lookup;
    const isCertain = lookup.isCertain && truth !== UNKNOWN;
    for (let at = 0; at < foundCount; at++) this.visitKey(lookup, foundKeys[at]!, isCertain);
    if (truth === UNKNOWN) this.visitNode(lookup.whenEmpty);
  }

  private add(filters: readonly number[], isCertain = false): void {
    for (let at = 0; at < filters.length; at++) this.addOne(filters[at]!, isCertain);
  }

  /** A filter that is added for any other reason too is evaluated, because it might fault before it gets to its key. */
  private addOne(filter: number, isCertain: boolean): void {
    const { states } = this;
    const state = states[filter];
    if (state === INACTIVE || state === TAKEN) return;
    if (state === ACTIVE) this.candidates[this.count++] = filter;
    states[filter] = isCertain && this.isExact[filter] === 1 ? MATCHED : TAKEN;
  }
}
