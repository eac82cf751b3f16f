/**
 * The memory map of the WebAssembly kernel. All regions are fixed, so nothing is allocated, the memory never grows, and
 * the typed arrays of the *host* (the calling TypeScript code) stay valid. The host reads the addresses from the
 * exported globals. An *image* is a set of tables that the host compiles from filters (a *program*) for a parser
 * (*walker*). A *slot* receives one value that a filter reads. A *frame* is one record.
 *
 * A program whose tables don't fit these regions runs in TypeScript instead (`src/engine/codec/adapter.ts`).
 *
 * Invariants: regions don't overlap. At least 64 bytes of memory follow the read buffer and every table that is read in
 * whole blocks.
 */

const KIB: usize = 1024;

/**
 * The largest payload that the kernel is given. Regions are sized for it, but a page costs nothing until it is used.
 */
export const PAYLOAD_BYTES: usize = 32 * 1024 * KIB;

/** The number of rows in the frame table, and so the most records in a batch. */
export const FRAME_ROWS: i32 = 256;

/** The frame table, stored column by column (see `frames.ts`). Its positions are relative to the read buffer. */
export const FRAMES_AT: usize = 64 * KIB;
export const FRAMES_BYTES: usize = 16 * KIB;

/** Tables of the header keys that a program reads, and the slots that are filled from them. */
export const HEADER_IMAGE_AT: usize = FRAMES_AT + FRAMES_BYTES;
export const HEADER_IMAGE_BYTES: usize = 112 * KIB;
export const HEADER_SLOTS_AT: usize = HEADER_IMAGE_AT + HEADER_IMAGE_BYTES;
export const HEADER_SLOTS_BYTES: usize = 256 * KIB;

/** Tables of the payload paths that a program reads, and the slots that are filled from them. */
export const PATH_IMAGE_AT: usize = HEADER_SLOTS_AT + HEADER_SLOTS_BYTES;
export const PATH_IMAGE_BYTES: usize = 1024 * KIB;
export const PATH_SLOTS_AT: usize = PATH_IMAGE_AT + PATH_IMAGE_BYTES;
export const PATH_SLOTS_BYTES: usize = 1536 * KIB;

/**
 * The filters of `row-filters.ts`, the bounds of their conditions, and the answers, sized for
 * `src/engine/filter/compiled/row-limits.ts`. A condition takes at least 32 bytes of the image and 16 of the bounds. A
 * filter group takes 256 bytes of the answers.
 */
export const ROW_IMAGE_AT: usize = PATH_SLOTS_AT + PATH_SLOTS_BYTES;
export const ROW_IMAGE_BYTES: usize = 16 * KIB;
export const ROW_BOUNDS_AT: usize = ROW_IMAGE_AT + ROW_IMAGE_BYTES;
const ROW_BOUNDS_BYTES: usize = ROW_IMAGE_BYTES / 2;
export const ROW_ANSWERS_AT: usize = ROW_BOUNDS_AT + ROW_BOUNDS_BYTES;
export const ROW_ANSWERS_BYTES: usize = 64 * KIB;

/** Tables and scratch space of `workers/kernel/json/json-decimals.ts`. */
export const DECIMALS_AT: usize = ROW_ANSWERS_AT + ROW_ANSWERS_BYTES;
const DECIMALS_BYTES: usize = 48 * KIB;
/** The JSON or CBOR string that was unescaped last. */
export const JSON_TEXT_AT: usize = DECIMALS_AT + DECIMALS_BYTES;
export const JSON_TEXT_BYTES: usize = PAYLOAD_BYTES;

/** The bitmaps of one JSON payload, with a row per 64 bytes, and notes on the rows that need more checks. */
export const BITMAPS_AT: usize = JSON_TEXT_AT + JSON_TEXT_BYTES;
const BITMAPS_BYTES: usize = (PAYLOAD_BYTES / 64) * 48 + 16 * KIB;
export const ODDS_AT: usize = BITMAPS_AT + BITMAPS_BYTES;
const ODDS_BYTES: usize = (PAYLOAD_BYTES / 64) * 32 + 16 * KIB;

/**
 * Each binary codec has its own image and one row of slots. They aren't shared, because a log may mix codecs and
 * loading an image takes longer than walking a record.
 */
export const CBOR_IMAGE_AT: usize = ODDS_AT + ODDS_BYTES;
export const CBOR_IMAGE_BYTES: usize = 1024 * KIB;
export const CBOR_SLOTS_AT: usize = CBOR_IMAGE_AT + CBOR_IMAGE_BYTES;
export const CBOR_SLOTS_BYTES: usize = 512 * KIB;
/** Cells for the keys of maps, a table for each level of nesting: see `workers/kernel/cbor/cbor-keys.ts`. */
export const CBOR_CELLS_AT: usize = CBOR_SLOTS_AT + CBOR_SLOTS_BYTES;
export const CBOR_CELLS_BYTES: usize = 256 * KIB;
/** Sized for the largest compiled Avro schema (*plan*), which has 16 MiB, and for its types. */
export const AVRO_IMAGE_AT: usize = CBOR_CELLS_AT + CBOR_CELLS_BYTES;
export const AVRO_IMAGE_BYTES: usize = 20 * 1024 * KIB;
export const AVRO_SLOTS_AT: usize = AVRO_IMAGE_AT + AVRO_IMAGE_BYTES;
export const AVRO_SLOTS_BYTES: usize = 512 * KIB;
export const PROTOBUF_IMAGE_AT: usize = AVRO_SLOTS_AT + AVRO_SLOTS_BYTES;
export const PROTOBUF_IMAGE_BYTES: usize = 32 * 1024 * KIB;
export const PROTOBUF_SLOTS_AT: usize = PROTOBUF_IMAGE_AT + PROTOBUF_IMAGE_BYTES;
export const PROTOBUF_SLOTS_BYTES: usize = 512 * KIB;
/** The text of an integer or boolean map key, which has at most 20 characters. */
export const PROTOBUF_KEY_AT: usize = PROTOBUF_SLOTS_AT + PROTOBUF_SLOTS_BYTES;
export const PROTOBUF_KEY_BYTES: usize = 64;
/**
 * The stack of groups, and a link for every two bytes of a payload: see `workers/kernel/protobuf/protobuf-chains.ts`.
 * The stack has room for a payload of 1 MiB with any schema, and for any payload if no message has more than 4,096
 * fields.
 */
export const PROTOBUF_GROUPS_AT: usize = PROTOBUF_KEY_AT + PROTOBUF_KEY_BYTES;
export const PROTOBUF_GROUPS_BYTES: usize = 8 * 1024 * KIB + 16 * KIB;
export const PROTOBUF_LINKS_AT: usize = PROTOBUF_GROUPS_AT + PROTOBUF_GROUPS_BYTES;
const PROTOBUF_LINKS_BYTES: usize = 2 * PAYLOAD_BYTES + 4 * KIB;
/** Hash tables for the keys of maps: see `workers/kernel/protobuf/protobuf-merged.ts`. */
export const PROTOBUF_HASHES_AT: usize = PROTOBUF_LINKS_AT + PROTOBUF_LINKS_BYTES;
const PROTOBUF_HASHES_BYTES: usize = 2 * PAYLOAD_BYTES + 4 * KIB;

/**
 * What the prefilter looks for (see `prefilter/prefilter.ts`), sized for
 * `src/engine/filter/compiled/prefilter/limits.ts`.
 */
export const PREFILTER_AT: usize = PROTOBUF_HASHES_AT + PROTOBUF_HASHES_BYTES;
export const PREFILTER_BYTES: usize = 320 * KIB;
/** The headers of one record that name a codec or a schema, and room to write past them. */
export const NAMES_AT: usize = PREFILTER_AT + PREFILTER_BYTES;
export const NAMES_BYTES: usize = 320;

/**
 * The *tape* holds a decoded object or array, one cell per value, with columns as in `src/core/record/value-tape.ts`.
 * The column length is deliberately not a power of two; otherwise all fields of a cell would map to the same cache set.
 */
export const TAPE_CELLS: i32 = 64 * 1024 - 360;
export const TAPE_AT: usize = NAMES_AT + 4 * KIB;
export const TAPE_BYTES: usize = 38 * 64 * KIB;
/** One part of a value that is too large for the tape, and the containers that end in it: see `tape-cells.ts`. */
export const PART_CELLS: i32 = 8 * 1024 - 360;
export const PART_AT: usize = TAPE_AT + TAPE_BYTES;
export const PART_BYTES: usize = 38 * 8 * KIB;
export const PART_ENDS_AT: usize = PART_AT + PART_BYTES;
export const PART_ENDS_BYTES: usize = 4 * KIB;

/**
 * The stack of keys and the hash table of `workers/kernel/cbor/cbor-wide-keys.ts`. The table's size is a power of two.
 * It has 16 million cells, and a payload has room for about 6 million distinct keys.
 */
export const CBOR_WIDE_KEYS_AT: usize = PART_ENDS_AT + PART_ENDS_BYTES;
const CBOR_WIDE_KEYS_BYTES: usize = 2 * PAYLOAD_BYTES + 4 * KIB;
export const CBOR_WIDE_CELLS_AT: usize = CBOR_WIDE_KEYS_AT + CBOR_WIDE_KEYS_BYTES;
export const CBOR_WIDE_CELLS_BYTES: usize = 2 * PAYLOAD_BYTES;

/**
 * Holds the stored bytes of segments whose batches must be decompressed into the read buffer, one at a time. It fits as
 * many bytes of records as UNPACKED, plus their batch's header. It is no larger, because a worker keeps each page that
 * it has used. Ordinary batches use only its start (`src/engine/source/batch-feed.ts`).
 */
export const PACKED_AT: usize = CBOR_WIDE_CELLS_AT + CBOR_WIDE_CELLS_BYTES;
export const PACKED_BYTES: usize = 8256 * KIB;

/**
 * Segment bytes are read into this buffer, and the walkers work on it. It has room for the
 * largest frame. Ordinary frames use only its first MiB (`src/engine/source/read-buffer.ts`).
 */
export const READ_BUFFER_AT: usize = PACKED_AT + PACKED_BYTES;
export const READ_BUFFER_BYTES: usize = 65 * 1024 * KIB;

/** The output of decompressing one batch. Most need less, and the memory stays untouched until it is needed. */
export const UNPACKED_AT: usize = READ_BUFFER_AT + READ_BUFFER_BYTES + 64;
export const UNPACKED_BYTES: usize = 8192 * KIB;

/** Like UNPACKED, for `kafka-batches.ts`. It is separate because the host keeps UNPACKED's content between tasks. */
export const RUN_AT: usize = UNPACKED_AT + UNPACKED_BYTES + 64;
export const RUN_BYTES: usize = 512 * KIB;

/** Scratch space for `crc32c.ts`, small enough to stay in the L1 cache. */
export const FOLD_AT: usize = RUN_AT + RUN_BYTES + 64;
export const FOLD_BYTES: usize = 16 * KIB;

/** The progress through a Kafka batch, shared between the host and `kafka-records.ts`. */
export const BATCH_FIELDS_AT: usize = FOLD_AT + FOLD_BYTES;
export const BATCH_FIELDS_BYTES: usize = 9 * 8;

/** The states of the JSON shape cache (`json/shapes/shapes.ts`) for the current walker and the current prefilter. */
export const WALKER_SHAPES_AT: usize = (BATCH_FIELDS_AT + BATCH_FIELDS_BYTES + 63) & ~63;
export const WALKER_SHAPES_BYTES: usize = 64;
export const PREFILTER_SHAPES_AT: usize = WALKER_SHAPES_AT + WALKER_SHAPES_BYTES;
export const PREFILTER_SHAPES_BYTES: usize = WALKER_SHAPES_BYTES;
/** The shapes that all programs have learnt. A key takes about 90 bytes, so there is room for 45,000 keys. */
export const SHAPE_CACHE_AT: usize = PREFILTER_SHAPES_AT + PREFILTER_SHAPES_BYTES;
export const SHAPE_CACHE_BYTES: usize = 4096 * KIB;
