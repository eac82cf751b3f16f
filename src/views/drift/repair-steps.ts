/**
 * Writes the steps that repair a view or group after a schema drift, and that deliver what it has missed.
 *
 * Invariant: a suggested filter gives each old record the same result as before, and each new record the result that it
 * would have had in the old format. If the sampled records don't prove that, no filter is suggested. A sample can
 * mislead, so a private view never gets a suggestion: a wrong filter would show its readers other people's records.
 */
import { hidesFields, tableFormOf } from '../../core/options/filter-options.js';
import { rewindTimeText } from '../../core/rewind-time.js';
import { commandText, shellWord } from '../../core/shell-word.js';
import { expressionEntry } from '../../engine/scan/plan/expression-entry.js';
import type { FoundDrift } from './partition-watch.js';
import type { WatchedFilter } from './watched-filters.js';

const REPAIR_TABLE = 'To repair the table, follow "Rename a column" in docs/guides/copy-part-of-a-table.md.';
/** `has()` is true for a field whose value is null or empty. */
const RENAME_EXAMPLE =
  'as in (has(old) ? old : new) == 1, or old == 1 || new == 1 if the old field stays null or empty';
const ADAPT_TENANTS =
  'In the tenants\' file, make filter read both forms, and hide any new name too. Then run "winnow apply --widen".';
const MOVE_TENANTS =
  "A tenant's view reads only one form of the tenant's field, so the best remedy is a producer that writes the old form too. " +
  'Otherwise wait until all producers write the new form, and all consumers are past the old records. ' +
  'Then change tenant_field, or the type of tenants, in their file, and run "winnow apply". The views then have no old records.';

export function changeSteps(
  filter: WatchedFilter,
  tested: readonly FoundDrift[],
  hidden: readonly FoundDrift[],
): string[] {
  const { key, view, spec, revision } = filter;
  const repair = tested.length > 0 && tableFormOf(revision.beside) ? [REPAIR_TABLE] : [];
  if (view?.tenant) {
    const { condition } = view.tenant;
    return [tested.some(({ field }) => condition.startsWith(`${field} ==`)) ? MOVE_TENANTS : ADAPT_TENANTS, ...repair];
  }
  const change = (...flags: string[]): string =>
    view
      ? commandText('winnow view change', [view.name], ...flags)
      : commandText('winnow group configure', [key.stream, key.topic, key.group], '--replace', ...flags);
  const steps: string[] = [];
  if (hidden.length > 0)
    steps.push(`To hide the new name too: ${change(`--hide ${shellWord(pathsToHide(spec, hidden).join(','))}`)}`);
  if (tested.length === 0 || repair.length > 0) return [...steps, ...repair];
  const text = suggestFilter(filter, tested);
  // A filter that reads both forms selects more records.
  const widen = view?.private || hidesFields(spec) ? ['--widen'] : [];
  if (text !== undefined) return [...steps, `To read both forms: ${change(...widen, `--where ${shellWord(text)}`)}`];
  // After a change of type or format, the field has kept its name.
  const example = tested.every(({ successor }) => successor) ? ` ${RENAME_EXAMPLE},` : '';
  return [
    ...steps,
    `Ask the producer what has changed. Make the filter read both forms,${example} and check all other fields that it tests or hides: ${change(...widen, '--where FILTER')}`,
  ];
}

/** Returns the view's list `hide` with the new names of its hidden fields, if any new name was found. */
export function suggestHide({ view, spec }: WatchedFilter, hidden: readonly FoundDrift[]): string[] | undefined {
  const renamed = hidden.filter(({ successor }) => successor);
  return renamed.length === 0 || view?.tenant ? undefined : pathsToHide(spec, renamed);
}

function pathsToHide(spec: WatchedFilter['spec'], hidden: readonly FoundDrift[]): string[] {
  return [...new Set([...(spec.hide ?? []), ...hidden.flatMap((drift) => newPaths(drift, spec))])];
}

/**
 * Returns the paths to hide after a rename. A change event has each column twice (`before.x`, `after.x`), and a sample
 * may show only one of them. So all hidden paths that end in the old name get the new name too.
 */
function newPaths({ field, successor }: FoundDrift, { hide = [], hash = [] }: WatchedFilter['spec']): string[] {
  if (successor === undefined) return ['NEW_NAME'];
  const [was, now] = [field, successor.listed].map((path) => `.${path.split('.').at(-1)}`) as [string, string];
  const namesakes = [...hide, ...hash].filter((path) => path.endsWith(was) && !path.includes('*') && was !== now);
  return [successor.listed, ...namesakes.map((path) => path.slice(0, -was.length) + now)];
}

/** Returns a filter that reads the old and the new form of the drifted fields, if one is proven. */
export function suggestFilter(filter: WatchedFilter, drifts: readonly FoundDrift[]): string | undefined {
  const { view, spec, fields, revision } = filter;
  if (drifts.length === 0 || view?.private || view?.tenant || tableFormOf(revision.beside)) return undefined;
  const all = [...fields.values()];
  // An optional field may have been renamed too, unnoticed. `!has(secret)` would then match what it used to exclude.
  const mayLeak =
    (drifts.some(({ successor }) => successor) && all.some((one) => 'place' in one && one.isOptional)) ||
    (drifts.some(({ isMoved }) => isMoved) && all.some((one) => 'hidden' in one));
  if (spec.dialect !== expressionEntry('').dialect || mayLeak || drifts.some(({ either }) => either === undefined))
    return undefined;
  const byField = new Map(drifts.map(({ field, either }) => [field, either!]));
  const names = [...byField.keys()].map((field) => field.replaceAll(/[^\w]/g, '\\$&')).join('|');
  // The text is canonical, so a field has one spelling. String literals are matched only to skip them.
  const pattern = new RegExp(`(?<![\\w.]|has\\()(?:${names})(?![\\w(])|"(?:[^"\\\\]|\\\\.)*"`, 'g');
  return spec.text.replaceAll(pattern, (found) => byField.get(found) ?? found);
}

export function rewindSteps({ key, view, revision }: WatchedFilter, timeMs: number): string[] {
  if (tableFormOf(revision.beside)) return [];
  const start = 'To get what was missed, stop the consumers. Then';
  const since = rewindTimeText(timeMs);
  if (view === undefined) {
    const names = [key.stream, key.topic, key.group];
    return [`${start}: ${commandText('winnow group reset', names, `--partition all --to ${since ?? 'earliest'}`)}`];
  }
  if (since !== undefined)
    return [`${start}: ${commandText('winnow view rewind', [view.name], `--group GROUP --since ${since}`)}`];
  const history = commandText('winnow view history', [view.name]);
  const rewind = commandText('winnow view rewind', [view.name], '--group GROUP --to-change NUMBER');
  return [
    `${start} run the rewind that the change prints, or take the last change before the drift from "${history}": ${rewind}`,
  ];
}

export function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(/\.\d+/, '');
}
