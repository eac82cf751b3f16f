/**
 * Reports the group offsets that are lost when a view's topic is deleted or given back as an ordinary topic, so that an
 * operator can still set them on the view's source topic.
 */
import type { StoredView } from '../../server/catalog/views/view.js';
import { warning } from '../../api/findings.js';
import type { Warning } from '../../api/warnings.js';
import { hasOwnTopic } from '../topics/empty-topic.js';
import type { TopicAdmin } from '../topics/topic-admin.js';
import { type Notes, readCommits } from './read.js';

/** The reply lists about a screenful of groups. The service's log has all of them. */
const GROUPS_TOLD_MAX = 50;

/** Call before the offsets are removed. `log` gets each group's offsets at once, as the reply may never arrive. */
export async function removedOffsets(
  admin: TopicAdmin,
  { starts, topicNotes: notes }: Notes,
  view: StoredView,
  log: (group: string, offsets: string) => void,
): Promise<Warning[]> {
  if (!(await hasOwnTopic(admin, view))) return [];
  const known = new Map((await notes.groupsOf([view.topic_id])).map(({ group, offsets }) => [group, offsets]));
  const { commits, refusal } = await admin.offsetLookup().readers();
  const hints: string[] = [];
  const onView = await readCommits(starts, { stream: view.stream, topic: view.name }, commits.get(view.name));
  for (const [group, own] of onView) {
    const earlier = new Map(known.get(group)?.map(({ partition, offset }) => [partition, offset]));
    const offsets = Array.from(own, ([id, offset]) =>
      offset === 0 && earlier.has(id) ? `${id}:0 (fell from ${earlier.get(id)})` : `${id}:${offset}`,
    ).join(', ');
    if (offsets === '') continue;
    log(group, offsets);
    hints.push(`The group ${group} had these offsets, as partition:offset: ${offsets}.`);
  }
  const untold = hints.splice(GROUPS_TOLD_MAX).length;
  if (untold > 0) hints.push(`The service's log has the offsets of ${untold} more, under "removing offsets".`);
  if (refusal !== undefined) hints.push(`Couldn't list the offsets of all groups. ${refusal.problem.detail}`);
  return hints.map((hint) => warning('offsets_removed', hint));
}
