/**
 * Asks a registry under which subjects a schema id is registered, which tells whose schema it is
 * (docs/operating/access-control.md "Schemas").
 *
 * Invariant: a list of subjects that passed the access check stays cached, so a registry outage doesn't stop a running
 * reader. A list that failed is fetched again soon, because a schema can be added to a subject at any time. So is an
 * empty list, because an id that is unknown now may belong to another topic later.
 */
import type { SchemaName } from '../../engine/codec/schema-source.js';
import type { Clock } from '../../core/clock.js';
import { SCHEMA_REGISTRY_COUNT_MAX } from '../../core/limits/limits.js';
import { REGISTRY_FAILURE_MS } from '../../core/limits/registry-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { RegistryApi } from './registry-api.js';

/** The access check: whether a caller may use a schema with these subjects, given without their context prefix. */
export type SubjectTest = (subjects: readonly string[]) => boolean;

/**
 * A schema has a few subjects, and a common one such as `"string"` some thousands. This keeps the cache near 16 MiB.
 */
const SUBJECT_CHARACTERS_MAX = 8 * 1024 * 1024;

export class SchemaSubjects {
  readonly #api: RegistryApi;
  readonly #clock: Clock;
  readonly #known = new RecentlyUsed<{ readonly subjects: readonly string[]; readonly atMs: number }>(
    SCHEMA_REGISTRY_COUNT_MAX,
    SUBJECT_CHARACTERS_MAX,
  );

  constructor(api: RegistryApi, clock: Clock) {
    this.#api = api;
    this.#clock = clock;
  }

  /** An id has no subjects if it is unknown, or if the registry lacks that route. Throws `unavailable`. */
  async pass(id: SchemaName, test: SubjectTest): Promise<boolean> {
    const known = this.#known.get(String(id));
    const isFresh = known !== undefined && this.#clock.nowMs() < known.atMs + REGISTRY_FAILURE_MS;
    if (known !== undefined && (isFresh || (known.subjects.length > 0 && test(known.subjects))))
      return test(known.subjects);
    const subjects = await this.#api.subjects(id);
    this.#known.set(String(id), { subjects, atMs: this.#clock.nowMs() }, subjects.join('').length);
    return test(subjects);
  }
}
