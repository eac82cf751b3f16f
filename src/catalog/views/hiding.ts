/** Keeps a view from losing `keep`, `hide` and `hash` by accident (docs/contract/hidden-fields.md, "Options"). */
import { refuse } from '../../core/error-codes.js';
import { type FieldLists, FILTER_OPTION_LIST } from '../../core/options/filter-options.js';
import { commandText } from '../../core/shell-word.js';
import type { Warning } from '../../wire/warnings.js';

type ListName = keyof FieldLists;

const LIST_NAMES = FILTER_OPTION_LIST.flatMap(({ name, heading }) => (heading === 'hiding' ? [name as ListName] : []));

/** Returns the lists among a filter's options, empty ones too. */
export function listsIn(options: object = {}): FieldLists {
  return Object.fromEntries(Object.entries(options).filter(([name]) => LIST_NAMES.includes(name as ListName)));
}

/** Returns the lists of `before` that `after` neither repeats nor empties. */
export function droppedLists(before: FieldLists, after: FieldLists): ListName[] {
  return LIST_NAMES.filter((name) => before[name]?.length && after[name] === undefined);
}

export function namesList(options: FieldLists): boolean {
  return LIST_NAMES.some((name) => options[name] !== undefined);
}

/** Throws `conflict` if a view's next filter says nothing about a list that it has. */
export function checkListsNamed(view: string, before: FieldLists, after: FieldLists): void {
  const dropped = droppedLists(before, after);
  if (dropped.length === 0) return;
  const detail =
    `The view ${view} hides fields with ${dropped.join(' and ')}, and the new filter would deliver them. ` +
    "Repeat the lists, beside a filter of the view's own. To stop hiding, give empty ones: " +
    `${dropped.map((name) => `${name} = []`).join(', ')} (${dropped.map((name) => `--${name} ''`).join(' ')}).`;
  refuse('conflict', detail);
}

export function droppedWarning(list: ListName): Warning {
  const hint = `The new filter lacks the view's list ${list}, so consumers may get fields that it has hidden.`;
  return { pointer: '', reason: 'list_dropped', hint };
}

export function notPrivateWarning(view: string, topic: string): Warning {
  const hint =
    `The view ${view} hides fields, but isn't private. Its consumers need Read on ${topic}, and can read those ` +
    'fields there. To keep them from that, create the view with --private. If it exists, first run ' +
    `\`${commandText('winnow view delete', [view])}\`.`;
  return { pointer: '', reason: 'not_private', hint };
}
