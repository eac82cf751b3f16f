/** Tells the service the tenants of views that are as the file wants them, but were made without one, as by 0.6.0. */
import { ServiceError } from '../../client/errors.js';
import { View } from '../../client/view.js';
import { tenantCondition } from '../../engine/scan/plan/expression-entry.js';
import { figure } from '../terminal-text.js';
import type { ApplyEntry, ApplyStep } from './entry.js';
import type { ApplyAccess } from './plan.js';
import { printProgress } from './printer.js';
import type { HeldCatalog } from './read-catalog.js';
import { tenantFilterOf } from './tenants.js';

/** Each view gets the revision that it has, so its readers notice nothing. That is why this is no step of the plan. */
export async function adoptTenants(
  { sampling, output }: ApplyAccess,
  held: HeldCatalog,
  wanted: ReadonlyMap<string, ApplyEntry>,
  steps: readonly ApplyStep[],
): Promise<void> {
  const changed = new Set(steps.filter(({ givesFilter }) => givesFilter).map(({ heading }) => heading));
  const views = [...wanted].flatMap(([heading, entry]) => {
    const view = entry.tenant && !changed.has(heading) ? held.views.get(entry.names[0]!) : undefined;
    return view === undefined || view.tenant?.condition === tenantCondition(tenantFilterOf(entry)!) ? [] : [view];
  });
  for (const [done, view] of views.entries()) {
    const { name, binding, changed_at } = view;
    printProgress(output, 'Changing', done, views.length);
    const { filter_id, revision } = binding!;
    const obstacle = await new View(sampling, name).change({ filter_id, revision }, { ifChangedAt: changed_at }).then(
      (adopted) => {
        // A step that sets its rate must not take this for someone else's change.
        view.changed_at = adopted.changed_at;
        return adopted.tenant ? undefined : 'Upgrade the service, and apply again.';
      },
      (thrown: unknown) =>
        thrown instanceof ServiceError && thrown.code === 'forbidden' ? thrown.message : Promise.reject(thrown),
    );
    if (obstacle === undefined) continue;
    const count = figure(views.length - done);
    return output.error(`warning   A change can still take ${count} of the views from their tenants. ${obstacle}`);
  }
}
