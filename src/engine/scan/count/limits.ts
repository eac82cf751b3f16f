/** The limits of counting, each with its reason. A count that one of them has changed is marked. */

const MIB = 1024 * 1024;

/** A run ends once its rows take this much. A search holds it as one finding, so it has to fit into a small room. */
export const RUN_BYTES_MAX = MIB / 2;

/** A page with this many runs is sent when its slice ends. An open page's runs are copied to and from every slice. */
export const OPEN_RUNS_MAX = 3;

/** What a row takes in a run besides its text: its count, and the mark between two rows. */
export const ROW_BYTES = 9;

/** The rows that a worker knows by their slots. Together they take up to about 16 MB. Then it starts afresh. */
export const KNOWN_ROWS_MAX = 100_000;
export const KNOWN_BYTES_MAX = 2 * MIB;

/** Ten years. A longer interval was probably given in another unit. */
export const EVERY_MS_MAX = 3660 * 86_400_000;

export interface TallyBounds {
  readonly values: number;
  readonly characters: number;
}

/** The rows of one record. Different lists multiply, so a small record could have billions. */
export const RECORD_ROWS: TallyBounds = { values: 10_000, characters: 4 * MIB };

/** Together about 50 MB of memory. */
export const COMMAND_TALLY: TallyBounds = { values: 100_000, characters: 16 * MIB };

/** A service has many searches open, and sends all rows of each once a second. */
export const REPLY_TALLY: TallyBounds = { values: 10_000, characters: MIB };

/** For a field that is counted by itself. It holds many more values than are listed, so that those are the frequent ones. */
export const FIELD_TALLY: TallyBounds = { values: 1000, characters: MIB / 8 };

/** Such a field lists only its frequent and short values. Ids and stack traces would fill every frame. */
export const LISTED_VALUES_MAX = 100;
export const LISTED_VALUE_LENGTH_MAX = 1024;
