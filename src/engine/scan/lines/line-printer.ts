/**
 * Does a worker's part of `winnow grep`: it drops the lines outside the time range, and replaces each other match with
 * the line that `format-line.ts` defines. Where that line consists of the record's own bytes, they are copied. A page of
 * a file then holds output that is ready to write. A match of a log keeps its offset and time, for the search's merge.
 *
 * A match that it declines is delivered as a record, and the command decodes and formats it. Besides odd records,
 * each slice declines those that the command's messages depend on: its first match inside the time range, its first
 * outside, and the first that has a value for each printed field.
 */
import { Refusal } from '../../../core/error-codes.js';
import { prepareToFreeBytes } from '../../../core/free-bytes.js';
import { bufferOf } from '../../../core/record/buffer-of.js';
import { compressionOf } from '../../../core/record/compression.js';
import { escaped } from '../../../core/safe-text.js';
import type { LoweredFilter } from '../../filter/ir.js';
import { FrameWriter } from '../../rewrite/frame-writer.js';
import { copyChunk } from '../../segment/copy-chunk.js';
import { Frame } from '../../segment/frame.js';
import { type DecodedParts, noMisses, partsOfRow, RecordRows, type RowRecord } from '../count/row.js';
import type { ScanDecoder } from '../count/scan-decoder.js';
import { mayNameSchema } from '../describe/record-decoder.js';
import type { LineFate, MatchPrinter } from '../output.js';
import type { LinePrint, LineSpec } from '../plan/spec.js';
import { csvValue, formatRecord, formatRow, partsToPrint } from './format-line.js';
import { LINE_BYTES_MAX, printedBytesMax } from './limits.js';
import { isInRange } from './line-time.js';
import type { MatchJson } from './match-json.js';

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;

/** Marks the bytes with which a character that `escaped` replaces can begin. */
const MAY_NEED_ESCAPE = Uint8Array.from({ length: 256 }, (_, byte) =>
  Number(byte < 0x20 || [0x7f, 0xc2, 0xd8, 0xe2].includes(byte)),
);

/** Holds one line, in which a character may take three bytes. All scans of a thread share it. */
let lineBuffer: Buffer | undefined;
const writer = new FrameWriter();

export class LinePrinter implements MatchPrinter {
  readonly frame: Frame;
  bytes: Uint8Array;
  /** The time of the last match, or 0 if it has none. */
  timeUs = 0;
  private readonly spec: LineSpec;
  private readonly filter: LoweredFilter;
  private readonly json: MatchJson | undefined;
  private readonly decoder: ScanDecoder;
  /** Where the last line is in `bytes`, with its line feed. */
  private readonly line = new Frame();
  private readonly out = (lineBuffer ??= Buffer.allocUnsafeSlow(3 * LINE_BYTES_MAX));
  private readonly words = new Int32Array(this.out.buffer);
  /** What stands before each value of `--select`. */
  private readonly heads: readonly Buffer[];
  /** False once a record of a log was too large or needed a schema. The command would only decode the next ones again. */
  private mayDecode: boolean;
  private hasMetInside = false;
  private hasMetOutside = false;
  /** The indexes of the printed fields that no match has had yet. */
  private unseen: number[];

  constructor(spec: LineSpec, filter: LoweredFilter, json: MatchJson | undefined, decoder: ScanDecoder) {
    this.spec = spec;
    this.filter = filter;
    this.json = json;
    this.bytes = this.out;
    this.decoder = decoder;
    this.frame = spec.isLog === true ? writer.frame : this.line;
    this.mayDecode = filter.codec !== 'headers_only' && decoder.format !== 'ndjson';
    const { names = [], form } = spec.print ?? {};
    if (form !== undefined && form !== 'nothing') prepareToFreeBytes();
    this.heads = names.map((name, at) =>
      Buffer.from(form === 'csv' ? (at === 0 ? '' : ',') : `${at === 0 ? '{' : ','}${name}:`),
    );
    this.unseen = [...(spec.print?.rows?.fields.keys() ?? [])];
  }

  take(bytes: Uint8Array, frame: Frame, storedBytes: Uint8Array, stored: Frame): LineFate {
    const { times, print, isAvro, isLog } = this.spec;
    const { json } = this;
    if (frame.frameEnd - frame.frameStart > LINE_BYTES_MAX) return 'declined';
    if (isLog === true) return this.takeRecord(print!, bytes, frame, frame === stored);
    // The decoder would strip the first of two carriage returns too.
    if (!isAvro && bytes[frame.payloadEnd - 1] === CARRIAGE_RETURN) return 'declined';
    const isCopied = print?.form === 'payload' && !isAvro;
    if ((times !== undefined || !isCopied) && json?.open(bytes, frame, frame === stored) !== true) return 'declined';
    if (times !== undefined) {
      const timeUs = json!.findTime();
      this.timeUs = timeUs ?? 0;
      if (timeUs === undefined && (times.sinceUs ?? times.untilUs) !== undefined) return 'declined';
      if (!isInRange(times, this.timeUs)) {
        const fate = this.hasMetOutside ? 'outside' : 'declined';
        this.hasMetOutside = true;
        return fate;
      }
    }
    const isFirst = !this.hasMetInside;
    this.hasMetInside = true;
    if (print === undefined) return isFirst ? 'declined' : 'inside';
    this.line.offset = frame.offset;
    const isPrinted = isCopied
      ? this.copyLine(bytes, frame, storedBytes[stored.payloadEnd] === CARRIAGE_RETURN, frame === stored)
      : this.print(print, bytes, frame);
    return isPrinted && !isFirst ? 'printed' : 'declined';
  }

  /** Replaces a match of a log with a record that has the same offset and time, and the line as its payload. */
  private takeRecord(print: LinePrint, bytes: Uint8Array, frame: Frame, isAsStored: boolean): LineFate {
    let text: string | Uint8Array | undefined;
    try {
      text = this.mayDecode ? this.printRecord(print, bytes, frame, isAsStored) : undefined;
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      this.mayDecode = false;
    }
    if (text === undefined) return 'declined';
    if (text.length > printedBytesMax(frame)) this.mayDecode = false;
    const isFirst = !this.hasMetInside;
    this.hasMetInside = true;
    if (isFirst || !this.mayDecode) return 'declined';
    writer.writePlaceholder(bytes, frame, text);
    this.bytes = writer.out.bytes;
    return 'printed';
  }

  /** Returns the line without its line feed, or undefined to decline the record. */
  private printRecord(
    print: LinePrint,
    bytes: Uint8Array,
    frame: Frame,
    isAsStored: boolean,
  ): string | Uint8Array | undefined {
    const { decoder, json } = this;
    const { form, rows } = print;
    const { payloadStart, payloadEnd } = frame;
    const mayBeJson =
      payloadEnd > payloadStart && this.isJsonObject(bytes[payloadStart]!) && !mayNameSchema(bytes, frame);
    if (mayBeJson && form === 'payload') return bytes.subarray(payloadStart, payloadEnd);
    const isOpen = mayBeJson && json?.open(bytes, frame, isAsStored) === true;
    if (isOpen && this.mayCopyRow(json))
      return this.copyRow(print, json, frame) ? this.out.subarray(0, this.line.frameEnd - 1) : undefined;
    const found = decoder.copyRecord(bytes, frame)!;
    const parts = rows ? partsOfRow(rows.fields, rows.padsTimes) : partsToPrint(print, found, decoder.decoder);
    const decoded = decoder.decode(found, isOpen ? { ...parts, payload: false } : parts, false);
    this.mayDecode = typeof decoded !== 'string';
    if (typeof decoded === 'string') return undefined;
    const { key, readable: ofDecoder } = decoded;
    const readable = isOpen ? { json: json.text, isPlain: true, names: {} } : ofDecoder;
    const { json: payload, names } = readable;
    // The command reports a payload that names a schema and doesn't decode. Such a payload may still unpack to text.
    if ((names.schema_id ?? names.schema_guid) !== undefined && (payload ?? '"').startsWith('"')) return undefined;
    if (rows === undefined) return formatRecord(print, found, { readable, key });
    return payload === undefined ? undefined : this.cutRow(print, found, { payload, names, key: key?.json });
  }

  /** Prints a line as it is. SAFETY: the command sends only lines that end in a line feed. */
  private copyLine(
    bytes: Uint8Array,
    { payloadStart, payloadEnd }: Frame,
    hasReturn: boolean,
    isAsStored: boolean,
  ): boolean {
    if (!this.isReadable(bytes, payloadStart, payloadEnd, hasReturn)) return false;
    if (isAsStored) return this.pointAt(bytes, payloadStart, payloadEnd + (hasReturn ? 2 : 1));
    copyChunk(bytes, payloadStart, payloadEnd - payloadStart, this.out, 0);
    return this.endLine(payloadEnd - payloadStart, hasReturn ? CARRIAGE_RETURN : undefined);
  }

  /** True if the decoder would leave the line as it is. It drops the carriage return after JSON that is no object. */
  private isReadable(bytes: Uint8Array, start: number, end: number, hasReturn: boolean): boolean {
    const { codec, schemaRefs } = this.filter;
    const first = bytes[start]!;
    if (this.isJsonObject(first)) return true;
    const mayBeJson = codec === 'auto' || codec === 'json';
    const isText =
      codec === 'text' || (mayBeJson && first >= 0x20 && first < 0x7f && !hasReturn && schemaRefs.length === 0);
    return isText && compressionOf(bytes, start, end) === undefined;
  }

  private isJsonObject(first: number): boolean {
    return first === OPENING_BRACE && (this.filter.codec === 'auto' || this.filter.codec === 'json');
  }

  private print(print: LinePrint, bytes: Uint8Array, frame: Frame): boolean {
    const json = this.json!;
    if (print.form === 'nothing') return this.pointAt(this.out, 0, 0);
    if (print.form === 'payload') return this.endLine(json.bytes.copy(this.out, 0, json.start, json.end));
    if (print.form === 'json') return this.printMembers(json, frame);
    if (this.mayCopyRow(json)) return this.copyRow(print, json, frame);
    const { offset, payloadStart, payloadEnd } = frame;
    const payload = bufferOf(bytes.subarray(payloadStart, payloadEnd));
    const found = { payload, line: offset, offset, ...(this.spec.isAvro && { schemas: [] }) };
    const text = this.cutRow(print, found, { payload: json.text, names: { schema: json.schemaName }, key: undefined });
    return text !== undefined && this.printText(text, frame);
  }

  private mayCopyRow(json: MatchJson): boolean {
    return json.hasFieldSlots && !this.unseen.some(this.hasValue);
  }

  private readonly hasValue = (field: number): boolean => this.json!.hasValue(field);

  /** Prints what `formatRow` would, without making strings. */
  private copyRow({ form, isVerbatim }: LinePrint, json: MatchJson, frame: Frame): boolean {
    const { out, heads } = this;
    const lengthMax = printedBytesMax(frame);
    let length = 0;
    for (let field = 0; field < heads.length; field++) {
      const head = heads[field]!;
      // SAFETY: a value that doesn't fit in `out` is cut off, and `length` then exceeds this limit.
      if (length + head.length > lengthMax) return false;
      length = copyChunk(head, 0, head.length, out, length);
      const end = form === 'csv' ? json.copyCell(field, out, length) : json.copyValue(field, out, length);
      length = end >= 0 ? end : length + out.write(csvValue(json.findField(field), isVerbatim), length);
    }
    if (length === 0) length = out.write('""');
    return length <= lengthMax && this.endLine(length, form === 'csv' ? CARRIAGE_RETURN : CLOSING_BRACE);
  }

  /** Prints the end of an object of `--json`. The command puts the file and the line number in front. */
  private printMembers(json: MatchJson, frame: Frame): boolean {
    const { bytes, start, end, schemaName } = json;
    const head = schemaName === undefined ? ',"payload":' : `,"schema":"${schemaName}","payload":`;
    let length = 0;
    for (; length < head.length; length++) this.out[length] = head.charCodeAt(length);
    length += bytes.copy(this.out, length, start, end);
    if (this.mayNeedEscape(length)) return this.printText(`${head}${escaped(json.text)}}`, frame);
    return this.endLine(length, CLOSING_BRACE);
  }

  /** Tests the first `length` bytes of `out`. PERF: it skips four bytes at once if they are printable ASCII. */
  private mayNeedEscape(length: number): boolean {
    const { out, words } = this;
    for (let word = 0; word << 2 < length; word++) {
      const four = words[word]!;
      if ((((four + 0x01010101) | (four - 0x20202020)) & 0x80808080) === 0) continue;
      for (let at = word << 2; at < Math.min((word + 1) << 2, length); at++)
        if (MAY_NEED_ESCAPE[out[at]!] === 1) return true;
    }
    return false;
  }

  /** Returns undefined if the row has a field for the first time, or lacks one for a reason that the command reports. */
  private cutRow(print: LinePrint, found: RowRecord, parts: DecodedParts): string | undefined {
    const rows = print.rows!;
    const misses = noMisses(rows);
    const row = new RecordRows(found, parts, rows.padsTimes).selected(rows.fields, misses);
    const unseenBefore = this.unseen.length;
    this.unseen = this.unseen.filter((at) => row[at] === undefined);
    const isReported = this.unseen.length < unseenBefore || misses.some(({ packed, dotted }) => packed + dotted > 0);
    return isReported ? undefined : formatRow(print, row);
  }

  private printText(text: string, frame: Frame): boolean {
    return text.length < printedBytesMax(frame) && this.endLine(this.out.write(text));
  }

  /** Ends the `length` bytes in `out` with the byte `last`, if given, and a line feed. */
  private endLine(length: number, last?: number): true {
    if (last !== undefined) this.out[length++] = last;
    this.out[length] = LINE_FEED;
    return this.pointAt(this.out, 0, length + 1);
  }

  private pointAt(bytes: Uint8Array, start: number, end: number): true {
    this.bytes = bytes;
    this.line.frameStart = start;
    this.line.frameEnd = end;
    return true;
  }
}
