/**
 * Writes a page's records as objects, straight from their stored bytes (docs/contract/scan-protocol.md §1 "A page").
 * Building objects for an encoder would take several times as long as finding the records.
 *
 * This file decides which members a record has, for both encodings. A `RecordOutput` only spells them:
 * `json-page.ts` or `msgpack-records.ts`.
 */
import { TEXT_KEY_KIND } from '../../../core/record/header-value.js';
import type { FrameFormat } from '../../segment/formats.js';
import {
  decodeFixed,
  decodeHeaderBlock,
  FIELD_PREFIX_BYTES,
  findFieldEnd,
  type StoredHeader,
} from '../../segment/header-block.js';
import { HEADER_KIND_CODES } from '../../segment/header-encode.js';
import { type ReplyHeaderValue, replyValue } from '../../segment/header-reply.js';
import { RecordHeaders } from '../../segment/kafka/record-headers.js';
import { readU53 } from '../../segment/little-endian.js';
import {
  MARK_KEY_LAST,
  MARK_NULL_PAYLOAD,
  MARK_ODD_HEADERS,
  PLAIN_HEADER_BYTES,
  readMarks,
} from '../../segment/plain-frame.js';
import { type Literal, literal } from './json-output.js';
import type { OpenPage } from './page.js';

/** The name of a member or the kind of a header, with all the JSON that goes before the value. */
export interface Name {
  readonly text: string;
  readonly json: Literal;
}

/** Three views of a page's frames. PERF: making a view for each value would cost more than writing the value. */
export interface Source {
  readonly bytes: Uint8Array;
  readonly buffer: Buffer;
  readonly view: DataView;
}

/** Appends the parts of records in one encoding. */
export interface RecordOutput {
  /** The bytes so far. Lower it to take back what was written last. */
  length: number;
  /** Goes between two records or two headers. */
  separate(): void;
  /** Goes before the value of the first member, `offset`. */
  beginRecord(): void;
  /** `start` is the `length` before `beginRecord`. */
  endRecord(start: number, memberCount: number): void;
  name(name: Name): void;
  /** Writes an integer from 0 to 2^53−1. */
  unsigned(value: number): void;
  largeInteger(value: bigint): void;
  /** Writes an unsigned integer as a string. */
  decimalText(value: number | bigint): void;
  scalar(value: boolean | number | string | null): void;
  binary(source: Source, start: number, end: number): void;
  /** Returns false if the bytes aren't UTF-8. It may also give up on a text that needs an escape. */
  headerText(source: Source, start: number, end: number): boolean;
  beginHeaders(): void;
  /** `start` is the `length` before `beginHeaders`. */
  endHeaders(start: number, count: number): void;
  /** Goes before the key of a header, which must be text. */
  beginHeader(): void;
  /** Goes between a header's key and its value. */
  headerKind(kind: Name): void;
  rawHeaderValue(source: Source, start: number, end: number): void;
  endHeader(): void;
  /** Writes a whole header of any kind, more slowly than the methods above. */
  header(header: StoredHeader): void;
}

const memberName = (text: string): Name => ({ text, json: literal(`,"${text}":`) });
const ID = memberName('id');
const TIMESTAMP = memberName('timestamp');
const ORIGIN_TIMESTAMP = memberName('origin_timestamp');
const KEY = memberName('key');
const HEADERS = memberName('headers');
const HEADER_BLOCK = memberName('header_block');
const PAYLOAD = memberName('payload');

const kindName = (text: string): Name => ({
  text,
  json: literal(`,"key_kind":${TEXT_KEY_KIND},"value":{"kind":"${text}","value":`),
});
const KINDS: Record<ReplyHeaderValue['kind'], Name> = {
  raw: kindName('raw'),
  string: kindName('string'),
  bool: kindName('bool'),
  int: kindName('int'),
  uint: kindName('uint'),
  float: kindName('float'),
};

const kafkaHeaders = new RecordHeaders();

/** Writes the items of the page's list `records`. The caller writes the list's start and end. */
export function writeRecords(output: RecordOutput, format: FrameFormat, page: OpenPage): void {
  const writer = new RecordWriter(output, page.bytes, format, page.form === 'records');
  for (let at = 0; at < page.recordCount; at += 1) {
    if (at > 0) output.separate();
    writer.write(page.offset(at), page.position(at), page.position(at + 1));
  }
}

/** Writes the frames of one page: lines, or plain frames (`plain-frame.ts`), with or without their payloads. */
class RecordWriter {
  private readonly output: RecordOutput;
  private readonly source: Source;
  private readonly format: FrameFormat;
  private readonly hasPayloads: boolean;
  /** Of the record that is being written. */
  private memberCount = 0;

  constructor(output: RecordOutput, bytes: Uint8Array, format: FrameFormat, hasPayloads: boolean) {
    const { buffer, byteOffset, length } = bytes;
    this.output = output;
    this.source = {
      bytes,
      buffer: Buffer.from(buffer, byteOffset, length),
      view: new DataView(buffer, byteOffset, length),
    };
    this.format = format;
    this.hasPayloads = hasPayloads;
  }

  write(offset: number, start: number, end: number): void {
    const { output } = this;
    const recordStart = output.length;
    output.beginRecord();
    output.unsigned(offset);
    this.memberCount = 1;
    if (this.format !== 'ndjson') this.writePlainFrame(start, end);
    else {
      this.writeName(TIMESTAMP);
      output.unsigned(0);
      if (this.hasPayloads) this.writeBytes(PAYLOAD, start, end);
    }
    output.endRecord(recordStart, this.memberCount);
  }

  private writePlainFrame(start: number, end: number): void {
    const { output } = this;
    const { bytes, view } = this.source;
    const marks = readMarks(bytes, start);
    const payloadStart = start + PLAIN_HEADER_BYTES;
    const headersStart = payloadStart + (this.hasPayloads ? view.getUint32(start + 52, true) : 0);
    let headersEnd = end;
    if (this.format === 'iggy') {
      this.writeId(start + 8);
      this.writeTimestamp(TIMESTAMP, start + 32);
      this.writeTimestamp(ORIGIN_TIMESTAMP, start + 40);
    } else {
      this.writeTimestamp(TIMESTAMP, start + 32);
      kafkaHeaders.read(bytes, headersStart, end, (marks & MARK_KEY_LAST) !== 0);
      const { keyStart, keyBytes } = kafkaHeaders;
      if (keyBytes < 0) this.writeNull(KEY);
      else this.writeBytes(KEY, keyStart, keyStart + keyBytes);
      headersEnd = kafkaHeaders.end;
    }
    const beforeHeaders = output.length;
    if (this.writeHeaders(headersStart, headersEnd, (marks & MARK_ODD_HEADERS) !== 0)) this.memberCount += 1;
    else {
      output.length = beforeHeaders;
      this.writeBytes(HEADER_BLOCK, headersStart, headersEnd);
    }
    if ((marks & MARK_NULL_PAYLOAD) !== 0) this.writeNull(PAYLOAD);
    else if (this.hasPayloads) this.writeBytes(PAYLOAD, payloadStart, headersStart);
  }

  /** Returns false if the block is malformed. */
  private writeHeaders(start: number, end: number, isOdd: boolean): boolean {
    const { output } = this;
    const { bytes } = this.source;
    output.name(HEADERS);
    const listStart = output.length;
    output.beginHeaders();
    let count = 0;
    for (let at = start; at < end; count += 1) {
      const valueAt = findFieldEnd(bytes, at, end, isOdd);
      const next = valueAt < 0 ? -1 : findFieldEnd(bytes, valueAt, end, isOdd);
      if (next < 0) return false;
      if (count > 0) output.separate();
      const beforeHeader = output.length;
      if (!this.writeUsualHeader(at, valueAt, next)) {
        output.length = beforeHeader;
        const decoded = decodeHeaderBlock(bytes, at, next, isOdd);
        if (decoded === undefined) return false;
        output.header(decoded[0]!);
      }
      at = next;
    }
    output.endHeaders(listStart, count);
    return true;
  }

  /** Gives up and returns false unless the key is plain text, and the value is bytes, plain text, a bool or a number. */
  private writeUsualHeader(keyAt: number, valueAt: number, end: number): boolean {
    const { output, source } = this;
    output.beginHeader();
    if (source.bytes[keyAt] !== TEXT_KEY_KIND || !output.headerText(source, keyAt + FIELD_PREFIX_BYTES, valueAt))
      return false;
    const kind = source.bytes[valueAt]!;
    const start = valueAt + FIELD_PREFIX_BYTES;
    if (kind === HEADER_KIND_CODES.raw) {
      output.headerKind(KINDS.raw);
      output.rawHeaderValue(source, start, end);
    } else if (kind === HEADER_KIND_CODES.string) {
      output.headerKind(KINDS.string);
      if (!output.headerText(source, start, end)) return false;
    } else {
      const header = decodeFixed(kind, source.view, start, end);
      if (header === undefined) return false;
      output.headerKind(KINDS[header.kind]);
      const value = replyValue(header);
      if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) output.unsigned(value);
      else output.scalar(value);
    }
    output.endHeader();
    return true;
  }

  private writeId(at: number): void {
    const { view } = this.source;
    const low = readU53(view, at);
    const isSmall = Number.isSafeInteger(low) && readU53(view, at + 8) === 0;
    this.writeName(ID);
    this.output.decimalText(isSmall ? low : (view.getBigUint64(at + 8, true) << 64n) | view.getBigUint64(at, true));
  }

  private writeTimestamp(name: Name, at: number): void {
    const { view } = this.source;
    const microseconds = readU53(view, at);
    this.writeName(name);
    if (Number.isSafeInteger(microseconds)) this.output.unsigned(microseconds);
    else this.output.largeInteger(view.getBigUint64(at, true));
  }

  private writeBytes(name: Name, start: number, end: number): void {
    this.writeName(name);
    this.output.binary(this.source, start, end);
  }

  private writeNull(name: Name): void {
    this.writeName(name);
    this.output.scalar(null);
  }

  private writeName(name: Name): void {
    this.output.name(name);
    this.memberCount += 1;
  }
}
