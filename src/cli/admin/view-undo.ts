/**
 * `winnow view undo` gives a view an earlier definition by an ordinary change, and prints the command for its groups.
 *
 * Invariants:
 * - It changes only the view that it has looked at, so it never undoes a change that came meanwhile.
 * - Run twice, as by two people at once, it doesn't bring the wrong filter back.
 */
import type { Command } from 'commander';
import { droppedLists } from '../../catalog/views/hiding.js';
import type { Revision } from '../../client/change.js';
import type { View, ViewFilter } from '../../client/view.js';
import { askForAction } from '../../core/access/advice.js';
import { refuse } from '../../core/error-codes.js';
import { type FieldLists, rewritesRecords, tableFormOf } from '../../core/options/filter-options.js';
import { shellWord } from '../../core/shell-word.js';
import { viewKey } from '../../core/view-key.js';
import { changeNumbered, haveSameFilter } from '../../positions/plans/rewind-plan.js';
import type { HistoryEntry } from '../../wire/view-history.js';
import type { ViewStatus } from '../../wire/views.js';
import { type CheckArguments, checkFirst, checkOptions } from '../check/check-first.js';
import { countOf } from '../command-output.js';
import { shown } from '../terminal-text.js';
import { presentOf } from './preview-commands.js';
import { commandFor, type ServiceAccess, type ServiceArguments, unless } from './service-command.js';
import { differenceMembers } from './view-difference.js';
import { consentOptions } from './view-filter.js';
import { definitionLines } from './view-status.js';

export interface UndoArguments extends ServiceArguments, CheckArguments {
  readonly to?: string;
  readonly leaveTenant?: true;
}

interface UndoCall extends ServiceAccess {
  readonly name: string;
  readonly view: View;
  readonly options: UndoArguments;
}

export function undoOptions(command: Command): Command {
  const about = 'restore the definition that this change made, as "winnow view history" numbers it';
  return consentOptions(checkOptions(command.option('--to <number>', about)));
}

/** Returns what `--json` prints, and the lines for a person. */
export async function undo(call: UndoCall): Promise<[reply: object, lines: string[]]> {
  const { view, name, options } = call;
  // The status is read first, so that its ETag also covers the history.
  const before = await view.status();
  const history = (await view.history()).changes;
  if (before.faults_of !== undefined)
    refuse('invalid_request', `A view of faults has no filter of its own. Undo the change of ${before.faults_of}.`);
  if (before.revision === undefined)
    refuse('forbidden', `Undoing requires filter:read. ${askForAction(['filter:read'], viewKey(before.stream, name))}`);
  const changes = history.filter(({ kind }) => kind !== 'rewind');
  const wanted =
    options.to === undefined ? previousIn(changes, call) : changeNumbered(history, countOf(options.to, '--to'));
  const wrong = changes.find(({ number }) => number > wanted.number);
  if (wrong === undefined)
    refuse('conflict', `Change ${wanted.number} is the latest. Give --to the last change that was right.`);
  const filter = filterOf(wanted, before.revision, options);
  const consent = { widen: options.widen, leaveTenant: options.leaveTenant };
  const proposal = { target: { view: name, ...consent }, filter, file: undefined };
  const { findings, ...reply } = await checkFirst(call, proposal, options, async (check) => ({
    ...(await view.change(filter, { ...consent, ifChangedAt: before.changed_at })),
    findings: check.findings,
  }));
  const after = (await unless(view.status())) ?? { ...before, revision: wanted.definition! };
  const groups = after.groups.map(({ group }) => `--group=${shellWord(group)}`);
  const flags = [...(groups.length > 0 ? groups : ['--group=GROUP']), `--to-change ${wrong.number}`];
  const command = commandFor(options, 'winnow view rewind', [name], ...flags);
  const lines = [
    ...definitionLines(after, await differenceMembers(call, before, after.revision, findings), findings),
    '',
    `The view has the definition of change ${wanted.number} again, from each consumer's position on.`,
    ...(options.to === undefined && wanted !== changes[0]
      ? [
          `If that was wrong too, give --to an earlier change from: ${commandFor(options, 'winnow view history', [name])}`,
        ]
      : []),
    ...recoveryLines(after, wrong, command),
  ];
  return [{ ...reply, restored_change: wanted.number, ...(groups.length > 0 && { rewind_command: command }) }, lines];
}

/** Returns the change before the last. Refuses if that may not be what is meant. */
function previousIn(changes: readonly HistoryEntry[], { name, options }: UndoCall): HistoryEntry {
  const [previous, last] = [changes.at(-2), changes.at(-1)!];
  if (previous === undefined) refuse('conflict', `The history of ${name} has no earlier definition.`);
  if (!last.after_gap && !changes.slice(0, -1).some((one) => haveSameFilter(one, last))) return previous;
  const doubt = last.after_gap
    ? `other filters may have run before change ${last.number}`
    : `change ${last.number} has already restored an earlier definition`;
  refuse(
    'conflict',
    `Nothing was changed, because ${doubt}. To get that of change ${previous.number}, add --to ${previous.number}. ` +
      `For the others: ${commandFor(options, 'winnow view history', [name])}`,
  );
}

function filterOf({ number, definition }: HistoryEntry, present: Revision, options: UndoArguments): ViewFilter {
  if (definition === undefined)
    refuse('not_found', `The filter of change ${number} was dropped. Give its text to "winnow view change".`);
  const { filter_id, revision, beside, enabled } = definition;
  if (!enabled) {
    const enable = commandFor(options, `winnow filter enable ${filter_id} ${revision}`, []);
    refuse('conflict', `The filter of change ${number} is paused, so consumers would wait. First run: ${enable}`);
  }
  const lost = droppedLists(present.beside, beside);
  if (lost.length > 0 && !options.widen)
    refuse(
      'conflict',
      `Change ${number} has no ${lost.join(' or ')}, so it shows more. If that is meant, add --widen.`,
    );
  const bared = baredFields(present.beside, beside);
  if (bared.length > 0 && !options.widen)
    refuse('conflict', `Change ${number} may show more: ${shown(bared.join(', '))}. If that is meant, add --widen.`);
  return {
    // Only a text takes lists, and the service's present secret.
    ...(rewritesRecords(beside) ? presentOf(definition) : { filter_id, revision }),
    ...Object.fromEntries(lost.map((list) => [list, list === 'hash_context' ? '' : []])),
    ...(tableFormOf(present.beside) && { as_table: tableFormOf(beside) ?? 'none' }),
  };
}

/** Nobody types the lists of an undo, so it mustn't show a field unasked. */
function baredFields({ keep = [], hide = [], hash = [] }: FieldLists, next: FieldLists): string[] {
  const masked = [...hide, ...hash.filter((field) => !next.hash?.includes(field))];
  const added = keep.length === 0 ? [] : (next.keep ?? []).filter((field) => !keep.includes(field));
  return [...masked, ...added].filter((field) => !next.hide?.includes(field));
}

function recoveryLines({ groups, groups_problem }: ViewStatus, wrong: HistoryEntry, command: string): string[] {
  if (groups.length === 0 && groups_problem === undefined)
    return ['No group has offsets on it, so none needs a rewind.'];
  const { number, snapshot } = wrong;
  const hadCommits = ({ group }: { group: string }): boolean => {
    const seen = snapshot?.groups.find((one) => one.group === group);
    if (seen === undefined || seen.floor_partitions?.length || snapshot!.end_offsets.length === 0) return false;
    return snapshot!.end_offsets.every((_, partition) => typeof seen.offsets[partition] === 'number');
  };
  return [
    ...(groups_problem ? [shown(`Groups may be missing below, so name them yourself. ${groups_problem.detail}`)] : []),
    ...(groups.every(hadCommits)
      ? []
      : [`Where change ${number} has no commit of a group, it may go back to the log start.`]),
    `To get what was missed since change ${number}, stop the consumers and run this. With --dry-run it only counts.`,
    `  ${command}`,
  ];
}
