/** Bounds on the filters that the kernel judges on many rows at once. The equality index serves all others. */

/**
 * The most filters, and the size of their image. The kernel tests every condition on every row and can't be
 * interrupted, so these keep a batch within a few milliseconds. `workers/kernel/layout.ts` has room for both.
 */
export const ROW_FILTERS_MAX = 256;
export const ROW_IMAGE_BYTES_MAX = 16 * 1024;

/**
 * The most values in a list, and the most that all filters' equalities may ask of one path. The kernel compares them
 * one by one, at about 2 ns a row, so beyond this a hash table is faster.
 */
export const ROW_LITERALS_MAX = 16;
