/**
 * Looks up schemas in the registry when filtering has stopped at a record whose schema the worker lacks.
 *
 * Invariants:
 * - A fetch waits for an answer only briefly, and only once for a record, because its other partitions wait with it.
 * - A lookup outlasts its fetch, and the next fetch of that record takes the answer. So even a slow "no such schema"
 *   arrives, although the registry's client soon forgets it.
 */
import type { Clock } from '../../../core/clock.js';
import type { Problem } from '../../../core/error-codes.js';
import { SCHEMA_LOOKUPS_KEPT, SCHEMA_WAIT_MS } from '../../../core/limits/fetch-filter-limits.js';
import { PAUSE_MS } from '../../../core/limits/fetch-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { MetSchemas } from '../../../server/run/fetched-schemas.js';
import type { SchemaName } from '../../tasks/fetch/fetch-task.js';
import type { FilterRun } from './filter-run.js';
import { SchemaLookup } from './schema-lookup.js';
import { resolvedWithin } from '../../../connectors/remote/resolved-within.js';

const NOT_YET: Problem = { code: 'unavailable', detail: "The schema registry hasn't answered yet." };

export class SchemaLookups {
  readonly #clock: Clock;
  readonly #open = new RecentlyUsed<SchemaLookup>(SCHEMA_LOOKUPS_KEPT, Infinity);
  /** After a timeout, fetches don't wait until this time. Otherwise the waits of many partitions could add up. */
  #impatientUntilMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the lookup once it is answered, or else with its `problem`. */
  async ask(run: FilterRun, names: readonly SchemaName[], met: MetSchemas): Promise<SchemaLookup> {
    const key = keyOf(run);
    const kept = this.#open.get(key);
    this.#open.delete(key);
    if (kept !== undefined && names.every((name) => kept.names.includes(name))) return kept;
    const schemaLookup = new SchemaLookup(run.next, names, met, this.#clock);
    schemaLookup.problem = NOT_YET;
    const isPatient = this.#clock.nowMs() >= this.#impatientUntilMs;
    // Even a timeout of 0 leaves time for an answer from the cache.
    await resolvedWithin(schemaLookup.ask(), isPatient ? SCHEMA_WAIT_MS : 0);
    if (isPatient && schemaLookup.problem === NOT_YET) this.#impatientUntilMs = this.#clock.nowMs() + PAUSE_MS;
    return schemaLookup;
  }

  /**
   * Returns the open lookup at which a run has ended, if any. Keeps it for the next fetch, and asks again meanwhile.
   */
  leftBy(run: FilterRun): SchemaLookup | undefined {
    const { next, met, state } = run;
    const fault = state.is === 'stopped' ? state.fault : undefined;
    let schemaLookup = run.schemaLookup?.offset === next ? run.schemaLookup : undefined;
    // After too many unknown schemas, lookups are paused, and a worker reports a new one as unknown without asking.
    const name = fault?.schema_id ?? fault?.schema_guid;
    if (name !== undefined && met !== undefined) schemaLookup ??= new SchemaLookup(next, [name], met, this.#clock);
    const isLeft = state.is === 'unanswered' || (fault?.reason === 'unknown_schema' && schemaLookup?.isOpen);
    if (schemaLookup === undefined || !isLeft) return undefined;
    this.#open.set(keyOf(run), schemaLookup, 0);
    if (schemaLookup.isOpen) void schemaLookup.ask();
    return schemaLookup;
  }
}

function keyOf({ request, next, key }: FilterRun): string {
  return JSON.stringify([request.entry.policy, next, key]);
}
