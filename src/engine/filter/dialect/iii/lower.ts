/**
 * Lowers an `iii` tree to the IR. The leaves are two-valued, with these results if there is nothing to compare
 * (docs/contract/iii-filter.md §3, §4):
 *
 * | operator | absent | null | another type |
 * |---|---|---|---|
 * | `$eq`, `$in` | no match | match if the literal or an item is null | no match |
 * | `$ne` | match | match unless the literal is null | match |
 * | `$gt` … `$lte`, `$prefix` | no match | no match | no match |
 *
 * The input is the normal form, not the filter as written. Filters with the same digest are therefore run, cached and
 * explained alike, and all required conditions end up in the root `all`, where the index looks for them.
 * Reordering changes no result, because every leaf is decided and reads the payload.
 */
import { DEPTH_MAX } from '../../../../core/limits/limits.js';
import { MATCH, NO_MATCH, type Truth } from '../../../../core/record/truth.js';
import type { FilterOptions } from '../compiled-filter.js';
import { payloadBytesMaxOf } from '../../advice/cost.js';
import type { CompareOp, ValueLeaf, LoweredFilter, Predicate, Undecided, ValueSource } from '../../ir.js';
import { payloadSource } from '../steps.js';
import {
  type CompareName,
  ELEMENT,
  type IiiClause,
  type ParsedIiiFilter,
  type IiiOperator,
  type IiiPath,
} from './tree.js';

const OPS = {
  $eq: 'eq',
  $ne: 'ne',
  $gt: 'gt',
  $gte: 'gte',
  $lt: 'lt',
  $lte: 'lte',
  $in: 'in',
  $nin: 'in',
  $prefix: 'prefix',
} as const satisfies Record<CompareName, CompareOp>;

const PAYLOAD: ValueSource = { from: 'payload', path: [] };
const THE_ELEMENT: ValueSource = { from: 'element', steps: [], written: ELEMENT };

/** The runnable form of a validated filter in normal form. */
export function lowerIii(filter: ParsedIiiFilter, digest: string, options: FilterOptions): LoweredFilter {
  const { codec, schemaRefs, faultPolicy, foreignPolicy, mismatchPolicy, document } = options;
  const root = new Lowering(document).filter(filter, PAYLOAD);
  return {
    digest,
    codec,
    faultPolicy,
    foreignPolicy,
    mismatchPolicy,
    schemaRefs,
    ...(options.readerSchema === undefined ? {} : { readerSchema: options.readerSchema }),
    payloadBytesMax: payloadBytesMaxOf(root),
    depthMax: DEPTH_MAX,
    heedsHeaders: true,
    isLenient: true,
    root,
  };
}

/** Returns the leaf that an operator lowers to, or undefined if it is not a single test. */
export function operatorLeaf(operator: IiiOperator): ValueLeaf | undefined {
  const predicate = new Lowering('payload').operator(operator, THE_ELEMENT, THE_ELEMENT);
  return predicate.node === 'compare' || predicate.node === 'presence' || predicate.node === 'some'
    ? predicate
    : undefined;
}

class Lowering {
  private readonly document: FilterOptions['document'];

  constructor(document: FilterOptions['document']) {
    this.document = document;
  }

  /** `around` is the payload or the element that the filter tests. Constant leaves use it as their source. */
  filter({ clauses }: ParsedIiiFilter, around: ValueSource): Predicate {
    if (clauses.length === 0) return constant(MATCH, around);
    return group(
      'all',
      clauses.flatMap((clause) => this.clause(clause, around)),
    );
  }

  private clause(clause: IiiClause, around: ValueSource): readonly Predicate[] {
    switch (clause.node) {
      case 'or':
        // An empty filter makes the whole `$or` match. The node limit doesn't count empty filters, so they must not
        // cost any time per record.
        if (clause.filters.some(({ clauses }) => clauses.length === 0)) return [constant(MATCH, around)];
        return [
          group(
            'any',
            clause.filters.map((filter) => this.filter(filter, around)),
          ),
        ];
      case 'not': {
        const child = this.filter(clause.filter, around);
        // Cancel double negations on elements, because `ELEMENT_WORK_MAX` only budgets for the leaves.
        const isDoubleNegation = around.from === 'element' && child.node === 'not';
        return [isDoubleNegation ? child.child : { node: 'not', child }];
      }
      case 'path': {
        const source = this.sourceOf(clause.path);
        return clause.operators.map((operator) =>
          source === undefined ? constant(truthOfAbsent(operator), around) : this.operator(operator, source, around),
        );
      }
    }
  }

  operator(operator: IiiOperator, source: ValueSource, around: ValueSource): Predicate {
    if (operator.name === '$exists') return { node: 'presence', source, wanted: operator.wanted };
    if (operator.name === '$any') return { node: 'some', source, where: this.where(operator) };
    const { name, literals } = operator;
    if (literals.length === 0) return constant(truthOfAbsent(operator), around);
    const undecided = undecidedOf(
      name,
      literals.some(({ kind }) => kind === 'null'),
    );
    const leaf = { node: 'compare', source, op: OPS[name], literals, numbers: 'doubles', undecided } as const;
    return name === '$nin' ? { node: 'not', child: leaf } : leaf;
  }

  /** Returns the condition on elements, or null if any element will do. */
  private where({ where }: IiiOperator & { readonly name: '$any' }): Predicate | null {
    if (where.form === 'filter')
      return where.filter.clauses.length === 0 ? null : this.filter(where.filter, THE_ELEMENT);
    return group(
      'all',
      where.operators.map((operator) => this.operator(operator, THE_ELEMENT, THE_ELEMENT)),
    );
  }

  /** Returns undefined for a root that records never have. */
  private sourceOf({ root, steps, text }: IiiPath): ValueSource | undefined {
    if (root === ELEMENT) return { from: 'element', steps, written: text };
    if (this.document === 'payload') return payloadSource([{ key: root, index: -1 }, ...steps], text);
    if (root === 'input') return payloadSource(steps, text);
    return root === 'metadata' ? { from: 'metadata', steps, written: text } : undefined;
  }
}

/** Builds a group. Flattens nested groups of the same kind, and returns a single child as it is. */
function group(node: 'all' | 'any', parts: readonly Predicate[]): Predicate {
  const children = parts.flatMap((part) => (part.node === node ? part.children : [part]));
  return children.length === 1 ? children[0]! : { node, children };
}

function constant(truth: Truth, source: ValueSource): Predicate {
  return { node: 'constant', source, truth };
}

/** Returns an operator's truth for an absent path. With an empty list, that is also its truth for every value. */
function truthOfAbsent(operator: IiiOperator): Truth {
  const { name } = operator;
  return name === '$ne' || name === '$nin' || (name === '$exists' && !operator.wanted) ? MATCH : NO_MATCH;
}

function undecidedOf(name: CompareName, hasNull: boolean): Undecided {
  const otherwise = name === '$ne' ? MATCH : NO_MATCH;
  const nullValue = hasNull === (name === '$ne') ? NO_MATCH : MATCH;
  return { missing: otherwise, nullValue, incomparable: otherwise, flagsMismatch: false };
}
