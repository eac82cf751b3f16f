/**
 * The schemas of a registry, fetched on first use (docs/guides/schema-registry.md).
 *
 * A schema's name (its id or GUID) always means the same schema, so the cache needs no expiry. Callers share a fetch,
 * which continues if they stop waiting. So a consumer whose deadline is shorter still gets its schema on a later try.
 */
import { setMaxListeners } from 'node:events';
import { kindAndIdOf, type SchemaAnswers, type SchemaName } from '../../engine/codec/schema-source.js';
import type { Clock } from '../../core/clock.js';
import { Refusal } from '../../core/error-codes.js';
import { SCHEMA_REGISTRY_BYTES_MAX, SCHEMA_REGISTRY_COUNT_MAX } from '../../core/limits/limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import {
  REGISTRY_FAILURE_MS,
  REGISTRY_FETCHES_MAX,
  REGISTRY_FETCHES_PER_CALLER,
  REGISTRY_LATEST_MS,
  REGISTRY_LIKELY_IDS_AHEAD,
  REGISTRY_MISSES_OF_ALL,
  REGISTRY_MISSES_PER_TOPIC,
  REGISTRY_LIKELY_MISSES_OF_ALL,
  REGISTRY_LIKELY_MISSES_PER_TOPIC,
  REGISTRY_QUEUED_LOOKUPS_MAX,
} from '../../core/limits/registry-limits.js';
import type { Diagnosis } from '../../core/record/diagnosis.js';
import { ConfluentApi } from './confluent-api.js';
import { EarlierVersions } from './earlier-versions.js';
import { GlueApi } from './glue-api.js';
import { MissBudget } from './miss-budget.js';
import { type Fetch, isGlueName, type RegistryApi } from './registry-api.js';
import { type RegistryConnection, refuseUnavailable } from './request.js';
import { SchemaSubjects, type SubjectTest } from './schema-subjects.js';

type Answer = SchemaAnswers['answers'][number];

/** A fetch that has ended. */
interface Result {
  readonly fetch: Fetch;
  readonly untilMs: number;
}

/** Starts the cache key of a subject. The key of a schema is its name. */
const LATEST = 'latest ';

export class SchemaRegistry {
  readonly earlier: EarlierVersions;
  private readonly api: RegistryApi;
  private readonly clock: Clock;
  private readonly misses: MissBudget;
  private readonly spareMisses: MissBudget;
  private readonly subjects: SchemaSubjects;
  private likelyIdMax = REGISTRY_LIKELY_IDS_AHEAD;
  private readonly closing = new AbortController();
  private readonly found = new RecentlyUsed<Result>(SCHEMA_REGISTRY_COUNT_MAX, SCHEMA_REGISTRY_BYTES_MAX);
  /** Failed lookups have their own cache, so that garbage ids don't evict real schemas. */
  private readonly failed = new RecentlyUsed<Result>(SCHEMA_REGISTRY_COUNT_MAX, Infinity);
  private readonly running = new Map<string, Fetch>();
  private queuedCount = 0;
  private lastQueued: Promise<unknown> = Promise.resolve();

  constructor(settings: Omit<RegistryConnection, 'closed'>, clock: Clock) {
    const connection = { ...settings, closed: this.closing.signal };
    this.api = settings.glue === undefined ? new ConfluentApi(connection) : new GlueApi(connection, settings.glue);
    this.clock = clock;
    this.misses = new MissBudget(clock, REGISTRY_MISSES_PER_TOPIC, REGISTRY_MISSES_OF_ALL);
    this.spareMisses = new MissBudget(clock, REGISTRY_LIKELY_MISSES_PER_TOPIC, REGISTRY_LIKELY_MISSES_OF_ALL);
    this.subjects = new SchemaSubjects(this.api, clock);
    this.earlier = new EarlierVersions(this.api, clock, (name) => this.lookUp(name));
    setMaxListeners(REGISTRY_FETCHES_MAX, this.closing.signal);
  }

  /**
   * Looks up the schemas that the records of `asker`, a topic or an input, name. If `asker` has had too many lookups
   * that found nothing ("misses"), some names get no answer and `isFlooded` is set. With `needsAll`, those names wait
   * in a queue instead. Throws `unavailable` if the registry is down, or that queue is full. A schema whose subjects
   * fail the access check `owns` counts as unknown.
   */
  async answer(
    names: readonly SchemaName[],
    asker: string,
    owns?: SubjectTest,
    needsAll = false,
  ): Promise<SchemaAnswers> {
    const distinct = [...new Set(names)];
    const answers: Answer[] = [];
    for (let at = 0; at < distinct.length; at += REGISTRY_FETCHES_PER_CALLER) {
      const some = distinct.slice(at, at + REGISTRY_FETCHES_PER_CALLER).map(async (name) => {
        const answer = await (owns === undefined ? this.answerOne(name, asker) : this.answerIfOwn(name, asker, owns));
        return answer ?? (needsAll ? this.answerInTurn(name, owns) : undefined);
      });
      answers.push(...(await Promise.all(some)).filter((answer) => answer !== undefined));
    }
    const isFlooded = answers.length < distinct.length;
    // With an access check, don't reveal the cached names, which include those of other topics.
    if (!isFlooded || owns !== undefined) return { answers, isFlooded };
    const cached = this.found.keys().filter((key) => !key.startsWith(LATEST));
    return { answers, isFlooded: true, stillAnswered: { cached, idMax: this.spareIdMax(asker) } };
  }

  /**
   * Looks up a schema that a filter lists. Returns undefined only if the registry says that it has none. A registry
   * that is down and a schema that can't be used are a `Refusal`.
   */
  async lookUp(name: SchemaName): Fetch {
    const key = String(name);
    return this.known(key) ?? this.start(key, Infinity, () => this.api.schema(name));
  }

  /**
   * Like {@link lookUp}, for the newest version of a subject. It isn't retried in an outage, because it is used only
   * for warnings.
   */
  async latest(subject: string): Fetch {
    const key = LATEST + subject;
    return this.known(key) ?? this.start(key, REGISTRY_LATEST_MS, () => this.api.latest(subject));
  }

  /** True if the subjects of a schema pass `owns`. Throws `unavailable` if the registry is down. */
  async isOwn(name: SchemaName, owns: SubjectTest): Promise<boolean> {
    // Subjects are found by an id of Confluent's API, and Apicurio's own ids may mean other schemas there.
    if (kindAndIdOf(name) !== undefined) return owns([]);
    const id = typeof name === 'number' || isGlueName(name) ? name : (await this.answerTo(name)).schema?.id;
    return id === undefined ? owns([]) : this.subjects.pass(id, owns);
  }

  /** Explains why the registry has no schema of this name, if a specific cause is known. */
  whyUnknown(name: SchemaName): Diagnosis | undefined {
    return this.api.whyUnknown(name);
  }

  close(): void {
    this.closing.abort();
  }

  /** Looks up one schema. Returns undefined if it isn't cached and `asker` has had too many misses. */
  private async answerOne(name: SchemaName, asker: string): Promise<Answer | undefined> {
    const isNew = this.known(String(name)) === undefined;
    const budget = this.budgetFor(name, asker);
    if (isNew && budget === undefined) return undefined;
    const answer = await this.answerTo(name);
    if (isNew && answer.schema === null) budget!.charge(asker);
    return answer;
  }

  /** Like {@link answerOne}. Another topic's schema is a miss, so the budget doesn't show which names exist. */
  private async answerIfOwn(name: SchemaName, asker: string, owns: SubjectTest): Promise<Answer | undefined> {
    if (!this.misses.allows(asker)) return undefined;
    const answer = await this.answerWithin(name, owns);
    if (answer.schema === null) this.misses.charge(asker);
    return answer;
  }

  /** Looks up a name that no budget allows. The registry gets one such lookup at a time, from all askers together. */
  private async answerInTurn(name: SchemaName, owns: SubjectTest | undefined): Promise<Answer> {
    if (this.queuedCount >= REGISTRY_QUEUED_LOOKUPS_MAX)
      refuseUnavailable('has too many of our requests open. Try again');
    this.queuedCount += 1;
    const answer = this.lastQueued.then(() => this.answerWithin(name, owns));
    this.lastQueued = answer.catch(() => undefined).then(() => (this.queuedCount -= 1));
    return answer;
  }

  private async answerWithin(name: SchemaName, owns: SubjectTest | undefined): Promise<Answer> {
    return owns === undefined || (await this.isOwn(name, owns)) ? this.answerTo(name) : this.unknown(name);
  }

  private answerTo(name: SchemaName): Promise<Answer> {
    return this.lookUp(name).then(
      (schema): Answer => (schema === undefined ? this.unknown(name) : { name, schema }),
      (thrown: unknown): Answer => {
        if (!(thrown instanceof Refusal) || thrown.code === 'unavailable') throw thrown;
        return { name, schema: null, problem: thrown.message };
      },
    );
  }

  private unknown(name: SchemaName): Answer {
    const why = this.whyUnknown(name);
    return { name, schema: null, ...(why && { problem: why.detail, cause: why.cause }) };
  }

  /** Returns the budget to charge a miss to, unless it is used up. Plausible ids have a second, spare budget. */
  private budgetFor(name: SchemaName, asker: string): MissBudget | undefined {
    if (this.misses.allows(asker)) return this.misses;
    return typeof name === 'number' && name <= this.spareIdMax(asker) ? this.spareMisses : undefined;
  }

  /** Returns the highest id that is still looked up once the main budget is used up, or -1 if none is. */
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
