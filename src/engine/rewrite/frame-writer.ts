/**
 * Writes the frame (the encoded bytes) of a rewritten record, in the same layout as the stored record: either a plain
 * frame (`segment/plain-frame.ts`), or a line of text, which is only a payload.
 * Call `begin`, write the payload, call `endPayload`, write the headers, and call `end`.
 */
import { TEXT_KEY_KIND } from '../../core/record/header-value.js';
import { MARK_KEY_LAST, MARK_NO_TIMESTAMP, MARK_ODD_HEADERS } from '../../core/record/record-marks.js';
import { Frame } from '../segment/frame.js';
import { readU32, writeU32 } from '../segment/little-endian.js';
import { PLAIN_MARKS_AT } from '../segment/plain-frame.js';
import { Splice } from './splice.js';

/** A header's name and its value are a *field* each: a kind, a length of four bytes, and the content. */
export const FIELD_HEAD_BYTES = 5;

/** A longer field sets MARK_ODD_HEADERS, the flag for records with an empty or long header name or value. */
const FIELD_BYTES_MAX = 255;

const CARRIAGE_RETURN = Uint8Array.of(0x0d);

const CHECKSUM_BYTES = 8;
const HEADERS_LENGTH_AT = 48;
const PAYLOAD_LENGTH_AT = 52;

/** Returns the end of the field at `at` of a valid header block. */
export function fieldEnd(bytes: Uint8Array, at: number): number {
  return at + FIELD_HEAD_BYTES + readU32(bytes, at + 1);
}

/** Returns the start of the record's key, which is the header block's last entry. Without a key, the block's end. */
export function keyEntryStart(bytes: Uint8Array, { headersStart, headersEnd, marks }: Frame): number {
  if ((marks & MARK_KEY_LAST) === 0) return headersEnd;
  let last = headersStart;
  for (let at = last; at < headersEnd; at = fieldEnd(bytes, fieldEnd(bytes, at))) last = at;
  return last;
}

export class FrameWriter {
  readonly out = new Splice();
  /** Where the new record lies in `out.bytes`. Valid until the next `begin`. */
  readonly frame = new Frame();
  /** True if the frame of a line has a carriage return after its payload. */
  private hasReturn = false;

  /** Starts a new frame with the stored record's offset, timestamp and flags (`marks`). */
  begin(bytes: Uint8Array, stored: Frame): void {
    const { out, frame } = this;
    out.begin(Infinity);
    out.copy(bytes, stored.frameStart, stored.payloadStart);
    frame.offset = stored.offset;
    frame.timestampHigh = stored.timestampHigh;
    frame.timestampLow = stored.timestampLow;
    frame.marks = stored.marks;
    frame.payloadStart = out.length;
    this.hasReturn = this.isLine && stored.frameEnd > stored.payloadEnd;
  }

  endPayload(): void {
    this.frame.payloadEnd = this.frame.headersStart = this.out.length;
  }

  /** Returns the position to give to `endField`, once the content is written. */
  beginField(kind: number): number {
    const at = this.out.reserve(FIELD_HEAD_BYTES);
    this.out.bytes[at] = kind;
    return at;
  }

  endField(at: number): void {
    const length = this.out.length - at - FIELD_HEAD_BYTES;
    writeU32(this.out.bytes, at + 1, length);
    if (length === 0 || length > FIELD_BYTES_MAX) this.frame.marks |= MARK_ODD_HEADERS;
  }

  end(): void {
    const { out, frame } = this;
    frame.headersEnd = out.length;
    if (this.hasReturn) out.copy(CARRIAGE_RETURN);
    frame.frameEnd = frame.next = out.length;
    if (this.isLine) return;
    // Zero the stored checksum. It no longer matches, and a consumer could use it to verify guesses of hidden values.
    for (let at = 0; at < CHECKSUM_BYTES; at++) out.bytes[at] = 0;
    writeU32(out.bytes, HEADERS_LENGTH_AT, frame.headersEnd - frame.headersStart);
    writeU32(out.bytes, PAYLOAD_LENGTH_AT, frame.payloadEnd - frame.payloadStart);
    writeU32(out.bytes, PLAIN_MARKS_AT, frame.marks);
  }

  /** Writes the stored record with one header appended. A line has no headers, so it is written unchanged. */
  writeWithHeader(bytes: Uint8Array, stored: Frame, name: string, value: string): void {
    const { out } = this;
    const keyStart = keyEntryStart(bytes, stored);
    this.begin(bytes, stored);
    out.copy(bytes, stored.payloadStart, stored.payloadEnd);
    this.endPayload();
    out.copy(bytes, stored.headersStart, keyStart);
    for (const text of this.isLine ? [] : [name, value]) {
      const field = this.beginField(TEXT_KEY_KIND);
      out.copy(Buffer.from(text));
      this.endField(field);
    }
    out.copy(bytes, keyStart, stored.headersEnd);
    this.end();
  }

  /** Writes a record that has only the stored one's offset and time, and this text as its payload. */
  writePlaceholder(bytes: Uint8Array, stored: Frame, text: string | Uint8Array): void {
    this.begin(bytes, stored);
    this.frame.marks &= MARK_NO_TIMESTAMP;
    this.hasReturn = false;
    this.out.copy(typeof text === 'string' ? Buffer.from(text) : text);
    this.endPayload();
    this.end();
  }

  private get isLine(): boolean {
    return this.frame.payloadStart === 0;
  }
}
