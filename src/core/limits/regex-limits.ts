/**
 * The bounds on the time and memory of regexes (`filter/text/rust-regex.ts`).
 *
 * A *step* is what a pattern may cost for one byte of text at worst (`filter/text/regex-costs.ts`), and takes up to
 * 40 ns. *Fuel* is what a search really costs: one unit for each round of a loop in the engine, which takes 4 to 16 ns.
 */

const MIB = 1024 * 1024;

/**
 * The steps for which a filter's searches on one record are not charged to its work budget. They take under a
 * millisecond on ordinary text, and 170 ms at worst. Four patterns of 15 steps can each read 64 KiB this way.
 */
export const UNCHARGED_STEPS_MAX = 2 ** 22;

/** The work that a unit of fuel costs. So a filter's regexes can run for 130 ms at least, and for 540 ms at most. */
export const FUEL_WORK = 2;

/**
 * The least fuel that each of a filter's first charged searches costs, besides compiling its pattern. A search that
 * is known to need less can use a warm cache, because its exact cost doesn't matter. A warm cache is good for about
 * 2 MiB of text.
 */
export const SEARCH_FUEL_MIN = 2 ** 21;

/** The most fuel for compiling a literal pattern: 100 ms. Only case folding of huge classes comes near it. */
export const COMPILE_FUEL_MAX = 3 * 2 ** 23;

/**
 * The memory of the instance for costly searches. It holds the longest text that a regex may read, 13 MiB, and the
 * caches of a search. It is fixed, because a search that needs more is a fault, on which all threads must agree.
 */
export const COLD_INSTANCE_BYTES = 24 * MIB;

/** The least memory of a shared instance. Any one pattern fits, with the caches of an uncharged search. */
export const SHARED_INSTANCE_BYTES_MIN = 16 * MIB;

/**
 * The memory is divided only into instances of this size or more. That holds a pattern of six times the contract's
 * limit, and gives two instances to each of three workers with 1 GiB.
 */
export const DIVIDED_INSTANCE_BYTES_MIN = 19 * MIB;

/** More instances would make an overflow smoother, but each reserves gigabytes of address space. */
export const SHARED_INSTANCES_MAX = 8;

/** How often in a row the same shared instance is emptied when all are full. */
export const OVERFLOWS_PER_INSTANCE = 4;
