/**
 * Finds the private views that got `hide` or `hash` from a release that didn't ask for `keep`, for `winnow kafka check`.
 * Such a view delivers its future fields. The service's check has the `keep` list that ends this.
 */
import type { Winnow } from '../../client/winnow.js';
import { filterOfSaved } from '../../core/options/saved-filter.js';
import { listsIn } from '../../core/options/view-options.js';
import { pathsOf } from '../../engine/scan/plan/field-lists.js';
import { findKeptWhole, lacksKeep } from '../../engine/scan/plan/unlisted-fields.js';
import { hasCode } from '../../api/findings.js';
import type { ViewStatus } from '../../api/views.js';
import type { KafkaFindings } from './kafka-report.js';
import { unless } from './service-command.js';

/** Views with the same source topic and lists, such as those of a thousand tenants, share one check and one warning. */
export async function addMigratedViews(
  winnow: Winnow,
  privateViews: readonly ViewStatus[],
  findings: KafkaFindings,
): Promise<void> {
  const candidates = privateViews.filter((view) => view.revision !== undefined);
  const alike = Map.groupBy(candidates, ({ topic, revision }) => JSON.stringify([topic, listsIn(revision!.beside)]));
  for (const same of alike.values()) {
    const { name, revision } = same[0]!;
    const paths = pathsOf(listsIn(revision!.beside));
    if (!lacksKeep(paths) && findKeptWhole(paths).length === 0) continue;
    const code = lacksKeep(paths) ? 'keep_missing' : 'kept_whole';
    const check = await unless(winnow.filters.check({ view: name }, filterOfSaved(revision!)));
    const { hint = NO_LIST, keep } = check?.findings.find(hasCode(code)) ?? {};
    const names = same.map((view) => view.name).join(', ');
    const readers = same.map((view) => ({ kind: 'view' as const, name: view.name, topic: view.topic }));
    const detail = `${same.length > 1 ? 'Views' : 'View'} ${names}: ${code}. An earlier release saved these lists, so future fields are delivered. ${hint}`;
    findings.warn(code, detail, { readers, ...(keep && { keep }) });
  }
}

const NO_LIST = 'To see the `keep` list that ends this, you must be allowed to read the source topic.';
