/**
 * The declarations of a `.proto` file before names are linked. Both descriptor sets and `.proto` text are read into
 * this form.
 *
 * Features are already resolved; they are the only difference between proto2, proto3 and editions that affects
 * payloads. Type names are as written: absolute if they start with a dot, otherwise relative to their scope.
 */

/** Types of fields, by their numbers in descriptors. A `named` type is a message or an enum: linking tells which. */
export const FIELD_TYPES = {
  1: 'double',
  2: 'float',
  3: 'int64',
  4: 'uint64',
  5: 'int32',
  6: 'fixed64',
  7: 'fixed32',
  8: 'bool',
  9: 'string',
  10: 'group',
  11: 'message',
  12: 'bytes',
  13: 'uint32',
  14: 'enum',
  15: 'sfixed32',
  16: 'sfixed64',
  17: 'sint32',
  18: 'sint64',
} as const;

export type FieldType = (typeof FIELD_TYPES)[keyof typeof FIELD_TYPES];

/** The types that the key of a map can have. */
export const KEY_TYPES: ReadonlySet<FieldDeclaration['type']> = new Set<FieldType>([
  ...(['int32', 'int64', 'uint32', 'uint64', 'sint32', 'sint64'] as const),
  ...(['fixed32', 'fixed64', 'sfixed32', 'sfixed64', 'bool', 'string'] as const),
]);

/** What an unset field means: its default (`implicit`), a missing value (`explicit`), or a fault (`required`). */
export type Presence = 'implicit' | 'explicit' | 'required';

export interface FieldDeclaration {
  readonly name: string;
  readonly number: number;
  /** Undefined if the declaration has neither a type nor a type name. */
  readonly type: FieldType | 'named' | undefined;
  /** Empty for scalar types. */
  readonly typeName: string;
  /** True if a message in this field is encoded as a group. This feature of editions doesn't apply to map entries. */
  readonly isDelimited: boolean;
  readonly isRepeated: boolean;
  /** Applies to singular fields. Message fields are never implicit. */
  readonly presence: Presence;
  /** The index of the field's oneof in its message, or −1. A proto3 `optional` field has −1. */
  readonly oneof: number;
  /** The tags in its option `confluent.field_meta`. */
  readonly tags?: readonly string[];
  /** The value of its option `default`, such as `5` or the name of an enum value. */
  readonly defaultText?: string;
}

export interface DeclaredEnum {
  readonly name: string;
  /** In the order of the declaration. The first is the default. Aliases share a number. */
  readonly values: readonly { readonly name: string; readonly number: number }[];
}

export interface DeclaredMessage {
  readonly name: string;
  readonly isMapEntry: boolean;
  /**
   * True if `.proto` text spells out the entry of a map as this message. It has a valid key and value. See
   * `written-maps.ts`.
   */
  readonly isWrittenEntry?: boolean;
  readonly oneofCount: number;
  readonly fields: readonly FieldDeclaration[];
  readonly messages: readonly DeclaredMessage[];
  readonly enums: readonly DeclaredEnum[];
}

export interface DeclaredFile {
  readonly name: string;
  /** Empty if the file declares no package. */
  readonly package: string;
  /** Names of the files that it needs. */
  readonly imports: readonly string[];
  readonly messages: readonly DeclaredMessage[];
  readonly enums: readonly DeclaredEnum[];
}
