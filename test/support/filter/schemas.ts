/** Compiles the writer schemas of a test once, by id, and provides the oracle's decoders for them. */
import { type SchemaSource, schemaHash } from '../../../src/engine/codec/schema-source.js';
import type { RecordDecoders } from '../../../src/engine/codec/schema-decoders.js';
import { compileSchema, type WriterSchema } from '../../../src/engine/codec/codecs.js';
import type { LoweredFilter } from '../../../src/engine/filter/ir.js';
import { createSchemaFinder } from '../../../src/engine/filter/listed-schemas.js';
import { sharedDecoders } from '../../../src/engine/scan/compile/payload-decoders.js';

export type Sources = ReadonlyMap<number, SchemaSource>;

export const NO_SOURCES: Sources = new Map();

/** By hash: the corpora give the same few schemas again and again. */
const compiled = new Map<string, WriterSchema>();

export function compiledSchemas(sources: Sources): ReadonlyMap<number, WriterSchema> {
  return new Map([...sources].map(([id, source]) => [id, compiledOnce(source)]));
}

function compiledOnce(source: SchemaSource): WriterSchema {
  const hash = schemaHash(source);
  const schema = compiled.get(hash) ?? compileSchema(source);
  compiled.set(hash, schema);
  return schema;
}

/** The decoders of a filter's codec. */
export function decodersOf(filter: LoweredFilter, sources: Sources): RecordDecoders {
  return sharedDecoders(createSchemaFinder(compiledSchemas(sources)))(filter);
}
