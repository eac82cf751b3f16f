/**
 * The schemas of a registry, fetched on first use (docs/schema-registry.md).
 *
 * An id never changes its schema, so the cache needs no expiry. Callers share a fetch, and it goes on if they stop
 * waiting. So even a consumer whose deadline is shorter than the fetch gets its schema on a later try.
 */
import { setMaxListeners } from 'node:events';
import type { Clock } from '../core/clock.js';
import { SCHEMA_REGISTRY_BYTES_MAX, SCHEMA_REGISTRY_COUNT_MAX } from '../core/limits/limits.js';
import { RecentlyUsed } from '../core/recently-used.js';
import { REGISTRY_FAILURE_MS, REGISTRY_FETCHES_MAX } from '../core/limits/registry-limits.js';
import { type FetchedSchema, fetchSchema } from './fetch-schema.js';
import { type Connection, refuseUnavailable } from './request.js';

type Fetch = Promise<FetchedSchema | undefined>;

/** A fetch that brought no schema. */
interface Failure {
  readonly fetch: Fetch;
  readonly untilMs: number;
}

export class SchemaRegistry {
  private readonly connection: Connection;
  private readonly clock: Clock;
  private readonly closing = new AbortController();
  private readonly schemas = new RecentlyUsed<FetchedSchema>(SCHEMA_REGISTRY_COUNT_MAX, SCHEMA_REGISTRY_BYTES_MAX);
  private readonly failures = new RecentlyUsed<Failure>(SCHEMA_REGISTRY_COUNT_MAX, Infinity);
  private readonly running = new Map<string, Fetch>();

  constructor(settings: Omit<Connection, 'closed'>, clock: Clock) {
    this.connection = { ...settings, closed: this.closing.signal };
    this.clock = clock;
    setMaxListeners(REGISTRY_FETCHES_MAX, this.closing.signal);
  }

  /** Returns undefined only if the registry says that it has no such id. Otherwise a failure is a `Refusal`. */
  async find(id: number): Fetch {
    const key = String(id);
    const known = this.schemas.get(key) ?? this.running.get(key);
    if (known !== undefined) return known;
    const failure = this.failures.get(key);
    if (failure !== undefined && this.clock.nowMs() < failure.untilMs) return failure.fetch;
    if (this.running.size >= REGISTRY_FETCHES_MAX) refuseUnavailable('has too many of our requests open. Try again');
    const fetch = fetchSchema(this.connection, id);
    this.running.set(key, fetch);
    const schema = await fetch.catch(() => undefined);
    this.running.delete(key);
    if (schema === undefined) this.failures.set(key, { fetch, untilMs: this.clock.nowMs() + REGISTRY_FAILURE_MS }, 0);
    else this.schemas.set(key, schema, schema.bytes);
    return fetch;
  }

  close(): void {
    this.closing.abort();
  }
}
