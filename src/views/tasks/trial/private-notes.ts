/**
 * Finds ways in which a private view's filter lets more through than it seems to
 * (docs/contract/filter-check.md "Private views"). For example, `region != "us"` also passes a null `region`. That may
 * be intended, so it is only a note. Showing a row that the filter rejects is a mistake.
 *
 * The checks fix the results of some leaves (single conditions), and ask whether the filter can still match. Each leaf
 * states its own result for null and for a missing field, so this works for every filter language.
 */
import { type ChangeFeed, DEBEZIUM } from '../../../core/record/change-feeds.js';
import { type Path, pathKey } from '../../../core/record/path.js';
import { MATCH, negate, NO_MATCH, type Truth, UNKNOWN } from '../../../core/record/truth.js';
import { EXPRESSIONS } from '../../../engine/filter/dialect/dialects.js';
import { type Leaf, type Predicate, sourcesOf } from '../../../engine/filter/ir.js';
import type { ExpressionLeaf, Term } from '../../../engine/filter/term.js';
import type { FieldRule } from '../../../engine/rewrite/field-rule.js';
import type { Finding } from '../../../api/filter-request.js';
import { mistake, note } from '../../../api/findings.js';
import { listedText, type RecordPath } from '../../../engine/scan/plan/field-lists.js';
import { type Field, hidesEveryMember, isAt } from './field-tree.js';

type Gap = 'nullValue' | 'missing';

/** A field that passes a test such as `!= "us"` without having a value. */
export interface PassingGap {
  readonly path: Path;
  readonly gaps: readonly Gap[];
}

/** A single condition, with the result that makes the filter match: NO_MATCH under a negation, otherwise MATCH. */
export interface Test {
  readonly leaf: Leaf;
  readonly wanted: Truth;
}

/** Tells whether the object at `steps` may be a change event with its old row in the member `oldRow`. */
export type IsEvent = (steps: readonly string[], oldRow: string) => boolean;

/** The most fields that are checked, and that a note names. Each field costs a walk over the filter. */
export const FIELDS_NAMED_MAX = 16;

const { fieldText } = EXPRESSIONS.writing!;

/** `declared` are the fields of the latest schema, which may rule null out. */
export function passingGaps(root: Predicate, declared: readonly Field[]): PassingGap[] {
  const tests = testsOf(root);
  const passes = ({ leaf, wanted }: Test, path: Path, gap: Gap): boolean => truthAt(leaf, path, gap) === wanted;
  const suspects = tests.flatMap((test) =>
    isNegative(test) ? pathsIn(test.leaf).filter((path) => passes(test, path, 'nullValue')) : [],
  );
  return distinct(suspects).flatMap((path) => {
    const own = tests.filter(({ leaf }) => pathsIn(leaf).some((one) => pathKey(one) === pathKey(path)));
    const gaps = gapsAllowed(path, declared).filter((gap) => {
      // `region == null || region != "us"` asks for null on purpose.
      if (own.some((test) => !isNegative(test) && asksFor(test, gap))) return false;
      const isPassed = own.some((test) => isNegative(test) && passes(test, path, gap));
      return isPassed && mayMatch(root, ({ leaf, wanted }) => (truthAt(leaf, path, gap) ?? wanted) === wanted);
    });
    return gaps.length > 0 ? { path, gaps } : [];
  });
}

export function gapNotes(passing: readonly PassingGap[], dialect: string): Finding[] {
  if (passing.length === 0) return [];
  const names = passing.map(({ path }) => fieldText(path));
  const gaps = new Set(passing.flatMap((one) => one.gaps));
  const state = [gaps.has('nullValue') && 'null', gaps.has('missing') && 'missing'].filter(Boolean).join(' or ');
  const exclusion = dialect === EXPRESSIONS.name ? `, or add \`&& ${names[0]} != null\` to the whole filter` : '';
  const hint =
    `Readers also get the records in which \`${names.join('` or `')}\` is ${state}, because the filter only says what ` +
    `it must not be. If they must not, test for the values that they may get${exclusion}.`;
  return [note('null_passes', hint)];
}

/**
 * Warns if the filter tests only one row of an update, such as `after`, while readers also get the other, `before`.
 * `rule` is the payload's keep/hide/hash rule.
 */
export function rejectedRowNotes(
  feed: ChangeFeed,
  testedRow: 'row' | 'oldRow',
  root: Predicate,
  rule: FieldRule,
  paths: readonly RecordPath[],
  isEvent: IsEvent,
): Finding[] {
  if (feed.row === undefined || feed.oldRow === undefined) return [];
  const { oldRow } = feed;
  const [image, other] = testedRow === 'row' ? [feed.row, oldRow] : [oldRow, feed.row];
  const tested = testsOf(root).flatMap(({ leaf }) => {
    const read = pathsIn(leaf);
    // `before.state != after.state` and `after != null` choose events, and not rows.
    if (read.some((path) => path.includes(other))) return [];
    return read.filter((path) => path.includes(image) && (path.at(-1) !== image || leaf.node === 'expression'));
  });
  const untested = distinct(tested).find((path) => {
    const event = namesIn(eventOf(path, image));
    const ofOther = [...event, other].reduce(ruleBelow, rule);
    return (
      isEvent(event, oldRow) && !hidesEveryMember(ofOther) && mayMatch(root, inAnUpdateOf(feed, path, image, other))
    );
  });
  if (untested === undefined) return [];
  const shown = namesIn([...eventOf(untested, image), other]);
  const row = listedText('payload', shown);
  const fact = `The filter tests \`${fieldText(untested)}\`, but readers also get \`${row}\`. When an update moves a row`;
  if (testedRow === 'oldRow') {
    const form = ' and use as_table = "debezium" (--as-table debezium), which delivers a delete instead';
    const hint =
      `${fact} out of the view, that shows the row as its new owner has it. If they must not see it, test only ` +
      `\`${row}\`${feed === DEBEZIUM ? form : ''}.`;
    return [mistake('after_shows_rejected', hint)];
  }
  const isHashed = ({ list, part, steps }: RecordPath): boolean =>
    list === 'hash' && isAt({ part, steps: steps.slice(0, shown.length) }, { part: 'payload', steps: shown }, false);
  const hint =
    `${fact} into the view, that shows the row as the filter rejected it. If they must not see it, list ` +
    `\`${row}.*\` in \`hide\`${paths.some(isHashed) ? ', and none of its fields in `hash`' : ''}.`;
  return [mistake('before_shows_rejected', `${hint} ${feed.oldRows?.risk ?? ''}`.trimEnd())];
}

/**
 * Returns which tests may hold for an update that moves a row into or out of the view. `path` is a field in the row
 * `tested`, such as `after.org`. Every test of the same field in the row `other` alone is assumed to fail.
 */
function inAnUpdateOf({ updateMark }: ChangeFeed, path: Path, tested: string, other: string): (test: Test) => boolean {
  const event = eventOf(path, tested);
  const image = pathKey([...event, other]);
  const twin = pathKey(path.with(event.length, other));
  return ({ leaf, wanted }) => {
    const known =
      truthIfAmong(leaf, [...event, ...updateMark.path], updateMark.values) ??
      truthIfAmong(leaf, [...event, other], []);
    if (known !== undefined) return known === wanted;
    const read = pathsIn(leaf).map(pathKey);
    if (leaf.node === 'presence' && read[0] === image) return truthOf(leaf.wanted) === wanted;
    return !read.includes(twin) || read.includes(pathKey(path));
  };
}

/** True if the filter may match one of Debezium's events with this `op`. `event` is the event's path in the payload. */
export function mayMatchOperation(root: Predicate, event: Path, op: string): boolean {
  const path = [...event, ...DEBEZIUM.updateMark.path];
  return mayMatch(root, ({ leaf, wanted }) => (truthIfAmong(leaf, path, [op]) ?? wanted) === wanted);
}

/** Returns the truth of an `==`, `!=` or `in` on the field at `path`, if that field equals just these `values`. */
function truthIfAmong(leaf: Leaf, path: Path, values: readonly unknown[]): Truth | undefined {
  if (leaf.node !== 'compare' || !['eq', 'ne', 'in'].includes(leaf.op)) return undefined;
  if (!pathsIn(leaf).some((read) => pathKey(read) === pathKey(path))) return undefined;
  const isEqual = leaf.literals.some((one) => one.kind === 'string' && values.includes(one.value));
  return truthOf(isEqual !== (leaf.op === 'ne'));
}

function eventOf(path: Path, image: string): Path {
  return path.slice(0, path.indexOf(image));
}

export function ruleBelow(rule: FieldRule, name: string): FieldRule {
  return rule.action === 'enter' ? rule.member(name) : rule;
}

/** True if the filter can match while only those tests hold that `mayHold` allows. */
export function mayMatch(predicate: Predicate, mayHold: (test: Test) => boolean, wanted: Truth = MATCH): boolean {
  if (predicate.node === 'not') return mayMatch(predicate.child, mayHold, negate(wanted));
  if (predicate.node !== 'all' && predicate.node !== 'any') return mayHold({ leaf: predicate, wanted });
  const may = (child: Predicate): boolean => mayMatch(child, mayHold, wanted);
  const needsAll = (predicate.node === 'all') === (wanted === MATCH);
  return needsAll ? predicate.children.every(may) : predicate.children.some(may);
}

export function testsOf(predicate: Predicate, wanted: Truth = MATCH): Test[] {
  if (predicate.node === 'not') return testsOf(predicate.child, negate(wanted));
  if (predicate.node !== 'all' && predicate.node !== 'any') return [{ leaf: predicate, wanted }];
  return predicate.children.flatMap((child) => testsOf(child, wanted));
}

/** True for a test that says what a value must not be, other than null. */
function isNegative({ leaf, wanted }: Test): boolean {
  if (leaf.node === 'expression') return equalityIn(leaf)?.ifUnequal === wanted;
  if (leaf.node !== 'compare' && leaf.node !== 'text' && leaf.node !== 'coerce') return false;
  if (leaf.node === 'compare' && leaf.literals.every(({ kind }) => kind === 'null')) return false;
  return wanted === truthOf('op' in leaf && leaf.op === 'ne');
}

function asksFor({ leaf, wanted }: Test, gap: Gap): boolean {
  if (leaf.node === 'presence') return gap === 'missing' && truthOf(!leaf.wanted) === wanted;
  return leaf.node === 'compare' && leaf.literals.some(({ kind }) => kind === 'null') && leaf.undecided[gap] === wanted;
}

/** Returns the leaf's truth if the field at `path` has no value, or undefined if it doesn't read that field. */
function truthAt(leaf: Leaf, path: Path, gap: Gap): Truth | undefined {
  const index = sourcesOf(leaf).findIndex(
    (source) => source.from === 'payload' && pathKey(source.path) === pathKey(path),
  );
  if (index < 0) return undefined;
  switch (leaf.node) {
    case 'presence':
      return truthOf(leaf.wanted === (gap === 'nullValue'));
    case 'constant':
      return leaf.truth;
    case 'some':
      return NO_MATCH;
    case 'expression': {
      // Most operations other than equality can't be evaluated on null.
      const equality = equalityIn(leaf);
      const isOperand = equality?.operands.some((term) => term.term === 'input' && term.index === index);
      return gap === 'nullValue' && isOperand ? equality!.ifUnequal : UNKNOWN;
    }
    default:
      return leaf.undecided[gap];
  }
}

/** For an expression such as `a != b` or `a in list`. */
function equalityIn({ term }: ExpressionLeaf): { operands: readonly Term[]; ifUnequal: Truth } | undefined {
  if (term.term === 'in' || term.term === 'among') return { operands: [term.item], ifUnequal: NO_MATCH };
  if (term.term !== 'relation' || (term.op !== 'eq' && term.op !== 'ne')) return undefined;
  return { operands: [term.left, term.right], ifUnequal: truthOf(term.op === 'ne') };
}

function gapsAllowed(path: Path, declared: readonly Field[]): Gap[] {
  const steps = namesIn(path);
  const way = steps.map((_, at) =>
    declared.find((field) => isAt({ part: 'payload', steps: steps.slice(0, at + 1) }, field, true)),
  );
  const last = way.at(-1);
  const mayBeNull = last === undefined || (last.isNullable ?? !last.isFilled);
  const mayBeMissing = steps.length < path.length || !way.every((field) => field?.isFilled);
  return [...(mayBeNull ? (['nullValue'] as const) : []), ...(mayBeMissing ? (['missing'] as const) : [])];
}

function pathsIn(leaf: Leaf): Path[] {
  return sourcesOf(leaf).flatMap((source) => (source.from === 'payload' ? [source.path] : []));
}

/** Drops the list indexes from a path, because paths of `hide` and of a schema's fields have none. */
export function namesIn(path: Path): string[] {
  return path.filter((step) => typeof step === 'string');
}

function distinct(paths: readonly Path[]): Path[] {
  return [...new Map(paths.map((path) => [pathKey(path), path])).values()].slice(0, FIELDS_NAMED_MAX);
}

function truthOf(holds: boolean): Truth {
  return holds ? MATCH : NO_MATCH;
}
