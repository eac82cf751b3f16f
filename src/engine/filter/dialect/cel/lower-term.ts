/** Lowers any checked condition to one `expression` leaf of the IR. Constant parts are folded here, once. */
import { CEL_LIMITS, EXPRESSION_WORK_MAX } from '../../../../core/limits/expression-limits.js';
import { PATH_BYTES_MAX, PATH_INDEX_MAX, PATH_SEGMENTS_MAX } from '../../../../core/limits/limits.js';
import { AS_UNSIGNED } from '../../functions/bits.js';
import { createCall, countBeforeWords, parametersAt, applyCall } from '../../functions/call.js';
import { NEGATE, STRING_OF_ATOM } from '../../functions/conversions.js';
import type { Callee } from '../../functions/declaration.js';
import { BYTE_AT } from '../../functions/encodings.js';
import { calleeNamed } from '../../functions/table.js';
import { knownType } from '../../functions/type-names.js';
import { pathText } from '../../paths.js';
import { isScaled } from '../../term-decimals.js';
import { calculate, INT_MAX } from '../../term-values.js';
import { type ExpressionLeaf, operandsOf, type RecordField, type Term, type TermInput } from '../../term.js';
import { isContainer } from '../../typed-values.js';
import { storedKeysIn } from './bytes-reads.js';
import { canonicalText } from './canonical.js';
import { isByteIndex, isBytes, shapeOf } from './made-values.js';
import type { Patterns } from './patterns.js';
import {
  ARITHMETIC,
  type CelNode,
  childrenOf,
  isPayload,
  isRecordKey,
  isRoot,
  isTypeCall,
  type NodeOf,
  pathOf,
  RELATIONS,
  textOf,
} from './tree.js';

/** The nesting level of a loop that the lowering itself adds. No loop that a user writes is this deep. */
const OWN_LEVEL = CEL_LIMITS.depth_max;

const STORED_KEY: TermInput = { from: 'record', field: 'stored_key' };
const PAYLOAD_BYTES: TermInput = { from: 'payload', path: [], written: 'payload', isBytes: true };

export function expressionLeaf(node: CelNode, patterns: Patterns): ExpressionLeaf {
  const lowering = new TermLowering(patterns);
  const term = lowering.term(node);
  return { node: 'expression', inputs: lowering.inputs, term, workMax: EXPRESSION_WORK_MAX, text: canonicalText(node) };
}

/** Returns what a node reads, if a parser can extract it directly. `member` terms follow the rest of a longer path. */
export function inputOf(node: CelNode): TermInput | undefined {
  if (isRoot(node, 'headers')) return { from: 'headers' };
  if (node.kind === 'member' && isRoot(node.of, 'headers')) return headerNamed(node.key);
  if (node.kind === 'member' && isRoot(node.of, 'record'))
    return { from: 'record', field: textOf(node.key) as RecordField };
  const keyPath = pathOf(node, isRecordKey);
  const path = keyPath ?? pathOf(node);
  if (path === undefined || path.length > PATH_SEGMENTS_MAX || Buffer.byteLength(pathText(path)) > PATH_BYTES_MAX)
    return undefined;
  if (path.some((step) => typeof step === 'number' && step > PATH_INDEX_MAX)) return undefined;
  return keyPath === undefined ? { from: 'payload', path, written: canonicalText(node) } : { from: 'key', keyPath };
}

function headerNamed(name: CelNode): TermInput | undefined {
  const key = textOf(name);
  return key === undefined ? undefined : { from: 'header', key };
}

/** The input that `has(name)`, `has(headers.name)` or `"name" in headers` asks for. These are never errors. */
export function soughtInput({ name, args: [first, second] }: NodeOf<'call'>): TermInput | undefined {
  if (name === 'in' && isRoot(second!, 'headers')) return headerNamed(first!);
  if (name !== 'has' || first!.kind !== 'member') return undefined;
  return first!.of.kind === 'root' || isRecordKey(first!.of) ? inputOf(first!) : undefined;
}

/** True for `payload`, also as `dyn(payload)` or as a branch of `? :`. */
function mayBePayload(node: CelNode): boolean {
  if (node.kind !== 'call') return isPayload(node);
  return (node.name === 'dyn' || node.name === '?:') && node.args.slice(-2).some(mayBePayload);
}

class TermLowering {
  readonly inputs: TermInput[] = [];
  private readonly indexes = new Map<string, number>();
  private readonly storedKeys = new Set<CelNode>();
  private readonly patterns: Patterns;

  constructor(patterns: Patterns) {
    this.patterns = patterns;
  }

  term(node: CelNode): Term {
    const input = this.storedKeys.has(node) ? STORED_KEY : inputOf(node);
    if (input !== undefined) return { term: 'input', index: this.indexOf(input) };
    for (const key of storedKeysIn(node)) this.storedKeys.add(key);
    switch (node.kind) {
      case 'literal':
        return { term: 'constant', value: node.value };
      case 'variable':
        return { term: 'variable', level: node.level };
      case 'member':
        if (isByteIndex(node)) return callTerm(BYTE_AT, [this.term(node.of), this.term(node.key)]);
        return { term: 'member', of: this.container(node.of), key: this.term(node.key) };
      case 'list':
      case 'map':
        return { term: node.kind, items: childrenOf(node).map((item) => this.term(item)) };
      case 'loop': {
        const { quantifier, level } = node;
        const loop = { level, of: this.container(node.of), where: this.term(node.where) };
        return quantifier === 'filter' || quantifier === 'map'
          ? { term: 'collect', collector: quantifier, ...loop }
          : { term: 'quantify', quantifier, ...loop };
      }
      case 'call':
        return this.call(node);
      default:
        throw new Error(`a checked expression has no ${node.kind} here`);
    }
  }

  /** Where a list or an object is needed, `record.key` is decoded. */
  private container(node: CelNode): Term {
    return isRecordKey(node) ? { term: 'input', index: this.indexOf({ from: 'key', keyPath: [] }) } : this.term(node);
  }

  /**
   * Lowers values that are compared or joined. If one of them is bytes, all are converted to bytes, except for a list
   * that the expression builds.
   */
  private compared(nodes: readonly CelNode[]): Term[] {
    if (!nodes.some(isBytes)) return nodes.map((node) => this.term(node));
    return nodes.map((node) =>
      shapeOf(node) === 'list' ? this.term(node) : { term: 'bytes', of: this.forBytes(node) },
    );
  }

  /** Lowers a value that is then converted to bytes. */
  private forBytes(node: CelNode): Term {
    if (isPayload(node)) return { term: 'input', index: this.indexOf(PAYLOAD_BYTES) };
    if (!mayBePayload(node) || node.kind !== 'call') return this.term(node);
    const [first, second, third] = node.args as [CelNode, CelNode, CelNode];
    if (node.name === 'dyn') return this.forBytes(first);
    return {
      term: 'choose',
      condition: this.term(first),
      ifTrue: this.forBytes(second),
      ifFalse: this.forBytes(third),
    };
  }

  private membership(item: CelNode, container: CelNode): Term {
    if (container.kind === 'list') {
      const [first, ...among] = this.compared([item, ...container.items]);
      return { term: 'among', item: first!, among };
    }
    const term = { term: 'in', item: this.term(item), of: this.container(container) } as const;
    if (!isBytes(item)) return term;
    const where: Term = { term: 'bytes', of: { term: 'variable', level: OWN_LEVEL } };
    return { ...term, of: { term: 'collect', collector: 'map', level: OWN_LEVEL, of: term.of, where } };
  }

  private matches(text: CelNode, pattern: CelNode): Term {
    const of = this.term(text);
    return textOf(pattern) === undefined
      ? { term: 'matches_computed', of, pattern: this.term(pattern) }
      : { term: 'matches', of, pattern: this.patterns.forTerm(pattern) };
  }

  private relation({ name, args }: NodeOf<'call'>): Term {
    const op = RELATIONS[name]!;
    // JSON text has no order. Filters that `convert` writes rely on that: `string(a) >= ""` holds only for a scalar.
    const [left, right] = this.compared(args).map((term) =>
      term.term === 'call' && term.callee.name === 'string' && op !== 'eq' && op !== 'ne'
        ? callTerm(STRING_OF_ATOM, term.args)
        : term,
    ) as [Term, Term];
    const relation: Term = { term: 'relation', op, left, right };
    const payload = args.find(isPayload);
    if (payload === undefined || !args.some((arg) => arg.kind === 'literal' && arg.value === null)) return relation;
    const condition: Term = { term: 'present', index: this.indexOf(inputOf(payload)!) };
    return { term: 'choose', condition, ifTrue: relation, ifFalse: { term: 'constant', value: op === 'eq' } };
  }

  private call(node: NodeOf<'call'>): Term {
    const { name, args } = node;
    const [first, second] = args as [CelNode, CelNode];
    const sought = soughtInput(node);
    if (sought?.from === 'record' && sought.field === 'key') {
      return { term: 'relation', op: 'ne', left: this.term(first), right: { term: 'constant', value: null } };
    }
    if (sought !== undefined) return { term: 'present', index: this.indexOf(sought) };
    if (name === 'has' && first.kind === 'member')
      return { term: 'has', of: this.term(first.of), key: textOf(first.key)! };
    if (name === 'matches') return this.matches(first, second);
    if (name === 'search') return this.search(first, args.length > 1);
    if (name === 'decoded') return this.container(first);
    if (name in RELATIONS) return this.relation(node);
    if (name === 'in') return this.membership(first, second);
    if (node.joins === true && integerTypeOf(node) === undefined) {
      const [left, right] = this.compared(args) as [Term, Term];
      return { term: 'join', left, right };
    }
    const callee = calleeOf(node);
    const term = folded(callee === undefined ? this.operation(node) : this.declared(callee, args));
    if (isBitFunction(name) && integerTypeOf(node) === 'uint') return callTerm(AS_UNSIGNED, [term]);
    const range = keepsIntegerType(name) ? integerTypeOf(node) : undefined;
    return range === undefined ? term : folded(callTerm(calleeNamed(range)!, [term]));
  }

  private declared(callee: Callee, args: readonly CelNode[]): Term {
    const count = countBeforeWords(callee.overloads, args.length);
    const terms = args.slice(0, count).map((arg, at) => (makesBytes(callee, at) ? this.forBytes(arg) : this.term(arg)));
    return callTerm(
      callee,
      terms,
      args.slice(count).map((word) => textOf(word)!),
    );
  }

  private operation({ name, args }: NodeOf<'call'>): Term {
    const operands = args.map((arg) => this.term(arg));
    const [first, second, third] = operands as [Term, Term, Term];
    switch (name) {
      case '&&':
        return { term: 'and', operands };
      case '||':
        return { term: 'or', operands };
      case '!':
        return { term: 'not', of: first };
      case '?:':
        return { term: 'choose', condition: first, ifTrue: second, ifFalse: third };
      case 'dyn':
        return first;
      default:
        if (!(name in ARITHMETIC)) throw new Error(`nothing lowers the macro \`${name}\``);
        return { term: 'arithmetic', op: ARITHMETIC[name]!, left: first, right: second };
    }
  }

  /** As in grep, searching for the empty text matches every record. */
  private search(sought: CelNode, ignoresCase: boolean): Term {
    const texts = (sought.kind === 'list' ? sought.items : [sought]).map((item) => textOf(item)!);
    if (texts.length === 0 || texts.includes('')) return { term: 'constant', value: texts.length > 0 };
    const input: TermInput = { from: 'search', texts, ignoresCase, path: [], workMax: EXPRESSION_WORK_MAX };
    return { term: 'input', index: this.indexOf(input) };
  }

  private indexOf(input: TermInput): number {
    const key = JSON.stringify(input.from === 'payload' ? [input.path, input.isBytes] : input);
    return this.indexes.getOrInsertComputed(key, () => this.inputs.push(input) - 1);
  }
}

/** At run time, values don't record whether they are unsigned or a type, so `type(…)` is resolved from the syntax. */
function calleeOf({ name, args: [first] }: NodeOf<'call'>): Callee | undefined {
  if (name === 'type' && isTypeCall(first!)) return knownType('type');
  if (name === 'type' && integerTypeOf(first!) === 'uint') return knownType('uint');
  return name === 'negate' ? NEGATE : calleeNamed(name);
}

function callTerm(callee: Callee, given: readonly Term[], words: readonly string[] = []): Term {
  const call = createCall(callee, given.length, words);
  const args = given.map((arg, at): Term => (makesBytes(callee, at) ? { term: 'bytes', of: arg } : arg));
  return { term: 'call', ...call, args };
}

function makesBytes({ overloads }: Callee, at: number): boolean {
  return parametersAt(overloads, at).some((parameter) => parameter.makesBytes);
}

/**
 * Works out arithmetic and conversions on constants. One that fails, such as `1 / 0`, stays as it is: `||` and `&&` may
 * absorb its error. Other calls are left to the evaluators, which bound their work.
 */
function folded(term: Term): Term {
  if (term.term !== 'arithmetic' && (term.term !== 'call' || term.callee.isConversion !== true)) return term;
  const values = operandsOf(term).map((operand) => (operand.term === 'constant' ? operand.value : null));
  if (values.includes(null)) return term;
  const value = term.term === 'call' ? applyCall(term, values, () => {}) : calculate(term.op, values[0]!, values[1]!);
  return value === undefined || isScaled(value) || isContainer(value) ? term : { term: 'constant', value };
}

function isBitFunction(name: string): boolean {
  return name.startsWith('math.bit');
}

function keepsIntegerType(name: string): boolean {
  return name === 'negate' || (name in ARITHMETIC && name !== '/');
}

/**
 * A payload doesn't say whether an integer is signed, so its sums may use both ranges. Where the text does say it, as
 * in `int(a) + 1`, the result overflows as in CEL.
 */
function integerTypeOf(node: CelNode): 'int' | 'uint' | undefined {
  if (node.kind === 'literal' && typeof node.value === 'bigint')
    return node.isUnsigned === true || node.value > INT_MAX ? 'uint' : 'int';
  if (node.kind !== 'call') return undefined;
  if (node.name === 'int' || node.name === 'uint') return node.name;
  const isOfBits = isBitFunction(node.name);
  if (!isOfBits && !keepsIntegerType(node.name)) return undefined;
  // The number of places of a shift doesn't affect the type.
  const types = node.args.slice(0, node.name.startsWith('math.bitShift') ? 1 : 2).map(integerTypeOf);
  if (isOfBits && types.includes('uint')) return 'uint';
  return types[0] === types.at(-1) ? types[0] : undefined;
}
