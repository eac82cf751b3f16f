/**
 * Tells the user how to rewind a view's consumer groups, so that they get the records that a wrong filter rejected.
 * `winnow view undo`, `winnow view change` and `winnow apply` print this advice.
 */
import { REBUILD } from '../../server/catalog/views/table-form.js';
import { tableFormOf } from '../../core/options/filter-options.js';
import { rewindTimeText } from '../../core/rewind-time.js';
import { shellWord } from '../../core/shell-word.js';
import { findFirstWrongChange, needsRebuild } from '../../api/view-undo.js';
import type { HistoryEntry } from '../../api/view-history.js';
import type { ViewStatus } from '../../api/views.js';
import { shown } from '../terminal-text.js';
import { commandFor, type ServiceArguments } from './service-command.js';

export interface Recovery {
  /** What `--json` prints. */
  readonly reply: { readonly rewind_command?: string };
  readonly lines: readonly string[];
}

/** Advice for a view that uses the filter of `restored` again. `changes` is the view's history without rewinds. */
export function recoveryOf(
  options: ServiceArguments,
  status: ViewStatus,
  changes: readonly HistoryEntry[],
  restored: HistoryEntry,
): Recovery {
  const wrong = findFirstWrongChange(changes, restored);
  if (wrong === undefined) return { reply: {}, lines: ['Its filter is unchanged, so no group needs a rewind.'] };
  return rewindTo(wrong, options, status, restored);
}

/** Advice for a view that had a `schema_drift` warning before its latest change: the old filter missed records. */
export function recoveryFromDrift(
  options: ServiceArguments,
  before: ViewStatus,
  history: readonly HistoryEntry[],
): Recovery {
  if (before.schema_drift?.only_hidden) return { reply: {}, lines: [] };
  const changes = history.filter(({ kind }) => kind !== 'rewind');
  const present = changes.at(-1);
  // A view with `as_table` needs a rebuild, not a rewind, and the check before the change has already said how.
  const isTable = tableFormOf(present?.definition?.beside ?? {}) !== undefined;
  if (present === undefined || isTable || present.definition?.digest === before.revision?.digest)
    return { reply: {}, lines: [] };
  const since = rewindTimeText((before.schema_drift?.at_micros ?? 0) / 1000);
  return rewindTo(since ?? changes[0]!, options, before, present);
}

/** `target` is the first wrong change, or a time as `--since` takes it. */
function rewindTo(
  target: HistoryEntry | string,
  options: ServiceArguments,
  { name, groups, groups_problem }: ViewStatus,
  present: HistoryEntry,
): Recovery {
  if (groups.length === 0 && groups_problem === undefined)
    return { reply: {}, lines: ['No group has offsets on it, so none needs a rewind.'] };
  const isTime = typeof target === 'string';
  const [flag, start] = isTime
    ? [`--since ${target}`, 'the schema drift began']
    : [`--to-change ${target.number}`, `change ${target.number}`];
  const named = groups.length > 0 ? groups.map(({ group }) => `--group=${shellWord(group)}`) : ['--group=GROUP'];
  const command = commandFor(options, 'winnow view rewind', [name], ...named, flag);
  const reply = groups.length > 0 ? { rewind_command: command } : {};
  if (needsRebuild(present))
    return { reply, lines: [`A rewind can't remove the rows that only a wrong filter selected. ${REBUILD}`] };
  const lines = [
    ...(groups_problem ? [shown(`Groups may be missing below, so name them yourself. ${groups_problem.detail}`)] : []),
    ...(isTime || groups.every(({ group }) => hadCommits(target, group))
      ? []
      : [`Where ${start} has no commit of a group, it may go back to the log start.`]),
    `To get what was missed since ${start}, stop the consumers and run this. With --dry-run it only counts.`,
    `  ${command}`,
  ];
  return { reply, lines };
}

function hadCommits({ snapshot }: HistoryEntry, group: string): boolean {
  const seen = snapshot?.groups.find((one) => one.group === group);
  if (seen === undefined || seen.floor_partitions?.length || snapshot!.end_offsets.length === 0) return false;
  return snapshot!.end_offsets.every((_, partition) => typeof seen.offsets[partition] === 'number');
}
