/**
 * Compiles the terms (nodes) of an expression into closures that return operands. `term.ts` says what each term means.
 *
 * Invariant: whoever calls a term passes the result through `run.counted` or its like, so work is counted as in the
 * reference evaluator.
 *
 * Rejecting a record allocates only for the rare values in `term-operations.ts` and `term-conversions.ts`, and for:
 * - `string()` of an integer beyond 2^53 or of a Protobuf message
 * - `search` on a key that names a schema, or for a number in a binary payload
 * - a number or duration in a string with very many digits
 * - `contains` with a computed part, or a copy of a text, of 4 KiB or more
 */
import { WIDE_NUMBER_CHARGE } from '../../../../core/limits/expression-limits.js';
import { MATCH } from '../../../../core/record/truth.js';
import { Fault } from '../../../../core/record/verdict.js';
import { opCode, truthOfOrder } from '../../compare.js';
import { ComputedPatterns } from '../../text/computed-pattern.js';
import type { WorkBudget } from '../../work-budget.js';
import { subjectBytesMaxOf } from '../../text/pattern-bound.js';
import type { RegexEngine } from '../../text/regex.js';
import type { Arithmetic, Relation } from '../../term-values.js';
import { callCharge, callWork, mayBeWide, patternWork } from '../../term-work.js';
import type { Term, TermOf } from '../../term.js';
import { FAST_BODIES } from './fast-bodies.js';
import { declaredOrder } from './json-text.js';
import { finish, joined, putBounded, nextCell, put, putKey } from './made-containers.js';
import { referenceBody } from './obvious-body.js';
import {
  ABSENT,
  areAlike,
  BOOLEAN,
  booleanOf,
  FAULT_TOO_LARGE,
  INTEGER,
  IS_ABSENT,
  IS_MISMATCH,
  IS_TOO_LARGE,
  IS_UNSET,
  LIST,
  MISMATCH,
  NO,
  NULL,
  OBJECT,
  Operand,
  orderOf,
  operandError,
  TEXT,
  YES,
} from './operand.js';
import { arithmetic, isSafe } from './term-operations.js';
import type { CompiledTerm, TermRun } from './term-run.js';
import { byName, comparedAs, hasName, holderOf } from './typed-operands.js';
import { NOWHERE } from '../values.js';

export interface CompiledInput {
  readonly value: CompiledTerm;
  readonly isPresent: () => boolean;
}

/** Turns a value into a condition or an error. The value is valid only during the call. */
export type ValueTest = (value: Operand) => Operand;

/** `apply` gets each result of `term`, still in its wrapper if it has one, and gives the result that counts instead. */
export interface TermHook {
  readonly term: Term;
  readonly apply: ValueTest;
}

type Binary = (left: Operand, right: Operand) => Operand;

interface Loop {
  range: Operand;
  /** The cells of the entries in schema order, if that differs from their stored order. */
  order: readonly number[] | undefined;
  entryIndex: number;
}

export class TermCompiler {
  private readonly run: TermRun;
  private readonly inputs: readonly CompiledInput[];
  private readonly regex: RegexEngine;
  private readonly budget: WorkBudget;
  private readonly hook: TermHook | undefined;
  /** For each loop around the term that is being compiled: a function that returns the loop's current element. */
  private readonly variables: CompiledTerm[] = [];

  constructor(run: TermRun, inputs: readonly CompiledInput[], regex: RegexEngine, budget: WorkBudget, hook?: TermHook) {
    this.hook = hook;
    this.budget = budget;
    this.run = run;
    this.inputs = inputs;
    this.regex = regex;
  }

  compile(term: Term): CompiledTerm {
    const { run, hook } = this;
    const [work, charge] = [callWork(term), callCharge(term)];
    const operation = this.operation(term);
    const charged = work + charge === 0 ? operation : () => (run.spend(work, charge) ? operation() : IS_TOO_LARGE);
    return term === hook?.term ? () => hook.apply(run.countedWrapped(charged())) : charged;
  }

  private operation(term: Term): CompiledTerm {
    const { run } = this;
    const out = new Operand();
    switch (term.term) {
      case 'constant': {
        const value = typeof term.value === 'boolean' ? booleanOf(term.value) : out.setConstant(term.value);
        return () => value;
      }
      case 'input':
        return this.inputs[term.index]!.value;
      case 'present': {
        const { isPresent } = this.inputs[term.index]!;
        return () => booleanOf(isPresent());
      }
      case 'variable':
        return this.variables[term.level]!;
      case 'member':
        return this.member(term, out);
      case 'has':
        return this.has(term, out);
      case 'bytes':
        return this.unary(term.of, (of) => run.bytes(of, out));
      case 'list':
        return this.list(term.items, out);
      case 'map':
        return this.map(term.items, out);
      case 'join':
        return this.binary(term.left, term.right, (left, right) => joined(run, left, right, out));
      case 'call':
        return this.call(term, out);
      case 'arithmetic':
        return this.binary(term.left, term.right, arithmeticOf(run, term.op, out));
      case 'relation':
        return this.binary(term.left, term.right, relationOf(run, term.op));
      case 'in':
        return this.membership(term);
      case 'among':
        return this.among(term);
      case 'matches':
        return this.matches(term);
      case 'matches_computed':
        return this.binary(term.of, term.pattern, (text, pattern) =>
          matchesComputed(run, this.regex, this.budget, text, pattern),
        );
      case 'not':
        return this.unary(term.of, (of) => (of.kind === BOOLEAN ? booleanOf(of === NO) : operandError(of)));
      case 'and':
      case 'or':
        return this.junction(term.operands, booleanOf(term.term === 'or'));
      case 'choose':
        return this.choose(term);
      case 'quantify':
        return this.quantify(term);
      case 'collect':
        return this.collect(term, out);
    }
  }

  private unary(of: Term, apply: (value: Operand) => Operand): CompiledTerm {
    const { run } = this;
    const term = this.compile(of);
    return () => {
      const value = run.counted(term());
      return value.kind >= ABSENT ? value : apply(value);
    };
  }

  private binary(first: Term, second: Term, apply: Binary): CompiledTerm {
    const { run } = this;
    const leftTerm = this.compile(first);
    const rightTerm = this.compile(second);
    return () => {
      const left = run.counted(leftTerm());
      if (left.kind >= ABSENT) return left;
      const right = run.counted(rightTerm());
      return right.kind >= ABSENT ? right : apply(left, right);
    };
  }

  private call(term: TermOf<'call'>, out: Operand): CompiledTerm {
    const { run } = this;
    const { args } = term;
    const body = (FAST_BODIES.get(term.callee.name) ?? referenceBody)(run, out, term);
    if (args.length === 1) return this.unary(args[0]!, body);
    if (args.length === 2) return this.binary(args[0]!, args[1]!, body);
    const terms = args.map((arg) => this.compile(arg));
    const values = terms.map(() => IS_ABSENT);
    return () => {
      for (let at = 0; at < terms.length; at++) {
        const value = run.counted(terms[at]!());
        if (value.kind >= ABSENT) return value;
        values[at] = value;
      }
      return body(...values);
    };
  }

  private list(items: readonly Term[], out: Operand): CompiledTerm {
    const { run } = this;
    const terms = items.map((item) => this.compile(item));
    return () => {
      const list = nextCell(run);
      for (let at = 0; at < terms.length; at++) {
        const cell = nextCell(run);
        const value = run.counted(terms[at]!());
        if (value.kind >= ABSENT) return value;
        if (!put(run, cell, value)) return IS_TOO_LARGE;
      }
      return finish(run, list, LIST, out);
    };
  }

  private map(items: readonly Term[], out: Operand): CompiledTerm {
    const { run } = this;
    const terms = items.map((item) => this.compile(item));
    return () => {
      const map = nextCell(run);
      for (let at = 0; at < terms.length; at += 2) {
        const cell = nextCell(run);
        const given = run.counted(terms[at]!());
        const key = given.kind === LIST ? byName(given) : (given.typing?.plain ?? given);
        if (key.kind !== TEXT && key.kind !== INTEGER && key.kind !== BOOLEAN) return operandError(key);
        putKey(run, cell, key);
        const value = run.counted(terms[at + 1]!());
        if (value.kind >= ABSENT) return value;
        if (!put(run, cell, value)) return IS_TOO_LARGE;
      }
      return 2 * finish(run, map, OBJECT, out).entries === terms.length ? out : IS_MISMATCH;
    };
  }

  private member({ of, key }: TermOf<'member'>, out: Operand): CompiledTerm {
    const { run } = this;
    const ofTerm = this.compile(of);
    const keyTerm = this.compile(key);
    const name = key.term === 'constant' && typeof key.value === 'string' ? key.value : undefined;
    return () => {
      const whole = run.countedWrapped(ofTerm());
      if (whole.kind >= ABSENT) return whole === IS_UNSET ? IS_ABSENT : whole;
      const step = run.counted(keyTerm());
      if (step.kind === TEXT) run.spendOnKey(step);
      return step.kind >= ABSENT ? step : memberOf(run, holderOf(whole, step), step, name, out);
    };
  }

  private has({ of, key: name, isVersion1 }: TermOf<'has'>, out: Operand): CompiledTerm {
    const { run } = this;
    const key = new Operand().setConstant(name);
    const term = this.compile(of);
    return () => {
      const whole = run.countedWrapped(term());
      if (whole === IS_UNSET ? isVersion1 : whole.kind >= ABSENT) return whole === IS_UNSET ? IS_ABSENT : whole;
      const holder = holderOf(whole, key);
      const cell = run.spendOnVisit(key) && holder.kind === OBJECT ? run.memberCell(holder, key) : NOWHERE;
      if (cell === NOWHERE || holder.typing?.meaning.fields?.implicit.has(name) !== true)
        return booleanOf(cell !== NOWHERE);
      return booleanOf(!isZero(run.counted(run.cellsOf(holder).value(cell, out))));
    };
  }

  private membership({ item, of, isVersion1 }: TermOf<'in'>): CompiledTerm {
    const { run } = this;
    const term = this.compile(of);
    return this.unary(item, (value) => {
      const holder = holderOf(run.countedWrapped(term()), value);
      if (holder.kind < LIST || holder.kind >= ABSENT) return operandError(holder);
      if (holder.kind === LIST) return booleanOf(run.contains(holder, value));
      if (value.kind === TEXT) run.spendOnKey(value);
      const key = byName(value);
      return isVersion1 && (key.kind === NULL || key.kind >= LIST)
        ? operandError(key)
        : booleanOf(run.contains(holder, value));
    });
  }

  private among({ item, among }: TermOf<'among'>): CompiledTerm {
    const { run } = this;
    const terms = among.map((one) => this.compile(one));
    const values = terms.map(() => IS_ABSENT);
    return this.unary(item, (value) => {
      for (let at = 0; at < terms.length; at++) {
        const other = run.counted(terms[at]!());
        if (other.kind >= ABSENT) return other;
        values[at] = other;
      }
      for (let at = 0; at < values.length; at++) if (run.equals(value, values[at]!)) return YES;
      return NO;
    });
  }

  private matches({ of, pattern }: TermOf<'matches'>): CompiledTerm {
    const { run, budget } = this;
    const regex = this.regex.compile(pattern, false, true);
    const bytesMax = this.regex.subjectBytesMax ?? subjectBytesMaxOf(pattern);
    return this.unary(of, (text) => {
      const { kind, bytes, start, end } = byName(text);
      if (kind !== TEXT) return operandError(text);
      if (end - start > bytesMax || !run.spend(patternWork(end - start, bytesMax) | 0, 0)) return IS_TOO_LARGE;
      const isFound = regex.search(bytes, start, end, budget);
      return isFound === undefined ? IS_TOO_LARGE : booleanOf(isFound);
    });
  }

  private junction(operands: readonly Term[], decisive: Operand): CompiledTerm {
    const { run } = this;
    const terms = operands.map((one) => this.compile(one));
    return () => {
      let result = booleanOf(decisive === NO);
      for (let at = 0; at < terms.length; at++) {
        const holds = conditionOf(run, terms[at]!);
        if (holds === decisive || holds.kind >= FAULT_TOO_LARGE) return holds;
        if (holds.kind > result.kind) result = holds;
      }
      return result;
    };
  }

  private choose({ condition, ifTrue, ifFalse }: TermOf<'choose'>): CompiledTerm {
    const { run } = this;
    const yes = this.compile(ifTrue);
    const no = this.compile(ifFalse);
    return this.unary(condition, (holds) =>
      holds.kind === BOOLEAN ? run.countedWrapped(holds === YES ? yes() : no()) : operandError(holds),
    );
  }

  private quantify({ quantifier, level, of, where }: TermOf<'quantify'>): CompiledTerm {
    const { run } = this;
    const loop = this.loopAt(level);
    const test = this.compile(where);
    const isCounting = quantifier === 'exists_one';
    const decisive = isCounting ? null : booleanOf(quantifier === 'exists');
    const stopsAt = isCounting ? MISMATCH : FAULT_TOO_LARGE;
    return this.unary(of, (container) => {
      if (container.kind < LIST) return operandError(container);
      loop.range = container;
      let result = booleanOf(decisive === NO);
      let count = 0;
      for (loop.entryIndex = 0; loop.entryIndex < container.entries; loop.entryIndex++) {
        const holds = conditionOf(run, test);
        if (holds === decisive || holds.kind >= stopsAt) return holds;
        if (holds.kind > result.kind) result = holds;
        if (holds === YES) count += 1;
      }
      return isCounting && result.kind === BOOLEAN ? booleanOf(count === 1) : result;
    });
  }

  private collect({ collector, level, of, where }: TermOf<'collect'>, out: Operand): CompiledTerm {
    const { run } = this;
    const loop = this.loopAt(level);
    const element = this.variables[level]!;
    const body = this.compile(where);
    return this.unary(of, (container) => {
      if (container.kind < LIST) return operandError(container);
      const order = declaredOrder(run.cellsOf(container), container);
      // The decoder didn't keep the order of the members. Fault, so that the caller evaluates the original record.
      if (order === 'lost') return IS_TOO_LARGE;
      loop.range = container;
      loop.order = order;
      const list = nextCell(run);
      for (loop.entryIndex = 0; loop.entryIndex < container.entries; loop.entryIndex++) {
        const holds = collector === 'filter' ? conditionOf(run, body) : YES;
        if (holds === NO) continue;
        if (holds !== YES) return holds;
        const cell = nextCell(run);
        const value = run.counted(collector === 'filter' ? element() : body());
        if (value.kind >= ABSENT) return value;
        if (!(collector === 'filter' ? putBounded : put)(run, cell, value)) return IS_TOO_LARGE;
      }
      return finish(run, list, LIST, out);
    });
  }

  /** Makes the variable of a loop. Its element is read on use, because only a use counts as work. */
  private loopAt(level: number): Loop {
    const { run } = this;
    const out = new Operand();
    const loop: Loop = { range: out, order: undefined, entryIndex: 0 };
    this.variables[level] = () => {
      const { range, order, entryIndex } = loop;
      const cells = run.cellsOf(range);
      const cell = order === undefined ? cells.entry(range, entryIndex) : order[entryIndex]!;
      return range.kind === LIST ? cells.value(cell, out) : cells.typedKeyOf(cell, out);
    };
    return loop;
  }
}

/** Returns YES, NO or an error. The JSON that the term has read is dropped, because a boolean can't refer to it. */
function conditionOf(run: TermRun, term: CompiledTerm): Operand {
  const { count } = run.embedded.tape;
  const result = run.counted(term());
  run.embedded.truncate(count);
  return result.kind === BOOLEAN ? result : operandError(result);
}

/** Allocates. */
function matchesComputed(
  run: TermRun,
  regex: RegexEngine,
  budget: WorkBudget,
  subject: Operand,
  written: Operand,
): Operand {
  const [text, pattern] = [byName(subject), byName(written)];
  if (text.kind !== TEXT || pattern.kind !== TEXT) return operandError(text, pattern);
  try {
    run.patterns ??= new ComputedPatterns(regex, run.spendOrThrow, budget);
    const isFound = run.patterns.search(pattern.toConstant() as string, text.bytes.subarray(text.start, text.end));
    return isFound === undefined ? IS_MISMATCH : booleanOf(isFound);
  } catch (thrown) {
    if (thrown instanceof Fault) return IS_TOO_LARGE;
    throw thrown;
  }
}

function relationOf(run: TermRun, relation: Relation): Binary {
  if (relation === 'eq') return (left, right) => booleanOf(run.equals(left, right));
  if (relation === 'ne') return (left, right) => booleanOf(!run.equals(left, right));
  const op = opCode(relation);
  return (first, second) => {
    const left = comparedAs(first, second);
    const right = comparedAs(second, first);
    if (!areAlike(left, right) || left.kind === NULL || left.kind >= LIST) return operandError(left, right);
    return booleanOf(truthOfOrder(op, orderOf(left, right)) === MATCH);
  };
}

function arithmeticOf(run: TermRun, op: Arithmetic, out: Operand): Binary {
  const isCharged = mayBeWide(op);
  return (left, right) => {
    if (isCharged && areWide(op, left, right)) run.spend(0, WIDE_NUMBER_CHARGE);
    return arithmetic(op, left, right, out, run.arena);
  };
}

function areWide(op: Arithmetic, left: Operand, right: Operand): boolean {
  if (left.kind !== INTEGER || right.kind !== INTEGER) return false;
  const isLargeProduct = op === 'multiply' && Math.abs(left.number * right.number) > Number.MAX_SAFE_INTEGER;
  return isLargeProduct || !isSafe(left) || !isSafe(right);
}

/** As in Protobuf, −0.0 isn't zero. */
function isZero({ kind, number, start, end, entries }: Operand): boolean {
  return kind >= LIST ? entries === 0 : kind === TEXT ? start === end : Object.is(number, 0);
}

/** `written` is the key if that is a string literal. */
function memberOf(run: TermRun, of: Operand, key: Operand, written: string | undefined, out: Operand): Operand {
  const cells = run.cellsOf(of);
  if (of.kind === OBJECT) {
    const cell = run.memberCell(of, key);
    const name = byName(key);
    const meaning = cell === NOWHERE && name.kind === TEXT ? of.typing?.meaning : undefined;
    if (meaning?.kind !== 'message') return cells.value(cell, out);
    if (hasName(meaning, name.bytes, name.start, name.end)) return IS_UNSET;
    return meaning.fields
      ? run.defaults.valueOf(meaning.fields, written ?? (name.toConstant() as string), out)
      : IS_ABSENT;
  }
  const entryIndex = key.number | 0;
  const isElement =
    of.kind === LIST && key.isNumber && entryIndex === key.number && entryIndex >= 0 && entryIndex < of.entries;
  return isElement ? cells.value(cells.entry(of, entryIndex), out) : IS_ABSENT;
}
