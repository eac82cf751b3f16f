/**
 * Finds the equalities that let `equality-index.ts` reject a record without evaluating the filter.
 *
 * An equality is an `eq` or `in` leaf whose literals are all of one kind. It must be the root or a child of a root
 * `all`. For example, `all(mode eq "safe", …)` can't match if `mode` is any other text, even if a sibling is unknown or
 * flags a mismatch. The record is therefore rejected, unless evaluation would hit a fault before the leaf:
 *
 * - Children that don't read the payload run first, so no bad payload comes before a header equality.
 * - On a valid record, only a `regex` or an expression can fault (a text may be too long, or the work too much). An
 *   equality that is evaluated after one is therefore left out.
 * - The caller must check that the header block and the payload are valid.
 */
import { NO_MATCH } from '../../core/record/truth.js';
import {
  forEachLeaf,
  headerFirst,
  type Literal,
  type LoweredFilter,
  type Predicate,
  judgesHeaders,
  readsPayload,
  type Scalar,
  sourcesOf,
  type ValueSource,
} from '../ir.js';
import { mayMatchUndecided } from '../requirement.js';
import { expressionMayFault, isLinear } from './expression/term-faults.js';

export type LiteralKind = Scalar['kind'];

/** A conjunct that the index can look up: the value has to be one of `literals`, which are distinct. */
export interface Equality {
  readonly source: ValueSource;
  readonly kind: LiteralKind;
  readonly literals: readonly Scalar[];
  /** True if a value of another kind is a mismatch that is counted. For a text it never is (see `../requirement.ts`). */
  readonly countsMismatch: boolean;
}

/** What the index needs to know about one filter. */
export interface FilterEqualities {
  readonly onHeaders: readonly Equality[];
  readonly onPayload: readonly Equality[];
  /**
   * The number of leaves that read no payload. If an equality is the only one, it alone decides whether the payload is
   * read.
   */
  readonly headerLeaves: number;
  /** True if the filter validates the whole header block first. */
  readonly judgesHeaders: boolean;
  /**
   * True if an undecided header equality still rejects the record, because no later fault or mismatch can deliver it.
   */
  readonly headerUndecidedRejects: boolean;
  /** The same for an equality on a valid payload. */
  readonly payloadUndecidedRejects: boolean;
}

export function equalitiesOf(filter: LoweredFilter): FilterEqualities {
  const { root } = filter;
  const onHeaders: Equality[] = [];
  const onPayload: Equality[] = [];
  for (const child of root.node === 'all' ? headerFirst(root.children) : [root]) {
    const equality = equalityOf(child);
    if (equality?.source.from === 'header') onHeaders.push(equality);
    else if (equality !== undefined) onPayload.push(equality);
    if (hasBoundedText(child)) break;
  }
  let headerLeaves = 0;
  forEachLeaf(root, (leaf) => {
    if (!readsPayload(leaf)) headerLeaves += 1;
  });
  // A record whose root is at best unknown is rejected, unless a mismatch is flagged and the policy lets that pass.
  const rejectsUnknown = filter.mismatchPolicy === 'reject';
  return {
    onHeaders,
    onPayload,
    headerLeaves,
    judgesHeaders: judgesHeaders(filter),
    headerUndecidedRejects: rejectsUnknown && !readsPayload(root) && !hasBoundedText(root),
    payloadUndecidedRejects: rejectsUnknown && !hasBoundedText(root),
  };
}

/** Returns a key that is the same for identical literals. */
export function literalKey({ kind, ...rest }: Scalar): string {
  return `${kind} ${'value' in rest ? String(rest.value) : ''}`;
}

/** Returns the node as an equality, or undefined if the index can't use it. */
export function equalityOf(node: Predicate): Equality | undefined {
  if (node.node !== 'compare' || (node.op !== 'eq' && node.op !== 'in')) return undefined;
  const { source, undecided } = node;
  const literals = node.numbers === 'doubles' ? node.literals.map(asDouble) : node.literals;
  const kind = literals[0]?.kind;
  // A null literal is expected to match a null value, and the index handles that case itself.
  if (mayMatchUndecided(kind === 'null' ? { ...undecided, nullValue: NO_MATCH } : undecided)) return undefined;
  if (source.from !== 'payload' && source.from !== 'header') return undefined;
  if (kind === undefined || kind === 'array' || kind === 'object') return undefined;
  const distinct = new Map<string, Scalar>();
  for (const literal of literals) {
    if (literal.kind !== kind) return undefined;
    distinct.set(literalKey(literal), literal);
  }
  return {
    source,
    kind,
    literals: [...distinct.values()],
    countsMismatch: undecided.flagsMismatch && kind !== 'string',
  };
}

/** Converts an integer to a double for the `doubles` rule, by which `1` and `1.0` are the same value. */
function asDouble(literal: Literal): Literal {
  return literal.kind === 'integer' ? { kind: 'double', value: Number(literal.value) } : literal;
}

/** Returns true if the subtree may fault on a valid record: in a regex or in an expression. */
export function hasBoundedText(node: Predicate): boolean {
  let found = false;
  forEachLeaf(node, (leaf) => {
    found ||= leaf.node === 'text' && leaf.kind === 'regex';
    found ||= leaf.node === 'expression' && expressionMayFault(leaf);
  });
  return found;
}

/** Returns true if the slots of the headers are all that the subtree needs, and it is quick enough to run untimed. */
export function isQuickOnHeaders(node: Predicate): boolean {
  let holds = true;
  forEachLeaf(node, (leaf) => {
    holds &&= sourcesOf(leaf).every(({ from }) => from === 'header');
    holds &&= leaf.node !== 'expression' || isLinear(leaf.term);
  });
  return holds;
}
