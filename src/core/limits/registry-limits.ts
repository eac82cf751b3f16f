/** Bounds on talking to a schema registry (docs/schema-registry.md). */
import { SCHEMA_BYTES_MAX } from './limits.js';

/** Retries of one request, and the longest first wait, which then doubles. Confluent's clients have these defaults. */
export const REGISTRY_RETRIES = 3;
export const REGISTRY_WAIT_MS = 1000;

/** The longest `Retry-After` that is waited for. Confluent's clients wait no longer either. */
export const REGISTRY_WAIT_MS_MAX = 20_000;

/** Time for one request with its body. A registry answers from memory. */
export const REGISTRY_ANSWER_MS_MAX = 5000;

/** A reply holds the schema as a JSON string, whose escapes can double it, and some metadata. */
export const REGISTRY_REPLY_BYTES_MAX = 3 * SCHEMA_BYTES_MAX;

/** Schemas that one schema refers to, directly or not. Each costs a request. */
export const REGISTRY_REFERENCES_MAX = 128;

/** Schemas being fetched at once, by all callers and by one. Each holds a connection and a reply. */
export const REGISTRY_FETCHES_MAX = 32;
export const REGISTRY_FETCHES_PER_CALLER = 4;

/** How long a failure or a missing id is remembered, so that consumers who poll don't flood the registry. */
export const REGISTRY_FAILURE_MS = 1000;
