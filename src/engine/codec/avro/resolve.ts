/**
 * Combines a writer schema with a reader schema (Avro specification, "Schema Resolution"). The result is one schema
 * that reads the writer's bytes and gives the reader's value: fields are renamed or hidden, and defaults follow them.
 *
 * The specification lets a reader fail at the first record with a branch or symbol that it lacks. Here such a pair is
 * refused at once, so that it can't stop a partition later.
 *
 * Invariant: every container in the result is made here, in reading order and within the depth limit. That bounds the
 * recursion in `SchemaFacts` and the planner too.
 */
import { refuse } from '../../../core/error-codes.js';
import type { Meaning } from '../../../core/record/meaning.js';
import { defaultOf, type Spend } from './defaults.js';
import { fittingFields } from './meanings.js';
import { type AvroEnum, type AvroField, type AvroRecord, type AvroSchema, type AvroType, quoted } from './schema.js';
import { declaredMeaningOf, setMeaning, withMeaning } from './type-tree.js';

/**
 * The steps that matching one writer schema with a reader schema may take. A schema of 1 MiB has about 40,000 types.
 * More steps come only from unions whose branches multiply, or from defaults that are made of other defaults.
 */
const RESOLUTION_STEPS_MAX = 262_144;

/** How deep that matching may recurse. A schema has 64 levels, and a default can add as many. */
const RESOLUTION_DEPTH_MAX = 160;

/** The other types that each type can be read as. */
const PROMOTIONS: Partial<Record<AvroType['kind'], readonly AvroType['kind'][]>> = {
  int: ['long', 'float', 'double'],
  long: ['float', 'double'],
  float: ['double'],
  string: ['bytes'],
  bytes: ['string'],
};

/** Refuses with `invalid_request` unless `reader` can read everything that `writer` can write. */
export function resolveAvro(writer: AvroSchema, reader: AvroSchema): AvroSchema {
  if (writer === reader) return writer;
  return { family: 'avro', root: new Resolver().type(writer.root, reader.root, 'The root', 0) };
}

class Resolver {
  /** Records and enums, by the writer's type and then the reader's. */
  private readonly resolved = new Map<AvroType, Map<AvroType, AvroType>>();
  private steps = 0;

  /** `valueLabel` names the value in messages. */
  type(writer: AvroType, wanted: AvroType, valueLabel: string, level: number): AvroType {
    this.spend(1, level);
    if (writer.kind === 'union') {
      const branches = writer.branches.map((own) =>
        this.type(own, wanted === writer ? own : wanted, valueLabel, level + 1),
      );
      return { kind: 'union', branches };
    }
    const reader = this.match(writer, wanted.kind === 'union' ? wanted.branches : [wanted], valueLabel, level);
    const known = this.resolved.get(writer)?.get(reader);
    if (known !== undefined) return known;
    if (writer.kind === 'record' && reader.kind === 'record') return this.record(writer, reader, level);
    if (writer.kind === 'enum' && reader.kind === 'enum') return this.enumeration(writer, reader, level);
    if (writer.kind === 'array' && reader.kind === 'array')
      return { kind: 'array', items: this.type(writer.items, reader.items, valueLabel, level + 1) };
    if (writer.kind === 'map' && reader.kind === 'map')
      return { kind: 'map', values: this.type(writer.values, reader.values, valueLabel, level + 1) };
    if ((writer.kind === 'int' || writer.kind === 'long') && (reader.kind === 'float' || reader.kind === 'double'))
      return { kind: 'promoted', from: writer.kind, to: reader.kind };
    // Text and bytes are encoded alike. The remaining promotions don't change the value.
    if (writer.kind !== reader.kind && (reader.kind === 'string' || reader.kind === 'bytes')) return reader;
    return withMeaning(writer, meaningBetween(writer, reader));
  }

  /** Picks the same type if the reader has it, otherwise the first that fits. */
  private match(writer: AvroType, offered: readonly AvroType[], valueLabel: string, level: number): AvroType {
    this.spend(offered.length, level);
    const fitting = offered.filter((reader) => fits(writer, reader));
    return (
      fitting.find((reader) => nameOf(reader) === nameOf(writer)) ??
      fitting[0] ??
      fail(`${valueLabel} can hold ${quoted(nameOf(writer))}, but the reader has no matching type there.`)
    );
  }

  private record(writer: AvroRecord, reader: AvroRecord, level: number): AvroType {
    this.spend(reader.fields.length, level);
    const fields: AvroField[] = [];
    const record: AvroRecord = { kind: 'record', name: reader.name, fields };
    this.keep(writer, reader, record);
    const describeField = ({ name }: AvroField): string => `Field ${quoted(name)} of ${quoted(reader.name)}`;
    const readers = fieldsByWrittenName(writer, reader);
    for (const field of writer.fields) {
      const own = readers.get(field.name);
      const shown = own ?? field;
      const type = this.type(field.type, shown.type, describeField(shown), level + 1);
      const isRenamed = shown.name !== field.name || reader.name !== writer.name;
      fields.push({
        name: shown.name,
        type: own === undefined ? { kind: 'hidden', type } : type,
        ...(field.tags && { tags: field.tags }),
        ...(isRenamed && { writtenName: `${writer.name}.${field.name}` }),
      });
    }
    const written = new Set(readers.values());
    for (const field of reader.fields) {
      if (written.has(field)) continue;
      const type = defaultOf(field, level + 1, this.spend);
      if (type === undefined)
        fail(`${describeField(field)} is not written. Give it a default of its type, or an alias.`);
      fields.push({ name: field.name, type });
    }
    return setMeaning(record, fittingFields(meaningBetween(writer, reader), fields));
  }

  private enumeration(writer: AvroEnum, reader: AvroEnum, level: number): AvroType {
    this.spend(writer.symbols.length + reader.symbols.length, level);
    const known = new Set(reader.symbols);
    const symbols = writer.symbols.map((written) => {
      const symbol = known.has(written) ? written : reader.defaultSymbol;
      if (symbol !== undefined && known.has(symbol)) return symbol;
      return fail(
        `Enum ${quoted(reader.name)} lacks the symbol ${quoted(written)}. Add it, or give the enum a default.`,
      );
    });
    return this.keep(writer, reader, { kind: 'enum', name: reader.name, symbols });
  }

  private keep(writer: AvroType, reader: AvroType, type: AvroType): AvroType {
    this.resolved.set(writer, (this.resolved.get(writer) ?? new Map<AvroType, AvroType>()).set(reader, type));
    return type;
  }

  private readonly spend: Spend = (steps, level) => {
    this.steps += steps;
    if (level > RESOLUTION_DEPTH_MAX) fail(`Types and defaults nest more than ${RESOLUTION_DEPTH_MAX} levels deep.`);
    if (this.steps > RESOLUTION_STEPS_MAX) fail('The two are too complex together. Use smaller unions and defaults.');
  };
}

/**
 * The writer's logical type wins, since it knows the unit or scale. The reader's counts only if the writer has none.
 */
function meaningBetween(writer: AvroType, reader: AvroType): Meaning | undefined {
  return declaredMeaningOf(writer) ?? declaredMeaningOf(reader);
}

/** Named types match by their name without the namespace, or by an alias of the reader. */
function fits(writer: AvroType, reader: AvroType): boolean {
  if (writer.kind !== reader.kind) return PROMOTIONS[writer.kind]?.includes(reader.kind) === true;
  if (!('name' in writer && 'name' in reader)) return true;
  if ('size' in writer && 'size' in reader && writer.size !== reader.size) return false;
  const simple = simpleName(writer.name);
  return simple === simpleName(reader.name) || [writer.name, simple].some((name) => reader.aliases?.has(name));
}

/** Pairs each field at most once. A field's own name goes before any alias. */
function fieldsByWrittenName(writer: AvroRecord, reader: AvroRecord): ReadonlyMap<string, AvroField> {
  const written = new Set(writer.fields.map(({ name }) => name));
  const pairs = new Map(reader.fields.filter(({ name }) => written.has(name)).map((field) => [field.name, field]));
  for (const field of reader.fields) {
    if (written.has(field.name)) continue;
    const alias = [...(field.aliases ?? [])].find((name) => written.has(name) && !pairs.has(name));
    if (alias !== undefined) pairs.set(alias, field);
  }
  return pairs;
}

function simpleName(name: string): string {
  return name.slice(name.lastIndexOf('.') + 1);
}

function nameOf(type: AvroType): string {
  return 'name' in type ? type.name : type.kind;
}

function fail(detail: string): never {
  return refuse('invalid_request', detail);
}
