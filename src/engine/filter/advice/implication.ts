/**
 * Proves that one filter selects every record that another does. Both must read records in the same way.
 *
 * A condition is true, false or unknown, so `a || !a` doesn't always hold. Each `not` is therefore pushed down to the
 * leaves, where it becomes the claim "this leaf is false". What remains is `and` and `or` of claims, which hold or don't.
 *
 * Invariant: a proof is never wrong, but a true implication may find none. It takes no account of a branch that exceeds
 * a limit, or reads an encrypted or packed value, before the branch that selects the record.
 */
import { MATCH, negate, NO_MATCH, type Truth } from '../../../core/record/truth.js';
import { WorkBudget } from '../../../core/work-budget.js';
import { forEachLeaf, headerFirst, type Leaf, type Predicate } from '../ir.js';
import { needsValidPayload } from '../term.js';
import { casesOf, type Claim, claimOf, type ProofSetting, claimImplies } from './leaf-implication.js';

/** A unit takes about a microsecond. Turning 60 conditions `id == …` into one `in` needs half of this. */
const PROOF_WORK_MAX = 200_000;

type Formula = (Group | { readonly kind: 'claim'; readonly claim: Claim }) & {
  /** True if evaluating it can meet a payload that doesn't decode. */
  readonly decodes: boolean;
};

interface Group {
  readonly kind: 'and' | 'or';
  /** In the order of evaluation. */
  readonly parts: readonly Formula[];
}

/** True only if `wide` matches every record that `narrow` matches. */
export function implies(narrow: Predicate, wide: Predicate, setting: Omit<ProofSetting, 'budget'>): boolean {
  const budget = new WorkBudget(PROOF_WORK_MAX);
  return proves(conjunctsOf(formulaOf(narrow, MATCH)), formulaOf(wide, MATCH), { ...setting, budget });
}

/** True for the filter `true`. */
export function matchesEverything(root: Predicate): boolean {
  return conjunctsOf(formulaOf(root, MATCH)).length === 0;
}

/** Returns the formula that holds if the predicate has this truth. An empty `and` always holds, and an empty `or` never. */
function formulaOf(predicate: Predicate, truth: Truth): Formula {
  if (predicate.node === 'not') return formulaOf(predicate.child, negate(truth));
  let decodes = false;
  forEachLeaf(predicate, (leaf) => (decodes ||= decodesPayload(leaf)));
  if (predicate.node === 'all' || predicate.node === 'any') {
    const kind = (predicate.node === 'all') === (truth === MATCH) ? 'and' : 'or';
    return { kind, parts: headerFirst(predicate.children).map((child) => formulaOf(child, truth)), decodes };
  }
  const constant = predicate.node === 'expression' && predicate.term.term === 'constant' && predicate.term;
  if (constant && typeof constant.value === 'boolean')
    return { kind: (constant.value ? MATCH : NO_MATCH) === truth ? 'and' : 'or', parts: [], decodes };
  return { kind: 'claim', claim: claimOf(predicate, truth), decodes };
}

function decodesPayload(leaf: Leaf): boolean {
  return leaf.node === 'expression' ? needsValidPayload(leaf) : leaf.source.from !== 'header';
}

function conjunctsOf(formula: Formula): Formula[] {
  return formula.kind === 'and' ? formula.parts.flatMap(conjunctsOf) : [formula];
}

function proves(facts: readonly Formula[], goal: Formula, setting: ProofSetting): boolean {
  if (!setting.budget.spend(facts.length + 1)) return false;
  if (goal.kind === 'and') return goal.parts.every((part) => proves(facts, part, setting));
  const claims = facts.filter((fact) => fact.kind === 'claim');
  const isProven =
    goal.kind === 'claim'
      ? claims.some(({ claim }) => claimImplies(claim, goal.claim, setting))
      : reachedParts(goal, facts).some((part) => proves(part.kind === 'and' ? facts : claims, part, setting));
  // Case split: each branch of an `or` is combined only with the plain claims. Other `or`s would each double the work.
  return (
    isProven ||
    facts.some((fact) => {
      const others = claims.filter((other) => other !== fact);
      return branchesOf(fact, goal, setting)?.every((branch) =>
        proves([...others, ...conjunctsOf(branch)], goal, setting),
      );
    })
  );
}

/** Returns the parts that are surely evaluated. A decoding failure ends evaluation, unless the facts rule one out. */
function reachedParts({ parts }: Group, facts: readonly Formula[]): readonly Formula[] {
  const first = parts.findIndex(({ decodes }) => decodes);
  return first === -1 || facts.some(hasDecoded) ? parts : parts.slice(0, first + 1);
}

function hasDecoded(fact: Formula): boolean {
  if (fact.kind === 'claim') return fact.decodes;
  return fact.kind === 'and' ? fact.parts.some(hasDecoded) : fact.parts.every(hasDecoded);
}

/** Splits a fact into cases, of which at least one holds. An `in` is split into its items only for an `or` goal. */
function branchesOf(fact: Formula, goal: Formula, setting: ProofSetting): readonly Formula[] | undefined {
  if (fact.kind !== 'claim') return fact.parts;
  const cases = goal.kind === 'or' ? casesOf(fact.claim, setting) : [];
  return cases.length === 0 ? undefined : cases.map((claim) => ({ ...fact, claim }));
}
