/**
 * Warns before a change to a topic that may belong to a view of another Winnow deployment
 * (docs/contract/filter-check.md).
 *
 * A topic can't record its owner, as Kafka accepts no custom topic settings. Only a catalog knows which topics it has
 * made, and another catalog's view looks just like one that this catalog has lost. That is why these are only warnings.
 */
import type { TopicNotes, TopicOrigin } from '../../server/catalog/views/view.js';
import { asRefusal, Refusal } from '../../core/error-codes.js';
import type { KafkaOffsetLookup } from '../../connectors/kafka/client/offset-lookup.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { warning } from '../../api/findings.js';
import type { ViewFigures } from '../../api/group-status.js';
import type { Warning } from '../../api/warnings.js';
import type { TopicAdmin } from './topic-admin.js';
import { groupsPastZeroIn, formatGroupList } from './topic-groups.js';

/** A topic that refuses writes and is empty, and that a new view would adopt. */
export interface LockedTopic {
  readonly name: string;
  readonly id: string;
  /** True if it belongs to a deleted view of this catalog. */
  readonly isKnown: boolean;
}

/** Returns undefined if the topic is this catalog's own, or seems to have been made for this view. */
export async function adoptionWarning(
  admin: TopicAdmin,
  notes: TopicNotes,
  { name, id, isKnown }: LockedTopic,
  lookup: KafkaOffsetLookup = admin.offsetLookup(),
): Promise<Warning | undefined> {
  // A request saves the topic's origin before it clears "being created". So reading in this order sees one of them.
  if (await notes.isBeingCreated(name)) return undefined;
  const origin = await notes.originOf(id);
  if (origin === 'made' || (isKnown && origin === undefined)) return undefined;
  const readers = await lookup.readers().catch(asRefusal);
  const groups = readers instanceof Refusal ? [] : [...groupsPastZeroIn(readers, name).keys()];
  if (origin === undefined && groups.length === 0 && (await isPrepared(admin, notes, name, id))) return undefined;
  const hint =
    `The topic ${name} is the view of another Winnow, or one that this catalog has lost.${offsetsText(groups)} A new view ` +
    'would share that topic, and deleting it would break both. Choose another name, unless the view was lost or ' +
    'you have made the topic for it. In that case, overrule this finding.';
  return warning('other_winnow', hint);
}

/** True if this catalog has tried to lock the topic, or if its login has to leave new topics to an administrator. */
async function isPrepared(admin: TopicAdmin, notes: TopicNotes, name: string, id: string): Promise<boolean> {
  if ((await notes.takeOverOf(id)) !== undefined) return true;
  return (await admin.create({ name, partitions: 1 }, 1, true)).error === KAFKA_ERRORS.topicForbidden;
}

/** Returns undefined if nothing suggests that deleting or unlocking the view's topic would harm another deployment. */
export function deletionWarning(
  name: string,
  origin: TopicOrigin | undefined,
  { groups, groups_problem }: Pick<ViewFigures, 'groups' | 'groups_problem'>,
  isTrial: boolean,
): Warning | undefined {
  if (origin === 'made' && !isTrial) return undefined;
  const offsets = offsetsText(groups.map(({ group }) => group));
  const advice =
    'Deleting the topic or giving it back would break that view, and its groups would lose their offsets. Unless ' +
    'you know that no other Winnow has it, delete only the view.';
  if (origin === 'found') {
    const hint = `This catalog didn't make the topic ${name}, so it may be the view of another Winnow.${offsets} ${advice}`;
    return warning('other_winnow', hint);
  }
  if (groups.length === 0 && groups_problem === undefined) return undefined;
  const doubt =
    origin === 'made'
      ? `A service may have created the view ${name} since you tried it here, and would use the same topic.`
      : `This catalog has no note of who made the topic ${name}, as after a restore or an upgrade. So another Winnow may have the same view.`;
  return warning('owner_unknown', `${doubt}${offsets} ${advice}`);
}

function offsetsText(groups: readonly string[]): string {
  return groups.length === 0 ? '' : ` It holds the offsets of ${formatGroupList(groups)}.`;
}
