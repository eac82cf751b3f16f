/**
 * Cuts the base64 of inline segments out of a JSON body, so that megabytes of it never become a string.
 *
 * It doesn't parse. It decodes whatever looks like `"bytes":"…"`, and leaves a mark in its place. The guess was right
 * only if the parser then finds every mark as a segment's `bytes`.
 */
import { randomUUID } from 'node:crypto';
import { decodeBase64 } from '../core/base64.js';
import { SEGMENTS_PER_SCAN_MAX } from '../core/limits/limits.js';
import { WORKER_BODY_BYTES_MIN } from '../core/limits/service-limits.js';

/** No caller can send it, because it never leaves the process. */
export const CUT_MARK: string = randomUUID();
const MARK_BYTES = Buffer.from(CUT_MARK);

const NAME = Buffer.from('"bytes"');
const QUOTE = 0x22;

/** What lies between the name and its text. No encoder puts more white space there than fits the length. */
const GAP = /^\s*:\s*"/;
const GAP_BYTES_MAX = 16;

/** Bounds the search. A schema may have the name too, as a type. */
const NAMES_MAX = 4 * SEGMENTS_PER_SCAN_MAX;

/** After a wrong guess the rest is parsed twice, which this keeps to about 20 ms. */
const REST_BYTES_MAX = 1024 * 1024;

/** Strings of this length die young, and stay in the CPU's cache. */
const PIECE_BYTES = 32 * 1024;

/** As in `\u002B`. */
const ESCAPE_LENGTH_MAX = 6;

export interface CutBody {
  readonly rest: Buffer;
  /** Views of the room, in the order of their marks. */
  readonly segments: readonly Buffer[];
}

/** Returns the most bytes that a body's segments can have, or 0 if it doesn't seem to have any. */
export function roomNeededBy(body: Buffer): number {
  // PERF: searching 8 MiB with many quotes would stop the main thread for 50 to 125 ms.
  return body.length >= WORKER_BODY_BYTES_MIN || body.includes(NAME) ? Math.ceil(body.length * 0.75) : 0;
}

/** Decodes into `room`, and leaves `body` as it is. Returns undefined if anything is unusual. */
export function cutSegments(body: Buffer, room: Buffer, restBytesMax: number = REST_BYTES_MAX): CutBody | undefined {
  const rest: Buffer[] = [];
  const segments: Buffer[] = [];
  let [restFrom, restBytes, usedBytes, names] = [0, body.length, 0, 0];
  for (let at = body.indexOf(NAME); at >= 0; at = body.indexOf(NAME, at)) {
    names += 1;
    if (names > NAMES_MAX) return undefined;
    at += NAME.length;
    const gap = GAP.exec(body.toString('latin1', at, at + GAP_BYTES_MAX));
    if (gap === null) continue;
    const start = at + gap[0].length;
    const end = body.indexOf(QUOTE, start);
    const segment = end < 0 ? undefined : decodeInPieces(body.subarray(start, end), room.subarray(usedBytes));
    if (segment === undefined) return undefined;
    segments.push(segment);
    rest.push(body.subarray(restFrom, start), MARK_BYTES);
    usedBytes += segment.length;
    restBytes -= end - start;
    at = restFrom = end;
  }
  if (restBytes > restBytesMax) return undefined;
  return { rest: Buffer.concat([...rest, body.subarray(restFrom)]), segments };
}

/** Decodes the inside of a JSON string. Returns undefined unless that is valid base64. */
function decodeInPieces(text: Buffer, room: Buffer): Buffer | undefined {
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
    if ((!isLast && groups.endsWith('=')) || decodeBase64(groups, allocate) === undefined) return undefined;
    carried = piece.slice(groups.length);
  }
  return room.subarray(0, usedBytes);
}

/** Some encoders escape `/`, `+` or `=`. An invalid escape stays, and so is invalid base64. */
function unescaped(written: string): string {
  try {
    return written.includes('\\') ? (JSON.parse(`"${written}"`) as string) : written;
  } catch {
    return written;
  }
}
