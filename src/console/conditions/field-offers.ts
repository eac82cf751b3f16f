/** Says which operators and values fit a field, from the sample and the schemas of its records. */
import type { FieldsReply } from '../../client/client.js';
import { fieldsOf, type KnownField, typesOf } from '../cel/fields.js';
import { BOOL, type Kind, KINDS, TEXT, TIME, TIME_IN_TEXT } from '../cel/literals.js';
import { HAS_ELEMENT, IS_EMPTY, type Operator, OPERATORS, TEXT_TESTS, writeCondition } from './condition.js';

export type KnownFields = ReadonlyMap<string, KnownField>;

export function knownFields(sample: FieldsReply | undefined): KnownFields {
  return new Map(fieldsOf(sample).map((field) => [field.path, field]));
}

/** Null is left out, because it says nothing of the field's other values. */
function valueTypesOf(field: KnownField | undefined): string[] {
  return typesOf(field).filter((type) => type !== 'null');
}

/** The field whose values a row compares. */
function comparedField(fields: KnownFields, path: string, operator: Operator): KnownField | undefined {
  return fields.get(operator === HAS_ELEMENT ? `${path}[0]` : path);
}

/** Returns the kinds of value that fit, the likeliest first. An unknown field can be of any kind. */
export function kindsFor(fields: KnownFields, path: string, operator: Operator): Kind[] {
  const field = comparedField(fields, path, operator);
  const types = valueTypesOf(field);
  if (types.length === 0) return [...operator.kinds];
  const texts = field?.top_values?.map(({ value }) => TEXT.read(value)).filter(Boolean) ?? [];
  const holdsTimes = texts.length > 0 && texts.every(TIME.write);
  const kinds = types.flatMap((type) => KINDS.filter((kind) => kind.types.includes(type)));
  return [...new Set(holdsTimes ? [TIME_IN_TEXT, ...kinds] : kinds)].filter((kind) => operator.kinds.includes(kind));
}

export function operatorsFor(fields: KnownFields, path: string): Operator[] {
  const types = valueTypesOf(fields.get(path));
  const mayBe = (type: string): boolean => types.length === 0 || types.includes(type);
  const isFreeText = mayBe('string') && fields.get(path)?.enum_values === undefined;
  return OPERATORS.filter((operator) => {
    if (operator === IS_EMPTY || TEXT_TESTS.includes(operator)) return isFreeText;
    if (operator.kinds.length === 0) return operator.paths?.test(path) ?? true;
    return (operator !== HAS_ELEMENT || mayBe('list')) && kindsFor(fields, path, operator).length > 0;
  });
}

/** `isAll` is true if the field can have no other value. */
export function valuesFor(
  fields: KnownFields,
  path: string,
  operator: Operator,
  kind: Kind,
): { values: string[]; isAll: boolean } {
  if (kind === BOOL) return { values: ['true', 'false'], isAll: true };
  const field = comparedField(fields, path, operator);
  const { enum_values: names, has_more_enum_values: hasMore, top_values: top = [] } = field ?? {};
  const isPart = TEXT_TESTS.includes(operator);
  if (kind === TEXT && names !== undefined) {
    // A union can hold an enum or any text.
    const isAll = !hasMore && !isPart && !field?.schema_types?.includes('string');
    return { values: names.map(TEXT.read), isAll };
  }
  const { read } = kind === TIME_IN_TEXT ? TEXT : kind;
  const values = top.filter(({ is_cut: isCut }) => isPart || !isCut).map(({ value }) => read(value));
  const isUsable = (value: string): boolean => !writeCondition({ path, operator, kind, values: [value] }).problem;
  return { values: values.filter(isUsable), isAll: false };
}
