/**
 * The names of the payload codecs. Request schemas, capabilities, metric labels, the command line and the filter
 * languages all take their lists from here. A new codec needs a line here, a folder in `src/engine/codec/` and a row in
 * `src/engine/codec/codecs.ts`.
 */
export const CODECS = {
  json: { needsSchema: false },
  cbor: { needsSchema: false },
  avro: { needsSchema: true },
  protobuf: { needsSchema: true },
  text: { needsSchema: false },
  msgpack: { needsSchema: false },
  /**
   * Decides for each record between JSON, Avro and Protobuf (docs/contract/schema-payloads.md). It also reads CBOR and
   * MessagePack if the header `agdx.ct` says so.
   */
  auto: { needsSchema: false },
} as const;

export type PayloadCodec = keyof typeof CODECS;

/** The codecs that need a writer schema to read a payload. */
export type SchemaCodec = {
  [Codec in PayloadCodec]: (typeof CODECS)[Codec]['needsSchema'] extends true ? Codec : never;
}[PayloadCodec];

/** The codecs whose payloads describe themselves. */
export type PlainCodec = Exclude<PayloadCodec, SchemaCodec | 'auto'>;

/** How a filter reads records. With `headers_only` it never reads a payload. */
export type CodecName = PayloadCodec | 'headers_only';

export const PAYLOAD_CODECS = Object.keys(CODECS) as readonly PayloadCodec[];
export const CODEC_NAMES: readonly CodecName[] = [...PAYLOAD_CODECS, 'headers_only'];

/** The codecs that the filter languages `laser` and `iii` support. Only `cel` supports the others. */
export const COMMON_CODECS = ['json', 'cbor', 'avro', 'protobuf'] as const satisfies readonly PayloadCodec[];

export function needsSchema(codec: CodecName): codec is SchemaCodec {
  return codec !== 'headers_only' && CODECS[codec].needsSchema;
}

/** The values of the content type header `agdx.ct` that this codec accepts. */
export function contentTypesOf(codec: CodecName): readonly string[] {
  return codec === 'auto' ? ['raw', ...PAYLOAD_CODECS] : codec === 'text' ? ['raw', 'json'] : [codec];
}

/** The codecs that `auto` can't recognise by a payload's bytes. It uses them if the header `agdx.ct` names them. */
export type HeaderCodec = 'cbor' | 'msgpack';

export function isHeaderCodec(contentType: string | undefined): contentType is HeaderCodec {
  return contentType === 'cbor' || contentType === 'msgpack';
}

/** True if the codec may read a payload with a writer schema, and so takes `schema_refs`. */
export function takesSchemas(codec: CodecName): codec is SchemaCodec | 'auto' {
  return codec === 'auto' || needsSchema(codec);
}
