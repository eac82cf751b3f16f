/**
 * Finds the paths in a view's `keep`, `hide` and `hash` lists that no sampled record or schema has, and suggests what
 * each was meant to be, such as `user.email` for `usr.emial`.
 */
import { LISTED_PATH_LENGTH_MAX } from '../../../core/limits/rewrite-limits.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { nearestWord } from '../../../engine/filter/dialect/nearest-word.js';
import { FieldRule, type RecordPart } from '../../../engine/rewrite/field-rule.js';
import {
  ANY_DEPTH,
  EVERY_KEY,
  inLowerCase,
  isName,
  type ListedPath,
  type Step,
} from '../../../engine/rewrite/listed-path.js';
import { withinWork } from '../../../engine/rewrite/work.js';
import { listedText, type RecordPath } from '../../../engine/scan/plan/field-lists.js';
import { type Content, type Field, FIELDS_MAX, type FieldTree, isAt, type Member, pathText } from './field-tree.js';

/** What is known of a path that no record or schema has had so far. */
export interface MissingPath {
  /** How many records and schemas were searched for the path. */
  tries: number;
  /** The most leading steps found in any record or schema. One with fewer says nothing about the next step. */
  depth: number;
  /** True if the schema allows the path without declaring it, as it does a map's key. */
  isAllowed?: boolean;
  /** True if the steps that were found have only led to null, or to an empty list or object. */
  isBelowEmpty?: boolean;
  meant?: string | undefined;
}

/** The most missing paths that get their own finding and a suggestion. Comparing names takes up to a few ms. */
export const SUGGESTIONS_MAX = 16;
const SUGGESTING_TRIES_MAX = 100;

/** Returns what `seekPaths` begins with. A whole part, such as `record.key`, is never missing. */
export function allMissing(paths: readonly RecordPath[]): Map<number, MissingPath> {
  return new Map(paths.flatMap(({ steps }, index) => (steps.length === 0 ? [] : [[index, { tries: 0, depth: -1 }]])));
}

/** Deletes from `missing` the indexes of those `paths` that the tree has. `fields` are the tree's. */
export function seekPaths(
  missing: Map<number, MissingPath>,
  paths: readonly RecordPath[],
  tree: FieldTree,
  fields: readonly Field[],
): void {
  if (missing.size === 0) return;
  const roots: Partial<Record<RecordPart, Level>> = {};
  const flattened = flattenedIn(paths, fields);
  let suggestions = 0;
  for (const [index, known] of missing) {
    const path = paths[index]!;
    const contents = tree[path.part];
    if (contents === undefined) continue;
    const root = (roots[path.part] ??= new Level(contents));
    const end = deadEndOf(path, root);
    if (end === undefined || flattened.has(path)) {
      missing.delete(index);
      continue;
    }
    known.tries += 1;
    known.isAllowed ||= end.level.isOpen;
    const isNews = end.depth > known.depth || (known.isBelowEmpty === true && !end.level.isEmpty);
    if (end.depth < known.depth) continue;
    if (isNews) Object.assign(known, { depth: end.depth, isBelowEmpty: end.level.isEmpty, meant: undefined });
    if (end.level.isEmpty) continue;
    suggestions += 1;
    if (suggestions <= SUGGESTIONS_MAX && (isNews || known.tries <= SUGGESTING_TRIES_MAX))
      known.meant ??= suggestionFor(path, paths, root, fields);
  }
}

/** All values or types at one path prefix. Paths share levels, so a wide record is walked once, not once per path. */
class Level {
  readonly isOpen: boolean;
  readonly isEmpty: boolean;
  readonly names: readonly string[];
  private readonly contents: readonly Content[];
  private readonly all: readonly Member[];
  /** By their names and aliases, in lower case. */
  private readonly members = new Map<string, Member[]>();
  private readonly known = new Map<Step, Level | undefined>();

  constructor(contents: readonly Content[]) {
    // Each type counts once, or the branches of recursive unions would multiply with each step.
    const distinct = new Map(contents.map((content) => [content.identity ?? content, content]));
    this.contents = [...distinct.values()];
    this.all = this.contents.flatMap(({ members }) => members?.() ?? []);
    this.isOpen = contents.some(({ isOpen }) => isOpen);
    this.isEmpty = contents.length > 0 && contents.every(({ isEmpty }) => isEmpty);
    this.names = [...new Set(this.all.filter(({ isKey }) => !isKey).map(({ name }) => name))];
    for (const member of this.all) {
      for (const name of [member.name, ...(member.aliases ?? [])].map(inLowerCase)) {
        this.members.getOrInsert(name, []).push(member);
      }
    }
  }

  below(step: Step, isExact: boolean): Level | undefined {
    const key = isName(step) ? (isExact ? `=${step}` : `~${inLowerCase(step)}`) : step;
    return this.known.getOrInsertComputed(key, () => this.find(step, isExact));
  }

  private find(step: Step, isExact: boolean): Level | undefined {
    if (step === ANY_DEPTH) return new Level(this.atAnyDepth());
    const members = step === EVERY_KEY ? this.all : this.named(step, isExact);
    return members.length > 0 ? new Level(members.flatMap(({ contents }) => contents)) : undefined;
  }

  private atAnyDepth(): Content[] {
    // Iterating a `Map` also visits the entries that are added meanwhile, and each key only once.
    const found = new Map(this.contents.map((content) => [content.identity ?? content, content]));
    for (const { members } of found.values()) {
      if (found.size > FIELDS_MAX) break;
      for (const inner of members?.().flatMap(({ contents }) => contents) ?? [])
        found.set(inner.identity ?? inner, inner);
    }
    return [...found.values()];
  }

  private named(step: string, isExact: boolean): Member[] {
    return this.members.get(inLowerCase(step))?.filter(({ name }) => !isExact || name === step) ?? [];
  }
}

/** Returns the level that lacks the path's next step, or undefined if the whole path exists. */
function deadEndOf({ list, steps }: RecordPath, root: Level): { level: Level; depth: number } | undefined {
  let level = root;
  for (const [depth, step] of steps.entries()) {
    const next = level.below(step, list === 'keep');
    if (next === undefined) return { level, depth };
    level = next;
  }
  return undefined;
}

/** For each part, a rule with all paths of `hide` and `hash`. No `keep` stops it on the way. */
const seekersOf = onceForEach((paths: readonly RecordPath[]): Record<RecordPart, FieldRule> => {
  const seekerOf = (part: RecordPart): FieldRule =>
    FieldRule.of({ keep: null, hide: paths.filter((path) => path.list !== 'keep' && path.part === part), hash: [] });
  return { payload: seekerOf('payload'), key: seekerOf('key'), headers: seekerOf('headers') };
});

/** Returns the paths that match through a key with dots, as the path `user.email` matches the key "user.email". */
function flattenedIn(paths: readonly RecordPath[], fields: readonly Field[]): Set<ListedPath> {
  const dotted = fields.filter(({ steps }) => steps.some((step) => step.includes('.')));
  const ruleOf: (field: Field) => FieldRule = onceForEach(({ outer, part, steps }: Field) =>
    outer === undefined ? seekersOf(paths)[part] : ruleOf(outer).member(steps.at(-1)!),
  );
  const found = new Set<ListedPath>();
  withinWork(() => {
    for (const field of dotted) for (const path of ruleOf(field).endingPaths) found.add(path);
  });
  return found;
}

/** The listed paths, spelt like suggestions. Those of `keep` are tagged, as a field may also be in another list. */
const spellingsOf = onceForEach(
  (paths: readonly RecordPath[]): Set<string> =>
    new Set(paths.map(({ list, part, steps }) => `${list === 'keep'} ${listedText(part, steps)}`)),
);

/** Never suggests a path that is listed already, as `after.email` is beside `before.email`. */
function suggestionFor(
  path: RecordPath,
  paths: readonly RecordPath[],
  root: Level,
  fields: readonly Field[],
): string | undefined {
  if (fields.some((field) => isUnderAnotherKey(path, field))) return undefined;
  const isNew = (text: string | undefined): boolean =>
    text !== undefined &&
    text.length <= LISTED_PATH_LENGTH_MAX &&
    !spellingsOf(paths).has(`${path.list === 'keep'} ${text}`);
  const near = respelt(path, root);
  if (isNew(near)) return near;
  const elsewhere = namesakesOf(path, fields).find((field) => isNew(pathText(field)));
  return elsewhere && pathText(elsewhere);
}

/** True for the path `users.u9.name` and the field `users.*.name`: the path is right, but key `u9` wasn't sampled. */
function isUnderAnotherKey({ list, part, steps }: RecordPath, field: Field): boolean {
  const { keySteps } = field;
  if (keySteps.length === 0 || steps.includes(ANY_DEPTH) || keySteps.includes(steps.length - 1)) return false;
  return isAt(
    { part, steps: steps.map((step, at) => (keySteps.includes(at) ? EVERY_KEY : step)) },
    field,
    list === 'keep',
  );
}

/** Finds `user.email` for `usr.emial`. */
function respelt({ part, steps: given }: RecordPath, root: Level): string | undefined {
  const steps: Step[] = [];
  let level: Level | undefined = root;
  for (const step of given as readonly Step[]) {
    const nearest: Step | undefined = !isName(step) || level.below(step, true) ? step : nearestWord(step, level.names);
    level = nearest === undefined ? undefined : level.below(nearest, true);
    if (level === undefined) return undefined;
    steps.push(nearest!);
  }
  return listedText(part, steps);
}

/**
 * Finds `user.email` for `email`, `users.*.password` for `users.password`, `payload["log.user"]` for `log.user`, and
 * `record.key` for `key`. Those with the path's first name come first, as `items.note` for `items.*.note`.
 */
function namesakesOf({ steps }: RecordPath, fields: readonly Field[]): Field[] {
  const last: Step = steps.at(-1)!;
  const names = isName(last) ? [steps.join('.'), last] : [];
  const found = fields.filter(
    (field) =>
      names.some((name) => isAlike(field.steps.at(-1) ?? field.part, name)) &&
      // Any other step is likely a map's key, and so is data.
      field.steps.slice(0, -1).every((step, at) => field.keySteps.includes(at) || /^[A-Za-z_]\w*$/.test(step)),
  );
  const rank = (field: Field): number => (field.steps[0] === steps[0] ? 0 : 2) + Number(field.isImplied);
  return found.toSorted((a, b) => rank(a) - rank(b));
}

function isAlike(name: string, other: string): boolean {
  return name.length === other.length && inLowerCase(name) === inLowerCase(other);
}
