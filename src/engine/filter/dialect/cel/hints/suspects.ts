/**
 * Lists the *suspects* of an expression: the fields and conversions that may be mistakes. Each checks sample records
 * with a function of `diagnoses.ts` or `some-records.ts`. `advice/hints.ts` turns what they find into hints.
 */
import type { Path } from '../../../../../core/record/path.js';
import { MATCH, negate, NO_MATCH, type Truth } from '../../../../../core/record/truth.js';
import { refuseIn } from '../../../../../core/text-place.js';
import { FIXES_MAX, HINT_WORK_MAX, type SampledRecord, type Suspect, SUSPECTS_MAX } from '../../../advice/hints.js';
import { parametersAt } from '../../../functions/call.js';
import { calleeNamed, givesOnly } from '../../../functions/table.js';
import type { LoweredFilter, Predicate, Span } from '../../../ir.js';
import { type ExpressionLeaf, loneSearchOf } from '../../../term.js';
import type { RegexEngine } from '../../../text/regex.js';
import type { TermValue } from '../../../typed-values.js';
import { canonicalText } from '../canonical.js';
import { expressionLeaf } from '../lower-term.js';
import { makeJsonCallsLenient } from '../lenient-json.js';
import { lowerCel } from '../lower.js';
import { parseCel } from '../parse.js';
import { parseTextList } from '../text-list.js';
import { Patterns } from '../patterns.js';
import { type CelNode, childrenOf, isRoot, type NodeOf } from '../tree.js';
import {
  diagnoseConversion,
  diagnoseField,
  diagnoseLine,
  diagnoseMessageType,
  diagnoseSubtraction,
  type Finding,
  guardedBy,
} from './diagnoses.js';
import { diagnoseSearch } from './encodings.js';
import { isStep, kindOf, partsOf, type Site, useOf } from './fixes.js';
import { FIX_LENGTH_MAX, validTree } from './habits.js';
import { advisorySuspects } from './some-records.js';

/** State that is collected across all conditions of a filter. */
interface Gathered {
  /** The fields that the filter treats as optional. */
  readonly guards: Set<string>;
  /** The fields that the filter reads, those that contain them, and each field with each value that it is compared with. */
  readonly reads: Set<string>;
  /** Each field with each kind of value that the filter expects in it. See `expectedKinds`. */
  readonly expected: Set<string>;
  readonly advisory: Suspect[];
}

/** The rest of the filter, as one of its conditions sees it. The texts are only written if a record needs them. */
interface OtherConditions {
  /** What must hold of the other conditions for this one to matter. */
  readonly undecided: () => string[];
  /** Those of them that every match needs, and that aren't meant to hold for a missing field. */
  readonly needed: () => string[];
  readonly hasAlternative: boolean;
}

const OF_NO_FIELD = { isOptional: false, root: undefined, within: undefined, mayMisread: false } as const;
const ANY_KIND = 'any';
/** The longest text of the other conditions, which are evaluated on each record to see whether a suspect matters. */
const CONTEXT_LENGTH_MAX = 2 * FIX_LENGTH_MAX;
/** A negation or `== null`. Such a condition may be meant to hold for a missing field, although it is then unknown. */
const MAY_WANT_ABSENCE = /!(?!=\s*null)|==\s*null/;

/** A cache, because a preview needs the suspects in each of its tasks, and parsing a long filter is slow. */
const known = new WeakMap<LoweredFilter, readonly Suspect[]>();

export function suspectsOf(filter: LoweredFilter, regex: RegexEngine): readonly Suspect[] {
  if (known.has(filter)) return known.get(filter)!;
  const suspects: Suspect[] = [];
  const gathered: Gathered = { guards: new Set(), reads: new Set(), expected: new Set(), advisory: [] };
  const written = (one: Predicate): string => {
    if ('children' in one) return `(${one.children.map(written).join(one.node === 'all' ? ' && ' : ' || ')})`;
    return one.node === 'not' ? `!${written(one.child)}` : `(${filter.spans!.get(one)!.text})`;
  };
  const truthOfAll = (context: () => string[]): ((record: SampledRecord) => unknown) => {
    const whole = cached(() => {
      const text = context().join(' && ');
      return text === '' || text.length > CONTEXT_LENGTH_MAX
        ? undefined
        : compiled(`(${text} ? 1 : 0) == 1`, filter, regex);
    });
    return (record) => (whole(0) ? record.truthOf(whole(0)!) : MATCH);
  };
  const visit = (predicate: Predicate, wanted: Truth, outer: OtherConditions): void => {
    if ('children' in predicate) {
      const open = (one: Predicate): string => (predicate.node === 'all' ? '' : '!') + written(one);
      const needsAll = (predicate.node === 'all') === (wanted === MATCH);
      for (const child of predicate.children) {
        const others = (): string[] => predicate.children.filter((one) => one !== child).map(open);
        visit(child, wanted, {
          undecided: () => [...outer.undecided(), ...others()],
          needed: () => [...outer.needed(), ...(needsAll ? others().filter((one) => !MAY_WANT_ABSENCE.test(one)) : [])],
          hasAlternative: outer.hasAlternative || !needsAll,
        });
      }
    } else if (predicate.node === 'not') visit(predicate.child, negate(wanted), outer);
    else if (suspects.length < SUSPECTS_MAX) {
      const [undecided, needed] = [truthOfAll(outer.undecided), truthOfAll(outer.needed)];
      const decides = (record: SampledRecord): boolean => undecided(record) !== NO_MATCH;
      const isOfWantedKind = (record: SampledRecord): boolean => decides(record) && needed(record) === MATCH;
      const others = { decides, isOfWantedKind, hasAlternative: outer.hasAlternative };
      suspects.push(...searchSuspects(predicate, wanted, filter, regex));
      suspects.push(...suspectsIn(filter.spans!.get(predicate)!, wanted, filter, regex, gathered, others));
    }
  };
  visit(filter.root, MATCH, { undecided: () => [], needed: () => [], hasAlternative: false });
  if ([...gathered.reads].some((key) => key.startsWith('["payload"')))
    suspects.unshift({
      ...OF_NO_FIELD,
      span: filter.spans!.get(filter.root)!,
      wanted: MATCH,
      symptomIn: diagnoseMessageType,
      compile: () => undefined,
    });
  return known.set(filter, [...suspects, ...gathered.advisory].slice(0, SUSPECTS_MAX)).get(filter)!;
}

/** Returns the suspect for a `search(…)`. It needs no parsing, so it also works for a long list of texts. */
function searchSuspects(leaf: Predicate, wanted: Truth, filter: LoweredFilter, regex: RegexEngine): Suspect[] {
  const input = leaf.node === 'expression' && wanted === MATCH ? loneSearchOf(leaf) : undefined;
  if (input === undefined) return [];
  const compile = cached((condition: string) => compiled(condition, filter, regex));
  const lower = cached((text: string) => expressionLeaf(parseCel(text), new Patterns(text, regex, refuseIn(text))));
  const symptomIn = (record: SampledRecord): Finding => {
    const holds = (one: LoweredFilter | undefined): boolean => one !== undefined && record.truthOf(one) === MATCH;
    if (holds({ ...filter, root: leaf })) return undefined;
    const read = (text: string): TermValue | undefined => record.valuesOf(lower(text))[0];
    return diagnoseSearch(record, input, read, (test) => holds(compile(test)));
  };
  return [{ ...OF_NO_FIELD, span: filter.spans!.get(leaf)!, wanted, isSearch: true, symptomIn, compile }];
}

function suspectsIn(
  span: Span,
  wanted: Truth,
  filter: LoweredFilter,
  regex: RegexEngine,
  { guards, reads, expected, advisory }: Gathered,
  others: Pick<Site, 'decides' | 'isOfWantedKind' | 'hasAlternative'>,
): Suspect[] {
  if (parseTextList(span.text, refuseIn(span.text)) !== undefined) return [];
  // Fixes are made in the written text, because only that tells `a-b` from `a - b`. But they must fit on one line.
  const oneLine = /[\t\n\f\r]/.test(span.text) ? canonicalText(parseCel(span.text)) : span.text;
  const text = oneLine.replace(/^("[^"\\]*"|'[^'\\]*')\s*in\s+headers$/, 'has(headers[$1])');
  const suspects: Suspect[] = [];
  const visit = (node: CelNode, above: readonly CelNode[], within: Suspect | undefined): void => {
    const parent = above.at(-1);
    const loops = above.filter(
      (one, at): one is NodeOf<'loop'> => one.kind === 'loop' && one.where === (above[at + 1] ?? node),
    );
    const lower = cached((one: CelNode | string) =>
      expressionLeaf(typeof one === 'string' ? parseCel(one) : one, new Patterns(text, regex, refuseIn(text))),
    );
    const lists = (): ExpressionLeaf[] => loops.map(({ of }) => lower(of));
    const variables = loops.map(({ variable }) => variable);
    const keyOf = (owner: CelNode, path: Path): string => JSON.stringify([canonicalText(owner, variables), ...path]);
    const guarded = guardedBy(node);
    guarded?.path.forEach((_, at, path) => guards.add(keyOf(guarded.owner, path.slice(0, at + 1))));
    const site: Site = {
      text,
      node,
      parent,
      above,
      ...others,
      condition: [...above, node].findLast((one, at) => at === 0 || takesAsCondition(above[at - 1]!, one))!,
      variables,
      loops,
      isGuarded: (owner, path) => guards.has(keyOf(owner, path)),
      isRead: (owner, path, literal = '') => reads.has(keyOf(owner, path) + literal),
      valuesOf: (record, one) => record.valuesOf(lower(one), typeof one === 'string' ? [] : lists()),
    };
    const isHyphenated = node.kind === 'call' && /^[\w.]+(?:-[\w.]+)+$/.test(text.slice(node.start, node.end));
    const isConversion = node.kind === 'call' && convertsOneValue(node);
    const isWholePath = !(parent !== undefined && isStep(parent));
    const isField = (isStep(node) || isRoot(node, 'payload')) && isWholePath;
    const symptomIn = isHyphenated
      ? diagnoseSubtraction
      : isConversion
        ? diagnoseConversion
        : isField
          ? diagnoseField
          : isRoot(node, 'headers') && isWholePath
            ? diagnoseLine
            : undefined;
    const suspect: Suspect | undefined = symptomIn && {
      span,
      wanted,
      within,
      isOptional: wanted !== MATCH && parent?.kind === 'call' && parent.name === 'has',
      root: /^(?:headers\b|payload\b(?!\[)|record(?=\.))/.exec(text.slice(node.start, node.end))?.[0],
      mayMisread: isField && mayMisread(site, wanted),
      symptomIn: (record) => symptomIn(record, site, wanted),
      compile: cached((condition: string) => compiled(condition, filter, regex)),
    };
    if (suspect !== undefined && !(isHyphenated && within !== undefined)) suspects.push(suspect);
    if (isField && within === undefined) {
      const { owner, path } = partsOf(node);
      const keyFor = (kind: string, steps: Path = path): string => `${keyOf(owner, steps)} ${kind}`;
      for (const kind of expectedKinds(site)) expected.add(keyFor(kind));
      path.forEach((step, at) => {
        expected.add(keyFor(typeof step === 'number' ? 'a list' : 'an object', path.slice(0, at)));
        reads.add(keyOf(owner, path.slice(0, at + 1)));
      });
      for (const literal of useOf(site).literals) reads.add(keyOf(owner, path) + canonicalText(literal));
      const expects = (kind: string): boolean => expected.has(keyFor(kind)) || expected.has(keyFor(ANY_KIND));
      if (path.length > 0 && advisory.length < SUSPECTS_MAX)
        advisory.push(...advisorySuspects(suspect!, site, expects));
    }
    for (const child of childrenOf(node))
      visit(child, [...above, node], within ?? (isHyphenated ? suspect : undefined));
  };
  visit(parseCel(text), [], undefined);
  return suspects;
}

/** The kinds of value that this use of a field can handle. `7 in ids` can handle "a number in a list". */
function expectedKinds(site: Site): string[] {
  const { node, parent } = site;
  // A loop whose variable has fields, as in `items.exists(i, i.sku == "A")`, isn't meant for the keys of an object.
  if (parent?.kind === 'loop' && parent.of === node)
    return readsFieldOf(parent.where, parent.level) ? ['a list'] : ['a list', 'an object'];
  const { name = '', args: [first] = [] } = parent?.kind === 'call' ? parent : {};
  if (/^(?:type|string|u?int|double|bool)$/.test(name)) return [ANY_KIND];
  const inList = name === 'in' && first?.kind === 'literal' ? [`${kindOf(first.value)} in a list`] : [];
  return name === 'json' ? ['text'] : [...useOf(site).kinds, ...inList];
}

function readsFieldOf(node: CelNode, level: number): boolean {
  const isField = node.kind === 'member' && node.of.kind === 'variable' && node.of.level === level;
  return isField || childrenOf(node).some((child) => readsFieldOf(child, level));
}

/** True if misreading the field could select wrong records. Not so for `a == 1`: a misread value just fails. */
function mayMisread({ node, parent }: Site, wanted: Truth): boolean {
  const use = parent?.kind === 'call' ? parent.name : '';
  const isPlain = use === 'has' || (wanted === MATCH && (use === '==' || use === 'in'));
  return use === 'timestamp' || (!isPlain && partsOf(node).path.includes('payload'));
}

/**
 * True for a call such as `int(a)` or `timestamp(a, "ms")`, which can only fail because of its first argument. Tests, and
 * functions that take whole lists and objects, are left to the hints on their fields.
 */
function convertsOneValue({ name, args: [first, ...others] }: NodeOf<'call'>): boolean {
  const callee = calleeNamed(name);
  if (callee === undefined || givesOnly(name, ['a condition'])) return false;
  const takesContainer = parametersAt(callee.overloads, 0).some((one) => one.entriesWork ?? one.onlyCounts);
  const isOfOneValue =
    first !== undefined && first.kind !== 'literal' && others.every(({ kind }) => kind === 'literal');
  return isOfOneValue && !takesContainer;
}

function takesAsCondition(parent: CelNode, child: CelNode): boolean {
  return parent.kind === 'loop'
    ? parent.where === child && parent.quantifier !== 'map'
    : parent.kind === 'call' && /^(?:&&|\|\||!)$/.test(parent.name);
}

function compiled(text: string, filter: LoweredFilter, regex: RegexEngine): LoweredFilter | undefined {
  const tree = validTree(text, filter.codec);
  if (tree === undefined) return undefined;
  const { root } = lowerCel(tree, new Patterns(text, regex, refuseIn(text)));
  if (filter.codec === 'auto') makeJsonCallsLenient(root);
  return { ...filter, root: withHintWork(root) };
}

function withHintWork(predicate: Predicate): Predicate {
  if ('children' in predicate) return { ...predicate, children: predicate.children.map(withHintWork) };
  if (predicate.node === 'not') return { ...predicate, child: withHintWork(predicate.child) };
  return predicate.node === 'expression' ? { ...predicate, workMax: HINT_WORK_MAX } : predicate;
}

/** Keeps the results of a function, but no more than the fixes of a few previews need. */
function cached<Key, Result>(make: (key: Key) => Result): (key: Key) => Result {
  const results = new Map<Key, Result>();
  return (key) => {
    if (results.size > 4 * FIXES_MAX) results.clear();
    return results.getOrInsertComputed(key, () => make(key));
  };
}
