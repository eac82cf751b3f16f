/** Returns `text` as one word of a POSIX shell, in quotes only if it needs them. For commands that we print as advice. */
export function shellWord(text: string): string {
  return /^[\w.:/-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
