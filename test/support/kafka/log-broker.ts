/**
 * A mock cluster whose topics have records. It answers a Fetch as Kafka does: it waits for `fetch.min.bytes`, cuts the
 * last batch at a limit, fences other leader epochs, and checks a user's right only before the wait. Any password logs a
 * user in by PLAIN.
 */
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import type { Messages } from '../../../src/connectors/kafka/protocol/declare.js';
import { KAFKA_ERRORS } from '../../../src/connectors/kafka/protocol/error-codes.js';
import type { ValueOf, Writable } from '../../../src/connectors/kafka/protocol/fields.js';
import * as messages from '../../../src/connectors/kafka/protocol/messages.js';
import { AdminBroker, type BrokerCall } from './admin-broker.js';
import { ModelLog } from './model-log.js';
import { RawWriter } from './raw-writer.js';

type Request = ValueOf<typeof messages.FETCH.request>;
type Reply = Writable<ValueOf<typeof messages.FETCH.reply>>;
type Asked = Request['topics'][number]['partitions'][number];
type Answered = Writable<ValueOf<typeof messages.FETCH.reply>['topics'][number]['partitions'][number]>;

const [ALL_OPERATIONS, READ] = [0xfff, 1 << 3];
const [LOG_START, LOCAL_START, DIVERGING_EPOCH_TAG, ZSTD_FROM, REPLICAS_FROM] = [-2n, -4n, 0, 10, 11];

/** One Fetch that a broker has got. */
export interface SeenFetch extends Pick<Request, 'waitMs' | 'bytesMin' | 'bytesMax' | 'rack'> {
  /** True on a connection of Winnow's login. */
  readonly isOwn: boolean;
  readonly user: string | undefined;
  readonly session: BrokerCall['session'];
  readonly atMs: number;
  readonly partitions: (Asked & { readonly topic: string | undefined; bytesSent: number })[];
  /** Absent until it is answered, or its connection has closed. */
  endedAtMs?: number;
  throttleMs?: number;
}

/** A topic's remote storage. A Fetch gets records of only its first partition that is there, as in Kafka 3. */
export interface RemoteStorage {
  /** The records of each partition before this offset are only there. */
  readonly localStart: number;
  /** How long a read of this many bytes takes. The mock doesn't really wait. */
  readMs(bytes: number, index: number): number;
  /** `remote.fetch.max.wait.ms`. Without it the Fetch's own wait is the limit, as in Kafka 3.7. */
  readonly waitMsMax?: number;
  /** The most partitions for which one request can look up a time. The others get error −1. */
  readonly tasksMax?: number;
}

export class LogBroker extends AdminBroker {
  readonly fetches: SeenFetch[] = [];
  /** `USER TOPIC` for each user who may describe a topic but not read it. */
  readonly unreadable = new Set<string>();
  /** How long a login lasts. With 0 it doesn't expire. */
  loginMs = 0;
  /** If false, a lookup by time gives the end of the log. */
  findsTimes = false;
  /** The users whose password is refused. */
  readonly lockedOut = new Set<string>();
  /** Each ListOffsets request, as `USER REPLICA_ID TOPIC`. */
  readonly offsetsAsked: string[] = [];
  /** The topics for which Metadata doesn't tell the authorized operations. */
  readonly unreported = new Set<string>();
  /** The topics whose `compression.type` is zstd, which an old Fetch can't have. */
  readonly zstdTopics = new Set<string>();
  /** `USER TOPIC` for each Metadata request that asked for those operations. */
  readonly rightsAsked: string[] = [];
  /** Runs before a Fetch is read. If it returns a time, the reply has only that throttle time. */
  beforeFetch: (fetch: SeenFetch) => Promise<unknown> | number | undefined = () => undefined;
  /** By topic. */
  readonly remote = new Map<string, RemoteStorage>();
  /** By topic. As in AutoMQ, a Fetch for an offset below `end` gets a blank reply unless it waits at least `waitMs`. */
  readonly cold = new Map<string, { readonly end: number; readonly waitMs: number }>();
  /** The topics for which a replica selector names a follower to every client that can be told. */
  readonly redirected = new Set<string>();
  /** Runs before any request is answered. It may close the connection, or hold the answer back. */
  beforeAnswer: (name: string, call: BrokerCall, request: unknown) => unknown = () => undefined;
  /** By the topic's id and the partition. */
  readonly #logs = new Map<string, ModelLog>();
  readonly #sleepers = new Set<(isOver: boolean) => void>();

  log(topic: string, index = 0): ModelLog {
    const key = `${this.topics.get(topic)!.id} ${index}`;
    const leader = super.leaderOf(topic, index).leaderId;
    if (!this.#logs.has(key)) this.#logs.set(key, new ModelLog(leader, () => this.wake()));
    return this.#logs.get(key)!;
  }

  fetchesOf(topic: string, login?: 'own' | 'client'): SeenFetch[] {
    return this.fetches.filter(
      ({ isOwn, partitions }) =>
        (login === undefined || isOwn === (login === 'own')) && partitions.some((one) => one.topic === topic),
    );
  }

  /** The fetches that wait for a topic's records now. */
  waitingFor(topic: string, login?: 'own' | 'client'): SeenFetch[] {
    return this.fetchesOf(topic, login).filter(({ endedAtMs }) => endedAtMs === undefined);
  }

  /** Counts the bytes of batches. */
  bytesSent(topic: string, login?: 'own' | 'client'): number {
    return this.fetchesOf(topic, login)
      .flatMap(({ partitions }) => partitions)
      .reduce((sum, one) => sum + (one.topic === topic ? one.bytesSent : 0), 0);
  }

  /** Lets the waiting fetches look again. With `isOver`, their wait ends. */
  wake(isOver = false): void {
    for (const look of this.#sleepers) look(isOver);
  }

  /** Closes the connections on which Winnow's login has fetched. */
  dropOwnConnections(): void {
    for (const { isOwn, session } of this.fetches) if (isOwn) session.socket.destroy();
  }

  protected override leaderOf(topic: string, index: number): { leaderId: number; leaderEpoch: number } {
    const { leader, epoch } = this.log(topic, index).now;
    return { leaderId: leader, leaderEpoch: epoch };
  }

  protected override operationsOn(topic: string, { session }: BrokerCall, isAsked: boolean): number | undefined {
    if (isAsked) this.rightsAsked.push(`${session.user} ${topic}`);
    if (!isAsked || this.unreported.has(topic)) return undefined;
    return this.unreadable.has(`${session.user} ${topic}`) ? ALL_OPERATIONS & ~READ : ALL_OPERATIONS;
  }

  protected override on<Question, Answer>(
    kind: Messages<Question, Answer>,
    answer: (request: Question, node: number, call: BrokerCall) => Writable<Answer> | Promise<Writable<Answer>>,
  ): void {
    super.on(kind, async (request, node, call) => {
      await this.beforeAnswer(kind.api.name, call, request);
      return answer(request, node, call);
    });
  }

  protected override declareReads(): void {
    super.declareReads();
    this.on(messages.SASL_HANDSHAKE, () => ({ mechanisms: ['PLAIN'] }));
    this.on(messages.SASL_AUTHENTICATE, ({ bytes }, _, { session }) => {
      session.user = Buffer.from(bytes).toString().split('\0')[1]!;
      return this.lockedOut.has(session.user)
        ? { error: KAFKA_ERRORS.wrongPassword }
        : { lifeMs: BigInt(this.loginMs) };
    });
    this.on(messages.LIST_OFFSETS, ({ topics, isCommitted, replicaId }, _, { session }) => ({
      topics: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ index, timeMs }, at) => {
          this.offsetsAsked.push(`${session.user} ${replicaId} ${name}`);
          if (this.hidden.has(`${session.user} ${name}`)) return { index, error: KAFKA_ERRORS.topicForbidden };
          if (!this.topics.has(name)) return { index, error: KAFKA_ERRORS.unknownTopic };
          const { start, now } = this.log(name, index);
          const { localStart = start, tasksMax = Infinity } = this.remote.get(name) ?? {};
          if (timeMs === LOCAL_START) return { index, offset: localStart };
          if (timeMs >= 0n && at >= tasksMax) return { index, error: KAFKA_ERRORS.unknownServerError };
          if (timeMs >= 0n && this.findsTimes) return { index, ...now.firstSince(Number(timeMs), start) };
          return { index, offset: timeMs === LOG_START ? start : now.endFor(isCommitted), leaderEpoch: now.epoch };
        }),
      })),
    }));
    this.on(messages.OFFSET_FOR_LEADER_EPOCH, ({ topics }) => ({
      topics: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ index, epoch: asked }) => {
          const { epoch, end } = this.log(name, index).now.epochEnd(asked);
          return { index, epoch, endOffset: BigInt(end) };
        }),
      })),
    }));
    this.on(messages.FETCH, (request, _, call) => this.#fetch(request, call));
  }

  async #fetch(request: Request, call: BrokerCall): Promise<Reply> {
    const { session, clientId } = call;
    const entries = request.topics.flatMap(({ name, id, partitions }) =>
      partitions.map((one) => ({ ...one, name, id, topic: name || this.nameOf(id), bytesSent: 0 })),
    );
    // A broker answers only the last entry of a partition.
    const partitions = [...new Map(entries.map((one) => [`${one.name} ${one.id} ${one.index}`, one])).values()];
    const { waitMs, bytesMin, bytesMax, rack } = request;
    const who = { isOwn: clientId === 'winnow', user: session.user, session };
    const fetch: SeenFetch = { ...who, atMs: PROCESS_CLOCK.nowMs(), waitMs, bytesMin, bytesMax, rack, partitions };
    this.fetches.push(fetch);
    const throttleMs = await this.beforeFetch(fetch);
    if (typeof throttleMs === 'number') {
      Object.assign(fetch, { throttleMs, endedAtMs: PROCESS_CLOCK.nowMs() });
      return { throttleMs };
    }
    const forbidden = partitions.filter(({ topic }) =>
      [this.unreadable, this.hidden].some((list) => list.has(`${session.user} ${topic}`)),
    );
    const isBlank = partitions.some(({ topic = '', offset }) => {
      const cold = this.cold.get(topic);
      return cold !== undefined && offset < cold.end && waitMs < cold.waitMs;
    });
    let answers: Answered[] = partitions.map(({ index }) => ({ index }));
    await this.#waitUntil(waitMs, call, () => {
      if (isBlank) return true;
      let [bytes, remoteReads] = [0, 0];
      answers = partitions.map((asked) => {
        const { index, name, id } = asked;
        if (forbidden.includes(asked)) return { index, error: KAFKA_ERRORS.topicForbidden };
        const topic = name || this.nameOf(id);
        if (topic === undefined) return { index, error: KAFKA_ERRORS.unknownTopicId };
        const room = Math.min(asked.bytesMax, request.bytesMax - bytes);
        const answer = this.#read(topic, asked, request, call, room, bytes === 0);
        const remote = this.remote.get(topic);
        if (remote !== undefined && answer.records !== undefined && asked.offset < remote.localStart) {
          const isLate = remote.readMs(answer.records.length, index) > (remote.waitMsMax ?? waitMs);
          if ((remoteReads += 1) > 1 || isLate) return { index, ...answer, records: new Uint8Array(0) };
        }
        bytes += answer.records?.length ?? 0;
        return { index, ...answer };
      });
      if (remoteReads > 0) return true;
      return (
        answers.length === 0 ||
        bytes >= bytesMin ||
        answers.some((one) => one.error ?? one.tags ?? one.preferredReplica)
      );
    });
    fetch.endedAtMs = PROCESS_CLOCK.nowMs();
    for (const [at, one] of partitions.entries()) one.bytesSent = answers[at]!.records?.length ?? 0;
    return { topics: partitions.map(({ name, id }, at) => ({ name, id, partitions: [answers[at]!] })) };
  }

  /** Asks `isDone` at once, and after each change, until the time is over or the connection has closed. */
  async #waitUntil(waitMs: number, { session: { socket } }: BrokerCall, isDone: () => boolean): Promise<void> {
    if (isDone() || waitMs <= 0 || socket.destroyed) return;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        socket.off('close', end);
        this.#sleepers.delete(look);
        resolve();
      };
      const look = (isOver: boolean): void => void ((isDone() || isOver) && end());
      const timer = setTimeout(end, waitMs);
      socket.on('close', end);
      this.#sleepers.add(look);
    });
  }

  /** Only the first batch of a reply may exceed its limits. */
  #read(topic: string, asked: Asked, request: Request, call: BrokerCall, room: number, isFirst: boolean): Answered {
    if (asked.index >= (this.topics.get(topic)?.partitions ?? 0)) return { error: KAFKA_ERRORS.unknownTopic };
    const { start, now } = this.log(topic, asked.index);
    const offset = Number(asked.offset);
    if (asked.leaderEpoch >= 0 && asked.leaderEpoch < now.epoch) return { error: KAFKA_ERRORS.olderLeaderEpoch };
    if (asked.leaderEpoch > now.epoch) return { error: KAFKA_ERRORS.newerLeaderEpoch };
    if (now.leader !== call.session.node) return { error: KAFKA_ERRORS.notLeader };
    if (offset < start || asked.lastFetchedEpoch > now.epoch) return { error: KAFKA_ERRORS.offsetOutOfRange };
    const ends = {
      highWatermark: BigInt(now.endFor(false)),
      lastStableOffset: BigInt(now.endFor(true)),
      logStart: BigInt(start),
    };
    if (call.version >= REPLICAS_FROM && this.redirected.has(topic)) return { ...ends, preferredReplica: 7 };
    const diverged = now.divergence(offset, asked.lastFetchedEpoch);
    if (diverged !== undefined) {
      const bytes = new RawWriter().int32(diverged.epoch).int64(diverged.end).noTags().finish();
      return { ...ends, tags: [{ tag: DIVERGING_EPOCH_TAG, bytes }] };
    }
    if (offset > now.end) return { error: KAFKA_ERRORS.offsetOutOfRange };
    if (call.version < ZSTD_FROM && this.zstdTopics.has(topic)) return { error: KAFKA_ERRORS.unsupportedCompression };
    const batches = now.batchesFrom(offset, request.isCommitted);
    const firstBytes = batches[0]?.bytes.length ?? 0;
    if (firstBytes === 0 || (firstBytes > room && !isFirst)) return ends;
    const bytesMax = Math.max(room, firstBytes);
    let bytes = 0;
    const sent = batches.filter((batch) => (bytes += batch.bytes.length) - batch.bytes.length < bytesMax);
    const aborted = request.isCommitted ? now.abortedIn(offset, sent.at(-1)!.next) : [];
    return {
      ...ends,
      aborted: aborted.map(({ producer, first }) => ({ producerId: BigInt(producer), firstOffset: first })),
      records: Buffer.concat(
        sent.map((batch) => batch.bytes),
        Math.min(bytes, bytesMax),
      ),
    };
  }
}
