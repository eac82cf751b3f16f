/**
 * Finds the "gains" of a change to a view's `keep`, `hide` and `hash` lists: the fields and values that the new lists
 * deliver and the earlier lists didn't.
 *
 * It walks the earlier and the new rules side by side. At each level, it asks both what they do with one example of
 * each kind of field name that they can tell apart: each listed name, another spelling of that name, each flattened
 * name (one key with dots, such as "user.email"), and a name in no path. The code that rewrites records uses the same
 * rules, so a path means the same here.
 *
 * It doesn't try a field that matches two different listed names, such as `a` with the alias `b`. If that field is a
 * string with JSON, a new hash of `b` covers the whole string, although `a.x` was hidden. That reveals no value.
 */
import { type Gain, type GainKind, plainGain } from '../../../api/view-gain.js';
import { WorkBudget } from '../../../core/work-budget.js';
import { shortList } from '../../../core/short-list.js';
import type { FieldRule, RecordPart, RecordRules } from '../../../engine/rewrite/field-rule.js';
import { type NamePart, type NameState, OTHER_NUMBER, OTHER_WORD } from '../../../engine/rewrite/flattened-names.js';
import { EVERY_KEY, isName, type ListName, type Step } from '../../../engine/rewrite/listed-path.js';
import { endsHere, keyOf, namesAfter } from '../../../engine/rewrite/path-tree.js';
import { covers, listedText, type RecordPath, rulesOf } from '../../../engine/scan/plan/field-lists.js';

/** The most field names that one comparison tries, at about 25 µs each. A list of 1,024 plain names needs 9,000. */
const MEMBERS_MAX = 25_000;

/**
 * Under `**`, a walk can pass through every pair of rules before it returns. The stack has room for five times this.
 */
const DEPTH_MAX = 256;

/** The most paths that one message names, so that it stays readable. */
const PATHS_NAMED_MAX = 10;

const PARTS = ['payload', 'key', 'headers'] as const;

/**
 * Why the earlier lists didn't deliver a value:
 * - `keep`, `hide` or `hash`: that list withheld the value.
 * - `spelling`: `keep` listed the name only in another spelling, such as `email` for `Email`.
 * - `unfit`: a path expected fields below the value, but the value has none, as a number has none.
 */
type Cause = ListName | 'spelling' | 'unfit';

interface FieldLocation {
  readonly part: RecordPart;
  readonly steps: readonly Step[];
  /** False if any step is a flattened name, or another spelling of a listed name. */
  readonly isAsListed: boolean;
}

/** One example for all flattened names that match the same steps of the earlier paths, and of the new paths. */
interface FlattenedName {
  readonly parts: readonly string[];
  readonly earlier: NameState;
  readonly next: NameState;
}

/** `hasAliases` is true for a part whose fields may have more than one name. */
export function fieldGains(
  before: readonly RecordPath[],
  after: readonly RecordPath[],
  hasAliases: Readonly<Record<RecordPart, boolean>>,
): Gain[] {
  if (onlyTakesAway(before, after)) return [];
  const budget = new WorkBudget(MEMBERS_MAX);
  const { hide, hash, keep, spelling, unfit } = new RuleWalk(before, after, budget).gains(PARTS);
  // A name that `hide` or `hash` no longer has may be the alias of a field that `keep` lists.
  const aliased = PARTS.filter((part) => hasAliases[part] && isAnyKept(after, part));
  const unmasked = new RuleWalk(masksOf(before), masksOf(after), budget).gains(aliased);
  const renamed = (['hide', 'hash'] as const).map((list) => {
    const paths = unmasked[list].filter((path) => !hide.includes(path) && !hash.includes(path));
    const words = (names: string): string =>
      `Winnow can't tell whether a kept field once had a name that \`${list}\` no longer has${names}. ` +
      'To rule that out, give such names in `hide`.';
    return gainOf('fields', paths, words);
  });
  if (budget.isUsedUp)
    return [plainGain('unknown', "Winnow can't tell whether readers get more, because the lists are too complex.")];
  const losesKeep = keep.length > 0 && !has(after, 'keep');
  // The removed `keep` also hid the flattened names of a hashed path. Don't report that path as no longer hidden: the
  // message would suggest that the field is no longer hashed.
  const unhidden = hide.filter(
    (path) => !losesKeep || before.some(({ list, text }) => list === 'hide' && text === path),
  );
  const unkept = losesKeep
    ? [plainGain('fields', 'The view no longer has `keep`, so readers get the fields that it left out.')]
    : gainOf('fields', keep, (names) => `Readers get fields that \`keep\` left out${names}.`);
  return [
    ...gainOf('fields', unhidden, (names) => `Readers get fields that were hidden${names}.`),
    ...unkept,
    ...gainOf('fields', keep.length > 0 ? [] : spelling, spellingWords),
    ...gainOf('values', hash, (names) => `Readers get values in place of hashes${names}.`),
    ...gainOf('fields', [...new Set([...unfit, ...unmasked.unfit])], unfitWords),
    ...renamed.flat(),
  ];
}

function unfitWords(names: string): string {
  return `With \`*\` or \`**\`, readers get numbers and strings where a path expected fields${names}.`;
}

function spellingWords(names: string): string {
  return `Unlike \`keep\`, \`hash\` ignores letter case, so readers get hashes of other spellings too${names}.`;
}

/** True if only `hide` has grown, or `keep` is new or has shrunk. Such a change needs no walk, however long the lists are. */
function onlyTakesAway(before: readonly RecordPath[], after: readonly RecordPath[]): boolean {
  const isWithin = (inner: readonly RecordPath[], outer: readonly RecordPath[], list: ListName): boolean => {
    const texts = new Set(outer.filter((path) => path.list === list).map(({ text }) => text));
    return inner.every((path) => path.list !== list || texts.has(path.text));
  };
  const [kept, keptBefore] = [after, before].map((paths) => paths.filter(({ list }) => list === 'keep'));
  const isNarrower = (): boolean => kept!.every((path) => keptBefore!.some((outer) => covers(outer, path)));
  const keepsLess = keptBefore!.length === 0 || (kept!.length > 0 && (isWithin(after, before, 'keep') || isNarrower()));
  return (
    keepsLess && isWithin(before, after, 'hide') && isWithin(before, after, 'hash') && isWithin(after, before, 'hash')
  );
}

function has(paths: readonly RecordPath[], list: ListName): boolean {
  return paths.some((path) => path.list === list);
}

function masksOf(paths: readonly RecordPath[]): RecordPath[] {
  return paths.filter(({ list }) => list !== 'keep');
}

function isAnyKept(paths: readonly RecordPath[], part: RecordPart): boolean {
  const isListed = paths.some((path) => path.part === part && path.list !== 'hide');
  return isListed && has(paths, 'keep');
}

function gainOf(kind: GainKind, paths: readonly string[], words: (names: string) => string): Gain[] {
  if (paths.length === 0) return [];
  const text = words(`: ${shortList(paths, PATHS_NAMED_MAX)}`);
  return [{ kind, paths, text, discreetText: words('') }];
}

class RuleWalk {
  private readonly before: RecordRules;
  private readonly after: RecordRules;
  /** Stands for every name that no path has. */
  private readonly unlistedName: string;
  private readonly budget: WorkBudget;
  private readonly found: { readonly cause: Cause; readonly path: string }[] = [];
  /** Caches whether each pair of an earlier and a new rule has a gain, because many paths lead to the same pair. */
  private readonly seen = new Map<FieldRule, Map<FieldRule, boolean>>();

  constructor(before: readonly RecordPath[], after: readonly RecordPath[], budget: WorkBudget) {
    const listed = new Set(
      [...before, ...after].flatMap(({ steps }) => steps.filter(isName).flatMap((step) => step.split('.'))),
    );
    let name = '_';
    while (listed.has(name)) name += '_';
    this.unlistedName = name;
    this.before = rulesOf(before);
    this.after = rulesOf(after);
    this.budget = budget;
  }

  /** Returns the paths of the gains by their cause. */
  gains(parts: readonly RecordPart[]): Record<Cause, string[]> {
    for (const part of parts) this.value(this.before[part], this.after[part], { part, steps: [], isAsListed: true });
    const of = (wanted: Cause): string[] => [
      ...new Set(this.found.filter(({ cause }) => cause === wanted).map(({ path }) => path)),
    ];
    const named = new Set([...of('hide'), ...of('hash')]);
    return {
      keep: of('keep'),
      hide: of('hide'),
      hash: of('hash'),
      spelling: of('spelling'),
      unfit: of('unfit').filter((path) => !named.has(path)),
    };
  }

  /** Returns true if there is a gain in the value. */
  private value(before: FieldRule, after: FieldRule, place: FieldLocation): boolean {
    if (after.action === 'hide' || before.action === 'keep') return false;
    if (before.action === 'hash') return after.action !== 'hash' && this.note('hash', before.path);
    if (before.action === 'hide' && before.path !== '') return this.note('hide', before.path);
    if (before.action === 'enter' && after.action === 'enter') return this.members(before, after, place);
    if (
      after.action !== 'hash' &&
      [before.action, after.action].includes('enter') &&
      this.members(before, after, place)
    )
      return true;
    // This is a gain too: a hash of a whole value tells something about each part, and an object whose members are all
    // removed still shows that the object exists.
    if (before.keepsUnlisted) return this.note('hide', before.path);
    const path = after.action === 'keep' ? listedText(place.part, place.steps) : after.path;
    return this.note(place.isAsListed ? 'keep' : 'spelling', path);
  }

  private members(before: FieldRule, after: FieldRule, { part, steps, isAsListed }: FieldLocation): boolean {
    const seen = this.seen.getOrInsertComputed(before, () => new Map<FieldRule, boolean>());
    if (seen.has(after)) return seen.get(after)!;
    // `**` leads back to this pair, whose gains are noted on this first visit.
    seen.set(after, false);
    if (steps.length > DEPTH_MAX) this.budget.spend(Infinity);
    let hasGain = false;
    const ask = (step: Step, isListedName: boolean, memberOf: (rule: FieldRule) => FieldRule): void => {
      if (!this.budget.spend(1)) return;
      const place = { part, steps: [...steps, step], isAsListed: isAsListed && isListedName };
      if (this.value(memberOf(before), memberOf(after), place)) hasGain = true;
    };
    const names = [...new Set([...before.names, ...after.names])];
    for (const name of names) ask(name, true, (rule) => rule.member(name));
    ask(EVERY_KEY, true, (rule) => rule.unnamed);
    // `keep` ignores aliases. So an unlisted field with the alias `name` stands for every spelling that `keep` lacks.
    for (const name of names) ask(name, false, (rule) => rule.member(this.unlistedName, [name]));
    for (const { parts, earlier, next } of this.flattenedNames(before, after))
      ask(parts.join('.'), false, (rule) => rule.memberFor(rule === before ? earlier : next));
    hasGain ||= passesUnfit(before, after) && this.note('unfit', before.path);
    seen.set(after, hasGain);
    return hasGain;
  }

  /**
   * Returns example flattened names of two or more parts, such as "user.email" and "items.0". Of the names that leave
   * the rules in the same state (`kindOf`), only the first is extended by further parts.
   */
  private flattenedNames(before: FieldRule, after: FieldRule): FlattenedName[] {
    const names: FlattenedName[] = [{ parts: [], earlier: before.beforeParts, next: after.beforeParts }];
    const kinds = new Set<string>();
    for (const { parts, earlier, next } of names) {
      const kind = `${kindOf(earlier)} ${kindOf(next)}`;
      if (kinds.has(kind)) continue;
      if (parts.length > 0) kinds.add(kind);
      const listed = namesAfter([...earlier.nodes, ...next.nodes]).filter((name) => !name.includes('.'));
      if (!this.budget.spend(listed.length + 1)) return [];
      for (const part of [...listed, OTHER_WORD, OTHER_NUMBER] satisfies NamePart[]) {
        names.push({
          parts: [...parts, part === OTHER_WORD ? this.unlistedName : String(part)],
          earlier: before.afterPart(earlier, part),
          next: after.afterPart(next, part),
        });
      }
    }
    return names.filter(({ parts, earlier, next }) => parts.length > 1 && earlier.nodes.length + next.nodes.length > 0);
  }

  private note(cause: Cause, path: string): true {
    this.found.push({ cause, path });
    return true;
  }
}

/** Returns a key for the state of a partly matched name. Of a fully matched path, only its list matters. */
function kindOf({ nodes }: NameState): string {
  const ended = nodes.filter(endsHere);
  if (ended.some(({ list }) => list === 'hide')) return 'hidden';
  return `${ended.length > 0 ? 'hashed' : 'open'}:${keyOf(nodes.filter(({ next }) => next.size > 0))}`;
}

/** True if both rules expect fields inside a value, but only the new rule delivers some number or string there. */
function passesUnfit(before: FieldRule, after: FieldRule): boolean {
  if (before.action !== 'enter' || after.action !== 'enter' || after.ifUnfit(false).action !== 'keep') return false;
  if (before.ifUnfit(false).action !== 'keep') return true;
  return (
    after.onlySeeksNames &&
    !(before.onlySeeksNames && new Set([...before.names, ...after.names]).size === after.names.length)
  );
}
