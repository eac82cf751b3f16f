/**
 * Finds the covers (`covers.ts`) that let `filter-index.ts` reject a record without evaluating the filter.
 *
 * For example, `all(mode eq "safe", …)` can't match if `mode` is any other text, even if a sibling is unknown or flags a
 * mismatch. The record is therefore rejected, unless evaluation would hit a fault before that leaf:
 *
 * - A leaf that reads the payload faults if that is broken. Children that don't read it run first.
 * - On a valid record, only a `regex`, an expression or a leaf with `byteWork` can fault, for too much work.
 * - The caller must check that the header block is valid.
 */
import { MATCH, NO_MATCH } from '../../../core/record/truth.js';
import {
  type CompareLeaf,
  headerFirst,
  judgesHeaders,
  keyRulesOf,
  type Leaf,
  type Literal,
  type LoweredFilter,
  type Predicate,
  readsPayload,
  readsTypedHeaders,
  type Scalar,
  type TextLeaf,
  type ValueLeaf,
  type ValueSource,
  forEachLeaf,
} from '../ir.js';
import { mayMatchUndecided, requiredTexts, textsOf } from '../requirement.js';
import { quickSubjectBytesOf } from '../text/pattern-bound.js';
import { findRequiredLiterals } from '../text/pattern-literals.js';
import { byteWorkOf, createChargeLeaf } from '../text/text-work.js';
import {
  type Check,
  type Condition,
  type Cover,
  createRange,
  distinctValues,
  internName,
  joinByAnd,
  joinByOr,
  type KeyKind,
  type Keys,
  type KeyValue,
  NONE,
  type Subject,
} from './covers.js';
import { expressionMayFault } from './expression/term-faults.js';
import { payloadKey } from './payload-key.js';
import { describeExpression, nameOf } from './term-covers.js';

/** Fails if the payload can't be read. */
export const PAYLOAD_CHECK: Check = {
  name: 'payload',
  leaf: { node: 'constant', source: { from: 'payload', path: [] }, truth: MATCH },
  findsFaults: true,
};

export interface FilterCover extends Cover {
  /**
   * True for an equality of a field or header that every match needs, with no leaf that may fault before it in its own
   * part of the record. Looking that up is no slower than evaluating it, so it is indexed even if no other filter is
   * like it.
   */
  readonly isPlain: boolean;
}

/** What the index needs to know about one filter. */
export interface FilterCovers extends Condition {
  readonly covers: readonly FilterCover[];
  /**
   * The number of leaves that read no payload. If an equality is the only one, it alone decides whether the payload is
   * read.
   */
  readonly headerLeaves: number;
  /** True if the filter validates the whole header block first. */
  readonly judgesHeaders: boolean;
  /** True if a child that reads no payload, and so runs first, may exceed its work limit. */
  readonly mayFaultEarly: boolean;
}

/** A cache, because all filters of a program are compiled again whenever one filter is added. */
const known = new WeakMap<LoweredFilter, FilterCovers>();

export function coversOf(filter: LoweredFilter): FilterCovers {
  if (!known.has(filter)) known.set(filter, findCovers(filter));
  return known.get(filter)!;
}

function findCovers(filter: LoweredFilter): FilterCovers {
  const { root } = filter;
  let headerLeaves = 0;
  let byteWork = 0;
  forEachLeaf(root, (leaf) => {
    if (!readsPayload(leaf)) headerLeaves += 1;
    byteWork += byteWorkOf(leaf);
  });
  const { covers, checks } = describe(root, { filter, byteWork, lists: NONE });
  const children = root.node === 'all' ? root.children : [root];
  return {
    covers: covers.map(finishCover),
    checks,
    headerLeaves,
    judgesHeaders: judgesHeaders(filter),
    mayFaultEarly: children.some((child) => !readsPayload(child) && mayExceedWorkLimit(child)),
  };
}

/** True if the index can look the filter up, at least among many filters that are like it. */
export function hasCover(root: Predicate): boolean {
  return describe(root, { byteWork: 0, lists: NONE }).covers.length > 0;
}

/** Drops the checks that the cover's own lookups make anyway. */
function finishCover({ keys, before: all, isExact }: Cover): FilterCover {
  const isMadeAnyway = (check: Check): boolean =>
    keys.some(({ subject, readsPayload: isOnPayload }) =>
      check === PAYLOAD_CHECK ? isOnPayload : subject.via === 'term' && subject.leaf.text === check.probe?.leaf.text,
    );
  const kept = all.filter((check) => !isMadeAnyway(check));
  const before = kept.length === 0 ? NONE : kept;
  const first = keys[0]!;
  const isPlain =
    isSlotEquality(first) &&
    first.countsMismatch !== 'always' &&
    before.every(({ leaf }) => first.readsPayload && !readsPayload(leaf));
  return { keys, before, isPlain, isExact: isExact && before === NONE };
}

/** True for keys that `literal-table.ts` can find in a slot. */
export function isSlotEquality({ subject, kind, values }: Keys): boolean {
  return subject.via === 'slot' && subject.ignoresCase !== true && kind === values[0]!.kind && kind !== 'range';
}

interface Place {
  /** Without a filter, the names of keys are incomplete. */
  readonly filter?: LoweredFilter;
  /** What all leaves of the filter together are charged for a byte of text. */
  readonly byteWork: number;
  /** The lists of the `some` leaves around the node. */
  readonly lists: readonly ValueSource[];
}

function describe(node: Predicate, place: Place): Condition {
  switch (node.node) {
    case 'all':
    case 'any': {
      const children = headerFirst(node.children).map((child) => describe(child, place));
      return node.node === 'all' ? joinByAnd(children, place.lists.length) : joinByOr(children);
    }
    case 'not':
      return { ...describe(node.child, place), covers: NONE };
    default: {
      const { covers, checks } = describeLeaf(node, place);
      return { covers, checks: readsPayload(node) ? [PAYLOAD_CHECK, ...checks] : checks };
    }
  }
}

function describeLeaf(leaf: Leaf, place: Place): Condition {
  const { filter, lists } = place;
  if (leaf.node === 'some')
    return leaf.where === null ? UNINDEXED : describe(leaf.where, { ...place, lists: [...lists, leaf.source] });
  const scope = filter !== undefined && readsPayload(leaf) ? payloadKey(filter) : '';
  const isRequired = textsOf(leaf).length > 0 && requiredTexts(leaf).length > 0;
  if (leaf.node === 'expression') {
    const readsKey = filter !== undefined && leaf.inputs.some(({ from }) => from === 'key');
    return describeExpression(leaf, readsKey ? `${scope} ${keyRulesOf(filter)}` : scope, isRequired);
  }
  const workCheck = findWorkCheck(leaf, place.byteWork);
  const before = workCheck === undefined ? NONE : [workCheck];
  const covers = findLeafKeys(leaf, lists).map((choice): Cover => {
    const keys = choice.map(({ subject, kind, values, countsMismatch = isRequired ? 'never' : 'always' }): Keys => {
      const name = internName([kind, scope, nameOf(subject)].join(' '));
      const loops = subject.via === 'tape' ? subject.sources.length - 1 : 0;
      return { name, subject, kind, values, readsPayload: readsPayload(leaf), loops, countsMismatch };
    });
    return { keys, before, isExact: hasExactKeys(leaf) };
  });
  return { covers, checks: [...before, ...findMismatchChecks(leaf, filter)] };
}

/** The keys of a regex or a glob are only parts of it. Lower case is only close to what a leaf that ignores case tests. */
function hasExactKeys(leaf: ValueLeaf): boolean {
  return leaf.node !== 'text' || !(leaf.caseInsensitive || leaf.kind === 'regex' || leaf.kind === 'glob');
}

const UNINDEXED: Condition = { covers: NONE, checks: NONE };

type LeafKeys = Pick<Keys, 'subject' | 'kind' | 'values'> & Partial<Pick<Keys, 'countsMismatch'>>;

/** Returns the keys of each cover of a leaf. */
function findLeafKeys(leaf: ValueLeaf, lists: readonly ValueSource[]): LeafKeys[][] {
  if (leaf.node !== 'text' && leaf.node !== 'compare') return [];
  const { source } = leaf;
  const isInSlot = source.from === 'payload' || source.from === 'header';
  const subject: Subject = isInSlot ? { via: 'slot', source } : { via: 'tape', sources: [...lists, source] };
  const equality = equalityOf(leaf);
  if (equality !== undefined) return [[{ subject, ...equality }]];
  if (mayMatchUndecided(leaf.undecided)) return [];
  if (leaf.node === 'text') return findTextKeys(leaf).map((keys) => [keys]);
  const { op, literals } = leaf;
  const keys = op === 'ne' ? undefined : findLiteralKeys(op, leaf);
  if (op !== 'contains') return keys === undefined ? [] : [[{ subject, ...keys }]];
  // `contains` finds a part of a text, or an element of a list.
  const elements = findLiteralKeys('eq', leaf);
  if (elements === undefined || source.from !== 'payload') return keys === undefined ? [] : [[{ subject, ...keys }]];
  const inList = { subject: { via: 'tape', sources: [source, THE_ELEMENT] }, ...elements } as const;
  if (literals[0]!.kind !== 'string') return [[inList]];
  return keys === undefined ? [] : [[{ subject, ...keys }, inList]];
}

const THE_ELEMENT: ValueSource = { from: 'element', steps: [], written: '' };

function findLiteralKeys(op: CompareLeaf['op'], leaf: CompareLeaf): Pick<Keys, 'kind' | 'values'> | undefined {
  const { literals, numbers } = leaf;
  if (literals.length === 0) return undefined;
  const isTextTest = op === 'prefix' || op === 'contains';
  if (literals.every((literal) => literal.kind === 'string')) {
    if (op === 'eq' || op === 'in') return { kind: 'string', values: distinctValues(literals) };
    return isTextTest && literals[0]!.value !== '' ? { kind: op, values: literals } : undefined;
  }
  if (isTextTest || !literals.every((literal) => literal.kind === 'integer' || literal.kind === 'double'))
    return undefined;
  // Under `exact`, comparing a double with an integer that no double represents is unknown, not false.
  const isInexact = (value: bigint | number): boolean => typeof value === 'bigint' && BigInt(Number(value)) !== value;
  if (numbers === 'exact' && literals.some(({ value }) => isInexact(value))) return undefined;
  return { kind: 'range', values: distinctValues(literals.map(({ value }) => createRange(op, value))) };
}

function findTextKeys({ source, kind, pattern, caseInsensitive }: TextLeaf): LeafKeys[] {
  const subject: Subject = { via: 'slot', source, ...(caseInsensitive && { ignoresCase: true }) };
  const of = (keyKind: KeyKind, texts: readonly string[]): LeafKeys[] => {
    const values = distinctValues(texts.map((value): KeyValue => ({ kind: 'string', value })));
    return texts.includes('') ? [] : [{ subject, kind: keyKind, values }];
  };
  if (kind === 'regex') return findRequiredLiterals(pattern, caseInsensitive).flatMap((texts) => of('contains', texts));
  if (kind !== 'glob')
    return of(kind === 'equals' ? 'string' : kind, [caseInsensitive ? pattern.toLowerCase() : pattern]);
  const parts = pattern.split(/[*?\\]/);
  return caseInsensitive ? [] : [...of('prefix', [parts[0]!]), ...of('suffix', [parts.at(-1)!])];
}

/** Returns the keys of an `eq` or `in` on a field or a header, if its literals are all of one kind. */
export function equalityOf(node: Predicate): Pick<Keys, 'kind' | 'values' | 'countsMismatch'> | undefined {
  if (node.node !== 'compare' || (node.op !== 'eq' && node.op !== 'in')) return undefined;
  const { source, undecided } = node;
  const literals = node.numbers === 'doubles' ? node.literals.map(asDouble) : node.literals;
  const kind = literals[0]?.kind;
  // A null literal is expected to match a null value, and the index handles that case itself.
  if (mayMatchUndecided(kind === 'null' ? { ...undecided, nullValue: NO_MATCH } : undecided)) return undefined;
  if (source.from !== 'payload' && source.from !== 'header') return undefined;
  if (kind === undefined || kind === 'array' || kind === 'object') return undefined;
  if (!literals.every((literal): literal is Scalar => literal.kind === kind)) return undefined;
  const countsMismatch = undecided.flagsMismatch && kind !== 'string' ? 'if mistyped' : 'never';
  return { kind, values: distinctValues(literals), countsMismatch };
}

/** Converts an integer to a double for the `doubles` rule, by which `1` and `1.0` are the same value. */
function asDouble(literal: Literal): Literal {
  return literal.kind === 'integer' ? { kind: 'double', value: Number(literal.value) } : literal;
}

/** Returns the longest text that passes the check of a regex. It is a power of two, so that many patterns share it. */
export function checkedBytesOf(pattern: string): number {
  return (2 ** Math.floor(Math.log2(Math.max(quickSubjectBytesOf(pattern), 0.5)))) | 0;
}

function findWorkCheck(leaf: ValueLeaf, byteWork: number): Check | undefined {
  const isRegex = leaf.node === 'text' && leaf.kind === 'regex';
  if (!isRegex && !('byteWork' in leaf)) return undefined;
  const limit = isRegex ? `regex ${checkedBytesOf(leaf.pattern)}` : `charge ${byteWork}`;
  const name = internName(`${limit} ${nameOf(leaf.source)}`);
  return { name, leaf: isRegex ? leaf : createChargeLeaf({ ...leaf, byteWork }), findsFaults: true };
}

/** Whether a value is a mismatch depends on the types of the literals, and not on their values. */
function findMismatchChecks(leaf: ValueLeaf, filter: LoweredFilter | undefined): Check[] {
  if (!('undecided' in leaf) || !leaf.undecided.flagsMismatch) return [];
  const { byteWork: _byteWork, ...free } = { byteWork: 0, ...leaf };
  const types =
    leaf.node === 'compare'
      ? [leaf.op === 'contains', ...new Set(leaf.literals.map(({ kind }) => kind))]
      : leaf.node === 'coerce' && nameOf(leaf.coercion);
  const name = internName([leaf.node, types, nameOf(leaf.source), filter && readsTypedHeaders(filter)].join(' '));
  const tested: ValueLeaf =
    free.node === 'text' ? { ...free, kind: 'prefix', pattern: '', caseInsensitive: false } : free;
  return [{ name, leaf: tested, findsFaults: false }];
}

/** Returns true if the subtree may fault on a valid record. */
export function mayExceedWorkLimit(node: Predicate): boolean {
  let found = false;
  forEachLeaf(node, (leaf) => {
    found ||= leaf.node === 'expression' ? expressionMayFault(leaf) : findWorkCheck(leaf, 0) !== undefined;
  });
  return found;
}
