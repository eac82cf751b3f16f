/**
 * Gives the JSON of a match, and its values at some paths, without parsing the record again. A JSON line was validated
 * by the filter's own parse, which also left the position of each wanted value in a slot. A record of an Avro file
 * is converted to JSON.
 *
 * Invariant: the JSON and its values are those that `describe/record-decoder.ts` and `count/row.ts` give. `open`
 * declines a record for which that isn't certain, such as a line with `NaN`, and any line that is no object.
 */
import { textAt } from '../../../core/json/text-at.js';
import type { Kernel } from '../../../core/kernel.js';
import { bufferOf } from '../../../core/record/buffer-of.js';
import type { Path } from '../../../core/record/path.js';
import {
  SLOT_ARRAY,
  SLOT_FALSE,
  SLOT_MISSING,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_TRUE,
} from '../../../core/record/slots.js';
import { NO_REASON } from '../../../core/record/verdict.js';
import type { AvroSchema } from '../../codec/avro/type-tree.js';
import { uniformTypeOf } from '../../codec/avro/uniform-types.js';
import type { Payload } from '../../filter/compiled/payloads.js';
import { type ProgramValueSources, ValueReader } from '../../filter/compiled/value-reader.js';
import type { Leaf, LoweredFilter } from '../../filter/ir.js';
import { copyChunk } from '../../segment/copy-chunk.js';
import type { Frame } from '../../segment/frame.js';
import type { Row } from '../count/row-text.js';
import { hasSlot } from '../count/slot-rows.js';
import type { LineSpec } from '../plan/spec.js';
import { AvroJson } from './avro-json.js';
import { LINE_BYTES_MAX, printedBytesMax } from './limits.js';
import { parseLineTime, readLineTime } from './line-time.js';

const COMMA = 0x2c;
const SEMICOLON = 0x3b;
const OPENING_BRACE = 0x7b;
const STARTS_WORD = Uint8Array.from({ length: 256 }, (_, byte) => Number(/\w/.test(String.fromCharCode(byte))));

/** Avro's single-object encoding: two marker bytes and the schema's fingerprint (`cli/input/avro-file.ts`). */
const AVRO_PREFIX_BYTES = 10;

/** Holds the JSON of one Avro record. All scans of a thread share it. */
let avroOut: Buffer | undefined;

/** Returns the filter that validates the payload and finds the wanted values, or undefined if the codec has no JSON. */
export function createLineReader(filter: LoweredFilter, spec: LineSpec): LoweredFilter | undefined {
  const { codec, readerSchema } = filter;
  if (spec.isAvro)
    return (codec === 'auto' || codec === 'avro') && readerSchema === undefined ? readerOf(filter, []) : undefined;
  const isCopied = spec.times === undefined && (spec.print?.form === 'payload' || spec.print?.form === 'stored');
  if ((codec !== 'auto' && codec !== 'json') || isCopied) return undefined;
  // `auto` also takes `NaN` and `Infinity`, which aren't printed as they are stored.
  return readerOf({ ...filter, codec: 'json' }, [...(spec.times ? [spec.times.path] : []), ...slotPathsOf(spec)]);
}

function readerOf(filter: LoweredFilter, paths: readonly Path[]): LoweredFilter {
  const children = [[], ...paths].map((path): Leaf => ({
    node: 'presence',
    source: { from: 'payload', path },
    wanted: true,
  }));
  return { ...filter, root: { node: 'all', children } };
}

/** Returns the paths of the printed fields if slots can give them all. An index is left out, since it also finds a key. */
function slotPathsOf({ print, isAvro }: LineSpec): Path[] {
  const paths = print?.rows?.fields.map(({ path }) => path) ?? [];
  const isByKeys = paths.flat().every((step) => typeof step === 'string');
  return !isAvro && isByKeys && print?.rows?.fields.every(hasSlot) ? paths : [];
}

export class MatchJson {
  /** After `open`, the JSON is `bytes` from `start` to `end`. It may still have tabs and line ends as space. */
  bytes: Buffer = Buffer.alloc(0);
  start = 0;
  end = 0;
  /** The name of an Avro record's type. */
  schemaName: string | undefined;
  private readonly spec: LineSpec;
  private readonly kernel: Kernel | undefined;
  private readonly payload: Payload;
  private readonly whole: ValueReader;
  private readonly time: ValueReader | undefined;
  private readonly fields: readonly ValueReader[];
  private readonly avro: AvroJson | undefined;
  /** True if the slots point into `bytes`. */
  private hasSlots = false;
  private decoded: string | undefined;
  /** Caches a `Buffer` over the bytes that records are in. */
  private source: Uint8Array | undefined;
  private sourceView: Buffer = this.bytes;

  /** `reader` is the filter from `createLineReader`. It must be compiled into the program. */
  constructor(sources: ProgramValueSources, reader: LoweredFilter, spec: LineSpec, kernel: Kernel | undefined) {
    const slotOf = (path: Path): ValueReader => new ValueReader(sources, reader, { from: 'payload', path });
    this.spec = spec;
    this.payload = sources.payloadOf(reader);
    // Only the kernel's parser notes where in the payload each value is.
    this.kernel = this.payload.values.slots.kinds.buffer === kernel?.buffer ? kernel : undefined;
    this.whole = new ValueReader(sources, reader, null);
    this.time = spec.isAvro ? undefined : spec.times && slotOf(spec.times.path);
    this.fields = slotPathsOf(spec).map(slotOf);
    if (spec.isAvro)
      this.avro = new AvroJson((avroOut ??= Buffer.allocUnsafe(LINE_BYTES_MAX)), spec.print?.rows?.padsTimes === true);
  }

  /** Moves to the program's current record, which `frame` may be a rewritten copy of. Returns false to decline it. */
  open(bytes: Uint8Array, frame: Frame, isAsStored: boolean): boolean {
    const { avro, payload } = this;
    const { record } = payload.source;
    const { payloadStart, payloadEnd } = frame;
    const isObject = record.bytes[record.payloadStart] === OPENING_BRACE && bytes[payloadStart] === OPENING_BRACE;
    if (payloadEnd === payloadStart || (avro === undefined && !isObject)) return false;
    // The prefilter adapts to how many payloads the filter reads, so this read must not count.
    const { payloadReads } = record;
    const reason = this.whole.read();
    record.payloadReads = payloadReads;
    if (reason !== NO_REASON || record.needsGuards || payload.values.isRepaired) return false;
    if (bytes !== this.source) this.sourceView = bufferOf((this.source = bytes));
    this.decoded = undefined;
    this.hasSlots = isAsStored && avro === undefined && bytes === this.kernel?.readBuffer;
    if (avro === undefined) return this.pointAt(this.sourceView, payloadStart, payloadEnd);
    const schema = payload.named?.writer as AvroSchema | undefined;
    if (schema?.family !== 'avro' || schema.root.kind !== 'record') return false;
    this.schemaName = schema.root.name;
    const start = payloadStart + AVRO_PREFIX_BYTES;
    return this.pointAt(
      avroOut!,
      0,
      avro.write(uniformTypeOf(schema.root), this.sourceView, start, payloadEnd, printedBytesMax(frame)),
    );
  }

  /** The JSON on one line. */
  get text(): string {
    return (this.decoded ??= this.textBetween(this.start, this.end));
  }

  /** Returns the line's time in microseconds, or undefined if its field has none. */
  findTime(): number | undefined {
    if (!this.hasSlots) return parseLineTime(textAt(this.text, this.spec.times!.path));
    const { slots, index } = this.time!;
    const quote = quoteBytesOf(slots.kinds[index]!);
    if (quote < 0) return undefined;
    return readLineTime(this.bytes, slots.starts[index]! - quote, slots.ends[index]! + quote);
  }

  /** Returns the printed fields' values, or undefined if they must be cut out of `text`. */
  findRow(): Row | undefined {
    return this.hasFieldSlots ? this.fields.map((field) => this.valueIn(field)) : undefined;
  }

  /** Returns the JSON of any value that has a slot, or undefined if the slots don't say where it is. */
  findValue(reader: ValueReader): string | undefined {
    return this.hasSlots ? this.valueIn(reader) : undefined;
  }

  /** True if `copyValue` can be used for the printed fields. */
  get hasFieldSlots(): boolean {
    return this.hasSlots && this.fields.length > 0;
  }

  /** Copies a printed field's value, or null if it is missing, to `out` at `to`. Returns the position after it. */
  copyValue(field: number, out: Buffer, to: number): number {
    const reader = this.fields[field]!;
    const { slots, index } = reader;
    const quote = quoteBytesOf(slots.kinds[index]!);
    if (quote < 0) return to + out.write(this.valueIn(reader) ?? 'null', to);
    const start = slots.starts[index]! - quote;
    return copyChunk(this.bytes, start, slots.ends[index]! + quote - start, out, to);
  }

  /** Like `copyValue`, for a cell of CSV. Returns −1 unless it is a number or a word, which need no quotes or guard. */
  copyCell(field: number, out: Buffer, to: number): number {
    const { slots, index } = this.fields[field]!;
    const { bytes } = this;
    const kind = slots.kinds[index]!;
    const start = slots.starts[index]!;
    const end = slots.ends[index]!;
    if (quoteBytesOf(kind) !== 0 && !(kind === SLOT_STRING && STARTS_WORD[bytes[start]!] === 1)) return -1;
    let length = to;
    for (let at = start; at < end; at++) {
      const byte = bytes[at]!;
      if (byte === COMMA || byte === SEMICOLON) return -1;
      out[length++] = byte;
    }
    return length;
  }

  /** Returns the JSON of a printed field. */
  findField(field: number): string | undefined {
    return this.valueIn(this.fields[field]!);
  }

  hasValue(field: number): boolean {
    return this.fields[field]!.kind !== SLOT_MISSING;
  }

  private pointAt(bytes: Buffer, start: number, end: number): boolean {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    return end >= 0;
  }

  private valueIn({ slots: { kinds, starts, ends }, index }: ValueReader): string | undefined {
    switch (kinds[index]) {
      case SLOT_MISSING:
        return undefined;
      case SLOT_NULL:
        return 'null';
      case SLOT_FALSE:
        return 'false';
      case SLOT_TRUE:
        return 'true';
      case SLOT_STRING:
      case SLOT_STRING_ESCAPED:
        return this.bytes.toString(undefined, starts[index]! - 1, ends[index]! + 1);
      case SLOT_ARRAY:
      case SLOT_OBJECT:
        return this.textBetween(starts[index]!, ends[index]!);
      default:
        return this.bytes.toString(undefined, starts[index], ends[index]);
    }
  }

  private textBetween(start: number, end: number): string {
    const text = this.bytes.toString(undefined, start, end);
    return text.includes('\t') || text.includes('\r') || text.includes('\n') ? text.replaceAll(/[\t\r\n]/g, '') : text;
  }
}

/** The length of the quote around a slot's range: 1 for a string and 0 for a number. It is −1 for other kinds. */
function quoteBytesOf(kind: number): number {
  return kind <= SLOT_TRUE || kind >= SLOT_ARRAY ? -1 : kind >= SLOT_STRING ? 1 : 0;
}
