/**
 * For views with `as_table`: finds the *doubts* of a filter, the cases in which a condition can't be trusted on a
 * database row. A column may be absent, have another type, or hold Debezium's placeholder in place of its value. A
 * document may lack any field, but a row has all its table's columns, even NULL ones, so absence means a schema change.
 *
 * An absent column is no doubt if the filter tests it with `has()`, or if the row has a *twin* of it. Twins are the
 * columns in which two branches of an `||` differ, as in `region == "eu" || area == "eu"`. Nor is it one in the new row
 * of an update if the producer has only left out a NULL (`lostColumnTest`).
 */
import { type Path, pathKey } from '../../../core/record/path.js';
import { COLUMN_CHANGED, FAULT, OLD_ROW_UNSURE, outcome } from '../../../core/record/verdict.js';
import { type Outcome, UNAVAILABLE_VALUE } from '../../../core/record/verdict.js';
import { parametersAt } from '../functions/call.js';
import type { ValueType } from '../functions/value-types.js';
import { EVERYTHING, forEachLeaf, type Leaf, type Literal, type Predicate, sourcesOf } from '../ir.js';
import { payloadReadsOf } from '../term-reads.js';
import { type ExpressionLeaf, forEachTerm, operandsOf, type Term } from '../term.js';
import {
  absenceTest,
  infiniteTimeTest,
  lostColumnTest,
  maybeUnchangedTest,
  objectTest,
  oddTextTest,
  placeholderTest,
  retypedTest,
  rowOf,
  testedPaths,
} from './event-tests.js';
import { otherEncodingTests, otherFormTests } from './other-forms.js';

export const CHANGED = outcome(FAULT, COLUMN_CHANGED);
export const UNSURE = outcome(FAULT, OLD_ROW_UNSURE);
export const UNAVAILABLE = outcome(FAULT, UNAVAILABLE_VALUE);

const KINDS_OF_TYPES: Partial<Record<ValueType, Literal['kind']>> = {
  'a string': 'string',
  'an integer': 'double',
  'a double': 'double',
  'a condition': 'boolean',
};

export interface Doubt {
  /** A cache key: equal doubts have the same name. */
  readonly name: string;
  readonly kind: string;
  readonly result: Outcome;
  readonly column: Path;
  /** Builds the predicate that matches if the doubt applies. It is lazy, since most views share another view's test. */
  readonly test: () => Predicate;
  /** The doubt doesn't apply if the record's schema declares one of these columns: Protobuf omits NULL values. */
  readonly unlessDeclared: readonly Path[];
}

/** A leaf of the filter, with any `!` above it. */
export interface Condition {
  readonly name: string;
  readonly test: Predicate;
  readonly columns: readonly Path[];
  /** The columns that the condition tests with `has()`. */
  readonly presenceTested: readonly Path[];
  readonly doubts: readonly Doubt[];
  /** True for an expression on whole columns. There, only a type mismatch reveals that a column's type changed. */
  readonly computes: boolean;
  /** Set if a bad value can cause a mismatch too, as in `int("abc")`. Matches if a changed type or format caused it. */
  readonly misfit: Predicate | undefined;
  /** Set for an expression. Matches if the expression reads an infinite time, which may have caused a mismatch. */
  readonly infinity: Predicate | undefined;
}

/** The filter's tree of `&&` and `||`, with each `!` pushed down into the conditions. A number indexes a condition. */
export type Logic = number | { readonly isAny: boolean; readonly children: readonly Logic[] };

/** Splits a filter into its conditions. With `ofEvents` (Debezium's events), only `before` and `after` are rows. */
export function splitConditions(root: Predicate, ofEvents: boolean): { logic: Logic; conditions: Condition[] } {
  const conditions: Condition[] = [];
  const optional = new Set(presenceTestedColumns(root).map(pathKey));
  const literals = literalsByColumn(root);
  const columnsOf = (node: Predicate): Path[] =>
    distinct(payloadReadsOf(node).flatMap(({ path }) => columnOf(path, ofEvents)));

  const conditionOf = (leaf: Leaf, isNegated: boolean, twinsOf: TwinsOf): Condition => {
    const [columns, presenceTested] = [columnsOf(leaf), presenceTestedColumns(leaf)];
    const tested = testedPaths(leaf).filter((path) => !ofEvents || columnOf(path, true).length > 0);
    const doubts = tested.map((path) => doubtOf('placeholder', UNAVAILABLE, path, () => placeholderTest(path)));
    for (const column of columns) {
      const names = [column, ...twinsOf(column)];
      // An absent column matches nothing, so a condition that asks for NULL would silently miss the row.
      const isAbsent = mayAskForNull(leaf, isNegated) ? absenceTest : lostColumnTest;
      // In `has(a) ? a == 1 : b == 1`, either may be absent.
      if (!optional.has(pathKey(column)) && presenceTested.length === 0)
        doubts.push(
          doubtOf(isAbsent === absenceTest ? 'absent' : 'lost', CHANGED, column, () => isAbsent(names), names),
        );
      const kinds = [...(literals.get(pathKey(column)) ?? [])].toSorted();
      if (kinds.length > 0 && kindsOf(leaf).length > 0)
        doubts.push(doubtOf(`no ${kinds.join()}`, CHANGED, column, () => retypedTest(column, kinds)));
      if (ofEvents && column.at(-2) === 'before')
        doubts.push(doubtOf('null', UNSURE, column, () => maybeUnchangedTest(column)));
    }
    const computes = leaf.node === 'expression' && columns.length > 0 && !looksInside(leaf, ofEvents);
    const test: Predicate = isNegated ? { node: 'not', child: leaf } : leaf;
    const misfit = computes ? buildMisfitTest(leaf) : undefined;
    const infinity = leaf.node === 'expression' ? buildInfinityTest(leaf) : undefined;
    return {
      name: `condition ${isNegated} ${textOf(leaf)}`,
      test,
      columns,
      presenceTested,
      doubts,
      computes,
      misfit,
      infinity,
    };
  };

  const logicOf = (node: Predicate, isNegated: boolean, outer: TwinsOf): Logic => {
    if (node.node === 'not') return logicOf(node.child, !isNegated, outer);
    if (node.node !== 'all' && node.node !== 'any') return conditions.push(conditionOf(node, isNegated, outer)) - 1;
    const isAny = (node.node === 'any') !== isNegated;
    const shapes = node.children.map((child) =>
      (isAny ? columnsOf(child) : []).map((column) => ({ column, shape: shapeOf(child, column) })),
    );
    const twinsIn = (at: number, column: Path): Path[] => {
      const own = shapes[at]!.find((one) => pathKey(one.column) === pathKey(column));
      return shapes.flat().flatMap((one) => (one !== own && one.shape === own?.shape ? [one.column] : []));
    };
    const children = node.children.map((child, at) =>
      logicOf(child, isNegated, (column) => [...outer(column), ...twinsIn(at, column)]),
    );
    return { isAny, children };
  };
  return { logic: logicOf(root, false, () => []), conditions };
}

/** Builds one quick predicate that matches if any of the doubts might apply to a record. */
export function buildQuickDoubtTest(doubts: readonly Doubt[]): Predicate {
  const texts = doubts.filter(({ kind }) => kind === 'no string').map(({ column }) => column);
  const isOfText = ({ column, result }: Doubt): boolean =>
    result !== UNSURE && texts.some((text) => pathKey(text) === pathKey(column));
  const others = doubts.filter((doubt) => !isOfText(doubt));
  return { node: 'any', children: [...texts.map(oddTextTest), ...others.map(({ test }) => test())] };
}

type TwinsOf = (column: Path) => Path[];

function doubtOf(kind: string, result: Outcome, column: Path, test: Doubt['test'], unlessDeclared: Path[] = []): Doubt {
  return { name: JSON.stringify([kind, column, unlessDeclared]), kind, result, column, test, unlessDeclared };
}

/** Returns the column that a path leads into, as a list of one, or an empty list if there is none. */
function columnOf(path: readonly (Path[number] | null)[], ofEvents: boolean): Path[] {
  const row = rowOf(path);
  const name = path[row.length];
  const isInRow = !ofEvents || row.at(-1) === 'before' || row.at(-1) === 'after';
  return typeof name === 'string' && isInRow ? [[...row, name]] : [];
}

/** True for a condition such as `note == null`. */
function mayAskForNull(leaf: Leaf, isNegated: boolean): boolean {
  if (leaf.node === 'compare')
    return leaf.literals.some(({ kind }) => kind === 'null') && (leaf.op === 'ne') === isNegated;
  let hasNull = false;
  if (leaf.node === 'expression')
    forEachTerm(leaf.term, (term) => (hasNull ||= term.term === 'constant' && term.value === null));
  return hasNull;
}

/** Returns the columns whose presence is tested with `has()` or `in`. */
function presenceTestedColumns(root: Predicate): Path[] {
  const presenceTested: (Path[number] | null)[][] = [];
  forEachLeaf(root, (leaf) => {
    if (needsOptional(leaf)) return;
    for (const { path, member } of payloadReadsOf(leaf))
      if (member !== undefined) presenceTested.push([...path, member]);
    if (leaf.node === 'presence' && leaf.source.from === 'payload') presenceTested.push([...leaf.source.path]);
    if (leaf.node !== 'expression') return;
    forEachTerm(leaf.term, (term) => {
      const input = term.term === 'present' ? leaf.inputs[term.index] : undefined;
      if (input?.from === 'payload') presenceTested.push([...input.path]);
    });
  });
  return presenceTested.flatMap((path) => columnOf(path, false).filter(({ length }) => length === path.length));
}

/** True for `a.?b.value()`, which tests for `b` only to fail without it. It is short for `has(a.b) ? a.b : {}.none`. */
function needsOptional(leaf: Leaf): boolean {
  let isFound = false;
  if (leaf.node === 'expression')
    forEachTerm(leaf.term, (term) => {
      isFound ||= term.term === 'member' && term.of.term === 'map' && term.of.items.length === 0;
    });
  return isFound;
}

/** The types of the literals that each column is compared with. Any of them is fine: `a == 1 || a == true` has two. */
function literalsByColumn(root: Predicate): Map<string, Set<Literal['kind']>> {
  const kinds = new Map<string, Set<Literal['kind']>>();
  forEachLeaf(root, (leaf) => {
    if (leaf.node === 'expression' || leaf.source.from !== 'payload') return;
    const key = pathKey(leaf.source.path);
    kinds.set(key, new Set([...(kinds.get(key) ?? []), ...kindsOf(leaf)]));
  });
  return kinds;
}

function kindsOf(leaf: Leaf): Literal['kind'][] {
  if (leaf.node === 'text') return ['string'];
  return leaf.node === 'compare' ? leaf.literals.flatMap(({ kind }) => (kind === 'null' ? [] : kind)) : [];
}

/** Builds `Condition.misfit`: matches if a function or operator gets a column of a type or format that it rejects. */
function buildMisfitTest({ term: root, inputs }: ExpressionLeaf): Predicate | undefined {
  const children: Predicate[] = [];
  let mayFailByValue = false;
  forEachTerm(root, (term) => {
    mayFailByValue ||= term.term === 'arithmetic' || term.term === 'call' || term.term === 'matches_computed';
    if (term.term === 'call') children.push(...formTestsOf(term, inputs));
    for (const [at, operand] of operandsOf(term).entries()) {
      const input = operand.term === 'input' ? inputs[operand.index] : undefined;
      const kinds = kindsTaken(term, at);
      if (input?.from !== 'payload' || kinds.length === 0) continue;
      const isAtom: Predicate = { node: 'not', child: objectTest(input.path) };
      // If `timestamp(at, "ms")` fails, the number is out of range, so the column's unit must have changed.
      if (term.term === 'call' && term.words.length > 0) children.push(EVERYTHING.root);
      else children.push({ node: 'all', children: [retypedTest(input.path, kinds), isAtom] });
    }
  });
  return mayFailByValue ? { node: 'any', children } : undefined;
}

function buildInfinityTest(leaf: ExpressionLeaf): Predicate | undefined {
  const paths = new Map(payloadReadsOf(leaf).map(({ path }) => [JSON.stringify(path), path]));
  return paths.size === 0 ? undefined : { node: 'any', children: [...paths.values()].map(infiniteTimeTest) };
}

function formTestsOf(call: Term & { term: 'call' }, inputs: ExpressionLeaf['inputs']): Predicate[] {
  const tests: Predicate[] = [];
  for (const operand of operandsOf(call))
    forEachTerm(operand, (term) => {
      const input = term.term === 'input' ? inputs[term.index] : undefined;
      const testsOf = term === operand ? otherFormTests : otherEncodingTests;
      if (input?.from === 'payload') tests.push(...testsOf(call.callee.name, input.path));
    });
  return tests;
}

function kindsTaken(term: Term, at: number): Literal['kind'][] {
  if (term.term !== 'call') return term.term === 'arithmetic' ? ['double'] : [];
  return parametersAt(term.overloads, at).flatMap(({ types }) => types.flatMap((type) => KINDS_OF_TYPES[type] ?? []));
}

/** True if the leaf reads inside a JSON column. Types there vary by row, so a mismatch shows no schema change. */
function looksInside(leaf: Leaf & { node: 'expression' }, ofEvents: boolean): boolean {
  let isInside = payloadReadsOf(leaf).some(({ path }) => path.length > (columnOf(path, ofEvents)[0] ?? path).length);
  forEachTerm(leaf.term, (term) => (isInside ||= term.term === 'call' && term.callee.name === 'json'));
  return isInside;
}

/** Describes a branch without the name of `column` and without `has()` tests. Equal shapes reveal twin columns. */
function shapeOf(node: Predicate, column: Path): string {
  if (node.node === 'not') return `!${shapeOf(node.child, column)}`;
  if (node.node === 'all' || node.node === 'any') {
    const shapes = node.children.map((child) => shapeOf(child, column)).filter((shape) => shape !== '');
    return shapes.length === 1 ? shapes[0]! : `${node.node}(${shapes.toSorted().join()})`;
  }
  if (node.node === 'presence' || (node.node === 'expression' && node.term.term === 'has')) return '';
  const own = sourcesOf(node).filter((one) => one.from === 'payload' && column.every((s, at) => one.path[at] === s));
  if (own.length === 0) return textOf(node);
  if (node.node !== 'expression') return textOf({ ...node, source: { from: 'header', key: '' } });
  return own.reduce((text, one) => text.replaceAll(('written' in one && one.written) || '?', '?'), node.text);
}

/** Serializes a predicate as a cache key. Predicates with the same key mean the same. */
export function textOf(predicate: Predicate): string {
  return JSON.stringify(predicate, (key, value: unknown) =>
    key === 'term' ? undefined : typeof value === 'bigint' ? String(value) : value,
  );
}

function distinct(paths: readonly Path[]): Path[] {
  return [...new Map(paths.map((path) => [pathKey(path), path])).values()];
}
