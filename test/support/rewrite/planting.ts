/** Makes random lists, and values that have a marker wherever those lists hide or hash. */
import { spellString } from '../random/random-json.js';
import type { Seeded } from '../random/seeded.js';
import { DEEP, EVERY, type Lists, type Place, type Steps } from './obvious-rewriter.js';

export const MARKER = 'SECRET';

/** The names in JSON, and the keys of maps. They are few, so that paths hit. */
export const MEMBER_NAMES = ['a', 'A', 'b', 'mode', 'é', 'É', 'k"y', 'a.b', '🛰', '*', '0'];

/** Names that only records have, or paths that were made for a schema. */
const FLATTENED_NAMES = ['A.a', 'b.mode', 'a.0', 'a.0.b', 'b.a.é', 'mode.x.a', 'b.', '.a', 'ab.a'];

export function randomName(random: Seeded): string {
  return random.pick(random.chance(0.25) ? FLATTENED_NAMES : MEMBER_NAMES);
}

/** At least one list has a path. Some are cut short, or get wildcards or other letter case, before `rooted` adds steps. */
export function randomLists(random: Seeded, randomPath: () => Steps, rooted = (path: Steps) => path): Lists {
  const wildcardChance = random.pick([0, 0.3]);
  const changed = (path: Steps): Steps =>
    path
      .slice(0, random.chance(0.7) ? path.length : 1 + random.below(path.length))
      .map((step) => (random.chance(0.1) ? step.toUpperCase() : step))
      .map((step) => (random.chance(wildcardChance) ? EVERY : step));
  const deepChance = random.pick([0, 0, 0.5]);
  const deepened = (path: Steps): Steps => {
    const end = random.below(path.length);
    if (path[end] === EVERY || !random.chance(deepChance)) return path;
    return [...path.slice(0, random.below(end + 1)), DEEP, ...path.slice(end)];
  };
  const paths = (count: number, last = deepened): Steps[] =>
    Array.from({ length: count }, () => changed(randomPath())).map((path) =>
      rooted(last(path.length > 0 ? path : ['a'])),
    );
  const hash = paths(random.below(2));
  if (random.chance(0.5)) return { hide: paths(1 + random.below(4)), hash };
  return { keep: paths(1 + random.below(6), (path) => path), hide: paths(random.below(3)), hash };
}

export function randomJsonPath(random: Seeded): Steps {
  return Array.from({ length: 1 + random.below(3) }, () => random.pick(MEMBER_NAMES));
}

/** Makes the values of one record. */
export class Planter {
  /** True if a value doesn't fit its rule. That is a fault even if a later value overwrites it for a decoder. */
  hasMisfit = false;
  readonly random: Seeded;
  /** `**` enters every value, so only this ends a record. */
  private valuesLeft = 150;

  constructor(random: Seeded) {
    this.random = random;
  }

  /** Now and then, tells the caller to write a value that can't be hashed or entered. `place` is what it is left with. */
  wantsMisfit(place: Place, isText = false): boolean {
    const isFault = place.fate === 'hash' || (place.fate === 'enter' && !(isText && place.emptiesText));
    const isWanted = this.random.chance(isFault ? 0.03 : 0.3);
    this.hasMisfit ||= isWanted && isFault;
    return isWanted;
  }

  text(place: Place): string {
    const { random } = this;
    if (random.chance(0.1)) return '';
    if (place.fate === 'enter') {
      const misfit = random.pick(['WORD', '7', '"{}"', '{"a":"WORD"', '{} {}', '[WORD] x', 'x{a=WORD}']);
      const left = place.fitted(misfit.replace('WORD', MARKER));
      if (!this.wantsMisfit(left, true)) return this.document(place);
      return misfit.replace('WORD', left.fate === 'keep' ? MARKER.toLowerCase() : MARKER);
    }
    const tail = random.pick(['', '1', ' é🛰', '"\\\n}', 'x'.repeat(random.below(200))]);
    return (place.fate === 'keep' ? 'plain' : MARKER) + tail;
  }

  /** A JSON object or list, with odd white space, escapes and repeated names. */
  document(place: Place): string {
    return this.spaced(this.random.chance(0.85) ? this.object(place, 2) : this.list(place, 2));
  }

  spaced(text: string): string {
    const space = (): string => (this.random.chance(0.8) ? '' : this.random.pick([' ', '\n', '\t', '\r\n  ']));
    return space() + text + space();
  }

  private json(place: Place, levels: number): string {
    const { random } = this;
    const { fate } = place;
    if (random.chance(0.1) || --this.valuesLeft < 0 || place.steps.length > 6) return 'null';
    if (levels > 0 && random.chance(0.2)) return this.list(place, levels - 1);
    if (fate === 'hash' || fate === 'enter' ? this.wantsMisfit(place.fitted(0)) : random.chance(0.3))
      return random.pick(['true', 'false', '0', '-1.50', '1E+3', '9007199254740993']);
    if (fate === 'hash' && this.wantsMisfit(place.fitted({}))) return `{"a":"${MARKER}"}`;
    const isObject = fate === 'enter' ? random.chance(0.7) : fate !== 'hash' && levels > 0 && random.chance(0.3);
    return isObject ? this.object(place, levels - 1) : spellString(random, this.text(place));
  }

  private object(place: Place, levels: number): string {
    const names = Array.from({ length: this.random.below(6) }, () => randomName(this.random));
    // If only the last of a repeated name is removed, a parser reads the one before it.
    const written = names.filter((name, at) => names.indexOf(name) === at || !place.member(name).isLenient);
    const members = written.map(
      (name) => `${this.spaced(spellString(this.random, name))}:${this.spaced(this.json(place.member(name), levels))}`,
    );
    return `{${this.spaced(members.join(','))}}`;
  }

  private list(place: Place, levels: number): string {
    const items = Array.from({ length: this.random.below(4) }, () => this.spaced(this.json(place, levels)));
    return `[${this.spaced(items.join(','))}]`;
  }
}

/** Returns the bytes with one place changed, cut, or added. */
export function mutated(random: Seeded, bytes: Uint8Array): Buffer {
  const at = random.below(bytes.length + 1);
  const added = random.pick([[], [0], [1], [0x80], [random.below(256)], [0xfe, 0xff, 0xff, 0xff, 0x0f]]);
  const removed = random.pick([0, 1, 1, 1, 2, bytes.length]);
  return Buffer.concat([bytes.subarray(0, at), Buffer.from(added), bytes.subarray(at + removed)]);
}
