/** Reads the paths of `keep`, `hide` and `hash` (docs/contract/hidden-fields.md "Paths"). */
import { refuse } from '../../../core/error-codes.js';
import { LISTED_PATH_LENGTH_MAX, LISTED_PATHS_MAX } from '../../../core/limits/rewrite-limits.js';
import { FIELD_LIST_NAMES, type FieldLists } from '../../../core/options/filter-options.js';
import { RECORD_KEY_HEADER } from '../../../core/record/record-marks.js';
import { OPTION_FIELD } from '../../filter/dialect/compiled-filter.js';
import { EXPRESSIONS } from '../../filter/dialect/dialects.js';
import { FieldRule, type RecordPart, type RecordRules } from '../../rewrite/field-rule.js';
import {
  ANY_DEPTH,
  EVERY_KEY,
  inLowerCase,
  isName,
  type ListedPath,
  type ListName,
  type Step,
  expandAnyDepth,
} from '../../rewrite/listed-path.js';

export interface RecordPath extends ListedPath {
  readonly list: ListName;
  readonly part: RecordPart;
}

const { fieldOf, fieldText, meantField } = EXPRESSIONS.writing!;

const ROOTS: Readonly<Record<RecordPart, string>> = { key: 'record.key', headers: 'headers', payload: 'payload' };

/** The most `*` and `**` in one list, since each slows name lookups. `users.*.name` and `users.*.id` count as one. */
export const LISTED_WILDCARDS_MAX = 64;

/** CEL's parser takes 64 levels, of which the root is one. */
const STEPS_MAX = 63;

const QUOTED_OR_WILDCARD = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|(^\s*|\.)(\*\*?)/g;

const TOO_MANY_WILDCARDS = `takes at most ${LISTED_WILDCARDS_MAX} \`*\` and \`**\`. Paths that begin alike share theirs.`;

const NOT_IN_KEEP =
  'Only `hide` and `hash` take a name at any depth, because `keep` would then deliver every object and the keys of ' +
  'its maps. List each place, as in user.id or users.*.id.';

/** Returns the paths of all three lists. Refuses one that names no part of a record. */
export function pathsOf(lists: FieldLists): RecordPath[] {
  return FIELD_LIST_NAMES.flatMap((list) => {
    const texts = lists[list] ?? [];
    if (texts.length > LISTED_PATHS_MAX || texts.some(({ length }) => length > LISTED_PATH_LENGTH_MAX))
      refuseList(list, `takes at most ${LISTED_PATHS_MAX} paths of ${LISTED_PATH_LENGTH_MAX} characters.`);
    const paths = texts.map((text) => pathOf(list, text));
    if (wildcardsIn(paths) > LISTED_WILDCARDS_MAX) refuseList(list, TOO_MANY_WILDCARDS);
    return paths;
  });
}

/** True if `inner` is `outer` or lies below it, as `user.email` does for `*`. Letter case counts only within `keep`. */
export function covers(outer: RecordPath, inner: RecordPath): boolean {
  const isExact = outer.list === 'keep' && inner.list === 'keep';
  const spelt = (step: Step): Step => (isName(step) && !isExact ? inLowerCase(step) : step);
  const takes = (step: Step, other: Step): boolean =>
    step === ANY_DEPTH || (step === EVERY_KEY ? other !== ANY_DEPTH : spelt(step) === spelt(other));
  const begins = (steps: readonly Step[]): boolean =>
    steps.length <= inner.steps.length && steps.every((step, at) => takes(step, inner.steps[at] as Step));
  if (outer.part !== inner.part) return false;
  if (!outer.steps.includes(ANY_DEPTH)) return begins(outer.steps);
  return inner.steps.some((_, at) => begins(expandAnyDepth(outer.steps, at + 1)));
}

/** True if `path` may overlap `kept`: the same field, a parent or a child. For example, `**.pin` overlaps `user`. */
export function touches(path: RecordPath, kept: RecordPath): boolean {
  const at = path.steps.indexOf(ANY_DEPTH);
  const beginning = at < 0 ? path : { ...path, steps: path.steps.slice(0, at) };
  return covers(kept, beginning) || covers(beginning, kept);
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

/** Formats a path in the syntax of `keep`, `hide` and `hash`. */
export function listedText(part: RecordPart, steps: readonly Step[]): string {
  return stepsText(ROOTS[part], steps);
}

function stepsText(root: string, steps: readonly Step[]): string {
  return steps.reduce<string>((text, step, at) => {
    if (isName(step)) return fieldText([step], text);
    const stars = step === EVERY_KEY ? '*' : '**';
    return at === 0 && root === 'payload' ? stars : `${text}.${stars}`;
  }, root);
}

function pathOf(list: ListName, text: string): RecordPath {
  const refusePath: (advice: string) => never = (advice) =>
    refuseList(list, `can't take the path \`${text}\`. ${advice}`);
  const { root, path } = fieldOf(text) ?? fieldWithWildcards(text) ?? refusePath(adviceFor(list, text));
  const steps = path.filter((step) => typeof step !== 'number');
  const problem = anyDepthProblem(list, steps);
  if (problem !== undefined) refusePath(problem);
  if (steps.length < path.length)
    refusePath(`A path has no indexes, and applies to every element of a list: write ${stepsText(root, steps)}.`);
  if (root === 'payload') {
    if (steps.length === 0 && list !== 'keep') refusePath('Name its fields, or list what stays in `keep`.');
    return { list, text, part: 'payload', steps };
  }
  if (root === 'headers') {
    if (steps.length === 0 && list === 'hash') refusePath('Name each header, as in headers.user.');
    // Other dialects expose the record key as this header. Hiding only the header would leave the key visible.
    if (expandAnyDepth(steps, 0)[0] === RECORD_KEY_HEADER) refusePath('For the key, write record.key.');
    return { list, text, part: 'headers', steps };
  }
  if (steps[0] !== 'key')
    refusePath('Of `record`, only the key can be hidden. Its time, place and schema always stay.');
  return { list, text, part: 'key', steps: steps.slice(1) };
}

function anyDepthProblem(list: ListName, steps: readonly Step[]): string | undefined {
  const at = steps.indexOf(ANY_DEPTH);
  if (at < 0) return undefined;
  if (list === 'keep') return NOT_IN_KEEP;
  if (!isName(steps[at + 1]))
    return 'A name must follow `**`, as in **.password. For all that is inside a field, write the path of that field.';
  return steps.includes(ANY_DEPTH, at + 1)
    ? 'A path takes one `**`, as in **.password or user.**.password.'
    : undefined;
}

/**
 * Parses a path with wildcards, which CEL lacks. The path is parsed twice with list indexes in their place: `a.*.b`
 * becomes `a[0].b` and then `a[1].b` (`[2]` for `**`). The steps that differ are the wildcards.
 */
function fieldWithWildcards(text: string): { root: string; path: (Step | number)[] } | undefined {
  const [one, other] = [0, 1].map((factor) =>
    fieldOf(
      text.replaceAll(QUOTED_OR_WILDCARD, (found, before?: string, stars?: string) =>
        stars === undefined ? found : `${before === '.' ? '' : 'payload'}[${factor * stars.length}]`,
      ),
    ),
  );
  if (one === undefined || other === undefined) return undefined;
  // In a CEL raw string, the regex may mistake a quoted `*` for a wildcard. Reject the path in that case.
  if (one.path.some((step, at) => step !== other.path[at] && step !== 0)) return undefined;
  const path = other.path.map((step, at) => (step === one.path[at] ? step : step === 1 ? EVERY_KEY : ANY_DEPTH));
  return { root: one.root, path };
}

function wildcardsIn(paths: readonly RecordPath[]): number {
  const beginnings = paths.flatMap(({ part, steps }) =>
    steps.flatMap((step, at) => (isName(step) ? [] : JSON.stringify([part, steps.slice(0, at + 1)]))),
  );
  return new Set(beginnings).size;
}

function adviceFor(list: ListName, text: string): string {
  if (text.split(/[.[]/).length > STEPS_MAX)
    return `It has too many steps: use at most ${STEPS_MAX}.${list === 'keep' ? '' : ' For a name at any depth, write **.password.'}`;
  if (/\[\*?\]/.test(text))
    return 'Write items.note for every element of a list, and users.*.password for every key of an object or map.';
  if (text.includes(',')) return 'Give each path as a string of its own.';
  const atAnyDepth = meantAtAnyDepth(text);
  if (atAnyDepth !== undefined) {
    if (list === 'keep') return NOT_IN_KEEP;
    return `For that name at any depth, write ${atAnyDepth}. It matches the whole name, so list each longer one too.`;
  }
  if (/\*|\.\./.test(text))
    return 'A `*` stands for one whole name, as in users.*.password. Put other odd names in quotes, as in users.*["e-mail"].';
  if (text.trim() === '') return 'It is empty.';
  const meant = meantField(text);
  return `Did you mean ${meant === undefined ? fieldText(text.replace(/^\$?\./, '').split('.')) : fieldText(meant.path, meant.root)}?`;
}

/** Returns the path with `**` for JSONPath's `$..password`, and for a glob or pattern such as `*password*`. */
function meantAtAnyDepth(text: string): string | undefined {
  const respelt = text
    .trim()
    .replace(/^((?:headers|record\.key)\.)?\.?\*+\/?([^.*]+)(?:\.?\*+)?$/, '$1**.$2')
    .replace('..', '.**.')
    .replace(/^\$?\./, '')
    .replace('.[', '[')
    .replaceAll(/\.([^.*["']+)(?=\.|$)/g, (_, name: string) => `[${JSON.stringify(name)}]`);
  const { root = '', path = [] } = fieldWithWildcards(respelt) ?? {};
  const steps = path.filter((step) => typeof step !== 'number');
  return steps.includes(ANY_DEPTH) && anyDepthProblem('hide', steps) === undefined ? stepsText(root, steps) : undefined;
}

export function refuseList(list: ListName, words: string): never {
  refuse('invalid_request', `\`${list}\` ${words}`, { field: OPTION_FIELD + list });
}
