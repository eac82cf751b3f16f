/**
 * The writer schemas of one worker: those in the schema folder, those sent with requests, and those that the main
 * thread got from a schema registry because records named them. A schema's "name" is its id or GUID.
 *
 * A schema is compiled on first use. The folder's schemas are kept for the life of the worker. Request schemas are in a
 * bounded cache by hash, because groups resend them with every request. Registry schemas are in another, by name.
 *
 * Invariants: an id means one schema. Registry answers that a task has received or used aren't evicted until the next
 * task begins. A refusal points at the schema in the request, and reveals nothing about the folder but the id.
 */
import {
  type EncryptionRules,
  type FoundSchema,
  hasRegistryFor,
  type IdKind,
  type IdentifiedSchema,
  interned,
  NO_REGISTRY,
  type RegistrySchema,
  type SchemaAnswers,
  type SchemaFinder,
  schemaHash,
  type SchemaLimit,
  type SchemaName,
  type SchemaOptions,
  type SchemaSource,
} from '../../codec/schema-source.js';
import { compileSchema, describeSchemaPath, messagesOf, type WriterSchema } from '../../codec/codecs.js';
import { SchemaEncryption } from '../../codec/encrypted-fields.js';
import { domainDigest } from '../../../core/digest.js';
import { type Problem, Refusal, refuse } from '../../../core/error-codes.js';
import { SCHEMAS_CACHED_BYTES_MAX, SCHEMAS_PER_SCAN_MAX } from '../../../core/limits/limits.js';
import { SCHEMAS_WANTED_MAX } from '../../../core/limits/schema-limits.js';
import type { Path } from '../../../core/record/path.js';
import { type Reason, SCHEMA_PENDING, UNKNOWN_SCHEMA } from '../../../core/record/verdict.js';
import { finishSteps, type Steps } from '../../../core/steps.js';
import type { PathShape } from '../../codec/schema-shape.js';
import type { KnownSchema } from '../../filter/dialect/known-schemas.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { unlessThrown } from '../../../core/unless-thrown.js';
import type { SchemaHashes } from '../columns/column-schemas.js';
import type { SchemaSpec } from '../plan/spec.js';

/** A compiled schema. Filters are checked against it, and programs decode with it. */
class CachedSchema implements KnownSchema {
  readonly hash: string;
  readonly schema: WriterSchema;
  readonly isEncrypted: boolean;

  constructor(hash: string, schema: WriterSchema, isEncrypted = false) {
    this.isEncrypted = isEncrypted;
    this.hash = hash;
    this.schema = schema;
  }

  get family(): WriterSchema['family'] {
    return this.schema.family;
  }

  describe(path: Path, isTyped?: boolean): PathShape {
    return describeSchemaPath(this.schema, path, isTyped);
  }

  hasInSomeMessage(path: Path, isTyped?: boolean): boolean {
    return messagesOf(this.schema).some(
      (message) => describeSchemaPath(message, path, isTyped).kind !== 'closed-missing',
    );
  }
}

/** The schemas that one request sees: its own, the folder's and the registry's. */
export interface SeenSchemas extends SchemaFinder<WriterSchema>, SchemaHashes {
  /** The Avro or Protobuf schema of the request or the folder that has an id, or undefined. */
  find(id: number): CachedSchema | undefined;
  /** The ids of the request whose schemas come from a schema registry. */
  readonly fetched: ReadonlySet<number>;
  /** The ids of schemas that only the request supplies: they are not from the schema folder or a registry. */
  readonly brought: readonly number[];
  /** Equal, in any worker, for requests whose own schemas and folder are the same. */
  readonly localKey: string;
  /** Equal for requests of one worker that see the same schemas, of the same registry. */
  readonly key: string;
  /** Like `key`, but short, and only for the schemas with these ids. Without `ids`, it covers all schemas. */
  digestOf(ids?: readonly number[]): string;
  /** Compile errors of registry schemas, by id, if `seenBy` got `isSparse`. Other members ignore these schemas. */
  readonly unusable: ReadonlyMap<number, Problem>;
}

/** A schema of a request. A registry may also tell its GUID, and that it is a JSON Schema, which has no source. */
type BroughtSchema = Omit<SchemaSpec, 'source'> &
  Pick<RegistrySchema, 'source' | 'guid' | 'encryption' | 'jsonSchema' | 'jsonReferences'>;

type Found = FoundSchema<WriterSchema>;

interface Registered extends IdentifiedSchema {
  compiled?: CachedSchema;
}

/** An answer of the registry. `found` compiles it when a record first needs it. */
interface Learned {
  /** From `hashContent`. */
  readonly hash: string;
  readonly found: () => Found;
}

export class SchemaCache {
  /** The options of the schema registry that the current task uses. */
  options: SchemaOptions;
  private readonly folder: ReadonlyMap<number, Registered>;
  /** The schemas of the folder that the current task may use. */
  private registered: ReadonlyMap<number, Registered>;
  private limit: SchemaLimit | undefined;
  private readonly folderKey: string;
  private readonly brought: RecentlyUsed<CachedSchema>;
  private readonly learned: RecentlyUsed<Learned>;
  private readonly fromFolder = new Map<number, Found>();
  /** Registry answers that the current task has received or used. Null: the registry has no such schema. */
  private readonly pinned = new Map<SchemaName, Learned | null>();
  private readonly wanted = new Set<SchemaName>();
  private readonly namesWithKind = {
    globalId: new Map<SchemaName, string>(),
    contentId: new Map<SchemaName, string>(),
  };
  /** Set when records name too many unknown schemas. Only `cached` names and ids up to `idMax` are then requested. */
  private flood: { readonly cached: ReadonlySet<string>; readonly idMax: number } | undefined;

  constructor(
    registered: readonly IdentifiedSchema[],
    options: SchemaOptions = NO_REGISTRY,
    bytesMax: number = SCHEMAS_CACHED_BYTES_MAX,
  ) {
    this.brought = new RecentlyUsed(SCHEMAS_PER_SCAN_MAX, bytesMax);
    this.learned = new RecentlyUsed(SCHEMAS_PER_SCAN_MAX, bytesMax);
    this.folder = new Map(registered.map((schema) => [schema.id, { ...schema }]));
    this.registered = this.folder;
    this.folderKey = domainDigest('winnow.schema-folder', JSON.stringify(registered.map(({ id, hash }) => [id, hash])));
    this.options = options;
  }

  /** Changes to the next task's registry. Call `learn` after it. */
  use(options: SchemaOptions = NO_REGISTRY): void {
    this.options = options;
  }

  /** Begins a task with the registry's answers. Schemas found earlier stay cached; "not found" answers don't. */
  learn(told: SchemaAnswers | undefined): void {
    // PERF: it is called for each pass, and `clear` makes a new table.
    if (this.pinned.size > 0) this.pinned.clear();
    if (this.wanted.size > 0) this.wanted.clear();
    this.limit = told?.limit;
    const ids = this.limit && new Set(this.limit.folderIds);
    this.registered = ids ? new Map([...this.folder].filter(([id]) => ids.has(id))) : this.folder;
    const { cached, idMax = -1 } = told?.stillAnswered ?? {};
    this.flood = told?.isFlooded === true ? { cached: new Set(cached), idMax } : undefined;
    for (const { name, schema, problem, cause } of told?.answers ?? []) {
      const unusable =
        problem === undefined
          ? null
          : { hash: 'unusable', found: once(() => ({ id: undefined, schema: null, mistake: problem, cause })) };
      this.pinned.set(
        typeof name === 'string' ? interned(name) : name,
        schema === null ? unusable : this.remember(name, schema),
      );
    }
  }

  /** True if records have named so many unknown schemas that the task no longer requests all of them. */
  get isFlooded(): boolean {
    return this.flood !== undefined;
  }

  /** True if `takeWanted` would return at least one name. */
  get hasWanted(): boolean {
    return this.wanted.size > 0;
  }

  /** Returns the names that gave SCHEMA_PENDING since the last call, in the order in which they were met. */
  takeWanted(): SchemaName[] {
    if (!this.hasWanted) return [];
    const names = [...this.wanted];
    this.wanted.clear();
    return names;
  }

  /**
   * Compiles a request's schemas. Throws `invalid_request` under `/schemas/i/source` if one doesn't compile, and
   * `conflict` at `/schemas/i/id` if the folder has a different schema with that id. With `isSparse`, a fetched schema
   * goes into `unusable` instead, so that only the filters that list it are refused.
   */
  seenBy(listed: readonly BroughtSchema[], isSparse = false): SeenSchemas {
    return finishSteps(this.seenInSteps(listed, isSparse));
  }

  /** Like {@link seenBy}, with one step for each schema. */
  *seenInSteps(listed: readonly BroughtSchema[], isSparse = false): Steps<SeenSchemas> {
    const unusable = new Map<number, Problem>();
    const own = new Map<number, CachedSchema>();
    const byName = new Map<SchemaName, { readonly found: Found; readonly hash: () => string }>();
    for (const [index, { source, guid, ...spec }] of listed.entries()) {
      if (index > 0) yield;
      let compiled: CachedSchema | null;
      try {
        compiled = source && this.compileBrought({ ...spec, source }, `/schemas/${index}`);
      } catch (thrown) {
        if (!(thrown instanceof Refusal && isSparse && spec.isFetched === true)) throw thrown;
        unusable.set(spec.id, thrown.problem);
        continue;
      }
      const found = withRules(compiled ? { id: spec.id, schema: compiled.schema } : ofJson(spec), spec.encryption);
      if (compiled !== null) own.set(spec.id, compiled);
      const hash = once(() => hashContent(compiled?.hash, spec));
      for (const name of guid === undefined ? [spec.id] : [spec.id, guid]) byName.set(name, { found, hash });
    }
    const specs = listed.filter(({ id }) => !unusable.has(id));
    const fetched = new Set(specs.filter(({ isFetched }) => isFetched).map(({ id }) => id));
    const local = [...own.keys()].filter((id) => !fetched.has(id));
    // Programs keep the schemas that they have found, so callers with different limits must not share one.
    const limitKey = this.limit?.key ?? '';
    const isLocal = (name: SchemaName): boolean =>
      typeof name === 'number' && (this.registered.has(name) || (own.has(name) && !fetched.has(name)));
    const named = (name: SchemaName): Found | Reason => this.named(name);
    const askedAs = (name: SchemaName, kind: IdKind | undefined): SchemaName =>
      kind === undefined || this.options.hasIdKinds !== true || isLocal(name) ? name : this.withKind(name, kind);
    const identities = new Map(
      listed.map(({ id, guid, encryption }) => [
        id,
        [own.get(id)?.hash, fetched.has(id), guid, encryption, unusable.get(id)],
      ]),
    );
    const scope = this.options.origin + limitKey;
    const keyOf = (ids: readonly number[]): string => scope + JSON.stringify(ids.map((id) => [id, identities.get(id)]));
    const key = keyOf([...identities.keys()]);
    let digestOfAll: string | undefined;
    return {
      options: this.options,
      unusable,
      fetched,
      brought: local.filter((id) => !this.registered.has(id)),
      find: (id) => own.get(id) ?? this.find(id),
      named(name, kind) {
        const asked = askedAs(name, kind);
        return byName.get(asked)?.found ?? named(asked);
      },
      hashOf: (name, kind) => {
        const asked = askedAs(name, kind);
        return byName.get(asked)?.hash() ?? this.hashOf(asked);
      },
      isUnasked: (name, kind) => this.isUnasked(askedAs(name, kind)),
      localIds: () => [...local, ...this.registered.keys()],
      localKey: JSON.stringify([this.folderKey + limitKey, local.map((id) => [id, own.get(id)!.hash])]),
      key,
      digestOf: (ids) =>
        ids === undefined
          ? (digestOfAll ??= domainDigest('winnow.all-schemas', key))
          : domainDigest('winnow.schemas', keyOf(ids)),
    };
  }

  /** Compiles a schema of the registry that no filter lists. Returns undefined if that fails, or if it has no source. */
  compileFetched({ source, bytes, encryption }: RegistrySchema): KnownSchema | undefined {
    if (source === null) return undefined;
    const spec = { id: 0, source, bytes, ...(encryption && { encryption }) };
    return unlessThrown(() => this.compile(schemaHash(source), spec, ''), Refusal);
  }

  /** Compiles one registry schema. If that fails, the refusal's `field` points into the schema. */
  check(id: number): void {
    const registered = this.registered.get(id);
    if (registered === undefined) refuse('not_found', `The schema folder has no schema with id ${id}.`);
    this.compileRegistered(registered);
  }

  private remember(name: SchemaName, schema: RegistrySchema): Learned {
    const { id, source, encryption } = schema;
    const hash = hashContent(source === null ? undefined : schemaHash(source), schema);
    const known = this.learned.get(this.keyOf(name));
    const find = (): Found =>
      withRules(source === null ? ofJson(schema) : tryToCompile(name, id, () => compileSchema(source)), encryption);
    const learned = known?.hash === hash ? known : { hash, found: once(find) };
    this.learned.set(this.keyOf(name), learned, schema.bytes);
    return learned;
  }

  /** Includes the registry's origin, because two registries may have different schemas under the same id. */
  private keyOf(name: SchemaName): string {
    return `${this.options.origin} ${name}`;
  }

  private named(name: SchemaName): Found | Reason {
    if (typeof name === 'number' && this.registered.has(name)) return this.fromFolder.get(name) ?? this.takeUp(name);
    const learned = this.findAnswer(name);
    if (learned === undefined) return this.want(name);
    return learned === null ? UNKNOWN_SCHEMA : learned.found();
  }

  private hashOf(name: SchemaName): string | undefined {
    const inFolder = typeof name === 'number' ? this.registered.get(name) : undefined;
    if (inFolder !== undefined) return hashContent(inFolder.hash, inFolder);
    const learned = this.findAnswer(name);
    return learned === null ? 'unknown' : learned?.hash;
  }

  /** Returns the registry's answer: null if it has no such schema, and undefined if it has to be asked. */
  private findAnswer(name: SchemaName): Learned | null | undefined {
    const pinned = this.pinned.get(name);
    if (pinned !== undefined) return pinned;
    if (!hasRegistryFor(name, this.options)) return null;
    // A caller with limited access to schemas must not use those that this worker has cached for other callers.
    const learned = this.limit === undefined ? this.learned.get(this.keyOf(name)) : undefined;
    if (learned !== undefined) this.pinned.set(name, learned);
    return learned;
  }

  /** Returns a name such as `globalId:7`. The strings are cached, to avoid an allocation for each record. */
  private withKind(id: SchemaName, kind: IdKind): string {
    const names = this.namesWithKind[kind];
    if (!names.has(id)) {
      if (names.size === SCHEMAS_PER_SCAN_MAX) names.clear();
      names.set(id, `${kind}:${id}`);
    }
    return names.get(id)!;
  }

  private takeUp(id: number): Found {
    const found = tryToCompile(id, id, () => this.find(id)!.schema);
    this.fromFolder.set(id, found);
    return found;
  }

  private isUnasked(name: SchemaName): boolean {
    const { flood } = this;
    if (flood === undefined || this.pinned.has(name)) return false;
    return !(typeof name === 'number' && name <= flood.idMax) && !flood.cached.has(String(name));
  }

  private want(name: SchemaName): Reason {
    if (this.isUnasked(name)) return UNKNOWN_SCHEMA;
    if (this.wanted.size < SCHEMAS_WANTED_MAX) this.wanted.add(name);
    return SCHEMA_PENDING;
  }

  private compileBrought(spec: BroughtSchema & { readonly source: SchemaSource }, field: string): CachedSchema {
    const { id } = spec;
    const hash = schemaHash(spec.source);
    const registered = this.registered.get(id);
    if (registered === undefined) return this.compile(hash, spec, `${field}/source`);
    if (registered.hash === hash) return this.compileRegistered(registered);
    return refuse(
      'conflict',
      `The schema folder already has a different schema with id ${id}. Use another id, or leave this schema out to use the folder's.`,
      { field: `${field}/id`, given: id },
    );
  }

  private find(id: number): CachedSchema | undefined {
    const registered = this.registered.get(id);
    return registered && this.compileRegistered(registered);
  }

  private compileRegistered(registered: Registered): CachedSchema {
    return (registered.compiled ??= new CachedSchema(registered.hash, compileSchema(registered.source)));
  }

  private compile(
    hash: string,
    { id, source, bytes, isFetched, encryption }: BroughtSchema & { readonly source: SchemaSource },
    field: string,
  ): CachedSchema {
    const isEncrypted = encryption !== undefined;
    const known = this.brought.get(hash);
    if (known?.isEncrypted === isEncrypted) return known;
    try {
      const compiled = new CachedSchema(hash, compileSchema(source), isEncrypted);
      this.brought.set(hash, compiled, bytes);
      return compiled;
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      if (isFetched !== true) throw new Refusal(inRequest(thrown.problem, source, field));
      return refuse('invalid_request', `Schema ${id} of the schema registry can't be used. ${mistakeIn(thrown)}`, {
        given: id,
      });
    }
  }
}

/** Hashes all that decides how a schema reads records. `sourceHash` covers an Avro or Protobuf schema's references. */
function hashContent(
  sourceHash: string | undefined,
  { id, encryption, jsonSchema, jsonReferences }: Omit<RegistrySchema, 'source' | 'bytes'>,
): string {
  return domainDigest(
    'winnow.schema-content',
    JSON.stringify([id, sourceHash, encryption, jsonSchema, jsonReferences]),
  );
}

function ofJson(schema: Pick<RegistrySchema, 'id' | 'jsonSchema' | 'jsonReferences'>): Found {
  const { id, jsonSchema: text, jsonReferences: references } = schema;
  return { id, schema: null, ...(text !== undefined && { jsonSchema: { text, references } }) };
}

/** Adds the schema's encryption rules. If they encrypt the whole payload, marks its records as unreadable. */
function withRules(found: Found, rules: EncryptionRules | undefined): Found {
  if (rules === undefined) return found;
  if (!rules.isWhole) return { ...found, encryption: new SchemaEncryption(rules) };
  const mistake = `the whole payload is encrypted by a rule of schema ${found.id ?? 'with this GUID'}`;
  return { ...found, mistake, cause: 'encrypted' };
}

function once<Value>(make: () => Value): () => Value {
  let value: Value | undefined;
  return () => (value ??= make());
}

/** For a schema that no filter lists. A compile error fails only the records that use it, not the request. */
function tryToCompile(name: SchemaName, id: number | undefined, compile: () => WriterSchema): Found {
  try {
    return { id, schema: compile() };
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    return { id, schema: null, mistake: `Schema ${name} can't be used. ${mistakeIn(thrown)}` };
  }
}

/** Returns only the first line, because further lines quote the schema. */
function mistakeIn({ problem }: Refusal): string {
  return problem.detail.split('\n')[0]!;
}

/** Points a schema's problem at the request member that contains it. The place within the schema moves to `detail`. */
function inRequest(problem: Problem, { kind }: SchemaSource, field: string): Problem {
  const { field: inner = '', ...rest } = problem;
  const place = inner === '' || problem.detail.includes(inner) ? '' : ` (at ${inner} in the schema)`;
  const [first, ...lines] = problem.detail.split('\n');
  return {
    ...rest,
    detail: [`${first}${place}`, ...lines].join('\n'),
    field: `${field}/${kind === 'avro' ? 'schema' : 'descriptor_set'}`,
  };
}
