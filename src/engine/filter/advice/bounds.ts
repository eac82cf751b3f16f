/**
 * Finds the partitions and offsets that a search has to read, from a filter's conditions on `record.partition` and
 * `record.offset` (docs/contract/search.md §1). For `record.partition == 3 && record.offset > 70 && mode == "safe"`,
 * that is partition 3 from offset 71 on.
 *
 * Invariant: those conditions alone exclude every record outside the bounds. Records inside are filtered as usual.
 */
import { type Bounds, hullOf, type NumberRange } from '../../../core/bounds.js';
import { mayExceedWorkLimit } from '../compiled/filter-covers.js';
import { headerFirst, type LoweredFilter, type Predicate, readsPayload } from '../ir.js';
import { MIRRORED, type Relation } from '../term-values.js';
import type { ExpressionLeaf, Term } from '../term.js';

/** Returns undefined if any record may be selected or, with `isInverted`, rejected. */
export function findBounds({ root, validate }: LoweredFilter, isInverted: boolean): Bounds | undefined {
  /** Returns bounds outside of which the node is certainly the opposite of `wanted`, never unknown. */
  const visit = (node: Predicate, wanted: boolean): Bounds | undefined => {
    if (node.node === 'not') return visit(node.child, !wanted);
    if (node.node === 'expression') return boundsOfLeaf(node, wanted);
    if (!('children' in node)) return undefined;
    if ((node.node === 'any') === wanted) {
      const any = node.children.map((child) => visit(child, wanted));
      return any.every((one) => one !== undefined) ? { any } : undefined;
    }
    const deciding = validate === 'candidates' ? node.children : upToFault(headerFirst(node.children));
    const all = deciding.flatMap((child) => visit(child, wanted) ?? []);
    return all.length > 0 ? { all } : undefined;
  };
  return visit(root, !isInverted);
}

/** Drops the conditions after the first that can fault (fail to evaluate): skipping records would hide that fault. */
function upToFault(children: readonly Predicate[]): readonly Predicate[] {
  const first = children.findIndex((child) => readsPayload(child) || mayExceedWorkLimit(child));
  return first < 0 ? children : children.slice(0, first + 1);
}

function boundsOfLeaf({ inputs, term }: ExpressionLeaf, wanted: boolean): Bounds | undefined {
  const [input] = inputs;
  if (inputs.length !== 1 || input?.from !== 'record') return undefined;
  const { field } = input;
  if (field !== 'partition' && field !== 'offset') return undefined;
  const holding = rangesOf(term);
  if (holding === undefined) return undefined;
  const ranges = wanted ? holding : complementOf(holding);
  return field === 'offset' ? { offsets: hullOf(ranges) } : { partitions: ranges };
}

/** For a comparison of one input with integers, returns the ranges of the input for which it holds, ascending. */
function rangesOf(term: Term): NumberRange[] | undefined {
  if (term.term === 'among' && term.item.term === 'input') {
    const values = term.among.map(integerOf);
    if (!values.every((value) => value !== undefined)) return undefined;
    return values.toSorted((a, b) => a - b).flatMap((value) => rangesWhere('eq', value));
  }
  if (term.term !== 'relation') return undefined;
  const [left, right] = [integerOf(term.left), integerOf(term.right)];
  if (term.left.term === 'input' && right !== undefined) return rangesWhere(term.op, right);
  if (term.right.term === 'input' && left !== undefined) return rangesWhere(MIRRORED[term.op], left);
  return undefined;
}

function integerOf(term: Term): number | undefined {
  if (term.term !== 'constant' || typeof term.value !== 'bigint') return undefined;
  const value = Number(term.value);
  return value >= 0 && value < Number.MAX_SAFE_INTEGER ? value : undefined;
}

function rangesWhere(op: Relation, value: number): NumberRange[] {
  switch (op) {
    case 'eq':
      return [{ start: value, end: value + 1 }];
    case 'ne':
      return complementOf(rangesWhere('eq', value));
    case 'lt':
      return [{ start: 0, end: value }];
    case 'lte':
      return [{ start: 0, end: value + 1 }];
    case 'gt':
      return [{ start: value + 1, end: Infinity }];
    case 'gte':
      return [{ start: value, end: Infinity }];
  }
}

/** Takes ascending ranges. */
function complementOf(ranges: readonly NumberRange[]): NumberRange[] {
  const starts = [0, ...ranges.map(({ end }) => end)];
  return starts.map((start, at) => ({ start, end: ranges[at]?.start ?? Infinity }));
}
