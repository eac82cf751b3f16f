/**
 * The types that the checker knows, under the names that its messages use. A key or a header counts as a text, even if
 * it turns out to be bytes. A decimal has no type here, because only a field can be one.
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

/** The types that a part of an expression can have, of which each record decides for one. */
export type Types = readonly ValueType[];

export const HEADER_TYPES: Types = ['null', 'a condition', 'an integer', 'a double', 'a string'];
export const FIELD_TYPES: Types = [...HEADER_TYPES, 'a list or an object'];
/** Only a schema or MessagePack can say that a field is a time. */
export const TYPED_FIELD_TYPES: Types = [...FIELD_TYPES, 'a time', 'a duration'];
export const ALL_TYPES: Types = [...TYPED_FIELD_TYPES, 'bytes'];
