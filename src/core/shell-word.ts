/** Quotes the words of commands that we print as advice. */
import { escaped } from './safe-text.js';

/** Returns `text` as one word of a POSIX shell, in quotes only if it needs them. */
export function shellWord(text: string): string {
  if (/^[\w.:/-]+$/.test(text)) return text;
  // Unprintable characters are written as `$'\xNN'`, because a shell would take a `\u` escape as plain text.
  const spelt = (one: string): string =>
    escaped(one) === one ? one : `'$'${encodeURIComponent(one).replaceAll('%', '\\x')}''`;
  return `'${Array.from(text.replaceAll("'", `'\\''`), spelt).join('')}'`;
}

/** A command to paste into a shell. `names` are users' text, and stay arguments even if one looks like an option. */
export function commandText(command: string, names: readonly string[], ...options: readonly string[]): string {
  const words = names.map(shellWord);
  const rest = names.some((name) => name.startsWith('-')) ? [...options, '--', ...words] : [...words, ...options];
  return [command, ...rest].join(' ');
}
