/**
 * The equality index picks the filters that have to be evaluated on a record, so that many filters can share one pass
 * (docs/contract/scan-protocol.md §1).
 *
 * Each filter with a top-level equality (see `equality.ts`) is indexed by its literals. For example, with a thousand
 * filters `tenant eq "…"`, the record's `tenant` leads to the few that may match. All others would reject the record
 * and are skipped. A filter that tests a header and the payload is indexed by the header first, then by the payload.
 *
 * The index must never change a result or a count, so it falls back to evaluation in these cases:
 * - The header block is malformed: every filter that validates it is evaluated, and faults.
 * - The payload is broken or foreign: every filter that may read it is evaluated, and gives that reason unless a header
 *   decides first.
 * - The value is missing, null or of another kind: filters that a later fault or mismatch could deliver it to are
 *   evaluated. If it is of another kind, so are the filters that count that as a mismatch.
 *
 * The index reads a payload only if evaluation would read it too, or if that is cheaper than testing the headers for
 * every filter. It allocates nothing per record.
 */
import type { FrameTable } from '../../core/kernel.js';
import { EVALUATIONS_BETWEEN_CHECKS } from '../../core/limits/limits.js';
import { SLOT_NULL, type Slots } from '../../core/record/slots.js';
import { NO_REASON } from '../../core/record/verdict.js';
import type { LoweredFilter, Scalar, ValueSource } from '../ir.js';
import type { HeaderReader } from './deps.js';
import { type Equality, equalitiesOf, type FilterEqualities, literalKey } from './equality.js';
import { ABSENT, type LiteralTable, literalTable, UNDECIDED, UNKNOWN_VALUE } from './literal-table.js';
import type { ProgramRecord, SlotSource } from './record.js';

/** Returns the slot that has the value of a filter's leaf. */
export type PlaceOf = (filter: LoweredFilter, source: ValueSource) => readonly [source: SlotSource, slot: number];

/**
 * How many payload bytes can be read (1.5 ns each) in the time one filter takes to reject by headers (15 ns). Within
 * this size, reading the payload before testing the headers at most doubles the cost.
 */
const BYTES_PER_EVALUATION = 10;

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

/** The most second-level index entries for one filter: its header literals times its payload literals. */
const PLACES_BELOW_MAX = 64;

export class EqualityIndex {
  /** After `select`: the filters to evaluate, in no particular order. */
  readonly candidates: Int32Array;
  /** False if some filter has to be evaluated on every record. */
  readonly maySkipRejected: boolean;
  /** True if the top level of the index only tests headers. */
  readonly asksHeadersOnly: boolean;
  /** How many evaluations the last `skipRejected` made on the records that it skipped. */
  evaluations = 0;
  private count = 0;
  private readonly record: ProgramRecord;
  private readonly headers: HeaderReader;
  private readonly rejects: RejectsByHeaders;
  private readonly root: IndexNode;
  /** For each filter: whether it is active in the pass, and the branches that contain it. */
  private readonly isActive: Uint8Array;
  private readonly branchesOf: readonly Branch[][];

  /** If `isOn` is false, every active filter is a candidate for every record. Only `members` are ever candidates. */
  constructor(
    record: ProgramRecord,
    headers: HeaderReader,
    filters: readonly LoweredFilter[],
    placeOf: PlaceOf,
    rejects: RejectsByHeaders,
    isOn: boolean,
    members: Iterable<number>,
  ) {
    this.record = record;
    this.headers = headers;
    this.rejects = rejects;
    this.candidates = new Int32Array(filters.length);
    this.isActive = new Uint8Array(filters.length);
    const builder = new IndexBuilder(filters, placeOf);
    this.root = builder.root;
    for (const index of members) {
      if (isOn) builder.place(index);
      else builder.root.filters.push(index);
    }
    this.branchesOf = builder.branchesOf;
    this.maySkipRejected = this.root.filters.length === 0;
    this.asksHeadersOnly = this.root.sure.length === 0 && this.root.guarded.length === 0;
  }

  /** Activates or deactivates a filter. All filters start inactive. */
  setActive(filter: number, isActive: boolean): void {
    const value = isActive ? 1 : 0;
    const change = value - this.isActive[filter]!;
    if (change === 0) return;
    this.isActive[filter] = value;
    for (const branch of this.branchesOf[filter]!) branch.active += change;
  }

  /**
   * Finds the active filters that have to be evaluated on the current record and returns their number. Every other
   * active filter rejects it, for no reason that is counted.
   */
  select(): number {
    this.count = 0;
    this.reach(this.root);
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
   * the clock. Call it only if `asksHeadersOnly` and `maySkipRejected` are true.
   */
  skipRejected(frames: FrameTable, bytes: Uint8Array, from: number, end: number): number {
    const { headers } = this;
    this.evaluations = 0;
    if (headers.readRows === undefined) return from;
    const { slots } = headers;
    const { headerReasons } = frames;
    const branches = this.root.headers;
    let row = from;
    while (row < end) {
      const past = headers.readRows(row, end);
      for (let { base } = slots; row < past; row++, base += slots.count) {
        if (headerReasons[row] !== NO_REASON || this.evaluations >= EVALUATIONS_BETWEEN_CHECKS) return row;
        const evaluations = this.evaluations;
        for (let at = 0; at < branches.length; at++) {
          const branch = branches[at]!;
          if (branch.active === 0 || this.rejectsAll(branch, bytes, slots, base)) continue;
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
  private rejectsAll(branch: Branch, bytes: Uint8Array, slots: Slots, base: number): boolean {
    const place = branch.table.find(bytes, slots, base + branch.slot, this.record.headerTexts.walker);
    if (place === ABSENT) return true;
    if (place < 0) return place === UNDECIDED && branch.undecidedFor(slots, base).length === 0;
    const { filters, sure, guarded } = branch.nodes[place]!;
    if (sure.length > 0 || guarded.length > 0 || filters.length > FILTERS_AHEAD_MAX) return false;
    slots.base = base;
    for (let at = 0; at < filters.length; at++) {
      const filter = filters[at]!;
      if (this.isActive[filter] === 0) continue;
      if (!this.rejects(filter, bytes)) return false;
      this.evaluations += 1;
    }
    return true;
  }

  private reach(node: IndexNode): void {
    this.add(node.filters);
    for (let at = 0; at < node.headers.length; at++) this.askHeader(node.headers[at]!);
    for (let at = 0; at < node.sure.length; at++) this.askSure(node.sure[at]!);
    for (let at = 0; at < node.guarded.length; at++) this.askGuarded(node.guarded[at]!);
  }

  private askHeader(branch: Branch): void {
    if (branch.active === 0) return;
    if (this.record.hasHeaders()) this.follow(branch);
    else this.add(branch.filters);
  }

  /** Selects among filters that read the payload regardless of the headers. */
  private askSure(branch: Branch): void {
    if (branch.active === 0) return;
    if (this.record.isContentTypeJudged()) this.askPayload(branch);
    else this.add(branch.filters);
  }

  /** Selects among filters whose header tests may decide before the payload is read. */
  private askGuarded(branch: Branch): void {
    if (branch.active === 0) return;
    const { record } = this;
    if (!record.hasHeaders()) this.add(branch.filters);
    else if (branch.source.isReady || record.payloadEnd - record.payloadStart <= branch.active * BYTES_PER_EVALUATION) {
      this.askPayload(branch);
    } else this.add(branch.filters);
  }

  private askPayload(branch: Branch): void {
    const { source } = branch;
    if (source.isReady || source.load()) this.follow(branch);
    else this.add(branch.filters);
  }

  private follow(branch: Branch): void {
    const { source, slot } = branch;
    const { slots, texts } = source;
    const place = branch.table.find(this.record.bytes, slots, slots.base + slot, texts.walker);
    if (place >= 0) this.reach(branch.nodes[place]!);
    else if (place === UNDECIDED) this.add(branch.undecidedFor(slots, slots.base));
    else if (place === UNKNOWN_VALUE) this.add(branch.filters);
  }

  private add(filters: readonly number[]): void {
    for (let at = 0; at < filters.length; at++) {
      const filter = filters[at]!;
      if (this.isActive[filter] === 1) this.candidates[this.count++] = filter;
    }
  }
}

/** A node of the index: filters that can't be narrowed down further, and branches that narrow down the others. */
class IndexNode {
  /** Evaluated whenever this node is reached. */
  readonly filters: number[] = [];
  readonly headers: Branch[] = [];
  readonly sure: Branch[] = [];
  readonly guarded: Branch[] = [];
}

/** A branch of the index: the filters that compare one slot with literals of one kind. */
class Branch {
  readonly source: SlotSource;
  readonly slot: number;
  readonly kind: Equality['kind'];
  /** One node per literal, in the order of the table. */
  readonly nodes: IndexNode[] = [];
  /** All filters in this branch. */
  readonly filters: number[] = [];
  /** The number of active filters in this branch. */
  active = 0;
  /** The filters to evaluate if the value is missing or null, and those to evaluate if it is of another kind. */
  private readonly whenEmpty: number[] = [];
  private readonly whenMistyped: number[] = [];
  private readonly literals: Scalar[] = [];
  private readonly places = new Map<string, number>();
  private built: LiteralTable | null = null;

  constructor(source: SlotSource, slot: number, kind: Equality['kind']) {
    this.source = source;
    this.slot = slot;
    this.kind = kind;
  }

  /** Built on first use, when all literals have been added. */
  get table(): LiteralTable {
    return (this.built ??= literalTable(this.kind, this.literals));
  }

  /** `undecidedRejects` is true if nothing can deliver a record to the filter once its equality is undecided. */
  add(filter: number, { countsMismatch }: Equality, undecidedRejects: boolean): void {
    this.filters.push(filter);
    if (!undecidedRejects) this.whenEmpty.push(filter);
    if (!undecidedRejects || countsMismatch) this.whenMistyped.push(filter);
  }

  /** Returns the filters to evaluate if the equality is undecided in the row of slots that starts at `base`. */
  undecidedFor({ kinds }: Slots, base: number): readonly number[] {
    return kinds[base + this.slot]! <= SLOT_NULL ? this.whenEmpty : this.whenMistyped;
  }

  nodeOf(literal: Scalar): IndexNode {
    const key = literalKey(literal);
    let place = this.places.get(key);
    if (place === undefined) {
      place = this.literals.push(literal) - 1;
      this.places.set(key, place);
      this.nodes.push(new IndexNode());
    }
    return this.nodes[place]!;
  }
}

/** Builds the index. Each filter goes under the equality whose literals it shares with the fewest other filters. */
class IndexBuilder {
  readonly root = new IndexNode();
  readonly branchesOf: Branch[][];
  private readonly filters: readonly LoweredFilter[];
  private readonly equalities: readonly FilterEqualities[];
  private readonly placeOf: PlaceOf;
  /** How many filters use each pair of slot and literal. */
  private readonly crowds = new Map<string, number>();

  constructor(filters: readonly LoweredFilter[], placeOf: PlaceOf) {
    this.filters = filters;
    this.placeOf = placeOf;
    this.branchesOf = filters.map(() => []);
    this.equalities = filters.map(equalitiesOf);
    for (const [index, { onHeaders, onPayload }] of this.equalities.entries()) {
      for (const equality of [...onHeaders, ...onPayload]) {
        for (const key of this.crowdKeys(index, equality)) this.crowds.set(key, (this.crowds.get(key) ?? 0) + 1);
      }
    }
  }

  place(index: number): void {
    const facts = this.equalities[index]!;
    const header = this.leastCrowded(index, facts.onHeaders);
    const payload = this.leastCrowded(index, facts.onPayload);
    if (header === undefined) {
      if (payload === undefined) this.root.filters.push(index);
      else this.placePayload(index, this.root, payload, !facts.judgesHeaders);
      return;
    }
    const isWorthIt = this.crowdOf(index, header) > 1;
    const below = isWorthIt ? payload : undefined;
    const branch = this.branchIn(this.root.headers, index, header);
    branch.add(index, header, facts.headerUndecidedRejects);
    for (const literal of header.literals) {
      const node = branch.nodeOf(literal);
      if (below === undefined || header.literals.length * below.literals.length > PLACES_BELOW_MAX) {
        node.filters.push(index);
      } else this.placePayload(index, node, below, facts.headerLeaves === 1);
    }
  }

  private placePayload(index: number, node: IndexNode, equality: Equality, isSure: boolean): void {
    const facts = this.equalities[index]!;
    const branch = this.branchIn(isSure ? node.sure : node.guarded, index, equality);
    branch.add(index, equality, facts.payloadUndecidedRejects);
    for (const literal of equality.literals) branch.nodeOf(literal).filters.push(index);
  }

  private branchIn(branches: Branch[], index: number, { source: from, kind }: Equality): Branch {
    const [source, slot] = this.placeOf(this.filters[index]!, from);
    let branch = branches.find((one) => one.source === source && one.slot === slot && one.kind === kind);
    if (branch === undefined) {
      branch = new Branch(source, slot, kind);
      branches.push(branch);
    }
    this.branchesOf[index]!.push(branch);
    return branch;
  }

  private leastCrowded(index: number, equalities: readonly Equality[]): Equality | undefined {
    let best: Equality | undefined;
    for (const equality of equalities) {
      if (best === undefined) {
        best = equality;
        continue;
      }
      const fewer = this.crowdOf(index, best) - this.crowdOf(index, equality);
      // On a tie, prefer fewer literals, because fewer records will match them.
      if (fewer > 0 || (fewer === 0 && equality.literals.length < best.literals.length)) best = equality;
    }
    return best;
  }

  private crowdOf(index: number, equality: Equality): number {
    return Math.max(...this.crowdKeys(index, equality).map((key) => this.crowds.get(key)!));
  }

  private crowdKeys(index: number, { source, literals }: Equality): string[] {
    const [, slot] = this.placeOf(this.filters[index]!, source);
    return literals.map((literal) => `${source.from} ${slot} ${literalKey(literal)}`);
  }
}
