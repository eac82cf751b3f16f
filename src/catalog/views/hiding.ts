/** Keeps a view from losing `keep`, `hide` and `hash` by accident (docs/contract/hidden-fields.md, "The lists"). */
import { refuse } from '../../core/error-codes.js';
import { type FieldLists, FILTER_OPTION_LIST, hidesFields } from '../../core/options/filter-options.js';
import { commandText } from '../../core/shell-word.js';
import type { Warning } from '../../wire/warnings.js';

type ListName = keyof FieldLists;

const LIST_NAMES = FILTER_OPTION_LIST.flatMap(({ name, heading }) => (heading === 'hiding' ? [name as ListName] : []));

/** The expression of a view that is given only lists. */
export const EVERY_RECORD = 'true';

/** Returns the lists among a filter's options, empty ones too. */
export function listsIn(options: object = {}): FieldLists {
  return Object.fromEntries(Object.entries(options).filter(([name]) => LIST_NAMES.includes(name as ListName)));
}

export function withoutLists<Options extends object>(options: Options): Omit<Options, ListName> {
  const others = Object.entries(options).filter(([name]) => !LIST_NAMES.includes(name as ListName));
  return Object.fromEntries(others) as Options;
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
    "Repeat the lists, which a saved filter can't have. To stop hiding, give empty ones: " +
    `${dropped.map((name) => `${name} = []`).join(', ')} (${dropped.map((name) => `--${name} ''`).join(' ')}).`;
  refuse('conflict', detail);
}

/** Beside a saved filter, a list can only be empty, which says that the view stops hiding. */
export function checkListsOfSaved(lists: FieldLists): void {
  if (!hidesFields(lists)) return;
  const detail = "Only a view's own filter takes keep, hide and hash. Give the saved filter's text instead.";
  refuse('invalid_request', detail);
}

export function notPrivateWarning(view: string, topic: string): Warning {
  const hint =
    `The view ${view} hides fields, but isn't private. Its consumers need Read on ${topic}, and can read those ` +
    'fields there. To keep them from that, create the view with --private. If it exists, first run ' +
    `\`${commandText('winnow view delete', [view])}\`.`;
  return { pointer: '', reason: 'not_private', hint };
}
