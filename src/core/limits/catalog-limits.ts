/** The limits of the catalog, each with its reason. Most other limits are in `limits.ts`. */

const MIB = 1024 * 1024;

/** Most bytes of a catalog filter's name and description (docs/contract/catalog.md §1). */
export const FILTER_NAME_BYTES_MAX = 128;
export const FILTER_DESCRIPTION_BYTES_MAX = 1024;

/**
 * The default limits of a catalog, where 0 means no limit (docs/contract/catalog.md §2). They allow for 10,000 groups
 * with a filter each. Their revisions could have gigabytes of text, so the bytes have a limit of their own.
 */
export const CATALOG_LIMITS = {
  definitions: 16_384,
  tombstones: 4096,
  revisions_per_filter: 256,
  group_identities: 16_384,
  revision_bytes: 64 * MIB,
} as const;

/**
 * The catalog remembers the definitions of the views that were deleted last, up to this size. Each counts as at least
 * 4 KiB, so there are at most 4,096 of them, as many as the default tombstones.
 */
export const PAST_VIEWS_BYTES_MAX = 16 * MIB;
export const PAST_VIEW_BYTES_MIN = 4096;

/** The default size of the in-memory cache of catalog operations' results; 0 disables it. */
export const OUTCOMES_CACHED = 256;

/**
 * After a restore from a backup, filter ids jump ahead by a random gap, so that lost ids aren't reused. The minimum is
 * the size of a full default catalog. With the maximum, 32-bit ids last for about 8,000 such jumps.
 */
export const ID_GAP_MIN = 2 ** 14;
export const ID_GAP_MAX = 2 ** 20;

/** The most catalog mutations that run at once, in total and per caller. */
export const RUNNING_MUTATIONS_MAX = 32;
export const RUNNING_MUTATIONS_PER_CALLER_MAX = 8;

/** The most that run or wait. Each takes milliseconds, so these are a few seconds of work. */
export const MUTATIONS_MAX = 1024;
export const MUTATIONS_PER_CALLER_MAX = 256;

/** A mutation that has waited this long doesn't start, because its client gives up after 30 s. */
export const MUTATION_WAIT_MS_MAX = 10_000;

/**
 * PostgreSQL's time limits unless `catalog.url` sets them. Transactions take milliseconds, so only trouble reaches
 * these. The last one takes the write lock from a frozen replica.
 */
export const POSTGRES_LIMITS_MS = {
  lock_timeout: 5_000,
  statement_timeout: 10_000,
  idle_in_transaction_session_timeout: 10_000,
} as const;

/** The longest time limit that PostgreSQL and Node's timers accept. */
export const POSTGRES_LIMIT_MS_MAX = 2 ** 31 - 1;

/** Most items on a page of a list of the catalog (docs/contract/catalog.md §2). */
export const LIST_PAGE_MAX = 200;

/**
 * The most groups listed by name with a filter; the rest are counted. A deletion's result stores the names for ever.
 */
export const FILTER_GROUPS_NAMED_MAX = 100;

/**
 * The most partitions for which a group stores offsets. Any id is accepted, hence the limit; real topics have fewer.
 */
export const OFFSETS_PER_GROUP_MAX = 65_536;

/** The most members of a group. Each heartbeat reads them all, so the catalog's work grows with the square. */
export const MEMBERS_MAX = 128;

/** The most partitions that a group's members share out. A heartbeat lists its member's, in up to 44 KiB. */
export const SHARED_PARTITIONS_MAX = 4096;

/** A shorter lease would end during an ordinary pause. A longer one leaves a dead member's partitions idle too long. */
export const LEASE_MS_MIN = 1000;
export const LEASE_MS_DEFAULT = 10_000;
export const LEASE_MS_MAX = 300_000;

/** A member can miss several heartbeats and keep its lease. Even with a long lease, it hears of changes in a second. */
export const HEARTBEATS_PER_LEASE = 8;
export const HEARTBEAT_MS_MAX = 1000;

/** The members whose lease expiry one replica tracks. That is more than a catalog can take heartbeats from. */
export const MEMBERS_TRACKED = 65_536;

/** How long a list of a topic's partitions is reused, and for how many topics: one for each group of a full catalog. */
export const TOPIC_LISTING_MS = 1000;
export const TOPICS_LISTED = 4096;

/** A view's lowest byte rate, in bytes a second. A lower number was probably meant in another unit. */
export const BYTE_RATE_MIN = 1024;

/**
 * Limits on the snapshot of consumer groups' offsets that is stored with each change of a view: about 6,000 offsets.
 */
export const SNAPSHOT_GROUPS_MAX = 100;
export const SNAPSHOT_BYTES_MAX = 64 * 1024;

/**
 * Limits on one view's history. Filter changes, other changes and rewinds are limited separately, so that one kind
 * can't evict another. A rewind of 500 groups, the most that one request names, fits.
 */
export const HISTORY_REWINDS_MAX = 512;
export const HISTORY_ENTRIES_MAX = 128;
export const HISTORY_BYTES_MAX = 8 * SNAPSHOT_BYTES_MAX;

/** How long a change waits for its snapshot. That allows a new connection and five round trips to a distant broker. */
export const SNAPSHOT_WAIT_MS_MAX = 2000;
