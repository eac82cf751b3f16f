/** A UUID as 16 bytes, and as people write it: 32 hex digits in groups of 8, 4, 4, 4 and 12 (RFC 9562). */

export const UUID_BYTES = 16;
export const UUID_TEXT_BYTES = 36;

const HEX_DIGITS = new TextEncoder().encode('0123456789abcdef');
const HYPHEN = 0x2d;

/** Writes the UUID in the 16 bytes from `from[start]` to `to[at]`, in lower case. */
export function writeUuid(from: ArrayLike<number>, start: number, to: Uint8Array, at: number): void {
  for (let index = 0; index < UUID_BYTES; index++) {
    if (index === 4 || index === 6 || index === 8 || index === 10) to[at++] = HYPHEN;
    to[at++] = HEX_DIGITS[from[start + index]! >> 4]!;
    to[at++] = HEX_DIGITS[from[start + index]! & 15]!;
  }
}

export function uuidText(bytes: Uint8Array): string {
  const text = Buffer.alloc(UUID_TEXT_BYTES);
  writeUuid(bytes, 0, text, 0);
  return text.toString();
}

/** Returns the bytes of a whole UUID in either case, or undefined for any other text. */
export function uuidBytes(text: string): Uint8Array | undefined {
  const isUuid = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text);
  return isUuid ? Buffer.from(text.replaceAll('-', ''), 'hex') : undefined;
}

/** False if no UUID contains the text, in any case. */
export function mayBeInUuid(text: string): boolean {
  return text.length <= UUID_TEXT_BYTES && /^[-\da-f]*$/i.test(text);
}
