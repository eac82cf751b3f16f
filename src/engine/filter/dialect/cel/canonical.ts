/**
 * Writes the canonical text of an expression (docs/contract/expressions.md). It has one spelling for each literal,
 * field and call, no comments, and only the brackets that are needed. Conditions keep their order, because it decides
 * which mismatches and faults are met.
 */
import type { Path } from '../../../../core/record/path.js';
import { type CelNode, KEYWORDS, type LiteralValue, type NodeOf, RESERVED, ROOTS, textOf } from './tree.js';

/** The operators, from those that bind least to those that bind most. */
const RANKS = [
  ['?:'],
  ['||'],
  ['&&'],
  ['==', '!=', '<', '<=', '>', '>=', 'in'],
  ['+', '-'],
  ['*', '/', '%'],
  ['!', 'negate'],
];
const TIGHTEST = RANKS.length;

/** `variables` are the names of the loops around the node. They hide payload fields of the same name. */
export function canonicalText(node: CelNode, variables: readonly string[] = []): string {
  switch (node.kind) {
    case 'literal':
      if (node.isType === true) return String(node.value);
      return literalText(node.value) + (node.isUnsigned === true ? 'u' : '');
    case 'root':
    case 'variable':
      return node.name;
    case 'member':
      return memberText(node, variables);
    case 'list':
      return `[${listText(node.items, variables)}]`;
    case 'map':
      return `{${node.entries.map((entry) => entry.map((part) => canonicalText(part, variables)).join(': ')).join(', ')}}`;
    case 'call':
      return callText(node, variables);
    case 'loop': {
      const where = canonicalText(node.where, [...variables, node.variable]);
      return `${operandText(node.of, TIGHTEST, variables)}.${node.quantifier}(${node.variable}, ${where})`;
    }
  }
}

export function literalText(value: LiteralValue | Uint8Array): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (value instanceof Uint8Array)
    return `b"${Array.from(value, (byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join('')}"`;
  const text = Object.is(value, -0) ? '-0' : String(value);
  return typeof value === 'number' && !/[.e]/.test(text) ? `${text}.0` : text;
}

/**
 * Writes a path as CEL: `items[0].sku`, `payload["log.level"]`, `payload.headers.host`. `owner` is what the path starts
 * at, such as `headers` or `record.key`.
 */
export function fieldText(path: Path, owner = 'payload', variables: readonly string[] = []): string {
  return path.reduce<string>((text, step) => {
    if (typeof step === 'number' || !/^[A-Za-z_]\w*$/.test(step) || KEYWORDS.has(step) || RESERVED.has(step))
      return `${text}[${JSON.stringify(step)}]`;
    return text === 'payload' && !ROOTS.has(step) && !variables.includes(step) ? step : `${text}.${step}`;
  }, owner);
}

function memberText({ of, key }: NodeOf<'member'>, variables: readonly string[]): string {
  const owner = operandText(of, TIGHTEST, variables);
  const name = textOf(key);
  return name === undefined ? `${owner}[${canonicalText(key, variables)}]` : fieldText([name], owner, variables);
}

function callText(node: NodeOf<'call'>, variables: readonly string[]): string {
  const { name, args } = node;
  const rank = rankOf(node);
  const operand = (index: number, least: number): string => operandText(args[index]!, least, variables);
  if (node.isMethod === true) return `${operand(0, TIGHTEST)}.${name}(${listText(args.slice(1), variables)})`;
  if (rank === TIGHTEST) return `${name}(${listText(args, variables)})`;
  if (name === '?:') return `${operand(0, rank + 1)} ? ${operand(1, rank + 1)} : ${operand(2, rank)}`;
  if (name === '!') return `!${operand(0, TIGHTEST)}`;
  // Without brackets, the sign would become part of a literal.
  if (name === 'negate') return `-${operand(0, args[0]!.kind === 'literal' ? Infinity : TIGHTEST)}`;
  return args.map((_, index) => operand(index, index === 0 ? rank : rank + 1)).join(` ${name} `);
}

function listText(items: readonly CelNode[], variables: readonly string[]): string {
  return items.map((item) => canonicalText(item, variables)).join(', ');
}

function operandText(node: CelNode, leastRank: number, variables: readonly string[]): string {
  const text = canonicalText(node, variables);
  return rankOf(node) < leastRank ? `(${text})` : text;
}

function rankOf(node: CelNode): number {
  const rank = node.kind === 'call' ? RANKS.findIndex((names) => names.includes(node.name)) : -1;
  return rank < 0 ? TIGHTEST : rank;
}
