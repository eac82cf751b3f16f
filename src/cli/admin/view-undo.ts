/**
 * `winnow view undo` restores a view's earlier definition as a new change, and prints how to rewind its groups.
 *
 * Invariants:
 * - The write is conditional on the ETag that was read, so it never undoes a change that someone made meanwhile.
 * - Run twice, as by two people at once, it doesn't bring the wrong filter back.
 */
import type { Command } from 'commander';
import { haveSameProperties } from '../../server/catalog/views/definition.js';
import type { Warned } from '../../client/change.js';
import type { View } from '../../client/view.js';
import { filterOfSaved } from '../../core/options/saved-filter.js';
import { askForAction } from '../../core/access/advice.js';
import { refuse } from '../../core/error-codes.js';
import { viewKey } from '../../core/view-key.js';
import { haveSameFilter, planUndo, restoredFilter } from '../../api/view-undo.js';
import { changeNumbered } from '../../views/positions/plans/rewind-plan.js';
import type { Finding } from '../../api/filter-request.js';
import { findingAt, withLevel } from '../../api/findings.js';
import type { HistoryEntry } from '../../api/view-history.js';
import type { ViewObject, ViewStatus } from '../../api/views.js';
import { type CheckArguments, checkOptions, decide, sendChecked } from '../check/check-first.js';
import { countOf } from '../command-output.js';
import { printWarnings } from '../warnings.js';
import { commandFor, type ServiceAccess, type ServiceArguments, unless } from './service-command.js';
import { differenceMembers } from './view-difference.js';
import { consentOptions } from './view-filter.js';
import { recoveryOf } from './view-recovery.js';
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
  // Read the status before the history, so that any change after either read makes the status's ETag stale.
  const before = await view.status();
  const history = (await view.history()).changes;
  if (!history.some(({ keeps_filter }) => keeps_filter)) checkHasFilter(before);
  if (before.revision === undefined)
    refuse('forbidden', `Undoing requires filter:read. ${askForAction(['filter:read'], viewKey(before.stream, name))}`);
  const changes = history.filter(({ kind }) => kind !== 'rewind');
  const wanted =
    options.to === undefined ? previousIn(changes, call) : changeNumbered(history, countOf(options.to, '--to'));
  if (wanted === changes.at(-1))
    refuse('conflict', `Change ${wanted.number} is the latest. Give --to the last change that was right.`);
  const doubts = options.to === undefined ? unrecordedFindings(wanted, changes.at(-1)!, before) : [];
  printWarnings(call.output, doubts);
  await decide(doubts, options, undefined);
  const reply = await restore(call, before, wanted, changes.at(-1)!);
  const findings = (reply.warnings ?? []).map(withLevel);
  const after = (await unless(view.status())) ?? { ...before, revision: wanted.definition! };
  const recovery = recoveryOf(options, after, changes, wanted);
  const lines = [
    ...definitionLines(after, await differenceMembers(call, before, after, findings), findings),
    '',
    `The view has the definition of change ${wanted.number} again, from each consumer's position on.`,
    ...keptLines(wanted, after),
    ...(options.to === undefined && wanted !== changes[0]
      ? [
          `If that was wrong too, give --to an earlier change from: ${commandFor(options, 'winnow view history', [name])}`,
        ]
      : []),
    ...recovery.lines,
  ];
  return [{ ...reply, restored_change: wanted.number, ...recovery.reply }, lines];
}

async function restore(
  call: UndoCall,
  before: ViewStatus,
  wanted: HistoryEntry,
  last: HistoryEntry,
): Promise<Warned<ViewObject>> {
  const { view, name, options } = call;
  const { number, definition, filter_id, revision } = wanted;
  const { step, byteRate, tenantCondition } = planUndo(wanted, last, before, options.leaveTenant);
  const ifChangedAt = before.changed_at;
  if (step === 'rate') return view.setByteRate(byteRate ?? null, { ifChangedAt });
  if (step === 'only_tenant')
    refuse('conflict', `Change ${number} differs only in its tenant. If that is meant, add --leave-tenant.`);
  checkHasFilter(before);
  if (step === 'dropped')
    refuse('not_found', `The filter of change ${number} was dropped. Give its text to "winnow view change".`);
  if (step === 'paused') {
    const enable = commandFor(options, `winnow filter enable ${filter_id} ${revision}`, []);
    refuse('conflict', `The filter of change ${number} is paused, so consumers would wait. First run: ${enable}`);
  }
  const consent = { widen: options.widen, leaveTenant: options.leaveTenant, tenantCondition };
  const [filter, present] = [restoredFilter(definition!, before.revision!), filterOfSaved(before.revision!)];
  const proposal = {
    target: { view: name, ...consent },
    filter,
    file: undefined,
    expectedReason: 'option_reset',
    present,
  };
  return sendChecked(call, proposal, options, (overruling) =>
    view.change(filter, { ...consent, ...overruling, byteRate, ifChangedAt }),
  );
}

function checkHasFilter({ faults_of }: ViewStatus): void {
  if (faults_of !== undefined)
    refuse('invalid_request', `A view of faults has no filter of its own. Undo the change of ${faults_of}.`);
}

function keptLines({ number, properties }: HistoryEntry, { tenant, byte_rate }: ViewStatus): string[] {
  if (properties === undefined)
    return (tenant ?? byte_rate) ? [`Change ${number} has no record of the byte rate or tenant, so they stay.`] : [];
  return tenant && tenant.condition !== properties.tenant?.condition
    ? ['It keeps its tenant, which only --leave-tenant takes away.']
    : [];
}

/**
 * Warns that `last` may not be the view's latest change, if that entry has no `properties`. A history that ends
 * with such an entry doesn't show the changes of byte rates and tenants.
 */
function unrecordedFindings(wanted: HistoryEntry, last: HistoryEntry, present: ViewStatus): Finding[] {
  if (last.properties !== undefined) return [];
  const hasSign = wanted.properties ? !haveSameProperties(wanted.properties, present) : present.byte_rate !== undefined;
  const hint =
    `An earlier release made change ${last.number}, and kept no record of byte rates and tenants. If one of those changed ` +
    `later, this undo still restores the filter of change ${wanted.number}. To say that you mean it, add --to ${wanted.number}.`;
  return [findingAt(hasSign ? 'unchecked' : 'note', 'history_incomplete', hint)];
}

/**
 * Returns the change before the last. Throws if the history has a gap there, or if the last change itself restored an
 * earlier definition, because a second undo would bring the wrong filter back.
 */
function previousIn(changes: readonly HistoryEntry[], { name, options }: UndoCall): HistoryEntry {
  const [previous, last] = [changes.at(-2), changes.at(-1)!];
  if (previous === undefined) refuse('conflict', `The history of ${name} has no earlier definition.`);
  const isRepeated = (one: HistoryEntry): boolean =>
    haveSameFilter(one, last) &&
    (!last.keeps_filter || (one.properties !== undefined && haveSameProperties(one.properties, last.properties!)));
  if (!last.after_gap && !changes.slice(0, -1).some(isRepeated)) return previous;
  const doubt = last.after_gap
    ? `other filters may have run before change ${last.number}`
    : `change ${last.number} has already restored an earlier definition`;
  refuse(
    'conflict',
    `Nothing was changed, because ${doubt}. To get that of change ${previous.number}, add --to ${previous.number}. ` +
      `For the others: ${commandFor(options, 'winnow view history', [name])}`,
  );
}
