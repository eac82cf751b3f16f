/**
 * A compiled Protobuf schema. Fields link directly to their message types, so a recursive message is a cycle.
 *
 * Invariants: field numbers and names are unique within a message, and no field is a group.
 */
import type { Meaning } from '../../../core/record/meaning.js';
import type { FieldType, Presence } from './declaration.js';

export interface ProtobufSchema {
  readonly family: 'protobuf';
  readonly root: ProtobufMessage;
  /** True if `root` is only the file's first message, and the file has other messages that aren't parts of `root`. */
  readonly isRootUncertain?: boolean;
  /** The top-level messages of the file that declares `root`. Confluent's message indexes start at this list. */
  readonly messages: readonly IndexedMessage[];
  /** The `schema` of every message in that file, nested ones too, sorted by full name. AWS Glue indexes this list. */
  readonly sortedByName: readonly (ProtobufSchema | null)[];
}

export interface IndexedMessage {
  /** The schema that has this message as its root. Null for a map entry, and for a message that can contain a group. */
  readonly schema: ProtobufSchema | null;
  readonly nested: readonly IndexedMessage[];
}

export interface ProtobufMessage {
  /** Full name without a leading dot. */
  readonly name: string;
  /** In the order of the declaration. */
  readonly fields: readonly ProtobufField[];
  /** The fields by field number. */
  readonly byNumber: ReadonlyMap<number, ProtobufField>;
  /** A map entry has the fields `key` (number 1) and `value` (number 2). */
  readonly isMapEntry: boolean;
  /** True for a map entry that the `.proto` text declares as an ordinary message. Only `cel` reads it as an entry. */
  readonly isWrittenEntry?: boolean;
  /** True if this is a `google.protobuf.Any`, or one can be reached from here. */
  readonly mayHaveAny?: boolean;
  /** Only for `google.protobuf.Any`: the schemas of the messages that it can be unpacked to, by their full names. */
  readonly anyTypes?: ReadonlyMap<string, ProtobufSchema>;
  /** The number of oneofs that the message declares. */
  readonly oneofCount: number;
}

/** Whether a field holds one value, a list or a map. */
export type FieldShape = 'singular' | 'repeated' | 'map';

export interface ProtobufField {
  readonly name: string;
  /** 1…2^29−1. */
  readonly number: number;
  readonly type: Exclude<FieldType, 'group'>;
  readonly shape: FieldShape;
  /** Always `implicit` for repeated fields, maps, and the key and value of a map entry. */
  readonly presence: Presence;
  /** The index of the field's oneof in its message, or −1. */
  readonly oneof: number;
  /** The tags in its option `confluent.field_meta`. */
  readonly tags?: readonly string[];
  /** The value of its option `default`, such as `5` or the name of an enum value. */
  readonly defaultText?: string;
  /** Default of an enum: its first value. 0 for every other type. */
  readonly firstNumber: number;
  /** The names of an enum's numbers. */
  readonly enumeration?: Meaning;
  /** The type of a message field. For a map, this is the type of its entries. */
  readonly message: ProtobufMessage | null;
}
