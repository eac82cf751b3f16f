/** The bounds on CEL expressions (docs/contract/expressions.md), each with its reason. */

/**
 * The work that one `expression` leaf may do on one record. Nested `exists` multiply, so the payload's size alone is no
 * bound. A record that needs more is a `too_large` fault. Both evaluators count alike:
 *
 * - Each evaluated term costs `TERM_WORK`, plus the size of its result: 1 for each byte of a text or of bytes, and
 *   `ENTRY_WORK` for each entry of a list or an object.
 * - Testing two lists or two objects for equality costs the size of both and of all values in them, before it starts.
 * - `in` over a list costs the size of each text in it that it compares with a text.
 * - `json` costs `JSON_BYTE_WORK` for each byte of its text.
 * - `matches` costs `patternWork` (filter/term-values.ts).
 *
 * The bound allows two million terms, such as a test of each pair among 600 elements.
 */
export const EXPRESSION_WORK_MAX = 2 ** 25;
export const TERM_WORK = 16;
export const ENTRY_WORK = 4;
export const JSON_BYTE_WORK = 4;

/** The nesting of the JSON that `json(text)` reads. It bounds the recursion of the decoder and of equality. */
export const EMBEDDED_JSON_DEPTH_MAX = 64;

/**
 * How many texts of a pattern's greatest length use up the work. `matches` inside `exists` thus takes no longer than
 * the patterns of a `laser` filter can.
 */
export const PATTERN_SEARCHES_MAX = 4;

/** A longer text is no integer and no duration. Both have 64 bits, and reading big integers is slower than linear. */
export const CONVERTED_TEXT_MAX = 64;
