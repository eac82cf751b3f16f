/**
 * Deletes a view (docs/contract/views.md). Its empty placeholder topic in Kafka can be deleted too, or *given back*:
 * turned into an ordinary topic that accepts writes.
 */
import type { OperationOutcome } from '../../../server/catalog/catalog.js';
import type { StoredView } from '../../../server/catalog/views/view.js';
import { refuse } from '../../../core/error-codes.js';
import { checkDeletable, deleteTopic, hasOwnTopic } from '../../topics/empty-topic.js';
import { checkGivable, giveBack, giveBackIfUnused, givenBack, type Giving } from '../../positions/give-back.js';
import { removedOffsets } from '../../positions/removed-offsets.js';
import type { Warning } from '../../../api/warnings.js';
import type { RouteCall } from '../../../server/http/route.js';
import { firstOutcome, authorFields } from '../../../server/http/routes/catalog-change.js';
import { operationIdOf } from '../../../server/http/routes/catalog-request.js';
import { changeView, DELETE, kafkaOf, storedView, viewOf } from './view-call.js';
import { withMoreWarnings } from '../../../server/http/routes/warnings.js';

/** What a deletion is to do with the view's topic. */
type TopicAction = 'delete' | 'give_back' | 'unsaid';

export async function deleteView(
  call: RouteCall,
  inBody: string | number | undefined,
  topicAction: TopicAction,
): Promise<OperationOutcome> {
  const { admin, reconciler } = kafkaOf(call);
  const operationId = operationIdOf(call.request, inBody);
  const isChecked = topicAction !== 'unsaid' && (await firstOutcome(call, operationId)) === undefined;
  const viewToDelete = isChecked ? await storedView(call) : undefined;
  if (viewToDelete !== undefined)
    await (topicAction === 'delete' ? checkDeletable(admin, viewToDelete) : checkGivable(givingOf(call), viewToDelete));
  const outcome = await changeView(call, operationId, DELETE, { kind: 'delete_view', ...viewOf(call) });
  const deleted = (outcome as Extract<OperationOutcome, { status: 'applied' }>).result as StoredView;
  const warned = (warnings: readonly Warning[]): OperationOutcome => withMoreWarnings(outcome, warnings);
  const view = await storedView(call);
  if (view === undefined) {
    // This is a retry. If the view's row is gone while its topic still exists, the topic was given back.
    const isGivenBack = topicAction !== 'delete' && (await hasOwnTopic(admin, deleted));
    return warned(isGivenBack ? [givenBack(deleted.name)] : []);
  }
  // A retry gets its first outcome, even if the view has been created again since.
  if (view.changed_at !== deleted.changed_at) return outcome;
  const giving = givingOf(call);
  if (topicAction === 'unsaid') return warned(await giveBackIfUnused(giving, view));
  const removed = await removedOffsets(admin, call.catalog(), view, (group, offsets) =>
    call.log.info({ ...authorFields(call), stream: view.stream, view: view.name, group, offsets }, 'removing offsets'),
  );
  if (topicAction === 'give_back') return warned([...(await giveBack(giving, view)), ...removed]);
  await checkDeletable(admin, view);
  await deleteTopic(admin, view);
  await reconciler.forget(view);
  return warned(removed);
}

export function chooseTopicAction(deletes: boolean, givesBack: boolean): TopicAction {
  if (deletes && givesBack) refuse('invalid_request', "A view's topic can be deleted or given back, but not both.");
  return deletes ? 'delete' : givesBack ? 'give_back' : 'unsaid';
}

function givingOf(call: RouteCall): Giving {
  const { admin, reconciler } = kafkaOf(call);
  const { stream, name } = viewOf(call);
  return {
    admin,
    notes: call.catalog().topicNotes,
    forget: async (view) => {
      await reconciler.forget(view);
      return (await storedView(call)) === undefined;
    },
    onMoved: (group, before) => {
      const partitions = Array.from(before, ([partition_id, offset]) => ({ partition_id, offset }));
      call.log.info({ ...authorFields(call), stream, view: name, group, partitions }, 'group moved to offset 0');
    },
  };
}
