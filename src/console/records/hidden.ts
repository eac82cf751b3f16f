/** Finds the characters that could disguise a value: those that draw nothing, look like a space or turn text around. */

/** An emoji keeps its selector and its joiners. */
const IN_EMOJI = String.raw`(?<=\p{ExtPict})\ufe0f|(?<=[\p{ExtPict}\p{EMod}\ufe0f])\u200d(?=\p{ExtPict})`;

/** Matches a run of them, as its only group. */
export const HIDDEN = new RegExp(String.raw`((?:(?! |${IN_EMOJI})[\p{Cc}\p{Cs}\p{Z}\p{DI}])+)`, 'gu');

/** Writes them as the escapes that CEL reads inside quotes. */
export function escaped(text: string): string {
  return text.replace(HIDDEN, (run) => Array.from(run, escapeOf).join(''));
}

export function escapeOf(char: string): string {
  const hex = char.codePointAt(0)!.toString(16);
  return char.length === 1 ? `\\u${hex.padStart(4, '0')}` : `\\U${hex.padStart(8, '0')}`;
}
