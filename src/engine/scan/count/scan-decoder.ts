/** Decodes the matches of one slice for a worker that counts or prints them, where their slots don't suffice. */
import type { Program } from '../../filter/compiled/program.js';
import type { FrameFormat } from '../../segment/formats.js';
import type { Frame } from '../../segment/frame.js';
import type { CompiledScan, ScanCompiler } from '../compile/compile.js';
import type { SliceControl } from '../control.js';
import {
  createMatchDecoder,
  type DecodedRecord,
  type PartsToDecode,
  type RecordDecoder,
  splitDeliveredRecord,
} from '../describe/record-decoder.js';
import { type RowRecord, UNREAD } from './row.js';

const CARRIAGE_RETURN = 0x0d;

/**
 * Creating a decoder compiles the filter, which is too slow to do for every slice. The key is the compiled program,
 * which scans with the same filter and schemas share. The references are weak because a decoder retains its last
 * payload, which doesn't count toward the size limit of the program cache.
 */
const decoders = new WeakMap<Program, WeakRef<RecordDecoder>>();

export class ScanDecoder {
  readonly format: FrameFormat;
  /** Both are undefined for a file of lines. */
  readonly topic: string | undefined;
  readonly partition: number | undefined;
  private readonly compiler: ScanCompiler;
  private readonly scan: CompiledScan;
  private readonly control: Pick<SliceControl, 'checkSoon'>;
  private made: RecordDecoder | undefined;

  constructor(compiler: ScanCompiler, scan: CompiledScan, format: FrameFormat, control: ScanDecoder['control']) {
    this.compiler = compiler;
    this.scan = scan;
    this.format = format;
    this.control = control;
    this.topic = scan.spec.topic || undefined;
    this.partition = format === 'ndjson' && this.topic === undefined ? undefined : scan.spec.partitionId;
  }

  /** Lazy, because most slices decode no record. */
  get decoder(): RecordDecoder {
    if (this.made !== undefined) return this.made;
    const { program, spec } = this.scan;
    this.made = decoders.get(program)?.deref() ?? createMatchDecoder(this.compiler, spec.filters[0]!, spec.schemas);
    decoders.set(program, new WeakRef(this.made));
    return this.made;
  }

  /** Returns undefined for a line that ended in two carriage returns: the decoder would strip the second too. */
  copyRecord(bytes: Uint8Array, frame: Frame): RowRecord | undefined {
    const { format, topic, partition } = this;
    const { offset } = frame;
    if (format === 'ndjson') {
      const payload = Buffer.from(bytes.subarray(frame.payloadStart, frame.payloadEnd));
      if (payload.at(-1) === CARRIAGE_RETURN) return undefined;
      return { payload, line: offset, offset, topic, partition };
    }
    const copy = Buffer.from(bytes.subarray(frame.frameStart, frame.frameEnd));
    const { payload, record } = splitDeliveredRecord({ offset, format, hasPayload: true, frame: copy });
    return { payload, record, topic, partition };
  }

  /** If the payload's schema must be fetched first, the result is `pending` with `mayWait`, and otherwise `declined`. */
  decode(found: RowRecord, parts: PartsToDecode, mayWait: boolean): DecodedRecord | 'declined' | 'pending' {
    const { decoder } = this;
    const { schemaCache } = this.compiler;
    // With too many unknown schemas, not all are requested, so a key or a schema's name would silently be missing.
    if (schemaCache.isFlooded) return 'declined';
    // Check the clock after this record: a small payload may decompress to a large one.
    this.control.checkSoon();
    schemaCache.takeWanted();
    const key = parts.key ? decoder.readableKey(found, parts.padsTimes) : undefined;
    // A binary key can look like a schema prefix. Don't spend registry requests, which payloads need, on keys.
    if (schemaCache.takeWanted().length > 0) return 'declined';
    const readable = parts.payload ? decoder.readable(found, parts.padsTimes) : UNREAD;
    if (schemaCache.hasWanted && mayWait) return 'pending';
    return schemaCache.takeWanted().length > 0 ? 'declined' : { readable, key };
  }
}
