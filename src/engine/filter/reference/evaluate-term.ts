/**
 * Evaluates an `expression` leaf for the reference evaluator. `term.ts` says what each term means, and
 * `core/limits/expression-limits.ts` what it costs.
 */
import { hasTypedKey } from '../../codec/map-keys.js';
import { childOf, isZero, plainOf, Typed, UNSET, unwrapped, type Value } from '../../codec/value.js';
import {
  COMPARE_CHARGE,
  HOLD_WORK,
  PLAIN_HOLD_CHARGE,
  TERM_WORK,
  WIDE_NUMBER_CHARGE,
} from '../../../core/limits/expression-limits.js';
import { KEY_MEANING, SPANS, TIME_KINDS } from '../../../core/record/meaning.js';
import { MATCH, NO_MATCH, UNKNOWN } from '../../../core/record/truth.js';
import { Fault, type Reason, TOO_LARGE } from '../../../core/record/verdict.js';
import { applyCall } from '../functions/call.js';
import { BYTES, LIST } from '../functions/parameters.js';
import type { Spend } from '../functions/surcharge.js';
import { ComputedPatterns } from '../text/computed-pattern.js';
import { WorkBudget } from '../work-budget.js';
import { subjectBytesMaxOf } from '../text/pattern-bound.js';
import type { CompiledRegex, RegexEngine } from '../text/regex.js';
import { type Arithmetic, calculate, INT_MIN, isNumber, orderAtoms, relationHolds } from '../term-values.js';
import {
  callCharge,
  callWork,
  deepWork,
  mayBeWide,
  patternWork,
  resultCharge,
  sizeWork,
  visitCharge,
} from '../term-work.js';
import { type ExpressionLeaf, forEachTerm, operandsOf, type Term, type TermOf } from '../term.js';
import {
  byName,
  calculatedAs,
  comparedAs,
  isAtom,
  isContainer,
  isNamed,
  meantOf,
  type TypedReading,
  type TermValue,
} from '../typed-values.js';
import type { Judgement } from './evaluate-leaf.js';

const ABSENT = Symbol('absent');
const MISMATCH = Symbol('mismatch');
type Failure = typeof ABSENT | typeof MISMATCH;
type Result = TermValue | Failure;

type Patterns = Map<string, { readonly regex: CompiledRegex; readonly bytesMax: number }>;

/** False for the index of an input that is an unset Protobuf field. */
type IsSet = (index: number) => boolean;

/** Takes the values of the leaf's inputs, undefined where one is missing. Returns a reason if the record is a fault. */
export type ExpressionJudge = (
  inputs: readonly (TermValue | undefined)[],
  isSet?: IsSet,
  budget?: WorkBudget,
) => Judgement | Reason;

/** Creates the judge for a leaf. Throws a `Refusal` if a pattern doesn't compile. */
export function expressionJudge(leaf: ExpressionLeaf, engine: RegexEngine): ExpressionJudge {
  const patterns = patternsOf(leaf, engine);
  return (inputs, isSet, budget = new WorkBudget()) => {
    const evaluation = new Evaluation(inputs, patterns, engine, leaf.workMax, budget, isSet);
    try {
      const result = evaluation.condition(leaf.term);
      return { truth: isFailure(result) ? UNKNOWN : result ? MATCH : NO_MATCH, mismatch: result === MISMATCH };
    } catch (thrown) {
      if (thrown instanceof Fault) return thrown.reason;
      throw thrown;
    }
  };
}

/** Evaluates any term. `variables` are the enclosing loops' elements. Returns undefined on an error; throws faults. */
export function valueOfTerm(
  leaf: ExpressionLeaf,
  engine: RegexEngine,
  inputs: readonly (TermValue | undefined)[],
  variables: readonly Value[],
  budget: WorkBudget = new WorkBudget(),
): TermValue | undefined {
  const result = new Evaluation(inputs, patternsOf(leaf, engine), engine, leaf.workMax, budget).within(
    variables,
    leaf.term,
  );
  return isFailure(result) ? undefined : result;
}

function patternsOf(leaf: ExpressionLeaf, engine: RegexEngine): Patterns {
  const patterns: Patterns = new Map();
  forEachTerm(leaf.term, (term) => {
    if (term.term !== 'matches') return;
    const bytesMax = engine.subjectBytesMax ?? subjectBytesMaxOf(term.pattern);
    patterns.set(term.pattern, { regex: engine.compile(term.pattern, false), bytesMax });
  });
  return patterns;
}

class Evaluation {
  readonly #inputs: readonly (TermValue | undefined)[];
  readonly #isSet: IsSet;
  readonly #patterns: Patterns;
  readonly #computedPatterns: ComputedPatterns;
  readonly #variables: Value[] = [];
  readonly #budget: WorkBudget;
  #workLeft: number;

  constructor(
    inputs: readonly (TermValue | undefined)[],
    patterns: Patterns,
    engine: RegexEngine,
    workMax: number,
    budget: WorkBudget,
    isSet: IsSet = () => true,
  ) {
    this.#isSet = isSet;
    this.#budget = budget;
    this.#workLeft = workMax;
    this.#inputs = inputs;
    this.#patterns = patterns;
    this.#computedPatterns = new ComputedPatterns(engine, this.#spend, budget);
  }

  condition(term: Term): boolean | Failure {
    const result = unwrapped(this.#evaluate(term));
    return typeof result === 'boolean' || isFailure(result) ? result : failureOf([result]);
  }

  within(variables: readonly Value[], term: Term): Result {
    this.#variables.push(...variables);
    return this.#evaluate(term);
  }

  /** The result may still be in a wrapper, such as a Protobuf `StringValue`; `unwrapped` removes that. */
  #evaluate(term: Term): Result {
    this.#spend(callWork(term), callCharge(term));
    const result = this.#resultOf(term);
    this.#spendOnResult(unwrapped(result));
    return result;
  }

  readonly #spend: Spend = (work, charge) => {
    this.#workLeft -= work;
    this.#budget.workLeft -= charge;
    if (this.#workLeft < 0 || this.#budget.workLeft < 0) throw new Fault(TOO_LARGE);
  };

  #spendOnResult(result: unknown): void {
    const size = sizeWork(result);
    this.#spend(TERM_WORK + size, resultCharge(size));
  }

  #spendOnText(text: unknown): void {
    const size = sizeWork(text);
    this.#spend(size, visitCharge(size, false));
  }

  #spendOnKey(key: TermValue): void {
    if (typeof plainOf(key) === 'string') this.#spend(0, sizeWork(key) >> 1);
  }

  #spendOnWalk(value: Value): void {
    this.#spend(deepWork(value), deepWork(value, visitCharge));
  }

  /** Spends for putting a value into a list or a map. `isBounded` if its size needn't be paid. */
  #spendOnHold(value: Value, isBounded: boolean = false): void {
    if (!isBounded) this.#spendOnWalk(value);
    const plain = plainOf(value);
    const isPlain = plain === null || typeof plain === 'string' || typeof plain === 'boolean';
    this.#spend(HOLD_WORK, isPlain ? PLAIN_HOLD_CHARGE : HOLD_WORK);
  }

  #resultOf(term: Term): Result {
    switch (term.term) {
      case 'constant':
        return term.value;
      case 'input':
        return orAbsent(this.#inputs[term.index]);
      case 'present':
        return this.#inputs[term.index] !== undefined && this.#inputs[term.index] !== UNSET && this.#isSet(term.index);
      case 'variable':
        return this.#variables[term.level]!;
      case 'and':
      case 'or':
        return decide(term.operands, term.term === 'or', (operand) => this.condition(operand));
      case 'choose': {
        const holds = this.condition(term.condition);
        return isFailure(holds) ? holds : this.#evaluate(holds ? term.ifTrue : term.ifFalse);
      }
      case 'quantify':
        return this.#quantify(term);
      case 'collect':
        return this.#collect(term);
      case 'list':
        return this.#list(term.items);
      case 'map':
        return this.#map(term.items);
      default: {
        const values: TermValue[] = [];
        for (const operand of operandsOf(term)) {
          const value = this.#evaluate(operand);
          if (isFailure(value)) return value;
          const needsFields = term.term === 'member' || (term.term === 'has' && term.isVersion1 === true);
          if (value === UNSET && values.length === 0 && needsFields) return ABSENT;
          values.push(value);
        }
        const result = this.#apply(term, values);
        return result === undefined ? failureOf(values.map(unwrapped)) : result;
      }
    }
  }

  /** Applies a term to the values of all its operands. Returns undefined if their types don't fit. */
  #apply(term: Term, values: readonly TermValue[]): Result | undefined {
    const [first = null, second = null] = values.map(unwrapped);
    const [a, b] = [plainOf(first), plainOf(second)];
    switch (term.term) {
      case 'member': {
        this.#spendOnKey(second);
        const holder = holderOf(values[0]!, second);
        const plain = plainOf(holder);
        const name = byName(second);
        if (plain instanceof Map) {
          const named = typeof name === 'string' ? childOf(holder as Value, name) : undefined;
          return orAbsent(named === undefined ? memberOf(plain, second) : named);
        }
        return Array.isArray(plain) && isNumber(b) ? orAbsent(plain[Number(b)]) : ABSENT;
      }
      case 'has': {
        this.#spendOnText(term.key);
        const holder = holderOf(values[0]!, term.key);
        const plain = plainOf(holder);
        const member = plain instanceof Map ? plain.get(term.key) : undefined;
        const isImplicit = holder instanceof Typed && holder.meaning.fields?.implicit.has(term.key) === true;
        if (member === undefined || !isImplicit) return member !== undefined;
        this.#spendOnResult(member);
        return !isZero(member);
      }
      case 'bytes':
        if (typeof a === 'string') return Buffer.from(a);
        return Array.isArray(a) && a.map(plainOf).every(isByte) ? Uint8Array.from(a.map(plainOf), Number) : first;
      case 'call':
        return applyCall(term, values.map(unwrapped), this.#spend);
      case 'arithmetic':
        if (mayBeWide(term.op) && areWide(term.op, a, b)) this.#spend(0, WIDE_NUMBER_CHARGE);
        return calculated(term.op, first, second);
      case 'join':
        return this.#join(first, second);
      case 'relation': {
        if (term.op === 'eq' || term.op === 'ne') return this.#equals(first, second) === (term.op === 'eq');
        const [left, right] = [comparedAs(first, second), comparedAs(second, first)];
        const order = isAtom(left) && isAtom(right) ? orderAtoms(left, right) : undefined;
        return order === undefined ? undefined : relationHolds(term.op, order);
      }
      case 'in':
        return this.#isIn(first, plainOf(holderOf(values[1]!, first)), term.isVersion1 === true);
      case 'among':
        return values.slice(1).some((value) => this.#equals(first, unwrapped(value)));
      case 'matches': {
        const text = byName(first);
        return typeof text === 'string' ? this.#matches(Buffer.from(text), term.pattern) : undefined;
      }
      case 'matches_computed': {
        const [text, pattern] = [byName(first), byName(second)];
        if (typeof text !== 'string' || typeof pattern !== 'string') return undefined;
        return this.#computedPatterns.search(pattern, Buffer.from(text));
      }
      case 'not':
        return typeof a === 'boolean' ? !a : undefined;
      default:
        throw new Error(`the term \`${term.term}\` evaluates its own operands`);
    }
  }

  /** Evaluates an entry of a list or map that the expression builds, and charges the work budget for storing it. */
  #entry(term: Term): Value | Failure {
    const value = unwrapped(this.#evaluate(term)) as Value | Failure;
    if (!isFailure(value)) this.#spendOnHold(value);
    return value;
  }

  #list(items: readonly Term[]): Result {
    const list: Value[] = [];
    for (const item of items) {
      const value = this.#entry(item);
      if (isFailure(value)) return value;
      list.push(value);
    }
    return list;
  }

  #map(items: readonly Term[]): Result {
    const map = new Map<string, Value>();
    for (let at = 0; at < items.length; at += 2) {
      const given = unwrapped(this.#evaluate(items[at]!));
      if (isFailure(given)) return given;
      const key = Array.isArray(plainOf(given)) ? byName(given) : plainOf(given);
      if (typeof key !== 'string' && typeof key !== 'bigint' && typeof key !== 'boolean') return failureOf([key]);
      const value = this.#entry(items[at + 1]!);
      if (isFailure(value)) return value;
      map.set(key as string, value);
    }
    return 2 * map.size === items.length ? map : MISMATCH;
  }

  #join(first: TermValue, second: TermValue): TermValue | undefined {
    const [leftBytes, rightBytes] = [BYTES.read(first), BYTES.read(second)];
    if (leftBytes !== undefined && rightBytes !== undefined) return Buffer.concat([leftBytes, rightBytes]);
    const [left, right] = [LIST.read(first), LIST.read(second)];
    if (left === undefined || right === undefined) return calculated('add', first, second);
    const list = [...left, ...right].map(unwrapped);
    for (const element of list) this.#spendOnHold(element);
    return list;
  }

  #collect({ collector, level, of, where }: TermOf<'collect'>): Result {
    const elements = this.#elementsOf(of);
    if (typeof elements === 'symbol') return elements;
    const list: Value[] = [];
    for (const element of elements) {
      this.#variables[level] = element;
      const result = collector === 'map' ? this.#entry(where) : this.condition(where);
      if (isFailure(result)) return result;
      if (collector === 'map') list.push(result);
      else if (result === true) {
        const kept = unwrapped(this.#evaluate({ term: 'variable', level })) as Value;
        this.#spendOnHold(kept, true);
        list.push(kept);
      }
    }
    return list;
  }

  #elementsOf(of: Term): Iterable<Value> | Failure {
    const range = plainOf(unwrapped(this.#evaluate(of)));
    if (isFailure(range)) return range;
    if (!isContainer(range)) return failureOf([range]);
    return range instanceof Map ? keysOf(range) : range;
  }

  #quantify({ quantifier, level, of, where }: TermOf<'quantify'>): boolean | Failure {
    const elements = this.#elementsOf(of);
    if (typeof elements === 'symbol') return elements;
    const test = (element: Value): boolean | Failure => {
      this.#variables[level] = element;
      return this.condition(where);
    };
    if (quantifier !== 'exists_one') return decide(elements, quantifier === 'exists', test);
    let count = 0;
    let isAbsent = false;
    for (const element of elements) {
      const holds = test(element);
      if (holds === MISMATCH) return holds;
      if (holds === ABSENT) isAbsent = true;
      else if (holds) count += 1;
    }
    return isAbsent ? ABSENT : count === 1;
  }

  #isIn(item: TermValue, container: TypedReading, needsKey: boolean): boolean | Failure {
    const key = byName(item);
    if (container instanceof Map) {
      this.#spendOnKey(item);
      if (needsKey && !isAtom(key)) return failureOf([key]);
      return memberOf(container, item) !== undefined;
    }
    if (!Array.isArray(container)) return failureOf([container]);
    return container.some((whole) => {
      const element = unwrapped(whole);
      const isRead = typeof item === 'string' || item instanceof Typed || whole instanceof Typed;
      if (isRead && typeof plainOf(element) === 'string') this.#spendOnText(element);
      if ((typeof plainOf(element) === 'string') === (typeof plainOf(item) === 'string'))
        this.#spend(0, COMPARE_CHARGE);
      return this.#equals(item, element);
    });
  }

  #equals(first: TermValue, second: TermValue): boolean {
    const [a, b] = [plainOf(first), plainOf(second)];
    if (isContainer(a) && isContainer(b) && Array.isArray(a) === Array.isArray(b))
      for (const side of [a, b]) this.#spendOnWalk(side);
    return isEqual(first, second);
  }

  #matches(text: Uint8Array, pattern: string): boolean {
    const { regex, bytesMax } = this.#patterns.get(pattern)!;
    if (text.length > bytesMax) throw new Fault(TOO_LARGE);
    this.#spend(patternWork(text.length, bytesMax), 0);
    const isFound = regex.search(text, 0, text.length, this.#budget);
    if (isFound === undefined) throw new Fault(TOO_LARGE);
    return isFound;
  }
}

/** Tests items until one gives `decisive`. Errors only count if none does. */
function decide<Item>(
  items: Iterable<Item>,
  decisive: boolean,
  test: (item: Item) => boolean | Failure,
): boolean | Failure {
  let result: boolean | Failure = !decisive;
  for (const item of items) {
    const holds = test(item);
    if (holds === decisive) return decisive;
    if (isFailure(holds) && result !== MISMATCH) result = holds;
  }
  return result;
}

/** Returns the value in which `key` is looked up: a wrapper itself if it has that field, or else the wrapped value. */
function holderOf(value: TermValue, key: TermValue): TermValue {
  return value instanceof Typed && value.meaning.names.some((name) => name === plainOf(key)) ? value : unwrapped(value);
}

/** Looks a key up. An enum is sought by its name, and then by its number. `1.0` finds the key `1`. */
function memberOf(map: Map<string, Value>, key: TermValue): Value | undefined {
  const [name, plain] = [byName(key), plainOf(key)];
  if (typeof name === 'string' && map.has(name)) return map.get(name);
  const other = Number.isInteger(plain) ? BigInt(plain as number) : plain;
  if (typeof other !== 'bigint' && typeof other !== 'boolean') return undefined;
  // SAFETY: a map literal has such keys as they are.
  return map.get(hasTypedKey(map, String(other)) ? String(other) : (other as unknown as string));
}

/** Gives a map's keys with their types. An integer key also equals its text. */
function* keysOf(map: Map<string, Value>): Iterable<Value> {
  for (const key of map.keys()) {
    if (!hasTypedKey(map, key)) yield key;
    else if (key === 'true' || key === 'false') yield key === 'true';
    else yield BigInt(key) < INT_MIN ? key : new Typed(BigInt(key), KEY_MEANING);
  }
}

/** Does arithmetic. Two schema times subtract to a duration, which stays an integer count if both have one unit. */
function calculated(op: Arithmetic, first: TermValue, second: TermValue): TermValue | undefined {
  if (op === 'subtract' && isTypedTime(first) && isTypedTime(second)) {
    const { kind, scale } = first.meaning;
    if (kind === 'timeText' || kind !== second.meaning.kind || scale !== second.meaning.scale)
      return calculate(op, meantOf(first)!, meantOf(second)!);
    const count = calculate(op, first.plain as bigint, second.plain as bigint);
    return typeof count === 'bigint' ? new Typed(count, SPANS[scale]!) : undefined;
  }
  const [a, b] = [calculatedAs(first, second), calculatedAs(second, first)];
  return isAtom(a) && isAtom(b) ? calculate(op, a, b) : undefined;
}

function areWide(op: Arithmetic, a: unknown, b: unknown): boolean {
  if (typeof a !== 'bigint' || typeof b !== 'bigint') return false;
  return [a, b, op === 'multiply' ? a * b : 0n].some((integer) => !Number.isSafeInteger(Number(integer)));
}

function isTypedTime(value: TermValue): value is Typed {
  return value instanceof Typed && TIME_KINDS.includes(value.meaning.kind) && meantOf(value) !== undefined;
}

function isEqual(left: TermValue, right: TermValue): boolean {
  const [first, second] = [unwrapped(left), unwrapped(right)];
  if (isNamed(first, second) || isNamed(second, first)) return true;
  const [a, b] = [comparedAs(first, second), comparedAs(second, first)];
  if (Array.isArray(a)) return Array.isArray(b) && a.length === b.length && a.every((item, i) => isEqual(item, b[i]!));
  if (a instanceof Map) {
    if (!(b instanceof Map) || a.size !== b.size) return false;
    const others = Array.from(keysOf(a), (key) => memberOf(b, key));
    return [...a.values()].every((value, at) => others[at] !== undefined && isEqual(value, others[at]));
  }
  return isAtom(a) && isAtom(b) ? orderAtoms(a, b) === 0 : a === b;
}

/** The error for operands of the wrong type: *absent* if one of them is null, and otherwise a *mismatch*. */
function failureOf(operands: readonly TermValue[]): Failure {
  return operands.includes(null) ? ABSENT : MISMATCH;
}

function orAbsent(value: TermValue | undefined): Result {
  return value === undefined ? ABSENT : value;
}

function isFailure(result: Result): result is Failure {
  return typeof result === 'symbol';
}

function isByte(value: Value): boolean {
  return typeof value === 'bigint' && value >= 0n && value <= 255n;
}
