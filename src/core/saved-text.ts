/**
 * Decodes a file that a person has saved, such as settings, a filter or a secret. Notepad may begin it with a byte order
 * mark, and PowerShell's `>` writes UTF-16.
 *
 * Invariant: no character is guessed or replaced, and a fault never repeats the content.
 */

const SAVE = 'Save it as UTF-8';

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark, and drops the mark. A `fault` is the rest of a sentence that starts
 * with the file's name, such as "is damaged UTF-16. Save it as UTF-8". It has no final full stop.
 */
export function savedText(bytes: Uint8Array): string | { readonly fault: string } {
  const [first, second] = bytes;
  const encoding =
    first === 0xff && second === 0xfe ? 'utf-16le' : first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
  try {
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
    // ASCII in a wider encoding decodes without an error, but has a zero byte beside each character.
    return text.slice(0, 2).includes('\0')
      ? { fault: `is UTF-32, or UTF-16 without a byte order mark. ${SAVE}` }
      : text;
  } catch {
    return { fault: `${encoding === 'utf-8' ? 'is not UTF-8' : 'is damaged UTF-16'}. ${SAVE}` };
  }
}
