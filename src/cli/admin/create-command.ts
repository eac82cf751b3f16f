/** Builds the `winnow view create` command line that recreates an existing view, quoted for a POSIX shell. */
import { writtenProperties } from '../../server/catalog/views/definition.js';
import { savedOptionsOf } from '../../core/options/saved-filter.js';
import { FILTER_OPTION_LIST, tableFormOf } from '../../core/options/filter-options.js';
import { commandText, shellWord } from '../../core/shell-word.js';
import type { Revision } from '../../client/change.js';
import type { ViewStatus } from '../../api/views.js';
import { EXPRESSION_DIALECT } from '../filter-options.js';

/** `revision` is the revision of the filter that the view currently uses. */
export function createCommand(view: ViewStatus, revision: Revision): string {
  const { name, topic, saved_filter, faults_of } = view;
  const { dialect, filter_text } = revision;
  const ofOptions = flagsOf(savedOptionsOf(revision));
  const ofProperties = writtenProperties(view).map(
    ([key, value]) => `--${key.replaceAll('_', '-')}${value === true ? '' : ` ${shellWord(String(value))}`}`,
  );
  const ofNoTable = view.states_as_table && !tableFormOf(revision.beside) ? ['--as-table none'] : [];
  const create = (names: readonly string[], ...flags: string[]): string =>
    commandText('winnow view create', names, `--topic ${shellWord(topic)}`, ...ofProperties, ...flags, ...ofNoTable);
  if (faults_of !== undefined) return create([name], ...flagsOf({ faults_of }));
  if (saved_filter !== undefined)
    return create([name], `--saved ${revision.filter_id} --revision ${revision.revision}`);
  const text = shellWord(filter_text);
  if (dialect === EXPRESSION_DIALECT) return create([name], `--where ${text}`, ...ofOptions);
  return `printf %s ${text} | ${create([name, '-'], `--dialect ${dialect}`, ...ofOptions)}`;
}

/** Returns the flags that set these filter options. Omits a value that is the default in every filter language. */
function flagsOf(options: Readonly<Record<string, unknown>>): string[] {
  return FILTER_OPTION_LIST.flatMap(({ name, flag, value: { kind }, default: byDefault }) => {
    const value = options[name];
    if (value === undefined || value === byDefault) return [];
    if (kind === 'switch') return value === true ? [flag] : [];
    // `String` joins the paths of a list with commas, as its flag takes them.
    const words = kind === 'integers' ? (value as readonly number[]) : [value];
    return words.map((word) => `${flag} ${shellWord(String(word))}`);
  });
}
