/**
 * Decodes the base64 of requests: the standard alphabet, with padding and no white space.
 *
 * Node's decoder refuses nothing, so we encode its result again and compare. That is several times faster than a regex
 * over the text.
 */

/** Characters at a time: a multiple of 4, and few enough that the compared copy stays in the CPU's cache. */
const PIECE_LENGTH = 32 * 1024;

/** The last four characters may have unused bits set, as in `QR==`, which encoding wouldn't give back. */
const LAST_GROUP = /^[A-Za-z0-9+/]*={0,2}$/;

/** Returns the bytes, in memory from `allocate`, or undefined if the text is invalid. */
export function decodeBase64(
  text: string,
  allocate: (length: number) => Buffer = Buffer.allocUnsafe,
): Buffer | undefined {
  const last = text.slice(-4);
  if (text.length % 4 !== 0 || !LAST_GROUP.test(last)) return undefined;
  const groups = text.slice(0, -4);
  const bytes = allocate(Buffer.byteLength(text, 'base64'));
  let at = 0;
  for (let from = 0; from < groups.length; from += PIECE_LENGTH) {
    const piece = groups.slice(from, from + PIECE_LENGTH);
    const end = at + (piece.length / 4) * 3;
    bytes.write(piece, at, 'base64');
    if (bytes.toString('base64', at, end) !== piece) return undefined;
    at = end;
  }
  bytes.write(last, at, 'base64');
  return bytes;
}
