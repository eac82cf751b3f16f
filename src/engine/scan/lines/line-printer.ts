/**
 * Does a worker's part of `winnow grep` for the matches in a file or pipe: it drops those outside the time range, and
 * replaces each other match with the line that the command prints for it. So a page holds output that is ready to write.
 *
 * A match that is *declined* is delivered as a record, and the command handles it with the reference decoder. Besides
 * odd records, each slice declines those that the command's messages depend on: its first match inside the time range,
 * its first outside, and the first that has a value for each printed field.
 */
import { bufferOf } from '../../../core/record/buffer-of.js';
import { compressionOf } from '../../../core/record/compression.js';
import { escaped } from '../../../core/safe-text.js';
import type { LoweredFilter } from '../../filter/ir.js';
import { copyChunk } from '../../segment/copy-chunk.js';
import { Frame } from '../../segment/frame.js';
import type { Row } from '../count/row-text.js';
import { noMisses, RecordRows } from '../count/row.js';
import type { LineFate, MatchPrinter } from '../output.js';
import type { LinePrint, LineSpec, RowSpec } from '../plan/spec.js';
import { LINE_BYTES_MAX, printedBytesMax } from './limits.js';
import { isInRange, parseLineTime } from './line-time.js';
import type { MatchJson } from './match-json.js';
import { csvLine, objectLine } from './row-line.js';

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

export class LinePrinter implements MatchPrinter {
  readonly frame: Frame = new Frame();
  bytes: Uint8Array;
  /** The time of the last match, or 0 if it has none. */
  timeUs = 0;
  private readonly spec: LineSpec;
  private readonly filter: LoweredFilter;
  private readonly json: MatchJson | undefined;
  private readonly out = (lineBuffer ??= Buffer.allocUnsafeSlow(3 * LINE_BYTES_MAX));
  private readonly words = new Int32Array(this.out.buffer);
  /** What stands before each value of an object of `--select`. */
  private readonly heads: readonly Buffer[];
  private hasMetInside = false;
  private hasMetOutside = false;
  /** The indexes of the printed fields that no match has had yet. */
  private unseen: number[];

  constructor(spec: LineSpec, filter: LoweredFilter, json: MatchJson | undefined) {
    this.spec = spec;
    this.filter = filter;
    this.json = json;
    this.bytes = this.out;
    this.heads = (spec.print?.names ?? []).map((name, at) => Buffer.from(`${at === 0 ? '{' : ','}${name}:`));
    this.unseen = [...(spec.print?.rows?.fields.keys() ?? [])];
  }

  take(bytes: Uint8Array, frame: Frame, storedBytes: Uint8Array, stored: Frame): LineFate {
    const { times, print, isAvro } = this.spec;
    const { json } = this;
    // The decoder would strip the first of two carriage returns too.
    if (
      frame.frameEnd - frame.frameStart > LINE_BYTES_MAX ||
      (!isAvro && bytes[frame.payloadEnd - 1] === CARRIAGE_RETURN)
    )
      return 'declined';
    const isCopied = print?.form === 'payload' && !isAvro;
    if ((times !== undefined || !isCopied) && json?.open(bytes, frame, frame === stored) !== true) return 'declined';
    if (times !== undefined) {
      const timeUs = parseLineTime(json!.findTime());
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
    this.frame.offset = frame.offset;
    const isPrinted = isCopied
      ? this.copyLine(bytes, frame, storedBytes[stored.payloadEnd] === CARRIAGE_RETURN, frame === stored)
      : this.print(print, bytes, frame);
    return isPrinted && !isFirst ? 'printed' : 'declined';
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
    const isJson = codec === 'auto' || codec === 'json';
    if (isJson && first === OPENING_BRACE) return true;
    const isText =
      codec === 'text' || (isJson && first >= 0x20 && first < 0x7f && !hasReturn && schemaRefs.length === 0);
    return isText && compressionOf(bytes, start, end) === undefined;
  }

  private print({ form, rows, names, isVerbatim }: LinePrint, bytes: Uint8Array, frame: Frame): boolean {
    const json = this.json!;
    if (form === 'nothing') return this.pointAt(this.out, 0, 0);
    if (form === 'payload') return this.endLine(json.bytes.copy(this.out, 0, json.start, json.end));
    if (form === 'json') return this.printMembers(json, frame);
    if (form === 'object' && json.hasFieldSlots && !this.unseen.some(this.hasValue)) return this.copyRow(json, frame);
    const row = json.findRow() ?? this.cutRow(rows!, bytes, frame);
    if (row === undefined || (this.unseen.length > 0 && this.showsNewField(row))) return false;
    return this.printText(form === 'csv' ? `${csvLine(row, isVerbatim)}\r\n` : `${objectLine(names, row)}\n`, frame);
  }

  private readonly hasValue = (field: number): boolean => this.json!.hasValue(field);

  /** Prints what `objectLine` would, without making strings. */
  private copyRow(json: MatchJson, frame: Frame): boolean {
    const { out, heads } = this;
    const lengthMax = printedBytesMax(frame);
    let length = 0;
    for (let field = 0; field < heads.length; field++) {
      const head = heads[field]!;
      // SAFETY: no value is longer than the record, so `out` has room for one more.
      if (length + head.length > lengthMax) return false;
      length = json.copyValue(field, out, copyChunk(head, 0, head.length, out, length));
    }
    return length <= lengthMax && this.endLine(length, CLOSING_BRACE);
  }

  /** Prints the end of an object of `--json`. The command puts the file and the line number in front. */
  private printMembers(json: MatchJson, frame: Frame): boolean {
    const { bytes, start, end, schemaName } = json;
    const head = schemaName === undefined ? ',"payload":' : `,"schema":"${schemaName}","payload":`;
    let length = 0;
    for (; length < head.length; length++) this.out[length] = head.charCodeAt(length);
    length += bytes.copy(this.out, length, start, end);
    if (this.mayNeedEscape(length)) return this.printText(`${head}${escaped(json.text)}}\n`, frame);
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

  /** Returns undefined if a value is missing for a reason that the command reports. */
  private cutRow(rows: RowSpec, bytes: Uint8Array, { offset, payloadStart, payloadEnd }: Frame): Row | undefined {
    const { text, schemaName } = this.json!;
    const payload = bufferOf(bytes.subarray(payloadStart, payloadEnd));
    const found = { payload, line: offset, offset, ...(this.spec.isAvro && { schemas: [] }) };
    const misses = noMisses(rows);
    const parts = { payload: text, names: { schema: schemaName }, key: undefined };
    const row = new RecordRows(found, parts, rows.padsTimes).selected(rows.fields, misses);
    return misses.some(({ packed }) => packed > 0) ? undefined : row;
  }

  private showsNewField(row: Row): boolean {
    if (this.unseen.every((at) => row[at] === undefined)) return false;
    this.unseen = this.unseen.filter((at) => row[at] === undefined);
    return true;
  }

  private printText(text: string, frame: Frame): boolean {
    return text.length <= printedBytesMax(frame) && this.pointAt(this.out, 0, this.out.write(text));
  }

  /** Ends the `length` bytes in `out` with the byte `last`, if given, and a line feed. */
  private endLine(length: number, last?: number): true {
    if (last !== undefined) this.out[length++] = last;
    this.out[length] = LINE_FEED;
    return this.pointAt(this.out, 0, length + 1);
  }

  private pointAt(bytes: Uint8Array, start: number, end: number): true {
    this.bytes = bytes;
    this.frame.frameStart = start;
    this.frame.frameEnd = end;
    return true;
  }
}
