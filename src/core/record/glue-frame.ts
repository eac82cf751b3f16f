/**
 * The frame in which AWS Glue's serializer writes a payload or a key (docs/contract/schema-payloads.md §1).
 *
 *     frame  03 00 uuid(16) body  |  03 05 uuid(16) zlib(body)     the UUID is that of a version of a schema
 *     body   [index] datum                                        only Protobuf has the index, an unsigned varint
 */
export const GLUE_MARK = 0x03;
export const GLUE_PLAIN = 0x00;
export const GLUE_ZLIB = 0x05;
export const GLUE_UUID_AT = 2;
export const GLUE_HEAD_BYTES = 18;

/** What stands in front of the UUID in a `SchemaName`. */
export const GLUE_NAME_START = 'glue:';

/** True if the bytes begin like a frame, plain or with zlib. */
export function isGlueFrame(bytes: Uint8Array, start: number, end: number): boolean {
  if (bytes[start] !== GLUE_MARK || end - start < GLUE_HEAD_BYTES) return false;
  return bytes[start + 1] === GLUE_PLAIN || bytes[start + 1] === GLUE_ZLIB;
}

export function isPlainGlueFrame(bytes: Uint8Array, start: number, end: number): boolean {
  return isGlueFrame(bytes, start, end) && bytes[start + 1] === GLUE_PLAIN;
}

/**
 * True for an uncompressed frame whose UUID is version 4, as Glue's are. Use this stricter test where the Glue registry
 * can't be asked, because much else begins with `03 00`, such as a little-endian 3.
 */
export function isLikelyGlueFrame(bytes: Uint8Array, start: number, end: number): boolean {
  const uuid = start + GLUE_UUID_AT;
  return isPlainGlueFrame(bytes, start, end) && bytes[uuid + 6]! >> 4 === 4 && bytes[uuid + 8]! >> 6 === 2;
}
