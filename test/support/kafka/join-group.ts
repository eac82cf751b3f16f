/** JoinGroup, which the proxy doesn't read, for the mock brokers and their consumers. */
import { api, UNREAD } from '../../../src/connectors/kafka/protocol/declare.js';
import { bytes, int32, list, rest, string, struct } from '../../../src/connectors/kafka/protocol/fields.js';

export const JOIN_GROUP = api('JoinGroup', {
  request: {
    group: string(),
    sessionMs: int32(),
    rebalanceMs: int32('1+', -1),
    member: string(),
    instanceId: string('5+', null),
    protocolType: string(),
    protocols: list(struct({ name: string(), metadata: bytes() })),
    rest: rest(),
  },
  reply: UNREAD,
});
