/**
 * The TypeScript side of the WebAssembly kernel (docs/internals/architecture.md). The kernel has one fixed-size memory,
 * which includes a read buffer for segment bytes and a table of the frames in it. Its source is in
 * `workers/kernel/`, where `layout.ts` defines the memory layout.
 *
 * `workers/` or `test/support` passes in the compiled module. An instance belongs to one worker and serves one slice at
 * a time. One scan never sees another's data, because every user of a region loads it first (see `headerOwner`).
 *
 * Invariant: the memory never grows, so views of it stay valid.
 */
import { ValueTape } from './record/value-tape.js';
import { ShapeStates } from './shape-states.js';

/** An exported constant of the module. */
export interface KernelConstant {
  readonly value: number;
}

/**
 * What the module exports. A `KernelConstant` named `…_AT` is a byte offset from the start of the memory. A *position* is
 * a byte offset from `READ_BUFFER_AT`. An *image* is a table that TypeScript writes for the kernel, such as the paths
 * to find. *Slots* receive the values found. The *tape* holds a whole decoded value as a flat list of cells.
 */
export interface KernelExports {
  readonly memory: WebAssembly.Memory;
  readonly FRAME_ROWS: KernelConstant;
  readonly FRAMES_AT: KernelConstant;
  readonly HEADER_IMAGE_AT: KernelConstant;
  readonly HEADER_IMAGE_BYTES: KernelConstant;
  readonly HEADER_SLOTS_AT: KernelConstant;
  readonly HEADER_SLOTS_BYTES: KernelConstant;
  readonly JSON_TEXT_AT: KernelConstant;
  readonly JSON_TEXT_BYTES: KernelConstant;
  readonly PATH_IMAGE_AT: KernelConstant;
  readonly PATH_IMAGE_BYTES: KernelConstant;
  readonly PATH_SLOTS_AT: KernelConstant;
  readonly PATH_SLOTS_BYTES: KernelConstant;
  readonly ROW_IMAGE_AT: KernelConstant;
  readonly ROW_IMAGE_BYTES: KernelConstant;
  readonly ROW_ANSWERS_AT: KernelConstant;
  readonly ROW_ANSWERS_BYTES: KernelConstant;
  readonly CBOR_IMAGE_AT: KernelConstant;
  readonly CBOR_IMAGE_BYTES: KernelConstant;
  readonly CBOR_SLOTS_AT: KernelConstant;
  readonly CBOR_SLOTS_BYTES: KernelConstant;
  readonly AVRO_IMAGE_AT: KernelConstant;
  readonly AVRO_IMAGE_BYTES: KernelConstant;
  readonly AVRO_SLOTS_AT: KernelConstant;
  readonly AVRO_SLOTS_BYTES: KernelConstant;
  readonly PROTOBUF_IMAGE_AT: KernelConstant;
  readonly PROTOBUF_IMAGE_BYTES: KernelConstant;
  readonly PROTOBUF_GROUPS_BYTES: KernelConstant;
  readonly PROTOBUF_KEY_AT: KernelConstant;
  readonly PROTOBUF_KEY_BYTES: KernelConstant;
  readonly PROTOBUF_SLOTS_AT: KernelConstant;
  readonly PROTOBUF_SLOTS_BYTES: KernelConstant;
  readonly TAPE_AT: KernelConstant;
  readonly TAPE_CELLS: KernelConstant;
  readonly PART_AT: KernelConstant;
  readonly PART_CELLS: KernelConstant;
  readonly PART_ENDS_AT: KernelConstant;
  readonly PART_ENDS_BYTES: KernelConstant;
  readonly PREFILTER_AT: KernelConstant;
  readonly PREFILTER_BYTES: KernelConstant;
  readonly PREFILTER_SHAPES_AT: KernelConstant;
  readonly PREFILTER_SHAPES_BYTES: KernelConstant;
  readonly WALKER_SHAPES_AT: KernelConstant;
  readonly WALKER_SHAPES_BYTES: KernelConstant;
  readonly NAMES_AT: KernelConstant;
  readonly PACKED_AT: KernelConstant;
  readonly PACKED_BYTES: KernelConstant;
  readonly READ_BUFFER_AT: KernelConstant;
  readonly READ_BUFFER_BYTES: KernelConstant;
  readonly UNPACKED_AT: KernelConstant;
  readonly UNPACKED_BYTES: KernelConstant;
  readonly BATCH_FIELDS_AT: KernelConstant;
  readonly BATCH_FIELDS_BYTES: KernelConstant;
  /**
   * Reads up to `most` frames from bytes `at`…`end` of the read buffer into the frame table, and returns how many.
   * `marks` are the marks that a frame may have (`segment/plain-frame.ts`). `checks` selects the checksums to verify
   * (`FrameReader.checks`); the default is none.
   */
  readFrames(at: number, end: number, most: number, marks: number, checks?: number): number;
  /** Like `readFrames`, for `ndjson` lines. Their offsets count up from `firstOffset`. */
  readLines(at: number, end: number, most: number, firstOffset: number, numbersLines?: boolean): number;
  /**
   * Reads the header blocks of `count` rows, starting at `first`, into the header slots. The header image has the keys.
   */
  readHeaders(first: number, count: number): void;
  /** Like `readHeaders`, but for one slot. Other keys are ignored. */
  readHeader(first: number, count: number, slot: number): void;
  /**
   * Walks the JSON payloads of `count` rows, starting at `first`, for the paths in PATH_IMAGE. Sets `payloadReasons`
   * and fills rows 0, 1, … of PATH_SLOTS.
   */
  walkJson(first: number, count: number): void;
  /**
   * Judges the filters in ROW_IMAGE on the rows of the last `walkJson`, at most 32, and fills ROW_ANSWERS. PATH_SLOTS
   * has `slots` slots in a row and `cells` in all.
   */
  judgeRows(first: number, count: number, slots: number, cells: number): void;
  /**
   * Writes the valid JSON container at `start` of the read buffer to the tape, starting at cell `first`. Returns the
   * next free cell, or 0 if the tape is too short.
   */
  writeJsonTape(start: number, first: number): number;
  /** Chooses the valid JSON container at `start` of the read buffer for `writeJsonTapePart`. */
  beginJsonValue(start: number): void;
  /** Writes that value's next cells to PART, for cell `base` of a tape. Returns how many, or 0 after the last. */
  writeJsonTapePart(base: number): number;
  /** For cutting JSON text into records: see `workers/kernel/json/json-cut.ts`. */
  cutJson(start: number, end: number, maxDepth: number): number;
  /** For rewriting JSON: see `workers/kernel/json/json-skips.ts`. `mapJson` returns 1 or 0. */
  mapJson(start: number, end: number, maxDepth: number, isLenientJson: boolean): number;
  skipJsonValue(start: number): number;
  skipJsonMembers(start: number, names: number): number;
  /** Unescapes the valid JSON string at `start`…`end` of the read buffer into JSON_TEXT, and returns its length. */
  unescapeJson(start: number, end: number): number;
  /**
   * Walks the Avro payload at `start`…`end` of the read buffer with a schema from AVRO_IMAGE. Returns a reason, or 0
   * after filling AVRO_SLOTS. If zero bytes follow the datum and are allowed, returns −1 in place of 0.
   */
  walkAvro(start: number, end: number, schema: number): number;
  /** Like `writeJsonTape` and the two functions after it. A value is given by its slot's range and low word. */
  writeAvroTape(start: number, end: number, type: number, first: number): number;
  beginAvroValue(start: number, end: number, type: number): void;
  writeAvroTapePart(base: number): number;
  /**
   * Walks the CBOR payload at `start`…`end` of the read buffer for the paths in CBOR_IMAGE. Returns a reason, or 0
   * after filling CBOR_SLOTS.
   */
  walkCbor(start: number, end: number): number;
  walkLenientCbor(start: number, end: number): number;
  /** Writes the chunked text or the integer key at `start` to JSON_TEXT. Returns its length. */
  unescapeCbor(start: number): number;
  /** Like `writeJsonTape`, `beginJsonValue` and `writeJsonTapePart`. */
  writeCborTape(start: number, first: number, isLenient: number): number;
  beginCborValue(start: number, isLenient: number): void;
  writeCborTapePart(base: number): number;
  /**
   * Walks the Protobuf payload at `start`…`end` of the read buffer with a schema from PROTOBUF_IMAGE. Returns a reason,
   * or 0 after filling PROTOBUF_SLOTS. If the payload has an unknown field, returns −1 in place of 0.
   */
  walkProtobuf(start: number, end: number, schema: number): number;
  /**
   * Writes the value at a place of PROTOBUF_IMAGE to the tape, from cell `first`. Returns the next free cell, or its
   * complement if `writeProtobufTapePart` must write the rest. Values of one `turn` share the cells of their defaults.
   */
  writeProtobufTape(place: number, turn: number, first: number): number;
  /** Like `writeProtobufTape`, but leaves all of the value to `writeProtobufTapePart`. */
  beginProtobufValue(place: number, turn: number): void;
  readonly writeProtobufTapePart: (base: number) => number;
  /** Returns 0 if the field of a path's node is set, 1 if it is implicit and zero, and 2 if it only has a default. */
  protobufPresence(place: number): number;
  /** Writes the integer or boolean map key at address `key` as text to PROTOBUF_KEY, and returns its length. */
  printProtobufKey(type: number, key: number): number;
  /** Returns 1 if a string with invalid UTF-8 was met since the last call, otherwise 0. */
  takeInvalidText(): number;
  /** Gives MARK_RULED_OUT to those of the first `count` rows that the prefilter rules out. */
  siftRows(count: number): void;
  /** Counts the rows after `model`, at most `most`, that are valid JSON objects with its marks and naming headers. */
  countAlikeRows(model: number, most: number, payloadBytesMax: number): number;
  /** Copies the headers that name a codec or schema from this block to NAMES_AT. Returns their length, or −1. */
  readNames(start: number, end: number, isStored: number): number;
  /** Returns 1 if the XxHash3-64 of `length` bytes at memory address `at` is `high` × 2^32 + `low`, otherwise 0. */
  hasXxh3(at: number, length: number, high: number, low: number): number;
  /** Returns the CRC-32C of the bytes at these addresses, as a signed number. */
  crc32c(from: number, end: number): number;
  /**
   * Unpacks `length` bytes of LZ4 frames at address `from` into at most `capacity` bytes at address `into`. Returns the
   * length of the output, or an error code (`segment/kafka/lz4.ts`).
   */
  unpackLz4(from: number, length: number, into: number, capacity: number): number;
  /** Like `unpackLz4`, for one raw Snappy block. */
  unpackSnappy(from: number, length: number, into: number, capacity: number): number;
  /**
   * Writes records of a Kafka batch as plain frames into bytes `at`…`end` of the read buffer, and returns where they
   * end. The batch fields say which records (`segment/kafka/batch-records.ts`).
   */
  writeKafkaRecords(at: number, end: number): number;
  /** Like `writeKafkaRecords`, for whole batches at addresses `at`…`end` (`workers/kernel/kafka-batches.ts`). */
  writeKafkaBatches(
    at: number,
    end: number,
    enough: number,
    room: number,
    offset: number,
    offsetEnd: number,
    oddAttributes: number,
    unpackedMax: number,
    checksChecksums: boolean,
    mayLackChecksums: boolean,
  ): number;
}

/**
 * The frames of the current batch, one per row, with their positions in the read buffer. Row `r` has its payload at
 * `payloadStarts[r]`…`payloadEnds[r]` and its header block at `payloadEnds[r]`…`frameEnds[r]`.
 */
export class FrameTable {
  readonly rows: number;
  readonly offsets: Float64Array;
  readonly timestampLow: Uint32Array;
  readonly timestampHigh: Uint32Array;
  readonly frameStarts: Int32Array;
  readonly payloadStarts: Int32Array;
  readonly payloadEnds: Int32Array;
  readonly frameEnds: Int32Array;
  /** The `Reason` from the last walk of a row's payload or header block, or 0 for none. */
  readonly payloadReasons: Uint8Array;
  readonly headerReasons: Uint8Array;
  /** Each record's marks (`core/record/record-marks.ts`). Usually 0. */
  readonly marks: Uint8Array;
  /** The number of rows in use. The code that steps through the frames maintains `count`, `row` and `batch`. */
  count = 0;
  /** The row of the current record, or −1 if it isn't in the table. */
  row = -1;
  /** Increases with every batch. Results computed ahead for some rows are stale once it changes. */
  batch = 0;

  constructor(buffer: ArrayBuffer, at: number, rows: number) {
    this.rows = rows;
    this.offsets = new Float64Array(buffer, at, rows);
    const column = (index: number) => at + rows * (8 + 4 * index);
    this.timestampLow = new Uint32Array(buffer, column(0), rows);
    this.timestampHigh = new Uint32Array(buffer, column(1), rows);
    this.frameStarts = new Int32Array(buffer, column(2), rows);
    this.payloadStarts = new Int32Array(buffer, column(3), rows);
    this.payloadEnds = new Int32Array(buffer, column(4), rows);
    this.frameEnds = new Int32Array(buffer, column(5), rows);
    this.payloadReasons = new Uint8Array(buffer, column(6), rows);
    this.headerReasons = new Uint8Array(buffer, column(6) + rows, rows);
    this.marks = new Uint8Array(buffer, column(6) + 2 * rows, rows);
  }

  /** Starts a batch of `count` rows, with no current record. */
  begin(count: number): void {
    this.count = count;
    this.row = -1;
    this.batch += 1;
  }

  /** True if the current record is in the table and its payload is at `start`…`end` of the read buffer. */
  isPayload(start: number, end: number): boolean {
    const { row } = this;
    return row >= 0 && this.payloadStarts[row] === start && this.payloadEnds[row] === end;
  }

  /** True if the current record is in the table and its header block is at `start`…`end` of the read buffer. */
  isHeaderBlock(start: number, end: number): boolean {
    const { row } = this;
    return row >= 0 && this.payloadEnds[row] === start && this.frameEnds[row] === end;
  }
}

/** Memory for batches that have to be unpacked. */
class BatchMemory {
  /** The output buffer for one batch. */
  readonly unpacked: Uint8Array;
  /** How far the batch's records have been read (`segment/kafka/batch-records.ts`). */
  readonly fields: Float64Array;

  constructor(places: KernelExports) {
    const { buffer } = places.memory;
    this.unpacked = new Uint8Array(buffer, places.UNPACKED_AT.value, places.UNPACKED_BYTES.value);
    this.fields = new Float64Array(buffer, places.BATCH_FIELDS_AT.value, places.BATCH_FIELDS_BYTES.value / 8);
  }
}

/** Skips records that can't match while their frames are read (`engine/filter/compiled/prefilter/`). */
export interface Prefilter {
  /**
   * The bytes to copy to PREFILTER_AT, or null while the prefilter is off. An image never changes; it is replaced by
   * one with the same depth limit.
   */
  readonly image: Uint8Array | null;
  /** The walker whose schemas the image refers to, if it does. */
  readonly validator?: SchemaValidator | undefined;
}

/** Lets the prefilter validate payloads with the schemas of a walker. */
export interface SchemaValidator {
  /** Puts the walker's image into the kernel, unless it is there. */
  loadImage(): void;
}

/** A prefilter image without payload formats, which rules out nothing. */
const NO_FORMATS = new Uint8Array(4);

/** One instance of the kernel, with views of its memory. */
export class Kernel {
  readonly exports: KernelExports;
  readonly buffer: ArrayBuffer;
  /** Where segment bytes are read into. */
  readonly readBuffer: Uint8Array;
  /** Segment bytes are read here instead if their records must be unpacked into the read buffer. */
  readonly packed: Uint8Array;
  readonly frames: FrameTable;
  /** The tape that the kernel writes values to. Its columns move out of the kernel's memory while they don't fit. */
  readonly tape: ValueTape;
  /** What the JSON shape cache knows for each JSON walker, and for each prefilter. */
  readonly walkerShapes: ShapeStates;
  readonly prefilterShapes: ShapeStates;
  /** The object that last loaded each image. Any other user must reload it first. `pathOwner` is for JSON. */
  headerOwner: object | null = null;
  pathOwner: object | null = null;
  cborOwner: object | null = null;
  avroOwner: object | null = null;
  protobufOwner: object | null = null;
  readonly #module: WebAssembly.Module;
  #spare: Kernel | undefined;
  #batches: BatchMemory | null = null;
  #prefilterImage: Uint8Array = NO_FORMATS;

  constructor(module: WebAssembly.Module) {
    this.#module = module;
    this.exports = new WebAssembly.Instance(module).exports as unknown as KernelExports;
    this.buffer = this.exports.memory.buffer;
    this.readBuffer = new Uint8Array(
      this.buffer,
      this.exports.READ_BUFFER_AT.value,
      this.exports.READ_BUFFER_BYTES.value,
    );
    this.packed = new Uint8Array(this.buffer, this.exports.PACKED_AT.value, this.exports.PACKED_BYTES.value);
    this.frames = new FrameTable(this.buffer, this.exports.FRAMES_AT.value, this.exports.FRAME_ROWS.value);
    this.tape = new ValueTape({
      buffer: this.buffer,
      at: this.exports.TAPE_AT.value,
      cells: this.exports.TAPE_CELLS.value,
    });
    const { WALKER_SHAPES_AT, WALKER_SHAPES_BYTES, PREFILTER_SHAPES_AT, PREFILTER_SHAPES_BYTES } = this.exports;
    this.walkerShapes = new ShapeStates(this.buffer, WALKER_SHAPES_AT.value, WALKER_SHAPES_BYTES.value);
    this.prefilterShapes = new ShapeStates(this.buffer, PREFILTER_SHAPES_AT.value, PREFILTER_SHAPES_BYTES.value);
  }

  /** Loads the prefilter into the kernel. Call it before the kernel reads or writes frames, and before `siftRows`. */
  usePrefilter(prefilter: Prefilter | null): void {
    prefilter?.validator?.loadImage();
    const image = prefilter?.image ?? NO_FORMATS;
    if (image === this.#prefilterImage) return;
    new Uint8Array(this.buffer, this.exports.PREFILTER_AT.value, this.exports.PREFILTER_BYTES.value).set(image);
    this.#prefilterImage = image;
    if (prefilter !== null) this.prefilterShapes.load(prefilter);
  }

  /** A second instance, which reads a decompressed payload while this one still holds the stored records. */
  get spare(): Kernel {
    return (this.#spare ??= new Kernel(this.#module));
  }

  /** Made for the first segment that needs it. */
  get batches(): BatchMemory {
    return (this.#batches ??= new BatchMemory(this.exports));
  }
}
