/**
 * A mock cluster that has topics and their settings, but no records or group members: enough to manage views. Node 0 is
 * the controller, and only it takes changes, as with ZooKeeper. The last node leads every partition. `log-broker.ts`
 * adds records.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import * as admin from '../../../src/connectors/kafka/protocol/admin-messages.js';
import { type ApiName, APIS_BY_KEY, headerVersions } from '../../../src/connectors/kafka/protocol/apis.js';
import { OFFSET_COMMIT } from '../../../src/connectors/kafka/protocol/commit-messages.js';
import type { Messages } from '../../../src/connectors/kafka/protocol/declare.js';
import type { ValueOf, Writable } from '../../../src/connectors/kafka/protocol/fields.js';
import * as groups from '../../../src/connectors/kafka/protocol/group-messages.js';
import * as messages from '../../../src/connectors/kafka/protocol/messages.js';

const BROKER_RESOURCE = 4;

const [LITERAL, PREFIXED] = [3, 4];
const WRITE = 1 << 4;
/** Allows Write. */
const PRODUCER_ACL = {
  patternType: LITERAL,
  acls: [{ principal: 'User:producer', host: '*', operation: 4, permissionType: 3 }],
};

export interface MockTopic {
  readonly id: string;
  readonly partitions: number;
  readonly replicas: number;
  /** Its own `max.message.bytes`. */
  readonly limit: string | null;
  /** Its `cleanup.policy`. */
  readonly cleanup?: string;
  /** Its other settings. */
  readonly settings?: Readonly<Record<string, string>>;
  /** The size of each replica of each partition. Without it, no node lists the topic in its folders. */
  readonly bytes?: number;
  /** The end offset of its last partition. The others are empty. */
  readonly end: number;
}

type Topics = ReadonlyMap<string, MockTopic>;
type Answer = (body: Buffer, call: BrokerCall) => Promise<Uint8Array>;

/** Who asks. `session` is the same object for all requests of a connection. */
export interface BrokerCall {
  readonly version: number;
  readonly clientId: string;
  readonly session: { readonly node: number; readonly socket: Socket; user?: string };
}

const [NO_TOPIC, INVALID_TOPIC, FORBIDDEN, EXISTS, ENOUGH_PARTITIONS, NOT_CONTROLLER, NO_ID] = [
  3, 17, 29, 36, 37, 41, 100,
];
const [OUT_OF_RANGE, GROUP_FORBIDDEN] = [1, 30];
/** Redpanda's answer to `max.message.bytes=0`. */
const INVALID_SETTING = 40;

export class AdminBroker {
  /** Its `authorizer.class.name`, if it tells that. */
  authorizer: string | undefined;
  clusterId: string | null = null;
  readonly topics = new Map<string, MockTopic>();
  /** For each group, the topic on all of whose partitions it has committed offset 1. */
  readonly commits = new Map<string, string>();
  /** For some of those groups, their offsets by partition instead. */
  readonly offsets = new Map<string, number[]>();
  /** For some of those groups, the metadata of all their offsets. */
  readonly metadata = new Map<string, string>();
  /** The groups that have a member. */
  readonly running = new Set<string>();
  /** The requests that the login may not make. */
  readonly denied = new Set<ApiName>();
  /** The requests that it doesn't offer to new connections. */
  readonly unknown = new Set<ApiName>();
  /** The newest version that it offers of some requests. */
  readonly newest = new Map<ApiName, number>();
  /** The nodes that are listed, but close each connection at its next request. */
  readonly silent = new Set<number>();
  /** `USER TOPIC` for each user who has no right on a topic. */
  readonly hidden = new Set<string>();
  /** The topics with records that lack the ACL for their producer. */
  readonly withoutAcl = new Set<string>();
  /** True if Winnow's login may also write, which no ACL allows. */
  ignoresAcls = false;
  /** The error or the further ACLs for DescribeAcls. It answers with those that match the name. */
  aclReply: Writable<ValueOf<typeof admin.DESCRIBE_ACLS.reply>> = {};
  /** The topics for which it accepts `max.message.bytes`, and ignores it. */
  readonly unlockable = new Set<string>();
  readonly asked: ApiName[] = [];
  /** Runs before each answer. */
  onRequest: (name: ApiName, node: number) => void = () => {};
  /** The id of the next topic that a request creates. */
  nextId: string | undefined;
  /** What some nodes still believe. */
  readonly behind = new Map<number, Topics>();
  /** How late its replies arrive. To lower it while some are on their way would reorder them. */
  roundTripMs = 0;
  private readonly servers: Server[] = [];
  private readonly ports: number[] = [];
  private readonly sockets = new Map<Socket, BrokerCall['session']>();
  private readonly answers = new Map<ApiName, Answer>();

  /** `address` is the last node's, so with several nodes it isn't the controller's. */
  static async start<Broker extends AdminBroker>(this: new () => Broker, nodes = 1): Promise<Broker> {
    const broker = new this();
    broker.declareReads();
    broker.declareGroups();
    broker.declareChanges();
    for (let node = 0; node < nodes; node += 1) {
      const server = createServer((socket) => broker.serve(socket, node));
      await once(server.listen(0, '127.0.0.1'), 'listening');
      broker.servers.push(server);
      broker.ports.push((server.address() as AddressInfo).port);
    }
    return broker;
  }

  get address(): string {
    return `127.0.0.1:${this.ports.at(-1)}`;
  }

  /** The settings of a service that listens in front of it. */
  get env(): Record<string, string> {
    return { WINNOW_KAFKA_LISTEN: '127.0.0.1:0', WINNOW_KAFKA_BROKER: this.address };
  }

  /** Creates a topic, in place of any other of that name. */
  add(name: string, more: Partial<MockTopic> = {}): void {
    const id = randomBytes(16).toString('hex');
    this.topics.set(name, { id, partitions: 3, replicas: 1, limit: null, end: 0, ...more });
  }

  alter(name: string, more: Partial<MockTopic>): void {
    this.add(name, { ...this.topics.get(name)!, ...more });
  }

  /** Closes a user's connections. */
  disconnect(user: string): void {
    for (const [socket, session] of this.sockets) if (session.user === user) socket.destroy();
  }

  stop(): void {
    for (const server of this.servers) server.close();
    for (const socket of this.sockets.keys()) socket.destroy();
  }

  protected leaderOf(_topic: string, _index: number): { leaderId: number; leaderEpoch: number } {
    return { leaderId: this.ports.length - 1, leaderEpoch: 0 };
  }

  /** A bit for each operation that the caller may do on a topic. Undefined if the broker doesn't tell. */
  protected operationsOn(_topic: string, _call: BrokerCall, _isAsked: boolean): number | undefined {
    return this.denied.has('DeleteTopics') ? 0 : 0xfff;
  }

  protected nameOf(id: string): string | undefined {
    return [...this.topics].find(([, topic]) => topic.id === id)?.[0];
  }

  protected declareReads(): void {
    this.on(messages.API_VERSIONS, () => ({
      apis: [...APIS_BY_KEY.values()]
        .filter(({ name }) => !this.unknown.has(name))
        .map((api) => ({ ...api, newest: this.newest.get(api.name) ?? api.newest })),
    }));
    this.on(messages.METADATA, ({ topics, createsTopics, wantsTopicOperations }, node, call) => ({
      brokers: this.ports.map((port, nodeId) => ({ nodeId, host: '127.0.0.1', port })),
      clusterId: this.clusterId,
      controllerId: 0,
      topics: (topics ?? [...this.topics].map(([name, { id }]) => ({ name, id }))).map((asked) => {
        const name = asked.name || this.nameOf(asked.id);
        if (name === undefined) return { id: asked.id, error: NO_ID };
        if (this.denied.has('Metadata') || this.hidden.has(`${call.session.user} ${name}`))
          return { name, error: FORBIDDEN };
        if (createsTopics && !this.topics.has(name)) this.add(name);
        const topic = (this.behind.get(node) ?? this.topics).get(name);
        if (topic === undefined) return { name, error: NO_TOPIC };
        const replicas = Array.from({ length: topic.replicas }, (_, replica) => replica);
        const partition = { error: 0, replicas, inSyncReplicas: replicas, offlineReplicas: [] };
        const decode = () =>
          Array.from({ length: topic.partitions }, (_, index) => ({
            ...partition,
            ...this.leaderOf(name, index),
            index,
          }));
        const all = this.operationsOn(name, call, wantsTopicOperations);
        const operations = all && call.clientId === 'winnow' && !this.ignoresAcls ? all & ~WRITE : all;
        return { name, id: topic.id, partitions: { decode }, operations };
      }),
    }));
    this.on(messages.LIST_OFFSETS, ({ topics }) => ({
      topics: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ index }) => {
          const topic = this.topics.get(name);
          return topic ? { index, offset: index === topic.partitions - 1 ? topic.end : 0 } : { index, error: NO_TOPIC };
        }),
      })),
    }));
    this.on(messages.FETCH, ({ topics }) => ({
      topics: topics.map(({ name, id, partitions }) => ({
        name,
        id,
        partitions: partitions.map(({ index, offset }) => {
          const topic = this.topics.get(name) ?? [...this.topics.values()].find((one) => one.id === id)!;
          const end = BigInt(index === topic.partitions - 1 ? topic.end : 0);
          const bounds = { highWatermark: end, lastStableOffset: end, logStart: end };
          return offset === end ? { index, ...bounds } : { index, error: OUT_OF_RANGE };
        }),
      })),
    }));
    this.on(admin.DESCRIBE_LOG_DIRS, ({ topics }) => {
      // Every node has every partition, and has begun to move it to a second folder.
      const folder = (isFuture: boolean) => ({
        topics: (topics ?? []).flatMap(({ name, partitions }) => {
          const size = this.topics.get(name)?.bytes;
          if (size === undefined) return [];
          return {
            name,
            partitions: partitions.map((index) => ({ index, bytes: BigInt(isFuture ? 1 : size), isFuture })),
          };
        }),
      });
      return { folders: this.denied.has('DescribeLogDirs') ? [] : [folder(false), folder(true)] };
    });
    this.on(admin.DESCRIBE_CLIENT_QUOTAS, () => ({ entries: [] }));
    this.on(admin.DESCRIBE_ACLS, ({ name: asked }) => {
      if (asked === null) return this.aclReply;
      const name = asked;
      const matching = (this.aclReply.resources ?? []).filter((one) =>
        one.patternType === PREFIXED ? name.startsWith(one.name!) : one.name === name || one.name === '*',
      );
      const hasProducer = this.topics.get(name)?.limit === null && !this.withoutAcl.has(name);
      return { ...this.aclReply, resources: hasProducer ? [...matching, { name, ...PRODUCER_ACL }] : matching };
    });
    this.on(admin.DESCRIBE_CONFIGS, ({ resources }) => ({
      results: resources.map(({ type, name, keys }) => {
        if (this.denied.has('DescribeConfigs')) return { name, error: FORBIDDEN };
        if (type === BROKER_RESOURCE && this.authorizer !== undefined)
          return { name, settings: [{ name: 'authorizer.class.name', value: this.authorizer, source: 4 }] };
        if (!this.topics.has(name)) return { name, error: NO_TOPIC };
        const { limit, cleanup = 'delete', settings: others = {} } = this.topics.get(name)!;
        const settings = [
          { name: 'cleanup.policy', value: cleanup, source: 1 },
          { name: 'max.message.bytes', value: limit ?? '1048588', source: limit === null ? 5 : 1 },
          ...Object.entries(others).map(([key, value]) => ({ name: key, value, source: 1 })),
        ];
        return { name, settings: settings.filter((one) => keys?.includes(one.name) ?? true) };
      }),
    }));
  }

  protected declareGroups(): void {
    const offsetsOf = (group: string): readonly number[] =>
      this.offsets.get(group) ??
      Array.from({ length: this.topics.get(this.commits.get(group)!)?.partitions ?? 0 }, () => 1);
    const commitsOf = (group: string) => {
      const name = this.commits.get(group);
      if (name === undefined) return [];
      const commit = { leaderEpoch: -1, metadata: this.metadata.get(group) ?? null, error: 0 };
      const decode = () => offsetsOf(group).map((offset, index) => ({ ...commit, index, offset: BigInt(offset) }));
      return [{ name, partitions: { decode } }];
    };
    this.on(groups.LIST_GROUPS, (_, node) => ({
      error: this.denied.has('ListGroups') ? GROUP_FORBIDDEN : 0,
      groups: node === 0 ? [...this.commits.keys()].map((group) => ({ group })) : [],
    }));
    this.on(groups.FIND_COORDINATOR, () => ({ nodeId: 0, host: '127.0.0.1', port: this.ports[0]! }));
    this.on(groups.OFFSET_FETCH_FULL, (asked) => ({
      groups: asked.groups.map(({ group }) => ({ group, topics: commitsOf(group) })),
    }));
    this.on(groups.DESCRIBE_GROUPS, (asked) => ({ groups: asked.groups.map((group) => ({ group })) }));
    this.on(groups.CONSUMER_GROUP_DESCRIBE, (asked) => ({
      groups: asked.groups.map((group) => ({
        group,
        members: this.running.has(group) ? [{ memberId: 'm', topics: [this.commits.get(group) ?? ''] }] : [],
      })),
    }));
    this.on(OFFSET_COMMIT, ({ group, topics }) => ({
      topics: topics.map(({ name, partitions }) => {
        const error = this.denied.has('OffsetCommit') ? GROUP_FORBIDDEN : 0;
        const offsets = [...offsetsOf(group)];
        for (const { index, offset } of partitions) offsets[index] = Number(offset);
        if (!error) this.offsets.set(group, offsets);
        return { name, partitions: partitions.map(({ index }) => ({ index, error })) };
      }),
    }));
  }

  private declareChanges(): void {
    const refusal = (name: ApiName, node: number): number =>
      node === 0 ? (this.denied.has(name) ? FORBIDDEN : 0) : NOT_CONTROLLER;
    this.on(admin.CREATE_TOPICS, ({ topics, isTrial }, node) => ({
      results: topics.map(({ name, partitions, replicas, settings }) => {
        const error = refusal('CreateTopics', node) || (this.topics.has(name) ? EXISTS : 0);
        if (error) return { name, error };
        const twin = [...this.topics.keys()].find((other) => other.replaceAll('.', '_') === name.replaceAll('.', '_'));
        if (twin !== undefined) return { name, error: INVALID_TOPIC, errorMessage: `Collides with ${twin}` };
        const limit = settings.find((setting) => setting.name === 'max.message.bytes')?.value ?? null;
        if (limit === '0') return { name, error: INVALID_SETTING };
        if (isTrial) return { name };
        this.add(name, {
          partitions,
          replicas,
          ...(!this.unlockable.has(name) && { limit }),
          ...(this.nextId && { id: this.nextId }),
        });
        this.nextId = undefined;
        return { name, id: this.topics.get(name)!.id };
      }),
    }));
    this.on(admin.CREATE_PARTITIONS, ({ topics, isTrial }, node) => ({
      results: topics.map(({ name, partitions }) => {
        const error =
          refusal('CreatePartitions', node) ||
          (this.topics.get(name)!.partitions >= partitions ? ENOUGH_PARTITIONS : 0);
        if (!error && !isTrial) this.alter(name, { partitions });
        return { name, error };
      }),
    }));
    this.on(admin.DELETE_TOPICS, ({ topics }, node) => ({
      results: topics.map(({ id }) => {
        const name = this.nameOf(id);
        const error = refusal('DeleteTopics', node) || (name === undefined ? NO_ID : 0);
        if (!error) this.topics.delete(name!);
        return { id, error };
      }),
    }));
    this.on(admin.ALTER_CONFIGS, ({ resources, isTrial }, node) => ({
      results: resources.map(({ name, settings: [setting] }) => {
        const error = refusal('IncrementalAlterConfigs', node) || (setting!.value === '0' ? INVALID_SETTING : 0);
        if (!error && !isTrial && !this.unlockable.has(name))
          this.alter(name, { limit: setting!.operation === 0 ? setting!.value : null });
        return { name, error };
      }),
    }));
  }

  /** Replaces any earlier answer to that request. */
  protected on<Request, Reply>(
    { api, request, reply }: Messages<Request, Reply>,
    answer: (request: Request, node: number, call: BrokerCall) => Writable<Reply> | Promise<Writable<Reply>>,
  ): void {
    this.answers.set(api.name, async (body, call) =>
      reply.write(await answer(request.read(body, call.version), call.session.node, call), call.version),
    );
  }

  /** Like a broker, it takes up a request only when it has answered the one before. */
  private serve(socket: Socket, node: number): void {
    const session = { node, socket };
    const send = (reply: Buffer): unknown =>
      this.roundTripMs === 0 ? socket.write(reply) : setTimeout(() => socket.write(reply), this.roundTripMs);
    let left = Buffer.alloc(0);
    let answered: Promise<unknown> = Promise.resolve();
    this.sockets.set(
      socket.setNoDelay(true).on('error', () => {}),
      session,
    );
    socket.on('close', () => this.sockets.delete(socket));
    socket.on('data', (chunk: Buffer) => {
      if (this.silent.has(node)) return void socket.destroy();
      left = Buffer.concat([left, chunk]);
      while (left.length >= 4 && left.length >= 4 + left.readInt32BE()) {
        const message = left.subarray(4, 4 + left.readInt32BE());
        answered = answered.then(async () => send(await this.replyTo(message, session)));
        left = left.subarray(4 + message.length);
      }
    });
  }

  private async replyTo(message: Buffer, session: BrokerCall['session']): Promise<Buffer> {
    const { key, version, correlationId } = messages.REQUEST_START.read(message, 0);
    const api = APIS_BY_KEY.get(key)!;
    const headers = headerVersions(api, version);
    this.asked.push(api.name);
    this.onRequest(api.name, session.node);
    const [{ clientId }, asked] = messages.REQUEST_HEADER.split(message, headers.request);
    const body = await this.answers.get(api.name)!(asked, { version, clientId, session });
    const reply = Buffer.concat([Buffer.alloc(4), messages.REPLY_HEADER.write({ correlationId }, headers.reply), body]);
    reply.writeInt32BE(reply.length - 4);
    return reply;
  }
}
