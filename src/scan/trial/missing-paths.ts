/** Looks for the listed paths in records and schemas, and for what a missing one was meant to be. */
import { LISTED_PATH_LENGTH_MAX } from '../../core/limits/rewrite-limits.js';
import { nearestWord } from '../../filter/dialect/nearest-word.js';
import { inLowerCase, type RecordPart } from '../../rewrite/field-rule.js';
import type { RecordPath } from '../plan/field-lists.js';
import { type Content, type Field, type FieldTree, type Member, pathText } from './field-tree.js';

/** What is known of a path that nothing has had so far. */
export interface MissingPath {
  /** The records and schemas in which it was sought. */
  tries: number;
  /** True if the schema leaves it open, as it does a map's key. */
  isAllowed?: boolean;
  meant?: string | undefined;
}

/** The first so many missing paths get a finding each, with a suggestion. Comparing names takes up to a few ms. */
export const SUGGESTIONS_MAX = 16;
const SUGGESTING_TRIES_MAX = 100;

/** Returns what `seekPaths` begins with. A whole part, such as `record.key`, is never missing. */
export function allMissing(paths: readonly RecordPath[]): Map<number, MissingPath> {
  return new Map(paths.flatMap(({ steps }, index) => (steps.length === 0 ? [] : [[index, { tries: 0 }]])));
}

/** Deletes from `missing` the indexes of those `paths` that the tree has. `fields` are the tree's. */
export function seekPaths(
  missing: Map<number, MissingPath>,
  paths: readonly RecordPath[],
  tree: FieldTree,
  fields: readonly Field[],
): void {
  const roots: Partial<Record<RecordPart, Level>> = {};
  let suggestions = 0;
  for (const [index, known] of missing) {
    const path = paths[index]!;
    const contents = tree[path.part];
    if (contents === undefined) continue;
    const root = (roots[path.part] ??= new Level(contents));
    const end = deadEndOf(path, root);
    if (end === undefined) {
      missing.delete(index);
      continue;
    }
    known.tries += 1;
    known.isAllowed ||= end.isOpen;
    suggestions += 1;
    if (suggestions <= SUGGESTIONS_MAX && known.tries <= SUGGESTING_TRIES_MAX)
      known.meant ??= respelt(path, root) ?? moved(path, fields);
  }
}

/** All that some steps lead to. Paths share it, so a wide record is gone through once, and not once for each. */
class Level {
  readonly isOpen: boolean;
  readonly names: readonly string[];
  /** By their names and aliases, in lower case. */
  private readonly members = new Map<string, Member[]>();
  private readonly known = new Map<string, Level | undefined>();

  constructor(contents: readonly Content[]) {
    // Each type counts once, or the branches of recursive unions would multiply with each step.
    const distinct = new Map(contents.map((content) => [content.identity ?? content, content]));
    const all = [...distinct.values()].flatMap(({ members }) => members?.() ?? []);
    this.isOpen = contents.some(({ isOpen }) => isOpen);
    this.names = [...new Set(all.map(({ name }) => name))];
    for (const member of all) {
      for (const name of [member.name, ...(member.aliases ?? [])].map(inLowerCase)) {
        if (!this.members.has(name)) this.members.set(name, []);
        this.members.get(name)!.push(member);
      }
    }
  }

  below(step: string, isExact: boolean): Level | undefined {
    const key = isExact ? `=${step}` : `~${inLowerCase(step)}`;
    if (!this.known.has(key)) {
      const members = this.members.get(inLowerCase(step))?.filter(({ name }) => !isExact || name === step) ?? [];
      this.known.set(key, members.length > 0 ? new Level(members.flatMap(({ contents }) => contents)) : undefined);
    }
    return this.known.get(key);
  }
}

/** Returns what lacks the path's next step, or undefined if the path is there. */
function deadEndOf({ list, steps }: RecordPath, root: Level): Level | undefined {
  let level = root;
  for (const step of steps) {
    const next = level.below(step, list === 'keep');
    if (next === undefined) return level;
    level = next;
  }
  return undefined;
}

/** Finds `user.email` for `usr.emial`. */
function respelt({ part, steps: given }: RecordPath, root: Level): string | undefined {
  const steps: string[] = [];
  let level = root;
  for (const step of given) {
    const nearest = level.below(step, true) ? step : nearestWord(step, level.names);
    if (nearest === undefined) return undefined;
    steps.push(nearest);
    level = level.below(nearest, true)!;
  }
  return pathText({ part, steps });
}

/** Finds `user.email` for `email`, `payload["log.user"]` for `log.user`, and `record.key` for `key`. */
function moved({ steps }: RecordPath, fields: readonly Field[]): string | undefined {
  const names = [steps.join('.'), steps.at(-1)!];
  const found = fields.find(
    (field) =>
      names.some((name) => isAlike(field.steps.at(-1) ?? field.part, name)) &&
      // Any other step is likely a map's key, and so is data.
      field.steps.slice(0, -1).every((step) => /^[A-Za-z_]\w*$/.test(step)),
  );
  const text = found && pathText(found);
  return text !== undefined && text.length <= LISTED_PATH_LENGTH_MAX ? text : undefined;
}

function isAlike(name: string, other: string): boolean {
  return name.length === other.length && inLowerCase(name) === inLowerCase(other);
}
