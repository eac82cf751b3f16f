/**
 * Limits on a worker's caches of compiled filters, in bytes as `scan/compile/compiled-memory.ts` estimates them. Their
 * sum must stay well below WORKER_HEAP_MIB_MAX. Each cache keeps its newest entry, whatever its size.
 */

const MIB = 1024 * 1024;

/** Single filters, for scans and the Kafka proxy. Most of them also count in the programs that they are part of. */
export const COMPILED_FILTERS_BYTES_MAX = 80 * MIB;

/**
 * Programs (sets of filters that are linked to run together) of scans and of the Kafka proxy. They are used
 * round-robin, so a cache that is too small would link each one again every time. This holds a full catalog of short
 * filters that hide fields.
 */
export const PROGRAMS_BYTES_MAX = 320 * MIB;

/** The part of PROGRAMS_BYTES_MAX for scans' programs that may never be used again: new ones and superseded ones. */
export const NEW_PROGRAMS_BYTES_MAX = 96 * MIB;

/** How many evicted programs a worker recognises when they come back. It keeps only their keys. */
export const EVICTED_KEYS_MAX = 256;

/** The decoded descriptions (specs) of running scans. The cache of repeated filter lists has the same limit. */
export const DECODED_SPECS_BYTES_MAX = 32 * MIB;

/** The entries in each cache of specs, filter lists and scan programs: the default limit of concurrent scans. */
export const SCANS_CACHED_MAX = 64;

/** A program that hasn't run for this long may be evicted. */
export const PROGRAM_IDLE_MS = 60_000;

/**
 * The WebAssembly memory of one thread's compiled regexes and their search caches, which is outside the heap. This is
 * the default of `rustRegexEngine`'s `memoryBytesMax`.
 */
export const REGEX_MEMORY_BYTES_MAX = 96 * MIB;
