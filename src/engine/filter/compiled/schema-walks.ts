/**
 * The Avro and Protobuf walkers (parsers) for filters that have the same limits and reader schema. A smaller size limit
 * needs its own walkers, because it also limits the number of values, and Avro values can take zero bytes.
 *
 * The schemas that the filters list share one walker per codec. Any other schema gets its own walker when a record
 * first names it, so the existing walkers needn't be rebuilt.
 */
import type { SchemaFinder, ValueRead } from '../../codec/schema-source.js';
import type { SchemaFamily } from '../../codec/value.js';
import type { DecoderLimits, PayloadWalker } from '../../codec/walker.js';
import type { HeaderCodec } from '../../../core/codecs.js';
import { Refusal } from '../../../core/error-codes.js';
import { SCHEMA_WALKERS_MAX } from '../../../core/limits/schema-limits.js';
import type { Path } from '../../../core/record/path.js';
import { unlessThrown } from '../../../core/unless-thrown.js';
import type { LoweredFilter } from '../ir.js';
import { payloadReadsOf } from '../term-reads.js';
import type { FamilySchema, ProgramDeps } from './deps.js';
import { type Walk, walkBy } from './payload-values.js';

export type WalkerMakers<Schema extends FamilySchema> = Pick<
  ProgramDeps<Schema>,
  'makeWalker' | 'makeSchemaWalker' | 'portable' | 'resolveSchema'
>;

export class SchemaWalks<Schema extends FamilySchema> {
  /** A walker of listed schemas, if there are any. */
  readonly first: PayloadWalker | undefined;
  private readonly paths: readonly Path[];
  private readonly filters: readonly LoweredFilter[];
  private knownReads: readonly ValueRead[] | undefined;
  private readonly limits: DecoderLimits;
  private readonly makers: WalkerMakers<Schema>;
  readonly reader: Schema | undefined;
  private readonly listed = new Map<Schema, Walk>();
  /** Weak, so that a program keeps no schema alive that its worker has forgotten. */
  private discovered = new WeakMap<Schema, Walk | null>();
  private discoveredCount = 0;
  private readonly byCodec: Partial<Record<HeaderCodec, Walk>> = {};

  constructor(
    filters: readonly LoweredFilter[],
    paths: readonly Path[],
    limits: DecoderLimits,
    makers: WalkerMakers<Schema>,
    finder: SchemaFinder<Schema>,
  ) {
    this.paths = paths;
    this.filters = filters;
    this.limits = limits;
    this.makers = makers;
    const schemaOf = (id: number): Schema | null => {
      const found = finder.named(id);
      if (typeof found === 'number') throw new Error(`no writer schema ${id} was given`);
      return found.schema;
    };
    const readerId = filters[0]?.readerSchema;
    this.reader = readerId === undefined ? undefined : (schemaOf(readerId) ?? undefined);
    const byFamily = new Map<SchemaFamily, Set<Schema>>();
    for (const { codec, schemaRefs } of filters) {
      for (const schema of schemaRefs.map(schemaOf)) {
        if (schema === null || (codec !== 'auto' && codec !== schema.family)) continue;
        byFamily.set(schema.family, (byFamily.get(schema.family) ?? new Set<Schema>()).add(schema));
      }
    }
    for (const [family, schemas] of byFamily) {
      const seen = Array.from(schemas, (writer) => this.resolveForReader(writer));
      const walker = makers.makeSchemaWalker(family, paths, limits, seen, this.reads);
      for (const [index, schema] of [...schemas].entries()) this.listed.set(schema, walkBy(walker, index));
      this.first ??= walker;
    }
  }

  /** Returns null if the reader schema can't read this writer's records. */
  of(writer: Schema): Walk | null {
    let walk = this.listed.get(writer) ?? this.discovered.get(writer);
    if (walk !== undefined) return walk;
    if (this.discoveredCount++ === SCHEMA_WALKERS_MAX) {
      this.discovered = new WeakMap();
      this.discoveredCount = 1;
    }
    const { makers, paths, limits } = this;
    const seen = unlessRefused(() => [this.resolveForReader(writer)]);
    // A schema's tables may be too large for the WebAssembly kernel. The portable TypeScript walker needs none.
    const walker =
      seen &&
      (unlessRefused(() => makers.makeSchemaWalker(writer.family, paths, limits, seen, this.reads)) ??
        makers.portable.makeSchemaWalker(writer.family, paths, limits, seen));
    walk = walker && walkBy(walker, 0);
    this.discovered.set(writer, walk);
    return walk;
  }

  /** Returns the walk for a codec that a record's header names under `auto`. The codec counts as its only schema. */
  ofCodec(codec: HeaderCodec): Walk {
    return (this.byCodec[codec] ??= walkBy(this.makers.makeWalker(codec, this.paths, this.limits), 0));
  }

  /** Found on first use, because a program that only meets JSON never needs them. */
  private get reads(): readonly ValueRead[] {
    return (this.knownReads ??= this.filters.flatMap(({ root }) => payloadReadsOf(root)));
  }

  private resolveForReader(writer: Schema): Schema {
    return this.reader === undefined ? writer : this.makers.resolveSchema(writer, this.reader);
  }
}

function unlessRefused<Made>(make: () => Made): Made | null {
  return unlessThrown(make, Refusal) ?? null;
}
