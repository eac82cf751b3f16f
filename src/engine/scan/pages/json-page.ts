/**
 * Writes a JSON page directly as bytes (docs/contract/scan-protocol.md §1 "A page"). Building objects for
 * `JSON.stringify` would take several times as long as finding the records.
 *
 * Invariant: a record's bytes are those that `JSON.stringify` gives for its `recordMembers` (`record-parts.ts`).
 */
import { REUSED_PAGE_BYTES_MAX } from '../../../core/limits/limits.js';
import { TEXT_KEY_KIND } from '../../../core/record/header-value.js';
import type { FrameFormat } from '../../segment/formats.js';
import { decodeFixed, FIELD_PREFIX_BYTES, findFieldEnd } from '../../segment/header-block.js';
import { HEADER_KIND_CODES } from '../../segment/header-encode.js';
import { replyHeaders, replyValue } from '../../segment/header-reply.js';
import { RecordHeaders } from '../../segment/kafka/record-headers.js';
import { readU53 } from '../../segment/little-endian.js';
import {
  MARK_KEY_LAST,
  MARK_NULL_PAYLOAD,
  MARK_ODD_HEADERS,
  PLAIN_HEADER_BYTES,
  readMarks,
} from '../../segment/plain-frame.js';
import { JsonOutput, type Literal, literal } from './json-output.js';
import type { OpenPage } from './page.js';

/** A full page of the default size fits, even if its records are so short that they take four times as much in JSON. */
const KEPT_BYTES_MAX = 4 * REUSED_PAGE_BYTES_MAX;

const RECORDS = literal(',"records":[');
const OFFSET = literal('{"offset":');
const ID = literal(',"id":"');
const TIMESTAMP = literal(',"timestamp":');
const NO_TIMESTAMP = literal(',"timestamp":0');
const ORIGIN_TIMESTAMP = literal(',"origin_timestamp":');
const KEY = literal(',"key":');
const HEADERS = literal(',"headers":[');
const HEADER_BLOCK = literal(',"header_block":');
const HEADER_KEY = literal('{"key":');
const PAYLOAD = literal(',"payload":');
const NULL = literal('null');
const COMMA = literal(',');
const QUOTE = literal('"');
const ARRAY_END = literal(']');
const OBJECT_END = literal('}');
const valueOfKind = (kind: string): Literal =>
  literal(`,"key_kind":${TEXT_KEY_KIND},"value":{"kind":"${kind}","value":`);
const HEADER_VALUES = {
  raw: valueOfKind('raw'),
  string: valueOfKind('string'),
  bool: valueOfKind('bool'),
  int: valueOfKind('int'),
  uint: valueOfKind('uint'),
  float: valueOfKind('float'),
};
const HEADER_END = literal('}}');

const kafkaHeaders = new RecordHeaders();
let keptOutput = new JsonOutput();

/**
 * Returns an object with `members`, which must not be empty, then the page's records or offsets, and then
 * `continuation`. A frame ends with a newline. The next call overwrites the result.
 */
export function writeJsonPage(
  members: object,
  format: FrameFormat,
  page: OpenPage,
  continuation: string,
  isFramed: boolean,
): Uint8Array {
  const output = keptOutput;
  output.length = 0;
  output.json(JSON.stringify(members));
  // Take back the closing brace.
  output.length -= 1;
  if (page.form === 'offsets') output.json(`,"offsets":${JSON.stringify(page.offsets())}`);
  else if (page.form !== 'count') {
    const writer = new RecordWriter(output, page.bytes, format, page.form === 'records');
    output.literal(RECORDS);
    for (let at = 0; at < page.recordCount; at += 1) {
      if (at > 0) output.literal(COMMA);
      writer.write(page.offset(at), page.position(at), page.position(at + 1));
    }
    output.literal(ARRAY_END);
  }
  output.json(`,"continuation":${JSON.stringify(continuation)}}${isFramed ? '\n' : ''}`);
  if (output.bytes.length > KEPT_BYTES_MAX) keptOutput = new JsonOutput();
  return output.bytes.subarray(0, output.length);
}

/** Writes the frames of one page: lines, or plain frames (`plain-frame.ts`), with or without their payloads. */
class RecordWriter {
  private readonly output: JsonOutput;
  private readonly frames: Uint8Array;
  private readonly view: DataView;
  private readonly format: FrameFormat;
  private readonly hasPayloads: boolean;

  constructor(output: JsonOutput, frames: Uint8Array, format: FrameFormat, hasPayloads: boolean) {
    this.output = output;
    this.frames = frames;
    this.view = new DataView(frames.buffer, frames.byteOffset, frames.length);
    this.format = format;
    this.hasPayloads = hasPayloads;
  }

  write(offset: number, start: number, end: number): void {
    const { output } = this;
    output.literal(OFFSET);
    output.unsigned(offset);
    if (this.format !== 'ndjson') this.writePlainFrame(start, end);
    else {
      output.literal(NO_TIMESTAMP);
      if (this.hasPayloads) this.writeBytes(PAYLOAD, start, end);
    }
    output.literal(OBJECT_END);
  }

  private writePlainFrame(start: number, end: number): void {
    const { output, frames, view } = this;
    const marks = readMarks(frames, start);
    const payloadStart = start + PLAIN_HEADER_BYTES;
    const headersStart = payloadStart + (this.hasPayloads ? view.getUint32(start + 52, true) : 0);
    let headersEnd = end;
    if (this.format === 'iggy') {
      this.writeId(start + 8);
      this.writeTimestamp(TIMESTAMP, start + 32);
      this.writeTimestamp(ORIGIN_TIMESTAMP, start + 40);
    } else {
      this.writeTimestamp(TIMESTAMP, start + 32);
      kafkaHeaders.read(frames, headersStart, end, (marks & MARK_KEY_LAST) !== 0);
      const { keyStart, keyBytes } = kafkaHeaders;
      if (keyBytes < 0) this.writeNull(KEY);
      else this.writeBytes(KEY, keyStart, keyStart + keyBytes);
      headersEnd = kafkaHeaders.end;
    }
    const beforeHeaders = output.length;
    if (!this.writeHeaders(headersStart, headersEnd, (marks & MARK_ODD_HEADERS) !== 0)) {
      output.length = beforeHeaders;
      this.writeBytes(HEADER_BLOCK, headersStart, headersEnd);
    }
    if ((marks & MARK_NULL_PAYLOAD) !== 0) this.writeNull(PAYLOAD);
    else if (this.hasPayloads) this.writeBytes(PAYLOAD, payloadStart, headersStart);
  }

  /** Returns false if the block is malformed. */
  private writeHeaders(start: number, end: number, isOdd: boolean): boolean {
    const { output, frames } = this;
    output.literal(HEADERS);
    for (let at = start; at < end;) {
      const valueAt = findFieldEnd(frames, at, end, isOdd);
      const next = valueAt < 0 ? -1 : findFieldEnd(frames, valueAt, end, isOdd);
      if (next < 0) return false;
      if (at > start) output.literal(COMMA);
      const beforeHeader = output.length;
      if (!this.writeUsualHeader(at, valueAt, next)) {
        output.length = beforeHeader;
        const decoded = replyHeaders(frames, at, next, isOdd);
        if (decoded === undefined) return false;
        output.json(JSON.stringify(decoded[0]));
      }
      at = next;
    }
    output.literal(ARRAY_END);
    return true;
  }

  /** Gives up and returns false unless the key is text, the value is bytes, text, a bool or a number, and no text needs an escape. */
  private writeUsualHeader(keyAt: number, valueAt: number, end: number): boolean {
    const { output, frames, view } = this;
    output.literal(HEADER_KEY);
    if (frames[keyAt] !== TEXT_KEY_KIND || !output.plainString(view, keyAt + FIELD_PREFIX_BYTES, valueAt)) return false;
    const kind = frames[valueAt]!;
    const start = valueAt + FIELD_PREFIX_BYTES;
    if (kind === HEADER_KIND_CODES.raw) this.writeBytes(HEADER_VALUES.raw, start, end);
    else if (kind === HEADER_KIND_CODES.string) {
      output.literal(HEADER_VALUES.string);
      if (!output.plainString(view, start, end)) return false;
    } else {
      const header = decodeFixed(kind, view, start, end);
      if (header === undefined) return false;
      output.literal(HEADER_VALUES[header.kind]);
      const value = replyValue(header);
      if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) output.unsigned(value);
      else output.json(JSON.stringify(value));
    }
    output.literal(HEADER_END);
    return true;
  }

  private writeId(at: number): void {
    const { output, view } = this;
    const low = readU53(view, at);
    output.literal(ID);
    if (Number.isSafeInteger(low) && readU53(view, at + 8) === 0) output.unsigned(low);
    else output.json(String((view.getBigUint64(at + 8, true) << 64n) | view.getBigUint64(at, true)));
    output.literal(QUOTE);
  }

  private writeTimestamp(name: Literal, at: number): void {
    const { output, view } = this;
    const microseconds = readU53(view, at);
    output.literal(name);
    if (Number.isSafeInteger(microseconds)) output.unsigned(microseconds);
    else output.json(`"${view.getBigUint64(at, true)}"`);
  }

  private writeBytes(name: Literal, start: number, end: number): void {
    this.output.literal(name);
    this.output.base64(this.view, start, end);
  }

  private writeNull(name: Literal): void {
    this.output.literal(name);
    this.output.literal(NULL);
  }
}
