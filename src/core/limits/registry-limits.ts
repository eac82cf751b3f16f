/** Bounds on talking to a schema registry (docs/guides/schema-registry.md). */
import { SCHEMA_BYTES_MAX } from './limits.js';

/** A reply holds the schema as a JSON string, whose escapes can double it, and some metadata. */
export const REGISTRY_REPLY_BYTES_MAX = 3 * SCHEMA_BYTES_MAX;

/** Schemas that one schema refers to, directly or not. Each costs a request. */
export const REGISTRY_REFERENCES_MAX = 128;

/** Schemas being fetched at once, by all callers and by one. Each holds a connection and a reply. */
export const REGISTRY_FETCHES_MAX = 32;
export const REGISTRY_FETCHES_PER_CALLER = 4;

/** How long a failure or a missing id is remembered, so that consumers who poll don't flood the registry. */
export const REGISTRY_FAILURE_MS = 1000;

/**
 * Rate limits on lookups that find no schema, for one topic and for all. Each partition that has stopped at an unknown
 * id asks once a second, unless others wait for the same id. Garbage records would cause lookups without end.
 */
export const REGISTRY_MISSES_PER_TOPIC = { burst: 64, perSecond: 4 } as const;
export const REGISTRY_MISSES_OF_ALL = { burst: 256, perSecond: 16 } as const;

/** An extra allowance, only for likely ids (see below). Random ids from garbage almost never use it up. */
export const REGISTRY_LIKELY_MISSES_PER_TOPIC = { burst: 16, perSecond: 1 } as const;
export const REGISTRY_LIKELY_MISSES_OF_ALL = { burst: 64, perSecond: 4 } as const;

/** Lookups of sparse scans that exceed those rates run one at a time. This many may wait, usually one for each scan. */
export const REGISTRY_QUEUED_LOOKUPS_MAX = 256;

/** Registries count ids upwards, so an id is likely if it is at most this far above the highest that was found. */
export const REGISTRY_LIKELY_IDS_AHEAD = 1000;

/** How long a subject's latest schema is remembered. It only serves warnings, and a producer can change it. */
export const REGISTRY_LATEST_MS = 5000;
