/**
 * Compiles the leaves that need more than a slot: conditions on array elements, equality with whole arrays and objects,
 * path segments that may be a key or an index, and the headers as one object (docs/contract/net-filter.md §3;
 * docs/contract/iii-filter.md §1 and the sections after it).
 *
 * The first leaf that needs a slot's value writes it to the worker's tape (a flat array with one cell per value), where
 * all filters of the program can use it. An array is therefore parsed once per record. Each condition on it only pays
 * for its own tests, up to the first element that matches. Only the outermost values are written: if filters need both
 * `a` and `a.b`, then `a` is written and `b` is found inside it.
 *
 * All but `contains` are two-valued. A leaf below a `some` never writes to the tape, so cells don't move during a loop
 * over elements. Nothing is allocated per record unless the tape has to grow.
 */
import { type Path, pathKey } from '../../../core/record/path.js';
import { meaningAt } from '../../../core/record/meaning.js';
import { SLOT_ARRAY, SLOT_OBJECT, SLOT_PLAIN, SLOT_TYPED } from '../../../core/record/slots.js';
import { MATCH, NO_MATCH } from '../../../core/record/truth.js';
import type { ValueTape } from '../../../core/record/value-tape.js';
import {
  forEachLeaf,
  type Leaf,
  type LoweredFilter,
  type Predicate,
  sourcesOf,
  type Step,
  type ValueLeaf,
  type ValueSource,
  readsTypedHeaders,
} from '../ir.js';
import { comparisonOf, containsTest } from './compare-tests.js';
import type { ProgramDeps } from './deps.js';
import { Operand } from './expression/operand.js';
import { termRunFor } from './expression/term-run.js';
import { hasName, innerCell } from './expression/typed-operands.js';
import type { Test, TypedReader } from './leaf-tests.js';
import { valuesKey } from './payload-values.js';
import type { Payload } from './payloads.js';
import { FAULTED, type ProgramRecord, type SlotSource, type Texts } from './record.js';
import { type CellTest, elementAt, findLastMember, type MemberKey, memberKey, NOWHERE } from './values.js';

/** Equals no epoch of a tape, so it marks a cached cell as not yet set. */
const NO_EPOCH = -1;

/** Returns true if the leaf may need the tape, and false if its slot is enough. */
export function needsTape(leaf: Leaf): boolean {
  if (leaf.node === 'expression') return true;
  const { node, source } = leaf;
  if (source.from !== 'payload' && source.from !== 'header') return true;
  if (node === 'compare' && leaf.op === 'contains') return source.from === 'payload';
  return (
    node === 'some' || (node === 'compare' && leaf.literals.some(({ kind }) => kind === 'array' || kind === 'object'))
  );
}

/** A value that is written to the tape on its first use in a record. */
class TapedValue {
  private readonly record: ProgramRecord;
  private readonly tape: ValueTape;
  private readonly writeTape: () => void;
  /** Its cell, and the tape epoch in which that cell is valid. */
  private cell = NOWHERE;
  private epoch = NO_EPOCH;

  /** `writeTape` appends the value to the tape, or nothing if it is missing. */
  constructor(record: ProgramRecord, tape: ValueTape, writeTape: () => void) {
    this.record = record;
    this.tape = tape;
    this.writeTape = writeTape;
  }

  /** Returns the value's cell, or NOWHERE. With `keepsCells`, the cells that were found before stay valid. */
  find(keepsCells: boolean): number {
    const { record, tape } = this;
    tape.beginFor(record, record.serial);
    if (this.epoch === tape.epoch) return this.cell;
    if (!keepsCells) tape.clearIfFull(record.payloadEnd - record.payloadStart);
    const cell = tape.count;
    this.writeTape();
    this.cell = tape.count > cell ? cell : NOWHERE;
    this.epoch = tape.epoch;
    return this.cell;
  }
}

/** Compiles the leaves of one program that look at the tape. */
export class TapeTests {
  private readonly tape: ValueTape;
  /** The record's headers as the object `{"headers": {…}}`. */
  private readonly headers: TapedValue;
  /** The payload values that leaves need, by `tapedKey`. */
  private readonly taped = new Map<string, TapedValue>();
  /** The cached readers of values with a logical type, by `tapedKey`. */
  private readonly typed = new Map<string, TypedReader>();
  private readonly payloadOf: (filter: LoweredFilter) => Payload;

  constructor(
    payloadOf: (filter: LoweredFilter) => Payload,
    record: ProgramRecord,
    { tape, writeHeadersTape }: Pick<ProgramDeps, 'tape' | 'writeHeadersTape'>,
  ) {
    this.tape = tape;
    this.payloadOf = payloadOf;
    this.headers = new TapedValue(record, tape, () =>
      writeHeadersTape(tape, record.bytes, record.headersStart, record.headersEnd),
    );
  }

  /** Notes the values that a filter needs. Call it for all filters before any leaf is compiled. */
  add(filter: LoweredFilter): void {
    forEachLeaf(filter.root, (leaf) => {
      if (leaf.node === 'constant' || !needsTape(leaf)) return;
      for (const source of sourcesOf(leaf)) {
        if (!('path' in source)) continue;
        const { values, slots, source: payload } = this.payloadOf(filter);
        const slot = slots.get(pathKey(source.path))!;
        const value = new TapedValue(payload.record, this.tape, () => values.writeTape(slot));
        this.taped.set(tapedKey(filter, source.path), value);
      }
    });
  }

  /** Compiles a leaf of `filter` for which `needsTape` is true. */
  test(filter: LoweredFilter, leaf: ValueLeaf): Test {
    const { tape } = this;
    const { source, slots } = this.payloadOf(filter);
    const texts = leaf.source.from === 'metadata' ? source.record.headerTexts : source.texts;
    const [value, steps] = this.findTapedAncestor(filter, leaf.source);
    const cellOf = (): number => stepInto(tape, texts, value.find(false), steps);
    if (leaf.source.from === 'payload' && leaf.node === 'compare' && leaf.op === 'contains') {
      return containsTest(source, slots.get(pathKey(leaf.source.path))!, leaf, tape, cellOf);
    }
    const test = this.cellTest(leaf, texts);
    return () => {
      if (!source.isReady && !source.load()) return FAULTED;
      return test(cellOf()) ? MATCH : NO_MATCH;
    };
  }

  /**
   * Returns a function that calls `visit` with each value of the last source. Each source before it is a list, and the
   * next one is inside its elements. `visit` gets NOWHERE for a missing value, and for a list that is none.
   */
  visitor(filter: LoweredFilter, [first, ...inner]: readonly ValueSource[], visit: (cell: number) => void): () => void {
    const { tape } = this;
    const { source } = this.payloadOf(filter);
    const texts = first!.from === 'metadata' ? source.record.headerTexts : source.texts;
    const visitFirst = inner.reduceRight((next, from) => {
      const inElement = stepsOf('steps' in from ? from.steps : []);
      return (list) => {
        if (list === NOWHERE || tape.slots.kinds[list] !== SLOT_ARRAY) return visit(NOWHERE);
        const { past } = tape;
        for (let element = list + 1; element < past[list]!; element = past[element]!)
          next(stepInto(tape, texts, element, inElement));
      };
    }, visit);
    const [value, steps] = this.findTapedAncestor(filter, first!);
    return () => visitFirst(stepInto(tape, texts, value.find(false), steps));
  }

  /** Returns a function that finds an expression input's cell, like `TapedValue.find`. The value must exist. */
  finder(filter: LoweredFilter, input: ValueSource): (keepsCells: boolean) => number {
    const { texts } = this.payloadOf(filter).source;
    const [value, steps] = this.findTapedAncestor(filter, input);
    const own = 'path' in input ? this.taped.get(tapedKey(filter, input.path)) : undefined;
    return (keepsCells) => {
      const cell = stepInto(this.tape, texts, value.find(keepsCells), steps);
      // A message on the tape lacks its unset fields, although those may have a default.
      return cell === NOWHERE && own !== undefined ? own.find(keepsCells) : cell;
    };
  }

  /** Returns a reader for a leaf's value if that has a logical type. Most values have none, so it is built lazily. */
  typedReader(filter: LoweredFilter, source: ValueSource): TypedReader {
    let read: TypedReader | undefined;
    return () => (read ??= this.sharedReader(filter, source))();
  }

  /** Like `typedReader`, for the header in `slot`. Undefined if the filter ignores the logical types of headers. */
  headerReader(filter: LoweredFilter, { slots }: SlotSource, slot: number): TypedReader | undefined {
    if (!readsTypedHeaders(filter)) return undefined;
    let out: Operand | undefined;
    return () => termRunFor(this.tape).taped.scalar(slots, slots.base + slot, (out ??= new Operand()));
  }

  private sharedReader(filter: LoweredFilter, source: ValueSource): TypedReader {
    if (source.from !== 'payload') throw new Error('a typed value is outside the payload');
    const key = tapedKey(filter, source.path);
    if (this.typed.has(key)) return this.typed.get(key)!;
    const payload = this.payloadOf(filter);
    const { slots, texts, record } = payload.source;
    const slot = payload.slots.get(pathKey(source.path))!;
    const value = this.taped.get(key) ?? new TapedValue(record, this.tape, () => payload.values.writeTape(slot));
    const run = termRunFor(this.tape);
    const out = new Operand();
    const term = (): Operand =>
      (slots.kinds[slots.base + slot]! & SLOT_PLAIN) < SLOT_ARRAY
        ? run.taped.scalar(slots, slots.base + slot, out)
        : run.taped.value(value.find(false), out);
    return this.typed.set(key, () => run.read(term, texts)).get(key)!;
  }

  /** Returns the outermost taped value that contains the source, and the steps from there. */
  private findTapedAncestor(
    filter: LoweredFilter,
    source: ValueSource,
  ): readonly [TapedValue, readonly PreparedStep[]] {
    if (source.from === 'metadata') return [this.headers, stepsOf(source.steps)];
    if (source.from === 'payload' || source.from === 'within') {
      const { path } = source;
      for (let length = 0; length <= path.length; length++) {
        const value = this.taped.get(tapedKey(filter, path.slice(0, length)));
        if (value === undefined) continue;
        // An index step also matches an object's key. That is harmless: these leaves have already checked their slot.
        const steps = path
          .slice(length)
          .map((key) => ({ key: String(key), index: typeof key === 'number' ? key : -1 }));
        return [value, stepsOf(source.from === 'within' ? [...steps, ...source.steps] : steps)];
      }
    }
    throw new Error(`no value on the tape contains this ${source.from} source`);
  }

  /** The test takes NOWHERE for a missing value. */
  private cellTest(leaf: Leaf, texts: Texts): CellTest {
    const { tape } = this;
    switch (leaf.node) {
      case 'presence':
        return (cell) => (cell !== NOWHERE) === leaf.wanted;
      case 'constant':
        return () => leaf.truth === MATCH;
      case 'some':
        return this.someTest(leaf.where, texts);
      case 'compare': {
        const comparison = comparisonOf(leaf, texts, tape);
        const whenMissing = leaf.undecided.missing === MATCH;
        return (cell) => (cell === NOWHERE ? whenMissing : comparison.at(tape.slots, cell) === MATCH);
      }
      default:
        throw new Error(`a ${leaf.node} leaf cannot be tested on the tape`);
    }
  }

  private someTest(where: Predicate | null, texts: Texts): CellTest {
    const { tape } = this;
    const test = where === null ? () => true : this.elementTest(where, texts);
    return (cell) => {
      if (cell === NOWHERE || tape.slots.kinds[cell] !== SLOT_ARRAY) return false;
      const { past } = tape;
      const end = past[cell]!;
      for (let element = cell + 1; element < end; element = past[element]!) if (test(element)) return true;
      return false;
    };
  }

  private elementTest(node: Predicate, texts: Texts): CellTest {
    switch (node.node) {
      case 'all':
      case 'any': {
        const tests = node.children.map((child) => this.elementTest(child, texts));
        const decisive = node.node === 'any';
        return (element) => {
          for (let at = 0; at < tests.length; at++) if (tests[at]!(element) === decisive) return decisive;
          return !decisive;
        };
      }
      case 'not': {
        const test = this.elementTest(node.child, texts);
        return (element) => !test(element);
      }
      default: {
        if (node.node === 'constant') return this.cellTest(node, texts);
        if (node.node === 'expression' || node.source.from !== 'element')
          throw new Error('a condition inside `some` must read from the element');
        const steps = stepsOf(node.source.steps);
        const test = this.cellTest(node, texts);
        const { tape } = this;
        return steps.length === 0 ? test : (element) => test(stepInto(tape, texts, element, steps));
      }
    }
  }
}

function tapedKey(filter: LoweredFilter, path: Path): string {
  return `${valuesKey(filter)} ${pathKey(path)}`;
}

/** A path step. It caches its last search among shared members: schema defaults, stored once for many objects. */
interface PreparedStep {
  readonly key: MemberKey;
  readonly index: number;
  /** The shared object that was searched last, the tape epoch at that time, and the cell that was found. */
  sharedObject: number;
  sharedEpoch: number;
  sharedMember: number;
}

function stepsOf(steps: readonly Step[]): readonly PreparedStep[] {
  return steps.map(({ key, index }) => ({
    key: memberKey(key),
    index,
    sharedObject: NOWHERE,
    sharedEpoch: NO_EPOCH,
    sharedMember: NOWHERE,
  }));
}

/** Follows the steps from a cell. Returns the cell they lead to, or NOWHERE. */
function stepInto(tape: ValueTape, texts: Texts, from: number, steps: readonly PreparedStep[]): number {
  let cell = from;
  for (let at = 0; at < steps.length && cell !== NOWHERE; at++) {
    if (tape.slots.kinds[cell]! >= SLOT_TYPED) cell = holderCell(tape, texts, cell, steps[at]!.key);
    const kind = tape.slots.kinds[cell]! & SLOT_PLAIN;
    if (kind === SLOT_OBJECT) cell = memberOf(tape, texts, cell, steps[at]!);
    else cell = kind === SLOT_ARRAY ? elementAt(tape, cell, steps[at]!.index) : NOWHERE;
  }
  return cell;
}

/** Returns the cell in which a key of a typed value is looked up. A wrapper's own fields go first. */
function holderCell(tape: ValueTape, texts: Texts, cell: number, { utf8 }: MemberKey): number {
  const meaning = meaningAt(texts.walker, tape.slots, cell);
  return hasName(meaning, utf8, 0, utf8.length) ? cell : unwrappedCell(tape, texts, cell);
}

function unwrappedCell(tape: ValueTape, texts: Texts, cell: number): number {
  const isWrapper =
    tape.slots.kinds[cell] === SLOT_TYPED + SLOT_OBJECT && meaningAt(texts.walker, tape.slots, cell).kind === 'wrapper';
  return isWrapper ? unwrappedCell(tape, texts, innerCell(tape, cell)) : cell;
}

/**
 * Returns the last member with the step's key. A million elements may share hundreds of members, so the search of the
 * shared members is cached.
 */
function memberOf(tape: ValueTape, texts: Texts, object: number, step: PreparedStep): number {
  const found = findLastMember(tape, texts, tape.firstMember(object), tape.past[object]!, step.key);
  const shared = tape.sharedOf(object);
  if (found !== NOWHERE || shared < 0) return found;
  if (step.sharedObject !== shared || step.sharedEpoch !== tape.epoch) {
    step.sharedObject = shared;
    step.sharedEpoch = tape.epoch;
    step.sharedMember = findLastMember(tape, texts, shared + 1, tape.past[shared]!, step.key);
  }
  return step.sharedMember;
}
