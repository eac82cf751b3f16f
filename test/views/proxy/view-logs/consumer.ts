/**
 * A Kafka consumer that a test steers Fetch by Fetch. It talks to the proxy over sockets, one for each broker, keeps
 * its positions as a client library does, and decodes batches with kafkajs.
 */
import { expect } from 'vitest';
import type { Messages } from '../../../../src/connectors/kafka/protocol/declare.js';
import type { ValueOf, Writable } from '../../../../src/connectors/kafka/protocol/fields.js';
import { FIND_COORDINATOR } from '../../../../src/connectors/kafka/protocol/group-messages.js';
import * as messages from '../../../../src/connectors/kafka/protocol/messages.js';
import { readBatches, type SeenBatch } from '../../../support/kafka/kafkajs-batches.js';
import { MIB, portOf, RawClient } from '../relay/stage.js';

/** What a client shows on the wire. */
export interface Library {
  readonly version: number;
  readonly software?: string;
  /** True if the proxy may send it progress markers. */
  readonly hidesMarkers: boolean;
  /** True if it lets the broker check its position in each Fetch. */
  readonly sendsLastEpoch?: true;
}

export const LIBRARIES = {
  java: { version: 17, software: 'apache-kafka-java', hidesMarkers: true },
  librdkafka: { version: 15, software: 'librdkafka', hidesMarkers: true },
  kcat: { version: 11, software: 'librdkafka', hidesMarkers: true },
  checking: { version: 12, software: 'kgo', hidesMarkers: true, sendsLastEpoch: true },
  unknown: { version: 13, software: 'unheard-of', hidesMarkers: false },
  old: { version: 4, hidesMarkers: false },
} as const satisfies Record<string, Library>;

const [EPOCHS_FROM, METADATA_VERSION, PRODUCER_AT, TRANSACTIONAL, ABORT_KEY] = [9, 12, 43, 0x10, '\0\0\0\0'];

export interface Terms {
  readonly library: Library;
  readonly isCommitted: boolean;
  readonly waitMs: number;
  readonly bytesMin: number;
  readonly bytesMax: number;
  readonly partitionBytesMax: number;
  readonly rack?: string;
  /** Without one it doesn't log in. */
  readonly user?: string;
}

const USUAL: Terms = {
  library: LIBRARIES.java,
  isCommitted: false,
  waitMs: 10,
  bytesMin: 1,
  bytesMax: 50 * MIB,
  partitionBytesMax: MIB,
};

/** Where the consumer is in one partition, and what it believes of its leader. */
export interface Place {
  readonly topic: string;
  readonly index: number;
  offset: number;
  node: number;
  /** Each is −1 if it isn't known, or the library can't say it. */
  leaderEpoch: number;
  lastEpoch: number;
  /** The offsets that its program has got. */
  readonly got: number[];
}

type Fetched = ValueOf<typeof messages.FETCH.reply>['topics'][number]['partitions'][number];

/** One partition of a reply. */
export interface Answer extends Pick<Fetched, 'error' | 'aborted' | 'preferredReplica'> {
  readonly place: Place;
  /** The place as it was asked for. */
  readonly asked: Readonly<Place>;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  /** Where the broker says that the consumer's log parts from its own. */
  readonly divergesAt: number | undefined;
  readonly bytes: number;
  readonly batches: readonly SeenBatch[];
  /** What the program gets. */
  readonly records: SeenBatch['records'];
  /** The position afterwards. */
  readonly next: number;
}

export class Consumer {
  readonly places: Place[] = [];
  terms: Terms;
  readonly #ids = new Map<string, string>();
  /** By node. The bootstrap address is −1. */
  readonly #ports: Map<number, number>;
  readonly #connections = new Map<number, Promise<RawClient>>();

  private constructor(address: string, terms: Partial<Terms>) {
    this.terms = { ...USUAL, ...terms };
    this.#ports = new Map([[-1, portOf(address)]]);
  }

  /** `positions` are by `TOPIC`, or by `TOPIC/PARTITION` for another partition than 0. */
  static async open(address: string, positions: Record<string, number>, terms: Partial<Terms>): Promise<Consumer> {
    const consumer = new Consumer(address, terms);
    for (const [key, offset] of Object.entries(positions)) {
      const [topic, index = 0] = key.split('/') as [string, string?];
      consumer.places.push({ topic, index: Number(index), offset, node: -1, leaderEpoch: -1, lastEpoch: -1, got: [] });
    }
    await consumer.findLeaders();
    return consumer;
  }

  /** For a consumer of one partition. */
  get place(): Place {
    return this.places[0]!;
  }

  get got(): number[] {
    return this.place.got;
  }

  async findLeaders(): Promise<void> {
    const names = [...new Set(this.places.map(({ topic }) => topic))];
    const asked = { topics: names.map((name) => ({ name })), createsTopics: false };
    const { brokers, topics } = await ask(await this.#connection(-1), messages.METADATA, METADATA_VERSION, asked);
    for (const { nodeId, port } of brokers) this.#ports.set(nodeId, port);
    for (const place of this.places) {
      const { id, partitions } = topics.find(({ name }) => name === place.topic)!;
      const { leaderId, leaderEpoch } = partitions.decode().find(({ index }) => index === place.index)!;
      this.#ids.set(place.topic, id);
      place.node = leaderId;
      if (this.terms.library.version >= EPOCHS_FROM) place.leaderEpoch = leaderEpoch;
    }
  }

  /** Shows the proxy its group, on each connection that it fetches on. */
  async nameGroup(key: string): Promise<void> {
    for (const { node } of this.places) await ask(await this.#connection(node), FIND_COORDINATOR, 2, { key });
  }

  /** Sends any request on the connection that fetches its first partition. */
  async ask<Request, Reply>(api: Messages<Request, Reply>, version: number, asked: Writable<Request>): Promise<Reply> {
    return ask(await this.#connection(this.place.node), api, version, asked);
  }

  /** Logs in again on the open connections. */
  async logIn(user: string): Promise<void> {
    this.terms = { ...this.terms, user };
    for (const connection of this.#connections.values()) await logIn(await connection, user);
  }

  /** Sends one Fetch to each leader, and moves the positions. Returns the answers in the order of the places. */
  async poll(terms: Partial<Terms> = {}): Promise<Answer[]> {
    const nodes = [...new Set(this.places.map(({ node }) => node))];
    const answers = (await Promise.all(nodes.map((node) => this.fetchFrom(node, terms)))).flat();
    return this.places.map((place) => answers.find((answer) => answer.place === place)!);
  }

  /** Polls until the program has this many records in all. Any error fails the test. */
  async read(count: number, terms: Partial<Terms> = {}, msMax = 20_000): Promise<number[]> {
    const endsAtMs = performance.now() + msMax;
    const got = (): number[] => this.places.flatMap((place) => place.got);
    while (got().length < count && performance.now() < endsAtMs)
      for (const { error } of await this.poll(terms)) expect(error).toBe(0);
    expect(got(), 'the offsets that a consumer has got').toHaveLength(count);
    return got();
  }

  async fetchFrom(node: number, more: Partial<Terms> = {}): Promise<Answer[]> {
    const { library, partitionBytesMax: bytesMax, ...terms } = { ...this.terms, ...more };
    const places = this.places.filter((place) => place.node === node);
    const asked = places.map((place) => ({ ...place }));
    const topics = asked.map(({ topic, index, offset, leaderEpoch, lastEpoch }) => {
      const lastFetchedEpoch = library.sendsLastEpoch ? lastEpoch : -1;
      const partition = { index, offset: BigInt(offset), leaderEpoch, lastFetchedEpoch, bytesMax };
      return { name: topic, id: this.#ids.get(topic), partitions: [partition] };
    });
    const reply = await ask(await this.#connection(node), messages.FETCH, library.version, { ...terms, topics });
    const fetched = reply.topics.flatMap(({ name, id, partitions }) => partitions.map((one) => ({ name, id, ...one })));
    expect([reply.error, fetched.length], "a reply's error and partitions").toEqual([0, places.length]);
    const answers = places.map((place, at) => {
      const isTopic = ({ name, id }: { name: string; id: string }): boolean =>
        name === place.topic || id === this.#ids.get(place.topic);
      return take(
        place,
        asked[at]!,
        fetched.find((one) => isTopic(one) && one.index === place.index)!,
      );
    });
    return Promise.all(answers);
  }

  /** Returns all that has arrived on its open sockets. */
  async bytesRead(): Promise<number> {
    return (await Promise.all(this.#connections.values())).reduce((sum, { socket }) => sum + socket.bytesRead, 0);
  }

  /** Stops reading from its sockets, like a process that is suspended. Returns the function that goes on. */
  async suspend(): Promise<() => void> {
    const sockets = (await Promise.all(this.#connections.values())).map(({ socket }) => socket.pause());
    return () => sockets.forEach((socket) => socket.resume());
  }

  /** A Fetch in flight then rejects. The next one connects again. */
  async disconnect(): Promise<void> {
    const connections = [...this.#connections.values()];
    this.#connections.clear();
    for (const connection of connections) (await connection).socket.destroy();
  }

  #connection(node: number): Promise<RawClient> {
    if (!this.#connections.has(node)) this.#connections.set(node, this.#connect(this.#ports.get(node)!));
    return this.#connections.get(node)!;
  }

  async #connect(port: number): Promise<RawClient> {
    const { library, user } = this.terms;
    const client = new RawClient(port);
    if (library.software !== undefined) {
      const body = messages.API_VERSIONS.request.write({ software: library.software, softwareVersion: '1' }, 3);
      await client.ask('ApiVersions', 3, Buffer.concat([body, Uint8Array.of(0)]));
    }
    if (user !== undefined) await logIn(client, user);
    return client;
  }
}

export const CLOSED = 'The connection was closed.';

async function ask<Request, Reply>(
  client: RawClient,
  { api, request, reply }: Messages<Request, Reply>,
  version: number,
  asked: Writable<Request>,
): Promise<Reply> {
  const body = await client.ask(api.name, version, request.write(asked, version));
  if (body === undefined) throw new Error(CLOSED);
  return reply.read(body, version);
}

async function logIn(client: RawClient, user: string): Promise<void> {
  await ask(client, messages.SASL_HANDSHAKE, 1, { mechanism: 'PLAIN' });
  await ask(client, messages.SASL_AUTHENTICATE, 1, { bytes: Buffer.from(`\0${user}\0secret`) });
}

/** Passes over a cut batch, control batches, aborted records and those before the position. */
async function take(place: Place, asked: Place, fetched: Fetched): Promise<Answer> {
  const batches: SeenBatch[] = [];
  const records: SeenBatch['records'][number][] = [];
  const aborted = new Set(fetched.aborted);
  let rest = Buffer.from(fetched.records.buffer, fetched.records.byteOffset, fetched.records.length);
  while (rest.length >= 12 && rest.length >= 12 + rest.readInt32BE(8)) {
    const bytes = rest.subarray(0, 12 + rest.readInt32BE(8));
    const batch = (await readBatches(bytes))[0]!;
    const producer = batch.attributes & TRANSACTIONAL ? bytes.readBigInt64BE(PRODUCER_AT) : undefined;
    const begun = [...aborted].filter((one) => one.producerId === producer && one.firstOffset <= batch.lastOffset);
    if (batch.isControl && batch.records[0]?.key === ABORT_KEY) for (const one of begun) aborted.delete(one);
    if (!batch.isControl && begun.length === 0)
      for (const record of batch.records) if (record.offset >= asked.offset) records.push(record);
    batches.push(batch);
    rest = rest.subarray(bytes.length);
  }
  const last = batches.at(-1);
  if (last !== undefined) Object.assign(place, { offset: last.lastOffset + 1, lastEpoch: last.leaderEpoch });
  for (const { offset } of records) place.got.push(offset);
  const diverging = fetched.tags?.find(({ tag }) => tag === 0);
  return {
    ...fetched,
    place,
    asked,
    highWatermark: Number(fetched.highWatermark),
    lastStableOffset: Number(fetched.lastStableOffset),
    divergesAt: diverging && Number(Buffer.from(diverging.bytes).readBigInt64BE(4)),
    bytes: fetched.records.length,
    batches,
    records,
    next: last === undefined ? asked.offset : last.lastOffset + 1,
  };
}
