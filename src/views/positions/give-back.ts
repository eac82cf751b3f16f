/**
 * *Gives back* a deleted view's topic (docs/contract/views.md). At the broker, a view is an empty topic that is locked
 * against writes. Giving it back makes it an ordinary topic again.
 *
 * Invariants:
 * - No group keeps an offset above 0. Such an offset refers to the view's source topic, so the group would skip the
 *   first records written to the unlocked topic.
 * - Offsets are moved only if the user asks for that.
 * - Each step is idempotent, and the view leaves the catalog last. So repeating a failed request finishes the job.
 */
import type { TopicNotes, StoredView } from '../../server/catalog/views/view.js';
import { asRefusal, refuse } from '../../core/error-codes.js';
import { type Remedy, viewDeletion } from '../../core/remedy.js';
import { shellWord } from '../../core/shell-word.js';
import type { Commits } from '../../connectors/kafka/client/requests.js';
import type { KafkaOffsetLookup } from '../../connectors/kafka/client/offset-lookup.js';
import { isWriteLock, WRITE_LIMIT, WRITE_LOCK } from '../../connectors/kafka/client/view-topics.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { warning } from '../../api/findings.js';
import type { Warning } from '../../api/warnings.js';
import { check, hasOwnTopic, writeLimitOf } from '../topics/empty-topic.js';
import { groupsPastZeroIn, formatGroupList } from '../topics/topic-groups.js';
import type { TopicAdmin } from '../topics/topic-admin.js';
import { moveGroup } from './move.js';
import { readPositions } from './read.js';

export interface Giving {
  readonly admin: TopicAdmin;
  readonly notes: TopicNotes;
  /** Removes the deleted view from the catalog. Returns false if the view has been created again meanwhile. */
  forget(view: StoredView): Promise<boolean>;
  /** Called for each group that was moved to 0, with its previous offsets. */
  onMoved(group: string, before: Commits): void;
}

/** Throws if {@link giveBack} would fail, as far as that can be checked without changing anything at the broker. */
export async function checkGivable(giving: Giving, view: StoredView): Promise<void> {
  if (!(await hasOwnTopic(giving.admin, view))) return;
  await unlock(giving, view, { isTrial: true });
  const lookup = giving.admin.offsetLookup();
  const names = [...(await groupsPastZero(lookup, view)).keys()];
  const described = await lookup.describe(names);
  const running = names.filter((_, at) => 'members' in described[at]! && described[at].members.length > 0);
  if (running.length === 0) return;
  const why = `Kafka moves a group to offset 0 only while it has no members. Stop the consumers of ${formatGroupList(running)}`;
  refuse('conflict', `The topic ${view.name} was not given back. ${why}, and try again.`);
}

/** Moves the topic's groups to 0, lifts its lock, and forgets the view. Returns what the user should know. */
export async function giveBack(giving: Giving, view: StoredView): Promise<Warning[]> {
  const { admin } = giving;
  if (!(await hasOwnTopic(admin, view))) return giving.forget(view).then(() => []);
  const groups = await groupsPastZero(admin.offsetLookup(), view);
  for (const [group, commits] of groups) {
    await moveToZero(admin, view, group, commits);
    giving.onMoved(group, commits);
  }
  await release(giving, view);
  return [givenBack(view.name, [...groups.keys()])];
}

/**
 * Gives back a topic that existed before the view, unless groups have offsets there. A failure isn't thrown, because
 * the view is already deleted: a warning says why the topic stays locked.
 */
export async function giveBackIfUnused(giving: Giving, view: StoredView): Promise<Warning[]> {
  const { admin, notes } = giving;
  const { name, topic, topic_id } = view;
  const { command, button } = viewDeletion(name, '--give-back');
  const kept = (why: string, remedy: Remedy): Warning[] => [
    {
      ...warning('topic_kept', `The topic ${name} existed before the view, and still refuses writes${why}`),
      remedy,
    },
  ];
  if ((await notes.takeOverOf(topic_id)) === undefined || (await notes.originOf(topic_id)) === 'found') return [];
  try {
    if (!(await hasOwnTopic(admin, view))) return [];
    const fallen = (await notes.groupsOf([topic_id])).filter(({ offsets }) => offsets.some((one) => one.hasFallen));
    const past = await groupsPastZero(admin.offsetLookup(), view);
    const groups = [...new Set([...past.keys(), ...fallen.map(({ group }) => group)])];
    const remedy = { cli: `run: ${command}`, console: `press ${button}.` };
    if (groups.length > 0)
      return kept(
        `, because it holds the offsets of ${formatGroupList(groups)}. They count the records of ${topic}, so giving the ` +
          `topic back moves them to 0. To do that, stop those consumers and ${remedy.cli}`,
        remedy,
      );
    await release(giving, view);
    return [givenBack(name)];
  } catch (thrown) {
    const remedy = { cli: `\`${command}\` gives it back`, console: `Press ${button}` };
    return kept(`. ${remedy.cli} once this is fixed: ${asRefusal(thrown).problem.detail}`, remedy);
  }
}

export function givenBack(name: string, moved: readonly string[] = []): Warning {
  const offsets = moved.length === 0 ? '' : ` It is read from offset 0 by ${formatGroupList(moved)}.`;
  const hint = `The topic ${name} is given back: it is an ordinary topic, and accepts writes.${offsets}`;
  return warning('topic_given_back', hint);
}

/** Returns the groups with an offset above 0 on the view, and those offsets. Throws if the list may be incomplete. */
async function groupsPastZero(lookup: KafkaOffsetLookup, { name }: StoredView): Promise<Map<string, Commits>> {
  const readers = await lookup.readers();
  if (readers.refusal !== undefined) throw readers.refusal;
  return groupsPastZeroIn(readers, name);
}

async function moveToZero(
  admin: TopicAdmin,
  { stream, name }: StoredView,
  group: string,
  past: Commits,
): Promise<void> {
  const commits = Array.from(past.keys(), (index) => ({ index, offset: 0n, metadata: '' }));
  const from = await readPositions({ admin, stream }, { group, topic: name });
  const error = (await moveGroup({ admin, stream }, { from, commits })).failure?.error;
  if (error === undefined) return;
  const isForbidden = error === KAFKA_ERRORS.groupForbidden || error === KAFKA_ERRORS.topicForbidden;
  const why = isForbidden ? "Winnow's principal in kafka.broker may not move" : `Kafka error ${error} came from moving`;
  const advice = admin.advice(
    'consumer-groups',
    name,
    `--group=${shellWord(group)} --reset-offsets --to-offset 0 --execute`,
  );
  refuse(
    'conflict',
    `The view is deleted, but its topic is not given back. ${why} the group ${group} to offset 0. ` +
      `Stop its consumers, move it yourself, and then try again. ${advice}`,
  );
}

async function release(giving: Giving, view: StoredView): Promise<void> {
  await unlock(giving, view);
  if (await giving.forget(view)) return;
  await giving.admin.setWriteLimit(view.name, WRITE_LOCK);
  refuse('conflict', `The view ${view.name} was created again meanwhile, and keeps its topic.`);
}

/** Restores the topic's former message size limit, or the broker's default if the catalog recorded none. */
async function unlock(
  { admin, notes }: Giving,
  { name, topic_id }: StoredView,
  { isTrial = false } = {},
): Promise<void> {
  if (!isWriteLock(await writeLimitOf(admin, name))) return;
  const limit = (await notes.takeOverOf(topic_id))?.formerLimit ?? null;
  const change = limit === null ? `--delete-config ${WRITE_LIMIT}` : `--add-config ${WRITE_LIMIT}=${limit}`;
  const advice = `Do that yourself, and then try again. ${admin.advice('configs', name, `--alter ${change}`)}`;
  check(await admin.setWriteLimit(name, limit, isTrial), 'allow writes to', name, advice);
}
