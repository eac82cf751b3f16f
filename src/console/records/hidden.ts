/** Finds characters that could disguise a value: invisible ones, look-alikes of a space, and bidi controls. */

/** Variation selectors and zero-width joiners inside an emoji, which are left as they are. */
const IN_EMOJI = String.raw`(?<=\p{ExtPict})\ufe0f|(?<=[\p{ExtPict}\p{EMod}\ufe0f])\u200d(?=\p{ExtPict})`;

/** Matches a run of such characters, as its only capture group. */
export const HIDDEN = new RegExp(String.raw`((?:(?! |${IN_EMOJI})[\p{Cc}\p{Cs}\p{Z}\p{DI}])+)`, 'gu');

/** Replaces such characters by the `\u` escapes that CEL reads inside quotes. */
export function escaped(text: string): string {
  return text.replace(HIDDEN, (run) => Array.from(run, escapeOf).join(''));
}

export function escapeOf(char: string): string {
  const hex = char.codePointAt(0)!.toString(16);
  return char.length === 1 ? `\\u${hex.padStart(4, '0')}` : `\\U${hex.padStart(8, '0')}`;
}
