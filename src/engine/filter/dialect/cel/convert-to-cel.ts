/**
 * Writes the shared tree of a `laser`, `net` or `iii` filter as an expression that selects the same records.
 *
 * The languages disagree about missing fields and other types, so `not` can't become `!`. Negations are pushed down to
 * the leaves, and each leaf is written for the truth that is wanted of it. For "`mode` is not `safe`":
 *
 * | language | expression |
 * |---|---|
 * | `laser`, which selects only texts | `mode < "safe" || mode > "safe"` |
 * | `net` and `iii`, which also select a missing field | `!has(mode) || mode != "safe"` |
 */
import { refuse } from '../../../../core/error-codes.js';
import { MATCH, NO_MATCH } from '../../../../core/record/truth.js';
import { labelOf, literalText } from '../../advice/labels.js';
import type { CompareLeaf, Leaf, Literal, Predicate, SomeLeaf, Step, TextLeaf, ValueLeaf } from '../../ir.js';
import { shown } from '../filter-reader.js';
import {
  and,
  below,
  hasElements,
  isInteger,
  isList,
  isMissing,
  isOtherThan,
  isPresent,
  or,
  type CelPart,
  partText,
  type ValueAddress,
  addressText,
} from './convert-parts.js';
import {
  globAsRegex,
  isCommonRegex,
  isLoweredAlike,
  OPPOSITE_ORDER,
  OTHER_PATTERNS,
  ROUNDED_FROM,
} from './convert-rules.js';

/** The paths that one converted test may become. Each step that is both a key and an index doubles them. */
const CONVERTED_PATHS_MAX = 16;

const SIGNS = { lt: '<', lte: '<=', gt: '>', gte: '>=' } as const;
const METHODS = { prefix: 'startsWith', suffix: 'endsWith', contains: 'contains' } as const;

/** Returns the expression, or refuses the first test that has no exact form. */
export function expressionOf(root: Predicate): string {
  return partText(translateNode(root, true, 0));
}

/** Returns CEL that is true exactly if the node matches (`wanted`) or gives no match. `level` counts outer `some`s. */
function translateNode(node: Predicate, wanted: boolean, level: number): CelPart {
  switch (node.node) {
    case 'all':
    case 'any':
      return ((node.node === 'all') === wanted ? and : or)(
        ...node.children.map((one) => translateNode(one, wanted, level)),
      );
    case 'not':
      return translateNode(node.child, !wanted, level);
    case 'constant':
      return String(node.truth === (wanted ? MATCH : NO_MATCH));
    case 'expression':
      return wanted ? `(${node.text})` : `!(${node.text})`;
    case 'coerce':
      return inexact(
        node,
        node.coercion.kind === 'number'
          ? '`double(…)` is close, but it rounds decimals and also reads strings such as "1e5".'
          : '`timestamp(…)` is close, but it reads other forms of a time.',
      );
    case 'presence': {
      const addresses = addressesOf(node, level);
      return node.wanted === wanted ? or(...addresses.map(isPresent)) : missing(node, addresses);
    }
    default: {
      const addresses = addressesOf(node, level);
      const ifMissing = node.node === 'some' ? NO_MATCH : node.undecided.missing;
      const tests = addresses.map((address) => {
        if (node.node === 'compare') return comparison(node, address, wanted);
        const value = addressText(address);
        return node.node === 'some' ? elements(node, value, wanted, level) : textMatch(node, value, wanted);
      });
      return ifMissing === (wanted ? MATCH : NO_MATCH) ? or(missing(node, addresses), ...tests) : or(...tests);
    }
  }
}

function inexact(leaf: Leaf, why: string): never {
  return refuse('invalid_request', `The test \`${shown(labelOf(leaf))}\` has no exact form in CEL. ${why}`);
}

function missing(leaf: Leaf, addresses: readonly ValueAddress[]): CelPart {
  if (addresses.some(({ root, path }) => root === 'payload' && typeof path[0] !== 'string'))
    inexact(leaf, 'It selects a record without a payload, and CEL has no test for that.');
  return and(...addresses.map(isMissing));
}

function variable(level: number): string {
  return level === 1 ? 'e' : `e${level}`;
}

/** A step of digits is a key or an index, so a leaf may have several paths. A record has at most one of them. */
function addressesOf(leaf: ValueLeaf, level: number): readonly ValueAddress[] {
  const { source } = leaf;
  switch (source.from) {
    case 'payload':
      return [{ root: 'payload', path: source.path }];
    case 'header':
      return [{ root: 'headers', path: [source.key] }];
    case 'within':
      return stepped(leaf, { root: 'payload', path: source.path }, source.steps);
    case 'element':
      return stepped(leaf, { root: variable(level), path: [] }, source.steps);
    case 'metadata': {
      const [first, header, ...rest] = source.steps;
      if (first?.key !== 'headers' || header === undefined || rest.length > 0 || !seesHeaderAlike(leaf))
        inexact(leaf, '`headers["name"]` is close, but `metadata` shows bytes as a list and NaN as null.');
      return [{ root: 'headers', path: [header.key] }];
    }
  }
}

function seesHeaderAlike(leaf: ValueLeaf): boolean {
  if (leaf.node !== 'compare') return leaf.node === 'presence';
  return ['eq', 'ne', 'in'].includes(leaf.op) && leaf.literals.every((literal) => 'value' in literal);
}

function stepped(leaf: Leaf, start: ValueAddress, steps: readonly Step[]): readonly ValueAddress[] {
  let addresses = [start];
  for (const { key, index } of steps) {
    addresses = addresses.flatMap((address) => (index < 0 ? [key] : [index, key]).map((step) => below(address, step)));
    if (addresses.length > CONVERTED_PATHS_MAX) inexact(leaf, 'Too many of its steps may be either a key or an index.');
  }
  return addresses;
}

/** Converts `some`. It needs a test for a list, because CEL's `exists` and `all` also loop over an object's keys. */
function elements({ where }: SomeLeaf, value: string, wanted: boolean, level: number): CelPart {
  if (where === null) return wanted ? hasElements(value) : or(`size(${value}) == 0`, isOtherThan('list', value));
  const test = `${variable(level + 1)}, ${partText(translateNode(where, wanted, level + 1))}`;
  return wanted
    ? and(`${value}.exists(${test})`, hasElements(value))
    : or(`${value}.all(${test})`, isOtherThan('list', value));
}

function comparison(leaf: CompareLeaf, address: ValueAddress, wanted: boolean): CelPart {
  const { op, literals } = leaf;
  const numbers = literals.flatMap((literal) => numbersIn(literal, address));
  if (leaf.numbers === 'doubles' && numbers.some(({ value }) => Math.abs(Number(value)) >= ROUNDED_FROM))
    inexact(leaf, 'It rounds integers from 2^53 on, and CEL compares them exactly.');
  const value = addressText(address);
  if (op === 'eq' || op === 'ne' || op === 'in') {
    const isEqual = (op !== 'ne') === wanted;
    return and(equality(leaf, value, isEqual), ...(leaf.numbers === 'spelled' ? spelling(leaf, numbers, isEqual) : []));
  }
  const literal = literals[0]!;
  if (op === 'contains') return containment(address, literal, wanted);
  const test =
    op === 'prefix'
      ? `${wanted ? '' : '!'}${value}.startsWith(${constant(literal)})`
      : `${value} ${SIGNS[wanted ? op : OPPOSITE_ORDER[op]]} ${constant(literal)}`;
  if (leaf.numbers === 'exact') return and(test, isOrdered(value, literal));
  return wanted ? test : or(test, isOtherThan(literal.kind === 'string' ? 'text' : 'number', value));
}

function equality({ op, literals, undecided }: CompareLeaf, value: string, isEqual: boolean): CelPart {
  if (!isEqual && undecided.flagsMismatch) return and(...literals.map((literal) => differsInType(value, literal)));
  // `payload == null` would select tombstones too.
  const isNullPayload = isEqual && value === 'payload' && literals[0]?.kind === 'null';
  if (op !== 'in' && !isNullPayload) return `${value} ${isEqual ? '==' : '!='} ${constant(literals[0]!)}`;
  const test = `${value} in [${literals.map(constant).join(', ')}]`;
  return isEqual ? test : `!(${test})`;
}

/** True for another value of the literal's own type. */
function differsInType(value: string, literal: Literal): CelPart {
  if (literal.kind === 'boolean') return `${value} == ${!literal.value}`;
  return and(or(`${value} < ${constant(literal)}`, `${value} > ${constant(literal)}`), isOrdered(value, literal));
}

/** `laser` doesn't order a double and an integer that no double represents. */
function isOrdered(value: string, literal: Literal): CelPart {
  if (literal.kind === 'double') return `double(${value}) == ${value}`;
  return literal.kind === 'integer' && BigInt(Number(literal.value)) !== literal.value ? isInteger(value) : and();
}

interface AddressedNumber {
  readonly address: ValueAddress;
  readonly value: bigint | number;
}

function numbersIn(literal: Literal, address: ValueAddress): readonly AddressedNumber[] {
  if (literal.kind === 'array') return literal.items.flatMap((item, index) => numbersIn(item, below(address, index)));
  if (literal.kind === 'object')
    return [...literal.members].flatMap(([key, one]) => numbersIn(one, below(address, key)));
  return literal.kind === 'integer' || literal.kind === 'double' ? [{ address, value: literal.value }] : [];
}

/** In `net`, 5 is not 5.0. An expression can require an integer, but not a double. */
function spelling(leaf: Leaf, numbers: readonly AddressedNumber[], isEqual: boolean): readonly CelPart[] {
  const whole = numbers.filter(({ value }) => Number.isInteger(Number(value)));
  if (whole.some(({ value }) => !isEqual || typeof value === 'number'))
    inexact(leaf, 'It selects a number such as 5.0 without selecting 5, and in CEL the two are equal.');
  return whole.map(({ address }) => isInteger(addressText(address)));
}

/** `contains` takes a text or a list. `in` also takes the keys of an object. */
function containment(address: ValueAddress, literal: Literal, wanted: boolean): CelPart {
  const value = addressText(address);
  const inText = literal.kind === 'string' ? `${wanted ? '' : '!'}${value}.contains(${constant(literal)})` : or();
  if (address.root === 'headers') return inText;
  const test = `${constant(literal)} in ${value}`;
  return or(inText, wanted ? and(test, hasElements(value)) : and(`!(${test})`, isList(value)));
}

function textMatch(leaf: TextLeaf, value: string, wanted: boolean): CelPart {
  const { kind, caseInsensitive } = leaf;
  const call = (subject: string, method: string, text: string): CelPart =>
    `${wanted ? '' : '!'}${subject}.${method}(${JSON.stringify(text)})`;
  if (kind === 'regex') {
    if (!isCommonRegex(leaf.pattern)) inexact(leaf, OTHER_PATTERNS);
    return call(value, 'matches', (caseInsensitive ? '(?i)' : '') + leaf.pattern);
  }
  const pattern = caseInsensitive ? leaf.pattern.toLowerCase() : leaf.pattern;
  if (caseInsensitive && !isLoweredAlike(kind, pattern))
    inexact(leaf, '`lowerAscii()` and `matches("(?i)…")` are close, but they differ for some letters outside ASCII.');
  const subject = caseInsensitive ? `${value}.lowerAscii()` : value;
  if (kind === 'glob') return call(subject, 'matches', globAsRegex(pattern));
  if (kind !== 'equals') return call(subject, METHODS[kind], pattern);
  return wanted
    ? `${subject} == ${JSON.stringify(pattern)}`
    : differsInType(subject, { kind: 'string', value: pattern });
}

function constant(literal: Literal): string {
  const text = literalText(literal);
  if (literal.kind === 'array' || literal.kind === 'object') return `json(${JSON.stringify(text)})`;
  return literal.kind === 'integer' && literal.value >= 2n ** 63n ? `${text}u` : text;
}
