/**
 * The limits of counting matches, each with its reason. A count that a limit has affected is marked as approximate.
 */

const MIB = 1024 * 1024;

/** A run is closed at this size. A search buffers a run like a single match, and its buffer can be small. */
export const RUN_BYTES_MAX = MIB / 2;

/** A page with this many runs is sent when its slice ends. An open page's runs are copied to and from every slice. */
export const OPEN_RUNS_MAX = 3;

/** What a row takes in a run besides its text: 8 bytes for its count, and 1 for the separator. */
export const ROW_BYTES = 9;

/** The limits of a worker's cache of rows (`slot-rows.ts`), which takes up to about 16 MB. A full cache is cleared. */
export const KNOWN_ROWS_MAX = 100_000;
export const KNOWN_BYTES_MAX = 2 * MIB;

/** Ten years. A longer interval was probably given in another unit. */
export const EVERY_MS_MAX = 3660 * 86_400_000;

export interface TallyBounds {
  readonly values: number;
  readonly characters: number;
}

/** The most rows from one record. Paths into different lists multiply, so a small record could give billions. */
export const RECORD_ROWS: TallyBounds = { values: 10_000, characters: 4 * MIB };

/** The table of counts on the command line. It holds 4 million UUIDs, which take 2 GB of memory to sort. */
export const COMMAND_TALLY: TallyBounds = { values: 4_000_000, characters: 160 * MIB };

/** The table of counts of one search over HTTP. It is smaller: many searches each send all their rows once a second. */
export const REPLY_TALLY: TallyBounds = { values: 10_000, characters: MIB };

/** The table for a separately counted field. It holds far more values than are listed, to find the most frequent. */
export const FIELD_TALLY: TallyBounds = { values: 1000, characters: MIB / 8 };

/** A separately counted field lists only its frequent and short values. Ids and stack traces would bloat the reply. */
export const LISTED_VALUES_MAX = 100;
export const LISTED_VALUE_LENGTH_MAX = 1024;
