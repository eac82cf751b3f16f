/** The bounds of a prefilter. PREFILTER_BYTES in `workers/kernel/layout.ts` has room for the first two. */

/** Byte patterns per clause. With more, the 8 buckets of Teddy, the SIMD search, match at nearly every position. */
export const PROBES_MAX = 64;

/** The kernel tries payload formats one by one. A log rarely mixes more schemas; further ones are parsed as usual. */
export const FORMATS_MAX = 16;

/** A topic's keys have one schema, or a few versions of it. Keys with further schemas are decoded as usual. */
export const KEY_PREFIXES_MAX = 8;

/** Clauses kept per filter. Only the two rarest are used, and ranking each costs a search of the sampled payloads. */
export const CLAUSES_MAX = 6;

/** Limits payload size times a filter's probes, so that searching a malformed record takes tens of milliseconds. */
export const OBVIOUS_SEARCH_BYTES_MAX = 8 * 1024 * 1024;

/** Prefilters cached per program, one per set of filters that run together. The Kafka proxy has few such sets. */
export const PREFILTERS_MAX = 64;
