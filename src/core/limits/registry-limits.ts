/** Bounds on talking to a schema registry (docs/schema-registry.md). */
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
