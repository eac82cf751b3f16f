/** Returns the position after a UTF-8 byte order mark at `start`, or `start` if there is none. */
export function pastByteOrderMark(bytes: Uint8Array, start = 0, end = bytes.length): number {
  const hasMark = bytes[start] === 0xef && end - start >= 3 && bytes[start + 1] === 0xbb && bytes[start + 2] === 0xbf;
  return hasMark ? start + 3 : start;
}
