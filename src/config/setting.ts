/**
 * The kinds of settings: how each is declared in `settings.ts`, read, and shown in the docs.
 *
 * Nothing is guessed. An unknown or ambiguous unit (`"64 MB"`) is invalid, and a fraction must give a whole number
 * (`"1.5s"` does, `"1.5ms"` doesn't). A value from a variable is always text.
 */
import { isAbsolute, resolve } from 'node:path';
import { findInvisible } from '../core/invisible-characters.js';

/** Why a value is refused. It never repeats a secret. */
export interface SettingFault {
  readonly fault: string;
  /** The message to use instead if the URL was built from a Kafka client's file, whose author never wrote a URL. */
  readonly inClientFile?: string;
}

interface Described {
  /** Markdown, with links that start from `docs/`. It also becomes the comment in `config/default.toml`. */
  readonly doc: string;
  /** The allowed values, for the docs. */
  readonly range?: string;
  /** `winnow config check` doesn't print a secret, and `KEY_file` may name a file that holds it. */
  readonly isSecret?: boolean;
  /** For a value with paths in it: returns the text with those that are relative to `folder` made absolute. */
  readonly anchor?: (text: string, folder: string) => string;
}

export interface Setting<Value> extends Described {
  /** The default, as an operator would write it. */
  readonly fallback: string | number | boolean | readonly string[];
  read(given: unknown, key: string): Value | SettingFault;
}

/** A section whose keys the operator chooses, such as `[stores]`. */
export interface NamedEntries<Value> extends Described {
  /** What one entry is called, such as "store". */
  readonly noun: string;
  readonly max: number;
  /** A line of TOML. */
  readonly example: string;
  read(given: unknown): Value | SettingFault;
}

/** Both ends are allowed. Each is written like a value, or as a number of bytes or milliseconds. */
interface Bounded extends Pick<Described, 'doc'> {
  readonly min: number | string;
  readonly max: number | string;
}

type Units = Readonly<Record<string, number>>;

const BYTE_UNITS: Units = { B: 1, KiB: 1024, MiB: 1024 ** 2, GiB: 1024 ** 3, TiB: 1024 ** 4 };
const DURATION_UNITS: Units = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };
/**
 * Matches a libpq connection string, such as `host=db password=x`. If it were accepted as a path, the password would be
 * printed, and would become part of a file's name.
 */
const CONNECTION_TEXT = /\bpassword *=|[\s;](?:host|port|dbname|user) *=/i;

export function integer(fallback: number, bounds: Bounded): Setting<number> {
  return quantity(fallback, bounds, { form: 'a whole number', unit: '', read: readInteger, show: String });
}

/** A number of bytes. */
export function size(fallback: string, bounds: Bounded): Setting<number> {
  return quantity(fallback, bounds, {
    form: 'a size such as "64 MiB" (B, KiB, MiB, GiB, TiB) or a number of bytes',
    unit: ' bytes',
    read: readSize,
    show: (bytes) => inLargestUnit(bytes, BYTE_UNITS).join(' '),
  });
}

/** A number of milliseconds. The operator may leave out the unit only if the key ends in `_ms`. */
export function duration(fallback: string, bounds: Bounded): Setting<number> {
  return quantity(fallback, bounds, {
    form: 'a duration such as "10s" (ms, s, m, h)',
    unit: ' ms',
    read: (given, key) => (key.endsWith('_ms') ? readInteger(given) : undefined) ?? readScaled(given, DURATION_UNITS),
    show: (ms) => inLargestUnit(ms, DURATION_UNITS).join(''),
  });
}

/** The same setting, which also takes these words, such as `auto`. */
export function orWords<const Word extends string, Value>(
  words: readonly Word[],
  setting: Setting<Value>,
): Setting<Value | Word> {
  const read = (given: unknown, key: string): Value | Word | SettingFault => {
    const value = words.find((word) => word === given) ?? setting.read(given, key);
    return isFault(value) ? { fault: `${value.fault}. It may also be ${words.map(shown).join(' or ')}` } : value;
  };
  return { ...setting, range: [...words.map((word) => `\`${word}\``), setting.range].join(', '), read };
}

/** What a {@link sizeOrAuto} reads `auto` as. `memory-shares.ts` replaces it, so no `Config` has this value. */
export const AUTO_SIZE = 0;

/** A number of bytes above 0, whose default `auto` follows from the available memory. */
export function sizeOrAuto(bounds: Bounded): Setting<number> {
  const setting = orWords(['auto'], size('auto', bounds));
  const read = (given: unknown, key: string): number | SettingFault => {
    const value = setting.read(given, key);
    return value === 'auto' ? AUTO_SIZE : value;
  };
  return { ...setting, read };
}

/** A string setting. It may be empty only if its default is. Errors don't quote the value, so it may be a secret. */
export function text(fallback: string, described: Described): Setting<string> {
  const mayBeEmpty = fallback === '';
  const read = (given: unknown): string | SettingFault => {
    if (typeof given === 'string' && (given !== '' || mayBeEmpty)) return given;
    return { fault: mayBeEmpty ? 'expected a string' : 'expected a string that is not empty' };
  };
  return { ...described, fallback, read };
}

/** A path setting. It may be relative in the configuration file, but not in a variable. The default is empty. */
export function path(kind: 'file' | 'folder', described: Described): Setting<string> {
  const read = (given: unknown): string | SettingFault => {
    if (CONNECTION_TEXT.test(String(given))) {
      return { fault: 'expected a path. Give PostgreSQL as postgres://USER:PASSWORD@HOST:PORT/DATABASE' };
    }
    if (typeof given === 'string' && (given === '' || isAbsolute(given))) return given;
    return { fault: `expected an absolute ${kind} path or "", given ${shown(given)}` };
  };
  return { range: 'path', ...described, fallback: '', read, anchor: absolutePath };
}

/** Leaves alone what isn't meant as a relative path, so that it is refused later: a URL, or `~` for a home folder. */
export function absolutePath(given: string, folder: string): string {
  const isNoPath = given === '' || given.startsWith('~') || given.includes('://');
  return isNoPath || isAbsolute(given) ? given : resolve(folder, given);
}

export function flag(fallback: boolean, described: Described): Setting<boolean> {
  const read = (given: unknown): boolean | SettingFault => {
    if (String(given) === 'true') return true;
    if (String(given) === 'false') return false;
    return { fault: `expected true or false, given ${shown(given)}` };
  };
  return { range: '`true`, `false`', ...described, fallback, read };
}

/** One of some words, numbers or truth values. A default of `''` is allowed too, and means "off". */
export function choice<const Word extends string | number | boolean, const Fallback extends NoInfer<Word> | ''>(
  fallback: Fallback,
  { of: words, ...described }: Described & { readonly of: readonly Word[] },
): Setting<Word | Fallback> {
  const read = (given: unknown): Word | Fallback | SettingFault => {
    const chosen = [...words, fallback].find((word) => word === given || String(word) === given);
    if (chosen !== undefined) return chosen;
    const ending = fallback === '' ? 'or "" for none' : `given ${shown(given)}`;
    return { fault: `expected one of ${words.join(', ')}, ${ending}` };
  };
  return { range: words.map((word) => `\`${word}\``).join(', '), ...described, fallback, read };
}

/** Texts, which `parse` turns into the value. The default is empty. A variable gives them with commas between. */
export function list<Value>(
  parse: (items: readonly string[]) => Value | SettingFault,
  described: Described,
): Setting<Value> {
  const read = (given: unknown): Value | SettingFault => {
    const items = itemsOf(given);
    return Array.isArray(items) && items.every((item) => typeof item === 'string' && !item.includes(','))
      ? parse(items)
      : { fault: 'expected a list of strings that contain no commas' };
  };
  return { ...described, fallback: [], read };
}

/** Splits a variable's text at its commas. Any other value is returned as it is. */
export function itemsOf(given: unknown): unknown {
  if (typeof given !== 'string') return given;
  return given === '' ? [] : given.split(',').map((item) => item.trim());
}

/** The decoder's own message isn't passed on, because it could reveal the password. */
export const INVALID_ESCAPE = 'the user or password contains an invalid % escape: write a literal % as %25';

export function isFault(value: unknown): value is SettingFault {
  return typeof value === 'object' && value !== null && 'fault' in value;
}

/** Formats a value for an error message. Strings are shortened, and lists and tables show only their type. */
export function shown(value: unknown): string {
  if (typeof value === 'string') {
    const invisible = findInvisible(value);
    return JSON.stringify(value.slice(0, 64)) + (invisible === undefined ? '' : ` with ${invisible}`);
  }
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : typeof value;
}

interface Quantity {
  /** For error messages: `form` describes what `read` accepts, and `unit` is the unit of its result. */
  readonly form: string;
  readonly unit: string;
  read(given: unknown, key: string): number | undefined;
  show(value: number): string;
}

function quantity(fallback: string | number, bounds: Bounded, kind: Quantity): Setting<number> {
  const limit = (end: number | string): number => (typeof end === 'number' ? end : kind.read(end, '')!);
  const [min, max] = [limit(bounds.min), limit(bounds.max)];
  const read = (given: unknown, key: string): number | SettingFault => {
    const value = kind.read(given, key);
    if (value === undefined) return { fault: `expected ${kind.form}, given ${shown(given)}` };
    if (value >= min && value <= max) return value;
    return { fault: `must be between ${min} and ${max}${kind.unit}, given ${shown(given)}` };
  };
  return { doc: bounds.doc, range: `${kind.show(min)}…${kind.show(max)}`, fallback, read };
}

/** Parses a number of bytes, with or without a unit. */
export function readSize(given: unknown): number | undefined {
  return readInteger(given) ?? readScaled(given, BYTE_UNITS);
}

/** Parses a non-negative integer, given as a number or a decimal string. */
function readInteger(given: unknown): number | undefined {
  if (typeof given === 'string' && /^\d{1,16}$/.test(given)) return whole(Number(given));
  return typeof given === 'number' ? whole(given) : undefined;
}

/** Parses a number with a unit, such as `1.5s` or `64 MiB`. */
function readScaled(given: unknown, units: Units): number | undefined {
  if (typeof given !== 'string') return undefined;
  const [, amount, unit] = /^(\d{1,16}(?:\.\d{1,6})?) ?([A-Za-z]{1,3})$/.exec(given.trim()) ?? [];
  if (unit === undefined || !Object.hasOwn(units, unit)) return undefined;
  return whole(Number(amount) * units[unit]!);
}

function whole(value: number): number | undefined {
  return Number.isSafeInteger(value) && value >= 0 ? value : undefined;
}

/** For example, 2048 bytes are `[2, 'KiB']`. */
function inLargestUnit(value: number, units: Units): [number, string] {
  const fits = (scale: number): boolean => scale <= Math.max(value, 1) && value % scale === 0;
  const [name, scale] = Object.entries(units).findLast((unit) => fits(unit[1]))!;
  return [value / scale, name];
}
