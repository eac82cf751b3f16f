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
  // Every other byte of ASCII text is zero.
  if (/^(00(?!00)..|(?!00)..00)/.test(start)) return { fault: `is UTF-16 without a byte order mark. ${SAVE}` };
  const encoding = start.startsWith('fffe') ? 'utf-16le' : start.startsWith('feff') ? 'utf-16be' : 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(all);
  } catch {
    if (encoding !== 'utf-8') return { fault: `is damaged UTF-16. ${SAVE}` };
    return { fault: `is not UTF-8: line ${firstBadLine(all)} may be in Windows-1252. ${SAVE}` };
  }
}

function firstBadLine(bytes: Buffer): number {
  for (let line = 1, start = 0; ; line += 1) {
    const end = bytes.indexOf('\n', start);
    if (end < 0 || !isUtf8(bytes.subarray(start, end))) return line;
    start = end + 1;
  }
}
