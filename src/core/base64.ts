/**
 * Decodes the base64 of requests: the standard alphabet, with padding and no white space.
 *
 * Node's decoder refuses nothing. But it skips a wrong ASCII character or stops there, which shows in the result's
 * length. That is many times faster than a regex over the text.
 */

/** Padding shortens the result too, so the last four characters are checked apart. */
const LAST_GROUP = /^[A-Za-z0-9+/]*={0,2}$/;

/** Returns the bytes, in memory from `allocate`, or undefined if the text is invalid. */
export function decodeBase64(
  text: string,
  allocate: (length: number) => Buffer = Buffer.allocUnsafe,
): Buffer | undefined {
  const last = text.slice(-4);
  if (text.length % 4 !== 0 || !LAST_GROUP.test(last)) return undefined;
  // Node would also accept the URL-safe alphabet, and would use the low byte of a non-ASCII character.
  if (text.includes('-') || text.includes('_') || Buffer.byteLength(text) !== text.length) return undefined;
  const length = Buffer.byteLength(text, 'base64');
  const bytes = allocate(length);
  const groups = text.slice(0, -4);
  const written = bytes.write(groups, 'base64');
  if (written !== (groups.length / 4) * 3) return undefined;
  return written + bytes.write(last, written, 'base64') === length ? bytes : undefined;
}
