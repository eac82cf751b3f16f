/** Reads from a connection's group requests as which member Winnow may commit on that connection. */
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import * as messages from '../../../connectors/kafka/protocol/member-messages.js';
import { memberGroup, type Request } from '../request.js';

/** Who commits. With KIP-848, `generation` is the member's epoch. */
export interface Committer {
  readonly group: string;
  readonly generation: number;
  readonly member: string;
  readonly instanceId: string | null;
}

export interface Member extends Committer {
  readonly protocol: 'classic' | 'consumer' | 'streams';
}

/** What a reply shows. `member` is undefined once the client has left the group. */
export interface Membership {
  readonly group: string;
  readonly member: Member | undefined;
  /** True if the member gets its partitions next, and so will ask for their commits. */
  readonly isJoining: boolean;
}

/** Returns undefined if the reply shows nothing. */
export type ReadsMembership = (reply: Buffer) => Membership | undefined;

/** Kafka accepts this committer only while the group has no members, as with `assign()`. */
export function nonMemberOf(group: string): Committer {
  return { group, generation: -1, member: '', instanceId: null };
}

/** Call it before the request's buffer is released. It and its result may throw `BrokenMessage`. */
export function readMembership(request: Request): ReadsMembership {
  const { name, body, version } = request;
  if (name === 'LeaveGroup') {
    const [group] = memberGroup(request);
    return () => ({ group: group!, member: undefined, isJoining: false });
  }
  if (name === 'SyncGroup' || name === 'Heartbeat') {
    const kind = name === 'SyncGroup' ? messages.SYNC_GROUP : messages.HEARTBEAT;
    const { group, generation, member, instanceId } = kind.request.read(body, version);
    const accepted = { group, generation, member, instanceId, protocol: 'classic' } as const;
    return (reply) =>
      kind.reply.read(reply, version).error === KAFKA_ERRORS.none
        ? { group, member: accepted, isJoining: name === 'SyncGroup' }
        : undefined;
  }
  const protocol = name === 'ConsumerGroupHeartbeat' ? 'consumer' : 'streams';
  const kind = protocol === 'consumer' ? messages.CONSUMER_GROUP_HEARTBEAT : messages.STREAMS_GROUP_HEARTBEAT;
  const { group, member, epoch, instanceId } = kind.request.read(body, version);
  return (reply) => {
    if (epoch < 0) return { group, member: undefined, isJoining: false };
    const answer = kind.reply.read(reply, version);
    const accepted = {
      group,
      generation: answer.epoch,
      member: answer.member || member,
      instanceId,
      protocol,
    } as const;
    return answer.error === KAFKA_ERRORS.none ? { group, member: accepted, isJoining: epoch === 0 } : undefined;
  };
}
