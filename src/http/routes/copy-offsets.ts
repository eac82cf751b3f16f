/**
 * Copies a Kafka group's offsets between a view and its base (docs/contract/views.md). Winnow commits with its own login,
 * so the caller needs `offset:store` for both the group that is read and the one that is written.
 */
import { noteDigest } from '../../catalog/groups/start-note.js';
import { startsEarlier } from '../../catalog/groups/start-rules.js';
import { checkGroupKey } from '../../catalog/naming.js';
import { refuseMissingView } from '../../catalog/views/views.js';
import { MANAGE_VIEW, maySeeView } from '../../core/access/caller.js';
import { asRefusal } from '../../core/error-codes.js';
import { checkTopics, copyOffsets, sidesOf } from '../../positions/copy.js';
import { editKnownOffsets, knownOffsetsOf, withCopiedStarts } from '../../positions/trail.js';
import type { CopyOffsetsRequest, OffsetCopy } from '../../wire/offset-copy.js';
import type { RouteCall } from '../route.js';
import { whoOf } from './catalog-change.js';
import { kafkaOf, livingView, MOVE, permit, storedView, viewOf } from './view-call.js';

export async function copyViewOffsets(call: RouteCall, request: CopyOffsetsRequest): Promise<OffsetCopy> {
  const { stream, name } = viewOf(call);
  // A deleted view keeps its groups' offsets, so they can still move back.
  const view = (await (request.to_base ? storedView : livingView)(call)) ?? refuseMissingView(name);
  // The reply and the refusals name the base.
  if (!maySeeView(call.trace.caller, view)) permit(call, MANAGE_VIEW, name);
  const { from, to } = sidesOf(view, request);
  for (const side of [from, to]) {
    checkGroupKey({ stream, ...side });
    call.trace.permit(MOVE, { stream, ...side });
  }
  const { admin } = kafkaOf(call);
  await checkTopics(admin, view, to);
  const { topicNotes, starts } = call.catalog();
  const onView = { topicId: view.topic_id, group: (request.to_base ? from : to).group };
  const offsets = request.to_base ? await knownOffsetsOf(topicNotes, onView) : [];
  const earlier = new Map(offsets.map(({ partition, offset }) => [partition, offset]));
  const notes = await starts.ofGroup(noteDigest(stream, from.group), from.topic);
  const copied = { ...view, earlier, startsEarlier: startsEarlier(notes) };
  const copy = await copyOffsets(admin, copied, request, (partitions) =>
    call.log.info({ ...whoOf(call), stream, view: name, from, to, partitions }, 'offsets copied'),
  );
  // The offsets are copied, so a note that fails must not fail the request.
  if (!request.to_base && !request.dry_run)
    await editKnownOffsets(topicNotes, onView, (known) => withCopiedStarts(known, copy.partitions)).catch(asRefusal);
  return copy;
}
