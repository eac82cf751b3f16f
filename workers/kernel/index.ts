/**
 * The kernel's exports. `src/core/kernel.ts` declares them for the host, which is the TypeScript code that calls them.
 *
 * The kernel is written in AssemblyScript, which has TypeScript's syntax and is compiled to WebAssembly with SIMD by
 * `npm run build`. It works in place on fixed regions of one memory (see `layout.ts`), often on many records per call.
 * All lasting state is in those regions.
 *
 * Two instances must not share a memory, because they would overwrite each other's static data.
 */
export {
  AVRO_IMAGE_AT,
  AVRO_IMAGE_BYTES,
  AVRO_SLOTS_AT,
  AVRO_SLOTS_BYTES,
  BATCH_FIELDS_AT,
  BATCH_FIELDS_BYTES,
  CBOR_IMAGE_AT,
  CBOR_IMAGE_BYTES,
  CBOR_SLOTS_AT,
  CBOR_SLOTS_BYTES,
  FRAME_ROWS,
  FRAMES_AT,
  FRAMES_BYTES,
  HEADER_IMAGE_AT,
  HEADER_IMAGE_BYTES,
  HEADER_SLOTS_AT,
  HEADER_SLOTS_BYTES,
  JSON_TEXT_AT,
  JSON_TEXT_BYTES,
  NAMES_AT,
  NAMES_BYTES,
  PACKED_AT,
  PACKED_BYTES,
  PART_AT,
  PART_BYTES,
  PART_CELLS,
  PART_ENDS_AT,
  PART_ENDS_BYTES,
  PATH_IMAGE_AT,
  PATH_IMAGE_BYTES,
  PATH_SLOTS_AT,
  PATH_SLOTS_BYTES,
  PROTOBUF_IMAGE_AT,
  PROTOBUF_IMAGE_BYTES,
  PROTOBUF_GROUPS_AT,
  PROTOBUF_GROUPS_BYTES,
  PROTOBUF_KEY_AT,
  PROTOBUF_KEY_BYTES,
  PROTOBUF_SLOTS_AT,
  PROTOBUF_SLOTS_BYTES,
  ROW_ANSWERS_AT,
  ROW_ANSWERS_BYTES,
  ROW_IMAGE_AT,
  ROW_IMAGE_BYTES,
  PREFILTER_AT,
  PREFILTER_BYTES,
  PREFILTER_SHAPES_AT,
  PREFILTER_SHAPES_BYTES,
  SHAPE_CACHE_AT,
  SHAPE_CACHE_BYTES,
  TAPE_AT,
  TAPE_BYTES,
  TAPE_CELLS,
  UNPACKED_AT,
  UNPACKED_BYTES,
  READ_BUFFER_AT,
  READ_BUFFER_BYTES,
  WALKER_SHAPES_AT,
  WALKER_SHAPES_BYTES,
} from './layout';
export { walkAvro } from './avro/avro';
export { beginAvroValue, writeAvroTape, writeAvroTapePart } from './avro/avro-tape';
export { walkCbor } from './cbor/cbor';
export { unescapeCbor } from './cbor/cbor-chunks';
export { walkLenientCbor } from './cbor/cbor-lenient';
export { beginCborValue, writeCborTape, writeCborTapePart } from './cbor/cbor-tape';
export { crc32c } from './crc32c';
export { readFrames } from './frames';
export { readHeader, readHeaders } from './headers';
export { walkJson } from './json/json';
export { cutJson } from './json/json-cut';
export { mapJson, skipJsonMembers, skipJsonValue } from './json/json-skips';
export { beginJsonValue, writeJsonTape, writeJsonTapePart } from './json/json-tape';
export { unescapeJson } from './json/json-unescape';
export { writeKafkaBatches } from './kafka-batches';
export { writeKafkaRecords } from './kafka-records';
export { readLines } from './lines';
export { unpackLz4 } from './lz4';
export { walkProtobuf } from './protobuf/protobuf';
export { printProtobufKey } from './protobuf/protobuf-maps';
export { protobufPresence } from './protobuf/protobuf-places';
export { beginProtobufValue, writeProtobufTape, writeProtobufTapePart } from './protobuf/protobuf-tape';
export { judgeRows } from './row-filters';
export { countAlikeRows } from './alike-rows';
export { readNames, siftRows } from './prefilter/prefilter';
export { unpackSnappy } from './snappy';
export { takeInvalidText } from './texts';
export { hasXxh3 } from './xxh3';
