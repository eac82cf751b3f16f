/**
 * Finds tests that misread a date, a time or a decimal in Kafka Connect's JSON. A filter sees only the stored count or
 * base64, but the `schema` beside the `payload` names each column's type.
 *
 * Invariants:
 * - A test of the stored form, such as `due < 20454`, is right, and gets no hint.
 * - A rewritten test selects what SQL selects, so never a NULL. Where none is exact, none is offered.
 * - PostgreSQL's `infinity` is the exception to both. Only a view with `as_table` orders it, and only in a test of a time
 *   (`../../../table/infinite-times.ts`). In any other filter, a rewritten test counts it as a mismatch.
 */
import { childOf, type Value } from '../../../../codec/value.js';
import { meaningInConnect } from '../../../../../core/record/connect-meanings.js';
import type { Meaning } from '../../../../../core/record/meaning.js';
import type { Fix, StorageForm, SampledRecord } from '../../../advice/hints.js';
import { unitsOf } from '../../../term-decimals.js';
import { isNumber } from '../../../term-values.js';
import type { TermValue } from '../../../typed-values.js';
import { canonicalText } from '../canonical.js';
import { type CelNode, isRoot, type NodeOf, textOf } from '../tree.js';
import {
  comparedWith,
  type Edit,
  edited,
  likelyUnitOf,
  partsOf,
  type Site,
  typedLiteral,
  wholeConditionFix,
} from './fixes.js';

export interface Column {
  readonly meaning: Meaning;
  /** The most digits of a decimal, or NaN. */
  readonly precision: number;
}

/** How a condition uses a field: `calls` convert it to the `operand` of `test`, which compares it with `others`. */
interface Use {
  readonly field: string;
  readonly calls: readonly NodeOf<'call'>[];
  readonly operand: CelNode;
  readonly test: NodeOf<'call'> | undefined;
  readonly others: readonly CelNode[];
}

type Reading = Omit<StorageForm, 'test' | 'decides'> & { readonly fixes: Fix[] };

export const CONVERSION = /^(?:timestamp|duration|string|double|u?int|base64\.decode|bigEndian)$/;

export const NUMERIC_SETTINGS =
  "set the converter's decimal.format=NUMERIC, or Debezium's decimal.handling.mode=double";

/** By the scale of a time. */
const UNITS = { 0: ['', 'days'], 3: ['ms', 'milliseconds'], 6: ['us', 'microseconds'], 9: ['ns', 'nanoseconds'] };

/** Every integer of 18 digits fits the 8 bytes of `bigEndian`, and every one of 15 digits is exact as a double. */
const [INTEGER_DIGITS, DOUBLE_DIGITS] = [18, 15];

/** Returns undefined unless the field is in Connect's envelope, and has such a type there. */
export function columnOf(record: SampledRecord, site: Site, field: CelNode): Column | undefined {
  let { owner, path } = partsOf(field);
  while (owner.kind === 'variable') {
    const list = partsOf(site.loops[owner.level]!.of);
    [owner, path] = [list.owner, [...list.path, 0, ...path]];
  }
  if (!path.includes('payload')) return undefined;
  const isOfKey = isRoot(owner, 'record');
  let holder = site.valuesOf(record, isOfKey ? 'decoded(record.key)' : owner)[0] as Value | undefined;
  let schema: Value | undefined;
  for (const step of path.slice(Number(isOfKey))) {
    schema = schema ? schemaOfStep(schema, step) : step === 'payload' ? childOf(holder, 'schema') : undefined;
    holder = childOf(holder, step);
  }
  const parameter = (name: string): number => Number(childOf(childOf(schema, 'parameters'), name));
  const meaning = meaningInConnect(childOf(schema, 'type'), childOf(schema, 'name'), parameter('scale'));
  return meaning && { meaning, precision: parameter('connect.decimal.precision') };
}

function schemaOfStep(schema: Value, step: string | number): Value | undefined {
  const fields = childOf(schema, 'fields');
  if (Array.isArray(fields)) return fields.find((field) => childOf(field, 'field') === step);
  return childOf(schema, typeof step === 'number' ? 'items' : 'values');
}

/** Says how the site's condition fits its column. Returns undefined if the column's type doesn't matter to it. */
export function checkColumnTest(
  record: SampledRecord,
  site: Site,
  column: Column,
  value: TermValue,
): Reading | undefined {
  const calls: NodeOf<'call'>[] = [];
  let test: NodeOf<'call'> | undefined;
  for (const one of site.above.toReversed()) {
    test = one.kind === 'call' ? one : undefined;
    if (test === undefined || !CONVERSION.test(test.name)) break;
    calls.push(test);
  }
  const operand = calls.at(-1) ?? site.node;
  const field = canonicalText(site.node, site.variables);
  const use = { field, calls, operand, test, others: comparedWith(operand, test) };
  const { kind } = column.meaning;
  if (kind === 'decimal' || kind === 'Decimal') return checkDecimal(site, use, column, value);
  return (kind === 'timeText' ? checkTimeText : checkTimeCount)(record, site, use, column.meaning);
}

/** Returns the condition with a time or a duration on both sides, if each of the others is one. */
function typedTest(site: Site, { operand, others }: Use, typed: string, kind: 'timestamp' | 'duration'): Fix[] {
  const edits = others.map((one): Edit => [one, typedLiteral(site, one, kind) ?? '']);
  const isTyped = edits.length > 0 && edits.every(([, text]) => text !== '');
  return isTyped ? wholeConditionFix(edited(site, [operand, typed], ...edits)) : [];
}

function checkTimeCount(record: SampledRecord, site: Site, use: Use, meaning: Meaning): Reading | undefined {
  const { field, calls, operand, test, others } = use;
  const [unit, units] = UNITS[meaning.scale as keyof typeof UNITS];
  const isTime = meaning.kind === 'time';
  const name = isTime
    ? `a count of ${units} since 1970`
    : `a ${meaning.kind === 'clock' ? 'time of day' : 'duration'} in ${units}`;
  const wrong = (fixes: Fix[]): Reading => ({ name, fit: 'wrong', fixes });
  const right: Reading = { name, fit: 'right', fixes: [] };
  const time = unit === '' ? `timestamp(${field} * 86400)` : `timestamp(${field}, "${unit}")`;
  const typed = isTime ? time : `duration(string(${field}) + "${unit}")`;
  const call = calls.find((one) => one.name === 'timestamp' || one.name === 'duration');
  if (call?.name === 'duration') return wrong(isTime ? [] : wholeConditionFix(edited(site, [call, typed])));
  if (call !== undefined) {
    // Two dates keep their order if both are read as seconds.
    const isSameDateType = (one: CelNode): boolean =>
      one.kind === 'call' && one.name === 'timestamp' && columnOf(record, site, one.args[0]!)?.meaning === meaning;
    const given = call.args[1] && textOf(call.args[1]);
    const isRight = given === unit || (unit === '' && others.some(isSameDateType));
    return isRight ? right : wrong(wholeConditionFix(edited(site, [call, time])));
  }
  if (test?.name.startsWith('get')) return wrong(wholeConditionFix(edited(site, [operand, typed])));
  const seeksDate = test?.args.some((one) => /^\d{4}-/.test(textOf(one) ?? ''));
  if (isTime && test?.isMethod && test.args[0] === operand && (calls.length === 0 || seeksDate))
    return wrong(wholeConditionFix(edited(site, [operand, `string(${time})`])));
  // A count in another unit is a mistake too, as in `due > 1767225600000`.
  const counts = others.map((one) => (isTime && one.kind === 'literal' && isNumber(one.value) ? one.value : 0n));
  const countUnits = counts.map(likelyUnitOf);
  if (countUnits.includes(unit)) return right;
  if (counts.length > 0 && !countUnits.includes(undefined)) {
    const times = others.map((one, at): Edit => [one, `timestamp(${counts[at]}, "${countUnits[at]}")`]);
    return wrong(wholeConditionFix(edited(site, [operand, time], ...times)));
  }
  const fixes = typedTest(site, use, typed, isTime ? 'timestamp' : 'duration');
  return fixes.length > 0 ? wrong(fixes) : undefined;
}

/** Times as strings sort correctly only if zone and fraction agree, so this hints only if the record shows an error. */
function checkTimeText(record: SampledRecord, site: Site, use: Use): Reading | undefined {
  const fixes = use.calls.length > 0 ? [] : typedTest(site, use, `timestamp(${use.field})`, 'timestamp');
  if (fixes.length === 0) return undefined;
  const [given, meant] = [site.text, fixes[0]!.text].map((text) => site.valuesOf(record, text)[0]);
  return { name: 'a time in a text', fit: meant === undefined || given === meant ? 'right' : 'wrong', fixes };
}

function checkDecimal(site: Site, use: Use, { meaning, precision }: Column, value: TermValue): Reading | undefined {
  const { field, calls, operand, test, others } = use;
  const isFixed = meaning.kind === 'decimal';
  const stored = isFixed ? value : childOf(value as Value, 'value');
  // With decimal.format=NUMERIC, it is a number.
  if (typeof stored !== 'string') return undefined;
  const units = unitsOf(Buffer.from(stored, 'base64'));
  const digitsMax = isFixed ? INTEGER_DIGITS : DOUBLE_DIGITS;
  const name = `a decimal in base64 with ${isFixed ? `the scale ${meaning.scale}` : 'a scale of its own'}`;
  const remedy = `to get plain numbers, ${isFixed ? NUMERIC_SETTINGS : "set Debezium's decimal.handling.mode=double"}`;
  const numbers = others.map((one) => shifted(site, one, isFixed ? meaning.scale : 0));
  const isZero = numbers.length > 0 && numbers.every((one) => one === '0');
  const names = calls.map((one) => one.name).join();
  if (names.startsWith('base64.decode,bigEndian')) {
    const fit = BigInt.asIntN(64, units) !== units ? 'wrong' : isZero ? 'right' : 'scaled';
    return { name, remedy, fit, fixes: [] };
  }
  const hasNumbers = numbers.length > 0 && !numbers.includes(undefined);
  const needsNumber = /double|int|^bigEndian/.test(names) || /^(?:[<>]=?|[-*/]|negate)$/.test(test?.name ?? '');
  if (!hasNumbers && !needsNumber && !(test?.name === '+' && names === '')) return undefined;
  const integer = `bigEndian(base64.decode(${field}${isFixed ? '' : '.value'}))`;
  const edits = others.map((one, at): Edit => [one, isFixed ? numbers[at]! : numberText(site, one)]);
  const isExact = [String(units), ...edits.map(([, text]) => text)].every(
    (text = '') => text.replace(/^[-0.]+|\./g, '').length <= (text.includes('.') ? DOUBLE_DIGITS : digitsMax),
  );
  const number = isFixed ? integer : `double(string(${integer}) + "e" + string(-${field}.scale))`;
  const bounds = [
    ...(isFixed && !isZero ? [`the scale stays ${meaning.scale}`] : []),
    ...(precision <= digitsMax ? [] : [`no value has over ${digitsMax} digits, those after the point included`]),
  ];
  const verb = bounds.length === 0 ? 'write' : `as long as ${bounds.join(' and ')}, write`;
  const fixes = hasNumbers && isExact ? wholeConditionFix(edited(site, [operand, number], ...edits), verb) : [];
  return { name, remedy, fit: 'wrong', fixes };
}

function numberText({ text }: Site, node: CelNode): string {
  return textOf(node) ?? text.slice(node.start, node.end).replace(/u$/i, '');
}

/**
 * Moves the point of a number, which may be in quotes, by its digits. Any fraction that remains becomes a half, which
 * compares with integers as the fraction does: at the scale 2, -10.001 becomes -1000.5.
 */
function shifted(site: Site, node: CelNode, scale: number): string | undefined {
  const parts = /^(-?)(?=\.?\d)(\d*)\.?(\d*)(?:e([+-]?\d\d?))?$/i.exec(numberText(site, node));
  if (parts === null) return undefined;
  const [, sign, integer, fraction, exponent = 0] = parts;
  const shift = scale + Number(exponent) - fraction!.length;
  const digits = BigInt(integer! + fraction!) * 10n ** BigInt(Math.max(shift, 0));
  const divisor = 10n ** BigInt(Math.max(-shift, 0));
  return digits === 0n ? '0' : `${sign}${digits / divisor}${digits % divisor === 0n ? '' : '.5'}`;
}
