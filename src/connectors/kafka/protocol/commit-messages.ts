/** All fields of the two requests that commit a group's offsets. `messages.ts` explains the conventions. */
import { api, topics } from './declare.js';
import { int16, int32, int64, string, struct } from './fields.js';

const TOPIC_IDS_FROM = 10;

const POSITION = { index: int32(), offset: int64() };
const COMMIT = struct({ ...POSITION, leaderEpoch: int32('6+', -1), metadata: string('0+', null) });
const OUTCOME = struct({ index: int32(), error: int16() });

/** The request's defaults are those of an admin tool, which isn't a member of the group. */
export const OFFSET_COMMIT = api('OffsetCommit', {
  request: {
    group: string(),
    generation: int32('1+', -1),
    member: string('1+'),
    instanceId: string('7+', null),
    retentionMs: int64('2-4', -1n),
    topics: topics(COMMIT, TOPIC_IDS_FROM),
  },
  reply: { throttleMs: int32('3+'), topics: topics(OUTCOME, TOPIC_IDS_FROM) },
});

export const TXN_OFFSET_COMMIT = api('TxnOffsetCommit', {
  request: {
    transactionalId: string(),
    group: string(),
    producerId: int64(),
    producerEpoch: int16(),
    generation: int32('3+', -1),
    member: string('3+'),
    instanceId: string('3+', null),
    topics: topics(struct({ ...POSITION, leaderEpoch: int32('2+', -1), metadata: string('0+', null) }), 6),
  },
  reply: { throttleMs: int32(), topics: topics(OUTCOME, 6) },
});
