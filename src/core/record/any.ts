/**
 * The names by which codecs, filters and commands speak of a `google.protobuf.Any`
 * (docs/contract/typed-values.md "Protobuf's Any").
 */

/** The member that names a held message's type, as in Protobuf's JSON. */
export const TYPE_MEMBER = '@type';

/**
 * Among a filter's `entryLists`, this says that `value` of an `Any` stays its bytes, even if the message that it holds
 * has a field of that name.
 */
export const ANY_BYTES = 'google.protobuf.Any.value';
