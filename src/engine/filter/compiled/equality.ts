/**
 * Finds the equalities that let `equality-index.ts` reject a record without evaluating the filter.
 *
 * An equality is an `eq` or `in` leaf whose literals are all of one kind. It must be the root or a child of a root
 * `all`. For example, `all(mode eq "safe", …)` can't match if `mode` is any other text, even if a sibling is unknown or
 * flags a mismatch. The record is therefore rejected, unless evaluation would hit a fault before the leaf:
 *
 * - Children that don't read the payload run first, so no bad payload comes before a header equality.
 * - On a valid record, only a `regex`, an expression or a leaf with `byteWork` can fault, for too much work. Such
 *   a leaf is a *hazard*. An equality that is evaluated after a hazard is not indexed. The exception is a payload
 *   equality after hazards that read no payload: those always run first, so the index tests them itself.
 * - The caller must check that the header block and the payload are valid.
 */
import { MATCH, NO_MATCH } from '../../../core/record/truth.js';
import {
  type ConstantLeaf,
  forEachLeaf,
  type Literal,
  type LoweredFilter,
  type Predicate,
  judgesHeaders,
  readsPayload,
  type Scalar,
  sourcesOf,
  type TextLeaf,
  type ValueSource,
} from '../ir.js';
import { mayMatchUndecided } from '../requirement.js';
import { type ExpressionLeaf, operandsOf, type Term, type TermInput } from '../term.js';
import { createChargeLeaf } from '../text/text-work.js';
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

/** An equality on a computed text or integer, like `record.key.org == "a"` or `int(headers.org) == 7`. */
export interface ComputedEquality extends Pick<Equality, 'kind' | 'literals'> {
  /** The expression that computes the value. Two subjects with the same `text` compute the same value. */
  readonly subject: ExpressionLeaf;
}

export type Hazard = ExpressionLeaf | TextLeaf | ConstantLeaf;

/** Faults if the payload can't be read. */
const PAYLOAD_HAZARD: Hazard = { node: 'constant', source: { from: 'payload', path: [] }, truth: MATCH };

/** What the index needs to know about one filter. */
export interface FilterEqualities {
  readonly onHeaders: readonly Equality[];
  readonly onPayload: readonly Equality[];
  /** Each is a hazard itself, so a filter has at most one. */
  readonly computed: readonly ComputedEquality[];
  /**
   * The number of leaves that read no payload. If an equality is the only one, it alone decides whether the payload is
   * read.
   */
  readonly headerLeaves: number;
  /** True if the filter validates the whole header block first. */
  readonly judgesHeaders: boolean;
  /** The hazards in the children that read no payload. They come before every equality on the payload. */
  readonly earlyHazards: readonly Hazard[];
  /** The hazards still evaluated if a header equality is unknown, and if an equality on a valid payload is. */
  readonly headerUndecided: readonly Hazard[];
  readonly payloadUndecided: readonly Hazard[];
}

/** A cache, because all filters of a program are compiled again whenever one filter is added. */
const known = new WeakMap<LoweredFilter, FilterEqualities>();

export function equalitiesOf(filter: LoweredFilter): FilterEqualities {
  if (!known.has(filter)) known.set(filter, findEqualities(filter));
  return known.get(filter)!;
}

function findEqualities(filter: LoweredFilter): FilterEqualities {
  const { root } = filter;
  const [early, late] = phasesOf(root);
  const hazards = hazardsOf(root);
  let headerLeaves = 0;
  forEachLeaf(root, (leaf) => {
    if (!readsPayload(leaf)) headerLeaves += 1;
  });
  return {
    onHeaders: equalitiesIn(early),
    onPayload: equalitiesIn(late),
    computed: early
      .filter(hasHazard)
      .slice(0, 1)
      .flatMap((child) => computedEqualityOf(child) ?? []),
    headerLeaves,
    judgesHeaders: judgesHeaders(filter),
    earlyHazards: early.flatMap(hazardsOf),
    headerUndecided: late.length === 0 ? hazards : [PAYLOAD_HAZARD, ...hazards],
    payloadUndecided: hazards,
  };
}

/** Returns the conjuncts that read no payload, and those that do. */
function phasesOf(root: Predicate): [Predicate[], Predicate[]] {
  const children = root.node === 'all' ? root.children : [root];
  return [children.filter((child) => !readsPayload(child)), children.filter(readsPayload)];
}

/** Returns the equalities before the first hazard. */
function equalitiesIn(children: readonly Predicate[]): Equality[] {
  const end = children.findIndex(hasHazard);
  return children.slice(0, end < 0 ? undefined : end).flatMap((child) => equalityOf(child) ?? []);
}

/** Returns a key that is the same for identical literals. */
export function literalKey(literal: Scalar): string {
  return `${literal.kind} ${'value' in literal ? String(literal.value) : ''}`;
}

/** Returns a key that is equal for hazards that fault on the same records, given the same `payloadKey`. */
export function hazardKey(leaf: Hazard): string {
  return JSON.stringify(leaf.node === 'expression' ? [leaf.text, leaf.workMax] : leaf);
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

/**
 * Like `equalityOf`, for a CEL expression. The index computes the subject within the budget `QUICK_WORK_MAX`. Each leaf
 * has at least four times that budget, so if the index succeeds, the filter's own comparison can't run out and fault.
 */
export function computedEqualityOf(node: Predicate): ComputedEquality | undefined {
  if (node.node !== 'expression') return undefined;
  const { term, inputs } = node;
  if (term.term !== 'among' && (term.term !== 'relation' || term.op !== 'eq')) return undefined;
  const isMirrored = term.term === 'relation' && term.left.term === 'constant';
  const [subject, ...others] = isMirrored ? operandsOf(term).toReversed() : operandsOf(term);
  const text = subjectText(subject!, inputs);
  const values = [...new Set(others.map((other) => (other.term === 'constant' ? other.value : null)))];
  if (text === undefined || values.length === 0) return undefined;
  const leaf = { ...node, term: subject!, text };
  if (values.every((value) => typeof value === 'string'))
    return { subject: leaf, kind: 'string', literals: values.map((value) => ({ kind: 'string', value })) };
  if (values.every((value) => typeof value === 'bigint'))
    return { subject: leaf, kind: 'integer', literals: values.map((value) => ({ kind: 'integer', value })) };
  return undefined;
}

/** Describes the key, a value in it or a header, inside any functions of one argument. Other terms give undefined. */
function subjectText(term: Term, inputs: readonly TermInput[]): string | undefined {
  if (term.term === 'input') {
    const input = inputs[term.index]!;
    const part = input.from === 'record' ? input.field : input.from;
    return ['key', 'stored_key', 'header'].includes(part) ? JSON.stringify(input) : undefined;
  }
  if (term.term !== 'bytes' && (term.term !== 'call' || term.args.length !== 1)) return undefined;
  const inner = subjectText(operandsOf(term)[0]!, inputs);
  return (
    inner &&
    (term.term === 'bytes'
      ? `${inner} as bytes`
      : `${term.callee.name}(${[inner, ...term.words, term.isLenientJson, term.isVersion1].join()})`)
  );
}

/** Converts an integer to a double for the `doubles` rule, by which `1` and `1.0` are the same value. */
function asDouble(literal: Literal): Literal {
  return literal.kind === 'integer' ? { kind: 'double', value: Number(literal.value) } : literal;
}

/** Returns true if the subtree may fault on a valid record. */
export function hasHazard(node: Predicate): boolean {
  return hazardsOf(node).length > 0;
}

function hazardsOf(node: Predicate): Hazard[] {
  const hazards: Hazard[] = [];
  forEachLeaf(node, (leaf) => {
    if (leaf.node === 'text' && leaf.kind === 'regex') hazards.push(leaf);
    if ('byteWork' in leaf) hazards.push(createChargeLeaf(leaf));
    if (leaf.node === 'expression' && expressionMayFault(leaf)) hazards.push(leaf);
  });
  return hazards;
}

/** True if the subtree reads only named headers, and is quick enough to run without checking the time limit. */
export function isQuickOnHeaders(node: Predicate): boolean {
  let holds = true;
  forEachLeaf(node, (leaf) => {
    holds &&= sourcesOf(leaf).every(({ from }) => from === 'header');
    holds &&= leaf.node !== 'expression' || isLinear(leaf.term);
  });
  return holds;
}
