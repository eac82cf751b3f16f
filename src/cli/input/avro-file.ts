/**
 * Reads an Avro container file (Avro specification, "Object Container Files").
 *
 *     file    "Obj" 01, metadata, sync(16), block…      metadata is an Avro map with avro.schema and avro.codec
 *     block   count, length, compressed datums, sync    numbers are zigzag varints
 *
 * Each datum is wrapped in Avro's single-object encoding and an Iggy frame, and scan requests carry the file's schema.
 * So the engine reads it with the code that reads a topic. A record's "line" is its number in the file.
 *
 * Invariant: no record of a block is handed on until its sync marker and all its lengths have been checked.
 */
import { inflateRawSync } from 'node:zlib';
import { datumEnds } from '../../engine/codec/avro/datum-ends.js';
import { fingerprintOf } from '../../engine/codec/avro/fingerprint.js';
import { compileAvro } from '../../engine/codec/avro/schema.js';
import { refuse } from '../../core/error-codes.js';
import { FRAME_BYTES_MAX } from '../../core/limits/limits.js';
import { bufferOf } from '../../core/record/buffer-of.js';
import { SCHEMA_ID_MAX } from '../../core/record/header-value.js';
import { unlessThrown } from '../../core/unless-thrown.js';
import { locateSegments } from '../../engine/scan/plan/query.js';
import { crc32Of } from '../../engine/segment/checksum.js';
import { unpackSnappy } from '../../engine/segment/kafka/snappy.js';
import { Varints } from '../../engine/segment/kafka/varints.js';
import { unpackZstd } from '../../engine/segment/kafka/zstd.js';
import { PLAIN_HEADER_BYTES } from '../../engine/segment/plain-frame.js';
import { UnpackedBytes } from '../../engine/segment/unpacked-bytes.js';
import type { SchemaInput } from '../../api/scan-request.js';
import { copyForChunk } from './buffer-pool.js';
import type { ByteChunks } from './bytes.js';
import { CHUNK_BYTES } from './limits.js';
import { LineChunk, type LineChunks } from './lines.js';
import { MAGIC_BYTES } from './segment-format.js';

const SYNC_BYTES = 16;
const LONG_BYTES_MAX = 10;
/** Most bytes of a block, packed or not, and of a value in the header. Any record of such a block fits a frame. */
const BLOCK_BYTES_MAX = FRAME_BYTES_MAX - 1024;

/** Each returns undefined for data that is damaged or too long. */
const CODECS = new Map<string, (packed: Buffer) => Uint8Array | undefined>([
  ['null', (packed) => packed],
  ['deflate', inflated],
  ['snappy', decompressSnappyBlock],
  ['zstandard', (packed) => unpackedBy(unpackZstd, packed)],
]);

function inflated(packed: Buffer): Buffer | undefined {
  return unlessThrown(() => inflateRawSync(packed, { maxOutputLength: BLOCK_BYTES_MAX }));
}

/** The block ends with the CRC-32 of its unpacked bytes. */
function decompressSnappyBlock(packed: Buffer): Uint8Array | undefined {
  const bytes = unpackedBy(unpackSnappy, packed.subarray(0, -4));
  return bytes && crc32Of(bytes, 0, bytes.length) === packed.readUInt32BE(packed.length - 4) ? bytes : undefined;
}

function unpackedBy(unpack: typeof unpackZstd, packed: Buffer): Uint8Array | undefined {
  const into = new UnpackedBytes();
  return unpack(packed, 0, packed.length, BLOCK_BYTES_MAX, into) === '' ? into.bytes.subarray(0, into.end) : undefined;
}

class AvroChunk extends LineChunk {
  override get place(): LineChunk['place'] {
    return locateSegments([{ format: 'iggy', bytes: this.bytes }]);
  }

  override text(index: number): Buffer {
    return this.bytes.subarray(this.starts[index]! + PLAIN_HEADER_BYTES, this.starts[index + 1]);
  }

  override record(index: number): ReturnType<LineChunk['record']> {
    return { ...super.record(index), schemas: this.schemas ?? [] };
  }
}

/** A read that may wait for input. Before it waits, it yields the records so far. It returns the value read. */
type Read<T> = AsyncGenerator<LineChunk, T, void>;

/** An unfinished block waits for its end. If a sealed stream ends first, that is reported. */
export async function* avroChunks(source: ByteChunks, baseOffset: number, isSealed: boolean): LineChunks {
  /** The bytes that have arrived and have not been read. */
  let held: Buffer = Buffer.alloc(0);
  let hasEnded = false;
  let isBetweenBlocks = false;
  let schemas: SchemaInput[] = [];
  /** The next chunk is `frames[0, length)`. `count` includes its records. */
  let [frames, length, starts, count] = [Buffer.alloc(0), 0, [] as number[], 0];

  function* flush(): Generator<LineChunk> {
    if (starts.length === 0) return;
    const before = count - starts.length;
    const lines = starts.map((_, index) => before + index + 1);
    const [bytes, release] = copyForChunk(frames.subarray(0, length));
    const chunk = new AvroChunk(bytes, baseOffset + before, lines, starts);
    chunk.schemas = schemas;
    chunk.release = release;
    frames.fill(0, 0, length);
    [length, starts] = [0, []];
    yield chunk;
  }

  /** The result is valid until the next call, because the source may overwrite a part with the next one. */
  async function* take(wanted: number): Read<Buffer> {
    let taken = held.subarray(0, wanted);
    held = held.subarray(wanted);
    if (taken.length < wanted) {
      const parts = [Buffer.from(taken)];
      yield* flush();
      for (let lacking = wanted - taken.length; lacking > 0; lacking -= parts.at(-1)!.length) {
        const { value } = await source.next();
        hasEnded = value === undefined;
        const part = value ?? refuse('source_corrupt', `The Avro file is cut off after ${count} records.`);
        parts.push(Buffer.from(part.subarray(0, lacking)));
        held = part.subarray(lacking);
      }
      taken = Buffer.concat(parts);
    }
    isBetweenBlocks = false;
    return taken;
  }

  async function* long(): Read<number> {
    const bytes: number[] = [];
    do bytes.push((yield* take(1))[0]!);
    while (bytes.at(-1)! >= 0x80 && bytes.length < LONG_BYTES_MAX);
    const varints = new Varints();
    varints.start(Uint8Array.from(bytes), 0, bytes.length);
    const value = varints.nextLong();
    return varints.at > varints.end ? refuseDamage('a number is too long') : value;
  }

  /** Reads a length, and then that many bytes and `more`. */
  async function* sized(more = 0): Read<Buffer> {
    const size = yield* long();
    return yield* take(
      size >= 0 && size <= BLOCK_BYTES_MAX ? size + more : refuseDamage('a length is negative or too large'),
    );
  }

  function refuseDamage(why: string): never {
    refuse('source_corrupt', `The Avro file is damaged after ${count} records: ${why}. The rest was not read.`);
  }

  try {
    yield* take(MAGIC_BYTES);
    let [codec, text] = ['null', ''];
    for (let entries = yield* long(); entries !== 0; entries = yield* long()) {
      if (entries < 0) yield* long();
      for (let left = Math.abs(entries); left > 0; left--) {
        const [key, value] = [String(yield* sized()), String(yield* sized())];
        if (key === 'avro.codec') codec = value;
        if (key === 'avro.schema') text = value;
      }
    }
    const sync = Buffer.from(yield* take(SYNC_BYTES));
    const unpack = CODECS.get(codec) ?? refuseCodec(codec);
    const schema = compileAvro(text || refuseDamage('it has no schema'));
    const prefix = Buffer.from([0xc3, 1, ...fingerprintOf(schema)]);
    schemas = [{ id: SCHEMA_ID_MAX, source: { kind: 'avro', schema: text } }];
    for (;;) {
      isBetweenBlocks = true;
      const [datums, block] = [yield* long(), yield* sized(SYNC_BYTES)];
      const packed = block.subarray(0, -SYNC_BYTES);
      if (!sync.equals(block.subarray(-SYNC_BYTES))) refuseDamage('a sync marker is wrong');
      const bytes = bufferOf(unpack(packed) ?? refuseDamage("a block doesn't decompress, or not to under 64 MiB"));
      const ends = datumEnds(schema.root, bytes, datums) ?? refuseDamage("a block doesn't fit the schema");
      let start = 0;
      for (const end of ends) {
        const frameBytes = PLAIN_HEADER_BYTES + prefix.length + end - start;
        if (length + frameBytes > frames.length) {
          yield* flush();
          const capacity = Math.max(CHUNK_BYTES, frameBytes);
          if (capacity !== frames.length) frames = Buffer.alloc(capacity);
        }
        // Only the offset and the payload's length are set (`segment/plain-frame.ts`).
        const offset = baseOffset + count++;
        frames.writeUInt32LE(offset % 2 ** 32, length + 24);
        frames.writeUInt32LE(Math.floor(offset / 2 ** 32), length + 28);
        frames.writeUInt32LE(frameBytes - PLAIN_HEADER_BYTES, length + 52);
        frames.set(prefix, length + PLAIN_HEADER_BYTES);
        bytes.copy(frames, length + PLAIN_HEADER_BYTES + prefix.length, start, end);
        start = end;
        starts.push(length);
        length += frameBytes;
      }
    }
  } catch (thrown) {
    yield* flush();
    if (!hasEnded || (isSealed && !isBetweenBlocks)) throw thrown;
  } finally {
    await source.return();
  }
}

function refuseCodec(codec: string): never {
  const [name, known] = [JSON.stringify(codec.slice(0, 64)), [...CODECS.keys()].join(', ')];
  refuse('invalid_request', `This Avro file has the codec ${name}. Write it again with one of: ${known}.`);
}
