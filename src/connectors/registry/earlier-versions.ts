/**
 * Fetches the older versions of a registry subject. Records written with them may still exist, so the check of a view
 * looks there for the former names of a field that it hides (docs/contract/filter-check.md "Hidden fields").
 *
 * Invariant: one subject costs a bounded number of requests, and a result says if versions were left out.
 */
import type { RegistrySchema, SchemaName } from '../../engine/codec/schema-source.js';
import type { Clock } from '../../core/clock.js';
import { Refusal } from '../../core/error-codes.js';
import { REGISTRY_FETCHES_PER_CALLER, REGISTRY_LATEST_MS } from '../../core/limits/registry-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { Fetch, RegistryApi } from './registry-api.js';

/** Each version costs up to two requests, so these take about a second at 20 ms each. Few subjects have more. */
const VERSIONS_MAX = 100;

/** The schemas are sent with every worker task, and compiled within one task. This much takes up to a second. */
const BYTES_MAX = 1024 * 1024;

/** Subjects in the cache. `winnow apply` checks many views of a few source topics in a row. */
const SUBJECTS_KEPT_MAX = 16;

export interface EarlierSchemas {
  /** Newest first. */
  readonly schemas: readonly RegistrySchema[];
  /** True if the subject has still older ones. */
  readonly isTruncated: boolean;
}

type LookUp = (name: SchemaName) => Fetch;

export class EarlierVersions {
  private readonly api: RegistryApi;
  private readonly clock: Clock;
  private readonly lookUp: LookUp;
  private readonly known = new RecentlyUsed<{ untilMs: number; fetch: Promise<EarlierSchemas> }>(SUBJECTS_KEPT_MAX, 1);

  /** `lookUp` gets a schema with its references, and has the cache that records use too. */
  constructor(api: RegistryApi, clock: Clock, lookUp: LookUp) {
    this.api = api;
    this.clock = clock;
    this.lookUp = lookUp;
  }

  /** Throws a `Refusal` if the registry fails. Callers share a fetch, and it goes on if they stop waiting. */
  of(subject: string): Promise<EarlierSchemas> {
    const known = this.known.get(subject);
    if (known !== undefined && this.clock.nowMs() < known.untilMs) return known.fetch;
    const entry = { untilMs: Infinity, fetch: this.fetch(subject) };
    this.known.set(subject, entry, 0);
    entry.fetch.then(
      () => (entry.untilMs = this.clock.nowMs() + REGISTRY_LATEST_MS),
      () => (entry.untilMs = -Infinity),
    );
    return entry.fetch;
  }

  private async fetch(subject: string): Promise<EarlierSchemas> {
    const versions = await this.api.versionNumbers(subject, VERSIONS_MAX + 1);
    // Include the newest version, because it may be soft-deleted. The registry's `latest` is then an older one.
    const left = versions.length > 1 ? versions.slice(0, VERSIONS_MAX) : [];
    const schemas: RegistrySchema[] = [];
    let bytes = 0;
    while (left.length > 0) {
      const fetches = left.splice(0, REGISTRY_FETCHES_PER_CALLER).map((version) => this.at(subject, version));
      for (const schema of (await Promise.all(fetches)).filter((one) => one !== undefined)) {
        bytes += schema.bytes;
        if (bytes > BYTES_MAX) return { schemas, isTruncated: true };
        schemas.push(schema);
      }
    }
    return { schemas, isTruncated: versions.length > VERSIONS_MAX };
  }

  private at(subject: string, version: number): Fetch {
    return this.api.version(subject, version, this.lookUp).catch((thrown: unknown) => {
      if (!(thrown instanceof Refusal) || thrown.code === 'unavailable') throw thrown;
      // Skip an unusable schema: no record that was written with it is ever delivered.
      return undefined;
    });
  }
}
