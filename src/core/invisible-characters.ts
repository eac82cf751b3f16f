/**
 * Names the characters that look like a space or like nothing, for messages. They come with text that is copied from a
 * web page or a chat, and a message that only quotes the text would seem to refuse a correct one.
 */

const INVISIBLE = /(?! )[\p{Z}\p{Cf}]/u;

/** Returns, for example, `a no-break space (U+00A0)` for the first such character, or undefined if there is none. */
export function findInvisible(text: string): string | undefined {
  const [character] = INVISIBLE.exec(text) ?? [];
  if (character === undefined) return undefined;
  const code = character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0');
  if (/[\u00a0\u2007\u202f]/.test(character)) return `a no-break space (U+${code})`;
  return `${/\p{Zs}/u.test(character) ? 'a special space' : 'an invisible character'} (U+${code})`;
}
