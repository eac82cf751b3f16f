/**
 * Compares a record's fields before and after a view applies `keep`, `hide` and `hash`, to find hidden data that still
 * shows in another field. For a schema, the same fields are passed as both `before` and `after`.
 *
 * Invariant: the results contain no value of a record. They name nothing inside a hidden field, because a map's keys
 * are data too.
 */
import { LISTED_PATH_LENGTH_MAX } from '../../../core/limits/rewrite-limits.js';
import type { NamedFault } from '../../../core/record/fault-advice.js';
import { isName } from '../../../engine/rewrite/listed-path.js';
import { listedText, type RecordPath } from '../../../engine/scan/plan/field-lists.js';
import { isKeyHeader } from './feed-sample.js';
import {
  type Field,
  type FieldLocation,
  hidesEveryMember,
  isAt,
  isHidden,
  lastNameOf,
  pathText,
} from './field-tree.js';

/** A delivered field that gives a hidden or hashed field away, by having the same name or containing its text. */
export interface Twin {
  readonly hidden: string;
  readonly by: 'name' | 'text';
  /** False if delivering the field may well be intended, as when `keep` lists it. */
  readonly isLikelyLeak: boolean;
  /** True if the field is only inferred, as `before.email` is from `after.email` while no record has `before`. */
  readonly isImplied: boolean;
  /** True if it is a likely leak by its text. It then stays a likely leak even if `keep` names it. */
  readonly leaksText: boolean;
  /** The list to which the view's owner should add the field. */
  readonly list: 'hide' | 'hash';
}

/** What the lists do to some records, or to a schema. */
export interface Effects {
  records: number;
  hasKeys: boolean;
  /** How many strings were replaced by "" because they aren't JSON but may hold a field that a `**` path names. */
  emptied: number;
  /** By the path of the delivered field. */
  readonly twins: Map<string, Twin>;
  /** The hidden fields that can't be null, and so are delivered with a value such as 0 or "". */
  readonly filled: Set<string>;
  /** The records that can't be rewritten, by reason, with the first of them. */
  readonly faults: Map<string, { readonly first: NamedFault; readonly stops: boolean; records: number }>;
}

/** The most paths kept of each kind. They are copied between threads for every time slice, and nobody reads more. */
export const NOTED_MAX = 64;

/** Shorter strings aren't compared, because they often equal another string, or occur inside one, by chance. */
const EQUAL_LENGTH_MIN = 3;
const CONTAINED_LENGTH_MIN = 6;

/** The most hidden strings to search for in one record. Each search scans all of the delivered text. */
const SOUGHT_TEXTS_MAX = 128;

export function noEffects(): Effects {
  return { records: 0, hasKeys: false, emptied: 0, twins: new Map(), filled: new Set(), faults: new Map() };
}

export function noteEffects(
  effects: Effects,
  paths: readonly RecordPath[],
  before: readonly Field[],
  after: readonly Field[],
): void {
  const hidden = before.filter(isHidden);
  const delivered = [...after, ...before.filter((field) => field.isImplied && !isHidden(field))];
  const texts = new HiddenTexts(hidden, delivered);
  // Find map keys in the stored record. A JSON map is recognized by its similar values, and hiding can change those.
  const keyed = new Map(
    before.flatMap((field) => (field.keySteps.length > 0 ? [[locationKey(field), field.keySteps]] : [])),
  );
  const written = (field: Field): string => {
    const { part, steps } = field;
    const keySteps = keyed.get(locationKey(field)) ?? [];
    const isData = (step: string, at: number): boolean =>
      !(keySteps.includes(at) && at < steps.length - 1) &&
      (step.length > LISTED_PATH_LENGTH_MAX || texts.inName(step) !== undefined);
    const end = steps.findIndex(isData);
    return pathText({ part, steps: end < 0 ? steps : steps.slice(0, end), keySteps }).slice(0, LISTED_PATH_LENGTH_MAX);
  };
  const note = (field: Field, source: Field | RecordPath, by: Twin['by'], seemsUnwanted: boolean): void => {
    const list = 'list' in source && source.list === 'hash' && mayBeHashed(field) ? 'hash' : 'hide';
    // A match between connector metadata and a column is chance: `source.name` is no copy of the column `name`.
    const isChance = field.isMetadata === true && ('list' in source || !source.isMetadata);
    const isLikelyLeak = seemsUnwanted && !isChance && !field.mayNeverCome;
    noteTwin(effects.twins, written(field), {
      hidden: 'list' in source ? listedText(source.part, source.steps) : written(source),
      by,
      isLikelyLeak,
      leaksText: isLikelyLeak && by === 'text',
      isImplied: field.isImplied,
      list,
    });
  };
  const metadata = hidden.filter(({ isMetadata }) => isMetadata);
  const namesMetadata = (path: RecordPath): boolean =>
    path.steps.every(isName) && metadata.some((field) => isAt(path, field, false));
  const listedNames = byLastName(paths.filter((path) => path.list !== 'keep' && !namesMetadata(path)));
  const otherNames = byLastName(hidden.filter((field) => field.within === undefined && !isInEmptiedRow(field)));
  const hasKeep = paths.some(({ list }) => list === 'keep');

  for (const field of delivered) {
    const { rule, within, part, steps } = field;
    const isEmptied = rule.action === 'hide' && within === undefined && field.isFilled && part !== 'headers';
    if (isEmptied && effects.filled.size < NOTED_MAX) effects.filled.add(written(field));
    if (isHidden(field)) continue;

    const name = steps.at(-1) ?? '';
    // `**` enters every text and object, also one that it leaves as it is.
    const isKept = rule.action === 'keep' || rule.onlySeeksNames;
    // `before.*` doesn't choose `before.email`. Only a map's key has no other name in a path than `*`.
    const choosesField = (path: RecordPath): boolean =>
      isAt(path, field, true) &&
      (isName(path.steps.at(-1)) || keyed.get(locationKey(field))?.includes(steps.length - 1) === true);
    const isChosen = hasKeep && isKept && paths.some(choosesField);
    const [listed, other] = [listedNames.get(lastNameOf(field)), otherNames.get(lastNameOf(field))];
    if (listed !== undefined) note(field, listed, 'name', !isChosen);
    else if (other !== undefined && isKept && !isChosen) note(field, other, 'name', false);

    const inName = texts.inName(name);
    if (inName !== undefined) note(field, inName, 'text', isListed(inName));
    for (const text of textsOf(field)) {
      const equal = texts.equalTo(text);
      const source = equal ?? texts.inside(text);
      // `keep` often leaves out a copy of what it lists, such as `before.id` beside `after.id`.
      if (source !== undefined) note(field, source, 'text', isListed(source) || !equal || part !== 'payload');
    }
  }
}

/** Adds a twin. A likely leak replaces a harmless twin at the same path, and has NOTED_MAX extra places. */
export function noteTwin(twins: Effects['twins'], path: string, twin: Twin): void {
  const known = twins.get(path);
  const hasRoom = twins.size < (twin.isLikelyLeak ? 2 * NOTED_MAX : NOTED_MAX);
  if (known === undefined ? hasRoom : twin.isLikelyLeak && !known.isLikelyLeak) twins.set(path, twin);
  if (known === undefined) return;
  const [isImplied, leaksText] = [known.isImplied && twin.isImplied, known.leaksText || twin.leaksText];
  twins.set(path, { ...twins.get(path)!, isImplied, leaksText });
}

/** The hidden texts of one record. Each method returns the hidden field that has such a text. */
class HiddenTexts {
  private readonly sources = new Map<string, Field>();
  /** The hidden texts that occur somewhere in the delivered names or values. Usually there are none. */
  private readonly contained: readonly string[];

  constructor(all: readonly Field[], after: readonly Field[]) {
    const hidden = all.filter((field) => !mayBeRepeated(field));
    // A key or header that `keep` leaves out mostly repeats a field.
    for (const field of [...hidden.filter(isListed), ...hidden.filter(({ part }) => part === 'payload')]) {
      for (const text of textsOf(field))
        if (text.length >= EQUAL_LENGTH_MIN && !this.sources.has(text)) this.sources.set(text, field.within ?? field);
    }
    const delivered = after.flatMap((field) => [field.steps.at(-1), ...textsOf(field)]).join('\0');
    this.contained = [...this.sources.keys()]
      .filter(({ length }) => length >= CONTAINED_LENGTH_MIN)
      .slice(0, SOUGHT_TEXTS_MAX)
      .filter((text) => delivered.includes(text));
  }

  equalTo(text: string): Field | undefined {
    return this.sources.get(text);
  }

  inside(text: string): Field | undefined {
    return this.sources.get(this.contained.find((one) => text.includes(one)) ?? '');
  }

  /** A name such as `customer_id` is no data, even if a hidden text is "customer". */
  inName(name: string): Field | undefined {
    return /^[a-z][A-Za-z_]*$/.test(name) ? undefined : this.inside(name);
  }
}

/**
 * True for a hidden field whose text may appear elsewhere in the record without being a leak:
 * - Hiding all of `before`, or of an update's changes, hides no column, so `after` and the key rightly repeat them.
 * - A `source` that is hidden whole has strings such as "public" or "false", which a row can have by chance.
 * - When a row's key changes, a header has its other key, which shares columns with the record's key.
 */
function mayBeRepeated(field: Field): boolean {
  if (isKeyHeader(field) || isInEmptiedRow(field.within ?? field)) return true;
  const { image } = field.within ?? field;
  return image === 'before' || image === 'changes' || (field.isMetadata === true && field.within !== undefined);
}

/** True for a column of `before` if `hide` lists `before.*`. */
function isInEmptiedRow({ outer }: Field): boolean {
  return outer?.image === 'before' && hidesEveryMember(outer.rule);
}

/** For a hidden field: false if it is hidden only because `keep` lacks it. */
function isListed({ rule }: Field): boolean {
  return rule.path !== '';
}

function locationKey({ part, steps }: FieldLocation): string {
  return JSON.stringify([part, steps]);
}

function mayBeHashed({ contents }: Field): boolean {
  return contents.some(({ text, mayBeText, isEmpty }) => text !== undefined || mayBeText || isEmpty);
}

function textsOf({ contents }: Field): string[] {
  return contents.flatMap(({ text }) => text ?? []);
}

function byLastName<Place extends Field | RecordPath>(places: readonly Place[]): Map<string, Place> {
  return new Map(places.filter(lastNameOf).map((place) => [lastNameOf(place), place]));
}
