/**
 * The complete list of reasons for validation warnings (`warnings` in docs/contract/scan-protocol.md §2).
 *
 * A warning never changes what a filter selects. Everything listed here is legal, but is ignored, probably a mistake,
 * or worth knowing before the filter runs over a log.
 */

/** Each reason with a short description. */
export const WARNING_REASONS = {
  unknown_member: 'a member that this language does not know; it is ignored and not in the digest',
  more_unknown_members: 'the number of unknown members that are not listed',
  ignored_form: 'an operator or equality that is ignored because another in the same object takes precedence',
  malformed_form: 'a malformed operator that is ignored in favour of another in the same object',
  repeated_key: 'a repeated key: the operator is ignored, or only the last value is used',
  equality_as_list: 'an equality written as a list of path and value',
  idle_policy: 'a policy that has no effect in this filter language',
  empty_group: 'an empty group, which matches no record even if it is an `$and`',
  never_true: 'a condition that contradicts another required condition',
  always_true: 'alternatives that between them match every record that can be evaluated',
  number_against_text: 'a number compared with a string, or digits compared as strings',
  header_key_case: 'a header key that differs only by case from another one or from a reserved one',
  not_over_missing:
    '`not` or `ne` on a field or header that may be missing or null: unknown stays unknown and is not selected',
  null_not_missing: '`== null` on a field that may be missing, which is not the same as null',
  time_as_text: 'times that are put in order as strings',
  control_character: 'an escape such as `\\b` that writes a control character where a backslash seems to be meant',
  exact_division: 'a division that keeps its fraction, where other CEL engines drop that of two integers',
  now_is_a_field: 'the name `now`, which is a field of the payload and not the time',
  duplicate_child: 'a condition that appears twice in one group',
  redundant_group: 'a group of one, a group within a group of its own kind, or a double negation',
  in_single_item: 'an `in` with one item, which is the same as `eq`',
  in_repeated_item: 'an item of `in` that equals an earlier one',
  matches_any_text: 'a pattern that every string matches',
  glob_without_wildcards: 'a glob without `*` or `?`, which is the same as `equals`',
  glob_idle_backslash: 'a backslash in a glob that escapes an ordinary character, and so matches no backslash',
  glob_never_its_own_text:
    'a case-insensitive glob that does not match its own text, because it is lowercased letter by letter',
  regex_literal: 'a regex that is plain text and needs no regex engine',
  regex_leading_any: 'a regex that begins with a needless `.*`',
  headers_only_possible: 'a filter that names a payload codec but reads only headers',
  stricter_rules: 'a codec that this language reads more strictly than common encoders write it',
  unknown_schema: 'an unknown schema id; a scan with this filter is refused',
  schema_of_other_codec: 'a schema that belongs to a different codec than the filter',
  path_not_in_schema: 'a path that is missing from some or all schemas of the filter',
  path_never_there:
    'a path that no record has: a negative index into a list, or one that the `document` setting rules out',
  no_record_fits: "the first records of a scan lack a tested field, or don't fit its test",
  path_not_declared: 'a path that a JSON Schema neither declares nor rules out',
  schema_not_followed: 'a path that is not checked because its JSON Schema uses an unsupported construct',
  type_never_compares:
    'a literal or test for a type that the schemas do not allow at that path, or a call that lacks values',
  encrypted_fields: 'a schema with an `ENCRYPT` rule, so that some of its fields hold ciphertext',
  smaller_payloads: 'so many conditions on array elements that the filter gets a lower payload size limit',
  shorter_texts: 'a regex so large that it cannot test the longest text of a payload',
  beyond_language: 'a filter that exceeds a limit of its language, so that other engines refuse it',
  heavy: 'an expensive test, such as a regex; in CEL, only one that a cheaper test follows',
  heavy_first: 'a heavy text match that runs before cheaper tests of the same `all`',
} as const;

export type WarningReason = keyof typeof WARNING_REASONS;
