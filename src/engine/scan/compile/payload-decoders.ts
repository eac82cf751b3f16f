/**
 * Builds the payload decoders for the reference evaluator (`filter/reference/`), the simple interpreter that explains
 * verdicts. `filter/` knows decoders only as interfaces. Each decoder caches its last result, so that a record isn't
 * decoded twice.
 */
import { decodersOfSchema, plainDecoder, type WriterSchema } from '../../codec/codecs.js';
import { fittingCodec } from '../../codec/fitting-codec.js';
import type { RecordDecoders, SchemaDecoder } from '../../codec/schema-decoders.js';
import type { FoundSchema, SchemaFinder } from '../../codec/schema-source.js';
import type { Decoded, PayloadDecoder } from '../../codec/value.js';
import type { DecoderLimits } from '../../codec/walker.js';
import { type PlainCodec, takesSchemas } from '../../../core/codecs.js';
import { Refusal } from '../../../core/error-codes.js';
import type { LoweredFilter } from '../../filter/ir.js';
import { unpackPayload } from '../../segment/compressed-payload.js';

/**
 * Returns a function that finds the decoders for each filter of one request. The filters share them, so a record is
 * decoded once per codec and schema.
 */
export function sharedDecoders(schemas: SchemaFinder<WriterSchema>): (filter: LoweredFilter) => RecordDecoders {
  const byCodec = new Map<PlainCodec, PayloadDecoder>();
  const byReader = new Map<number | undefined, SchemaFinder<SchemaDecoder>>();
  const ofKeys = decoderFinder(schemas, undefined);
  const ofCodec = (codec: PlainCodec): PayloadDecoder =>
    byCodec.getOrInsertComputed(codec, () => decodingOnce(plainDecoder(codec)));
  return ({ codec, readerSchema, findsSchemas }) => {
    // A filter that reads only headers never calls its decoder, so any will do.
    const name = codec === 'headers_only' || takesSchemas(codec) ? 'json' : codec;
    if (!byReader.has(readerSchema)) byReader.set(readerSchema, decoderFinder(schemas, readerSchema));
    return {
      plain: ofCodec(name),
      ofCodec,
      ofPayloads: byReader.get(readerSchema)!,
      ofKeys,
      unpack: unpackPayload,
      ...(findsSchemas === true && { advise: (payload: Uint8Array) => fittingCodec(payload, codec) }),
    };
  };
}

function decoderFinder(schemas: SchemaFinder<WriterSchema>, readerId: number | undefined): SchemaFinder<SchemaDecoder> {
  const made = new WeakMap<FoundSchema<WriterSchema>, FoundSchema<SchemaDecoder>>();
  const make = (found: FoundSchema<WriterSchema>): FoundSchema<SchemaDecoder> => {
    const { encryption, ...facts } = found;
    if (found.schema === null) {
      const ofJson = encryption && { fieldsOf: () => encryption.fieldsOf(null, undefined) };
      return { ...facts, schema: null, ...(ofJson && { encryption: ofJson }) };
    }
    // An unknown reader schema was refused when the filter was compiled.
    const reader = readerId === undefined ? undefined : (schemas.named(readerId) as FoundSchema<WriterSchema>).schema!;
    try {
      const decoders = decodersOfSchema(found.schema, reader, encryption);
      return { ...facts, schema: { ...decoders, decode: decodingOnce(decoders.decode) } };
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      const mistake = `Reader schema ${readerId} can't read the record's schema. ${thrown.problem.detail}`;
      return { id: found.id, schema: null, mistake, cause: 'reader_schema' };
    }
  };
  return {
    options: schemas.options,
    localIds: () => schemas.localIds(),
    isUnasked: (name, kind) => schemas.isUnasked?.(name, kind) === true,
    named(name, kind) {
      const found = schemas.named(name, kind);
      if (typeof found === 'number') return found;
      if (!made.has(found)) made.set(found, make(found));
      return made.get(found)!;
    },
  };
}

/**
 * Wraps a decoder so that it remembers its last result. Evaluating and explaining a record, or evaluating two filters,
 * read the same payload, and decoding 1 MiB takes up to 300 ms. Payloads are compared by identity, limits by
 * value.
 */
export function decodingOnce(decode: PayloadDecoder): PayloadDecoder {
  let last: Uint8Array | undefined;
  let lastLimits: DecoderLimits | undefined;
  let decoded: Decoded | undefined;
  return (payload, limits) => {
    const isKnown =
      payload === last &&
      limits.maxDepth === lastLimits?.maxDepth &&
      limits.isLenient === lastLimits.isLenient &&
      limits.isTyped === lastLimits.isTyped &&
      limits.entryLists === lastLimits.entryLists &&
      limits.celRules === lastLimits.celRules &&
      limits.maxPayloadBytes === lastLimits.maxPayloadBytes;
    if (!isKnown || decoded === undefined) decoded = decode(payload, limits);
    last = payload;
    lastLimits = limits;
    return decoded;
  };
}
