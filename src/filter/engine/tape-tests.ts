/**
 * Compiles the leaves that need more than a slot: conditions on array elements, equality with whole arrays and objects,
 * path segments that may be a key or an index, and the headers as one object (docs/contract/net-filter.md §3;
 * docs/contract/iii-filter.md §1 and the sections after it).
 *
 * The first leaf that needs a slot's value lays it on the worker's tape, where all filters of the program can then use
 * it. An array is therefore parsed once per record. Each condition on it only pays for its own tests, up to the first
 * element that matches.
 *
 * All but `contains` are two-valued. A leaf below a `some` never lays anything, so cells don't move during a loop over
 * elements. Nothing is allocated per record unless the tape has to grow.
 */
import { pathKey } from '../../core/path.js';
import { SLOT_ARRAY, SLOT_MISSING, SLOT_OBJECT, type Slots } from '../../core/slots.js';
import { MATCH, NO_MATCH } from '../../core/truth.js';
import type { ValueTape } from '../../core/value-tape.js';
import type { Leaf, Predicate, Step } from '../ir.js';
import type { Texts } from './cell.js';
import { comparisonOf, containsTest } from './compare-tests.js';
import type { Test } from './leaf-tests.js';
import type { LayHeaders, ProgramDeps } from './deps.js';
import { elementAt, lastUnder, memberKey, type MemberKey, NOWHERE } from './values.js';
import type { Payload } from './payloads.js';
import type { ProgramRecord } from './record.js';
import type { SlotSource } from './source.js';

/** Equals no epoch of a tape, so it marks a cached cell as not yet set. */
const NO_EPOCH = -1;

/** Evaluates a leaf on the value at a cell. The cell is NOWHERE if the value is missing. */
type CellTest = (cell: number) => boolean;

/** Values that are laid on the tape on first use. */
interface LaidValues {
  /** Returns the cell of the value in `slot`, laying it first if necessary. Returns NOWHERE if it is missing. */
  cellOf(slot: number): number;
}

/** Lays the values in a payload's slots. The payload must have been read successfully. */
class LaidSlots implements LaidValues {
  private readonly source: SlotSource;
  private readonly tape: ValueTape;
  /** For each slot: its cell, and the tape epoch in which that cell is valid. */
  private readonly cells: Int32Array;
  private readonly epochs: Float64Array;

  constructor(source: SlotSource, tape: ValueTape) {
    this.source = source;
    this.tape = tape;
    this.cells = new Int32Array(source.slots.count);
    this.epochs = new Float64Array(source.slots.count).fill(NO_EPOCH);
  }

  cellOf(slot: number): number {
    const { source, tape, cells, epochs } = this;
    const { record, slots, walker } = source;
    const index = slots.base + slot;
    const kind = slots.kinds[index]!;
    if (kind === SLOT_MISSING) return NOWHERE;
    tape.beginFor(record, record.serial);
    if (epochs[slot] === tape.epoch) return cells[slot]!;
    tape.makeRoom();
    const cell = tape.count;
    if (kind === SLOT_ARRAY || kind === SLOT_OBJECT) walker!.lay(tape, record.bytes, slot);
    else tape.addScalar(slots, index);
    cells[slot] = cell;
    epochs[slot] = tape.epoch;
    return cell;
  }
}

/** The record's headers as the object `{"headers": {…}}`. */
class LaidHeaders implements LaidValues {
  private readonly record: ProgramRecord;
  private readonly tape: ValueTape;
  private readonly lay: LayHeaders;
  private cell = NOWHERE;
  private epoch = NO_EPOCH;

  constructor(record: ProgramRecord, tape: ValueTape, lay: LayHeaders) {
    this.record = record;
    this.tape = tape;
    this.lay = lay;
  }

  cellOf(): number {
    const { record, tape } = this;
    tape.beginFor(record, record.serial);
    if (this.epoch === tape.epoch) return this.cell;
    tape.makeRoom();
    this.cell = tape.count;
    this.lay(tape, record.bytes, record.headersStart, record.headersEnd);
    this.epoch = tape.epoch;
    return this.cell;
  }
}

/** Compiles the leaves of one program that look at the tape; each payload's values, and the headers, are laid once. */
export class TapeTests {
  private readonly tape: ValueTape;
  /** Keyed by slots rather than by source, because several sources can share the same slots. */
  private readonly laidSlots = new Map<Slots, LaidSlots>();
  private readonly layHeaders: LayHeaders;
  private headers: LaidHeaders | null = null;

  constructor({ tape, layHeaders }: Pick<ProgramDeps, 'tape' | 'layHeaders'>) {
    this.tape = tape;
    this.layHeaders = layHeaders;
  }

  /** Compiles a leaf that tests a value in `payload`, or the record's headers as an object. */
  test(payload: Payload, leaf: Leaf): Test {
    const { source } = payload;
    const { from } = leaf.source;
    if (from === 'element' || from === 'header')
      throw new Error(`a leaf with the source ${from} cannot be tested on a payload`);
    const isOfHeaders = from === 'metadata';
    const [path, written] = isOfHeaders ? [[], leaf.source.steps] : payload.laid.placeOf(leaf.source);
    const steps = stepsOf(written);
    const slot = isOfHeaders ? 0 : payload.slots.get(pathKey(path))!;
    const values = isOfHeaders ? this.headersOf(source.record) : this.slotsOf(source);
    const texts: Texts = isOfHeaders ? source.record.headerTexts : source;
    const { tape } = this;
    const cellOf = (): number => stepInto(tape, texts, values.cellOf(slot), steps);
    if (from === 'payload' && leaf.node === 'compare' && leaf.op === 'contains') {
      return containsTest(source, payload.slots.get(pathKey(leaf.source.path))!, leaf, tape, cellOf);
    }
    const test = this.cellTest(leaf, texts);
    return () => {
      if (!source.isReady && !source.load()) return source.whyNotLoaded();
      return test(cellOf()) ? MATCH : NO_MATCH;
    };
  }

  private slotsOf(source: SlotSource): LaidSlots {
    let values = this.laidSlots.get(source.slots);
    if (values === undefined) this.laidSlots.set(source.slots, (values = new LaidSlots(source, this.tape)));
    return values;
  }

  private headersOf(record: ProgramRecord): LaidHeaders {
    return (this.headers ??= new LaidHeaders(record, this.tape, this.layHeaders));
  }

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
        if (node.source.from !== 'element') throw new Error('a condition inside `some` must read from the element');
        const steps = stepsOf(node.source.steps);
        const test = this.cellTest(node, texts);
        const { tape } = this;
        return steps.length === 0 ? test : (element) => test(stepInto(tape, texts, element, steps));
      }
    }
  }
}

/** A path step, with a cache of its last search among the members that objects share. */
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
    const kind = tape.slots.kinds[cell];
    if (kind === SLOT_OBJECT) cell = memberOf(tape, texts, cell, steps[at]!);
    else cell = kind === SLOT_ARRAY ? elementAt(tape, cell, steps[at]!.index) : NOWHERE;
  }
  return cell;
}

/**
 * Returns the last member with the step's key. A million elements may share hundreds of members, so the search of the
 * shared members is cached.
 */
function memberOf(tape: ValueTape, texts: Texts, object: number, step: PreparedStep): number {
  const found = lastUnder(tape, texts, tape.firstMember(object), tape.past[object]!, step.key);
  const shared = tape.sharedOf(object);
  if (found !== NOWHERE || shared < 0) return found;
  if (step.sharedObject !== shared || step.sharedEpoch !== tape.epoch) {
    step.sharedObject = shared;
    step.sharedEpoch = tape.epoch;
    step.sharedMember = lastUnder(tape, texts, shared + 1, tape.past[shared]!, step.key);
  }
  return step.sharedMember;
}
