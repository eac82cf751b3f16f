/** The messages that show who a member of a consumer group is. `messages.ts` explains the conventions. */
import { api, OUTCOME } from './declare.js';
import { bytes, int16, int32, rest, string } from './fields.js';

export const SYNC_GROUP = api('SyncGroup', {
  request: { group: string(), generation: int32(), member: string(), instanceId: string('3+', null), rest: rest() },
  reply: {
    throttleMs: int32('1+'),
    error: int16(),
    protocolType: string('5+', null),
    protocol: string('5+', null),
    assignment: bytes(),
  },
});

export const HEARTBEAT = api('Heartbeat', {
  request: { group: string(), generation: int32(), member: string(), instanceId: string('3+', null) },
  reply: { throttleMs: int32('1+'), error: int16() },
});

export const STREAMS_GROUP_HEARTBEAT = api('StreamsGroupHeartbeat', {
  request: {
    group: string(),
    member: string(),
    epoch: int32(),
    endpointsEpoch: int32(),
    instanceId: string('0+', null),
    rest: rest(),
  },
  reply: { throttleMs: int32(), ...OUTCOME, member: string(), epoch: int32(), rest: rest() },
});

export const CONSUMER_GROUP_HEARTBEAT = api('ConsumerGroupHeartbeat', {
  request: { group: string(), member: string(), epoch: int32(), instanceId: string('0+', null), rest: rest() },
  reply: { throttleMs: int32(), ...OUTCOME, member: string('0+', null), epoch: int32(), rest: rest() },
});
