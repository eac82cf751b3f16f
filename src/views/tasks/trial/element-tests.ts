/**
 * Warns of a private view whose filter tests only some elements of a list of objects, as
 * `rows.exists(r, r.org == "acme")` and `rows[0].org == "acme"` do (docs/contract/filter-check.md "Lists"). A matching
 * record is delivered with the whole list, so readers get the other elements too.
 *
 * That is right for an order with its items, or a trade with its parties. So the finding is a mistake only if the
 * elements are database rows in a change event, and no other condition could limit the record to one owner.
 */
import { pathKey } from '../../../core/record/path.js';
import { MATCH, NO_MATCH } from '../../../core/record/truth.js';
import { EXPRESSIONS } from '../../../engine/filter/dialect/dialects.js';
import type { Predicate } from '../../../engine/filter/ir.js';
import { forEachTerm } from '../../../engine/filter/term.js';
import { readsOf } from '../../../engine/filter/term-reads.js';
import { INT_MIN } from '../../../engine/filter/term-values.js';
import type { FieldRule } from '../../../engine/rewrite/field-rule.js';
import type { Finding } from '../../../api/filter-request.js';
import { findingAt } from '../../../api/findings.js';
import { hidesEveryMember } from './field-tree.js';
import { FIELDS_NAMED_MAX, mayMatch, ruleBelow, type Test, testsOf } from './private-notes.js';

type Steps = readonly string[];

/** A test of the field `member` in elements of `list`. */
interface ElementTest extends Test {
  readonly list: Steps;
  readonly member: Steps;
}

const { fieldText } = EXPRESSIONS.writing!;

/** Canal's fields that tell the kind of change, not its owner. `table` isn't one: a table may belong to one tenant. */
const OF_KIND: readonly unknown[] = ['type', 'isDdl'];

/** `rule` is the payload's keep/hide/hash rule. `rows` is the path of a change event's list of rows, if it has one. */
export function elementFindings(root: Predicate, rule: FieldRule, rows: Steps | undefined): Finding[] {
  const partial = partialTests(root);
  return Array.from(new Map(partial.map(({ list }) => [pathKey(list), list]))).flatMap(([key, list]) => {
    const areRows = rows !== undefined && pathKey(rows) === key;
    const tests = partial.filter((test) => pathKey(test.list) === key && (areRows || !mayReadMap(test)));
    if (tests.length === 0 || hidesEveryMember(list.reduce(ruleBelow, rule))) return [];
    const others = testsOf(root).filter((one) => !tests.some(({ leaf }) => leaf === one.leaf));
    const limiting = others.filter((one) => (isOfAll(one) || namesValue(one)) && isRequired(one, root));
    // `size(rows) == 1`, `rows.all(r, r.org == "acme")` and `database == "acme"` may leave no foreign row.
    const isLimited = limiting
      .flatMap(({ leaf }) => readsOf(leaf))
      .some(({ part, path }) => part !== 'payload' || !OF_KIND.includes(path[list.length - 1]));
    const cause = areRows ? ' This feed puts all rows of a statement into one record, whoever owns them.' : '';
    const hint =
      `The filter tests only some elements of \`${fieldText(list)}\`, but readers get all of them.${cause} If elements ` +
      `can have different owners, add \`&& ${agreementOf(list, tests)}\` to the whole filter, in CEL. Nobody gets a ` +
      'mixed record then, so to lose no element, write one record for each.';
    return findingAt(areRows && !isLimited ? 'mistake' : 'note', 'other_elements', hint);
  });
}

/** Returns the tests of only some elements, unless a required `all(…)` tests the same field in every element. */
function partialTests(root: Predicate): ElementTest[] {
  const tests = testsOf(root).flatMap(elementTestsIn);
  const placeOf = ({ list, member }: ElementTest): string => JSON.stringify([list, member]);
  const covered = new Set(tests.filter((test) => isOfAll(test) && isRequired(test, root)).map(placeOf));
  return tests.filter((test) => !isOfAll(test) && !covered.has(placeOf(test))).slice(0, FIELDS_NAMED_MAX);
}

function elementTestsIn(test: Test): ElementTest[] {
  return readsOf(test.leaf).flatMap(({ part, path }) => {
    const list = leadingNames(path);
    const member = leadingNames(path.slice(list.length + 1));
    return part === 'payload' && member.length > 0 ? { ...test, list, member } : [];
  });
}

function leadingNames(path: readonly unknown[]): Steps {
  const end = path.findIndex((step) => typeof step !== 'string');
  return (end < 0 ? path : path.slice(0, end)) as Steps;
}

/** True for `prices[region].net`, whose path looks like one through a list. */
function mayReadMap({ leaf }: Test): boolean {
  let isComputed = false;
  if (leaf.node === 'expression')
    forEachTerm(leaf.term, (term) => (isComputed ||= term.term === 'member' && term.key.term !== 'constant'));
  return isComputed;
}

/** True for `all(…)` and `!exists(…)`. */
function isOfAll({ leaf, wanted }: Test): boolean {
  if (leaf.node !== 'expression') return leaf.node === 'some' && wanted === NO_MATCH;
  return leaf.term.term === 'quantify' && leaf.term.quantifier === (wanted === MATCH ? 'all' : 'exists');
}

/**
 * Writes the condition that all elements are equal in the tested fields. It names no value, so it suits every tenant.
 */
function agreementOf(list: Steps, tests: readonly ElementTest[]): string {
  const variable = list[0] === 'e' ? 'x' : 'e';
  const equalities = tests.map(
    ({ member }) => `${fieldText(member, variable)} == ${fieldText([...list, 0, ...member])}`,
  );
  return `${fieldText(list)}.all(${variable}, ${[...new Set(equalities)].join(' && ')})`;
}

/**
 * True for `a == 1` and `a in [1, 2]`. Also true for `a >= ""`, which replaces `a == "acme"` when one tenant's filter
 * is checked for all tenants (`ofAnyTenant`).
 */
function namesValue({ leaf, wanted }: Test): boolean {
  const names = (op: string, operand: object | undefined): boolean =>
    op === 'eq' ||
    op === 'in' ||
    (op === 'gte' && 'value' in operand! && (operand.value === '' || operand.value === INT_MIN));
  if (wanted !== MATCH) return false;
  if (leaf.node === 'compare') return names(leaf.op, leaf.literals[0]);
  return leaf.node === 'expression' && leaf.term.term === 'relation' && names(leaf.term.op, leaf.term.right);
}

function isRequired({ leaf }: Test, root: Predicate): boolean {
  return !mayMatch(root, (one) => one.leaf !== leaf);
}
