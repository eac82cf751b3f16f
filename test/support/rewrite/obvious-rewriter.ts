/**
 * The obvious rewriter, on decoded values. It is meant to be read next to docs/contract/hidden-fields.md, and shares no
 * code with the product: it compares each value's whole path with every listed one.
 */
import { createHmac } from 'node:crypto';

export const HASH_SECRET = 'only-for-tests-0123456789abcdefghijklmnop';

export type Steps = readonly string[];

/** The paths below one part of a record. Without `keep`, all is kept that the others don't name. */
export interface Lists {
  readonly keep?: readonly Steps[];
  readonly hide?: readonly Steps[];
  readonly hash?: readonly Steps[];
}

export type Fate = 'keep' | 'hide' | 'hash' | 'enter';

/** Where a value is. Each step has the member's name, and then its aliases. */
export class Place {
  readonly lists: Lists;
  readonly steps: readonly Steps[];

  constructor(lists: Lists, steps: readonly Steps[] = []) {
    this.lists = lists;
    this.steps = steps;
  }

  member(name: string, aliases: Steps = []): Place {
    return new Place(this.lists, [...this.steps, [name, ...aliases]]);
  }

  get fate(): Fate {
    const { lists, steps } = this;
    const fold = (name: string): string => name.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase());
    const fitsExactly = (path: Steps): boolean =>
      path.slice(0, steps.length).every((step, at) => step === steps[at]![0]);
    const fitsLoosely = (path: Steps): boolean =>
      path.slice(0, steps.length).every((step, at) => steps[at]!.map(fold).includes(fold(step)));
    const hasEnded = (path: Steps): boolean => path.length <= steps.length;
    const keep = (lists.keep ?? [[]]).filter(fitsExactly);
    const hide = (lists.hide ?? []).filter(fitsLoosely);
    const hash = (lists.hash ?? []).filter(fitsLoosely);
    if (hide.some(hasEnded)) return 'hide';
    if (hash.some(hasEnded)) return 'hash';
    if (hash.length > 0) return 'enter';
    if (keep.some(hasEnded)) return hide.length > 0 ? 'enter' : 'keep';
    return keep.length > 0 || steps.length === 0 ? 'enter' : 'hide';
  }
}

export class NotRewritable extends Error {}

/** Returns the result, or the name of the fault. */
export function orFault(rewrite: () => unknown): unknown {
  try {
    return rewrite();
  } catch (thrown) {
    if (thrown instanceof NotRewritable) return 'not_rewritable';
    throw thrown;
  }
}

export function hashOfBytes(bytes: Uint8Array): Buffer {
  if (bytes.length === 0) return Buffer.alloc(0);
  const hash = createHmac('sha256', HASH_SECRET).update(bytes).digest().subarray(0, 16);
  hash[6] = 0x80 + (hash[6]! % 16);
  hash[8] = 0x80 + (hash[8]! % 64);
  return hash;
}

export function hashOfText(text: string): string {
  return hashOfBytes(Buffer.from(text))
    .toString('hex')
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/** For a text that is hashed or entered. */
export function obviousText(text: string, place: Place): string {
  if (text === '') return text;
  if (place.fate === 'hash') return hashOfText(text);
  const held = jsonIn(text);
  if (held === undefined) throw new NotRewritable();
  return JSON.stringify(obviousJson(held, place));
}

export function obviousJson(value: unknown, place: Place): unknown {
  if (place.fate === 'keep' || value === null) return value;
  if (typeof value === 'string') return obviousText(value, place);
  if (Array.isArray(value)) return value.map((item) => obviousJson(item, place));
  if (typeof value !== 'object') throw new NotRewritable();
  return Object.fromEntries(obviousEntries(Object.entries(value), place, obviousJson));
}

/** For the members of an object or a map, of which the hidden ones are removed. */
export function obviousEntries<Value>(
  entries: Iterable<[string, Value]>,
  place: Place,
  rewrite: (value: Value, place: Place) => Value,
): [string, Value][] {
  if (place.fate === 'hash') throw new NotRewritable();
  return [...entries]
    .filter(([name]) => place.member(name).fate !== 'hide')
    .map(([name, value]) => [name, rewrite(value, place.member(name))]);
}

/** Returns plain data in which texts that hold the same JSON are equal, however they spell it. */
export function comparable(value: unknown): unknown {
  if (typeof value === 'string') {
    const held = jsonIn(value);
    return held === undefined ? value : { $json: comparable(JSON.parse(JSON.stringify(held))) };
  }
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Uint8Array) return { $bytes: Buffer.from(value).toString('hex') };
  if (Array.isArray(value)) return value.map(comparable);
  const entries = value instanceof Map ? [...value] : Object.entries(value);
  return Object.fromEntries(entries.map(([name, member]) => [name, comparable(member)]));
}

function jsonIn(text: string): unknown {
  try {
    return /^\s*[[{]/.test(text) ? JSON.parse(text) : undefined;
  } catch {
    return undefined;
  }
}
