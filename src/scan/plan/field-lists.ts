/** Reads the paths of `keep`, `hide` and `hash` (docs/contract/hidden-fields.md "Paths"). */
import { refuse } from '../../core/error-codes.js';
import { LISTED_PATH_LENGTH_MAX, LISTED_PATHS_MAX } from '../../core/limits/rewrite-limits.js';
import type { FieldLists } from '../../core/options/filter-options.js';
import { RECORD_KEY_HEADER } from '../../core/record/record-marks.js';
import { OPTION_FIELD } from '../../filter/dialect/compiled-filter.js';
import { EXPRESSIONS } from '../../filter/dialect/dialects.js';
import { FieldRule, type ListedPath, type RecordPart, type RecordRules } from '../../rewrite/field-rule.js';

type ListName = keyof FieldLists;

export interface RecordPath extends ListedPath {
  readonly list: ListName;
  readonly part: RecordPart;
}

const { fieldOf, fieldText, meantField } = EXPRESSIONS.writing!;

/** Returns the paths of all three lists. Refuses one that names no part of a record. */
export function pathsOf(lists: FieldLists): RecordPath[] {
  return (['keep', 'hide', 'hash'] as const).flatMap((list) => {
    const texts = lists[list] ?? [];
    if (texts.length > LISTED_PATHS_MAX || texts.some(({ length }) => length > LISTED_PATH_LENGTH_MAX))
      refuseList(list, `takes at most ${LISTED_PATHS_MAX} paths of ${LISTED_PATH_LENGTH_MAX} characters.`);
    return texts.map((text) => pathOf(list, text));
  });
}

export function rulesOf(paths: readonly RecordPath[]): RecordRules {
  const hasKeep = paths.some(({ list }) => list === 'keep');
  const ruleOf = (part: RecordPart): FieldRule => {
    const listed = (list: ListName): RecordPath[] => paths.filter((path) => path.part === part && path.list === list);
    const lists = { keep: hasKeep ? listed('keep') : null, hide: listed('hide'), hash: listed('hash') };
    return new FieldRule(lists, part === 'payload');
  };
  return { payload: ruleOf('payload'), key: ruleOf('key'), headers: ruleOf('headers') };
}

function pathOf(list: ListName, text: string): RecordPath {
  const refusePath: (advice: string) => never = (advice) =>
    refuseList(list, `can't take the path \`${text}\`. ${advice}`);
  const { root, path } = fieldOf(text) ?? refusePath(adviceFor(text));
  const steps = path.filter((step) => typeof step === 'string');
  if (steps.length < path.length)
    refusePath(`A path has no indexes, and applies to every element of a list: write ${fieldText(steps, root)}.`);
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

function adviceFor(text: string): string {
  if (/\*|\[\]/.test(text))
    return 'There are no wildcards. A path such as items.note applies to every element of a list.';
  if (text.includes(',')) return 'Give each path as a text of its own.';
  if (text.trim() === '') return 'It is empty.';
  const meant = meantField(text);
  return `Did you mean ${meant === undefined ? fieldText(text.split('.')) : fieldText(meant.path, meant.root)}?`;
}

export function refuseList(list: ListName, words: string): never {
  refuse('invalid_request', `\`${list}\` ${words}`, { field: OPTION_FIELD + list });
}
