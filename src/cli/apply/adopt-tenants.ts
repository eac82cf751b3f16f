/** Records the tenant of views that already match the file, but are stored without a tenant. */
import { ServiceError } from '../../client/errors.js';
import { View } from '../../client/view.js';
import { tenantCondition } from '../../engine/scan/plan/expression-entry.js';
import { figure } from '../terminal-text.js';
import type { ApplyEntry, ApplyStep } from './entry.js';
import type { ApplyAccess } from './plan.js';
import { printProgress } from './printer.js';
import type { CurrentCatalog } from './read-catalog.js';
import { tenantFilterOf } from './tenants.js';

/** Rebinds each view to its current revision. Its consumers notice nothing, so this isn't a step of the plan. */
export async function adoptTenants(
  { sampling, output }: ApplyAccess,
  held: CurrentCatalog,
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
        // Update the ETag, or a later step that sets this view's byte rate would see a concurrent change.
        view.changed_at = adopted.changed_at;
        return undefined;
      },
      (thrown: unknown) =>
        thrown instanceof ServiceError && thrown.code === 'forbidden' ? thrown.message : Promise.reject(thrown),
    );
    if (obstacle === undefined) continue;
    const count = figure(views.length - done);
    return output.error(`warning   A change can still take ${count} of the views from their tenants. ${obstacle}`);
  }
}
