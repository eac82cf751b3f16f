/**
 * Asks a registry under which subjects a schema id is registered, which tells whose schema it is
 * (docs/operating/access-control.md "Schemas").
 *
 * Invariant: a list that was accepted is never asked for again, so a registry that is down holds up no reader that has
 * begun. Any other list is asked for again soon, because a schema can join a subject at any time. So is an empty one,
 * because its id may be unknown now, and another topic's later.
 */
import type { SchemaName } from '../../engine/codec/schema-source.js';
import type { Clock } from '../../core/clock.js';
import { SCHEMA_REGISTRY_COUNT_MAX } from '../../core/limits/limits.js';
import { REGISTRY_FAILURE_MS } from '../../core/limits/registry-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { RegistryApi } from './registry-api.js';

/** Says whether a caller may use a schema that has these subjects. They lack their context. */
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
