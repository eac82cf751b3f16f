/**
 * Writes a MessagePack page whose records are maps, piece by piece into a reused buffer.
 *
 * Invariant: the bytes are those that `encodeMsgpack` makes of the same page as an object.
 */
import { isUtf8 } from 'node:buffer';
import { packed } from '../../../api/msgpack.js';
import { MsgpackWriter } from '../../../api/msgpack-writer.js';
import { REUSED_PAGE_BYTES_MAX } from '../../../core/limits/limits.js';
import { TEXT_KEY_KIND } from '../../../core/record/header-value.js';
import { copyToPage } from '../../segment/copy-chunk.js';
import type { FrameFormat } from '../../segment/formats.js';
import type { StoredHeader } from '../../segment/header-block.js';
import { base64Of, replyHeader } from '../../segment/header-reply.js';
import type { OpenPage } from './page.js';
import { type Name, type RecordOutput, type Source, writeRecords } from './record-writer.js';

/** A full page of the default size fits, even if the names of the members take as much again. */
const KEPT_BYTES_MAX = 2 * REUSED_PAGE_BYTES_MAX;

class MsgpackRecordOutput extends MsgpackWriter implements RecordOutput {
  /** True if the bytes in a header are `bin`. Otherwise they are base64, as in JSON. */
  hasBinaryHeaders = false;

  separate(): void {}

  beginRecord(): void {
    this.map(0);
    this.text('offset');
  }

  endRecord(start: number, memberCount: number): void {
    // A record has fewer than 16 members, so their number is part of the map's first byte.
    this.bytes[start]! |= memberCount;
  }

  name({ text }: Name): void {
    this.text(text);
  }

  largeInteger(value: bigint): void {
    this.unsigned(value);
  }

  decimalText(value: number | bigint): void {
    this.text(String(value));
  }

  scalar(value: boolean | number | string | null): void {
    if (value === null) this.nil();
    else this.raw(packed(value));
  }

  binary(source: Source, start: number, end: number): void {
    this.bin(end - start);
    this.copy(source, start, end);
  }

  headerText(source: Source, start: number, end: number): boolean {
    const { bytes } = source;
    let allBits = 0;
    for (let at = start; at < end; at += 1) allBits |= bytes[at]!;
    this.str(end - start);
    this.copy(source, start, end);
    return allBits < 0x80 || isUtf8(bytes.subarray(start, end));
  }

  beginHeaders(): void {
    this.list(0);
  }

  endHeaders(start: number, count: number): void {
    if (count < 16) return void (this.bytes[start]! |= count);
    // The start of a longer list takes more than the one byte that it got.
    const headers = this.bytes.slice(start + 1, this.length);
    this.length = start;
    this.list(count);
    this.raw(headers);
  }

  beginHeader(): void {
    this.map(3);
    this.text('key');
  }

  headerKind({ text }: Name): void {
    this.text('key_kind');
    this.unsigned(TEXT_KEY_KIND);
    this.text('value');
    this.map(2);
    this.text('kind');
    this.text(text);
    this.text('value');
  }

  rawHeaderValue(source: Source, start: number, end: number): void {
    if (this.hasBinaryHeaders) this.binary(source, start, end);
    else this.text(source.buffer.toString('base64', start, end));
  }

  endHeader(): void {}

  header(header: StoredHeader): void {
    this.raw(packed(replyHeader(header, (bytes) => (this.hasBinaryHeaders ? bytes : base64Of(bytes)))));
  }

  private copy({ bytes }: Source, start: number, end: number): void {
    this.reserve(end - start);
    this.length = copyToPage(bytes, start, end - start, this.bytes, this.length);
  }
}

const output = new MsgpackRecordOutput(KEPT_BYTES_MAX);

/** Returns a map with `members`, then the page's records, and then `continuation`. The next call overwrites it. */
export function writeMsgpackPage(
  members: object,
  format: FrameFormat,
  page: OpenPage,
  continuation: string,
  hasBinaryHeaders: boolean,
): Uint8Array {
  output.length = 0;
  output.hasBinaryHeaders = hasBinaryHeaders;
  output.beginMap(members, 2);
  output.text('records');
  output.list(page.recordCount);
  writeRecords(output, format, page);
  output.text('continuation');
  output.text(continuation);
  return output.finish();
}
