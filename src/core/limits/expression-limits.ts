/** The bounds on CEL expressions (docs/contract/expressions.md), each with its reason. */

/**
 * The work that one CEL expression (a leaf of a filter's tree) may do on one record. Nested `exists` multiply, so the
 * payload's size is no bound. A record that needs more is a `too_large` fault. The reference evaluator and the fast one
 * (the engine) count alike:
 *
 * - Each evaluated term costs `TERM_WORK`, plus the size of its result: 1 for each byte of a text or of bytes, and
 *   `ENTRY_WORK` for each element of a list or `MEMBER_WORK` for each member of an object.
 * - Testing two lists or two objects for equality costs the size of both and of all keys and values in them, up front.
 * - A function costs what its declaration says (filter/functions/), up front.
 * - `has` costs the size of its key.
 * - `in` over a list costs the size of each text in it that it compares with a text.
 * - `json` costs `JSON_BYTE_WORK` for each byte of its text.
 * - `matches` costs `PATTERN_CALL_WORK` and `patternWork` (filter/term-work.ts). A long search is also charged to
 *   `RECORD_WORK_MAX` (`regex-limits.ts`).
 * - With a pattern from the record, it costs what `filter/text/computed-pattern.ts` spends instead of `patternWork`.
 * - Each value that is put into a list or an object costs `HOLD_WORK`. Unless `filter` keeps it, it also costs its size
 *   with all keys and values in it. So nothing that a term makes is larger than the work that it took.
 * - `string` of a list or an object costs a term for each value in it, and `PRINT_WORK` for a double, a decimal, a
 *   time or an integer from 2^53 on.
 * - A `search` has a budget as large as a leaf's. It pays a term for each header, or `PRINT_WORK` for one that isn't
 *   bytes, and the size of the key. It pays the size of JSON and of a payload that doesn't decode. For other codecs it
 *   pays like `string`, but prints a number only if that could contain the searched text.
 *
 * The bound allows two million terms, such as a test of each pair among 600 elements.
 * `npm run bench:worst -- cel` times the worst case of each cost.
 */
export const EXPRESSION_WORK_MAX = 2 ** 25;
export const TERM_WORK = 16;
export const ENTRY_WORK = 4;
/** Keys are hashed. A JSON member has at least five bytes, so it costs no more for each byte than an element. */
export const MEMBER_WORK = 10;
export const JSON_BYTE_WORK = 4;

/** Printing a time takes 3 µs. */
export const PRINT_WORK = 256;

/** Calling the regex engine takes as long as four other terms, even on a short text. */
export const PATTERN_CALL_WORK = 64;

/** Compiling a regex that comes from the record. Even the shortest takes up to 8 ms to compile, or to refuse. */
export const PATTERN_COMPILE_WORK = 2 ** 20;
/** For each character of such a regex. Parsing one takes up to 30 µs. */
export const PATTERN_LETTER_WORK = 2 ** 12;
/** For each byte of such a regex's compiled program. The largest takes 30 ms to compile. */
export const PATTERN_PROGRAM_BYTE_WORK = 16;
/** For each non-ASCII class of such a regex, if it ignores case. Folding all of Unicode takes 16 ms. */
export const PATTERN_FOLD_WORK = 2 ** 21;
/** For each step of such a regex on each byte of the text. A step takes up to 15 ns. */
export const PATTERN_STEP_WORK = 2;

/**
 * Calling a function that has only its reference implementation (`obvious-body.ts`). Passing short values takes 1 µs.
 */
export const REFERENCE_CALL_WORK = 128;

/** What such a call is charged on top, and the same for the functions that also encode their texts as UTF-8. */
export const REFERENCE_CALL_SURCHARGE = 160;
export const TEXT_CALL_SURCHARGE = 448;

/** Each part that `split` or `replace` cuts from a text takes up to 0.5 µs. */
export const PIECE_WORK = 64;

/**
 * For each value in a list or object that a term creates. It takes 150 bytes, or 700 with a logical type. So one leaf
 * holds at most a quarter of a million values, in a third of a worker's heap.
 */
export const HOLD_WORK = 128;

/** The headers of a record as one map, repeated ones included. They take less memory than `HOLD_WORK` allows. */
export const HEADER_MAP_ENTRIES_MAX = 2 ** 16;

/**
 * A list or object that is passed to a function's reference implementation costs this many times its deep size. The
 * engine must copy it, and an element may take 250 ns: 32 units of work, where its size is `ENTRY_WORK`.
 */
export const COPY_WORK_FACTOR = 8;

/**
 * The sum of the bounds of a filter's `expression` leaves and searches. They get equal shares, so that the bound of each
 * is known before it runs.
 */
export const FILTER_WORK_MAX = 4 * EXPRESSION_WORK_MAX;

/**
 * What all `expression` leaves, regexes and text tests of one filter may be *charged* together on one record, which
 * can't be interrupted (`filter/work-budget.ts`). Work bounds what one leaf may read and hold, so it counts every value
 * in full. A charge follows the time that is really spent: a unit takes 2 to 8 ns, and the budget 0.1 to 0.5 s.
 *
 * An operation is charged at most half of its work, unless it is slow. So fast ones alone never use up the budget
 * within `FILTER_WORK_MAX`. The slow ones have the constants below, or call `addSurcharge`.
 */
export const RECORD_WORK_MAX = 2 * EXPRESSION_WORK_MAX;

/** What a term is charged, besides a quarter of its result's size. */
export const TERM_CHARGE = 14;
/** For each element or member that a walk through a whole value visits, as a multiple of its work. */
export const VISIT_CHARGE_FACTOR = 3;
/** For each key or text that such a walk visits, besides a quarter of its size, and each element that `in` compares. */
export const COMPARE_CHARGE = 12;
/** For a text, a boolean or null that is put into a list or an object. Other values are charged `HOLD_WORK`. */
export const PLAIN_HOLD_CHARGE = 32;
/** For a product, quotient or remainder with an integer beyond 2^53, and for `double` of more digits than it holds. */
export const WIDE_NUMBER_CHARGE = 160;
/** The longest text that `double` reads without that charge. */
export const SHORT_NUMBER_BYTES_MAX = 16;

/**
 * A filter with more tests that read a whole text, such as `contains`, pays for the bytes that they read from
 * `RECORD_WORK_MAX`. So does a filter with more searches. So many take at most 0.4 s for each MiB of a record.
 */
export const FREE_TEXT_TESTS_MAX = 16;
export const SEARCH_BYTE_WORK = 2;

/** For each byte that a compressed payload, key or field decompresses to. */
export const UNPACKED_BYTE_WORK = 4;

/**
 * The work after which one read of a search or of a view ends: about a tenth of a second, or 4 MiB decompressed.
 * Stored bytes are no bound, because 60 bytes of zstd can hold 1 MiB.
 */
export const WINDOW_WORK_MAX = 2 ** 24;

/** An evaluation with more work takes longer than `EVALUATIONS_BETWEEN_CHECKS` assumes, so the clock is read after it. */
export const QUICK_WORK_MAX = 2 ** 15;

/**
 * The work for computing one value of the payload that the index looks up, for all filters together. That is enough for
 * a list of 10,000 short texts, or of 1,500 small objects. Beyond it, those filters are evaluated one by one.
 */
export const PROBE_WORK_MAX = 2 ** 18;

/** The index starts no further test on a record after this much work, which takes up to 8 ms. */
export const INDEX_WORK_MAX = 4 * PROBE_WORK_MAX;

/** The nesting of the JSON that `json(text)` reads. It bounds the recursion of the decoder and of equality. */
export const EMBEDDED_JSON_DEPTH_MAX = 64;

/** `matches` uses up a leaf's work after this many texts of the longest length that its regex allows. */
export const PATTERN_SEARCHES_MAX = 4;

/** A longer text is no integer and no duration. Both have 64 bits, and reading big integers is slower than linear. */
export const CONVERTED_TEXT_MAX = 64;

/** The bounds on the text of an expression, under the names that `GET /v1/capabilities` gives them. */
export const CEL_LIMITS = {
  /** The text as written, with its comments. It is only split into tokens, which is cheap. */
  source_bytes_max: 64 * 1024,
  /** The canonical text, and the tokens that the parser is given. It takes up to 20 µs for each byte. */
  canonical_bytes_max: 16 * 1024,
  /** The nesting of brackets, and that of operations. It bounds the recursion of the parser and of all later steps. */
  depth_max: 64,
  /** Names, literals and operations, not counting list items: about as many conditions as the `iii` dialect allows. */
  nodes_max: 1024,
  /** The items of one list or map. So many ids of a dozen characters fill the canonical text. */
  in_items_max: 1024,
  /** Loops, such as `exists`, and maps of all headers. So many can each test 50,000 elements within `RECORD_WORK_MAX`. */
  loops_max: 16,
} as const;

/** The most strings in the list that `search` is given. This many UUIDs fill `FILTER_TEXT_BYTES_MAX`. */
export const SEARCH_TEXTS_MAX = 25_000;

/** A buffer that expressions work in is freed once it is larger. Smaller ones are reused, so records allocate nothing. */
export const TERM_MEMORY_BYTES_KEPT = 4 * 1024 * 1024;
