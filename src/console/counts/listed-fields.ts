/** Chooses the fields to count, and joins what a sample knows of a field with its counts among the matches. */
import type { Field, FieldsReply, TopValue } from '../../client/client.js';
import { withoutSchemaFields } from '../../core/record/connect-envelope.js';
import { fieldsOf, type KnownField, typesOf } from '../cel/fields.js';
import { candidatesOf } from '../records/conditions.js';
import { jsonOf, typeOf } from '../../core/json/json-levels.js';
import { mostFrequent, type ValueCounts } from './match-counts.js';

export const TOPIC_PATH = 'record.topic';

/** Fields counted by default, and on the user's request. A request takes 32, and each costs a lookup in every match. */
const FIRST_COUNTED = 20;
const OPENED_MAX = 12;

/** How many fields start expanded, and the most values they may have. This leaves space for other fields. */
const OPEN_FIELDS_MAX = 2;
const OPEN_VALUES_MAX = 6;

/** The same limit as in the service's sample. */
const TOP_VALUES_MAX = 10;

/** Longer values aren't listed, because a condition on them wouldn't fit the filter's input box. */
const VALUE_LENGTH_MAX = 1024;

/** If the most frequent value has less than this share, a ranking says nothing. */
const TOP_SHARE_MIN = 0.01;

export type FieldFigures = Pick<Field, 'records' | 'top_values' | 'is_approximate'>;

/** The fields that sort most records into a few kinds, such as a status or level. They are listed first, expanded. */
export function leadingFields(sample: FieldsReply): KnownField[] {
  const sorts = ({ records, top_values: top, is_approximate }: Field): boolean =>
    !is_approximate && top.length > 1 && top.length <= OPEN_VALUES_MAX && records >= 2 * top.length;
  const rank = (field: Field): number => ['enum', 'string', 'bool'].indexOf(typesOf(field)[0]!);
  const kinds = withoutSchemaFields(sample.fields)
    .filter((field) => sorts(field) && rank(field) >= 0 && 2 * field.records >= sample.examined)
    .toSorted((a, b) => rank(a) - rank(b) || b.records - a.records);
  return [...fieldsOf(sample).filter(({ path }) => path === TOPIC_PATH), ...kinds].slice(0, OPEN_FIELDS_MAX);
}

/** The service counts by paths, and not by calls such as `bigEndian(record.key)`. */
export function isCountable({ path }: KnownField): boolean {
  return !/^\w+\(/.test(path);
}

/** The fields that hold single values. Those with few different ones come first. */
function plainFields(sample: FieldsReply | undefined): KnownField[] {
  const all = new Set([...(sample ? leadingFields(sample) : []), ...withoutSchemaFields(fieldsOf(sample))]);
  return [...all]
    .filter((field) => isCountable(field) && !typesOf(field).some((type) => ['map', 'list', 'bytes'].includes(type)))
    .toSorted((a, b) => Number(a.is_approximate ?? false) - Number(b.is_approximate ?? false));
}

/** The fields with few enough values to count each in every interval. */
export function splitPaths(sample: FieldsReply | undefined): string[] {
  return plainFields(sample).flatMap(({ path, is_approximate }) => (is_approximate ? [] : path));
}

/** `opened` has the fields that the user has asked for, the latest last. */
export function pathsToCount(sample: FieldsReply | undefined, opened: readonly string[]): string[] {
  const first = plainFields(sample).slice(0, FIRST_COUNTED);
  return [...new Set([...first.map(({ path }) => path), ...opened.slice(-OPENED_MAX)])];
}

export function figuresOf(field: KnownField, { present, values, isApproximate }: ValueCounts): FieldFigures {
  const types = typesOf(field);
  const top = mostFrequent(values, TOP_VALUES_MAX).flatMap(([text, records]): TopValue[] => {
    const json = jsonOf(text);
    if (text.length > VALUE_LENGTH_MAX || ['object', 'list'].includes(typeOf(json))) return [];
    // JSON doesn't tell a time from a text, but the field's type does.
    const candidates = candidatesOf(field.path, json, types.includes('decimal'));
    const isText = typeOf(json) !== 'string' || types.includes('string') || types.includes('enum');
    return [{ ...candidates.at(isText ? 0 : -1)!, records }];
  });
  return { records: present, top_values: top, ...(isApproximate && { is_approximate: true }) };
}

/** True for a field such as an id or a time, which has many values and no frequent one. */
export function isLikeId({ records, top_values: top, is_approximate }: FieldFigures): boolean {
  const hasMany = is_approximate === true || (top.length === TOP_VALUES_MAX && records > TOP_VALUES_MAX);
  return hasMany && (top[0]?.records ?? 0) < Math.max(2, TOP_SHARE_MIN * records);
}
