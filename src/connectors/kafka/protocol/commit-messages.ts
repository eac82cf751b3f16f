/**
 * All fields of OffsetCommit, for the commits that Winnow sends itself. The proxy reads only the first fields of a
 * client's commit. `messages.ts` explains the conventions.
 */
import { api, topics } from './declare.js';
import { int16, int32, int64, string, struct } from './fields.js';

const TOPIC_IDS_FROM = 10;

const COMMIT = struct({ index: int32(), offset: int64(), leaderEpoch: int32('6+', -1), metadata: string('0+', null) });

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
  reply: { throttleMs: int32('3+'), topics: topics(struct({ index: int32(), error: int16() }), TOPIC_IDS_FROM) },
});
