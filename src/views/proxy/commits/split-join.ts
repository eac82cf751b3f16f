/**
 * For a rolling upgrade from 0.9.0, with a library that joins its group on one connection and asks for its commits on
 * another. A replica of 0.9.0 acts only at SyncGroup, and this release only at OffsetFetch. So if the join comes here
 * and the OffsetFetch goes there, nobody would act. The assignment therefore counts as an OffsetFetch too.
 */
import { commitOf, floorOf } from '../../../connectors/kafka/floor.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { CLASSIC_ASSIGNMENT } from '../../../connectors/kafka/protocol/group-messages.js';
import { SYNC_GROUP } from '../../../connectors/kafka/protocol/member-messages.js';
import { ifReadable } from '../../../connectors/kafka/protocol/message-reader.js';
import { keyOf } from '../fetch-messages.js';
import type { HandledCall } from '../handled-call.js';
import { libraryOf } from '../libraries.js';
import { readCommits, writeCommits } from './group-commits.js';

/** Follows the reply to a SyncGroup, which waits for this. */
export async function noteAssignment({ groups: side, views, request }: HandledCall, reply: Buffer): Promise<void> {
  const member = side?.noteReply(reply);
  if (side === undefined || member === undefined || !libraryOf(side.options.client.software).joinsApart) return;
  const { group } = member;
  const { assignment } = SYNC_GROUP.reply.read(reply, request.version);
  const topics = ifReadable(() => CLASSIC_ASSIGNMENT.read(Buffer.from(assignment), 0))?.topics ?? [];
  await views?.recent();
  const assigned = topics.flatMap(({ name: topic, partitions }) =>
    side.isFiltered(topic, group) ? partitions.map((index) => ({ topic, index })) : [],
  );
  const found = assigned.length === 0 ? [] : (await readCommits(side.send, group, assigned)).values();
  const lacking = [...found].filter((one) => one.error === KAFKA_ERRORS.none && commitOf(one) === undefined);
  if (lacking.length === 0) return;
  const asked = (await side.withLogs(lacking)).map((one) => ({ ...one, isEarly: true }));
  const offsets = await side.noteCommits(group, asked);
  // The old replica would show a floor as "no commit", so a floor must be a plain commit before the member asks.
  const floors = lacking.flatMap((one, at) => {
    const offset = floorOf(one) === undefined ? undefined : offsets?.[at];
    return offset === undefined ? [] : { ...one, offset: BigInt(offset), metadata: '' };
  });
  if (floors.length === 0) return;
  const now = await readCommits(side.send, group, floors);
  const unchanged = floors.filter((one) => floorOf(now.get(keyOf(one)) ?? one) !== undefined);
  await writeCommits(side.send, member, unchanged);
}
