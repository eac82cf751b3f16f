/**
 * Constants for `google.protobuf.Any` that codecs, filters and commands share (docs/contract/typed-values.md
 * "Protobuf's Any").
 */

/** The member that names the type of the message inside an `Any`, as in Protobuf's JSON. */
export const TYPE_MEMBER = '@type';

/**
 * A special entry in `entryLists`, a filter's list of Protobuf fields to keep in their raw form. With it, `value` of an
 * `Any` stays the packed bytes, even if the message inside has a field of that name.
 */
export const ANY_BYTES = 'google.protobuf.Any.value';
