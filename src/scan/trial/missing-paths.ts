/** Looks for the listed paths in records and schemas, and for what a missing one was meant to be. */
import { LISTED_PATH_LENGTH_MAX } from '../../core/limits/rewrite-limits.js';
import { nearestWord } from '../../filter/dialect/nearest-word.js';
import { inLowerCase } from '../../rewrite/field-rule.js';
import type { RecordPath } from '../compile/field-lists.js';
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

/** Deletes from `missing` the indexes of those `paths` that the tree has. `fields` are the tree's. */
export function seekPaths(
  missing: Map<number, MissingPath>,
  paths: readonly RecordPath[],
  tree: FieldTree,
  fields: readonly Field[],
): void {
  let suggestions = 0;
  for (const [index, known] of missing) {
    const path = paths[index]!;
    const root = tree[path.part];
    if (root === undefined) continue;
    const end = deadEndOf(path, root);
    if (end === undefined) {
      missing.delete(index);
      continue;
    }
    known.tries += 1;
    known.isAllowed ||= end.some(({ isOpen }) => isOpen);
    suggestions += 1;
    if (suggestions <= SUGGESTIONS_MAX && known.tries <= SUGGESTING_TRIES_MAX)
      known.meant ??= respelt(path, root) ?? moved(path, fields);
  }
}

/** Returns what lacks the path's next step, or undefined if the path is there. */
function deadEndOf({ list, steps }: RecordPath, root: readonly Content[]): readonly Content[] | undefined {
  let contents = root;
  for (const step of steps) {
    const members = membersOf(contents).filter(({ name, aliases = [] }) =>
      list === 'keep' ? name === step : isAlike(name, step) || aliases.some((alias) => isAlike(alias, step)),
    );
    if (members.length === 0) return contents;
    contents = members.flatMap((member) => member.contents);
  }
  return undefined;
}

/** Finds `user.email` for `usr.emial`. */
function respelt({ part, steps: given }: RecordPath, root: readonly Content[]): string | undefined {
  const steps: string[] = [];
  let contents = root;
  for (const step of given) {
    const members = membersOf(contents);
    const names = new Set(members.map(({ name }) => name));
    const nearest = names.has(step) ? step : nearestWord(step, [...names]);
    if (nearest === undefined) return undefined;
    steps.push(nearest);
    contents = members.flatMap((member) => (member.name === nearest ? member.contents : []));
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

/** Each type counts once, or the branches of recursive unions would multiply with each step. */
function membersOf(contents: readonly Content[]): Member[] {
  const distinct = new Map(contents.map((content) => [content.identity ?? content, content]));
  return [...distinct.values()].flatMap(({ members }) => members?.() ?? []);
}

function isAlike(name: string, other: string): boolean {
  return name.length === other.length && inLowerCase(name) === inLowerCase(other);
}
