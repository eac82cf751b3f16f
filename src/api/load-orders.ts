/** The lists and sort keys of the Kafka proxy's load report, shared by `GET /v1/kafka/load` and `winnow kafka top`. */

export const LOAD_LISTS = ['views', 'principals', 'readers'] as const;
export const LOAD_SORTS = ['time', 'sent', 'received', 'examined', 'requests', 'connections'] as const;

/** The most rows per list, in a reply and in each time bucket. It allows 10,000 views, at about 250 bytes a row. */
export const LOAD_ROWS_MAX = 10_000;

export type LoadList = (typeof LOAD_LISTS)[number];
export type LoadSort = (typeof LOAD_SORTS)[number];
