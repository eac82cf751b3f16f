/** The limits of the catalog, each with its reason. Most other limits are in `limits.ts`. */

const MIB = 1024 * 1024;

/** Most bytes of a catalog filter's name and description (docs/contract/catalog.md §1). */
export const FILTER_NAME_BYTES_MAX = 128;
export const FILTER_DESCRIPTION_BYTES_MAX = 1024;

/**
 * The default limits of a catalog, where 0 means no limit (docs/contract/catalog.md §2). 1,024 definitions with 256
 * revisions each could have 2 GiB of canonical text, so the bytes have a limit of their own.
 */
export const CATALOG_LIMITS = {
  definitions: 1024,
  tombstones: 4096,
  revisions_per_filter: 256,
  group_identities: 4096,
  revision_bytes: 64 * MIB,
} as const;

/** Outcomes of operations that are kept in memory, by default; 0 keeps none (docs/contract/catalog.md §2). */
export const OUTCOMES_CACHED = 256;

/** The most concurrent catalog mutations, in total and per caller (docs/contract/catalog.md §2). */
export const MUTATIONS_MAX = 32;
export const MUTATIONS_PER_CALLER_MAX = 8;

/** Most items on a page of a list of the catalog (docs/contract/catalog.md §2). */
export const LIST_PAGE_MAX = 200;

/**
 * The most partitions for which a group stores offsets. Any id is accepted, hence the limit; real topics have fewer.
 */
export const OFFSETS_PER_GROUP_MAX = 65_536;
