/**
 * Finds mistakes that only some records show: a field that has a second type, such as "500" beside 500, an IPv4-mapped
 * address, a pattern that is read as plain text, as in `type == "order.*"`, a negation of a field that some records
 * lack, and times that sort wrongly as text. Their hints are only warnings.
 */
import { Typed } from '../../../../codec/value.js';
import { MATCH, NO_MATCH, UNKNOWN } from '../../../../../core/record/truth.js';
import type { Fix, SampledRecord, Suspect } from '../../../advice/hints.js';
import type { TermValue } from '../../../typed-values.js';
import { shown } from '../../filter-reader.js';
import { canonicalText, literalText } from '../canonical.js';
import { type CelNode, equatedBy, type NodeOf, RELATIONS, textOf } from '../tree.js';
import { levelsOf, timeTestFor } from '../warn-meaning.js';
import { absenceOf, DEBEZIUM_ROW_FIELDS } from '../warn.js';
import { columnOf } from './connect-columns.js';
import {
  convert,
  edited,
  fix,
  freeName,
  jsonIn,
  kindOf,
  numberConversion,
  type Site,
  useOf,
  wholeConditionFix,
} from './fixes.js';

type Finding = ReturnType<Suspect['symptomIn']>;

/** A field is watched for a second type in this many records, so that a correct filter soon costs nothing. */
const WATCHED_RECORDS_MAX = 100;
/** In previews and `grep`, a field is watched in this many records for being missing or out of order. */
const SAMPLED_RECORDS_MAX = 1_000;
/** A longer test isn't repeated in its hint. */
const QUOTED_TEST_MAX = 100;
const NOTHING: Finding = { symptom: { stage: -1 } };
const TAKES_ADDRESS: ReadonlySet<string> = new Set(['containsIP', 'ip', 'isIP']);
const TYPE_TESTS: Record<string, string> = {
  text: '== string',
  'a number': 'in [int, double]',
  'a boolean': '== bool',
};

/**
 * Returns further checks ("suspects") for the field of `suspect`. `expects` tells whether the filter anywhere expects a
 * kind of value in the field, as `a == 1 || a == "1"` expects both a number and text.
 */
export function advisorySuspects(suspect: Suspect, site: Site, expects: (kind: string) => boolean): Suspect[] {
  const { parent } = site;
  const advisory = { ...suspect, root: undefined, mayMisread: false };
  const suspects: Suspect[] = [];
  const pattern = parent?.kind === 'call' ? patternTestOf(site, parent) : undefined;
  if (pattern !== undefined)
    suspects.push({ ...advisory, symptomIn: (record) => diagnosePattern(record, site, suspect, pattern) });
  if (useOf(site).kinds.length > 0 || (parent?.kind === 'call' && parent.name === 'json')) {
    const symptomIn = (record: SampledRecord): Finding => diagnoseSecondType(record, site, suspect, expects);
    suspects.push({ ...advisory, recordsMax: WATCHED_RECORDS_MAX, symptomIn });
  }
  if (parent?.kind === 'call' && TAKES_ADDRESS.has(parent.name) && parent.args.at(-1) === site.node) {
    const symptomIn = (record: SampledRecord): Finding => diagnoseInvalidAddress(record, site);
    suspects.push({ ...advisory, recordsMax: WATCHED_RECORDS_MAX, symptomIn });
  }
  for (const symptomIn of [absenceCheck(site, suspect), timeOrderCheck(site, suspect)])
    if (symptomIn !== undefined) suspects.push({ ...advisory, recordsMax: SAMPLED_RECORDS_MAX, symptomIn });
  return suspects;
}

/** Returns the check for `a != 1`, `!a`, `a == null` or `!has(a.b)`, none of which selects a record that lacks `a`. */
function absenceCheck(site: Site, { wanted, compile }: Suspect): Suspect['symptomIn'] | undefined {
  const { node, parent, above, text, variables, valuesOf } = site;
  const test = node === site.condition ? node : parent!;
  const operator = test.kind === 'call' ? test.name : '';
  const isEquality = test.kind === 'call' && equatedBy(test).length > 0;
  const isNullTest = isEquality && equatedBy(test).some((one) => one.kind === 'literal' && one.value === null);
  const negations = above.filter((one) => one.kind === 'call' && one.name === '!').length;
  const isInverted = (wanted !== MATCH) !== (negations % 2 === 1);
  // Nobody expects `a == 1` or `a != null` to select a missing field.
  if (test !== site.condition || test.kind === 'loop' || (isInverted !== (operator === '!=')) === isNullTest)
    return undefined;
  const levels = levelsOf(node);
  const field = levels.at(operator === 'has' ? -2 : -1);
  if (field === undefined) return undefined;
  const write = (one: CelNode): string => canonicalText(one, variables);
  const row = levels.slice(0, -1).findLast(({ key }) => DEBEZIUM_ROW_FIELDS.includes(textOf(key)));
  const presence = levels.filter((one) => one !== node || operator !== 'has').map((one) => `has(${write(one)})`);
  const isThere = row === undefined ? presence.join(' && ') : `!(${absenceOf(node, write)})`;
  const guard = isInverted ? `${isThere} &&` : `${absenceOf(node, write)} ||`;
  const written = text.slice(test.start, test.end);
  const quoted = written.length > QUOTED_TEST_MAX ? '…' : written;
  const advice = `to select them, write \`(${guard} ${quoted})\` in place of \`${shown(written)}\``;
  const fixes = fix(`(${guard} ${quoted})`, advice, edited(site, [test, `(${guard} ${written})`]));
  const [start, end] = [`\`${shown(write(field))}\` is missing in `, ", which this test doesn't select"];
  const symptom = { stage: 0, start, records: 'some', end, isOfType: true, isAdvisory: true } as const;
  const always: CelNode = { start: node.start, end: node.end, at: node.at, kind: 'literal', value: true };
  return (record) => {
    const elements = variables.length === 0 ? 1 : valuesOf(record, always).length;
    if (valuesOf(record, field).length === elements) return NOTHING;
    // A tombstone, and a change event without that row, may belong to any row.
    const isDelete =
      record.payload === null || (row !== undefined && valuesOf(record, row).every((one) => one === null));
    const condition = compile(text);
    const isLeftOut = !isDelete && condition !== undefined && record.truthOf(condition) === UNKNOWN;
    return isLeftOut && site.isOfWantedKind(record) ? { symptom, fixes } : countOnly(start);
  };
}

/** Returns the check for `at >= "2026-03-02 20:00"`, which is only wrong for a time that is written in another form. */
function timeOrderCheck(site: Site, suspect: Suspect): Suspect['symptomIn'] | undefined {
  const { node, parent, variables } = site;
  const meant = parent && timeTestFor(node, parent, variables);
  const [ofTimes] =
    meant === undefined ? [] : wholeConditionFix(edited(site, [parent!, meant]), 'to compare times, write');
  if (ofTimes === undefined) return undefined;
  const start = `\`${shown(canonicalText(node, variables))}\` is compared as text, which gives another result than the time in `;
  const symptom = { stage: 0, start, records: 'some', isOfType: true, isAdvisory: true } as const;
  return (record) => {
    if (!changesResult(record, site, suspect, ofTimes)) return NOTHING;
    return site.decides(record) ? { symptom, fixes: [ofTimes] } : countOnly(start);
  };
}

/** For a record that has the symptom, but that other conditions decide. Such a record alone leads to no hint. */
function countOnly(start: string): Finding {
  return { symptom: { stage: -1, start } };
}

/** Ways in which servers log an IPv4 client that `ip()` refuses, such as `::ffff:10.0.0.1` and `10.0.0.1:443`. */
const INVALID_ADDRESSES = [
  {
    pattern: /^::ffff:\d+\./,
    name: 'an IPv4-mapped address',
    repair: (field: string) => `${field}.replace("::ffff:", "")`,
  },
  {
    pattern: /^\d+\.\d+\.\d+\.\d+:\d+$/,
    name: 'an address with a port',
    // An IPv6 address has colons too, and must stay whole.
    repair: (field: string) => `(size(${field}.split(":")) == 2 ? ${field}.split(":")[0] : ${field})`,
  },
];

function diagnoseInvalidAddress(record: SampledRecord, site: Site): Finding {
  const { node, text } = site;
  const texts = site.valuesOf(record, node).filter((value) => typeof value === 'string');
  const form = INVALID_ADDRESSES.find(({ pattern }) => texts.some((value) => pattern.test(value)));
  if (form === undefined) return NOTHING;
  const start = `\`${shown(canonicalText(node, site.variables))}\` is ${form.name} in `;
  if (!site.decides(record)) return countOnly(start);
  const field = text.slice(node.start, node.end);
  const meant = form.repair(field);
  return {
    symptom: { stage: 0, start, records: 'some', end: ', and so is invalid', isOfType: true, isAdvisory: true },
    fixes: fix(meant, `to read it as IPv4, write \`${meant}\` in place of \`${field}\``, edited(site, [node, meant])),
  };
}

function diagnoseSecondType(
  record: SampledRecord,
  site: Site,
  suspect: Suspect,
  expects: (kind: string) => boolean,
): Finding {
  const { node, parent, text } = site;
  const operator = parent?.kind === 'call' ? parent.name : '';
  const field = text.slice(node.start, node.end);
  const { kinds, literals } = useOf(site);
  const isDenied = (operator === '!=') === (suspect.wanted === MATCH);
  // Skip null, and values with a schema's logical type, which compare with several types by design.
  const isPlain = (value: TermValue): boolean => value !== null && !(value instanceof Typed);
  const seen = (what: string, end: string, fixes?: Fix[]): Finding => {
    if (columnOf(record, site, node) !== undefined) return undefined;
    const decides = site.decides(record);
    const start = `\`${shown(canonicalText(node, site.variables))}\` ${what} in `;
    const symptom = { stage: 0, start, records: 'some', end, needsFix: fixes !== undefined } as const;
    if (!decides && fixes === undefined) return countOnly(start);
    return { symptom: { ...symptom, isOfType: true, isAdvisory: true }, fixes: decides ? (fixes ?? []) : [] };
  };
  const offer = (replaced: CelNode, meant: string | undefined): Fix[] =>
    meant === undefined ? [] : wholeConditionFix(edited(site, [replaced, meant]), 'for both types, write');
  // A field may hold a list or an object for another reason, so only a changed result shows a mistake.
  const proven = (fixes: Fix[]): Fix[] => fixes.filter((one) => changesResult(record, site, suspect, one));

  for (const value of site.valuesOf(record, node).filter(isPlain)) {
    const kind = kindOf(value);
    const sought = operator === 'in' ? (parent as NodeOf<'call'>).args[0]! : undefined;
    if (Array.isArray(value) && sought?.kind === 'literal') {
      const wanted = kindOf(sought.value);
      const element = value.find((one) => isPlain(one) && !expects(`${kindOf(one)} in a list`));
      if (element === undefined) continue;
      const name = freeName(site, 0);
      const converted = conversionOf(site, name, element, wanted, [sought], isDenied);
      const meant = converted && `${field}.exists(${name}, ${converted} == ${text.slice(sought.start, sought.end)})`;
      return seen(`has ${kindOf(element)}`, `, but is searched for ${wanted}`, offer(parent!, meant));
    }
    if (operator === 'json' && typeof value === 'string' && /^\s*\{/.test(value) && jsonIn(value) === undefined)
      return seen('has JSON that is invalid or cut off', ', so `json` fails there');
    if (expects(kind)) continue;
    if (operator === 'json') {
      if (kind !== 'an object' && kind !== 'a list') continue;
      const meant = `(type(${field}) == string ? json(${field}) : ${field})`;
      return seen(`is ${kind}`, ', but is read as JSON in a text', offer(parent!, meant));
    }
    const asList = `(type(${field}) == list ? ${field} : [${field}])`;
    if (kinds[0] === 'a list') return seen(`is ${kind}`, ', but is used as a list', proven(offer(node, asList)));
    const end = `, but is ${literals.length > 0 ? 'compared with' : 'used as'} ${kinds[0]}`;
    if (kind === 'a list') {
      const [name, { start, end: stop }] = [freeName(site, 0), site.condition];
      const test = text.slice(start, node.start) + name + text.slice(node.end, stop);
      const meant = `${asList}.${operator === '!=' ? 'all' : 'exists'}(${name}, ${test})`;
      return seen('is a list', end, proven(offer(site.condition, meant)));
    }
    return seen(`is ${kind}`, end, offer(node, conversionOf(site, field, value, kinds[0]!, literals, isDenied)));
  }
  return NOTHING;
}

/** Returns a conversion such as `double(a)` that makes both this value and the usual ones of the `wanted` kind. */
function conversionOf(
  site: Site,
  field: string,
  value: TermValue,
  wanted: string,
  literals: readonly CelNode[],
  isDenied: boolean,
): string | undefined {
  const kind = kindOf(value);
  const operator = site.parent?.kind === 'call' ? site.parent.name : '';
  let name: string | undefined;
  if (typeof value === 'string' && wanted === 'a boolean' && /^(?:true|false)$/.test(value)) name = 'bool';
  else if (typeof value === 'string' && wanted === 'a number') {
    const to = /^[/%]$/.test(operator) ? 'int' : numberConversion(site, value, literals);
    if (convert(to, value) !== undefined) name = to;
  } else if (wanted === 'text' && kind in TYPE_TESTS && !/^[<>]/.test(operator)) {
    const digits = operator === 'matches' ? /^[^a-z]*\d[^a-z]*$/i : /^-?\d+(?:\.\d*)?$/;
    const spelling = kind === 'a boolean' ? /^(?:true|false)$/ : digits;
    if (literals.some((one) => spelling.test(textOf(one) ?? ''))) name = 'string';
  }
  if (name === undefined) return undefined;
  // `a != 1` holds for null, and `double(a) != 1` doesn't.
  return isDenied ? `(type(${field}) ${TYPE_TESTS[kind]} ? ${name}(${field}) : ${field})` : `${name}(${field})`;
}

interface PatternTest {
  /** What is wrong, and the test that was likely meant. */
  readonly fact: string;
  readonly test: string;
  /** A value with this character shows that the field holds such patterns itself, as a firewall's rules do. */
  readonly mark?: string;
}

function patternTestOf({ text, node }: Site, { name, args }: NodeOf<'call'>): PatternTest | undefined {
  const literal = textOf(args.find((one) => one !== node) ?? node);
  if (literal === undefined) return undefined;
  const field = text.slice(node.start, node.end);
  const call = (method: string, argument: string): string => `${field}.${method}(${literalText(argument)})`;
  const quoted = shown(literalText(literal));
  if (name === 'matches' && args[0] === node) {
    // Without a flag or an anchor, "/api/" is part of a path.
    const [, body, flags = ''] = /^\/(.+)\/([gimsu]+|(?<=^\/\^.*|\$\/))$/.exec(literal) ?? [];
    const kept = flags.replaceAll(/[gu]/g, '');
    const test = call('matches', (kept && `(?${kept})`) + body);
    return body === undefined ? undefined : { fact: `the slashes in ${quoted} are part of the pattern`, test };
  }
  if (!(name in RELATIONS) || /^[<>]/.test(name)) return undefined;
  const [not, fact] = [name === '!=' ? '!' : '', `${quoted} is compared as plain text, not as`];
  if (/^[\da-f]*[.:][\da-f.:]+\/\d{1,3}$/i.test(literal))
    return { fact: `${fact} a range of addresses`, test: `${not}cidr("${literal}").containsIP(${field})`, mark: '/' };
  // "*/*" and "****1234" are ordinary values.
  if (!literal.includes('*') || literal.includes('**') || !/[\p{L}\d]/u.test(literal)) return undefined;
  const [, before, inner, after] = /^(\*?)([^*]+)(\*?)$/.exec(literal) ?? [];
  const escaped = literal.replaceAll(/[$()+.?[\\\]^{|}]/g, '\\$&').replaceAll('*', '.*');
  const test =
    inner === undefined
      ? call('matches', /^\^|^\.\*/.test(literal) ? literal : `^${escaped}$`)
      : call(before && after ? 'contains' : after ? 'startsWith' : 'endsWith', inner);
  return { fact: `${fact} a pattern`, test: not + test, mark: '*' };
}

function diagnosePattern(
  record: SampledRecord,
  site: Site,
  suspect: Suspect,
  { fact, test, mark }: PatternTest,
): Finding {
  const parent = site.parent as NodeOf<'call'>;
  const isUnequal = parent.name === '!=';
  const hasMark = (value: TermValue): boolean => typeof value === 'string' && value.includes(mark!);
  if (site.valuesOf(record, parent).includes(!isUnequal)) return undefined;
  if (mark !== undefined && site.valuesOf(record, site.node).some(hasMark)) return undefined;
  const fixes = wholeConditionFix(edited(site, [parent, test])).filter((one) =>
    changesResult(record, site, suspect, one),
  );
  if (fixes.length === 0 || !site.decides(record)) return NOTHING;
  // A match of `a == "x*"` shows that the text is meant, but a match of `a != "x*"` shows nothing.
  const isOfType = isUnequal === (suspect.wanted === MATCH);
  return { symptom: { stage: 0, start: fact, isOfType, isAdvisory: true }, fixes };
}

/** True if the fix selects this record and the written condition doesn't, or if it rejects one that was selected. */
function changesResult(
  record: SampledRecord,
  { text }: Site,
  { compile, wanted }: Suspect,
  { condition }: Fix,
): boolean {
  const [written, fixed] = [text, condition].map((one) => {
    const filter = one === undefined ? undefined : compile(one);
    return filter && record.truthOf(filter);
  });
  return (fixed === MATCH || fixed === NO_MATCH) && (fixed === wanted) !== (written === wanted);
}
