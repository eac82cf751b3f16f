/**
 * The fast parser of JSON request bodies. It works on the bytes: a list of records goes straight into the binary record
 * format (frames), and megabytes of base64 never become one string.
 *
 * Invariant: it returns what the ordinary parser (`body.ts`) would, or gives up. So only the ordinary parser writes
 * error messages, and a request's errors are always found in the same order.
 */
import { isUtf8 } from 'node:buffer';
import { decodeBase64 } from '../../core/base64.js';
import { Refusal } from '../../core/error-codes.js';
import { JSON_VALUES_MAX, SEGMENTS_PER_SCAN_MAX } from '../../core/limits/limits.js';
import { tryParseJson } from '../../core/json/is-json.js';
import {
  CLOSE_ARRAY,
  END_OF_TEXT,
  GIVE_UP,
  JsonCursor,
  OPEN_ARRAY,
  OPEN_OBJECT,
  QUOTE,
} from '../segment/list/json-cursor.js';
import { JsonRecords } from '../segment/list/json-records.js';
import { EXACT_BODY_MEMBERS, FILTER_HOLDERS } from '../../api/exact-members.js';
import { type FilterListHint, locate } from '../../api/filter-list-range.js';
import type { SegmentArena } from './segment-room.js';

/** Base64 is decoded in pieces of this size, which are cheap to garbage-collect and stay in the CPU's cache. */
const PIECE_BYTES = 32 * 1024;

/** As in `\u002B`. */
const ESCAPE_LENGTH_MAX = 6;

/**
 * Parses a body, and decodes its inline log segments into `room`. Returns undefined if the ordinary parser must take
 * over, or after `workBytesMax` bytes, not counting the segments' `bytes` and a cached list of filters.
 */
export function readJsonFast(
  { buffer, byteOffset, length }: Uint8Array,
  room: SegmentArena,
  hint?: FilterListHint,
  workBytesMax: number = length,
): unknown {
  const bytes = Buffer.from(buffer, byteOffset, length);
  if (!isUtf8(bytes)) return undefined;
  try {
    return new Reader(new JsonCursor(bytes, workBytesMax), room, hint).readWhole();
  } catch (thrown) {
    if (thrown === GIVE_UP || thrown instanceof Refusal) return undefined;
    throw thrown;
  }
}

class Reader {
  readonly #cursor: JsonCursor;
  readonly #room: SegmentArena;
  readonly #hint: FilterListHint | undefined;

  constructor(cursor: JsonCursor, room: SegmentArena, hint: FilterListHint | undefined) {
    this.#cursor = cursor;
    this.#room = room;
    this.#hint = hint;
  }

  readWhole(): unknown {
    const cursor = this.#cursor;
    const body = cursor.object((name) => this.#bodyMember(name));
    if (cursor.peek() !== END_OF_TEXT || cursor.at > cursor.giveUpAt || cursor.values > JSON_VALUES_MAX) throw GIVE_UP;
    return body;
  }

  #bodyMember(name: string): unknown {
    const cursor = this.#cursor;
    if (name === 'segments' && cursor.peek() === OPEN_ARRAY) return this.#segments();
    if (name === 'records' && this.#room.isOfBatch) return this.#segmentMember(name);
    if (name === 'filters' && cursor.peek() === OPEN_ARRAY) return this.#filters();
    if (FILTER_HOLDERS.includes(name)) return this.#filterHolder(1);
    return EXACT_BODY_MEMBERS.includes(name) ? cursor.source(1) : cursor.plain(1);
  }

  #filters(): unknown[] {
    const cursor = this.#cursor;
    const { at: position, values } = cursor;
    const known = this.#hint?.known;
    if (known?.position === position) {
      cursor.at += known.length;
      cursor.giveUpAt += known.length;
      cursor.values += known.values;
      return locate([], known, true);
    }
    const entries = cursor.array(() => this.#filterHolder(2));
    if (this.#hint === undefined) return entries;
    return locate(entries, { position, length: cursor.at - position, values: cursor.values - values }, false);
  }

  /** Reads a value whose member `filter` stays JSON text. */
  #filterHolder(depth: number): unknown {
    const cursor = this.#cursor;
    if (cursor.peek() !== OPEN_OBJECT) return cursor.plain(depth);
    return cursor.object((name) => (name === 'filter' ? cursor.source(depth + 1) : cursor.plain(depth + 1)));
  }

  #segments(): unknown[] {
    const cursor = this.#cursor;
    let count = 0;
    return cursor.array(() => {
      count += 1;
      if (count > SEGMENTS_PER_SCAN_MAX) throw GIVE_UP;
      return cursor.object((name) => this.#segmentMember(name));
    });
  }

  #segmentMember(name: string): unknown {
    const cursor = this.#cursor;
    if (name === 'bytes' && cursor.peek() === QUOTE) return this.#segmentBytes();
    if (name !== 'records' || cursor.peek() !== OPEN_ARRAY) return cursor.plain(3);
    // The list needs no JSON pointer, because its errors are discarded.
    return cursor.enter(OPEN_ARRAY, CLOSE_ARRAY) ? this.#room.takeList('', new JsonRecords(cursor)) : [];
  }

  #segmentBytes(): Buffer {
    const cursor = this.#cursor;
    cursor.countValue();
    const start = cursor.at + 1;
    const end = cursor.bytes.indexOf(QUOTE, start);
    if (end < 0) throw GIVE_UP;
    const text = cursor.bytes.subarray(start, end);
    const bytes = this.#room.takeWritten(Math.ceil(text.length * 0.75), (free) => decodeInPieces(text, free));
    cursor.at = end + 1;
    cursor.giveUpAt += text.length;
    return bytes;
  }
}

/** Decodes the inside of a JSON string. Gives up unless that is valid base64. */
function decodeInPieces(text: Buffer, room: Buffer): Buffer {
  let usedBytes = 0;
  const allocate = (length: number): Buffer => room.subarray(usedBytes, (usedBytes += length));
  // Escapes can make a piece end inside a group of four characters.
  let carried = '';
  for (let at = 0; at < text.length;) {
    let written = text.toString('latin1', at, at + PIECE_BYTES);
    const isLast = at + written.length === text.length;
    const lateEscapeAt = isLast ? -1 : written.indexOf('\\', written.length - ESCAPE_LENGTH_MAX);
    if (lateEscapeAt >= 0) written = written.slice(0, lateEscapeAt);
    at += written.length;
    const piece = carried + unescaped(written);
    const groups = isLast ? piece : piece.slice(0, piece.length - (piece.length % 4));
    if ((!isLast && groups.endsWith('=')) || decodeBase64(groups, allocate) === undefined) throw GIVE_UP;
    carried = piece.slice(groups.length);
  }
  return room.subarray(0, usedBytes);
}

/** Some encoders escape `/`, `+` or `=`. An invalid escape stays, and so is invalid base64. */
function unescaped(written: string): string {
  return written.includes('\\') ? ((tryParseJson(`"${written}"`) as string | undefined) ?? written) : written;
}
