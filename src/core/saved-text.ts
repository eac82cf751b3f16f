/**
 * Decodes a file that a person has saved, such as settings, a filter or a secret. Notepad may begin it with a byte order
 * mark, and PowerShell's `>` writes UTF-16.
 *
 * Invariant: no character is guessed or replaced, and a fault never repeats the content.
 */
import { isUtf8 } from 'node:buffer';

const SAVE = 'Save it as UTF-8';

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark, and drops the mark. A `fault` is the rest of a sentence that starts
 * with the file's name, such as "is damaged UTF-16. Save it as UTF-8". It has no final full stop.
 */
export function savedText(bytes: Uint8Array): string | { readonly fault: string } {
  const all = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const start = all.toString('hex', 0, 4);
  if (/^(fffe0000|0000feff)/.test(start)) return { fault: `is saved as UTF-32. ${SAVE}` };
  if (/^(fffe|feff)/.test(start)) return utf16Text(all) ?? { fault: `is damaged UTF-16. ${SAVE}` };
  // Every other byte of ASCII text is zero.
  if (/^(00(?!00)..|(?!00)..00)/.test(start)) return { fault: `is UTF-16 without a byte order mark. ${SAVE}` };
  if (isUtf8(all)) return all.toString().replace(/^\uFEFF/, '');
  return { fault: `is not UTF-8: line ${firstBadLine(all)} may be in Windows-1252. ${SAVE}` };
}

/** Returns undefined if the last character is cut off, or half of a pair has no partner. */
function utf16Text(bytes: Buffer): string | undefined {
  if (bytes.length % 2 !== 0) return undefined;
  const text = (bytes[0] === 0xff ? bytes : Buffer.from(bytes).swap16()).toString('utf16le', 2);
  return /\p{Surrogate}/u.test(text) ? undefined : text;
}

function firstBadLine(bytes: Buffer): number {
  for (let line = 1, start = 0; ; line += 1) {
    const end = bytes.indexOf('\n', start);
    if (end < 0 || !isUtf8(bytes.subarray(start, end))) return line;
    start = end + 1;
  }
}
