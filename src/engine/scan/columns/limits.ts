/** The limits of columns, each with its reason. Past any of them, scans read the records themselves. */

const KIB = 1024;
const MIB = 1024 * KIB;

/** The stored bytes that one block describes. Building it takes about 5 ms, or 40 if they are compressed tenfold. */
export const BLOCK_SPAN_BYTES = 2 * MIB;

/** Records of one block, and their unpacked bytes: enough for records that are stored in 16 bytes, or packed 32 to 1. */
export const BLOCK_ROWS_MAX = 128 * KIB;
export const BLOCK_FRAME_BYTES_MAX = 64 * MIB;

/** Columns of one block. The oldest give way to new ones. With full dictionaries, a block has about 12 MiB. */
export const BLOCK_COLUMNS_MAX = 32;

/** The time for building a block, or for testing its values. Only hostile input needs it all. */
export const BLOCK_WORK_MS_MAX = 250;

/** The longest value that a column keeps. Longer ones are mostly free text, which would double the log. */
export const COLUMN_VALUE_BYTES_MAX = 256;

/** The values of one column of a block: a sixteenth of its span, or a UUID for each record of 600 bytes. */
export const DICTIONARY_BYTES_MAX = 128 * KIB;

/** Cells that one lookup in a dictionary may visit, so that values with equal hashes can't make a build quadratic. */
export const DICTIONARY_TRIES_MAX = 64;

/**
 * Conditions of a scan that are asked about every value of a column, such as patterns (`ranked-rows.ts` has the others).
 * Each costs from 3 ns per record; more would cost as much as reading it.
 */
export const UNRANKED_CONDITIONS_MAX = 256;

/** Answers that are kept while a block is pruned, in case another filter has the same condition. Each has up to 128 KiB. */
export const ANSWERS_KEPT_MAX = 256;

/**
 * How long a file must have been unchanged before it gets columns. File systems count change times in steps of up to
 * 2 s, so a second change within one step would go unnoticed.
 */
export const FILE_SETTLED_MS = 2_000;

/** Candidates this close share one read, up to the second size. A read call costs as much as copying 8 KiB. */
export const CANDIDATES_NEAR_BYTES = 8 * KIB;
export const CANDIDATES_READ_BYTES_MAX = 256 * KIB;

/**
 * A prefilter that validates nothing rules out about ten records in the time of one jump. So a scan with such a prefilter doesn't
 * use a block whose columns leave a larger share of its records open.
 */
export const PREFILTERED_OPEN_SHARE_MAX = 0.1;

/** What a worker keeps of the blocks that it has tested, and what a record takes. The next page needs them again. */
export const PRUNED_BLOCKS_MAX = 1024;
export const PRUNED_BYTES_MAX = 16 * MIB;
export const PRUNED_ROW_BYTES = 22;
