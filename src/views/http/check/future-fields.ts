/**
 * Checks a new private view that delivers future fields, as with `keep = ["*"]`. Only its hidden paths keep a field from
 * its readers, and the watch for schema drift can stop the view only after it has delivered records.
 */
import { listsIn } from '../../../server/catalog/views/hiding.js';
import type { Finding } from '../../../api/filter-request.js';
import { hasCode, mistake } from '../../../api/findings.js';
import type { RouteCall } from '../../../server/http/route.js';
import { pathsOf } from '../../../server/run/definition.js';
import { isOpenLeak } from '../../drift/stored-drift.js';
import { kafkaOf } from '../routes/view-call.js';
import type { ViewChange } from './view-change.js';

/** Adds what other views have found out, and makes it a mistake if no record confirms the hidden paths. */
export async function withFutureFieldFindings(
  call: RouteCall,
  { view, last, definition }: ViewChange,
  findings: readonly Finding[],
): Promise<readonly Finding[]> {
  const lists = listsIn(definition.beside);
  const masks = pathsOf(lists).filter(({ list }) => list !== 'keep');
  const deliversFutureFields = lists.keep?.some((path) => path.endsWith('*'));
  if (!view.private || last.state === 'living' || masks.length === 0 || !deliversFutureFields) return findings;
  if (findings.some(hasCode('no_records')))
    return findings.map((one) => (hasCode('path_not_found')(one) ? { ...one, level: 'mistake' } : one));
  const { stored } = kafkaOf(call).drift;
  await stored.refresh();
  const moved = stored.ofTopic(view.topic).flatMap((drift) => {
    const isMasked = masks.some(({ text }) => 'hidden' in drift.watched && text === drift.watched.hidden);
    return isMasked && isOpenLeak(lists, drift) ? [`\`${drift.field}\``] : [];
  });
  if (moved.length === 0) return findings;
  const hint =
    `Another view of ${view.topic} has found that ${[...new Set(moved)].join(', ')} has moved, and this view would ` +
    'deliver the new name. Hide that name too, or list the fields to keep.';
  return [mistake('field_renamed', hint), ...findings];
}
