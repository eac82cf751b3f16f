/** A lookup of one record's schemas in the registry. It is repeated for as long as that record can't be evaluated. */
import type { Clock } from '../../../core/clock.js';
import { type Problem, problemOf } from '../../../core/error-codes.js';
import { PAUSE_MS } from '../../../core/limits/fetch-limits.js';
import { DEADLINE_MS_DEFAULT } from '../../../core/limits/limits.js';
import type { MetSchemas } from '../../../server/run/fetched-schemas.js';
import type { SchemaName } from '../../tasks/fetch/fetch-task.js';

export class SchemaLookup {
  readonly offset: number;
  /** The schemas of the record's payload and key, as far as a worker lacks them. */
  readonly names: readonly SchemaName[];
  /** Takes the answers. */
  readonly met: MetSchemas;
  /** Why there is no answer. */
  problem: Problem | undefined;
  readonly #clock: Clock;
  #dueAtMs = -Infinity;

  constructor(offset: number, names: readonly SchemaName[], met: MetSchemas, clock: Clock) {
    this.offset = offset;
    this.names = names;
    this.met = met;
    this.#clock = clock;
  }

  /** True until the registry has given all the schemas. */
  get isOpen(): boolean {
    return this.problem !== undefined || this.names.some((name) => isDenied(name, this.met));
  }

  /** Asks, unless that is under way or was done just now. It never rejects. */
  async ask(): Promise<void> {
    const nowMs = this.#clock.nowMs();
    if (nowMs < this.#dueAtMs) return;
    this.#dueAtMs = Infinity;
    const patience = { deadlineAtMs: nowMs + DEADLINE_MS_DEFAULT, signals: [] };
    this.problem = await this.met.fetch(this.names, patience).then(() => undefined, problemOf);
    // Half of the pause between a Fetch's retries, so that every retry asks the registry again.
    this.#dueAtMs = nowMs + PAUSE_MS / 2;
  }
}

/** Returns true if a worker with these registry answers treats the schema as unknown. */
function isDenied(name: SchemaName, { answers }: MetSchemas): boolean {
  const answer = answers?.answers.find((one) => one.name === name);
  return answer === undefined ? answers?.isFlooded === true : answer.schema === null;
}
