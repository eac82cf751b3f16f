/**
 * Derives what a record must contain for a filter to match it, whatever its codec.
 *
 * `table == "orders" && qty > 5` has two clauses, and a record that lacks either can't match. `a == "x" || b == "y"`
 * has one clause with two texts. `not` has none.
 */
import type { ValueRead } from '../../../codec/schema-source.js';
import { RECORD_WORK_MAX } from '../../../../core/limits/expression-limits.js';
import { REGEX_SUBJECT_BYTES_FLOOR } from '../../../../core/limits/limits.js';
import { type Path, pathKey } from '../../../../core/record/path.js';
import { type CompareLeaf, forEachLeaf, type Leaf, type LoweredFilter, type Predicate } from '../../ir.js';
import { conjunctsOf, mayMatchUndecided, type RequiredText, requiredTexts, textsOf } from '../../requirement.js';
import { payloadReadsOf } from '../../term-reads.js';
import { type ExpressionLeaf, loneSearchOf, type SearchInput } from '../../term.js';
import { byteWorkOf } from '../../text/text-work.js';
import { expressionMayFault, isLinear } from '../expression/term-faults.js';

export interface WantedText extends RequiredText {
  readonly kind: 'text';
  /** The text is in a string at or below this path. */
  readonly path: Path;
  /** The values that the condition with this text reads. */
  readonly reads: readonly ValueRead[];
  /** The key whose value begins with the text, if that is known. */
  readonly key?: string | undefined;
  /** Set if the text may also be in the record's key or headers. */
  readonly search?: SearchInput;
}

/** A number that is in the range when rounded down or up. `x > 5` gives 6 to infinity, and 5.5 rounds up to 6. */
export interface WantedNumber {
  readonly kind: 'number';
  readonly key: string;
  readonly low: number;
  readonly high: number;
}

export type Wanted = WantedText | WantedNumber | { readonly kind: 'key'; readonly key: string };

export type Clause = readonly Wanted[];

export function clausesOf(filter: LoweredFilter): Clause[] {
  // With `pass`, a record may be delivered because a condition can't be decided, whatever bytes the record contains.
  if (filter.mismatchPolicy === 'pass') return [];
  return filter.validate === 'candidates' ? clausesOfNode(filter.root) : exactClausesOf(filter.root);
}

function clausesOfNode(node: Predicate): Clause[] {
  switch (node.node) {
    case 'not':
      return [];
    case 'all':
      return node.children.flatMap(clausesOfNode);
    case 'any': {
      const choices = node.children.map(clausesOfNode);
      return choices.some((clauses) => clauses.length === 0) ? [] : joinClauses(choices);
    }
    default: {
      const values = [
        ...requiredTexts(node).flatMap(textClauseOf),
        ...(node.node === 'compare' ? numberClauseOf(node) : []),
      ];
      return values.length > 0 ? values : keyClauseOf(node);
    }
  }
}

/**
 * Returns up to two clauses for an OR of `choices`. The first joins the first clause of every choice, and the second
 * joins their second clauses. A choice with only one clause gives it to both.
 */
export function joinClauses<Item>(choices: readonly (readonly (readonly Item[])[])[]): Item[][] {
  const ranks = choices.some((clauses) => clauses.length > 1) ? [0, 1] : [0];
  return ranks.map((rank) => choices.flatMap((clauses) => clauses[rank] ?? clauses[0]!));
}

/**
 * With `validate: "all"`, a record is ruled out only if it is valid and at most `faultlessSubjectBytes` long, and no
 * fault or count may be lost. So the filter must not be able to fault on such a record, and a record that lacks a clause
 * must have no mismatch that is counted (see `../../requirement.ts`).
 */
function exactClausesOf(root: Predicate): Clause[] {
  let mayFault = false;
  let workLeft = RECORD_WORK_MAX;
  const paths = new Set<string>();
  const expressions: ExpressionLeaf[] = [];
  forEachLeaf(root, (leaf) => {
    // A Kafka header can have any length, so it may be too long for a regex or a charged leaf.
    const isCostly = (leaf.node === 'text' && leaf.kind === 'regex') || byteWorkOf(leaf) > 0;
    mayFault ||= isCostly && leaf.node !== 'expression' && leaf.source.from === 'header';
    workLeft -= byteWorkOf(leaf) * REGEX_SUBJECT_BYTES_FLOOR;
    if (leaf.node === 'expression') expressions.push(leaf);
    for (const input of leaf.node === 'expression' ? leaf.inputs : [])
      if (input.from === 'search') workLeft -= (input.byteWork ?? 0) * REGEX_SUBJECT_BYTES_FLOOR;
    paths.add(leaf.node === 'compare' && leaf.source.from === 'payload' ? pathKey(leaf.source.path) : '');
  });
  const share = workLeft / expressions.length;
  mayFault ||= workLeft < 0;
  mayFault ||= expressions.some((leaf) => expressionMayFault(leaf, REGEX_SUBJECT_BYTES_FLOOR, share));
  const numbers = conjunctsOf(root).flatMap((leaf) =>
    leaf.node === 'compare' && (leaf.op === 'eq' || leaf.op === 'in' || paths.size === 1) ? numberClauseOf(leaf) : [],
  );
  return mayFault ? [] : [...requiredTexts(root).flatMap(textClauseOf), ...numbers];
}

function textClauseOf(leaf: Leaf): Clause[] {
  const reads = payloadReadsOf(leaf);
  if (leaf.node !== 'expression') {
    if (leaf.source.from !== 'payload') return [];
    const { path } = leaf.source;
    return [
      textsOf(leaf).map((text) => ({
        kind: 'text',
        ...text,
        path,
        reads,
        key: text.isStart ? keyOf(leaf) : undefined,
      })),
    ];
  }
  const search = loneSearchOf(leaf);
  if (search)
    return [
      search.texts.map((text) => ({ kind: 'text', text, isStart: false, isEnd: false, path: [], reads, search })),
    ];
  // A linear expression (`isLinear`) parses no JSON inside a string, so each text it finds is a string of the payload.
  const paths = leaf.inputs.flatMap((input) => (input.from === 'payload' ? [input.path] : []));
  if (paths.length < leaf.inputs.length || !isLinear(leaf.term)) return [];
  return [textsOf(leaf).map((text) => ({ kind: 'text', ...text, path: paths.length === 1 ? paths[0]! : [], reads }))];
}

/** Uses only literals that are compared by value with numbers of up to 15 digits, whatever `leaf.numbers` says. */
function numberClauseOf(leaf: CompareLeaf): Clause[] {
  const { op, literals, numbers, undecided } = leaf;
  const key = keyOf(leaf);
  const values = literals.map((one) => (one.kind === 'integer' || one.kind === 'double' ? Number(one.value) : NaN));
  const isPlain = numbers !== 'spelled' && values.every((value) => Math.abs(value) < Number.MAX_SAFE_INTEGER);
  if (key === undefined || !isPlain || values.length === 0 || mayMatchUndecided(undecided)) return [];
  if (op === 'ne' || op === 'contains' || op === 'prefix') return [];
  return [
    values.map((value) => ({
      kind: 'number',
      key,
      low: op === 'gt' ? Math.floor(value) + 1 : op === 'lt' || op === 'lte' ? -Infinity : Math.ceil(value),
      high: op === 'lt' ? Math.ceil(value) - 1 : op === 'gt' || op === 'gte' ? Infinity : Math.floor(value),
    })),
  ];
}

/** If a condition can't match without its field, the record must at least contain the field's key. */
function keyClauseOf(leaf: Leaf): Clause[] {
  const key = keyOf(leaf);
  const needsField = leaf.node === 'presence' ? leaf.wanted : 'undecided' in leaf && !mayMatchUndecided(leaf.undecided);
  return key !== undefined && needsField ? [[{ kind: 'key', key }]] : [];
}

function keyOf(leaf: Leaf): string | undefined {
  const last = leaf.node !== 'expression' && leaf.source.from === 'payload' ? leaf.source.path.at(-1) : undefined;
  return typeof last === 'string' ? last : undefined;
}
