/** Reads and writes the TOML of files that hold no secrets, and says where any TOML file is invalid. */
import { parse, TomlError } from 'smol-toml';
import { refuse } from '../core/error-codes.js';
import { findInvisible } from '../core/invisible-characters.js';

/** Control and other invisible characters, which a terminal, an editor or git might act on, change or hide. */
const UNSEEN = /[\p{Cc}\p{Cf}\u2028\u2029]/gu;

/** Ignores a byte order mark and reads CRLF as LF, also inside multi-line strings. Large integers stay exact. */
export function parseToml(text: string): Record<string, unknown> {
  try {
    return parse(text.replace(/^\uFEFF/, '').replaceAll('\r\n', '\n'), { integersAsBigInt: 'asNeeded' });
  } catch (thrown) {
    if (!(thrown instanceof TomlError)) throw thrown;
    return refuse('invalid_request', `Line ${locateTomlError(text, thrown)}: ${thrown.message.trimEnd()}`);
  }
}

/** Returns what follows the word "line", such as `3, column 7`. It repeats nothing of the line, which may be secret. */
export function locateTomlError(text: string, { line, column }: TomlError): string {
  const invisible = findInvisible(text.replace(/^\uFEFF/, '').split('\n')[line - 1] ?? '');
  return `${line}, column ${column}${invisible === undefined ? '' : `, on a line with ${invisible}`}`;
}

export function tomlKey(name: string): string {
  return /^[\w-]+$/.test(name) ? name : escaped(name);
}

/**
 * Writes a TOML value. smol-toml would escape every quote in a filter, so this uses a literal string for a text with
 * quotes or backslashes wherever TOML allows that.
 */
export function tomlValue(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(tomlValue).join(', ')}]`;
  if (typeof value !== 'string') return String(value);
  if (!/["\\]/.test(value) || value.search(UNSEEN) >= 0 || /'''|^'|'$/.test(value)) return escaped(value);
  return value.includes("'") ? `'''${value}'''` : `'${value}'`;
}

function escaped(text: string): string {
  const escape = (one: string): string => `\\U${one.codePointAt(0)!.toString(16).padStart(8, '0')}`;
  return JSON.stringify(text).replaceAll(UNSEEN, escape);
}
