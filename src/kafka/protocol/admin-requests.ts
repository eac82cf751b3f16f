/**
 * The requests that describe a cluster: its brokers, its consumer groups and their members. As in `requests.ts`, each
 * comment gives the grammar, and every broker from 3.0 on supports these versions.
 */
import type { BrokerAddress } from '../../config/broker-url.js';
import { BrokerFault } from '../client/broker-fault.js';
import { MessageWriter } from './message-writer.js';
import { type Api, type Ask, KAFKA_ERRORS, METADATA } from './requests.js';

const LIST_GROUPS: Api = { name: 'ListGroups', key: 16, oldest: 2, newest: 2, isFlexible: false };
const DESCRIBE_GROUPS: Api = { name: 'DescribeGroups', key: 15, oldest: 2, newest: 2, isFlexible: false };

/** Connect's workers form groups too, but those read no topic. A group that only commits has no type. */
const READING_PROTOCOLS: readonly string[] = ['consumer', 'share', ''];

export interface ClusterOutline {
  readonly id: string;
  readonly nodes: ReadonlyMap<number, BrokerAddress>;
}

export interface KafkaGroup {
  readonly name: string;
  /** Only the classic protocol lists its members here. `host` is the address that the broker sees. */
  readonly members: readonly { readonly clientId: string; readonly host: string }[];
}

/** Metadata for no topic. The reply begins: throttle i32, [node i32, host, port i32, rack], cluster */
export function askOutline(ask: Ask): Promise<ClusterOutline> {
  return ask(
    METADATA,
    (version) => {
      const body = new MessageWriter().compactCount(0).int8(0).int8(0);
      return (version < 11 ? body.int8(0) : body).noTags();
    },
    (reply) => {
      reply.int32();
      const nodes = reply.compactArray(() => {
        const node = [reply.int32(), { host: reply.compactText(), port: reply.int32() }] as const;
        reply.compactText();
        reply.skipTags();
        return node;
      });
      return { nodes: new Map(nodes), id: reply.compactText() };
    },
  );
}

/**
 * Returns the groups that this broker coordinates, as far as the user may see them.
 *
 * DescribeGroups request: [group]. Reply: throttle i32, [error i16, group, state, protocol type, protocol, [member,
 * client id, host, metadata bytes, assignment bytes]]
 */
export async function askGroups(ask: Ask): Promise<KafkaGroup[]> {
  const names = await askGroupNames(ask);
  if (names.length === 0) return [];
  return ask(
    DESCRIBE_GROUPS,
    () => names.reduce((body, name) => body.text(name), new MessageWriter().int32(names.length)),
    (reply) => {
      reply.int32();
      return reply.array(() => {
        reply.int16();
        const name = reply.text();
        for (let field = 0; field < 3; field += 1) reply.text();
        const members = reply.array(() => {
          reply.text();
          const member = { clientId: reply.text(), host: reply.text() };
          reply.bytes();
          reply.bytes();
          return member;
        });
        return { name, members };
      });
    },
  );
}

/** ListGroups reply: throttle i32, error i16, [group, protocol type] */
function askGroupNames(ask: Ask): Promise<string[]> {
  return ask(
    LIST_GROUPS,
    () => new MessageWriter(),
    (reply) => {
      reply.int32();
      const error = reply.int16();
      if (error !== KAFKA_ERRORS.none) throw new BrokerFault(`doesn't list its groups (Kafka error ${error})`);
      const groups = reply.array(() => ({ name: reply.text(), protocol: reply.text() }));
      return groups.filter(({ protocol }) => READING_PROTOCOLS.includes(protocol)).map(({ name }) => name);
    },
  );
}
