/**
 * A replica with the product's own `commits/` and catalog steps. Only what needs sockets or workers is a model: the
 * relay, which takes one request at a time, and the filtering of a Fetch.
 */
import { GroupStarts } from '../../../../../src/server/catalog/groups/group-starts.js';
import { PROCESS_CLOCK } from '../../../../../src/core/clock.js';
import { Refusal } from '../../../../../src/core/error-codes.js';
import { TXN_OFFSET_COMMIT } from '../../../../../src/connectors/kafka/protocol/commit-messages.js';
import { KAFKA_ERRORS } from '../../../../../src/connectors/kafka/protocol/error-codes.js';
import { BrokerLock } from '../../../../../src/views/proxy/broker-lock.js';
import { FetchSide } from '../../../../../src/views/proxy/commits/fetch-side.js';
import { type ClientOfConnection, GroupKeeper } from '../../../../../src/views/proxy/commits/group-keeper.js';
import { GroupSide } from '../../../../../src/views/proxy/commits/group-side.js';
import { keyOf } from '../../../../../src/views/proxy/fetch-messages.js';
import { HANDLING } from '../../../../../src/views/proxy/handling.js';
import { libraryOf } from '../../../../../src/views/proxy/libraries.js';
import { SOURCE, VIEW, type World } from './world.js';

export class Closed extends Error {}

/** `from` is above the offset that was asked for if the client was moved to the log's start. */
export type Fetched = { readonly from: number; readonly to: number } | 'held' | 'out of range';

export interface ReplicaSettings {
  readonly retentionMs: number;
  readonly hasGrace: boolean;
  /** False if Winnow's own principal may not commit. */
  readonly hasAcl: boolean;
}

const STORED_VIEW = { name: VIEW, topic: SOURCE, base_id: 'id' };
const TOPICS = { viewNamed: (name: string) => (name === VIEW ? STORED_VIEW : undefined), hasGroupFilter: () => false };
const FETCH_WAIT_MS = 2000;
/** To `FetchSide`, these bytes are a batch of records. */
const BATCH = new Uint8Array(100);

export class Replica {
  readonly name: string;
  readonly world: World;
  readonly keeper: GroupKeeper;
  readonly connections = new Set<Connection>();
  state: 'serving' | 'stopping' | 'gone' = 'serving';

  constructor(name: string, world: World, { retentionMs, hasGrace, hasAcl }: ReplicaSettings) {
    this.name = name;
    this.world = world;
    const isUp = () => this.state !== 'gone';
    const starts = new GroupStarts(
      { read: (work) => world.transact('read', work, isUp), write: (work) => world.transact('write', work, isUp) },
      () => world.time.nowMs * 1000,
    );
    const send = async ({ api, write, read }) => {
      if (!isUp()) throw new Closed();
      return read(await world.askBroker(api.name, api.newest, write(api.newest), 'own principal'), api.newest);
    };
    const forbidden = new Refusal({ code: 'forbidden', detail: 'It lacks Read on the group.', retryable: false });
    const grace = {
      get isServing() {
        return world.catalog === 'down';
      },
    };
    this.keeper = new GroupKeeper({
      settings: { stream: 'kafka', clients: new Map() },
      policies: { withStarts: (work) => work(starts), lastKafkaTopics: () => TOPICS },
      admin: {
        offsetRetentionMinutes: async () => retentionMs / 60_000,
        offsetsOf: () => ({ atCoordinator: (work) => (hasAcl ? work(send) : Promise.reject(forbidden)) }),
      },
      rangesOf: async () => {
        const partitions = world.logs.map(({ start, end }) => ({ start, end }));
        await world.delay();
        return { id: STORED_VIEW.base_id, partitions };
      },
      grace: hasGrace ? grace : undefined,
      warn() {},
      onFault: (fault) => world.fail(name, String(fault.stack)),
    });
  }

  async stop(): Promise<void> {
    this.state = 'stopping';
    for (const connection of this.connections) connection.end(false);
    await this.keeper.close();
    this.state = 'gone';
  }

  crash(): void {
    void this.stop();
    this.state = 'gone';
  }
}

export class Connection {
  /** As the client sees it. The replica learns of a close later. */
  isOpen = true;
  readonly replica: Replica;
  readonly #world: World;
  readonly #client: ClientOfConnection;
  readonly #lock = new BrokerLock();
  readonly #groups: GroupSide;
  readonly #fetches: FetchSide;
  #hasEnded = false;

  constructor(replica: Replica, client: ClientOfConnection) {
    const { world, keeper } = replica;
    this.replica = replica;
    this.#world = world;
    this.#client = client;
    const common = { keeper, clock: PROCESS_CLOCK, client, confirmLogin: async () => {} };
    this.#groups = new GroupSide({
      ...common,
      ask: (name, version, body) => this.#forward(name, version, body, 'lent'),
      whenIdle: (work) => this.#inTurn(work),
    });
    this.#fetches = new FetchSide({
      ...common,
      lendDuring: (waited) => this.#lock.releaseDuring(waited),
    });
    replica.connections.add(this);
  }

  /** Takes the steps of the request's row in `HANDLING`. */
  ask({ api: { name }, request: asked, reply: answered }, version: number, fields: object) {
    const request = { name, version, body: Buffer.from(asked.write(fields, version)), ...this.#client };
    const call = {
      request,
      groups: this.#groups,
      fetches: this.#fetches,
      views: { recent: async () => TOPICS, offsetsOfBases: async () => undefined },
      learnTopics: async () => {},
      ask: async () => [{ name: SOURCE, id: STORED_VIEW.base_id, error: 0 }],
      forward: (body: Uint8Array) => this.#forward(name, version, body),
    };
    return this.#serve(async () => {
      const { before, after = [] } = HANDLING[name];
      let reply = await call.forward((await before?.(call)) ?? request.body);
      for (const step of after) reply = Buffer.from((await step(call, reply)) ?? reply);
      return answered.read(reply, version);
    });
  }

  /** Takes the proxy's step before a TxnOffsetCommit. The caller plays the broker. */
  announce(fields: object): Promise<unknown> {
    const request = {
      name: 'TxnOffsetCommit',
      version: 5,
      body: Buffer.from(TXN_OFFSET_COMMIT.request.write(fields, 5)),
    };
    const call = { request, groups: this.#groups, learnTopics: async () => {} };
    return this.#serve(async () => HANDLING.TxnOffsetCommit.before(call));
  }

  fetch(offsets: readonly { index: number; offset: number }[]): Promise<Fetched[]> {
    const { time, logs } = this.#world;
    const partitions = offsets.map(({ index, offset }) => ({ topic: VIEW, index, offset: BigInt(offset) }));
    const request = { topics: [{ name: VIEW, partitions }], partitions };
    const call = { version: 11, software: this.#client.software, reader: () => ({ is: 'unknown' }) };
    const read = (asked: (typeof partitions)[number]): Fetched => {
      const { start, end } = logs[asked.index]!;
      const isWithheld = this.#world.catalog === 'down' && !this.replica.keeper.isInGrace;
      if (isWithheld || this.#fetches.held.has(keyOf(asked))) return 'held';
      if (asked.offset < start && libraryOf(call.software).reportsLoss) return 'out of range';
      return { from: Math.max(Number(asked.offset), start), to: end };
    };
    const replyTo = (found: Fetched, at: number) => {
      if (typeof found === 'string') return { error: found === 'held' ? 0 : KAFKA_ERRORS.offsetOutOfRange };
      const hasMatch = logs[partitions[at]!.index]!.matchesIn(found.from, found.to).length > 0;
      return { error: 0, records: hasMatch ? BATCH : undefined };
    };
    return this.#serve(async () => {
      await this.#fetches.noteFetch(call, request);
      const isEmpty = partitions
        .map((asked, at) => replyTo(read(asked), at))
        .every((one) => !one.error && !one.records);
      if (isEmpty) await time.sleep(this.#world.random.below(FETCH_WAIT_MS));
      const found = partitions.map(read);
      const replies = found.map(replyTo);
      await this.#fetches.noteReply(call, request, [{ partitions: replies }]);
      return found.map((one, at) => (one === 'out of range' && replies[at]!.error === 0 ? 'held' : one));
    });
  }

  /** Closes it from the client's side. `hasLeft` is false if the replica sees a failure, and not the client's close. */
  close(hasLeft = true): void {
    this.isOpen = false;
    void this.#world.delay().then(() => this.end(hasLeft));
  }

  end(hasLeft: boolean): void {
    if (this.#hasEnded) return;
    [this.isOpen, this.#hasEnded] = [false, true];
    this.replica.connections.delete(this);
    this.#groups.close(hasLeft);
  }

  async #serve<Result>(work: () => Promise<Result>): Promise<Result> {
    await this.#world.delay();
    const result = await this.#inTurn(work);
    await this.#world.delay();
    if (!this.isOpen) throw new Closed();
    return result;
  }

  async #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    await this.#lock.acquire();
    try {
      if (this.#hasEnded) throw new Closed();
      return await work();
    } finally {
      this.#lock.release();
    }
  }

  /** A request that has been sent takes effect, even if the connection ends before its reply. */
  async #forward(name: string, version: number, body: Uint8Array, sender?: 'lent'): Promise<Buffer> {
    if (this.#hasEnded) throw new Closed();
    const reply = await this.#world.askBroker(name, version, body, sender, this);
    if (this.#hasEnded) throw new Closed();
    return reply;
  }
}
