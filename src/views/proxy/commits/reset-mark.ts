/**
 * Rewrites the metadata in a client's OffsetCommit request if a tool resets a group to offset 0 on a view. The commit
 * gets `RESET_MARK`, to tell it from an accidental 0, which a client commits after it has read the view's empty
 * placeholder topic directly at the broker.
 *
 * Invariants:
 * - A message that can't be read here passes unchanged.
 * - Only a commit of 0 with a negative generation, as admin tools send, keeps the mark. Otherwise a client could copy
 *   the mark into its later commits, and an accidental 0 among them would look deliberate.
 */
import { type Commit, RESET_MARK } from '../../../connectors/kafka/floor.js';
import { OFFSET_COMMIT } from '../../../connectors/kafka/protocol/commit-messages.js';
import { NO_UUID, type ValueOf } from '../../../connectors/kafka/protocol/fields.js';
import { ifReadable } from '../../../connectors/kafka/protocol/message-reader.js';
import { METADATA_BY_ID_FROM } from '../../../connectors/kafka/protocol/messages.js';
import type { HandledCall } from '../handled-call.js';

/** A version of Metadata in which an empty list asks for no topic, and which every broker speaks. */
const METADATA_OF_NONE = 4;

type CommitRequest = ValueOf<typeof OFFSET_COMMIT.request>;

/** Returns undefined if the request stays as it is. Only on a view can a group commit 0 by accident. */
export async function setResetMarks(call: HandledCall): Promise<Uint8Array | undefined> {
  const { body, version } = call.request;
  const commit = ifReadable(() => OFFSET_COMMIT.request.read(body, version));
  if (commit === undefined) return undefined;
  const resets = ({ offset }: Commit): boolean => commit.generation < 0 && offset === 0n;
  const lacksMark = (one: Commit): boolean => resets(one) && !one.metadata;
  const repeatsMark = (one: Commit): boolean => !resets(one) && one.metadata === RESET_MARK;
  const lacking = commit.topics.filter(({ partitions }) => partitions.some(lacksMark));
  const onViews = new Set(await viewsAmong(call, lacking));
  if (onViews.size === 0 && !commit.topics.some(({ partitions }) => partitions.some(repeatsMark))) return undefined;
  const topics = commit.topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((one) => {
      if (onViews.has(topic) && lacksMark(one)) return { ...one, metadata: RESET_MARK };
      return repeatsMark(one) ? { ...one, metadata: '' } : one;
    }),
  }));
  return OFFSET_COMMIT.request.write({ ...commit, topics }, version);
}

/**
 * Returns the topics that are views. Asks the broker and the catalog first: the tool's earlier requests may have gone
 * through another Winnow replica, so this replica may not know a topic id or a new view yet.
 */
async function viewsAmong(call: HandledCall, topics: CommitRequest['topics']): Promise<CommitRequest['topics']> {
  if (call.views === undefined || topics.length === 0) return [];
  const ids = topics.flatMap(({ id }) => (id === NO_UUID ? [] : { id }));
  // The broker's answer also confirms the login, without which the catalog isn't asked.
  await call.ask(ids, ids.length > 0 ? METADATA_BY_ID_FROM : METADATA_OF_NONE);
  const known = await call.views.recent();
  return topics.filter(({ name, id }) => known?.viewNamed(name || (call.topicNamed(id) ?? '')) !== undefined);
}
