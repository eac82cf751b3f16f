/**
 * The tree that `index-builder.ts` builds and `filter-index.ts` walks. A `Lookup` finds the keys (`covers.ts`) that a
 * record has, and leads to a node for each. A `Gate` runs the checks that its filters have in common.
 *
 * A filter can be in several places: under each key of a cover, and in the gates for a value that decides nothing.
 */
import { INDEX_WORK_MAX } from '../../../core/limits/expression-limits.js';
import { SLOT_INTEGER, SLOT_NULL, SLOT_STRING, SLOT_STRING_ESCAPED, type Slots } from '../../../core/record/slots.js';
import { finishSteps, type Steps } from '../../../core/steps.js';
import type { LoweredFilter, Scalar, ValueSource } from '../ir.js';
import { type Check, type Keys, type KeyValue, NONE, valueName } from './covers.js';
import { IS_TOO_LARGE, type Operand } from './expression/operand.js';
import { buildKeyTable, type KeySink, type KeyTable } from './key-tables.js';
import { lazyTest, type Test, type TestResult, type TypedReader } from './leaf-tests.js';
import { createTableKey, type LiteralTable, literalTable, type TableKey, UNKNOWN_VALUE } from './literal-table.js';
import { OperandTable } from './operand-table.js';
import { FAULTED, type ProgramRecord, type SlotSource } from './record.js';
import { checkTest, type IndexParts, subjectTest } from './shared-tests.js';

/** A gate or a probe costs about one evaluation, and a filter may still need its own. Fewer filters save too little. */
export const SHARING_FILTERS_MIN = 4;

/** The same for other keys of a field or a header, which a filter tests quickly itself. */
const FIELD_FILTERS_MIN = 8;

/** A filter's own search jumps over most bytes of a long text, and a lookup reads them all. */
const CONTAINS_FILTERS_MIN = 16;

/** Returns how many filters must share a lookup of these keys for it to pay. */
export function filtersMinOf({ kind, subject }: Keys): number {
  if (subject.via === 'term') return SHARING_FILTERS_MIN;
  return kind === 'contains' ? CONTAINS_FILTERS_MIN : FIELD_FILTERS_MIN;
}

/** Lookups that read no payload, those on a payload that is read in any case, and those that a header may spare. */
export type LookupList = 'headers' | 'sure' | 'guarded';

/**
 * A node of the index: filters that can't be narrowed down further, and groups that narrow down the others.
 *
 * PERF: each key has a node, most often with one filter and no groups. So all empty lists are the same array.
 */
export class IndexNode {
  /** Evaluated whenever this node is reached. */
  filters: readonly number[] = NONE;
  headers: readonly Lookup[] = NONE;
  sure: readonly Lookup[] = NONE;
  guarded: readonly Lookup[] = NONE;
  gates: readonly Gate[] = NONE;
  private groups: Map<string, Group> | undefined;

  get hasGroups(): boolean {
    return this.groups !== undefined;
  }

  addFilter(index: number): void {
    this.filters = appended(this.filters, index);
  }

  gateOf(name: string, make: () => Gate): Gate {
    return this.groupOf(name, () => (this.gates = appended(this.gates, make())).at(-1)!);
  }

  lookupOf(list: LookupList, name: string, make: () => Lookup): Lookup {
    return this.groupOf(name, () => (this[list] = appended(this[list], make())).at(-1)!);
  }

  private groupOf<One extends Group>(name: string, make: () => One): One {
    return (this.groups ??= new Map<string, Group>()).getOrInsertComputed(name, make) as One;
  }
}

/** A first `push` would allocate 17 items. SAFETY: a list other than NONE was made here, and has one owner. */
export function appended<Item>(list: readonly Item[], item: Item): readonly Item[] {
  if (list === NONE) return [item];
  (list as Item[]).push(item);
  return list;
}

export interface Group {
  /** All filters in it, and how many of them are active. */
  readonly filters: number[];
  active: number;
}

const NO_KEYS = new Int32Array(0);

/** Filters with keys of one kind for one subject. */
abstract class KeyGroup implements Group {
  readonly filters: number[] = [];
  active = 0;
  /** One node per key. */
  readonly nodes: IndexNode[] = [];
  /** PERF: for each key, its node's filter if the node has nothing else, or else −1. That spares three cache misses. */
  onlyFilters: Int32Array = NO_KEYS;
  /** The node for a value that is missing or null, and that for a value of another type. They may be the same. */
  readonly whenEmpty = new IndexNode();
  abstract readonly whenMistyped: IndexNode;
  /** With fewer active filters, all of them are evaluated instead. */
  abstract readonly filtersMin: number;
  /** The payload or the headers. */
  readonly source: SlotSource;
  protected readonly values: KeyValue[] = [];
  private readonly indexes = new Map<string, number>();

  constructor(source: SlotSource) {
    this.source = source;
  }

  nodeOf(value: KeyValue): IndexNode {
    const index = this.indexes.getOrInsertComputed(valueName(value), () => this.addKey(value));
    return this.nodes[index]!;
  }

  protected addKey(value: KeyValue): number {
    this.values.push(value);
    return this.nodes.push(new IndexNode()) - 1;
  }

  /** Call it once all filters are placed. */
  *finish(): Steps<void> {
    this.indexes.clear();
    this.onlyFilters = new Int32Array(this.nodes.length);
    for (let key = 0; key < this.nodes.length; key++) {
      const { filters, hasGroups } = this.nodes[key]!;
      this.onlyFilters[key] = filters.length === 1 && !hasGroups ? filters[0]! : -1;
    }
    yield;
  }
}

export type Lookup = SlotLookup | TableLookup;

/** The fast path for equalities of a field or a header. It finds at most one key, straight from the slot. */
export class SlotLookup extends KeyGroup {
  readonly whenMistyped = new IndexNode();
  readonly filtersMin = 1;
  readonly slot: number;
  private readonly kind: Scalar['kind'];
  private readonly readTyped: TypedReader | undefined;
  /** One for each literal, until the table is built on first use. */
  private readonly keys: TableKey[] = [];
  private built: LiteralTable | null = null;
  private operands: OperandTable | null = null;

  constructor(filter: LoweredFilter, from: ValueSource, kind: Scalar['kind'], parts: IndexParts) {
    const [source, slot] = parts.slotFor(filter, from);
    super(source);
    this.slot = slot;
    this.kind = kind;
    this.readTyped = kind === 'string' || kind === 'integer' ? parts.typedOf(filter, from) : undefined;
  }

  protected override addKey(value: KeyValue): number {
    this.keys.push(createTableKey(this.kind, value as Scalar));
    return super.addKey(value);
  }

  get table(): LiteralTable {
    return (this.built ??= literalTable(this.kind, this.keys.splice(0)));
  }

  /** A slower search that handles logical types, for a current value for which `table` gave UNKNOWN_VALUE. */
  findTyped(): number {
    if (this.readTyped === undefined) return UNKNOWN_VALUE;
    return (this.operands ??= finishSteps(OperandTable.build(this.values as Scalar[]))).find(this.readTyped());
  }

  /** True if the current value, which equals a literal, does so by the rules of every language. */
  isCertain(): boolean {
    const { kinds, base } = this.source.slots;
    const kind = kinds[base + this.slot];
    return kind === SLOT_STRING || kind === SLOT_STRING_ESCAPED || (kind === SLOT_INTEGER && this.kind === 'integer');
  }

  /** Returns the node for an equality that is undecided in the row of slots that starts at `base`. */
  undecidedFor({ kinds }: Slots, base: number): IndexNode {
    return kinds[base + this.slot]! <= SLOT_NULL ? this.whenEmpty : this.whenMistyped;
  }
}

/** Looks each value of any subject up in a table of `key-tables.ts`. */
export class TableLookup extends KeyGroup implements KeySink {
  readonly whenMistyped = this.whenEmpty;
  readonly filtersMin: number;
  /** After `find`: the indexes of the first `foundCount` nodes that the record leads to. They are distinct. */
  foundKeys: Int32Array = NO_KEYS;
  foundCount = 0;
  /** After `find`: true if the record has those keys in the sense of `Cover.isExact`. */
  isCertain = false;
  /** For each key: its place in `foundKeys`. That is stale unless the place holds the key, so nothing is cleared. */
  private places: Int32Array = NO_KEYS;
  private readonly kind: Keys['kind'];
  private readonly record: ProgramRecord;
  private readonly test: Test;
  private table!: KeyTable;

  constructor(filter: LoweredFilter, { kind, subject, readsPayload }: Keys, filtersMin: number, parts: IndexParts) {
    super(readsPayload ? parts.payloadOf(filter).source : parts.headers);
    const { record } = parts;
    this.filtersMin = filtersMin;
    this.kind = kind;
    this.record = record;
    const find = (value: Operand): Operand => {
      if (value.typing !== null) this.isCertain = false;
      return record.work > INDEX_WORK_MAX ? IS_TOO_LARGE : this.table.find(value, this);
    };
    this.test = lazyTest(() => subjectTest(filter, subject, kind, parts, find));
  }

  override *finish(): Steps<void> {
    yield* super.finish();
    if (this.filters.length < this.filtersMin) return;
    this.foundKeys = new Int32Array(this.nodes.length);
    this.places = new Int32Array(this.nodes.length);
    this.table = yield* buildKeyTable(this.kind, this.values.splice(0), this.record);
  }

  /**
   * Finds the keys of the current record. Returns FAULTED if all filters must be evaluated, and UNKNOWN if the record
   * also leads to `whenEmpty`.
   */
  find(): TestResult {
    this.foundCount = 0;
    this.isCertain = true;
    return this.test();
  }

  found(key: number, isCertain: boolean): void {
    if (!isCertain) this.isCertain = false;
    // Each element of a long list may be in all the ranges.
    this.record.work += 1;
    const place = this.places[key]!;
    if (place < this.foundCount && this.foundKeys[place] === key) return;
    this.places[key] = this.foundCount;
    this.foundKeys[this.foundCount++] = key;
  }
}

/** Leads to its node if the record passes all its checks. Otherwise its filters are evaluated. */
export class Gate implements Group {
  readonly filters: number[] = [];
  active = 0;
  readonly node = new IndexNode();
  private readonly tests: readonly Test[];
  private readonly record: ProgramRecord;
  private readonly findsMismatches: boolean;

  constructor(filter: LoweredFilter, checks: readonly Check[], findsMismatches: boolean, parts: IndexParts) {
    this.tests = checks.map((check) => lazyTest(() => checkTest(filter, check, parts)));
    this.record = parts.record;
    this.findsMismatches = findsMismatches;
  }

  /** The record's headers must be valid. */
  isPassed(): boolean {
    const { record, tests } = this;
    record.mismatch = false;
    for (let at = 0; at < tests.length; at++) if (tests[at]!() === FAULTED) return false;
    return !(this.findsMismatches && (record.mismatch as boolean));
  }
}
