/** Asks a coordinator for the members of its groups, in the classic protocol and in the newer one (KIP-848). */
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import type { Message } from '../protocol/fields.js';
import * as messages from '../protocol/group-messages.js';
import { ifReadable } from '../protocol/message-reader.js';
import { type SendRequest, GROUP_LIST, withVersions } from './requests.js';
import { bufferOf } from '../../../core/record/buffer-of.js';

const DESCRIBE_GROUPS = withVersions(messages.DESCRIBE_GROUPS, 1, 2);
const CONSUMER_GROUP_DESCRIBE = withVersions(messages.CONSUMER_GROUP_DESCRIBE, 0, 0);

export interface KafkaMember {
  readonly memberId: string;
  readonly clientId: string;
  /** The address that the broker sees. */
  readonly clientHost: string;
  /** The subscribed topics. Undefined if unknown, as for a regex subscription that the broker resolves. */
  readonly subscribed: readonly string[] | undefined;
  /** Undefined during a classic rebalance. */
  readonly assigned: readonly { readonly name: string; readonly partitions: readonly number[] }[] | undefined;
}

export interface KafkaGroup {
  readonly group: string;
  readonly error: number;
  /** A share group or streams group is `Dead` here and has no members, like a group that doesn't exist. */
  readonly state: string;
  readonly members: readonly KafkaMember[];
}

/** Describes the named groups, or else all that the broker coordinates. */
export async function describeGroups(send: SendRequest, named?: readonly string[]): Promise<readonly KafkaGroup[]> {
  const groups = named ?? (await send(GROUP_LIST)).map(({ group }) => group);
  if (groups.length === 0) return [];
  const classic = await send(DESCRIBE_GROUPS.createRequest({ groups }, (reply) => reply.groups));
  const request = CONSUMER_GROUP_DESCRIBE.createRequest({ groups }, (reply) => reply.groups);
  const newer = new Map((await send({ ...request, otherwise: () => [] })).map((one) => [one.group, one]));
  return classic.map((old): KafkaGroup => {
    const described = newer.get(old.group);
    if (described?.error === KAFKA_ERRORS.none) {
      const members = described.members.map((member) => ({
        ...member,
        subscribed: member.pattern ? undefined : member.topics,
        assigned: member.assignment.topics,
      }));
      return { ...described, members };
    }
    const isConsumer = old.protocolType === 'consumer';
    const members = old.members.map((member) => ({
      ...member,
      subscribed: isConsumer ? tryToRead(messages.CLASSIC_SUBSCRIPTION, member.metadata)?.topics : undefined,
      assigned: isConsumer ? tryToRead(messages.CLASSIC_ASSIGNMENT, member.assignment)?.topics : undefined,
    }));
    return { ...old, members };
  });
}

/** Returns undefined for malformed bytes. Clients write them, and the broker doesn't check them. */
function tryToRead<Value>(message: Message<Value>, bytes: Uint8Array): Value | undefined {
  return ifReadable(() => message.read(bufferOf(bytes), 0));
}
