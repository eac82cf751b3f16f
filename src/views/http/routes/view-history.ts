/** The route of a view's history, and the snapshot that a change adds to it (docs/contract/views.md, "History"). */
import type { StoredView, ViewName } from '../../../server/catalog/views/view.js';
import { MANAGE_VIEW, mayDo, maySeeView, SEE_VIEW } from '../../../core/access/caller.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { viewKey } from '../../../core/view-key.js';
import { OffsetReading } from '../../positions/snapshots.js';
import { BATCH_HEADER } from '../../../api/tenant-sample.js';
import { type HistoryEntry, type OffsetSnapshot, ViewHistorySchema } from '../../../api/view-history.js';
import type { KafkaSide } from '../../../server/http/app-options.js';
import { route, type RouteCall } from '../../../server/http/route.js';
import { VIEW, VIEW_STATUS } from '../../../server/http/routes/catalog-examples.js';
import { kafkaOf, livingView, permit, viewOf } from './view-call.js';
import { driftMembers } from '../../../server/http/routes/drift-members.js';

/**
 * The most batches of changes whose offsets are cached. Each holds a cluster's commits, and `winnow apply` seldom runs
 * several times at once.
 */
const BATCHES_MAX = 4;

const readingsOf = onceForEach<KafkaSide, RecentlyUsed<OffsetReading>>(() => new RecentlyUsed(BATCHES_MAX, Infinity));

const { filter_id, revision, bound_at_micros: at_micros } = VIEW.binding;
const CREATION = {
  number: 1,
  kind: 'create',
  properties: {},
  at_micros,
  filter_id,
  revision,
  definition: VIEW_STATUS.revision,
};

export const VIEW_HISTORY_ROUTE = route({
  id: 'getViewHistory',
  method: 'GET',
  url: '/v1/views/:name/history',
  label: 'views',
  params: { name: VIEW.name },
  access: SEE_VIEW,
  summary: "List a view's changes, with its groups' offsets at each",
  reply: {
    description: 'The changes.',
    schema: ViewHistorySchema,
    example: { changes: [{ ...CREATION, snapshot: { at_micros, end_offsets: [0, 0, 0], groups: [] } }] },
  },
  before: (call) => permit(call, SEE_VIEW, viewOf(call).name),
  handle: async (call) => {
    // Read the history before the view, so that a private view that has just taken the name is checked as private.
    const changes = await call.catalog().history.of(viewOf(call));
    const view = await livingView(call);
    if (!maySeeView(call.trace.caller, view)) permit(call, MANAGE_VIEW, view.name);
    await kafkaOf(call).drift.stored.refresh();
    const { past_drifts } = driftMembers(call, viewKey(view.stream, view.name), view);
    return { changes: changes.map((entry) => visibleEntry(call, view, entry)), ...(past_drifts && { past_drifts }) };
  },
});

/** Returns the groups' offsets for the history. Changes with the same `BATCH_HEADER` share one read from the broker. */
export function snapshotFor(
  call: RouteCall,
  view: Pick<StoredView, 'name' | 'topic' | 'base_id'>,
): Promise<OffsetSnapshot> {
  const kafka = kafkaOf(call);
  const batch = call.request.headers[BATCH_HEADER];
  const key = JSON.stringify([call.trace.callerId, batch]);
  const shared = readingsOf(kafka).get(key);
  const reading = shared === undefined || shared.isStale ? new OffsetReading(kafka.cluster, call.clock) : shared;
  if (batch !== undefined) readingsOf(kafka).set(key, reading, 0);
  return reading.snapshotOf(view);
}

function visibleEntry({ trace: { caller } }: RouteCall, { stream, name }: ViewName, entry: HistoryEntry): HistoryEntry {
  if (caller === undefined) return entry;
  const maySee = ({ group }: { readonly group: string }): boolean =>
    SEE_VIEW.some((action) => mayDo(caller, action, { stream, topic: name, group }));
  const { author, definition, snapshot, rewind, ...open } = entry;
  const mayRead = mayDo(caller, 'filter:read', viewKey(stream, name));
  const hidden = !snapshot?.groups.every(maySee) && { incomplete: 'Your API key or token may not see all groups.' };
  return {
    ...open,
    ...(mayRead && author !== undefined && { author }),
    ...(mayRead && definition && { definition }),
    ...(snapshot && { snapshot: { ...hidden, ...snapshot, groups: snapshot.groups.filter(maySee) } }),
    ...(rewind && maySee(rewind) && { rewind }),
  };
}
