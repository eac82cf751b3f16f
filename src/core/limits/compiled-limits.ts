/**
 * Bounds on what a worker caches of compiled filters, in bytes of memory as `scan/compile/compiled-memory.ts` estimates
 * them. Together they must leave room in WORKER_HEAP_MIB_MAX. Each cache keeps its newest entry, whatever its size.
 */

const MIB = 1024 * 1024;

/** Single filters, for scans and the Kafka proxy. Most of them also count in the programs that they are part of. */
export const COMPILED_FILTERS_BYTES_MAX = 80 * MIB;

/**
 * The programs of scans and of the Kafka proxy, with their filters. Running scans and a round of fetches use their
 * programs in turn, so a cache that is too small would link each one again every time. This holds a full catalog of
 * short filters that hide fields.
 */
export const PROGRAMS_BYTES_MAX = 320 * MIB;

/** The share of that for programs of scans that may never be used again: new ones, and earlier versions of a list. */
export const NEW_PROGRAMS_BYTES_MAX = 96 * MIB;

/** How many evicted programs a worker recognises when they come back. It keeps only their keys. */
export const EVICTED_KEYS_MAX = 256;

/** The decoded specs of running scans. The lists of filters that callers send again may take as much. */
export const DECODED_SPECS_BYTES_MAX = 32 * MIB;

/** The number of specs, of lists and of programs of scans: as many as run at once in the whole service by default. */
export const SCANS_CACHED_MAX = 64;

/**
 * A program that hasn't run for this long gives way to new ones. Its weight leaves out its patterns, about 1 MiB each,
 * because the programs that do run must all fit.
 */
export const PROGRAM_IDLE_MS = 60_000;
