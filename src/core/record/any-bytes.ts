/**
 * Among a filter's `entryLists`, this says that `value` of a `google.protobuf.Any` stays its bytes, even if the message
 * that it holds has a field of that name (docs/contract/packed-values.md §2).
 */
export const ANY_BYTES = 'google.protobuf.Any.value';
