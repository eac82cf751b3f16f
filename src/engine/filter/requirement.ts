/**
 * Derives a filter's *requirement*: the texts and fields that a record must have in order to match. For
 * `table == "orders" && region == 7 && qty > 5`, `table` must be "orders" and `region` must have a value.
 *
 * The index and the prefilter reject a record that fails the requirement without looking at its other fields, so they
 * can't know whether `qty` has the wrong type. Therefore a mismatch is counted in `left_out` only if the record meets
 * the requirement. Both evaluators test the requirement from this file, so counts don't depend on optimizations.
 */
import { MATCH, NO_MATCH } from '../../core/record/truth.js';
import type { CompareLeaf, Leaf, Predicate, Undecided } from './ir.js';
import { loneSearchOf, makesEntries, operandsOf, type Term } from './term.js';

/** Returns a predicate that matches the records that meet the requirement. It reads nothing that `root` doesn't. */
export function deriveRequirement(root: Predicate): Predicate {
  const values = conjunctsOf(root).flatMap((leaf) => (leaf.node === 'compare' ? valueTestOf(leaf) : []));
  return { node: 'all', children: [...requiredTexts(root), ...values] };
}

/** Returns leaves that must all match for `root` to match, and that only match values with certain texts in them. */
export function requiredTexts(root: Predicate): Leaf[] {
  return conjunctsOf(root).flatMap((leaf): Leaf[] => {
    if (leaf.node === 'expression' && loneSearchOf(leaf)) return [leaf];
    if (leaf.node === 'expression')
      return textTermsOf(leaf.term).flatMap((term) => (usesMadeEntries(term) ? [] : { ...leaf, term }));
    return textsOf(leaf).length > 0 ? [leaf] : [];
  });
}

/** Text that a matching value contains, and whether the value must start or end with it. */
export interface RequiredText {
  readonly text: string;
  readonly isStart: boolean;
  readonly isEnd: boolean;
}

/** Returns texts of which every match of the leaf contains at least one, or an empty list if there are none. */
export function textsOf(leaf: Leaf): readonly RequiredText[] {
  if (leaf.node === 'expression') return textsOfTerm(leaf.term);
  if (leaf.node === 'compare') {
    const { op, literals, undecided } = leaf;
    if (mayMatchUndecided(undecided) || (op !== 'eq' && op !== 'in' && op !== 'prefix' && op !== 'contains')) return [];
    const texts = literals.map((literal) => (literal.kind === 'string' ? literal.value : null));
    return toRequiredTexts(texts, op === 'eq' || op === 'in' ? 'equals' : op);
  }
  if (leaf.node !== 'text' || leaf.caseInsensitive || mayMatchUndecided(leaf.undecided)) return [];
  return leaf.kind === 'glob' || leaf.kind === 'regex' ? [] : toRequiredTexts([leaf.pattern], leaf.kind);
}

/** Returns true if a leaf can match a value that is missing, null or of another type. */
export function mayMatchUndecided({ missing, nullValue, incomparable }: Undecided): boolean {
  return missing === MATCH || nullValue === MATCH || incomparable === MATCH;
}

export function conjunctsOf(node: Predicate): Leaf[] {
  if (node.node === 'all') return node.children.flatMap(conjunctsOf);
  return node.node === 'any' || node.node === 'not' ? [] : [node];
}

/** For an equality, returns the test that its field has a value. Null counts only if the equality matches null. */
function valueTestOf(leaf: CompareLeaf): CompareLeaf[] {
  const { op, undecided } = leaf;
  if ((op !== 'eq' && op !== 'in') || undecided.missing === MATCH) return [];
  const hasValue: Undecided = { ...undecided, missing: NO_MATCH, incomparable: MATCH, flagsMismatch: false };
  return [{ ...leaf, op: 'ne', literals: [{ kind: 'null' }], undecided: hasValue }];
}

/**
 * Returns terms that are true whenever `term` is, and that each ask only for a text. For example,
 * `items.exists(i, i.sku == "A-1" && i.qty > 5)` gives `items.exists(i, i.sku == "A-1")`.
 */
function textTermsOf(term: Term): Term[] {
  if (term.term === 'and') return term.operands.flatMap(textTermsOf);
  if (term.term !== 'quantify') return textsOfTerm(term).length > 0 ? [term] : [];
  if (term.quantifier === 'all') return [];
  return textTermsOf(term.where).map((where) => ({ ...term, quantifier: 'exists', where }));
}

/** True if the term builds a list or map. `ref.split("/")[1] == "tags"` needs no value "tags" in the record. */
function usesMadeEntries(term: Term): boolean {
  return makesEntries(term) || operandsOf(term).some(usesMadeEntries);
}

function textsOfTerm(term: Term): RequiredText[] {
  switch (term.term) {
    case 'quantify':
      return term.quantifier === 'all' ? [] : textsOfTerm(term.where);
    case 'relation':
      return term.op === 'eq' ? [...textsIn(term.left, [term.right]), ...textsIn(term.right, [term.left])] : [];
    case 'among':
      return textsIn(term.item, term.among);
    case 'in':
      return textsIn(term.of, [term.item]);
    case 'call': {
      const { textTest } = term.callee;
      return textTest === undefined ? [] : textsIn(term.args[0]!, [term.args[1]!], textTest);
    }
    default:
      return [];
  }
}

type TextPosition = 'equals' | 'prefix' | 'suffix' | 'contains';

/** Returns the string constants in `others`, but only if the first term is read from the record, not computed. */
function textsIn({ term }: Term, others: readonly Term[], position: TextPosition = 'equals'): RequiredText[] {
  if (term !== 'input' && term !== 'member' && term !== 'variable') return [];
  const values = others.map((other) => (other.term === 'constant' ? other.value : null));
  return toRequiredTexts(values, position);
}

/** Returns nothing unless all values are texts. */
function toRequiredTexts(values: readonly unknown[], position: TextPosition): RequiredText[] {
  if (!values.every((value) => typeof value === 'string')) return [];
  const isStart = position === 'equals' || position === 'prefix';
  const isEnd = position === 'equals' || position === 'suffix';
  return values.map((text) => ({ text, isStart, isEnd }));
}
