/** The limits of counting in a worker, each with its reason. None of them changes a count. */

const MIB = 1024 * 1024;

/** A run ends once its rows take this much. A search holds it as one finding, so it has to fit into a small room. */
export const RUN_BYTES_MAX = MIB / 2;

/** What a row takes in a run besides its text: its count, and the mark between two rows. */
export const ROW_BYTES = 9;

/** The rows that a worker knows by their slots. Together they take up to about 16 MB. Then it starts afresh. */
export const KNOWN_ROWS_MAX = 100_000;
export const KNOWN_BYTES_MAX = 2 * MIB;
