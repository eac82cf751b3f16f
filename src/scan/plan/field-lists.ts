/** Reads the paths of `keep`, `hide` and `hash` (docs/contract/hidden-fields.md "Paths"). */
import { refuse } from '../../core/error-codes.js';
import { LISTED_PATH_LENGTH_MAX, LISTED_PATHS_MAX } from '../../core/limits/rewrite-limits.js';
import type { FieldLists } from '../../core/options/filter-options.js';
import { RECORD_KEY_HEADER } from '../../core/record/record-marks.js';
import { OPTION_FIELD } from '../../filter/dialect/compiled-filter.js';
import { EXPRESSIONS } from '../../filter/dialect/dialects.js';
import { FieldRule, type RecordPart, type RecordRules } from '../../rewrite/field-rule.js';
import { EVERY_KEY, inLowerCase, type ListedPath, type ListName, type Step } from '../../rewrite/listed-path.js';

export interface RecordPath extends ListedPath {
  readonly list: ListName;
  readonly part: RecordPart;
}

const { fieldOf, fieldText, meantField } = EXPRESSIONS.writing!;

const ROOTS: Readonly<Record<RecordPart, string>> = { key: 'record.key', headers: 'headers', payload: 'payload' };

/** The `*` in one list, each of which adds to the work for a name. `users.*.name` and `users.*.id` share theirs. */
export const LISTED_WILDCARDS_MAX = 64;

const QUOTED_OR_WILDCARD = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|(^\s*|\.)\*/g;

/** Returns the paths of all three lists. Refuses one that names no part of a record. */
export function pathsOf(lists: FieldLists): RecordPath[] {
  return (['keep', 'hide', 'hash'] as const).flatMap((list) => {
    const texts = lists[list] ?? [];
    if (texts.length > LISTED_PATHS_MAX || texts.some(({ length }) => length > LISTED_PATH_LENGTH_MAX))
      refuseList(list, `takes at most ${LISTED_PATHS_MAX} paths of ${LISTED_PATH_LENGTH_MAX} characters.`);
    const paths = texts.map((text) => pathOf(list, text));
    if (wildcardsIn(paths) > LISTED_WILDCARDS_MAX)
      refuseList(list, `takes at most ${LISTED_WILDCARDS_MAX} \`*\`. Paths that begin alike share theirs.`);
    return paths;
  });
}

/** True if `inner` is `outer` or lies below it, as `user.email` does for `*`. Letter case counts only within `keep`. */
export function covers(outer: RecordPath, inner: RecordPath): boolean {
  const isExact = outer.list === 'keep' && inner.list === 'keep';
  const spelt = (step: Step): Step => (step === EVERY_KEY || isExact ? step : inLowerCase(step));
  return (
    outer.part === inner.part &&
    outer.steps.length <= inner.steps.length &&
    outer.steps.every((step, at) => step === EVERY_KEY || spelt(step) === spelt(inner.steps[at] as Step))
  );
}

export function rulesOf(paths: readonly RecordPath[]): RecordRules {
  const hasKeep = paths.some(({ list }) => list === 'keep');
  const ruleOf = (part: RecordPart): FieldRule => {
    const listed = (list: ListName): RecordPath[] => paths.filter((path) => path.part === part && path.list === list);
    const lists = { keep: hasKeep ? listed('keep') : null, hide: listed('hide'), hash: listed('hash') };
    return FieldRule.of(lists, part === 'payload');
  };
  return { payload: ruleOf('payload'), key: ruleOf('key'), headers: ruleOf('headers') };
}

/** Writes a path as the lists take it. */
export function listedText(part: RecordPart, steps: readonly Step[]): string {
  return stepsText(ROOTS[part], steps);
}

function stepsText(root: string, steps: readonly Step[]): string {
  return steps.reduce<string>((text, step, at) => {
    if (step !== EVERY_KEY) return fieldText([step], text);
    return at === 0 && root === 'payload' ? '*' : `${text}.*`;
  }, root);
}

function pathOf(list: ListName, text: string): RecordPath {
  const refusePath: (advice: string) => never = (advice) =>
    refuseList(list, `can't take the path \`${text}\`. ${advice}`);
  const { root, path } = fieldOf(text) ?? fieldWithWildcards(text) ?? refusePath(adviceFor(text));
  const steps = path.filter((step) => typeof step !== 'number');
  if (steps.length < path.length)
    refusePath(`A path has no indexes, and applies to every element of a list: write ${stepsText(root, steps)}.`);
  if (root === 'payload') {
    if (steps.length === 0 && list !== 'keep') refusePath('Name its fields, or list what stays in `keep`.');
    return { list, text, part: 'payload', steps };
  }
  if (root === 'headers') {
    if (steps.length === 0 && list === 'hash') refusePath('Name each header, as in headers.user.');
    // Other languages see the key under this name. As a header's path it would leave the key visible.
    if (steps[0] === RECORD_KEY_HEADER) refusePath('For the key, write record.key.');
    return { list, text, part: 'headers', steps };
  }
  if (steps[0] !== 'key')
    refusePath('Of `record`, only the key can be hidden. Its time, place and schema always stay.');
  return { list, text, part: 'key', steps: steps.slice(1) };
}

/** CEL has no `*`. So the path is read twice, with another index in its place, and the steps that differ are `*`. */
function fieldWithWildcards(text: string): { root: string; path: (Step | number)[] } | undefined {
  const [one, other] = [0, 1].map((index) =>
    fieldOf(
      text.replaceAll(QUOTED_OR_WILDCARD, (found, before?: string) =>
        before === undefined ? found : `${before === '.' ? '' : 'payload'}[${index}]`,
      ),
    ),
  );
  if (one === undefined || other === undefined) return undefined;
  const path = one.path.map((step, at) => (step === other.path[at] ? step : EVERY_KEY));
  // In a raw text, a `*` may only seem to be outside of the quotes.
  return path.every((step, at) => step !== EVERY_KEY || one.path[at] === 0) ? { root: one.root, path } : undefined;
}

function wildcardsIn(paths: readonly RecordPath[]): number {
  const beginnings = paths.flatMap(({ part, steps }) =>
    steps.flatMap((step, at) => (step === EVERY_KEY ? JSON.stringify([part, steps.slice(0, at)]) : [])),
  );
  return new Set(beginnings).size;
}

function adviceFor(text: string): string {
  if (/\[\*?\]/.test(text))
    return 'Write items.note for every element of a list, and users.*.password for every key of an object or map.';
  if (text.includes(',')) return 'Give each path as a text of its own.';
  if (text.includes('*'))
    return 'A `*` stands for one whole name, as in users.*.password. Put other odd names in quotes, as in users.*["e-mail"].';
  if (text.trim() === '') return 'It is empty.';
  const meant = meantField(text);
  return `Did you mean ${meant === undefined ? fieldText(text.split('.')) : fieldText(meant.path, meant.root)}?`;
}

export function refuseList(list: ListName, words: string): never {
  refuse('invalid_request', `\`${list}\` ${words}`, { field: OPTION_FIELD + list });
}
