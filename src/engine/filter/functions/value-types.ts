/**
 * The types that the CEL type checker knows, named as in its messages ('a condition' is a boolean). A key or a header
 * counts as a string, even if it turns out to be bytes. Decimals have no type here, because only a field can be one.
 */

export type ValueType =
  | 'null'
  | 'a condition'
  | 'an integer'
  | 'a double'
  | 'a string'
  | 'bytes'
  | 'a list or an object'
  | 'a time'
  | 'a duration';

/** The possible types of an expression. The actual type depends on the record. */
export type Types = readonly ValueType[];

export const HEADER_TYPES: Types = ['null', 'a condition', 'an integer', 'a double', 'a string'];
export const FIELD_TYPES: Types = [...HEADER_TYPES, 'a list or an object'];
/** Only a schema or MessagePack can say that a field is a time. */
export const TYPED_FIELD_TYPES: Types = [...FIELD_TYPES, 'a time', 'a duration'];
export const ALL_TYPES: Types = [...TYPED_FIELD_TYPES, 'bytes'];
