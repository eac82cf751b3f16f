/** The bounds of a prefilter. PREFILTER_BYTES in `workers/kernel/layout.ts` has room for the first two. */

/** With more probes in a clause, Teddy's eight buckets let nearly every place through. */
export const PROBES_MAX = 64;

/** The kernel tries payload formats one by one. A log rarely mixes more schemas, and the others are merely parsed. */
export const FORMATS_MAX = 16;

/** A topic's keys have one schema, or a few versions of it. Keys with others are merely decoded. */
export const KEY_PREFIXES_MAX = 8;

/** Of one filter. Two are used, and each of the others costs a search of the sample. */
export const CLAUSES_MAX = 6;

/** A payload's size times its filter's probes. One filter then searches a broken record in tens of milliseconds. */
export const OBVIOUS_SEARCH_BYTES_MAX = 8 * 1024 * 1024;

/** The sets of filters of one program whose prefilters are kept. A listener's passes have few different ones. */
export const PREFILTERS_MAX = 64;
