/**
 * Lists the *suspects* of an expression: the fields and conversions that may be mistakes. Each checks sample records,
 * and reports a symptom (what is wrong) with possible fixes. `advice/hints.ts` turns these into hints. A check returns
 * undefined if the suspect works in the record, which ends its checks, and NOTHING if the record is inconclusive.
 */
import { childOf, plainOf, Typed, unwrapped, type Value } from '../../../../codec/value.js';
import type { Path } from '../../../../../core/record/path.js';
import { MATCH, negate, NO_MATCH, type Truth } from '../../../../../core/record/truth.js';
import { refuseIn } from '../../../../../core/text-place.js';
import {
  FIXES_MAX,
  type StorageForm,
  HINT_WORK_MAX,
  type SampledRecord,
  type Suspect,
  SUSPECTS_MAX,
} from '../../../advice/hints.js';
import { parametersAt } from '../../../functions/call.js';
import { calleeNamed, givesOnly, textTestOf } from '../../../functions/table.js';
import type { LoweredFilter, Predicate, Span } from '../../../ir.js';
import { isScaled } from '../../../term-decimals.js';
import { nanosText, SECOND_NANOS } from '../../../term-times.js';
import { atomText, isNanos, isNumber } from '../../../term-values.js';
import { type ExpressionLeaf, loneSearchOf } from '../../../term.js';
import type { RegexEngine } from '../../../text/regex.js';
import { byName, isNamed, meantOf, readableJson, shownAs, type TermValue } from '../../../typed-values.js';
import { shown } from '../../filter-reader.js';
import { canonicalText, fieldText, literalText } from '../canonical.js';
import { expressionLeaf } from '../lower-term.js';
import { makeJsonCallsLenient } from '../lenient-json.js';
import { lowerCel } from '../lower.js';
import { parseCel } from '../parse.js';
import { parseTextList } from '../text-list.js';
import { Patterns } from '../patterns.js';
import { type CelNode, childrenOf, isRecordKey, isRoot, type NodeOf, textOf } from '../tree.js';
import { columnOf, CONVERSION, NUMERIC_SETTINGS, checkColumnTest } from './connect-columns.js';
import { keyFixes, diagnoseSearch, otherEncodingOf } from './encodings.js';
import {
  areTimes,
  caseFixes,
  edited,
  compressionIn,
  conversionFixes,
  entryFixes,
  innerPayloadFixes,
  isLikelyTime,
  isNoTime,
  isStep,
  kindFixes,
  kindOf,
  likelyUnitOf,
  nameFixes,
  nearName,
  partsOf,
  searchFixes,
  type Site,
  sizeFixes,
  timeForms,
  useOf,
  wholeConditionFix,
} from './fixes.js';
import { FIX_LENGTH_MAX, validTree } from './habits.js';
import { advisorySuspects } from './some-records.js';

type Finding = ReturnType<Suspect['symptomIn']>;

/** State that is collected across all conditions of a filter. */
interface Gathered {
  /** The fields that the filter treats as optional. */
  readonly guards: Set<string>;
  /** The fields that the filter reads, those that contain them, and each field with each text that it is compared with. */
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

/** A symptom of a higher stage is preferred. A missing field's stage is its depth, so these rank above all of those. */
const [STAGE_NULL, STAGE_VALUE, STAGE_HIDING] = [100, 101, 102];
const NOTHING: Finding = { symptom: { stage: -1 } };
/** Never reported, because it has no fix. It keeps the suspect under examination until a record has a value. */
const NULL_IN_COLUMN: Finding = { symptom: { stage: STAGE_NULL, needsFix: true, isOfType: true } };
const OF_NO_FIELD = { isOptional: false, root: undefined, within: undefined, mayMisread: false } as const;
const ANY_KIND = 'any';
const KEYS_SHOWN = 8;
/** The longest text of the other conditions, which are evaluated on each record to see whether a suspect matters. */
const CONTEXT_LENGTH_MAX = 2 * FIX_LENGTH_MAX;
/** A negation or `== null`. Such a condition may be meant to hold for a missing field, although it is then unknown. */
const MAY_WANT_ABSENCE = /!(?!=\s*null)|==\s*null/;
const YEAR_NANOS = 365n * 86_400n * SECOND_NANOS;

/** The base64 of 1 to 8 bytes that ends in padding, as that of most decimals does. */
const SHORT_BASE64 = /^(?:[A-Za-z\d+/]{4}){0,2}[A-Za-z\d+/]{2}[A-Za-z\d+/=]=$/;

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

/** Protobuf skips unknown fields, so a record of another message type, such as an envelope, reads as all defaults. */
function diagnoseMessageType({ datum }: SampledRecord): Finding {
  if (!datum?.decoded.ok || datum.bytes?.length === 0) return NOTHING;
  if (datum.writer?.hasKnownField?.(datum.bytes!) !== false) return undefined;
  const start = `the message \`${shown(datum.writer.typeName ?? '')}\` declares none of the fields in `;
  const end = '; if the producer writes another message, such as an envelope, give the schema of that one';
  return { symptom: { stage: 0, start, records: 'all', end, isOfType: true } };
}

/** Returns the suspect for a `search(…)`. It needs no parsing, so it also works for a long list of texts. */
function searchSuspects(leaf: Predicate, wanted: Truth, filter: LoweredFilter, regex: RegexEngine): Suspect[] {
  const input = leaf.node === 'expression' && wanted === MATCH ? loneSearchOf(leaf) : undefined;
  if (input === undefined) return [];
  const compile = cached((condition: string) => compiled(condition, filter, regex));
  const lower = cached((text: string) => expressionLeaf(parsed(text), new Patterns(text, regex, refuseIn(text))));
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
  const oneLine = /[\t\n\f\r]/.test(span.text) ? canonicalText(parsed(span.text)) : span.text;
  const text = oneLine.replace(/^("[^"\\]*"|'[^'\\]*')\s*in\s+headers$/, 'has(headers[$1])');
  const suspects: Suspect[] = [];
  const visit = (node: CelNode, above: readonly CelNode[], within: Suspect | undefined): void => {
    const parent = above.at(-1);
    const loops = above.filter(
      (one, at): one is NodeOf<'loop'> => one.kind === 'loop' && one.where === (above[at + 1] ?? node),
    );
    const lower = cached((one: CelNode | string) =>
      expressionLeaf(typeof one === 'string' ? parsed(one) : one, new Patterns(text, regex, refuseIn(text))),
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
    const isField = (isStep(node) || isRoot(node, 'payload')) && !(parent !== undefined && isStep(parent));
    const symptomIn = isHyphenated
      ? diagnoseSubtraction
      : isConversion
        ? diagnoseConversion
        : isField
          ? diagnoseField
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
      for (const literal of useOf(site).literals) reads.add(keyOf(owner, path) + (textOf(literal) ?? ''));
      const expects = (kind: string): boolean => expected.has(keyFor(kind)) || expected.has(keyFor(ANY_KIND));
      if (path.length > 0 && advisory.length < SUSPECTS_MAX)
        advisory.push(...advisorySuspects(suspect!, site, expects));
    }
    for (const child of childrenOf(node))
      visit(child, [...above, node], within ?? (isHyphenated ? suspect : undefined));
  };
  visit(parsed(text), [], undefined);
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

/** Returns the field of `has(a.b)`, `"b" in a`, `a.b != null` or `a.b == null`. */
function guardedBy(node: CelNode): { owner: CelNode; path: Path } | undefined {
  if (node.kind !== 'call') return undefined;
  const [left, right] = node.args as readonly [CelNode, CelNode];
  if (node.name === 'has') return partsOf(left);
  if (node.name === 'in') {
    const [key, { owner, path }] = [textOf(left), partsOf(right)];
    return key === undefined ? undefined : { owner, path: [...path, key] };
  }
  if (node.name !== '==' && node.name !== '!=') return undefined;
  const isNull = (one: CelNode): boolean => one.kind === 'literal' && one.value === null;
  return isNull(right) ? partsOf(left) : isNull(left) ? partsOf(right) : undefined;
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

/** Checks whether a subtraction such as `request-id` was meant as one field name with a hyphen. */
function diagnoseSubtraction(record: SampledRecord, site: Site): Finding {
  const { text, node, valuesOf } = site;
  let first = node;
  while (first.kind === 'call') first = first.args[0]!;
  const { owner, path } = partsOf(first);
  if (path.length === 0 || valuesOf(record, node).length > 0) return undefined;
  const name = [...path.slice(0, -1), ...`${path.at(-1)}${text.slice(first.end, node.end)}`.split('.')];
  const start = `\`${shown(text.slice(node.start, node.end))}\` is read as a subtraction`;
  return { symptom: { stage: 0, start, needsFix: true }, fixes: nameFixes(record, site, owner, name) };
}

function diagnoseConversion(record: SampledRecord, site: Site): Finding {
  const { node, valuesOf, variables } = site;
  const call = node as NodeOf<'call'>;
  if (innerPayloadOf(record, site, call.args[0]!, call) !== undefined) return NOTHING;
  const operands = valuesOf(record, call.args[0]!)
    .filter((one) => one !== null)
    .map((one) => (typeof plainOf(one) === 'number' ? shownAs(one as Value) : one));
  const [operand] = operands;
  if (operand === undefined || (call.name === 'timestamp' && operands.every(isNoTime))) return NOTHING;
  let field = call.args[0]!;
  while (field.kind === 'call' && CONVERSION.test(field.name)) field = field.args[0]!;
  const kind = columnOf(record, site, field)?.meaning.kind;
  const isOfColumn = CONVERSION.test(call.name) || call.name.startsWith('get') || (call.isMethod && kind === 'time');
  // The hint about the Kafka Connect column itself is more precise.
  if (isOfColumn && kind !== undefined && kind !== 'timeText' && !isInBranch(site)) return NOTHING;
  const results = valuesOf(record, node);
  const [result] = results;
  const isOfCount = call.name === 'timestamp' && operands.every(isNumber);
  if (result !== undefined && (!isOfCount || results.some(isLikelyTime))) return undefined;
  if (isNearEpoch(result) && isEpochMeant(record, site, operand)) return undefined;
  const value = shown(valueText(operand));
  const name = `\`${shown(canonicalText(node, variables))}\``;
  const start = `${name} ${isNanos(result) ? 'gives an unlikely time' : 'fails'} in `;
  const compression = compressionIn(operand);
  if (compression !== undefined) {
    const end = `, as for bytes that are compressed with ${compression}`;
    return { symptom: { stage: STAGE_VALUE, start, records: 'all', end }, fixes: searchFixes(site) };
  }
  const example = isNanos(result) ? `, such as ${nanosText(result)} for ${value}` : `, as for ${value}`;
  const end = record.mayQuote ? example : '';
  const needsFix = result !== undefined && !isNearEpoch(result);
  const form = /^(?:timestamp|get)/.test(call.name) ? timeFormOf(operand) : undefined;
  const symptom = { stage: STAGE_VALUE, start, records: 'all', end, needsFix, isOfType: true } as const;
  return { symptom, form, fixes: conversionFixes(site, operand) };
}

function isNearEpoch(value: TermValue | undefined): boolean {
  return isNanos(value) && value.kind === 'time' && value.nanos > -YEAR_NANOS && value.nanos < YEAR_NANOS;
}

/** True if a time near 1970 may be intended: the count may be a time of day, or be compared with another such count. */
function isEpochMeant(record: SampledRecord, { node, parent, valuesOf }: Site, count: TermValue): boolean {
  if (parent?.kind !== 'call' || !isNumber(count) || likelyUnitOf(count) !== undefined) return false;
  const isRelative = parent.args.some((one) => one !== node && !valuesOf(record, one).some(isFarFromEpoch));
  return isRelative || /^get(?:Hours|Minutes|Seconds|Milliseconds)$/.test(parent.name);
}

function isFarFromEpoch(value: TermValue): boolean {
  return !isNearEpoch(value);
}

/** Without a schema, only its size tells the unit of a time. */
function timeFormOf(value: TermValue): StorageForm | undefined {
  const [test] = timeForms('', value);
  return test === undefined ? undefined : { test, fit: 'wrong', decides: true };
}

/** A branch of `? :` may be meant for other records than this one. */
function isInBranch({ above }: Site): boolean {
  return above.some((one) => one.kind === 'call' && one.name === '?:');
}

/** Checks a field with a logical type in Kafka Connect's schema. Undefined if that type doesn't affect the test. */
function diagnoseColumn(record: SampledRecord, site: Site, value: TermValue, name: string): Finding {
  const column = isInBranch(site) ? undefined : columnOf(record, site, site.node);
  if (column === undefined) return undefined;
  const { fixes, ...reading } = checkColumnTest(record, site, column, value) ?? {};
  if (fixes === undefined) return value === null ? NULL_IN_COLUMN : undefined;
  const form = { ...(reading as StorageForm), test: fixes[0]?.text, decides: value !== null && site.decides(record) };
  const symptom = {
    stage: STAGE_VALUE,
    kind: 'mismatch',
    start: `${name} is `,
    records: 'all',
    isOfType: true,
  } as const;
  return { symptom, form, fixes };
}

/** Returns the field `payload` if the node is the whole payload and hides it. `string(payload)` has its text too. */
function innerPayloadOf(
  record: SampledRecord,
  { valuesOf }: Site,
  node: CelNode,
  parent?: CelNode,
): TermValue | undefined {
  if (!isRoot(node, 'payload') || (parent?.kind === 'call' && parent.name === 'string')) return undefined;
  // `payload == null` is the test for a tombstone, also where other records have Connect's envelope.
  const isNullTest = parent?.kind === 'call' && ['==', '!='].includes(parent.name) && guardedBy(parent) !== undefined;
  if (isNullTest && valuesOf(record, fieldText(['schema'])).length > 0) return undefined;
  return valuesOf(record, fieldText(['payload']))[0];
}

/** True for the `payload` in `size(payload)`, if it is an object and the condition fails. */
function countsFields(record: SampledRecord, { text, node, parent, valuesOf }: Site, wanted: Truth): boolean {
  if (!isRoot(node, 'payload') || parent?.kind !== 'call' || parent.name !== 'size') return false;
  return plainOf(valuesOf(record, node)[0]) instanceof Map && valuesOf(record, text)[0] !== (wanted === MATCH);
}

function diagnoseField(record: SampledRecord, site: Site, wanted: Truth): Finding {
  const { node, valuesOf, variables, isGuarded } = site;
  const inner = innerPayloadOf(record, site, node, site.parent);
  if (inner !== undefined) {
    const symptom = { stage: STAGE_HIDING, start: '`payload` is the whole payload, not its field of that name' };
    return { symptom, fixes: innerPayloadFixes(site, inner) };
  }
  if (countsFields(record, site, wanted)) {
    const symptom = { stage: STAGE_VALUE, start: "`size(payload)` counts the payload's fields" };
    return { symptom, fixes: sizeFixes(site, site.parent!) };
  }
  const name = `\`${shown(canonicalText(node, variables))}\``;
  const { owner, path } = partsOf(node);
  const fixes = nameFixes(record, site, owner, path);
  if (isRoot(owner, 'record') && path[0] !== 'key')
    return { symptom: { stage: 0, start: `${name} doesn't read the payload`, needsFix: true }, fixes };
  const values = valuesOf(record, node).filter((one) => one !== null || !isRecordKey(node));
  if (values.length > 0) return diagnoseValues(record, values, site, name, wanted);
  if (isRoot(owner, 'headers') || isRoot(owner, 'record')) {
    const what = isRoot(owner, 'headers') ? `the header \`${shown(String(path[0]))}\`` : name;
    return { symptom: { stage: 0, records: 'none', end: ` has ${what}`, isExpected: isGuarded(owner, path) }, fixes };
  }
  let holder = valuesOf(record, owner)[0] as Value | undefined;
  if (holder === undefined) return NOTHING;
  const loop = owner.kind === 'variable' ? site.loops[owner.level] : undefined;
  if (loop !== undefined && plainOf(unwrapped(valuesOf(record, loop.of)[0])) instanceof Map) {
    const start = `\`${shown(loop.variable)}\` is a name in \`${shown(canonicalText(loop.of, variables))}\`, and has no fields`;
    return { symptom: { stage: 0, start }, fixes: entryFixes(site, loop) };
  }
  let stage = 0;
  for (; childOf(holder, path[stage]!) !== undefined; stage += 1) holder = childOf(holder, path[stage]!);
  const plain = plainOf(holder);
  const keys = plain instanceof Map ? [...plain.keys()] : [];
  const top = canonicalText(owner, variables);
  const some = keys.slice(0, KEYS_SHOWN).map((key) => fieldText([...path.slice(0, stage), key], top, variables));
  const others = some.map((one) => `\`${shown(one)}\``).join(', ');
  const more = keys.length > KEYS_SHOWN ? ` and ${keys.length - KEYS_SHOWN} more` : '';
  const lacking = `${stage === 0 && top === 'payload' ? 'the payload' : 'its object'} has no \`${shown(String(path[stage]))}\``;
  const detail = [lacking, `it has ${others}${more}`] as const;
  const hasDetail = keys.length > 0 && (record.mayQuote || (stage === 0 && top === 'payload'));
  // For `a.b` where `a` is null, it is `a` that counts as missing.
  const lacked = path.slice(0, plain === null ? stage : stage + 1);
  // A filter that reads both `userId` and `user_id` has misspelt neither, and `line2` is no misspelling of `line1`.
  const mayBeMeant = (key: string): boolean =>
    !site.isRead(owner, [...path.slice(0, stage), key]) && withoutDigits(key) !== withoutDigits(String(path[stage]));
  const near = nearName(String(path[stage]), keys);
  const isMisspelt = near !== undefined && mayBeMeant(near);
  return {
    symptom: {
      stage,
      kind: 'missing',
      records: 'none',
      end: ` has the field ${name}`,
      isMisspelt: isMisspelt && mayMatchWithout(site, wanted),
      isExpected: isGuarded(owner, lacked) && !isMisspelt,
      ...(hasDetail && { detail }),
    },
    fixes,
  };
}

/** False if each match has the field, so that a match shows that its name is right. `orValue` is a `? :` here. */
function mayMatchWithout({ above, hasAlternative }: Site, wanted: Truth): boolean {
  const isLenient = (one: CelNode): boolean =>
    one.kind === 'loop' ? one.quantifier !== 'exists' : one.kind === 'call' && ['?:', '||', '!'].includes(one.name);
  return hasAlternative || wanted !== MATCH || above.some(isLenient);
}

function withoutDigits(name: string): string {
  return name.replaceAll(/\d/g, '');
}

/** Looks at a field that is there: its kind, and then its letter case. */
function diagnoseValues(record: SampledRecord, values: TermValue[], site: Site, name: string, wanted: Truth): Finding {
  const { kinds, literals } = useOf(site);
  const value = values.find((one) => one !== null) ?? null;
  const operator = site.parent?.kind === 'call' ? site.parent.name : '';
  const ofType = diagnoseColumn(record, site, value, name);
  if (ofType !== undefined) return ofType;
  const index = site.parent?.kind === 'member' && site.parent.of === site.node ? site.parent.key : undefined;
  if (Array.isArray(value) && index?.kind === 'literal' && typeof index.value === 'bigint' && index.value < 0n) {
    const [start, end] = [`${name} is a list in `, ', so a negative index finds nothing'];
    const fromEnd = `size(${canonicalText(site.node, site.variables)}) - ${-index.value}`;
    const symptom = { stage: STAGE_VALUE, start, records: 'all', end, isOfType: true } as const;
    return { symptom, fixes: wholeConditionFix(edited(site, [index, fromEnd])) };
  }
  const compression = compressionIn(value);
  if (compression !== undefined && (operator === 'string' || kinds.includes('text'))) {
    // `start` is the same as for uncompressed bytes, so that records of both kinds count as one symptom.
    const [start, end] = [`${name} is binary in `, `, such as bytes that are compressed with ${compression}`];
    return { symptom: { stage: STAGE_VALUE, start, records: 'all', end }, fixes: searchFixes(site) };
  }
  const [kind, plainKind] = kindsOf(value);
  if (kinds.length === 0 || kind === undefined || values.some((one) => one !== null && kindsOf(one)[0] !== kind))
    return undefined;
  if (!kinds.includes(kind) && !kinds.includes(plainKind)) {
    const end = `, but is ${literals.length > 0 ? 'compared with' : 'used as'} ${kinds[0]}`;
    const stage = value === null ? STAGE_NULL : STAGE_VALUE;
    const { owner, path } = partsOf(site.node);
    const isExpected = value === null && site.isGuarded(owner, path);
    const symptom = {
      stage,
      kind: 'mismatch',
      start: `${name} is ${kind} in `,
      records: 'all',
      end,
      isExpected,
      isOfType: value !== null,
    } as const;
    const isBase64 = kinds[0] === 'a number' && typeof value === 'string' && SHORT_BASE64.test(value);
    const remedy = `if it is a decimal in base64 from Kafka Connect, ${NUMERIC_SETTINGS}`;
    const ofTime = areTimes(site, literals) ? timeFormOf(value) : undefined;
    const form = isBase64 ? ({ remedy, test: undefined, fit: 'wrong', decides: true } as const) : ofTime;
    const ofKey = value instanceof Uint8Array && kinds[0] === 'text' ? keyFixes(record, site, value, literals) : [];
    return { symptom, form, fixes: chained(kindFixes(record, site, value, kinds[0]!, literals), ofKey) };
  }
  const encoding = typeof value === 'string' && wanted === MATCH ? otherEncodingOf(value, site, literals) : undefined;
  if (encoding !== undefined) {
    const [start, end] = [`${name} is ${encoding} in `, ', but is compared with text'];
    const symptom = { stage: STAGE_VALUE, start, records: 'all', end } as const;
    return { symptom, fixes: keyFixes(record, site, value, literals) };
  }
  const [literal] = literals;
  const text = literal && textOf(literal);
  const isPart = textTestOf(operator) !== undefined;
  if (wanted !== MATCH || literals.length !== 1 || !text || !(isPart || operator === '==')) return undefined;
  const texts = values.map(byName).filter((one) => typeof one === 'string');
  if (texts.some((one) => (isPart ? one.includes(text) : one === text))) return undefined;
  if (values.some((one) => isNamed(one, text))) return undefined;
  const end = ` has ${shown(JSON.stringify(text))} in ${name}`;
  const fixes = caseFixes(record, site, texts, literal, isPart);
  return { symptom: { stage: STAGE_VALUE, records: 'none', end, needsFix: true }, fixes };
}

function valueText(value: TermValue): string {
  if (value instanceof Uint8Array) return literalText(value);
  return isNanos(value) || isScaled(value) ? atomText(value) : readableJson(value);
}

/** The kinds of a value's logical and raw forms. The first is undefined for a Protobuf wrapper or message. */
function kindsOf(value: TermValue): [string | undefined, string] {
  const meant = value instanceof Typed ? meantOf(value) : value;
  return [meant === undefined ? undefined : kindOf(meant), kindOf(plainOf(value))];
}

function takesAsCondition(parent: CelNode, child: CelNode): boolean {
  return parent.kind === 'loop'
    ? parent.where === child && parent.quantifier !== 'map'
    : parent.kind === 'call' && /^(?:&&|\|\||!)$/.test(parent.name);
}

function* chained<Item>(...lists: Iterable<Item>[]): Generator<Item> {
  for (const list of lists) yield* list;
}

function parsed(text: string): CelNode {
  return parseCel(text, refuseIn(text));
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
    if (!results.has(key)) results.set(key, make(key));
    return results.get(key)!;
  };
}
