/** What Debezium writes in place of a large column that an update didn't touch. */

/** The default of `unavailable.value.placeholder`. */
export const PLACEHOLDER = '__debezium_unavailable_value';

/** The placeholder in each encoding. No two have the same length. */
export const PLACEHOLDER_FORMS: readonly string[] = [
  PLACEHOLDER,
  // Bytes in JSON, or with a `binary.handling.mode` of base64 or hex.
  Buffer.from(PLACEHOLDER).toString('base64'),
  Buffer.from(PLACEHOLDER).toString('hex'),
  // In a list of UUIDs: what Java's `UUID.nameUUIDFromBytes` makes of it.
  'b68a35a7-17ad-35b3-af2a-ae46edb4545a',
  // PostgreSQL's `hstore` as a JSON text.
  JSON.stringify({ [PLACEHOLDER]: PLACEHOLDER }),
];
