/**
 * The funnel of a preview answers "why did nothing match?" (docs/guides/search-a-topic.md "The funnel"). It counts the
 * results at each node of a filter, under the same short-circuit evaluation that a scan uses.
 *
 * The funnel only observes the reference evaluator. Judging and counting are separate steps, because a record that
 * stops a page must not be counted.
 *
 * Invariants:
 * - At every node, match + no match + unknown + unjudged + not reached equals the number of records counted.
 * - Mismatches are included in unknown.
 * - A record that was evaluated and rejected is attributed to exactly one node.
 * - Memory depends on the number of nodes and `EXAMPLE_OFFSETS_MAX`, not on the number of records.
 */
import { EXAMPLE_OFFSETS_MAX } from '../../../core/limits/limits.js';
import { MATCH, NO_MATCH, UNKNOWN } from '../../../core/record/truth.js';
import type { Truth } from '../../../core/record/truth.js';
import {
  type Outcome,
  PACKED,
  type Reason,
  REASON_NAMES,
  reasonOf,
  REJECTED,
  TYPE_MISMATCH,
  verdictOf,
} from '../../../core/record/verdict.js';
import { NO_REASON } from '../../../core/record/verdict.js';
import { headerFirst } from '../ir.js';
import type { EvaluationLimits, Predicate } from '../ir.js';
import { isUnjudged, type Evaluator } from '../reference/evaluate.js';
import type { EvaluatedRecord } from '../reference/record-values.js';
import { type Caption, captionOf } from './labels.js';

/** The first few records of a kind. */
export interface Examples {
  /** Their offsets. */
  readonly examples: number[];
  /** The same records with where they come from, such as the partition, if the caller gave that. */
  example_places?: { readonly offset: number }[];
}

/** Counts of one node. Its examples are records that it rejected. */
export interface NodeCounts extends Examples {
  match: number;
  noMatch: number;
  unknown: number;
  /** The part of `unknown` in which a leaf at or below the node saw a type it can't compare. */
  mismatch: number;
  /** The node was reached, and the record could not be judged there (a broken payload, another codec). */
  unjudged: number;
  /** Evaluation skipped the node, because a sibling decided or an earlier node couldn't be evaluated. */
  notReached: number;
  /** Records that this node rejected; see {@link Funnel.count}. */
  rejected: number;
}

/** Records that could not be judged for one reason. */
export interface UnjudgedCounts extends Examples {
  readonly reason: string;
  records: number;
}

/** A funnel as plain data, so that another worker can continue it. `nodes` is in written order, parents first. */
export interface FunnelState {
  records: number;
  readonly unjudged: UnjudgedCounts[];
  readonly nodes: NodeCounts[];
}

/** A node of the finished funnel, mirroring the expression. */
export interface FunnelNode extends Caption {
  readonly counts: NodeCounts;
  /** The children of `all`, `any` or `not` in written order. Undefined for a leaf. */
  readonly children: readonly FunnelNode[] | undefined;
}

/** The results that a node can have besides a truth. */
const NOT_REACHED = -1;
const UNJUDGED = 3;
type Result = Truth | typeof UNJUDGED | typeof NOT_REACHED;

export class Funnel {
  readonly state: FunnelState;
  readonly #evaluator: Evaluator;
  readonly #nodeIndexes = new Map<Predicate, number>();
  readonly #results: Result[];
  readonly #mismatched: boolean[];
  #outcome: Outcome = 0;

  /** Starts a new funnel, or continues from `state`. */
  constructor(evaluator: Evaluator, state: FunnelState | null) {
    this.#evaluator = evaluator;
    forEachNode(evaluator.filter.root, (node) => this.#nodeIndexes.set(node, this.#nodeIndexes.size));
    const nodeIndexes = [...this.#nodeIndexes.values()];
    this.#results = nodeIndexes.map(() => NOT_REACHED);
    this.#mismatched = nodeIndexes.map(() => false);
    this.state = state ?? { records: 0, unjudged: [], nodes: nodeIndexes.map(() => noCounts()) };
  }

  /** Evaluates a record as a scan would and remembers each node's result. Counts nothing. */
  judge(record: EvaluatedRecord, limits: EvaluationLimits): Outcome {
    this.#results.fill(NOT_REACHED);
    this.#mismatched.fill(false);
    this.#outcome = this.#evaluator.evaluate(record, limits, (node, result, isMismatched) => {
      const nodeIndex = this.#nodeIndexes.get(node)!;
      this.#results[nodeIndex] = isUnjudged(result) ? UNJUDGED : result;
      this.#mismatched[nodeIndex] = isMismatched;
    });
    // A header block that does not parse stops the evaluation before its first node.
    if (this.#results[0] === NOT_REACHED) this.#results[0] = UNJUDGED;
    return this.#outcome;
  }

  /**
   * Counts the record that was judged last.
   *
   * A rejected record is attributed to the first node in evaluation order whose result alone kept the root from
   * matching. Children come before parents, so this is the deepest such node. For `all` it is the failing child. For
   * `any` it is the `any` itself, since every child had to fail. Below a `not` the two are swapped. A record that was
   * rejected without being evaluated (it has another codec, say) is counted under its reason instead.
   */
  count(offset: number, origin?: object): void {
    const { state } = this;
    state.records += 1;
    state.nodes.forEach((counts, nodeIndex) => this.#countNode(counts, nodeIndex));
    const reason = reasonOf(this.#outcome);
    if (this.#results[0] === UNJUDGED || reason === PACKED) {
      addExample(this.#countUnjudged(reason), offset, origin);
    } else if (verdictOf(this.#outcome) === REJECTED && (reason === NO_REASON || reason === TYPE_MISMATCH)) {
      const counts = state.nodes[this.#nodeIndexes.get(this.#rejecter(this.#evaluator.filter.root, false))!]!;
      counts.rejected += 1;
      addExample(counts, offset, origin);
    }
  }

  /** Returns the counts so far as a labelled tree. */
  tree(): FunnelNode {
    return this.#node(this.#evaluator.filter.root);
  }

  #node(predicate: Predicate): FunnelNode {
    const children = childrenOf(predicate)?.map((child) => this.#node(child));
    return {
      ...captionOf(this.#evaluator.filter, predicate),
      counts: this.state.nodes[this.#nodeIndexes.get(predicate)!]!,
      children,
    };
  }

  #countNode(counts: NodeCounts, nodeIndex: number): void {
    switch (this.#results[nodeIndex]!) {
      case MATCH:
        counts.match += 1;
        break;
      case NO_MATCH:
        counts.noMatch += 1;
        break;
      case UNKNOWN:
        counts.unknown += 1;
        if (this.#mismatched[nodeIndex]!) counts.mismatch += 1;
        break;
      case UNJUDGED:
        counts.unjudged += 1;
        break;
      default:
        counts.notReached += 1;
    }
  }

  #countUnjudged(reason: Reason): UnjudgedCounts {
    const name = REASON_NAMES[reason];
    let counts = this.state.unjudged.find((known) => known.reason === name);
    if (counts === undefined) this.state.unjudged.push((counts = { reason: name, records: 0, examples: [] }));
    counts.records += 1;
    return counts;
  }

  /** Finds the node that rejected the record, starting at one that kept the root from matching. See {@link count}. */
  #rejecter(predicate: Predicate, isNegated: boolean): Predicate {
    const children = childrenOf(predicate);
    if (children === undefined) return predicate;
    if (predicate.node === 'not') return this.#rejecter(children[0]!, !isNegated);
    // A single child can make an `all` or a negated `any` fail. In the other cases it takes every child.
    const oneSettles = (predicate.node === 'all') !== isNegated || children.length === 1;
    if (!oneSettles) return predicate;
    const wanted = isNegated ? NO_MATCH : MATCH;
    const settling = headerFirst(children).find((child) => this.#results[this.#nodeIndexes.get(child)!] !== wanted)!;
    return this.#rejecter(settling, isNegated);
  }
}

function noCounts(): NodeCounts {
  return {
    match: 0,
    noMatch: 0,
    unknown: 0,
    mismatch: 0,
    unjudged: 0,
    notReached: 0,
    rejected: 0,
    examples: [],
  };
}

/** Adds a record unless the list is full. `origin` says where it is from, such as its partition. */
export function addExample(to: Examples, offset: number, origin: object | undefined): void {
  if (to.examples.length >= EXAMPLE_OFFSETS_MAX) return;
  to.examples.push(offset);
  if (origin !== undefined) (to.example_places ??= []).push({ ...origin, offset });
}

/** Calls `visit` on every node in written order, parents first. */
function forEachNode(predicate: Predicate, visit: (node: Predicate) => void): void {
  visit(predicate);
  for (const child of childrenOf(predicate) ?? []) forEachNode(child, visit);
}

function childrenOf(predicate: Predicate): readonly Predicate[] | undefined {
  switch (predicate.node) {
    case 'all':
    case 'any':
      return predicate.children;
    case 'not':
      return [predicate.child];
    default:
      return undefined;
  }
}
