/**
 * Treats the views that are stuck at the same record as one problem: a status counts them, and one skip frees them all.
 *
 * Invariant: a caller learns nothing of views that it may not see, and skips only for views on which it has
 * `offset:store`.
 */
import type { StoredView } from '../../../server/catalog/views/view.js';
import { mayDo, maySeeView } from '../../../core/access/caller.js';
import { viewKey } from '../../../core/view-key.js';
import type { GroupFault, PartitionStatus } from '../../../api/group-status.js';
import type { ViewStatus } from '../../../api/views.js';
import type { RouteCall } from '../../../server/http/route.js';
import { authorFields } from '../../../server/http/routes/catalog-change.js';
import { kafkaOf, livingView, MOVE, permit } from './view-call.js';

/** Gives `other_views` to each fault at which several views are stuck. */
export async function withSharedStops(call: RouteCall, statuses: ViewStatus[]): Promise<ViewStatus[]> {
  if (!statuses.some(({ stuck }) => stuck)) return statuses;
  const { stream } = kafkaOf(call).settings;
  const seen = (await kafkaOf(call).topics()).views.filter((view) => maySeeView(call.trace.caller, view));
  const views = new Map(seen.map((view) => [view.name, view]));
  const counts = new Map<string, number>();
  for (const { group, fault } of await call.catalog().progress.viewStops(stream)) {
    const record = views.has(group.topic) && recordOf(views.get(group.topic)!, fault);
    if (record) counts.set(record, (counts.get(record) ?? 0) + 1);
  }
  const counted = (view: ViewStatus, partition: PartitionStatus): PartitionStatus => {
    const { stuck, last_fault: fault } = partition;
    const count = stuck && fault ? (counts.get(recordOf(view, fault)) ?? 0) : 0;
    return count > 1 ? { ...partition, last_fault: { ...fault!, other_views: count - 1 } } : partition;
  };
  return statuses.map((view) => ({ ...view, partitions: view.partitions.map((one) => counted(view, one)) }));
}

function recordOf({ base_id }: Pick<StoredView, 'base_id'>, { partition_id, offset, reason }: GroupFault): string {
  return `${base_id} ${partition_id} ${offset} ${reason}`;
}

/**
 * Skips a record. With `all_views`, also for the source topic's other views, even those that haven't reached it yet.
 */
export async function skipViewRecord(
  call: RouteCall,
  { all_views, ...record }: { partition_id: number; offset: number; all_views?: boolean },
): Promise<{ offset: number; views?: number }> {
  const { stream, name, base_id } = await livingView(call);
  const { caller } = call.trace;
  const others = (all_views ? (await kafkaOf(call).topics()).views : [])
    .filter((view) => view.base_id === base_id && view.state !== 'deleted' && view.name !== name)
    .map((view) => viewKey(stream, view.name))
    .filter((key) => caller === undefined || MOVE.every((action) => mayDo(caller, action, key)));
  const authorize = (): void => {
    for (const view of [...others.map(({ topic }) => topic), name]) permit(call, MOVE, view);
  };
  await call.groupMonitor?.saved();
  const isNew = await call.catalog().progress.skipInProxy(viewKey(stream, name), record, authorize, others);
  const reach = all_views ? { views: others.length + 1 } : {};
  if (isNew) call.log.info({ ...authorFields(call), stream, view: name, ...record, ...reach }, 'record skipped');
  return { offset: record.offset, ...reach };
}
