/**
 * Checks a field or a conversion of an expression against one sample record, and reports a symptom (what is wrong) with
 * possible fixes. A check returns undefined if its suspect works in the record, which ends its checks, and NOTHING if
 * the record is inconclusive.
 *
 * Invariant: a record whose value has the wanted type is never inconclusive, so no hint can contradict that record.
 */
import { childOf, plainOf, Typed, unwrapped, type Value } from '../../../../codec/value.js';
import type { Path } from '../../../../../core/record/path.js';
import { MATCH, type Truth } from '../../../../../core/record/truth.js';
import { shortList } from '../../../../../core/short-list.js';
import type { StorageForm, SampledRecord, Suspect } from '../../../advice/hints.js';
import { textTestOf } from '../../../functions/table.js';
import { isScaled } from '../../../term-decimals.js';
import { nanosText, SECOND_NANOS } from '../../../term-times.js';
import { atomText, isNanos, isNumber } from '../../../term-values.js';
import { byName, isNamed, meantOf, readableJson, shownAs, type TermValue } from '../../../typed-values.js';
import { shown } from '../../filter-reader.js';
import { canonicalText, fieldText, literalText } from '../canonical.js';
import { type CelNode, isRecordKey, isRoot, type NodeOf, textOf } from '../tree.js';
import { columnOf, CONVERSION, NUMERIC_SETTINGS, checkColumnTest } from './connect-columns.js';
import { keyFixes, otherEncodingOf } from './encodings.js';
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
  kindFixes,
  kindOf,
  likelyUnitOf,
  lineFixes,
  nameFixes,
  nearName,
  normalizeName,
  partsOf,
  searchFixes,
  type Site,
  sizeFixes,
  timeForms,
  useOf,
  wholeConditionFix,
} from './fixes.js';

export type Finding = ReturnType<Suspect['symptomIn']>;

/** A symptom of a higher stage is preferred. A missing field's stage is its depth, so these rank above all of those. */
const [STAGE_NULL, STAGE_VALUE, STAGE_HIDING] = [100, 101, 102];
const NOTHING: Finding = { symptom: { stage: -1 } };
/** Never reported, because it has no fix. It keeps the suspect under examination until a record has a value. */
const NULL_IN_COLUMN: Finding = { symptom: { stage: STAGE_NULL, needsFix: true, isOfType: true } };
/** The members of `record` that a filter always sees, even if the sample doesn't have them. */
const ALWAYS_SET: ReadonlySet<unknown> = new Set(['partition', 'offset', 'size']);
const KEYS_SHOWN = 8;
const YEAR_NANOS = 365n * 86_400n * SECOND_NANOS;

/** The base64 of 1 to 8 bytes that ends in padding, as that of most decimals does. */
const SHORT_BASE64 = /^(?:[A-Za-z\d+/]{4}){0,2}[A-Za-z\d+/]{2}[A-Za-z\d+/=]=$/;

/** Protobuf skips unknown fields, so a record of another message type, such as an envelope, reads as all defaults. */
export function diagnoseMessageType({ datum }: SampledRecord): Finding {
  if (!datum?.decoded.ok || datum.bytes?.length === 0) return NOTHING;
  if (datum.writer?.hasKnownField?.(datum.bytes!) !== false) return undefined;
  const start = `the message \`${shown(datum.writer.typeName ?? '')}\` declares none of the fields in `;
  const end = '; if the producer writes another message, such as an envelope, give the schema of that one';
  return { symptom: { stage: 0, start, records: 'all', end, isOfType: true } };
}

/** Checks whether a subtraction such as `request-id` was meant as one field name with a hyphen. */
export function diagnoseSubtraction(record: SampledRecord, site: Site): Finding {
  const { text, node, valuesOf } = site;
  let first = node;
  while (first.kind === 'call') first = first.args[0]!;
  const { owner, path } = partsOf(first);
  if (path.length === 0 || valuesOf(record, node).length > 0) return undefined;
  const name = [...path.slice(0, -1), ...`${path.at(-1)}${text.slice(first.end, node.end)}`.split('.')];
  const start = `\`${shown(text.slice(node.start, node.end))}\` is read as a subtraction`;
  return { symptom: { stage: 0, start, needsFix: true }, fixes: nameFixes(record, site, owner, name) };
}

export function diagnoseConversion(record: SampledRecord, site: Site): Finding {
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

export function diagnoseField(record: SampledRecord, site: Site, wanted: Truth): Finding {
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
  const values = valuesOf(record, node).filter((one) => one !== null || !isRecordKey(node));
  if (isRoot(owner, 'record') && path[0] !== 'key' && (values.length > 0 || ALWAYS_SET.has(path[0])))
    return { symptom: { stage: 0, start: `${name} doesn't read the payload`, needsFix: true }, fixes };
  if (values.length > 0) return diagnoseValues(record, values, site, name, wanted);
  if (isRoot(owner, 'headers') || isRoot(owner, 'record')) {
    const ofLine = diagnoseLine(record, site, wanted);
    if (ofLine !== undefined) return { ...ofLine, fixes: chained(fixes, lineFixes(record, site)) };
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
  const fieldOf = (key: string): string => `\`${shown(fieldText([...path.slice(0, stage), key], top, variables))}\``;
  const lacking = `${stage === 0 && top === 'payload' ? 'the payload' : 'its object'} has no \`${shown(String(path[stage]))}\``;
  const detail = [lacking, `it has ${shortList(keys, KEYS_SHOWN, fieldOf)}`] as const;
  const hasDetail = keys.length > 0 && (record.mayQuote || (stage === 0 && top === 'payload'));
  // For `a.b` where `a` is null, it is `a` that counts as missing.
  const lacked = path.slice(0, plain === null ? stage : stage + 1);
  const near = nearName(String(path[stage]), keys);
  const isMisspelt = near !== undefined && !isOtherField(site, stage, near);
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

/** Checks a use of the headers, or of a member of `record` that is missing. No later line can have those either. */
export function diagnoseLine(record: SampledRecord, { node, condition, valuesOf }: Site, wanted: Truth): Finding {
  if (!record.isLine || valuesOf(record, condition).includes(wanted === MATCH)) return undefined;
  const { owner, path } = partsOf(node);
  const what = isRoot(owner, 'headers') ? 'headers' : `\`record.${path[0]}\``;
  return { symptom: { stage: 0, start: `a line has no ${what}, only the fields of its payload` } };
}

/** False if each match has the field, so that a match shows that its name is right. `orValue` is a `? :` here. */
function mayMatchWithout({ above, hasAlternative }: Site, wanted: Truth): boolean {
  const isLenient = (one: CelNode): boolean =>
    one.kind === 'loop' ? one.quantifier !== 'exists' : one.kind === 'call' && ['?:', '||', '!'].includes(one.name);
  return hasAlternative || wanted !== MATCH || above.some(isLenient);
}

/**
 * True if the step with the index `stage` is no misspelling of the similar key `near`. `line2` is another field than
 * `line1`, and `userId == 1 || user_id == 1` means both names.
 */
function isOtherField(site: Site, stage: number, near: string): boolean {
  const { owner, path } = partsOf(site.node);
  const [written, { literals }] = [String(path[stage]), useOf(site)];
  if (written.replaceAll(/\d+/g, '0') === near.replaceAll(/\d+/g, '0')) return true;
  const other = path.with(stage, near);
  if (literals.length === 0) return normalizeName(written) === normalizeName(near) && site.isRead(owner, other);
  return literals.every((literal) => site.isRead(owner, other, canonicalText(literal)));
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

/** Returns the field of `has(a.b)`, `"b" in a`, `a.b != null` or `a.b == null`. */
export function guardedBy(node: CelNode): { owner: CelNode; path: Path } | undefined {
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

function* chained<Item>(...lists: Iterable<Item>[]): Generator<Item> {
  for (const list of lists) yield* list;
}
