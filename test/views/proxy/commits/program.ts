/** One run of a consumer that a test steers request by request. It has one connection to each of two brokers' roles. */
import { OFFSET_COMMIT } from '../../../../src/connectors/kafka/protocol/commit-messages.js';
import { OFFSET_FETCH_FULL } from '../../../../src/connectors/kafka/protocol/group-messages.js';
import * as members from '../../../../src/connectors/kafka/protocol/member-messages.js';
import * as messages from '../../../../src/connectors/kafka/protocol/messages.js';
import { portOf, RawClient } from '../relay/stage.js';
import { type Coordinator, GENERATION, MEMBER } from './coordinator.js';

export interface Who {
  readonly group?: string;
  readonly clientId?: string;
  readonly software?: string;
  readonly sessionMs?: number;
  /** A mechanism and its first message. */
  readonly login?: readonly [string, string];
  /** The address of the replica for offsets and fetches, if it isn't the coordinator's. */
  readonly leader?: string;
}

export class Program {
  syncError = 0;
  readonly #coordinator: Coordinator;
  readonly #topic: string;
  readonly #group: string;
  readonly #sessionMs: number;
  readonly #connections: Record<'coordinator' | 'leader', Promise<RawClient>>;

  constructor(address: string, coordinator: Coordinator, topic: string, who: Who) {
    this.#coordinator = coordinator;
    this.#topic = topic;
    this.#group = who.group ?? 'g';
    this.#sessionMs = who.sessionMs ?? 45_000;
    this.#connections = { coordinator: connect(address, who), leader: connect(who.leader ?? address, who) };
  }

  /** Joins with the classic protocol, and asks for its commits. A cooperative member goes on reading `owned`. */
  async join(partitions = [0], owned: number[] = []): Promise<this> {
    await this.getAssigned(partitions, owned);
    await this.committed(partitions);
    return this;
  }

  /** The same up to the rebalance callback. Without `owned`, the subscription lacks that list, as kafka-go's does. */
  async getAssigned(partitions = [0], owned?: number[], protocolType = 'consumer'): Promise<this> {
    const subscription = { version: 1, topics: [this.#topic], owned: [{ name: this.#topic, partitions: owned }] };
    const protocols = [{ name: 'any', metadata: members.OWNING_SUBSCRIPTION.write(subscription, owned ? 1 : 0) }];
    const group = this.#group;
    await this.#ask('coordinator', members.JOIN_GROUP, 5, {
      group,
      sessionMs: this.#sessionMs,
      protocolType,
      protocols,
    });
    this.#coordinator.assignment = { topic: this.#topic, partitions };
    const sync = { group, generation: GENERATION, member: MEMBER };
    this.syncError = (await this.#ask('coordinator', members.SYNC_GROUP, 3, sync)).error;
    return this;
  }

  /** With KIP-848. */
  async heartbeat(epoch: number, partitions: number[]): Promise<this> {
    this.#coordinator.assignment = { topic: this.#topic, partitions };
    await this.#ask('coordinator', members.CONSUMER_GROUP_HEARTBEAT, 1, { group: this.#group, member: MEMBER, epoch });
    return this;
  }

  /** Leaves with KIP-848, and owns its partitions until then. */
  async leave(epoch = -1): Promise<void> {
    await this.#ask('coordinator', members.CONSUMER_GROUP_HEARTBEAT, 1, { group: this.#group, member: MEMBER, epoch });
  }

  async committed(partitions = [0]): Promise<object[]> {
    const topics = [{ name: this.#topic, partitions }];
    return (
      await this.#ask('coordinator', OFFSET_FETCH_FULL, 7, { group: this.#group, topics })
    ).topics[0].partitions.decode();
  }

  /** Asks for all commits of the group, as a tool does. */
  async listed(): Promise<[number, string][]> {
    const { topics } = await this.#ask('coordinator', OFFSET_FETCH_FULL, 7, { group: this.#group, topics: null });
    return topics.flatMap(({ partitions }) => partitions.decode()).map((one) => [Number(one.offset), one.metadata]);
  }

  async commit(offset: number, metadata: string | null = null): Promise<void> {
    const topics = [{ name: this.#topic, partitions: [{ index: 0, offset: BigInt(offset), metadata }] }];
    const member = { group: this.#group, generation: GENERATION, member: MEMBER };
    await this.#ask('coordinator', OFFSET_COMMIT, 5, { ...member, topics });
  }

  /** Commits without a generation, as a tool does, or a consumer with `assign()`. `id` is the topic's, for version 10. */
  async commitFromOutside(offset: number, metadata = '', id?: string): Promise<void> {
    const topics = [{ name: this.#topic, id, partitions: [{ index: 0, offset: BigInt(offset), metadata }] }];
    await this.#ask('coordinator', OFFSET_COMMIT, id === undefined ? 8 : 10, { group: this.#group, topics });
  }

  /** Asks for the latest offset, or for that at a time. Returns an error as a text. */
  async end(index = 0, timeMs = -1n): Promise<number | string> {
    const topics = [{ name: this.#topic, partitions: [{ index, timeMs }] }];
    const { error, offset } = (await this.#ask('leader', messages.LIST_OFFSETS, 7, { topics })).topics[0].partitions[0];
    return error === 0 ? offset : `error ${error}`;
  }

  /** Returns the error. */
  async fetch(offset: number | string, index = 0): Promise<number> {
    const topics = [{ name: this.#topic, partitions: [{ index, offset: BigInt(offset), bytesMax: 1 << 20 }] }];
    return (await this.#ask('leader', messages.FETCH, 11, { topics })).topics[0].partitions[0].error;
  }

  /** Does what `auto.offset.reset=latest` does, and returns where it starts. */
  async resetToLatest(index = 0): Promise<number | string> {
    const offset = await this.end(index);
    await this.fetch(offset, index);
    return offset;
  }

  async #ask(role: 'coordinator' | 'leader', kind, version: number, asked: object) {
    return ask(await this.#connections[role], kind, version, asked);
  }
}

async function ask(client: RawClient, { api, request, reply }, version: number, asked: object) {
  return reply.read(await client.ask(api.name, version, request.write(asked, version)), version);
}

async function connect(address: string, { clientId = 'rdkafka', software = 'librdkafka', login }: Who) {
  const client = new RawClient(portOf(address));
  client.clientId = clientId;
  await ask(client, messages.API_VERSIONS, 3, { software, softwareVersion: '1' });
  if (login === undefined) return client;
  await ask(client, messages.SASL_HANDSHAKE, 1, { mechanism: login[0] });
  await ask(client, messages.SASL_AUTHENTICATE, 1, { bytes: Buffer.from(login[1]) });
  return client;
}
