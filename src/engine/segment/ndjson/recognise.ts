/** Detects whether a segment contains lines of text, and whether a line without a newline is complete. */
import type { SegmentHead } from '../head.js';

/** JSON text has no control characters but white space. */
export function isText({ bytes }: SegmentHead): boolean {
  // PERF: a callback for each byte is slow in cold code, and this runs several times for each of many small files.
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]!;
    if (byte < 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09) return false;
  }
  return bytes.length > 0;
}

const [QUOTE, BACKSLASH, OPEN_BRACE, CLOSE_BRACE] = Buffer.from('"\\{}');
const WHITE_SPACE: ReadonlySet<number> = new Set(Buffer.from(' \t\r\n'));

/**
 * True if the line is one JSON object with its closing brace, so that a writer can only add the newline. Other values
 * may be the start of a longer line, as `12` is of `123`, and `[1]` of `[1] started`. It doesn't validate the object.
 */
export function isWholeObject(line: Uint8Array): boolean {
  const start = line.findIndex((byte) => !WHITE_SPACE.has(byte));
  const second = line.find((byte, at) => at > start && !WHITE_SPACE.has(byte));
  if (line[start] !== OPEN_BRACE || (second !== QUOTE && second !== CLOSE_BRACE)) return false;
  for (let at = start, depth = 0, isInString = false; at < line.length; at++) {
    const byte = line[at];
    if (byte === QUOTE) isInString = !isInString;
    else if (isInString) at += Number(byte === BACKSLASH);
    else if (byte === OPEN_BRACE) depth += 1;
    else if (byte === CLOSE_BRACE && --depth === 0) return line.subarray(at + 1).every((rest) => WHITE_SPACE.has(rest));
  }
  return false;
}
