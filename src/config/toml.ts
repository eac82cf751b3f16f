/** Reads and writes the TOML of files that hold no secrets. */
import { parse, TomlError } from 'smol-toml';
import { refuse } from '../core/error-codes.js';

/** What a terminal, an editor or git might act on, change or hide. */
const UNSEEN = /[\p{Cc}\p{Cf}\u2028\u2029]/gu;

/** A byte order mark and CRLF change nothing, not even in a text of several lines. Integers stay exact. */
export function parseToml(text: string): Record<string, unknown> {
  try {
    return parse(text.replace(/^\uFEFF/, '').replaceAll('\r\n', '\n'), { integersAsBigInt: 'asNeeded' });
  } catch (thrown) {
    if (!(thrown instanceof TomlError)) throw thrown;
    return refuse('invalid_request', `Line ${thrown.line}, column ${thrown.column}: ${thrown.message.trimEnd()}`);
  }
}

export function tomlKey(name: string): string {
  return /^[\w-]+$/.test(name) ? name : escaped(name);
}

/** The library would escape every quote of a filter. Here a text stays as it is wherever TOML allows that. */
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
