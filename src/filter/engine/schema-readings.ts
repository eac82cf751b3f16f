/**
 * Sets up reading for a codec with schemas (docs/contract/schema-payloads.md).
 *
 * Filters with the same limits and reader schema share a *view*: one walker that knows all their schemas. A smaller size
 * limit needs its own view, because it also limits the number of values, and Avro values can take zero bytes.
 *
 * Invariant: at most one walk of a view succeeds on a record, and none follows it. The walk behind a prefix is only
 * tried if the bare datum can't be read, and a prefix means the same to all filters that know its schema.
 */
import type { SchemaFamily } from '../../codec/value.js';
import type { PrefixReader, SchemaWalker } from '../../codec/walker.js';
import type { Path } from '../../core/record/path.js';
import { MESSAGE_WALKERS_MAX } from '../../core/limits/schema-limits.js';
import { Slots } from '../../core/record/slots.js';
import {
  MISSING_SCHEMA,
  NO_REASON,
  type Reason,
  SCHEMA_MISMATCH,
  SCHEMA_NOT_ALLOWED,
  TOO_DEEP,
  TOO_LARGE,
} from '../../core/record/verdict.js';
import { limitsFor, type LoweredFilter } from '../ir.js';
import type { FamilySchema, ProgramDeps } from './deps.js';
import { type CodecReadings, PayloadValues, type Walk, walkBy } from './payload-values.js';
import type { ProgramRecord, Reading } from './record.js';

/** What all views of one codec have in common. */
interface Setting<Schema extends FamilySchema> {
  readonly codec: SchemaFamily;
  readonly paths: readonly Path[];
  readonly record: ProgramRecord;
  readonly deps: ProgramDeps<Schema>;
  readonly schemas: ReadonlyMap<number, Schema>;
}

export function schemaReadings<Schema extends FamilySchema>(
  filters: readonly LoweredFilter[],
  setting: Setting<Schema>,
): CodecReadings {
  const keyOf = (filter: LoweredFilter): string => {
    const { maxPayloadBytes, maxDepth } = limitsFor(filter, setting.deps.limits);
    return `${maxPayloadBytes} ${maxDepth} ${filter.readerSchema}`;
  };
  const groups = new Map(filters.map((filter): [string, LoweredFilter[]] => [keyOf(filter), []]));
  for (const filter of filters) groups.get(keyOf(filter))!.push(filter);
  const views = new Map([...groups].map(([key, group]) => [key, new View(group, setting, groups.size === 1)]));
  return (filter) => {
    const view = views.get(keyOf(filter))!;
    return { values: view.values, reading: view.readingOf(filter) };
  };
}

class View<Schema extends FamilySchema> {
  readonly values: PayloadValues;
  private readonly setting: Setting<Schema>;
  private readonly makeWalker: (schemas: readonly Schema[]) => SchemaWalker;
  /** The index of each writer schema in the walker's list. */
  private readonly places = new Map<Schema, number>();
  private readonly bare: Walk<SchemaWalker>;
  private readonly framed: Walk<SchemaWalker>;
  /** For the other messages of a Protobuf file. Each is made when a prefix first names it. */
  private readonly others = new Map<Schema, Walk<SchemaWalker>>();

  constructor(filters: readonly LoweredFilter[], setting: Setting<Schema>, isAlone: boolean) {
    const { codec, paths, record, deps } = setting;
    this.setting = setting;
    const limits = limitsFor(filters[0]!, deps.limits);
    this.makeWalker = (schemas) => deps.makeSchemaWalker(codec, paths, limits, schemas);
    for (const schema of new Set(filters.flatMap(({ schemaRefs }) => schemaRefs.map((id) => this.schemaOf(id))))) {
      if (schema.family === codec) this.places.set(schema, this.places.size);
    }
    const { readerSchema } = filters[0]!;
    const walker = this.makeWalker(
      [...this.places.keys()].map((writer) =>
        readerSchema === undefined ? writer : deps.resolveSchema(writer, this.schemaOf(readerSchema)),
      ),
    );
    this.bare = walkBy(walker);
    this.framed = walkBy(walker);
    // Views can see different values, but their walkers share the kernel's slots. So each keeps a copy.
    this.values = new PayloadValues(record, deps.tape, walker, isAlone ? walker.slots : new Slots(paths.length));
  }

  readingOf(filter: LoweredFilter): Reading {
    const { values, bare } = this;
    const { codec, record, deps } = this.setting;
    const { maxPayloadBytes } = limitsFor(filter, deps.limits);
    const own = new Map(filter.schemaRefs.map((id) => [id, this.schemaOf(id)]));
    const allowed = new Map([...own].map(([id, schema]) => [id, this.places.get(schema) ?? -1]));
    const prefix = filter.isLenient === true ? deps.makePrefixReader(codec, own) : null;
    return () => {
      if (record.payloadEnd - record.payloadStart > maxPayloadBytes) return TOO_LARGE;
      const id = record.schemaId;
      if (id < 0) return prefix === null ? MISSING_SCHEMA : this.readBehind(prefix);
      const place = allowed.get(id);
      if (place === undefined) return SCHEMA_NOT_ALLOWED;
      if (place < 0) return SCHEMA_MISMATCH;
      if (bare.serial !== record.serial) bare.walker.chooseSchema(place);
      const reason = values.read(bare);
      if (reason === NO_REASON || prefix === null) return reason;
      const framed = this.readBehind(prefix);
      return framed === NO_REASON || framed === TOO_LARGE || framed === TOO_DEEP ? framed : reason;
    };
  }

  private readBehind(prefix: PrefixReader<Schema>): Reason {
    const { record } = this.setting;
    const schema = prefix.read(record.bytes, record.payloadStart, record.payloadEnd);
    if (typeof schema === 'number') return schema;
    const place = this.places.get(schema);
    const walk = place === undefined ? this.otherWalk(schema) : this.framed;
    if (walk.serial !== record.serial) {
      walk.walker.chooseSchema(place ?? 0);
      walk.prefixBytes = prefix.datumStart - record.payloadStart;
    }
    return this.values.read(walk);
  }

  private otherWalk(schema: Schema): Walk<SchemaWalker> {
    const { others } = this;
    if (!others.has(schema)) {
      if (others.size === MESSAGE_WALKERS_MAX) others.delete(others.keys().next().value!);
      others.set(schema, walkBy(this.makeWalker([schema])));
    }
    return others.get(schema)!;
  }

  private schemaOf(id: number): Schema {
    const schema = this.setting.schemas.get(id);
    if (schema === undefined) throw new Error(`no writer schema ${id} was given`);
    return schema;
  }
}
