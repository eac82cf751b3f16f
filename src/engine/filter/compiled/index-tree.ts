/**
 * Builds the tree that `equality-index.ts` walks. A *branch* looks up the value of a slot. A *gate* runs a test that its
 * filters have in common (`shared-tests.ts`).
 *
 * Invariant: whichever way a record takes through the tree, it meets a filter at most once.
 */
import { SLOT_NULL, type Slots } from '../../../core/record/slots.js';
import { MATCH } from '../../../core/record/truth.js';
import { mapInSteps, type Steps } from '../../../core/steps.js';
import { type LoweredFilter, NOTHING, keyRulesOf, type Scalar } from '../ir.js';
import type { ExpressionLeaf } from '../term.js';
import {
  type ComputedEquality,
  type Equality,
  equalitiesOf,
  type FilterEqualities,
  type Hazard,
  hazardKey,
  literalKey,
} from './equality.js';
import type { ProgramParts } from './expression/expression-test.js';
import { booleanOf, type Operand } from './expression/operand.js';
import { lazyTest, type Test, type TypedReader } from './leaf-tests.js';
import {
  ABSENT,
  createTableKey,
  type LiteralTable,
  literalTable,
  type TableKey,
  UNKNOWN_VALUE,
} from './literal-table.js';
import { OperandTable } from './operand-table.js';
import { payloadKey } from './payloads.js';
import { FAULTED, type SlotSource } from './record.js';
import { hazardTest, quickTest } from './shared-tests.js';

/** The most second-level index entries for one filter: its header literals times its payload literals. */
const NESTED_ENTRIES_MAX = 64;

const NONE: readonly never[] = [];

type BranchList = 'headers' | 'sure' | 'guarded';

/**
 * A node of the index: filters that can't be narrowed down further, and groups that narrow down the others.
 *
 * PERF: each literal has a node, most often with one filter and no groups. So all empty lists are the same array.
 */
export class IndexNode {
  /** Evaluated whenever this node is reached. */
  filters: readonly number[] = NONE;
  /** Branches on a header, on a payload that is read in any case (`sure`), and on one that a header test may spare. */
  headers: readonly Branch[] = NONE;
  sure: readonly Branch[] = NONE;
  guarded: readonly Branch[] = NONE;
  gates: readonly Gate[] = NONE;
  private gatesByKey: Map<string, Gate> | undefined;

  get testsHeadersOnly(): boolean {
    return this.sure.length === 0 && this.guarded.length === 0 && this.gates.length === 0;
  }

  addFilter(index: number): void {
    this.filters = appended(this.filters, index);
  }

  gateOf<One extends Gate>(key: string, make: () => One): One {
    const known = (this.gatesByKey ??= new Map<string, Gate>());
    if (!known.has(key)) this.gates = appended(this.gates, known.set(key, make()).get(key)!);
    return known.get(key) as One;
  }
}

/** A first `push` would allocate 17 items. SAFETY: a list other than NONE was made here, and has one owner. */
function appended<Item>(list: readonly Item[], item: Item): readonly Item[] {
  if (list === NONE) return [item];
  (list as Item[]).push(item);
  return list;
}

const NO_FILTERS = new IndexNode();

export interface Group {
  /** All filters in it, and how many of them are active. */
  readonly filters: number[];
  active: number;
}

export interface Gate extends Group {
  /** Returns the node for the current record, whose headers are valid, or null if all filters must be evaluated. */
  next(): IndexNode | null;
}

/** Filters that compare one value with literals of one kind. Its tables are built on first use. */
class Lookup implements Group {
  readonly filters: number[] = [];
  active = 0;
  /** One node per literal. */
  readonly nodes: IndexNode[] = [];
  protected readonly literals: Scalar[] = [];
  private readonly literalIndexes = new Map<string, number>();
  private operands: OperandTable | null = null;

  nodeOf(literal: Scalar): IndexNode {
    const key = literalKey(literal);
    let place = this.literalIndexes.get(key);
    if (place === undefined) {
      place = this.literals.push(literal) - 1;
      this.literalIndexes.set(key, place);
      this.nodes.push(new IndexNode());
    }
    return this.nodes[place]!;
  }

  protected findLiteral(value: Operand): number {
    return (this.operands ??= new OperandTable(this.literals)).find(value);
  }
}

export class Branch extends Lookup {
  readonly source: SlotSource;
  readonly slot: number;
  readonly kind: Equality['kind'];
  /** The node for a value that is missing or null, and that for a value of another kind. */
  readonly whenEmpty = new IndexNode();
  readonly whenMistyped = new IndexNode();
  private readonly readTyped: TypedReader | undefined;
  /** One for each literal, until the table is built. */
  private readonly keys: TableKey[] = [];
  private built: LiteralTable | null = null;

  constructor(source: SlotSource, slot: number, kind: Equality['kind'], readTyped: TypedReader | undefined) {
    super();
    this.source = source;
    this.slot = slot;
    this.kind = kind;
    this.readTyped = kind === 'string' || kind === 'integer' ? readTyped : undefined;
  }

  override nodeOf(literal: Scalar): IndexNode {
    const node = super.nodeOf(literal);
    if (this.keys.length < this.literals.length) this.keys.push(createTableKey(this.kind, literal));
    return node;
  }

  get table(): LiteralTable {
    return (this.built ??= literalTable(this.kind, this.keys.splice(0)));
  }

  /** A slower search that handles logical types, for a current value for which `table` gave UNKNOWN_VALUE. */
  findTyped(): number {
    return this.readTyped === undefined ? UNKNOWN_VALUE : this.findLiteral(this.readTyped());
  }

  /** Returns the node for an equality that is undecided in the row of slots that starts at `base`. */
  undecidedFor({ kinds }: Slots, base: number): IndexNode {
    return kinds[base + this.slot]! <= SLOT_NULL ? this.whenEmpty : this.whenMistyped;
  }
}

/** Computes a value such as `int(headers.org)` once, and looks it up among the literals of its filters. */
class SubjectGate extends Lookup implements Gate {
  private readonly test: Test;
  private place = ABSENT;

  constructor(filter: LoweredFilter, subject: ExpressionLeaf, parts: ProgramParts) {
    super();
    const isKnown = (value: Operand): Operand => booleanOf((this.place = this.findLiteral(value)) !== UNKNOWN_VALUE);
    this.test = lazyTest(() => quickTest(filter, subject, parts, isKnown));
  }

  next(): IndexNode | null {
    if (this.test() !== MATCH) return null;
    return this.place === ABSENT ? NO_FILTERS : this.nodes[this.place]!;
  }
}

/** Leads to its node if none of the hazards (leaves that can fault on a valid record, such as a regex) faults. */
class HazardGate implements Gate {
  readonly filters: number[] = [];
  active = 0;
  readonly node = new IndexNode();
  private readonly tests: readonly Test[];

  constructor(filter: LoweredFilter, hazards: readonly Hazard[], parts: ProgramParts) {
    this.tests = hazards.map((leaf) => lazyTest(() => hazardTest(filter, leaf, parts)));
  }

  next(): IndexNode | null {
    for (let at = 0; at < this.tests.length; at++) if (this.tests[at]!() === FAULTED) return null;
    return this.node;
  }
}

type AnyEquality = Equality | ComputedEquality;

/** True if the filter's place in the index depends on how many other filters use its literals. */
function hasChoice({ onHeaders, computed, onPayload }: FilterEqualities): boolean {
  return onHeaders.length > 0 || computed.length + onPayload.length > 1;
}

/** Each filter goes under the equality whose literals it shares with the fewest other filters. */
export class IndexBuilder {
  readonly root = new IndexNode();
  readonly groupsOf: (readonly Group[])[];
  private readonly filters: readonly LoweredFilter[];
  private readonly equalities: readonly FilterEqualities[];
  private readonly parts: ProgramParts;
  /** How many filters use each pair of value and literal. They are counted only if some filter has a choice. */
  private readonly sharingCounts = new Map<string, number>();

  constructor(filters: readonly LoweredFilter[], parts: ProgramParts) {
    this.filters = filters;
    this.parts = parts;
    this.groupsOf = filters.map(() => NONE);
    this.equalities = filters.map(equalitiesOf);
  }

  /** Adds the filters with these indexes. If `isOn` is false, each is a candidate for every record. */
  *placeAll(members: Iterable<number>, isOn: boolean): Steps<void> {
    if (isOn && this.equalities.some(hasChoice))
      yield* mapInSteps(this.equalities, (facts, index) => this.countSharing(index, facts));
    for (const index of members) {
      // As a candidate for every record, a refused entry would keep the scan from skipping any.
      if (this.filters[index] === NOTHING) continue;
      if (isOn) this.place(index);
      else this.root.addFilter(index);
      yield;
    }
  }

  private place(index: number): void {
    const facts = this.equalities[index]!;
    const header = this.leastShared(index, facts.onHeaders);
    const second = this.leastShared(index, [...facts.computed, ...facts.onPayload]);
    const fitsBelow = (header?.literals.length ?? 0) * (second?.literals.length ?? 0) <= NESTED_ENTRIES_MAX;
    // If only one of the two can be used, the header stays unless it would leave far more candidates.
    if (
      header === undefined ||
      (!fitsBelow && this.sharingCount(index, header) > NESTED_ENTRIES_MAX * this.sharingCount(index, second!))
    ) {
      this.insertBelow(index, this.root, second, !facts.judgesHeaders);
      return;
    }
    const below = fitsBelow && this.sharingCount(index, header) > 1 ? second : undefined;
    const branch = this.joinBranch(index, this.root, 'headers', header, facts.headerUndecided);
    for (const literal of header.literals)
      this.insertBelow(index, branch.nodeOf(literal), below, facts.headerLeaves === 1);
  }

  private insertBelow(
    index: number,
    node: IndexNode,
    equality: AnyEquality | undefined,
    alwaysReadsPayload: boolean,
  ): void {
    if (equality === undefined) {
      node.addFilter(index);
      return;
    }
    let lookup: Lookup;
    if ('subject' in equality) {
      const filter = this.filters[index]!;
      const make = (): SubjectGate => new SubjectGate(filter, equality.subject, this.parts);
      const name = `${equality.kind} ${keyRulesOf(filter)} ${equality.subject.text}`;
      lookup = this.join(index, node.gateOf(name, make));
    } else {
      const { earlyHazards, payloadUndecided } = this.equalities[index]!;
      const below = this.joinHazards(index, node, earlyHazards);
      const list = alwaysReadsPayload && earlyHazards.length === 0 ? 'sure' : 'guarded';
      lookup = this.joinBranch(index, below, list, equality, payloadUndecided);
    }
    for (const literal of equality.literals) lookup.nodeOf(literal).addFilter(index);
  }

  /** `hazards` may fault if the equality is undecided. */
  private joinBranch(
    index: number,
    parent: IndexNode,
    list: BranchList,
    equality: Equality,
    hazards: readonly Hazard[],
  ): Branch {
    const filter = this.filters[index]!;
    const { source: from, kind, countsMismatch } = equality;
    const [source, slot] = this.parts.slotFor(filter, from);
    let branch = parent[list].find((one) => one.source === source && one.slot === slot && one.kind === kind);
    if (branch === undefined) {
      branch = new Branch(source, slot, kind, this.parts.typedOf(filter, from));
      parent[list] = appended(parent[list], branch);
    }
    // Here the filter can't match. It needs evaluating only if a mismatch is delivered or counted, or a hazard faults.
    for (const node of [branch.whenEmpty, branch.whenMistyped]) {
      if (filter.mismatchPolicy === 'pass' || (countsMismatch && node === branch.whenMistyped)) node.addFilter(index);
      else this.joinHazards(index, node, hazards);
    }
    return this.join(index, branch);
  }

  /** Makes the filter a candidate at `node` if one of the hazards faults. Returns the node that is reached otherwise. */
  private joinHazards(index: number, node: IndexNode, hazards: readonly Hazard[]): IndexNode {
    if (hazards.length === 0) return node;
    const filter = this.filters[index]!;
    const key = [payloadKey(filter), ...hazards.map(hazardKey)].join();
    const gate = node.gateOf(key, () => new HazardGate(filter, hazards, this.parts));
    return this.join(index, gate).node;
  }

  private join<One extends Group>(index: number, group: One): One {
    group.filters.push(index);
    this.groupsOf[index] = appended(this.groupsOf[index]!, group);
    return group;
  }

  private leastShared<One extends AnyEquality>(index: number, equalities: readonly One[]): One | undefined {
    let best: One | undefined;
    for (const equality of equalities) {
      if (best === undefined) {
        best = equality;
        continue;
      }
      const fewer = this.sharingCount(index, best) - this.sharingCount(index, equality);
      // On a tie, prefer fewer literals, because fewer records will match them.
      if (fewer > 0 || (fewer === 0 && equality.literals.length < best.literals.length)) best = equality;
    }
    return best;
  }

  private sharingCount(index: number, equality: AnyEquality): number {
    return Math.max(...this.sharingKeys(index, equality).map((key) => this.sharingCounts.get(key)!));
  }

  private countSharing(index: number, { onHeaders, computed, onPayload }: FilterEqualities): void {
    const { sharingCounts } = this;
    for (const equality of [...onHeaders, ...computed, ...onPayload]) {
      for (const key of this.sharingKeys(index, equality)) sharingCounts.set(key, (sharingCounts.get(key) ?? 0) + 1);
    }
  }

  private sharingKeys(index: number, equality: AnyEquality): string[] {
    const value =
      'subject' in equality
        ? equality.subject.text
        : `${equality.source.from} ${this.parts.slotFor(this.filters[index]!, equality.source)[1]}`;
    return equality.literals.map((literal) => `${value} ${literalKey(literal)}`);
  }
}
