/** The limits of the column cache (`block.ts`), each with its reason. Beyond any of them, scans read the records. */

const KIB = 1024;
const MIB = 1024 * KIB;

/** The stored bytes that one block describes. Building it takes about 5 ms, or 40 if they are compressed tenfold. */
export const BLOCK_SPAN_BYTES = 2 * MIB;

/** A block's most records and decompressed bytes: enough for 16 stored bytes a record, or for 32:1 compression. */
export const BLOCK_ROWS_MAX = 128 * KIB;
export const BLOCK_FRAME_BYTES_MAX = 64 * MIB;

/** The most columns in one block; the oldest are evicted. With full dictionaries, a block has about 12 MiB. */
export const BLOCK_COLUMNS_MAX = 32;

/** The most schemas whose records have values in one column. A scan compares each one's hash when it enters a block. */
export const COLUMN_SCHEMAS_MAX = 255;

/** The time for building a block, or for testing its values. Only hostile input needs it all. */
export const BLOCK_WORK_MS_MAX = 250;

/** The longest value that a column keeps. Longer ones are mostly free text, which would double the log. */
export const COLUMN_VALUE_BYTES_MAX = 256;

/** The size of one column's dictionary: a sixteenth of `BLOCK_SPAN_BYTES`, or a UUID for each record of 600 bytes. */
export const DICTIONARY_BYTES_MAX = 128 * KIB;

/** The most probes of one hash table lookup in a dictionary, so that hash collisions can't make a build quadratic. */
export const DICTIONARY_TRIES_MAX = 64;

/**
 * The most conditions per scan that must be evaluated on every distinct value, such as patterns (comparisons use
 * `ranked-rows.ts`). Each costs at least 3 ns per record, so more would be as slow as reading the records.
 */
export const UNRANKED_CONDITIONS_MAX = 256;

/** The most condition results, of up to 128 KiB each, that are cached per block for filters that share a condition. */
export const CONDITION_RESULTS_CACHED_MAX = 256;

/**
 * How long a file must have been unchanged before it gets columns. File systems count change times in steps of up to
 * 2 s, so a second change within one step would go unnoticed.
 */
export const FILE_SETTLED_MS = 2_000;

/** Possible matches this close share one file read, up to the second size. A read costs as much as copying 8 KiB. */
export const CANDIDATES_NEAR_BYTES = 8 * KIB;
export const CANDIDATES_READ_BYTES_MAX = 256 * KIB;

/**
 * A prefilter that skips validation rejects about ten records in the time of one jump to a cached row. So a scan with
 * such a prefilter doesn't use a block whose columns leave more than this share of its records undecided.
 */
export const PREFILTERED_OPEN_SHARE_MAX = 0.1;

/** A worker's cache of filter results per block, which a scan's next page needs, and its bytes per record and schema. */
export const PRUNED_BLOCKS_MAX = 1024;
export const PRUNED_BYTES_MAX = 16 * MIB;
export const PRUNED_ROW_BYTES = 22;
export const PRUNED_HASH_BYTES = 150;
