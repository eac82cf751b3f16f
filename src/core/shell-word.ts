/** Returns `text` as one word of a POSIX shell, in quotes only if it needs them. For commands that we print as advice. */
export function shellWord(text: string): string {
  return /^[\w.:/-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}

/** A command to paste into a shell. `names` are users' text, and stay arguments even if one looks like an option. */
export function commandText(command: string, names: readonly string[], ...options: readonly string[]): string {
  const words = names.map(shellWord);
  const rest = names.some((name) => name.startsWith('-')) ? [...options, '--', ...words] : [...words, ...options];
  return [command, ...rest].join(' ');
}
