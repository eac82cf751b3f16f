/**
 * The table of payload codecs. Each has a decoder, which builds the whole value, a walker, which extracts only the
 * values that filters read (`walker.ts`), and schema compilers if it needs schemas.
 *
 * The table is keyed by the names in `core/codecs.ts`, so a new name there doesn't compile until it has a row here.
 * Scans, previews and the local guard all reach the codecs through the functions below.
 */
import { withExtraTime } from '../../core/extra-time.js';
import type { PlainCodec, SchemaCodec } from '../../core/codecs.js';
import { refuse } from '../../core/error-codes.js';
import type { Kernel } from '../../core/kernel.js';
import type { Path } from '../../core/record/path.js';
import { Adapter } from './adapter.js';
import { avroDecoder } from './avro/decode.js';
import { describePath as describeAvroPath } from './avro/describe-path.js';
import { fingerprintOf } from './avro/fingerprint.js';
import { AvroKernelWalker } from './avro/kernel-walker.js';
import { resolveAvro } from './avro/resolve.js';
import { type AvroSchema, compileAvro } from './avro/schema.js';
import { decodeCbor } from './cbor/decode.js';
import { CborKernelWalker } from './cbor/kernel-walker.js';
import { decodeJson } from './json/decode.js';
import { JsonKernelWalker } from './json/kernel-walker.js';
import { decodeMsgpackPayload } from './msgpack/decode.js';
import { MsgpackWalker } from './msgpack/walker.js';
import { unpackingDecoder } from './protobuf/any.js';
import { describePath as describeProtobufPath } from './protobuf/describe-path.js';
import { ProtobufKernelWalker } from './protobuf/kernel-walker.js';
import type { IndexedMessage } from './protobuf/message.js';
import { compileProtoText } from './protobuf/proto-text.js';
import { compileProtobuf, type ProtobufSchema } from './protobuf/schema.js';
import { hasKnownField, someUnknownField } from './protobuf/unknown-fields.js';
import type { SchemaDecoder } from './schema-decoders.js';
import { SchemaPrefix } from './schema-prefix.js';
import {
  addingLength,
  asConfluentWrites,
  messageNamed,
  namedTypeOf,
  type RootedAvro,
  rootNamesOf,
} from './schema-roots.js';
import type { PathShape } from './schema-shape.js';
import type { Encryption, SchemaFinder, SchemaSource, ValueRead } from './schema-source.js';
import { decodeText } from './text/decode.js';
import { TextWalker } from './text/walker.js';
import type { PayloadDecoder } from './value.js';
import type { DecoderLimits, NameRules, PayloadWalker, SchemaWalker } from './walker.js';

/** A compiled schema. Its `family` is the name of its codec. */
export type WriterSchema = AvroSchema | ProtobufSchema;

type SchemaOf<Codec extends SchemaCodec> = WriterSchema & { readonly family: Codec };
type WalkerArguments = [paths: readonly Path[], limits: DecoderLimits];

/** A codec whose payloads describe themselves. */
interface PlainRow {
  /** The simple JavaScript decoder, which builds the whole value. */
  readonly decode: PayloadDecoder;
  /** The walker that uses the WebAssembly kernel. Without a kernel, `Adapter` runs `decode` instead. */
  readonly KernelWalker?: new (kernel: Kernel, ...wanted: WalkerArguments) => PayloadWalker;
  /** A walker that needs no kernel. */
  readonly Walker?: new (...wanted: WalkerArguments) => PayloadWalker;
}

/** A codec whose payloads can only be read with their writer schema. */
interface SchemaRow<Schema> {
  /** One compiler for each kind of source that the codec's schemas come in. */
  readonly compilers: Partial<Compilers<Schema>>;
  readonly describePath: (schema: Schema, path: Path, isTyped?: boolean) => PathShape;
  readonly decoder: (schema: Schema) => PayloadDecoder;
  readonly KernelWalker: new (
    kernel: Kernel,
    ...wanted: [...WalkerArguments, schemas: Schema[], reads?: readonly ValueRead[]]
  ) => SchemaWalker;
}

type SourceOf<Kind extends SchemaSource['kind']> = SchemaSource & { readonly kind: Kind };
type Compilers<Schema> = { readonly [Kind in SchemaSource['kind']]: (source: SourceOf<Kind>) => Schema };
type PlainRows = { readonly [Codec in PlainCodec]: PlainRow };
type SchemaRows = { readonly [Codec in SchemaCodec]: SchemaRow<SchemaOf<Codec>> };

const TABLE = {
  json: { decode: decodeJson, KernelWalker: JsonKernelWalker },
  cbor: { decode: decodeCbor, KernelWalker: CborKernelWalker },
  text: { decode: decodeText, Walker: TextWalker },
  msgpack: { decode: decodeMsgpackPayload, Walker: MsgpackWalker },
  avro: {
    compilers: { avro: ({ schema, references }) => compileAvro(schema, references) },
    describePath: describeAvroPath,
    decoder: avroDecoder,
    KernelWalker: AvroKernelWalker,
  },
  protobuf: {
    compilers: {
      protobuf: ({ descriptorSet, messageType }) => compileProtobuf(descriptorSet, messageType),
      proto_text: ({ text, messageType, references }) => compileProtoText(text, messageType, references),
    },
    describePath: describeProtobufPath,
    decoder: unpackingDecoder,
    KernelWalker: ProtobufKernelWalker,
  },
} satisfies PlainRows & SchemaRows;

// Views of the table that can be indexed with any schema family or any kind of source, without a cast.
const SCHEMA_ROWS: SchemaRows = TABLE;
const COMPILERS: Compilers<WriterSchema> = { ...TABLE.avro.compilers, ...TABLE.protobuf.compilers };

/**
 * Compiles a schema (docs/contract/codecs.md §2). An invalid one is refused with `invalid_request` and the
 * location of the error, plus `limit` and `given` if it exceeds a limit. The source is user input, so the service calls
 * this only in workers.
 */
export function compileSchema<Kind extends SchemaSource['kind']>(source: SourceOf<Kind>): WriterSchema {
  const kind: Kind = source.kind;
  return withExtraTime(() => COMPILERS[kind](source));
}

/** Returns the types that the schema allows at `path`. */
export function describeSchemaPath(schema: WriterSchema, path: Path, isTyped?: boolean): PathShape {
  return schemaRow(schema.family).describePath(schema, path, isTyped);
}

/** Returns a schema for each Protobuf message that the message indexes in Confluent's wire format can select. */
export function messagesOf(schema: WriterSchema): readonly WriterSchema[] {
  const messages = schema.family === 'protobuf' ? [...schema.messages] : [];
  for (const { nested } of messages) for (const message of nested) messages.push(message);
  return messages.flatMap((message) => message.schema ?? []);
}

/** Returns the whole-value decoder of a codec that needs no schema. */
export function plainDecoder(codec: PlainCodec): PayloadDecoder {
  return TABLE[codec].decode;
}

/** Returns the whole-value decoder for payloads written with `schema`. */
function schemaDecoder(schema: WriterSchema): PayloadDecoder {
  const decode = schemaRow(schema.family).decoder(schema);
  return lacksLength(schema) ? addingLength(decode) : decode;
}

function lacksLength(schema: WriterSchema): boolean {
  return (schema as RootedAvro).lacksLength === true;
}

/** Returns what the reference evaluator needs to read payloads of `writer`, with or without a schema id prefix. */
export function decodersOfSchema(
  writer: WriterSchema,
  reader?: WriterSchema,
  encryption?: Encryption<WriterSchema>,
): SchemaDecoder {
  const common = {
    family: writer.family,
    decode: schemaDecoder(reader === undefined ? writer : resolveSchema(writer, reader)),
    describe: (path: Path) => describeSchemaPath(reader?.family === writer.family ? reader : writer, path, true),
    encrypted: encryption?.fieldsOf(writer, reader),
    rootNames: rootNamesOf(writer),
    typeName: (datum: Uint8Array) => namedTypeOf(writer, datum, 0)?.name,
  };
  if (writer.family === 'avro') {
    const confluent = asConfluentWrites(writer);
    return {
      ...common,
      fingerprint: () => fingerprintOf(writer),
      ...(confluent !== writer && { asConfluentWrites: () => decodersOfSchema(confluent, reader, encryption) }),
    };
  }
  const messageAt = (indexes: readonly number[] | number): WriterSchema | null | undefined => {
    if (typeof indexes === 'number') return writer.sortedByName[indexes];
    let message: IndexedMessage | undefined = { schema: null, nested: writer.messages };
    for (const index of indexes) message = message?.nested[index];
    return message?.schema;
  };
  const ofMessages = new Map<WriterSchema, SchemaDecoder>();
  return {
    ...common,
    isRootUncertain: writer.isRootUncertain,
    hasKnownField: (datum) => hasKnownField(writer.root, datum),
    someUnknownField: (datum, test) => someUnknownField(writer.root, datum, test),
    message(named) {
      const schema = named instanceof Uint8Array ? messageNamed(writer, named, 0, named.length) : messageAt(named);
      if (!schema) return undefined;
      if (!ofMessages.has(schema)) ofMessages.set(schema, decodersOfSchema(schema, undefined, encryption));
      return ofMessages.get(schema);
    },
  };
}

/**
 * Applies Avro schema resolution: returns a schema that reads the payloads of `writer` as `reader` sees them, or
 * refuses with `invalid_request`. A Protobuf writer is returned unchanged, because no reader schema applies to it.
 */
export function resolveSchema(writer: WriterSchema, reader: WriterSchema): WriterSchema {
  if (reader.family !== 'avro') refuse('invalid_request', 'A reader schema must be an Avro schema.');
  return writer.family === 'avro' ? { ...writer, ...resolveAvro(writer, reader) } : writer;
}

/**
 * Returns the functions with which a compiled filter creates its walkers. Without a kernel, `Adapter` replaces the
 * kernel's walkers.
 */
export function walkerMakers(kernel?: Kernel) {
  return {
    resolveSchema,
    makeNameReader: (rules: NameRules, finder: SchemaFinder<WriterSchema>) => new SchemaPrefix(rules, finder),
    makeWalker(codec: PlainCodec, paths: readonly Path[], limits: DecoderLimits): PayloadWalker {
      const { decode, KernelWalker, Walker }: PlainRow = TABLE[codec];
      if (Walker !== undefined) return new Walker(paths, limits);
      return kernel === undefined || KernelWalker === undefined
        ? new Adapter(paths, limits, [decode])
        : new KernelWalker(kernel, paths, limits);
    },
    makeSchemaWalker(
      codec: SchemaCodec,
      paths: readonly Path[],
      limits: DecoderLimits,
      schemas: readonly WriterSchema[],
      reads?: readonly ValueRead[],
    ) {
      const { KernelWalker } = schemaRow(codec);
      const own = schemas.filter(({ family }) => family === codec);
      return kernel === undefined || own.some(lacksLength)
        ? new Adapter(paths, limits, own.map(schemaDecoder))
        : new KernelWalker(kernel, paths, limits, own, reads);
    },
  };
}

function schemaRow<Codec extends SchemaCodec>(codec: Codec): SchemaRow<SchemaOf<Codec>> {
  return SCHEMA_ROWS[codec];
}
