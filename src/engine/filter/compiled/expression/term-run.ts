/**
 * The state of one evaluation of an expression: its temporary strings and containers, and its remaining work budget
 * (`core/limits/expression-limits.ts`). Evaluations never nest, so all programs with the same tape share one `TermRun`.
 */
import {
  COMPARE_CHARGE,
  ENTRY_WORK,
  JSON_BYTE_WORK,
  MEMBER_WORK,
  TERM_WORK,
} from '../../../../core/limits/expression-limits.js';
import { SLOT_STRING, SLOT_STRING_ESCAPED, SLOT_TYPED } from '../../../../core/record/slots.js';
import { ValueTape } from '../../../../core/record/value-tape.js';
import { Fault, TOO_LARGE } from '../../../../core/record/verdict.js';
import { EQUAL } from '../../compare.js';
import type { Call } from '../../functions/call.js';
import type { Spend } from '../../functions/surcharge.js';
import { resultCharge, visitCharge } from '../../term-work.js';
import type { WorkBudget } from '../../work-budget.js';
import type { ComputedPatterns } from '../../text/computed-pattern.js';
import { EmbeddedJson } from './embedded-json.js';
import { FieldDefaults } from './field-defaults.js';
import {
  ABSENT,
  areAlike,
  BOOLEAN,
  BYTES,
  FAULT_TOO_LARGE,
  INTEGER,
  IS_TOO_LARGE,
  isText,
  LIST,
  OBJECT,
  Operand,
  orderOf,
  TEXT,
} from './operand.js';
import type { Texts } from '../record.js';
import { TermCells } from './term-cells.js';
import { printScalar } from './term-conversions.js';
import { TextArena } from './term-texts.js';
import { byName, comparedAs, isNamed, unwrap } from './typed-operands.js';
import { NOWHERE } from '../values.js';

/** Evaluates one term. The result is valid until the term is evaluated again. */
export type CompiledTerm = () => Operand;

/** Applies a function to its arguments, which are neither errors nor wrappers. */
export type Body = (...args: Operand[]) => Operand;

/** Makes the body for one call in a filter. The body may write its result to `out`. */
export type BodyMaker = (run: TermRun, out: Operand, call: Call) => Body;

const runs = new WeakMap<ValueTape, TermRun>();

export function termRunFor(tape: ValueTape): TermRun {
  if (!runs.has(tape)) runs.set(tape, new TermRun(tape));
  return runs.get(tape)!;
}

export class TermRun {
  readonly arena = new TextArena();
  /** The parsed payload. `embedded` has the values of `json(text)`, and the containers that the expression builds. */
  readonly taped: TermCells;
  readonly embedded = new TermCells(new ValueTape(), this.arena);
  readonly defaults = new FieldDefaults(this.arena);
  /** True once an operand may refer to the tape, which must then not be cleared. */
  holdsCells = false;
  /** What is left of the condition's limit. It is negative too once the filter's budget is used up. */
  workLeft = 0;
  budget!: WorkBudget;
  /** Regexes whose pattern is computed from the record. Created on first use in an evaluation. */
  patterns: ComputedPatterns | null = null;
  readonly parser = new EmbeddedJson(this.embedded.tape, this.arena);
  /** Two operands for each level of the containers that are being compared. */
  private readonly scratchOperands: Operand[] = [];
  private readonly element = new Operand();
  private readonly printed = new Operand();

  constructor(tape: ValueTape) {
    this.taped = new TermCells(tape, this.arena);
  }

  /** Evaluates a whole leaf. Only the kind of the result, and whether it is YES, may be used. */
  evaluate(term: CompiledTerm, texts: Texts, workMax: number, budget: WorkBudget): Operand {
    const { taped, embedded } = this;
    this.budget = budget;
    this.workLeft = workMax;
    this.holdsCells = false;
    this.patterns = null;
    taped.texts = texts;
    try {
      return this.counted(term());
    } finally {
      this.arena.clear();
      taped.clear();
      embedded.clear();
      if (embedded.tape.count > 0 || embedded.tape.hasGrown) embedded.tape.shrink();
    }
  }

  /** Reads one typed value for a leaf that is no expression. The entries of a container can't be used afterwards. */
  read(term: CompiledTerm, texts: Texts): Operand {
    this.taped.texts = texts;
    const value = unwrap(term());
    this.arena.clear();
    this.taped.clear();
    return value;
  }

  /**
   * Charges the work of a term that gave this result. Returns the result, or a fault if the budget is used up. A
   * Protobuf wrapper such as `StringValue` is unwrapped.
   */
  counted(result: Operand): Operand {
    return unwrap(this.countedWrapped(result));
  }

  /** Like `counted`, for the few operations that see a wrapper's own fields. */
  countedWrapped(result: Operand): Operand {
    const size = sizeWork(unwrap(result));
    return this.spend(TERM_WORK + size, resultCharge(size)) || result.kind >= FAULT_TOO_LARGE ? result : IS_TOO_LARGE;
  }

  /**
   * Counts `work` toward the condition's limit, and takes `charge` from the filter's budget. Returns false if either is
   * used up. The caller may then return any value, because `counted` drops it.
   */
  spend(work: number, charge: number = work >> 1): boolean {
    if ((this.budget.workLeft -= charge) < 0) this.workLeft = -1;
    return (this.workLeft -= work) >= 0;
  }

  /** Charges for hashing a text that is looked up in an object. */
  spendOnKey({ start, end }: Operand): void {
    this.spend(0, (end - start) >> 1);
  }

  /** Spends the size of one value that a walk through a container visits. */
  spendOnVisit(value: Operand): boolean {
    const size = sizeWork(value);
    return this.spend(size, visitCharge(size, value.kind >= LIST));
  }

  /** Like `spend`, for code that is shared with the reference evaluator. It throws a `Fault`. */
  readonly spendOrThrow: Spend = (work, charge) => {
    if (!this.spend(work, charge)) throw new Fault(TOO_LARGE);
  };

  cellsOf(container: Operand): TermCells {
    return container.cells as TermCells;
  }

  json(text: Operand, out: Operand, isLenient: boolean): Operand {
    if (!this.spend(JSON_BYTE_WORK * (text.end - text.start))) return IS_TOO_LARGE;
    const cell = this.embedded.tape.count;
    return this.parser.writeTape(text, isLenient) ?? this.embedded.value(cell, out);
  }

  /** Converts a text, or a list of integers 0…255, to bytes. Returns any other value unchanged. */
  bytes(value: Operand, out: Operand): Operand {
    if (value.kind === TEXT) return out.setBytes(BYTES, value.bytes, value.start, value.end);
    if (value.kind !== LIST) return value;
    const cells = this.cellsOf(value);
    const start = this.arena.take(value.entries);
    for (let entryIndex = 0; entryIndex < value.entries; entryIndex++) {
      const { kind, number } = cells.value(cells.entry(value, entryIndex), this.element);
      if (kind !== INTEGER || number < 0 || number > 255) return value;
      this.arena.bytes[start + entryIndex] = number;
    }
    return out.setBytes(BYTES, this.arena.bytes, start, start + value.entries);
  }

  equals(left: Operand, right: Operand): boolean {
    const isDeep = left.kind >= LIST && left.kind === right.kind;
    return (!isDeep || (this.spendDeepSize(left, 0) && this.spendDeepSize(right, 0))) && this.isEqual(left, right, 0);
  }

  /** Returns the cell of an object's member, or NOWHERE. An enum is sought by its name, and then by its number. */
  memberCell(object: Operand, key: Operand): number {
    const cells = this.cellsOf(object);
    const name = byName(key);
    const cell = name.kind === TEXT ? cells.member(object.cell, name) : NOWHERE;
    if (cell !== NOWHERE || (key.kind !== BOOLEAN && !(key.isNumber && key.number % 1 === 0))) return cell;
    const held = cells === this.embedded ? cells.member(object.cell, key) : NOWHERE;
    if (held !== NOWHERE) return held;
    const { arena, printed } = this;
    const { used } = arena;
    printed.number = key.number;
    printed.rest = key.kind === INTEGER ? key.rest : 0;
    const text = printScalar(key.kind === BOOLEAN ? key : printed.normalizeInteger(), printed, arena);
    const member = cells.member(object.cell, text);
    arena.used = used;
    return member !== NOWHERE && cells.tape.keyKinds[member]! >= SLOT_TYPED ? member : NOWHERE;
  }

  /** True if the item is an element of the list or a key of the object. */
  contains(container: Operand, item: Operand): boolean {
    if (container.kind === OBJECT) return this.memberCell(container, item) !== NOWHERE;
    const cells = this.cellsOf(container);
    const { used } = this.arena;
    for (let entryIndex = 0; entryIndex < container.entries && this.workLeft >= 0; entryIndex++) {
      const cell = cells.entry(container, entryIndex);
      const kind = cells.tape.slots.kinds[cell]!;
      // Skip without decoding or charging if exactly one of the two is a text, and neither has a logical type.
      const areUntyped = kind < SLOT_TYPED && item.typing === null;
      if (areUntyped && (kind === SLOT_STRING || kind === SLOT_STRING_ESCAPED) !== (item.kind === TEXT)) continue;
      const element = unwrap(cells.value(cell, this.element));
      if (element.kind === TEXT) this.spendOnVisit(element);
      if ((element.kind === TEXT) === (item.kind === TEXT)) this.spend(0, COMPARE_CHARGE);
      if (this.equals(item, element)) return true;
      this.arena.used = used;
    }
    return false;
  }

  /** Spends the size of a value and of all keys and values in it. */
  spendDeepSize(value: Operand, depth: number): boolean {
    if (!this.spendOnVisit(value)) return false;
    if (value.kind < LIST) return true;
    const cells = this.cellsOf(value);
    const { used } = this.arena;
    for (let entryIndex = 0; entryIndex < value.entries; entryIndex++) {
      const cell = cells.entry(value, entryIndex);
      if (value.kind === OBJECT) this.spendOnVisit(cells.keyOf(cell, this.scratchOperand(depth)));
      if (!this.spendDeepSize(cells.value(cell, this.scratchOperand(depth)), depth + 1)) return false;
      this.arena.used = used;
    }
    return true;
  }

  private isEqual(left: Operand, right: Operand, depth: number): boolean {
    if (left.typing === null && right.typing === null) return this.isSame(left, right, depth);
    const first = unwrap(left);
    const second = unwrap(right);
    if (isNamed(first, second) || isNamed(second, first)) return true;
    return this.isSame(comparedAs(first, second), comparedAs(second, first), depth);
  }

  private isSame(left: Operand, right: Operand, depth: number): boolean {
    if (!areAlike(left, right)) return false;
    if (left.kind < TEXT) return orderOf(left, right) === EQUAL;
    if (left.kind < LIST) return isText(left, right.bytes, right.start, right.end);
    return left.entries === right.entries && this.areEntriesEqual(left, right, depth);
  }

  private areEntriesEqual(left: Operand, right: Operand, depth: number): boolean {
    const lefts = this.cellsOf(left);
    const rights = this.cellsOf(right);
    const first = this.scratchOperand(2 * depth);
    const second = this.scratchOperand(2 * depth + 1);
    const { used } = this.arena;
    let isEqual = true;
    for (let entryIndex = 0; entryIndex < left.entries && isEqual; entryIndex++) {
      const cell = lefts.entry(left, entryIndex);
      const other =
        left.kind === LIST ? rights.entry(right, entryIndex) : this.memberCell(right, lefts.typedKeyOf(cell, first));
      isEqual = this.isEqual(lefts.value(cell, first), rights.value(other, second), depth + 1);
      this.arena.used = used;
    }
    return isEqual;
  }

  /** An operand for one level of a walk through containers. */
  scratchOperand(index: number): Operand {
    return (this.scratchOperands[index] ??= new Operand());
  }
}

export function sizeWork(value: Operand): number {
  if (value.kind < TEXT || value.kind >= ABSENT) return 0;
  if (value.kind < LIST) return value.end - value.start;
  return (value.kind === LIST ? ENTRY_WORK : MEMBER_WORK) * value.entries;
}
