/**
 * Writes a JSON page piece by piece into a reused buffer.
 *
 * Invariant: the bytes are those that `JSON.stringify` gives for the same page as an object.
 */
import { REUSED_PAGE_BYTES_MAX } from '../../../core/limits/limits.js';
import type { FrameFormat } from '../../segment/formats.js';
import type { StoredHeader } from '../../segment/header-block.js';
import { base64Of, replyHeader } from '../../segment/header-reply.js';
import { JsonOutput, literal } from './json-output.js';
import type { OpenPage } from './page.js';
import { type Name, type RecordOutput, type Source, writeRecords } from './record-writer.js';

/** A full page of the default size fits, even if its records are so short that they take four times as much in JSON. */
const KEPT_BYTES_MAX = 4 * REUSED_PAGE_BYTES_MAX;

/** PERF: Node's encoder is faster for each byte, but calling it takes as long as encoding this many bytes here. */
const NATIVE_BASE64_BYTES_MIN = 96;

const RECORD_START = literal('{"offset":');
const HEADER_START = literal('{"key":');
const HEADER_END = literal('}}');
const NULL = literal('null');

const COMMA = 0x2c;
const ARRAY_START = 0x5b;
const ARRAY_END = 0x5d;
const OBJECT_END = 0x7d;
const QUOTE = 0x22;

class JsonRecordOutput extends JsonOutput implements RecordOutput {
  separate(): void {
    this.byte(COMMA);
  }

  beginRecord(): void {
    this.literal(RECORD_START);
  }

  endRecord(): void {
    this.byte(OBJECT_END);
  }

  name({ json }: Name): void {
    this.literal(json);
  }

  largeInteger(value: bigint): void {
    this.decimalText(value);
  }

  decimalText(value: number | bigint): void {
    this.byte(QUOTE);
    if (typeof value === 'number') this.unsigned(value);
    else this.ascii(String(value));
    this.byte(QUOTE);
  }

  scalar(value: boolean | number | string | null): void {
    if (value === null) this.literal(NULL);
    else this.json(JSON.stringify(value));
  }

  beginHeaders(): void {
    this.byte(ARRAY_START);
  }

  endHeaders(): void {
    this.byte(ARRAY_END);
  }

  beginHeader(): void {
    this.literal(HEADER_START);
  }

  headerKind({ json }: Name): void {
    this.literal(json);
  }

  rawHeaderValue(source: Source, start: number, end: number): void {
    this.binary(source, start, end);
  }

  endHeader(): void {
    this.literal(HEADER_END);
  }

  header(header: StoredHeader): void {
    this.json(JSON.stringify(replyHeader(header, base64Of)));
  }

  binary({ buffer, view }: Source, start: number, end: number): void {
    this.byte(QUOTE);
    if (end - start >= NATIVE_BASE64_BYTES_MIN) this.ascii(buffer.toString('base64', start, end));
    else if (end > start) this.base64(view, start, end);
    this.byte(QUOTE);
  }

  headerText({ view }: Source, start: number, end: number): boolean {
    return this.plainString(view, start, end);
  }
}

let keptOutput = new JsonRecordOutput();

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
    output.json(',"records":[');
    writeRecords(output, format, page);
    output.json(']');
  }
  output.json(`,"continuation":${JSON.stringify(continuation)}}${isFramed ? '\n' : ''}`);
  if (output.bytes.length > KEPT_BYTES_MAX) keptOutput = new JsonRecordOutput();
  return output.bytes.subarray(0, output.length);
}
