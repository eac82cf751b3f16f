/**
 * Copies a Kafka group's offsets between a view and its base, the source topic (docs/contract/views.md). Winnow commits
 * with its own login, so the caller needs `offset:store` for both the group that is read and the one that is written.
 */
import { checkGroupKey } from '../../../server/catalog/naming.js';
import { refuseMissingView } from '../../../server/catalog/views/views.js';
import { MANAGE_VIEW, maySeeView } from '../../../core/access/caller.js';
import { checkTopics, copyOffsets, sidesOf } from '../../positions/copy.js';
import type { CopyOffsetsRequest, OffsetCopy } from '../../../api/offset-copy.js';
import type { RouteCall } from '../../../server/http/route.js';
import { authorFields } from '../../../server/http/routes/catalog-change.js';
import { kafkaOf, livingView, MOVE, permit, storedView, viewOf } from './view-call.js';

export async function copyViewOffsets(call: RouteCall, request: CopyOffsetsRequest): Promise<OffsetCopy> {
  const { stream, name } = viewOf(call);
  // A deleted view keeps its groups' offsets, so they can still move back.
  const view = (await (request.to_base ? storedView : livingView)(call)) ?? refuseMissingView(name);
  // The reply and errors name the base, so the caller must be allowed to see the view's details.
  if (!maySeeView(call.trace.caller, view)) permit(call, MANAGE_VIEW, name);
  const { from, to } = sidesOf(view, request);
  for (const side of [from, to]) {
    checkGroupKey({ stream, ...side });
    call.trace.permit(MOVE, { stream, ...side });
  }
  const { admin } = kafkaOf(call);
  await checkTopics(admin, view, to);
  return copyOffsets({ admin, catalog: call.catalog(), stream }, view, request, (partitions) =>
    call.log.info({ ...authorFields(call), stream, view: name, from, to, partitions }, 'offsets copied'),
  );
}
