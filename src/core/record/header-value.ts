/**
 * The decoded value of a record header (docs/contract/formats.md §3,
 * docs/contract/laser-filter.md §3 "Header predicates"). Segment readers produce it; filters and replies use it.
 *
 * `int` and `uint` are exact integers of up to 64 bits. `float` is any double, including NaN and the infinities. `raw`
 * covers everything kept as bytes: kind 1, 128-bit integers and unknown kinds. `null` is a Kafka header without a
 * value. `is32Bit` is set only for headers read from storage, since replies don't carry it.
 */
export type HeaderValue =
  | { readonly kind: 'bool'; readonly value: boolean }
  | { readonly kind: 'int' | 'uint'; readonly value: bigint }
  | { readonly kind: 'float'; readonly value: number; readonly is32Bit?: true }
  | { readonly kind: 'string'; readonly value: string }
  | { readonly kind: 'raw'; readonly value: Uint8Array }
  | { readonly kind: 'null'; readonly value: null };

/**
 * Header keys of records that the service itself reads (docs/contract/codecs.md §1): content type and writer
 * schema id.
 */
export const CONTENT_TYPE_KEY = 'agdx.ct';
export const SCHEMA_ID_KEY = 'agdx.sid';
/** Largest writer schema id. */
export const SCHEMA_ID_MAX = 0xffff_ffff;

/**
 * The values of `agdx.ct` that name a codec (docs/contract/codecs.md §1). A record with `255` (any) or an unknown
 * number is decoded with the filter's codec.
 */
export const CONTENT_TYPE_NAMES: ReadonlyMap<number, string> = new Map([
  [0, 'raw'],
  [1, 'json'],
  [2, 'msgpack'],
  [3, 'cbor'],
  [4, 'bson'],
  [5, 'avro'],
  [6, 'protobuf'],
  [7, 'arrow'],
  [8, 'ref'],
]);

/** The `key_kind` of a header whose key is text. */
export const TEXT_KEY_KIND = 2;

/** Reads a header's value as a reply has it. `bytesOf` decodes base64 or takes a `bin`. */
export function headerValueOf(
  replied: {
    readonly kind: Exclude<HeaderValue['kind'], 'null'>;
    readonly value: boolean | number | string | Uint8Array;
  } | null,
  bytesOf: (value: string | Uint8Array) => Uint8Array,
): HeaderValue {
  if (replied === null) return { kind: 'null', value: null };
  const { kind, value } = replied;
  switch (kind) {
    case 'bool':
      return { kind, value: value === true };
    case 'int':
    case 'uint':
      return { kind, value: BigInt(value as number | string) };
    // Values that JSON can't express arrive as text, such as "NaN" and "-0.0". `Number` parses them.
    case 'float':
      return { kind, value: Number(value) };
    case 'string':
      return { kind, value: String(value) };
    case 'raw':
      return { kind, value: bytesOf(value instanceof Uint8Array ? value : String(value)) };
  }
}
