/** What the listener's load can be listed and sorted by. The route and `winnow kafka top` take the same words. */

export const LOAD_LISTS = ['views', 'principals', 'readers'] as const;
export const LOAD_SORTS = ['time', 'sent', 'received', 'examined', 'requests', 'connections'] as const;

/** Of each list, in a reply and in each step of the window. It allows 10,000 views, at about 250 bytes a row. */
export const LOAD_ROWS_MAX = 10_000;

export type LoadList = (typeof LOAD_LISTS)[number];
export type LoadSort = (typeof LOAD_SORTS)[number];
