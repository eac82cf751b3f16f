/**
 * The writer schemas of one worker: those in the registry and those sent with requests
 * (docs/contract/scan-protocol.md §1 "Before the first byte").
 *
 * A schema is compiled on first use. Registry schemas are kept for the life of the worker. Request schemas go into a
 * bounded cache by hash, because groups send the same ones with every request.
 *
 * Invariants: an id means one schema. A refusal points at the schema in the request, and reveals nothing about the
 * registry but the id.
 */
import { type IdentifiedSchema, schemaHash, type SchemaSource } from '../../codec/schema-source.js';
import { compileSchema, describeSchemaPath, messagesOf, type WriterSchema } from '../../codec/codecs.js';
import { type Problem, Refusal, refuse } from '../../core/error-codes.js';
import { SCHEMAS_CACHED_BYTES_MAX, SCHEMAS_PER_SCAN_MAX } from '../../core/limits/limits.js';
import type { Path } from '../../core/record/path.js';
import type { PathShape } from '../../codec/schema-shape.js';
import type { KnownSchema } from '../../filter/dialect/known-schemas.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { SchemaSpec } from '../plan/spec.js';

/** A compiled schema. Filters are checked against it, and programs decode with it. */
class CachedSchema implements KnownSchema {
  readonly hash: string;
  readonly schema: WriterSchema;

  constructor(hash: string, schema: WriterSchema) {
    this.hash = hash;
    this.schema = schema;
  }

  get family(): WriterSchema['family'] {
    return this.schema.family;
  }

  describe(path: Path): PathShape {
    return describeSchemaPath(this.schema, path);
  }

  hasInSomeMessage(path: Path): boolean {
    return messagesOf(this.schema).some((message) => describeSchemaPath(message, path).kind !== 'closed-missing');
  }
}

/** The schemas that one request sees: its own and the registry's. */
export interface SeenSchemas {
  /** The schema with an id, or undefined. */
  find(id: number): CachedSchema | undefined;
  /** The ids whose schemas come from a schema registry. */
  readonly fetched: ReadonlySet<number>;
  /** Equal for requests of one worker that see the same schemas. */
  readonly key: string;
}

interface Registered extends IdentifiedSchema {
  compiled?: CachedSchema;
}

export class SchemaCache {
  private readonly registered: ReadonlyMap<number, Registered>;
  private readonly brought = new RecentlyUsed<CachedSchema>(SCHEMAS_PER_SCAN_MAX, SCHEMAS_CACHED_BYTES_MAX);

  constructor(registered: readonly IdentifiedSchema[]) {
    this.registered = new Map(registered.map((schema) => [schema.id, { ...schema }]));
  }

  /**
   * Compiles a request's schemas. Throws `invalid_request` under `/schemas/i/source` if one doesn't compile, and
   * `conflict` at `/schemas/i/id` if the registry has a different schema with that id.
   */
  seenBy(specs: readonly SchemaSpec[]): SeenSchemas {
    const own = new Map<number, CachedSchema>();
    specs.forEach((spec, index) => {
      const { id, source } = spec;
      const field = `/schemas/${index}`;
      const hash = schemaHash(source);
      const registered = this.registered.get(id);
      if (registered !== undefined && registered.hash !== hash) {
        refuse(
          'conflict',
          `The registry already has a different schema with id ${id}. Use another id, or leave this schema out to use the registered one.`,
          { field: `${field}/id`, given: id },
        );
      }
      own.set(
        id,
        registered === undefined ? this.compile(hash, spec, `${field}/source`) : this.compileRegistered(registered),
      );
    });
    const fetched = new Set(specs.filter(({ isFetched }) => isFetched).map(({ id }) => id));
    return {
      fetched,
      find: (id) => own.get(id) ?? this.find(id),
      key: JSON.stringify([...own].map(([id, { hash }]) => [id, hash, fetched.has(id)])),
    };
  }

  /** Compiles one registry schema. If that fails, the refusal's `field` points into the schema. */
  check(id: number): void {
    const registered = this.registered.get(id);
    if (registered === undefined) refuse('not_found', `The registry has no schema with id ${id}.`);
    this.compileRegistered(registered);
  }

  private find(id: number): CachedSchema | undefined {
    const registered = this.registered.get(id);
    return registered && this.compileRegistered(registered);
  }

  private compileRegistered(registered: Registered): CachedSchema {
    return (registered.compiled ??= new CachedSchema(registered.hash, compileSchema(registered.source)));
  }

  private compile(hash: string, { id, source, bytes, isFetched }: SchemaSpec, field: string): CachedSchema {
    const known = this.brought.get(hash);
    if (known !== undefined) return known;
    try {
      const compiled = new CachedSchema(hash, compileSchema(source));
      this.brought.set(hash, compiled, bytes);
      return compiled;
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      if (isFetched !== true) throw new Refusal(inRequest(thrown.problem, source, field));
      // Further lines quote the schema.
      const [mistake] = thrown.problem.detail.split('\n');
      return refuse('invalid_request', `Schema ${id} of the schema registry can't be used. ${mistake}`, { given: id });
    }
  }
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
