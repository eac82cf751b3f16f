/** Limits on filters that the WebAssembly kernel runs on a batch of records (rows). Others use the index. */

/**
 * The most filters, and their encoded size. The kernel tests every condition on every row and can't be interrupted, so
 * these keep a batch within a few milliseconds. `workers/kernel/layout.ts` reserves memory for both.
 */
export const ROW_FILTERS_MAX = 256;
export const ROW_IMAGE_BYTES_MAX = 16 * 1024;

/** A larger program has no rows. They need a second index of its other filters, which would double its memory. */
export const ROW_PROGRAM_FILTERS_MAX = 4096;

/**
 * The most values in a list, and the most that all filters' equalities may compare one path with. The kernel tests them
 * one by one, at about 2 ns a row, so beyond this a hash table is faster.
 */
export const ROW_LITERALS_MAX = 16;
