/**
 * The schemas of a registry, fetched on first use (docs/guides/schema-registry.md).
 *
 * A name never changes its schema, so the cache needs no expiry. Callers share a fetch, and it goes on if they stop
 * waiting. So even a consumer whose deadline is shorter than the fetch gets its schema on a later try.
 */
import { setMaxListeners } from 'node:events';
import type { RegistrySchema, SchemaAnswers, SchemaName } from '../codec/schema-source.js';
import type { Clock } from '../core/clock.js';
import { Refusal } from '../core/error-codes.js';
import { SCHEMA_REGISTRY_BYTES_MAX, SCHEMA_REGISTRY_COUNT_MAX } from '../core/limits/limits.js';
import { RecentlyUsed } from '../core/recently-used.js';
import {
  REGISTRY_FAILURE_MS,
  REGISTRY_FETCHES_MAX,
  REGISTRY_FETCHES_PER_CALLER,
  REGISTRY_LATEST_MS,
  REGISTRY_LIKELY_IDS_AHEAD,
  REGISTRY_MISSES_OF_ALL,
  REGISTRY_MISSES_PER_ASKER,
  REGISTRY_SPARE_MISSES_OF_ALL,
  REGISTRY_SPARE_MISSES_PER_ASKER,
} from '../core/limits/registry-limits.js';
import { fetchLatest, fetchSchema } from './fetch-schema.js';
import { MissBudget } from './miss-budget.js';
import { type RegistryConnection, refuseUnavailable } from './request.js';

type Fetch = Promise<RegistrySchema | undefined>;
type Answer = SchemaAnswers['answers'][number];

/** A fetch that has ended. */
interface Result {
  readonly fetch: Fetch;
  readonly untilMs: number;
}

/** Starts the cache key of a subject. The key of a schema is its name. */
const LATEST = 'latest ';

export class SchemaRegistry {
  private readonly connection: RegistryConnection;
  private readonly clock: Clock;
  private readonly misses: MissBudget;
  private readonly spareMisses: MissBudget;
  private likelyIdMax = REGISTRY_LIKELY_IDS_AHEAD;
  private readonly closing = new AbortController();
  private readonly found = new RecentlyUsed<Result>(SCHEMA_REGISTRY_COUNT_MAX, SCHEMA_REGISTRY_BYTES_MAX);
  /** Kept apart, so that garbage pushes no schema out. */
  private readonly failed = new RecentlyUsed<Result>(SCHEMA_REGISTRY_COUNT_MAX, Infinity);
  private readonly running = new Map<string, Fetch>();

  constructor(settings: Omit<RegistryConnection, 'closed'>, clock: Clock) {
    this.connection = { ...settings, closed: this.closing.signal };
    this.clock = clock;
    this.misses = new MissBudget(clock, REGISTRY_MISSES_PER_ASKER, REGISTRY_MISSES_OF_ALL);
    this.spareMisses = new MissBudget(clock, REGISTRY_SPARE_MISSES_PER_ASKER, REGISTRY_SPARE_MISSES_OF_ALL);
    setMaxListeners(REGISTRY_FETCHES_MAX, this.closing.signal);
  }

  /**
   * Looks up the schemas that records of `asker`, a topic or an input, have named. Every name gets an answer, unless
   * the result is flooded. Throws `unavailable` if the registry is down.
   */
  async answer(names: readonly SchemaName[], asker: string): Promise<SchemaAnswers> {
    const distinct = [...new Set(names)];
    const answers: Answer[] = [];
    for (let at = 0; at < distinct.length; at += REGISTRY_FETCHES_PER_CALLER) {
      const some = distinct.slice(at, at + REGISTRY_FETCHES_PER_CALLER).map((name) => this.answerOne(name, asker));
      answers.push(...(await Promise.all(some)).filter((answer) => answer !== undefined));
    }
    if (answers.length === distinct.length) return { answers, isFlooded: false };
    const cached = this.found.keys().filter((key) => !key.startsWith(LATEST));
    return { answers, isFlooded: true, stillAnswered: { cached, idMax: this.spareIdMax(asker) } };
  }

  /**
   * Looks up a schema that a filter lists. Returns undefined only if the registry says that it has none. A registry
   * that is down and a schema that can't be used are a `Refusal`.
   */
  async lookUp(name: SchemaName): Fetch {
    const key = String(name);
    return this.known(key) ?? this.start(key, Infinity, () => fetchSchema(this.connection, name));
  }

  /**
   * As {@link lookUp}, for the newest version of a subject. Nothing is retried, because nobody should wait for a
   * warning.
   */
  async latest(subject: string): Fetch {
    const key = LATEST + subject;
    return (
      this.known(key) ??
      this.start(key, REGISTRY_LATEST_MS, () => fetchLatest({ ...this.connection, retriesMax: 0 }, subject))
    );
  }

  close(): void {
    this.closing.abort();
  }

  /** Returns undefined if that needs a request, and the asker has had too many misses. */
  private async answerOne(name: SchemaName, asker: string): Promise<Answer | undefined> {
    const isNew = this.known(String(name)) === undefined;
    const budget = this.budgetFor(name, asker);
    if (isNew && budget === undefined) return undefined;
    const answer = await this.lookUp(name).then(
      (schema): Answer => ({ name, schema: schema ?? null }),
      (thrown: unknown): Answer => {
        if (!(thrown instanceof Refusal) || thrown.code === 'unavailable') throw thrown;
        return { name, schema: null, problem: thrown.message };
      },
    );
    if (isNew && answer.schema === null) budget!.charge(asker);
    return answer;
  }

  /** Returns the budget that would pay for a miss, if one has room. */
  private budgetFor(name: SchemaName, asker: string): MissBudget | undefined {
    if (this.misses.allows(asker)) return this.misses;
    return typeof name === 'number' && name <= this.spareIdMax(asker) ? this.spareMisses : undefined;
  }

  /** Returns the highest id that is looked up in a flood, or -1 if none is. */
  private spareIdMax(asker: string): number {
    return this.spareMisses.allows(asker) ? this.likelyIdMax : -1;
  }

  private known(key: string): Fetch | undefined {
    const result = this.found.get(key) ?? this.failed.get(key);
    return result !== undefined && this.clock.nowMs() < result.untilMs ? result.fetch : this.running.get(key);
  }

  /** `keptMs` is how long a schema that is found stays valid. */
  private async start(key: string, keptMs: number, send: () => Fetch): Fetch {
    if (this.running.size >= REGISTRY_FETCHES_MAX) refuseUnavailable('has too many of our requests open. Try again');
    const fetch = send();
    this.found.delete(key);
    this.running.set(key, fetch);
    const schema = await fetch.catch(() => undefined);
    this.running.delete(key);
    const nowMs = this.clock.nowMs();
    if (schema === undefined) this.failed.set(key, { fetch, untilMs: nowMs + REGISTRY_FAILURE_MS }, 0);
    else this.found.set(key, { fetch, untilMs: nowMs + keptMs }, schema.bytes);
    this.likelyIdMax = Math.max(this.likelyIdMax, (schema?.id ?? 0) + REGISTRY_LIKELY_IDS_AHEAD);
    return fetch;
  }
}
