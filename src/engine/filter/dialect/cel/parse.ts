/**
 * Parses an expression with `@bufbuild/cel`, and turns its tree into ours: names are resolved, functions are checked,
 * and each node gets its position in the written text.
 *
 * The library is given the tokens without comments, and `_` for each name. It would otherwise stumble over a comment
 * in the last line and over names such as `true_count`, and would expand `exists` into a general loop.
 */
import type { parse } from '@bufbuild/cel';
import { CEL_LIMITS } from '../../../../core/limits/expression-limits.js';
import { lazyModule } from '../../../../core/lazy-module.js';
import { RecentlyUsed } from '../../../../core/recently-used.js';
import { type RefuseAt, refuseIn } from '../../../../core/text-place.js';
import { parametersAt } from '../../functions/call.js';
import type { CelFunction } from '../../functions/declaration.js';
import { OPTIONAL_METHODS } from '../../functions/optionals.js';
import { FUNCTIONS } from '../../functions/table.js';
import { TYPE_NAMES } from '../../functions/type-names.js';
import { INT_MIN, UINT_MAX } from '../../term-values.js';
import { shown } from '../filter-reader.js';
import { insteadOf } from './hints/other-functions.js';
import { isBytes, isMade, markAsJoin } from './made-values.js';
import { type Optional, OptionalRewriter } from './optionals.js';
import { type Token, tokensOf } from './tokens.js';
import {
  type CelNode,
  isTypeCall,
  type LiteralValue,
  type NodeOf,
  pathOf,
  type TextSpan,
  refuseOver,
  ROOTS,
} from './tree.js';

/** The whole library, with its evaluator and Protobuf types, takes over 100 ms to load. */
const library = lazyModule<{ parse: typeof parse }>('@bufbuild/cel', './parse.js');

type Parsed = ReturnType<typeof parse>;
type Expr = NonNullable<Parsed['expr']>;
type Part<Case> = (Expr['exprKind'] & { case: Case })['value'];

/**
 * The library's trees, by the text that it was given. Subscribers' filters mostly differ only in names and plain literals,
 * which that text lacks. A tree takes up to 1 kB for each character.
 */
const PARSED_CHARS_MAX = 4096;
const parsedTexts = new RecentlyUsed<Parsed>(Infinity, PARSED_CHARS_MAX);

const LOOPS: readonly NodeOf<'loop'>['quantifier'][] = ['exists', 'all', 'exists_one', 'filter', 'map'];

const NOT_A_VALUE =
  'An optional field is not a value yet. Add `.orValue(…)` with a default, or test it with `.hasValue()`.';

export function parseCel(text: string, refuseAt: RefuseAt = refuseIn(text), isVersion1 = false): CelNode {
  refuseOver(refuseAt, 0, Buffer.byteLength(text), CEL_LIMITS.source_bytes_max, 'bytes');
  const tokens = tokensOf(text, refuseAt);
  const tokenAtOffset = new Map<number, number>();
  let compact = '';
  for (const [index, token] of tokens.entries()) {
    tokenAtOffset.set(compact.length, index);
    // The library places `in` before or after the space that it needs.
    if (token.text === 'in') tokenAtOffset.set(compact.length + 1, index);
    compact += standInFor(tokens, index);
    // The library would read `-5u` as the integer `-5`, and stumble over the `u`.
    if (token.text === '-' && /^\d\w*u$/i.test(tokens[index + 1]!.text)) compact += ' ';
  }
  refuseOver(refuseAt, 0, compact.length, CEL_LIMITS.canonical_bytes_max, 'bytes without white space');
  const { expr, sourceInfo } = parseCompact(compact);
  const tokenOf = ({ id }: Expr): number => tokenAtOffset.get(sourceInfo!.positions[String(id)]!)!;
  return new TreeBuilder(tokens, tokenOf, refuseAt, isVersion1).node(expr!, 1);
}

/** Returns what the library gets in place of a token. */
function standInFor(tokens: readonly Token[], index: number): string {
  const token = tokens[index]!;
  if (token.kind === 'name') return '_';
  if (token.text === 'in') return ' in';
  return isPlainText(token) ? '""' : isPlainInteger(tokens, index) ? '1' : token.text;
}

/** Nobody may change the result. */
function parseCompact(compact: string): Parsed {
  if (compact.length > PARSED_CHARS_MAX / 16) return library().parse(compact);
  let parsed = parsedTexts.get(compact);
  if (parsed === undefined) parsedTexts.set(compact, (parsed = library().parse(compact)), compact.length);
  return parsed;
}

/** True for a decimal integer that fits in 64 bits. The library would make a minus before it part of the literal. */
function isPlainInteger(tokens: readonly Token[], index: number): boolean {
  return /^\d{1,18}$/.test(tokens[index]!.text) && tokens[index - 1]?.text !== '-';
}

/** A text in plain quotes without escapes is its own value. The library would take 10 µs for each character. */
function isPlainText({ text }: Token): boolean {
  return /^(?:"[^"\\]*"|'[^'\\]*')$/.test(text);
}

class TreeBuilder {
  private readonly tokens: readonly Token[];
  /** Gives the index of the token that starts a name, a literal, a list or a function, or of an operator. */
  private readonly tokenOf: (expr: Expr) => number;
  private readonly refuseAt: RefuseAt;
  private readonly optionals: OptionalRewriter;
  private readonly variables: { readonly name: string; readonly isMade: boolean }[] = [];

  constructor(tokens: readonly Token[], tokenOf: (expr: Expr) => number, refuseAt: RefuseAt, isVersion1: boolean) {
    this.tokens = tokens;
    this.tokenOf = tokenOf;
    this.refuseAt = refuseAt;
    this.optionals = new OptionalRewriter(refuseAt, isVersion1);
  }

  node(expr: Expr, depth: number): CelNode {
    return this.required(this.nodeOrOptional(expr, depth));
  }

  private required(node: CelNode | Optional): CelNode {
    return node.kind === 'optional' ? this.refuseAt(node.at, NOT_A_VALUE) : node;
  }

  private nodeOrOptional(expr: Expr, depth: number): CelNode | Optional {
    const index = this.tokenOf(expr);
    refuseOver(this.refuseAt, this.tokens[index]!.start, depth, CEL_LIMITS.depth_max, 'levels of nesting');
    const { exprKind: part } = expr;
    switch (part.case) {
      case 'constExpr':
        return this.literal(part.value, index);
      case 'identExpr':
        return this.name(index);
      case 'selectExpr':
        return this.step(part.value.operand!, index, depth, (of) => this.field(of, index + 1));
      case 'listExpr':
        return {
          kind: 'list',
          items: part.value.elements.map((item) => this.node(item, depth + 1)),
          ...this.textSpan(index),
        };
      case 'structExpr':
        return this.map(part.value, index, depth);
      case 'callExpr':
        return part.value.function === '_'
          ? this.call(part.value, index, depth)
          : this.operator(part.value, index, depth);
      default:
        throw new Error(`checked tokens cannot give a ${part.case}`);
    }
  }

  private literal({ constantKind: constant }: Part<'constExpr'>, index: number): CelNode {
    const token = this.tokens[index]!;
    const textSpan = this.textSpan(index, token.text === '-' ? [this.textSpan(index + 1)] : []);
    if (isPlainText(token)) return { kind: 'literal', value: token.text.slice(1, -1), ...textSpan };
    if (isPlainInteger(this.tokens, index))
      return { kind: 'literal', value: BigInt(token.text), isUnsigned: false, ...textSpan };
    const value = constant.case === 'nullValue' ? null : (constant.value as LiteralValue | Uint8Array);
    if (typeof value === 'bigint' && (value < INT_MIN || value > UINT_MAX)) {
      this.refuseAt(textSpan.at, 'This integer does not fit in 64 bits. Add `.0` to make it a double.');
    }
    if (value === Infinity || value === -Infinity) this.refuseAt(textSpan.at, 'This number is too large for a double.');
    return {
      kind: 'literal',
      value: value instanceof Uint8Array ? value.slice() : value,
      isUnsigned: constant.case === 'uint64Value',
      ...textSpan,
    };
  }

  private map({ entries: given }: Part<'structExpr'>, index: number, depth: number): CelNode {
    const entries = given.map(
      ({ keyKind, value }) => [this.node(keyKind.value as Expr, depth + 1), this.node(value!, depth + 1)] as const,
    );
    return { kind: 'map', entries, ...this.textSpan(index) };
  }

  private name(index: number): CelNode {
    const name = this.tokens[index]!.text;
    const textSpan = this.textSpan(index);
    const level = this.variables.findLastIndex((variable) => variable.name === name);
    if (level >= 0) return { kind: 'variable', ...this.variables[level]!, level, ...textSpan };
    return ROOTS.has(name)
      ? { kind: 'root', name, ...textSpan }
      : this.field({ kind: 'root', name: 'payload', ...textSpan }, index);
  }

  /** Reads a field or an index, whose `.` or `[` is the token at `index`. A step from an optional is optional too. */
  private step(
    from: Expr,
    index: number,
    depth: number,
    memberOf: (of: CelNode) => NodeOf<'member'>,
  ): CelNode | Optional {
    const owner = this.nodeOrOptional(from, depth + 1);
    const member = memberOf(owner.kind === 'optional' ? owner.value : owner);
    const isOptional = owner.kind === 'optional' || this.tokens[index]!.isOptional === true;
    return isOptional ? this.optionals.select(owner, member) : member;
  }

  private field(of: CelNode, index: number): NodeOf<'member'> {
    const key: CelNode = { kind: 'literal', value: this.tokens[index]!.text, ...this.textSpan(index) };
    return { kind: 'member', of, key, ...this.textSpan(index, [of]) };
  }

  private operator(call: Part<'callExpr'>, index: number, depth: number): CelNode | Optional {
    const name = call.function === '-_' ? 'negate' : call.function.replaceAll(/[_@]/g, '');
    if (name === '[]') {
      return this.step(call.args[0]!, index, depth, (of) => {
        const key = this.node(call.args[1]!, depth + 1);
        return { kind: 'member', of: markAsJoin(of), key, ...this.textSpan(index, [of, key]) };
      });
    }
    const operands = name === '&&' || name === '||' ? chainOf(call) : call.args;
    const args = operands.map((operand) => this.node(operand, depth + 1));
    const textSpan = this.textSpan(index, args);
    const node: CelNode = { kind: 'call', name, args: operandsOf(name, args), ...textSpan };
    return name === '+' && args.some(isMade) ? markAsJoin(node) : node;
  }

  private call({ target, args: given }: Part<'callExpr'>, first: number, depth: number): CelNode | Optional {
    // A method starts at its dot.
    const index = target === undefined ? first : first + 1;
    const qualified = this.qualifiedName(target, index);
    const name = qualified ?? this.tokens[index]!.text;
    if (this.tokens[first]!.isOptional === true)
      this.refuseAt(this.tokens[first]!.start, '`.?` takes a field, not a method. Write `a.?b.orValue("").trim()`.');
    const ofOptional = OPTIONAL_METHODS.find((method) => method.name === name);
    if (ofOptional !== undefined && target !== undefined)
      return this.optionalMethod(ofOptional, [target, ...given], index, depth);
    if (name === 'has' && target === undefined && given.length === 1) return this.has(given[0]!, index, depth);
    // `a.map(x, p, f)` becomes `a.filter(x, p).map(x, f)`, which is one level deeper.
    const below = depth + (name === 'map' && given.length === 3 ? 2 : 1);
    const targets = target === undefined || qualified !== undefined ? [] : [this.nodeOrOptional(target, below)];
    const before = qualified === undefined ? targets : [this.textSpan(index - 2)];
    const textSpan = this.textSpan(index, [...before, this.textSpan(index + 1)]);
    const declared =
      FUNCTIONS.get(name) ??
      this.refuseAt(textSpan.at, `A filter has no function \`${shown(name)}\`. ${insteadOf(name)}`.trimEnd());
    const args = targets.map((one) => this.required(one));
    const isMethod = declared.form === 'method';
    const hasForm = declared.isCalledBothWays === true || isMethod === args.length > 0;
    if (!hasForm || !declared.overloads.some(({ takes }) => takes.length === args.length + given.length)) {
      this.refuseAt(textSpan.at, `Call \`${name}\` as in \`${declared.example.call}\`.`);
    }
    const quantifier = LOOPS.find((one) => one === name);
    if (quantifier === undefined) {
      const all = [...args, ...given.map((arg) => this.node(arg, below))].map((arg, at) => {
        const types = parametersAt(declared.overloads, at).flatMap((parameter) => parameter.types);
        return types.length > 0 && types.every((type) => type === 'a list or an object') ? markAsJoin(arg) : arg;
      });
      return { kind: 'call', name, args: all, isMethod, ...textSpan };
    }
    const { text: variable, start, kind } = this.tokens[index + 2]!;
    if (kind !== 'name' || given[0]!.exprKind.case !== 'identExpr' || ROOTS.has(variable)) {
      this.refuseAt(start, `\`${name}\` first needs a new name for the element, as in \`${declared.example.call}\`.`);
    }
    const of = given.length === 3 ? this.loop('filter', args[0]!, variable, given[1]!, below, textSpan) : args[0]!;
    return this.loop(quantifier, of, variable, given.at(-1)!, depth + 1, textSpan);
  }

  private has(argument: Expr, index: number, depth: number): CelNode {
    const field = this.nodeOrOptional(argument, depth + 1);
    const textSpan = this.textSpan(index, [this.textSpan(index + 1)]);
    if (field.kind === 'optional') return this.optionals.hasValue(field, textSpan, depth);
    return { kind: 'call', name: 'has', args: [field], isMethod: false, ...textSpan };
  }

  /** The first of `args` is the method's target. */
  private optionalMethod(method: CelFunction, args: readonly Expr[], index: number, depth: number): CelNode | Optional {
    const { name, example, overloads } = method;
    if (args.length !== overloads[0]!.takes.length)
      this.refuseAt(this.tokens[index]!.start, `Call \`${name}\` as in \`${example.call}\`.`);
    const optionalAt = (at: number): Optional => {
      const node = this.nodeOrOptional(args[at]!, depth + 1);
      if (node.kind === 'optional') return node;
      const advice = `Write it with a \`?\`, as in \`${example.call}\`, or \`payload.?name\` at the top level.`;
      return this.refuseAt(node.start, `\`${name}\` needs an optional field. ${advice}`);
    };
    const target = optionalAt(0);
    const textSpan = this.textSpan(index, [target, this.textSpan(index + 1)]);
    if (name === 'or') return this.optionals.or(target, optionalAt(1), textSpan, depth);
    if (name === 'orValue') return this.optionals.orValue(target, this.node(args[1]!, depth + 1), textSpan, depth);
    return name === 'hasValue'
      ? this.optionals.hasValue(target, textSpan, depth)
      : this.optionals.value(target, textSpan, depth);
  }

  private loop(
    quantifier: NodeOf<'loop'>['quantifier'],
    of: CelNode,
    variable: string,
    body: Expr,
    depth: number,
    textSpan: TextSpan,
  ): CelNode {
    const level = this.variables.push({ name: variable, isMade: isMade(of) }) - 1;
    const where = this.node(body, depth);
    this.variables.pop();
    return { kind: 'loop', quantifier, variable, level, of: markAsJoin(of), where, ...textSpan };
  }

  /**
   * Returns `base64.encode` for `base64.encode(x)`, if that is a function. Otherwise `base64` is the target of a
   * method.
   */
  private qualifiedName(target: Expr | undefined, index: number): string | undefined {
    if (target?.exprKind.case !== 'identExpr') return undefined;
    const name = `${this.tokens[index - 2]!.text}.${this.tokens[index]!.text}`;
    return FUNCTIONS.has(name) ? name : undefined;
  }

  /** Returns the shortest range of the text that covers a token and the `others`, and in which all brackets pair up. */
  private textSpan(index: number, others: readonly TextSpan[] = []): TextSpan {
    const { tokens } = this;
    let first = index;
    let last = index;
    for (const { start, end } of others) {
      while (tokens[first]!.start > start) first -= 1;
      while (tokens[last + 1]!.start < end) last += 1;
    }
    for (const { partner = index } of tokens.slice(first, last + 1)) {
      first = Math.min(first, partner);
      last = Math.max(last, partner);
    }
    return {
      start: tokens[first]!.start,
      end: tokens[last]!.start + tokens[last]!.text.length,
      at: tokens[index]!.start,
    };
  }
}

/** Adjusts each operand of a comparison to the other one. For example, in `type(a) == int`, `int` is a type name. */
function operandsOf(name: string, args: readonly CelNode[]): readonly CelNode[] {
  const [left, right] = args as [CelNode, CelNode];
  if (name === 'in') {
    const isOfTypes = isTypeCall(left) && right.kind === 'list';
    return [left, isOfTypes ? { ...right, items: right.items.map(asTypeName) } : markAsJoin(right)];
  }
  if (name !== '==' && name !== '!=') return args;
  if (args.some(isTypeCall)) return args.map(asTypeName);
  return args.some((arg) => isMade(arg) && !isBytes(arg)) ? args.map(markAsJoin) : args;
}

/** Turns a name such as `int` or `list` into a type. Unless it is compared with `type(…)`, such a name is a field. */
function asTypeName(node: CelNode): CelNode {
  const value = pathOf(node)?.join('.');
  const { start, end, at } = node;
  return value !== undefined && TYPE_NAMES.includes(value)
    ? { kind: 'literal', value, isType: true, start, end, at }
    : node;
}

/** The operands of `a && b && c`, which the library gives as a balanced tree. */
function chainOf(call: Part<'callExpr'>): Expr[] {
  return call.args.flatMap((arg) =>
    arg.exprKind.case === 'callExpr' && arg.exprKind.value.function === call.function
      ? chainOf(arg.exprKind.value)
      : [arg],
  );
}
