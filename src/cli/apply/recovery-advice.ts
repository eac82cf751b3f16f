/** Advises rewinding a view's groups after `winnow apply` has fixed a schema drift or restored an earlier filter. */
import { haveSameFilter } from '../../api/view-undo.js';
import { commandFor, type ServiceAccess, type ServiceArguments, unless } from '../admin/service-command.js';
import { type Recovery, recoveryFromDrift, recoveryOf } from '../admin/view-recovery.js';
import type { ApplyStep } from './entry.js';
import type { CurrentCatalog } from './read-catalog.js';

/** Call it once the step has run. Returns undefined if there is nothing to say. */
export async function recoveryAfter(
  { winnow }: ServiceAccess,
  options: ServiceArguments,
  held: CurrentCatalog,
  { before, givesFilter }: ApplyStep,
): Promise<Recovery | undefined> {
  const view = givesFilter && before?.section === 'views' ? held.views.get(before.names[0]!) : undefined;
  if (view === undefined || (view.groups.length === 0 && view.groups_problem === undefined)) return undefined;
  const history = await unless(winnow.view(view.name).history());
  if (history === undefined) {
    const command = commandFor(options, 'winnow view history', [view.name]);
    return { reply: {}, lines: [`If its filter was wrong, its groups need a rewind. For the change, see: ${command}`] };
  }
  const changes = history.changes.filter(({ kind }) => kind !== 'rewind');
  const last = changes.at(-1);
  if (last === undefined || last.keeps_filter) return undefined;
  const restored = changes.slice(0, -1).findLast((one) => haveSameFilter(one, last));
  const recoveries = [
    ...(restored ? [recoveryOf(options, view, changes, restored)] : []),
    ...(view.schema_drift ? [recoveryFromDrift(options, view, changes)] : []),
  ];
  // A rewind never moves a group forwards, so after both commands the group is at the lower offset.
  const command = recoveries.flatMap(({ reply }) => reply.rewind_command ?? []).join(' && ');
  return { reply: command ? { rewind_command: command } : {}, lines: recoveries.flatMap(({ lines }) => lines) };
}
