/**
 * Reads an Avro container file (Avro specification, "Object Container Files").
 *
 *     file    "Obj" 01, metadata, sync(16), block…      metadata is an Avro map with avro.schema and avro.codec
 *     block   count, length, compressed datums, sync    numbers are zigzag varints
 *
 * Each datum gets a single-object prefix and a plain frame, and the requests bring the file's schema. So the engine reads
 * it with the code that reads a topic. A record's line is its number in the file.
 *
 * Invariant: no record of a block is handed on until its sync marker and all its lengths have been checked.
 */
import { inflateRawSync } from 'node:zlib';
import { datumEnds } from '../../codec/avro/datum-ends.js';
import { fingerprintOf } from '../../codec/avro/fingerprint.js';
import { compileAvro } from '../../codec/avro/schema.js';
import { refuse } from '../../core/error-codes.js';
import { FRAME_BYTES_MAX } from '../../core/limits/limits.js';
import { SCHEMA_ID_MAX } from '../../core/record/header-value.js';
import { crc32Of } from '../../segment/checksum.js';
import { unpackSnappy } from '../../segment/kafka/snappy.js';
import { Varints } from '../../segment/kafka/varints.js';
import { unpackZstd } from '../../segment/kafka/zstd.js';
import { PLAIN_HEADER_BYTES } from '../../segment/plain-frame.js';
import { UnpackedBytes } from '../../segment/unpacked-bytes.js';
import type { SchemaInput } from '../../wire/scan-request.js';
import type { Bytes } from './bytes.js';
import { CHUNK_BYTES } from './limits.js';
import { LineChunk, type LineChunks } from './lines.js';

const MAGIC_BYTES = 4;
const SYNC_BYTES = 16;
const LONG_BYTES_MAX = 10;
/** Most bytes of a block, packed or not, and of a value in the header. Any record of such a block fits a frame. */
const BLOCK_BYTES_MAX = FRAME_BYTES_MAX - 1024;

/** Each returns undefined for data that is damaged or too long. */
const CODECS = new Map<string, (packed: Buffer, into: UnpackedBytes) => Uint8Array | undefined>([
  ['null', (packed) => packed],
  ['deflate', inflated],
  ['zstandard', (packed, into) => unpackedBy(unpackZstd, packed, into)],
  [
    'snappy',
    (packed, into) => {
      const bytes = unpackedBy(unpackSnappy, packed.subarray(0, -4), into);
      return bytes && crc32Of(bytes, 0, bytes.length) === packed.readUInt32BE(packed.length - 4) ? bytes : undefined;
    },
  ],
]);

function inflated(packed: Buffer): Buffer | undefined {
  try {
    return inflateRawSync(packed, { maxOutputLength: BLOCK_BYTES_MAX });
  } catch {
    return undefined;
  }
}

function unpackedBy(unpack: typeof unpackZstd, packed: Buffer, into: UnpackedBytes): Uint8Array | undefined {
  return unpack(packed, 0, packed.length, BLOCK_BYTES_MAX, into) === '' ? into.bytes.subarray(0, into.end) : undefined;
}

class AvroChunk extends LineChunk {
  schemas: SchemaInput[] = [];

  override get place(): LineChunk['place'] {
    return { ...super.place, segments: [{ format: 'iggy', bytes: this.bytes }], schemas: this.schemas };
  }

  override text(index: number): Buffer {
    return this.bytes.subarray(this.starts[index]! + PLAIN_HEADER_BYTES, this.starts[index + 1]);
  }

  override record(index: number): ReturnType<LineChunk['record']> {
    return { ...super.record(index), schemas: this.schemas };
  }
}

/** Parses what has arrived. It yields the number of bytes that it lacks, and chunks. */
class AvroParser {
  /** The bytes that have not been parsed. */
  held: Buffer = Buffer.alloc(0);
  isBetweenBlocks = false;
  /** The records that have been framed. */
  count = 0;
  private readonly baseOffset: number;
  private schemas: SchemaInput[] = [];
  private frames = Buffer.alloc(0);
  private length = 0;
  private starts: number[] = [];

  constructor(baseOffset: number) {
    this.baseOffset = baseOffset;
  }

  *parse(): Generator<number | LineChunk, never, void> {
    yield* this.take(MAGIC_BYTES);
    const metadata: Record<string, string> = { 'avro.codec': 'null' };
    for (let count = yield* this.long(); count !== 0; count = yield* this.long()) {
      if (count < 0) yield* this.long();
      for (let left = Math.abs(count); left > 0; left--) {
        const [key, value] = [String(yield* this.sized()), yield* this.sized()];
        if (key === 'avro.codec' || key === 'avro.schema') metadata[key] = String(value);
      }
    }
    const sync = Buffer.from(yield* this.take(SYNC_BYTES));
    const { 'avro.codec': codec, 'avro.schema': text = this.refuseDamage('it has no schema') } = metadata;
    const unpack = CODECS.get(codec!) ?? refuseCodec(codec!);
    const schema = compileAvro(text);
    const prefix = Buffer.from([0xc3, 1, ...fingerprintOf(schema)]);
    this.schemas = [{ id: SCHEMA_ID_MAX, source: { kind: 'avro', schema: text } }];
    for (const into = new UnpackedBytes(); ;) {
      this.isBetweenBlocks = true;
      if (this.held.length === 0) yield 1;
      this.isBetweenBlocks = false;
      const [count, packed] = [yield* this.long(), yield* this.sized()];
      if (!sync.equals(yield* this.take(SYNC_BYTES))) this.refuseDamage('a sync marker is wrong');
      const bytes = unpack(packed, into) ?? this.refuseDamage(`a block doesn't unpack, or not to under 64 MiB`);
      const ends = datumEnds(schema.root, bytes, count) ?? this.refuseDamage("a block doesn't fit the schema");
      for (const [index, end] of ends.entries()) {
        const datum = bytes.subarray(ends[index - 1] ?? 0, end);
        const frameBytes = PLAIN_HEADER_BYTES + prefix.length + datum.length;
        if (this.length + frameBytes > this.frames.length) {
          yield* this.flush();
          this.frames = Buffer.alloc(Math.max(CHUNK_BYTES, frameBytes));
        }
        this.frame(prefix, datum);
      }
    }
  }

  *flush(): Generator<LineChunk> {
    const { frames, length, starts } = this;
    if (starts.length === 0) return;
    const before = this.count - starts.length;
    const lines = starts.map((_, index) => before + index + 1);
    const chunk = new AvroChunk(frames.subarray(0, length), this.baseOffset + before, lines, starts);
    chunk.schemas = this.schemas;
    [this.frames, this.length, this.starts] = [frames.subarray(length), 0, []];
    yield chunk;
  }

  /** The fields that stay zero are not set (`segment/plain-frame.ts`). */
  private frame(prefix: Buffer, datum: Uint8Array): void {
    const { frames, length: at } = this;
    frames.writeBigUInt64LE(BigInt(this.baseOffset + this.count++), at + 24);
    frames.writeUInt32LE(prefix.length + datum.length, at + 52);
    frames.set(prefix, at + PLAIN_HEADER_BYTES);
    frames.set(datum, at + PLAIN_HEADER_BYTES + prefix.length);
    this.starts.push(at);
    this.length += PLAIN_HEADER_BYTES + prefix.length + datum.length;
  }

  private *take(length: number): Generator<number, Buffer, void> {
    if (this.held.length < length) yield length - this.held.length;
    const taken = this.held.subarray(0, length);
    this.held = this.held.subarray(length);
    return taken;
  }

  private *long(): Generator<number, number, void> {
    const bytes: number[] = [];
    do bytes.push((yield* this.take(1))[0]!);
    while (bytes.at(-1)! >= 0x80 && bytes.length < LONG_BYTES_MAX);
    const varints = new Varints();
    varints.start(Uint8Array.from(bytes), 0, bytes.length);
    const value = varints.nextLong();
    return varints.at > varints.end ? this.refuseDamage('a number is too long') : value;
  }

  private *sized(): Generator<number, Buffer, void> {
    const length = yield* this.long();
    if (length < 0 || length > BLOCK_BYTES_MAX) this.refuseDamage('a length is negative, or 64 MiB or more');
    return yield* this.take(length);
  }

  private refuseDamage(why: string): never {
    refuse('source_corrupt', `The Avro file is damaged after ${this.count} records: ${why}. The rest was not read.`);
  }
}

function refuseCodec(codec: string): never {
  const name = JSON.stringify(codec.slice(0, 64));
  const known = [...CODECS.keys()].join(', ');
  refuse('invalid_request', `This Avro file has the codec ${name}. Write it again with one of: ${known}.`);
}

/** An unfinished block waits for its end. If a sealed stream ends first, that is reported. */
export async function* avroChunks(source: Bytes, baseOffset: number, isSealed: boolean): LineChunks {
  const parser = new AvroParser(baseOffset);
  try {
    for (const step of parser.parse()) {
      if (typeof step !== 'number') {
        yield step;
        continue;
      }
      yield* parser.flush();
      const parts = [parser.held];
      for (let lacking = step; lacking > 0; lacking -= parts.at(-1)!.length) {
        const { done, value } = await source.next();
        if (done && (parser.isBetweenBlocks || !isSealed)) return;
        parts.push(value ?? refuse('source_corrupt', `The Avro file is cut off after ${parser.count} records.`));
      }
      parser.held = Buffer.concat(parts);
    }
  } catch (thrown) {
    yield* parser.flush();
    throw thrown;
  } finally {
    await source.return();
  }
}
