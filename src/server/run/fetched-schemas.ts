/**
 * Fetches schemas from the schema registry for the worker threads (docs/guides/schema-registry.md).
 *
 * The schemas whose ids a filter lists are fetched before any record is read, and reach the workers like schemas sent
 * in the request. Any other schema is fetched when a worker meets a record that refers to it.
 *
 * Invariant: no worker waits for the registry. If the registry is down, the request fails; an outage never decides
 * whether a record matches.
 */
import type { SchemaList } from '../../api/schema-list.js';
import type { Clock } from '../../core/clock.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { SCHEMAS_BYTES_MAX, SCHEMAS_PER_SCAN_MAX } from '../../core/limits/limits.js';
import { REGISTRY_FETCHES_PER_CALLER } from '../../core/limits/registry-limits.js';
import type { SchemaRegistry } from '../../connectors/registry/schema-registry.js';
import type { SubjectTest } from '../../connectors/registry/schema-subjects.js';
import { namedSchemaIds } from '../../engine/scan/plan/plan-filter.js';
import { distrustsSchemas, isSameSchema } from '../../engine/scan/plan/plan-schemas.js';
import type { FilterTextSpec, ScanSpec, SchemaSpec } from '../../engine/scan/plan/spec.js';
import type { RegistrySchema, SchemaAnswers, SchemaName } from '../../engine/scan/task.js';
import type { SubjectSchemas } from '../../engine/scan/plan/subject-schemas.js';

/** When a request stops waiting. */
export interface WaitLimits {
  readonly deadlineAtMs: number;
  readonly signals: readonly AbortSignal[];
}

/** The schemas that a caller may name. `folder` is the whole schema folder, and `folderIds` the caller's part of it. */
export type OwnSchemas = NonNullable<SchemaAnswers['limit']> & {
  readonly owns: SubjectTest;
  readonly folder: SchemaList;
};

const TOO_SLOW = {
  code: 'unavailable',
  detail: "The schema registry didn't give the filter's schemas in time. Check that it can be reached, and try again.",
  retry_after_s: 1,
} as const;

/**
 * The most registry answers, and bytes of schemas, that are sent with a worker task. They are copied for every task,
 * which takes under a millisecond at these sizes. A worker that needs an older answer asks again, and gets it from the
 * registry client's cache.
 */
const ANSWERS_MAX = 256;
const ANSWERS_BYTES_MAX = 1024 * 1024;

/**
 * The newest answers are kept whatever their size, because one record can need two schemas: its value's and its key's.
 */
const ANSWERS_MIN = 2;

/** The timeout for a schema that is only needed for warnings. It is long enough to open a first TLS connection. */
const LATEST_WAIT_MS = 2000;

/** The timeout for a subject's versions. It is longer, because the check of a view may reject the view without them. */
const VERSIONS_WAIT_MS = 8000;

type Registry = Pick<SchemaRegistry, 'lookUp' | 'answer' | 'latest' | 'earlier' | 'isOwn' | 'whyUnknown'>;

export class FetchedSchemas {
  private readonly registry: Registry;
  private readonly inFolder: ReadonlySet<number>;
  private readonly clock: Clock;

  constructor(registry: Registry, inFolder: readonly { readonly id: number }[], clock: Clock) {
    this.registry = registry;
    this.inFolder = new Set(inFolder.map(({ id }) => id));
    this.clock = clock;
  }

  /**
   * Returns `own` (the request's schemas), followed by the other schemas that the filters list, except those in the
   * local schema folder. An unknown id is skipped here, and the worker reports it.
   */
  async complete(
    own: readonly SchemaSpec[],
    filters: readonly FilterTextSpec[],
    patience: WaitLimits,
  ): Promise<readonly SchemaSpec[]> {
    const ids = new Set(filters.flatMap(namedSchemaIds).filter((id) => !this.inFolder.has(id)));
    for (const { id } of own) ids.delete(id);
    if (ids.size === 0) return own;
    checkTotal(own.length + ids.size, SCHEMAS_PER_SCAN_MAX, 'schemas');
    const schemas = [...own];
    for (const left = [...ids]; left.length > 0;) {
      const fetches = left.splice(0, REGISTRY_FETCHES_PER_CALLER).map((id) => this.listed(id, filters));
      for (const schema of await this.inTime(Promise.all(fetches), patience)) if (schema) schemas.push(schema);
      const bytes = schemas.reduce((sum, schema) => sum + schema.bytes, 0);
      checkTotal(bytes, SCHEMAS_BYTES_MAX, 'bytes of schemas');
    }
    return schemas;
  }

  /** Like {@link complete}, for a scan. */
  async completeScan(
    spec: ScanSpec,
    more: readonly FilterTextSpec[],
    patience: WaitLimits,
  ): Promise<readonly SchemaSpec[]> {
    const filters = [...spec.filters, ...more];
    return this.complete(await this.trustedSchemas(spec, filters, patience), filters, patience);
  }

  /**
   * Returns those of the request's `schemas` that the scan keeps. Normally that is all of them. But a caller who may
   * read only through its groups could widen a filter with a forged schema, so the registry's schemas are used instead.
   * A sent schema is then kept only if a filter lists it and the registry has no identical copy. That is safe, because
   * the saved filter has the schema's hash.
   */
  async trustedSchemas(
    spec: ScanSpec,
    filters: readonly FilterTextSpec[],
    patience: WaitLimits,
  ): Promise<readonly SchemaSpec[]> {
    if (spec.schemas.length === 0 || !distrustsSchemas(spec)) return spec.schemas;
    const listed = new Set(filters.flatMap(namedSchemaIds));
    const own: SchemaSpec[] = [];
    for (const schema of spec.schemas.filter(({ id }) => listed.has(id) && !this.inFolder.has(id))) {
      // If the text is the same, prefer the registry's copy, which also says which fields are encrypted.
      const registered = await this.inTime(this.registry.lookUp(schema.id), patience);
      if (!isSameSchema(schema, registered)) own.push(schema);
    }
    return own;
  }

  /**
   * Creates the schema cache for the tasks that read one topic or input. Unknown ids count against `asker`'s quota.
   * With `needsAll`, ids beyond that quota are looked up too, but more slowly.
   */
  metIn(asker: string, own?: OwnSchemas, needsAll?: boolean): MetSchemas {
    // A restricted caller has its own quota of unknown ids, so it can't use up the quota of a topic.
    const ask: Ask = (names, patience) =>
      this.inTime(this.registry.answer(names, own?.key ?? asker, own?.owns, needsAll), patience);
    return new MetSchemas(ask, own);
  }

  /** True if `owns` accepts the subjects of this schema. Throws `unavailable` if the registry is down or too slow. */
  isOwn(id: number, owns: SubjectTest, patience: WaitLimits): Promise<boolean> {
    return this.inTime(this.registry.isOwn(id, owns), patience);
  }

  /** Returns the latest schema of a topic's payloads, if it has one, or else why that isn't known. */
  async latest(
    topic: string,
    signals: WaitLimits['signals'],
  ): Promise<{ schema?: RegistrySchema | undefined; failure?: string }> {
    const patience = { deadlineAtMs: this.clock.nowMs() + LATEST_WAIT_MS, signals };
    try {
      return { schema: await this.inTime(this.registry.latest(`${topic}-value`), patience) };
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      return { failure: thrown.problem.detail };
    }
  }

  /**
   * Returns a subject's latest and earlier schemas. Earlier ones are skipped for JSON Schema, which can't rename
   * fields.
   */
  async versions(subject: string, signals: WaitLimits['signals']): Promise<SubjectSchemas> {
    const patience = { deadlineAtMs: this.clock.nowMs() + VERSIONS_WAIT_MS, signals };
    let schema: RegistrySchema | undefined;
    try {
      schema = await this.inTime(this.registry.latest(subject), patience);
      if (!schema?.source) return { schema };
      return { schema, earlier: await this.inTime(this.registry.earlier.of(subject), patience) };
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      return { schema, failure: thrown.problem.detail };
    }
  }

  private async listed(id: number, filters: readonly FilterTextSpec[]): Promise<SchemaSpec | undefined> {
    const schema = await this.registry.lookUp(id);
    const why = schema === undefined ? this.registry.whyUnknown(id)?.detail : undefined;
    if (why !== undefined)
      refuse('invalid_request', `${why} Leave the id out, or add it to the schema folder.`, { given: id });
    if (schema?.source === null && filters.some((filter) => needsSourceOf(filter, id)))
      refuse('invalid_request', `Schema ${id} of the schema registry is neither Avro nor Protobuf.`);
    return schema && { ...schema, id, isFetched: true };
  }

  /** Waits for `fetch`, or throws `unavailable`. The fetch goes on, so a later request finds its result. */
  private async inTime<T>(fetch: Promise<T>, { deadlineAtMs, signals }: WaitLimits): Promise<T> {
    let giveUp!: () => void;
    const gaveUp = new Promise<never>((_, reject) => (giveUp = () => reject(new Refusal(TOO_SLOW))));
    const waitMs = signals.some(({ aborted }) => aborted) ? 0 : deadlineAtMs - this.clock.nowMs();
    // A timer can fire up to 1 ms early. A scan would then fail as a whole, instead of stopping with `deadline`.
    const timer = setTimeout(giveUp, waitMs > 0 ? Math.ceil(waitMs) + 1 : 0);
    for (const signal of signals) signal.addEventListener('abort', giveUp);
    try {
      return await Promise.race([fetch, gaveUp]);
    } finally {
      clearTimeout(timer);
      for (const signal of signals) signal.removeEventListener('abort', giveUp);
    }
  }
}

type Ask = (names: readonly SchemaName[], patience: WaitLimits) => Promise<SchemaAnswers>;

/** Like `metIn`, but also works without a registry, where workers fetch nothing but must still get the limit `own`. */
export function metSchemas(
  fetched: FetchedSchemas | undefined,
  asker: string,
  own: OwnSchemas | undefined,
  needsAll?: boolean,
): MetSchemas | undefined {
  return (
    fetched?.metIn(asker, own, needsAll) ??
    (own && new MetSchemas(async () => ({ answers: [], isFlooded: false }), own))
  );
}

/** The registry's answers about the schemas that a series of tasks has met. Each task of the series carries them. */
export class MetSchemas {
  /** For the next task, newest first. */
  answers: SchemaAnswers | undefined;
  private readonly ask: Ask;

  constructor(ask: Ask, own?: OwnSchemas) {
    this.ask = ask;
    this.answers = own && { answers: [], isFlooded: false, limit: { folderIds: own.folderIds, key: own.key } };
  }

  /**
   * Fetches the schemas that a worker asked for. Call it after every reply, even if `wanted` is undefined. Throws
   * `unavailable` if the registry is down or too slow.
   *
   * If `wanted` is undefined, the "not found" answers are dropped, because a schema may be registered at any time.
   */
  async fetch(wanted: readonly SchemaName[] | undefined, patience: WaitLimits): Promise<void> {
    const limit = this.answers?.limit;
    if (wanted === undefined) {
      this.answers &&= {
        answers: this.answers.answers.filter(({ schema }) => schema !== null),
        isFlooded: false,
        limit,
      };
      return;
    }
    const { answers, isFlooded, stillAnswered } = await this.ask(wanted, patience);
    const older = this.answers?.answers.filter(({ name }) => !wanted.includes(name)) ?? [];
    let bytes = 0;
    const kept = [...answers, ...older].filter(({ schema }, index) => {
      bytes += schema?.bytes ?? 0;
      return index < Math.max(answers.length, ANSWERS_MIN) || (index < ANSWERS_MAX && bytes <= ANSWERS_BYTES_MAX);
    });
    // `isFlooded` means that lookups are suspended after too many unknown ids. Another reader may have caused that, so
    // it is ignored if all wanted schemas were found.
    const foundCount = answers.filter(({ schema }) => schema !== null).length;
    this.answers = { answers: kept, isFlooded: isFlooded && foundCount < wanted.length, stillAnswered, limit };
  }
}

/**
 * True if the filter needs this schema to be Avro or Protobuf. Only the codec `auto` may list a JSON Schema, and not as
 * its reader schema.
 */
function needsSourceOf(filter: FilterTextSpec, id: number): boolean {
  const { codec, readerSchema } = filter.filterOptions ?? {};
  return codec === 'auto' ? id === readerSchema : namedSchemaIds(filter).includes(id);
}

/** Throws `too_large` if the filters list more schemas, or more bytes of schemas, than `limit`. */
export function checkTotal(given: number, limit: number, unit: string): void {
  if (given <= limit) return;
  refuse('too_large', `The filters need more than ${limit} ${unit}. List fewer in \`schema_refs\`.`, { limit, given });
}
