/**
 * When a view is created, names the consumer groups that read its base (source topic). On the view they would start
 * like new groups, unless their offsets are copied first.
 */
import { mayDo, SEE_VIEW } from '../../../core/access/caller.js';
import { asRefusal, Refusal } from '../../../core/error-codes.js';
import { commandText, shellWord } from '../../../core/shell-word.js';
import { formatGroupList } from '../../topics/topic-groups.js';
import type { Finding } from '../../../api/filter-request.js';
import { note } from '../../../api/findings.js';
import type { RouteCall } from '../../../server/http/route.js';
import { kafkaOf } from '../routes/view-call.js';
import { oncePerSample } from './shared-sample.js';

/** Leaves out the groups that have commits on the view already, and those that the caller may not see. */
export async function baseGroupNotes(call: RouteCall, name: string, topic: string): Promise<Finding[]> {
  const { admin, settings } = kafkaOf(call);
  const { caller } = call.trace;
  const readers = await oncePerSample(call, 'readers', () => admin.offsetLookup().readers().catch(asRefusal));
  const { commits, refusal } = readers instanceof Refusal ? { commits: undefined, refusal: readers } : readers;
  const hasCommits = (group: string, on: string): boolean => (commits?.get(on)?.get(group)?.().size ?? 0) > 0;
  const maySee = (group: string): boolean =>
    caller === undefined || SEE_VIEW.some((action) => mayDo(caller, action, { stream: settings.stream, topic, group }));
  const groups = [...(commits?.get(topic)?.keys() ?? [])].filter(
    (group) => maySee(group) && hasCommits(group, topic) && !hasCommits(group, name),
  );
  if (groups.length === 0 && refusal === undefined) return [];
  const [reason, fact] =
    groups.length === 0
      ? (['groups_not_listed', `Couldn't list the groups that read ${topic}. ${refusal!.problem.detail}`] as const)
      : (['base_has_groups', `${topic} is read by ${formatGroupList(groups)}.`] as const);
  const group = groups.length === 1 ? shellWord(groups[0]!) : 'GROUP';
  const advice =
    'A group that switches to the view would skip or repeat records. To keep its place, stop its consumers, and ' +
    `before they switch run: ${commandText('winnow view copy-offsets', [name], `--group=${group}`)}`;
  return [note(reason, `${fact} ${advice}`)];
}
