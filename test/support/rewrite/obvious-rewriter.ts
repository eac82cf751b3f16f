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

/** The step `*`. */
export const EVERY = '<every key>';

/** The step `**`. */
export const DEEP = '<any depth>';

/** One way in which the first `taken` steps of a path match all the names that lead to a value. */
interface Way {
  readonly path: Steps;
  readonly taken: number;
  readonly isFlattened: boolean;
}

const fold = (name: string): string => name.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase());
const hasEnded = ({ path, taken }: Way): boolean => taken === path.length;
const isWhole = ({ isFlattened }: Way): boolean => !isFlattened;
const isPastDeep = ({ path, taken }: Way): boolean => path.slice(0, taken).includes(DEEP);
const isPastWildcard = (way: Way): boolean => isPastDeep(way) || way.path.slice(0, way.taken).includes(EVERY);

/** `**` may stand for no name at all. */
const withEmptyDeep = (way: Way): Way[] =>
  way.path[way.taken] === DEEP ? [way, { ...way, taken: way.taken + 1 }] : [way];

/** True if a name with dots spells these steps. After the last step of a path, anything may follow. */
function spells(name: string, run: Steps, endsPath: boolean): boolean {
  if (!name.includes('.') || run.some((step) => step.includes('.'))) return false;
  const at = run.indexOf(DEEP);
  // In a flattened name, one `*` already takes any number of parts but none.
  if (at >= 0) return [run.toSpliced(at, 1), run.with(at, EVERY)].some((one) => spells(name, one, endsPath));
  const indexes = String.raw`(\.\d+)*`;
  const parts = run.map((step) => (step === EVERY ? '.*' : fold(step).replaceAll(/[$()*+?[\\\]^{|}]/g, '\\$&')));
  return new RegExp(`^${parts.join(`${indexes}\\.`)}${endsPath ? '(\\..*)?' : indexes}$`, 's').test(fold(name));
}

/** For `hide` and `hash`. Takes a member's name and its aliases. */
function waysOn(way: Way, names: Steps): Way[] {
  if (hasEnded(way)) return [way];
  const { path, taken } = way;
  // A `**` that was taken goes on taking names.
  const first = path[taken - 1] === DEEP ? taken - 1 : taken;
  const ways: Way[] = first < taken ? [way] : [];
  if (path[taken] === EVERY || names.map(fold).includes(fold(path[taken]!))) ways.push({ ...way, taken: taken + 1 });
  for (let end = taken + 1; end <= path.length; end++) {
    if (path[taken] !== DEEP && names.some((name) => spells(name, path.slice(first, end), end === path.length)))
      ways.push({ path, taken: end, isFlattened: true });
  }
  return ways.flatMap(withEmptyDeep);
}

/** Where a value is. Each step has the member's name, and then its aliases. */
export class Place {
  readonly lists: Lists;
  readonly steps: readonly Steps[];
  /** Set inside a hidden value, and at and inside one that doesn't fit its place. */
  private readonly forced: Fate | undefined;
  private verdict: [Fate, Way[]] | undefined;

  constructor(lists: Lists, steps: readonly Steps[] = [], forced?: Fate) {
    this.lists = lists;
    this.steps = steps;
    this.forced = forced;
  }

  /** All that is inside a hidden value is hidden too, whatever another path says of it. */
  member(name: string, aliases: Steps = []): Place {
    return new Place(this.lists, [...this.steps, [name, ...aliases]], this.fate === 'hide' ? 'hide' : this.forced);
  }

  get fate(): Fate {
    return this.judged[0];
  }

  /** True if the value is hashed or entered, but only because of `*` or a flattened name. */
  get isLenient(): boolean {
    const [fate, ways] = this.judged;
    return ways.length > 0 && ways.every((way) => way.isFlattened || (fate === 'enter' && isPastWildcard(way)));
  }

  /** True if only `**` led here, and names come next. A key loses no text. */
  get emptiesText(): boolean {
    if (this.steps[0]?.[0] === 'record.key') return false;
    return this.isLenient && this.judged[1].every((way) => isPastDeep(way) && way.path[way.taken] !== EVERY);
  }

  /** The place of a value that can't be hashed or entered. It is this one if the record is a fault. */
  ifUnfit(mayHoldFields: boolean): Place {
    const withFate = (fate: Fate): Place => new Place(this.lists, this.steps, fate);
    if (!this.isLenient) return this;
    if (this.fate === 'hash' || !this.kept.some(hasEnded)) return withFate('hide');
    if (!mayHoldFields) return withFate('keep');
    return this.judged[1].some(isWhole) ? this : withFate('hide');
  }

  /** The place of this value of JSON. */
  fitted(value: unknown): Place {
    if (value === null || value === '' || Array.isArray(value)) return this;
    if (typeof value === 'object') return this.fate === 'hash' ? this.ifUnfit(true) : this;
    if (typeof value !== 'string') return this.ifUnfit(false);
    if (this.fate === 'hash' || jsonIn(value) !== undefined) return this;
    const mayBeIn = (way: Way): boolean => {
      const next = way.path[way.taken]!;
      const isDisguised = value.includes('\\') || value.includes('\0');
      return !isPastDeep(way) || next === EVERY || isDisguised || value.toUpperCase().includes(next.toUpperCase());
    };
    return this.ifUnfit(/\{.*[:=]/s.test(value) && this.judged[1].some(mayBeIn));
  }

  private get kept(): Way[] {
    const { lists, steps } = this;
    return (lists.keep ?? [[]])
      .filter((path) => path.slice(0, steps.length).every((step, at) => step === EVERY || step === steps[at]![0]))
      .map((path) => ({ path, taken: Math.min(path.length, steps.length), isFlattened: false }));
  }

  private ways(list: 'hide' | 'hash'): Way[] {
    const starts = (this.lists[list] ?? []).flatMap((path) => withEmptyDeep({ path, taken: 0, isFlattened: false }));
    return this.steps.reduce((ways, names) => ways.flatMap((way) => waysOn(way, names)), starts);
  }

  /** The fate, and the ways that have the value hashed or entered. */
  private get judged(): [Fate, Way[]] {
    return (this.verdict ??= this.forced === undefined ? this.judge() : [this.forced, []]);
  }

  private judge(): [Fate, Way[]] {
    const [keep, hide, hash] = [this.kept, this.ways('hide'), this.ways('hash')];
    const isKept = keep.some(hasEnded);
    if (hide.some(hasEnded)) return ['hide', []];
    const hashing = hash.filter(hasEnded);
    const countsAsKept = (way: Way): boolean => isWhole(way) && !way.path.includes(DEEP);
    if (hashing.some(isKept ? isWhole : countsAsKept)) return ['hash', hashing];
    if (hashing.length > 0)
      return isKept && !hide.some((way) => isWhole(way) && !isPastWildcard(way)) ? ['hash', hashing] : ['hide', []];
    const entering = isKept ? [...hash, ...hide] : [...hash.filter(countsAsKept), ...keep];
    if (entering.length > 0) return ['enter', entering];
    if (isKept) return ['keep', []];
    return [this.steps.length === 0 ? 'enter' : 'hide', []];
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

/** For a text that is hashed or entered. One that is hidden because it doesn't fit becomes empty. */
export function obviousText(text: string, listed: Place): string {
  const place = listed.fitted(text);
  if (text === '' || place.fate === 'keep') return text;
  if (place !== listed) return '';
  if (place.fate === 'hash') return hashOfText(text);
  const held = jsonIn(text);
  if (held === undefined && place.emptiesText) return '';
  if (held === undefined) throw new NotRewritable();
  return JSON.stringify(obviousJson(held, place));
}

export function obviousJson(value: unknown, place: Place): unknown {
  if (place.fate === 'keep' || value === null) return value;
  if (typeof value === 'string') return obviousText(value, place);
  if (Array.isArray(value)) return obviousElements(value, place, obviousJson);
  if (typeof value !== 'object') throw new NotRewritable();
  return Object.fromEntries(obviousEntries(Object.entries(value), place, obviousJson, (one, at) => at.fitted(one)));
}

/** For a list of JSON, of which the hidden elements are removed. */
export function obviousElements(
  list: readonly unknown[],
  place: Place,
  rewrite: (value: unknown, place: Place) => unknown,
): unknown[] {
  const staying = place.isLenient ? list.filter((item) => place.fitted(item).fate !== 'hide') : list;
  return staying.map((item) => rewrite(item, place.fitted(item)));
}

/** For the members of an object or a map, of which the hidden ones are removed. */
export function obviousEntries<Value>(
  entries: Iterable<[string, Value]>,
  place: Place,
  rewrite: (value: Value, place: Place) => Value,
  fitted: (value: Value, place: Place) => Place,
): [string, Value][] {
  if (place.fate === 'hash') throw new NotRewritable();
  return [...entries].flatMap(([name, value]): [string, Value][] => {
    const at = fitted(value, place.member(name));
    return at.fate === 'hide' ? [] : [[name, rewrite(value, at)]];
  });
}

/** Returns plain data in which texts that hold the same JSON are equal, however they spell it. */
export function comparable(value: unknown): unknown {
  if (typeof value === 'string') {
    const held = jsonIn(value);
    return held === undefined ? wellFormed(value) : { $json: comparable(JSON.parse(JSON.stringify(held))) };
  }
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Uint8Array) return { $bytes: Buffer.from(value).toString('hex') };
  if (Array.isArray(value)) return value.map(comparable);
  const entries = value instanceof Map ? [...value] : Object.entries(value);
  return Object.fromEntries(entries.map(([name, member]) => [wellFormed(name), comparable(member)]));
}

/** An unpaired surrogate reads as U+FFFD, and is written so in a text that a path enters. */
function wellFormed(text: string): string {
  return Buffer.from(text).toString();
}

function jsonIn(text: string): unknown {
  try {
    return /^\s*[[{]/.test(text) ? JSON.parse(text.replace(/^\ufeff/, '')) : undefined;
  } catch {
    return undefined;
  }
}
