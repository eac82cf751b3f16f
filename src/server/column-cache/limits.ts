/** The limits on keeping and building blocks of columns, each with its reason. */

const KIB = 1024;
const MIB = 1024 * KIB;

/** Blocks kept at once, whatever their size. They describe 256 GiB of logs, and listing them takes about 20 MiB. */
export const BLOCKS_KEPT_MAX = 128 * KIB;

/** The largest block that is kept or read. One with all its columns and full dictionaries has about 12 MiB. */
export const BLOCK_BYTES_MAX = 16 * MIB;

/** The unit in which blocks take memory. A usual block has 5 to 30 KiB, and wastes half a unit. */
export const BLOCK_CHUNK_BYTES = 2 * KIB;

/** The unit in which most file systems give space to a file. */
export const DISK_UNIT_BYTES = 4 * KIB;

/** Bytes that may wait for the disk, about 1,000 usual blocks. A slow disk must not fill the memory. */
export const UNWRITTEN_BYTES_MAX = 16 * MIB;

/** How long a shutdown waits for pending block writes. A lost block is only built again. */
export const LAST_WRITES_MS_MAX = 1_000;

/** How often segments are checked for being gone or changed. It takes one `stat` for each. */
export const SWEEP_PERIOD_MS = 60_000;

/** Reads without columns before a block is built. A build costs about one read, and many logs are read only once. */
export const COLD_READS_MIN = 2;

/** Each further build of a block needs twice as many reads, up to this. Builds that never help then cost about 2 %. */
export const COLD_READS_MAX = 64;

/** Blocks whose cache misses are counted: 64 GiB of logs, in about 10 MiB. */
export const COLD_BLOCKS_MAX = 32 * KIB;

/**
 * Queued builds (16 GiB of logs), and the total size of their scans' plans. A build over the limit waits for a miss.
 */
export const BUILDS_QUEUED_MAX = 8 * KIB;
export const BUILD_PLANS_BYTES_MAX = 8 * MIB;

/** How long a worker must have been idle before it builds. A consumer asks for its next page sooner than that. */
export const BUILD_IDLE_MS = 25;

/** The most that builds take of the workers' time while scans need all of it. A build costs about one read. */
export const BUILD_SHARE = 0.1;

/** How long a background build waits for the schema registry. The other builds wait behind it, but no scan does. */
export const BUILD_FETCH_MS_MAX = 5_000;
