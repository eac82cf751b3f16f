/** One run of a consumer that a test steers request by request. It has a connection to a coordinator and one to a leader. */
import { OFFSET_COMMIT, TXN_OFFSET_COMMIT } from '../../../../src/connectors/kafka/protocol/commit-messages.js';
import { OFFSET_FETCH_FULL } from '../../../../src/connectors/kafka/protocol/group-messages.js';
import { SYNC_GROUP } from '../../../../src/connectors/kafka/protocol/member-messages.js';
import * as messages from '../../../../src/connectors/kafka/protocol/messages.js';
import { offsetsIn, readBatches } from '../../../support/kafka/kafkajs-batches.js';
import { portOf, RawClient } from '../relay/stage.js';
import { type Coordinator, heartbeatOf, type Protocol } from './coordinator.js';

export const [LATEST, EARLIEST] = [-1n, -2n];

export interface Who {
  readonly group?: string;
  readonly protocol?: Protocol | 'assign';
  readonly clientId?: string;
  readonly software?: string;
  /** A mechanism and its first message. */
  readonly login?: readonly [string, string];
  /** The leader's connection has this login instead. */
  readonly leaderLogin?: readonly [string, string];
  /** The address of the replica for offsets and fetches, if it isn't the coordinator's. */
  readonly leader?: string;
  /** True if the group's requests and the fetches share a connection. */
  readonly hasOneConnection?: boolean;
  readonly isCommitted?: boolean;
}

type Role = 'coordinator' | 'leader' | 'producer';

let runs = 0;

export class Program {
  readonly #address: string;
  readonly #coordinator: Coordinator;
  readonly #topic: string;
  readonly #who: Who;
  readonly #identity: { readonly group: string; member: string; generation: number };
  readonly #connections = new Map<Role, Promise<RawClient>>();
  /** The offset after the last reply. */
  #position = 0;

  constructor(address: string, coordinator: Coordinator, topic: string, who: Who) {
    this.#address = address;
    this.#coordinator = coordinator;
    this.#topic = topic;
    this.#who = who;
    this.#identity = { group: who.group ?? 'g', member: '', generation: -1 };
  }

  /** Gets these partitions, and replaces the group's other members. */
  async join(partitions = [0]): Promise<this> {
    const { protocol = 'classic' } = this.#who;
    const group = this.#coordinator.group(this.#identity.group);
    group.members.clear();
    if (protocol === 'assign') return this;
    this.#identity.member ||= `member-${++runs}`;
    this.#identity.generation = ++group.generation;
    group.members.set(this.#identity.member, { protocol, topic: this.#topic, partitions });
    const [kind, version] = protocol === 'classic' ? [SYNC_GROUP, 3] : heartbeatOf(protocol);
    await this.#ask('coordinator', kind, version, { ...this.#identity, epoch: 0 });
    return this;
  }

  async heartbeat(): Promise<void> {
    const [kind, version] = heartbeatOf(this.#who.protocol ?? 'classic');
    await this.#ask('coordinator', kind, version, { ...this.#identity, epoch: this.#identity.generation });
  }

  /** Joins, and finds its position in the first partition: its commit, or else the answer to its reset policy. */
  async seek(policy = LATEST): Promise<number> {
    const [{ offset }] = await (await this.join()).committed();
    return offset >= 0n ? Number(offset) : ((await this.end(0, policy)) as number);
  }

  /** Also fetches there. */
  async start(policy = LATEST): Promise<number> {
    const offset = await this.seek(policy);
    await this.fetch(offset);
    return offset;
  }

  async committed(partitions = [0], names = [this.#topic], group = this.#identity.group) {
    const topics = names.map((name) => ({ name, partitions }));
    return (await this.#ask('coordinator', OFFSET_FETCH_FULL, 7, { group, topics })).topics[0].partitions.decode();
  }

  /** Asks for all commits of the group, as a tool does. */
  async listed(): Promise<[number, string][]> {
    const { topics } = await this.#ask('coordinator', OFFSET_FETCH_FULL, 7, { ...this.#identity, topics: null });
    return topics.flatMap(({ partitions }) => partitions.decode()).map((one) => [Number(one.offset), one.metadata]);
  }

  /** Asks about several groups in one request, as a tool does. */
  async listGroups(groups: readonly string[]): Promise<void> {
    const topics = [{ name: this.#topic, partitions: [0] }];
    await this.#ask('coordinator', OFFSET_FETCH_FULL, 8, { groups: groups.map((group) => ({ group, topics })) });
  }

  /** Before `join`, this is the commit of a tool or of a consumer with `assign()`. `id` is the topic's, for version 10. */
  async commit(offset: number, metadata: string | null = '', id?: string): Promise<void> {
    const topics = [{ name: this.#topic, id, partitions: [{ index: 0, offset: BigInt(offset), metadata }] }];
    await this.#ask('coordinator', OFFSET_COMMIT, id === undefined ? 8 : 10, { ...this.#identity, topics });
  }

  /** Sends TxnOffsetCommit on a connection of its own, as a producer does. */
  async transact(offset: number, version = 5, id?: string): Promise<void> {
    const topics = [{ name: this.#topic, id, partitions: [{ index: 0, offset: BigInt(offset) }] }];
    await this.#ask('producer', TXN_OFFSET_COMMIT, version, { ...this.#identity, topics });
  }

  /** Sends ListOffsets. Returns an error as a text. */
  async end(index = 0, timeMs = LATEST): Promise<number | string> {
    const asked = {
      isCommitted: this.#who.isCommitted,
      topics: [{ name: this.#topic, partitions: [{ index, timeMs }] }],
    };
    const { error, offset } = (await this.#ask('leader', messages.LIST_OFFSETS, 7, asked)).topics[0].partitions[0];
    return error === 0 ? offset : `error ${error}`;
  }

  /** Sends one Fetch. Returns the offsets of the records, or an error as a text. */
  async poll(offset: number, index = 0): Promise<number[] | string> {
    const topics = [{ name: this.#topic, partitions: [{ index, offset: BigInt(offset), bytesMax: 1 << 20 }] }];
    const reply = await this.#ask('leader', messages.FETCH, 11, { isCommitted: this.#who.isCommitted, topics });
    const { error, highWatermark, records } = reply.topics[0].partitions[0];
    if (error !== 0) return `error ${error}`;
    this.#position = ((await readBatches(records)).at(-1)?.lastOffset ?? offset - 1) + 1;
    return highWatermark < 0n ? 'held' : offsetsIn({ records });
  }

  /** Polls until the partition isn't held. */
  async fetch(offset: number, index = 0): Promise<number[] | string> {
    const found = await this.poll(offset, index);
    return found === 'held' ? this.fetch(offset, index) : found;
  }

  /** Reads the first partition from `offset` up to `end`, or as far as it gets, and returns the offsets of the records. */
  async read(offset: number, end: number): Promise<number[] | string> {
    const found = await this.fetch(offset);
    if (typeof found === 'string' || this.#position >= end || this.#position === offset) return found;
    const rest = await this.read(this.#position, end);
    return typeof rest === 'string' ? rest : [...found, ...rest];
  }

  /** The next request opens a new connection. */
  async disconnect(...roles: Role[]): Promise<void> {
    for (const role of roles) {
      (await this.#connections.get(role))?.socket.destroy();
      this.#connections.delete(role);
    }
  }

  async #ask(wanted: Role, kind, version: number, asked: object) {
    const { leader = this.#address, login, leaderLogin = login, hasOneConnection } = this.#who;
    const role = hasOneConnection ? 'coordinator' : wanted;
    const open = () =>
      role === 'leader' ? connect(leader, { ...this.#who, login: leaderLogin }) : connect(this.#address, this.#who);
    if (!this.#connections.has(role)) this.#connections.set(role, open());
    return ask(await this.#connections.get(role)!, kind, version, asked);
  }
}

async function ask(client: RawClient, { api, request, reply }, version: number, asked: object) {
  return reply.read(await client.ask(api.name, version, request.write(asked, version)), version);
}

async function connect(address: string, { clientId = 'app', software = 'librdkafka', login }: Who) {
  const client = new RawClient(portOf(address));
  client.clientId = clientId;
  await ask(client, messages.API_VERSIONS, 3, { software, softwareVersion: '1' });
  if (login === undefined) return client;
  await ask(client, messages.SASL_HANDSHAKE, 1, { mechanism: login[0] });
  await ask(client, messages.SASL_AUTHENTICATE, 1, { bytes: Buffer.from(login[1]) });
  return client;
}
