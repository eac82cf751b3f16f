/** A parsed CEL expression, with its names resolved (docs/contract/expressions.md). */
import type { Path } from '../../../../core/record/path.js';
import type { RefuseAt } from '../../../../core/text-place.js';
import type { Arithmetic, Relation } from '../../term-values.js';
import type { Collector, Quantifier } from '../../term.js';

/** Where a node is written, in UTF-16 indices. `at` is its operator or name, to which a refusal points. */
export interface TextSpan {
  readonly start: number;
  readonly end: number;
  readonly at: number;
}

export type LiteralValue = null | boolean | bigint | number | string;

export type CelNode = TextSpan &
  (
    | {
        readonly kind: 'literal';
        readonly value: LiteralValue | Uint8Array;
        readonly isUnsigned?: boolean;
        /** True for the name of a type without quotes, as in `type(a) == int`. */
        readonly isType?: boolean;
      }
    /** One of `ROOTS`. The plain name `a` is a member of the root `payload`. */
    | { readonly kind: 'root'; readonly name: string }
    /** A loop's variable. `isMade` is true if it loops over a list or map that the expression builds. */
    | { readonly kind: 'variable'; readonly name: string; readonly level: number; readonly isMade?: boolean }
    /** Both `a.b` and `a["b"]`. */
    | { readonly kind: 'member'; readonly of: CelNode; readonly key: CelNode }
    | { readonly kind: 'list'; readonly items: readonly CelNode[] }
    | { readonly kind: 'map'; readonly entries: readonly (readonly [key: CelNode, value: CelNode])[] }
    /**
     * A function or an operator. The target of a method is its first argument. Operators are named as written, except
     * `negate` and `?:`. `&&` and `||` have two or more arguments. `isMethod` says how the canonical text calls it.
     */
    | {
        readonly kind: 'call';
        readonly name: string;
        readonly args: readonly CelNode[];
        readonly isMethod?: boolean;
        /** True for a `+` that may also join lists or bytes (`made-values.ts`). */
        readonly joins?: boolean;
      }
    /** `where` is a condition, but in `map` it is any value. */
    | {
        readonly kind: 'loop';
        readonly quantifier: Quantifier | Collector;
        readonly variable: string;
        readonly level: number;
        readonly of: CelNode;
        readonly where: CelNode;
      }
  );

export type NodeOf<Kind extends CelNode['kind']> = CelNode & { readonly kind: Kind };

export const ROOTS: ReadonlySet<string> = new Set(['payload', 'headers', 'record']);
/** Words that are never names. */
export const KEYWORDS: ReadonlySet<string> = new Set(['true', 'false', 'null', 'in']);
/** Words that are names only after a dot. */
export const RESERVED: ReadonlySet<string> = new Set(
  'as break const continue else for function if import let loop namespace package return var void while'.split(' '),
);

export const RELATIONS: Readonly<Record<string, Relation>> = {
  '==': 'eq',
  '!=': 'ne',
  '<': 'lt',
  '<=': 'lte',
  '>': 'gt',
  '>=': 'gte',
};
export const ARITHMETIC: Readonly<Record<string, Arithmetic>> = {
  '+': 'add',
  '-': 'subtract',
  '*': 'multiply',
  '/': 'divide',
  '%': 'remainder',
};

export function childrenOf(node: CelNode): readonly CelNode[] {
  switch (node.kind) {
    case 'member':
      return [node.of, node.key];
    case 'list':
      return node.items;
    case 'map':
      return node.entries.flat();
    case 'call':
      return node.args;
    case 'loop':
      return [node.of, node.where];
    default:
      return [];
  }
}

export function isRoot(node: CelNode, name: string): boolean {
  return node.kind === 'root' && node.name === name;
}

/** The value of a text literal, or undefined for any other node. */
export function textOf(node: CelNode): string | undefined {
  return node.kind === 'literal' && typeof node.value === 'string' ? node.value : undefined;
}

/** Returns `a` for `a.filter(…)`, whose elements are those of `a`. Any other node stays as it is. */
export function unfiltered(node: CelNode): CelNode {
  return node.kind === 'loop' && node.quantifier === 'filter' ? unfiltered(node.of) : node;
}

/** Returns `a` and `b` for `a && b`. A node that is not this operator is its own only operand. */
export function chainedBy(name: '&&' | '||', node: CelNode): readonly CelNode[] {
  return node.kind === 'call' && node.name === name ? node.args : [node];
}

export function isTypeCall(node: CelNode): boolean {
  return node.kind === 'call' && node.name === 'type';
}

/** What `==`, `!=` or `in` compares with each other, if the node is one of them. `a in b` compares no two nodes. */
export function equatedBy({ name, args }: NodeOf<'call'>): readonly CelNode[] {
  const [left, right] = args as [CelNode, CelNode];
  return name === '==' || name === '!=' ? args : name === 'in' && right.kind === 'list' ? [left, ...right.items] : [];
}

export function isPayload(node: CelNode): boolean {
  return isRoot(node, 'payload');
}

export function isRecordKey(node: CelNode): boolean {
  return node.kind === 'member' && isRoot(node.of, 'record') && textOf(node.key) === 'key';
}

/**
 * The path of a field whose keys and indexes are all literals, or undefined for any other node. `isTop` says where
 * paths begin.
 */
export function pathOf(node: CelNode, isTop: (node: CelNode) => boolean = isPayload): Path | undefined {
  if (isTop(node)) return [];
  if (node.kind !== 'member') return undefined;
  const { key } = node;
  const isIndex = key.kind === 'literal' && typeof key.value === 'bigint' && key.value >= 0n;
  const step = isIndex ? Number(key.value) : textOf(key);
  const above = pathOf(node.of, isTop);
  return above === undefined || step === undefined ? undefined : [...above, step];
}

/** Refuses an expression that has more of `what` than the limit allows. */
export function refuseOver(refuseAt: RefuseAt, index: number, given: number, limit: number, what: string): void {
  if (given > limit)
    refuseAt(index, `An expression may have at most ${limit} ${what}; this one has ${given}.`, { limit, given });
}
