/** The handler of fetches before a broker that keeps logs, with views in the catalog and consumers that keep positions. */
import type { Definition } from '../../../../src/server/catalog/catalog.js';
import type { FetchCall } from '../../../../src/views/proxy/exchange.js';
import { GROUP } from '../../../support/catalog/catalog-scene.js';
import { readBatches } from '../../../support/kafka/kafkajs-batches.js';
import { batchOf, FetchStage, type Message, partitionsOf, savedOf, TOPIC } from './stage.js';

export const BASE = TOPIC.name;

/** What a client shows on the wire, and whether it hands control records to its program. */
export interface Library {
  readonly version: number;
  readonly software?: string;
  readonly showsMarkers?: true;
}
export const JAVA: Library = { version: 17, software: 'apache-kafka-java' };
export const KAFKAJS: Library = { version: 11 };
export const KAFKA_GO: Library = { version: 10, showsMarkers: true };
export const OLD_PYTHON: Library = { version: 4, showsMarkers: true };

function validatingAll(saved: Definition): Definition {
  return { ...saved, beside: { ...saved.beside, validate: 'all' } };
}

export class Log {
  batches: { readonly end: number; readonly bytes: Buffer }[] = [];
  leaderEpoch = 0;

  get end(): number {
    return this.batches.at(-1)?.end ?? 0;
  }

  /** Appends one batch for each pattern of `batchOf`. */
  write(...patterns: string[]): void {
    for (const pattern of patterns) this.append(batchOf(pattern, { baseOffset: this.end }));
  }

  append(batch: Uint8Array): void {
    const bytes = Buffer.from(batch);
    bytes.writeInt32BE(this.leaderEpoch, 12);
    this.batches.push({ end: Number(bytes.readBigInt64BE(0)) + bytes.readInt32BE(23) + 1, bytes });
  }
}

export class ViewStage {
  readonly stage: FetchStage;
  readonly topics = new Map<string, { readonly id: string; readonly logs: readonly Log[] }>();
  /** The most batches of a partition in one reply of the broker. */
  batchesMax = Infinity;
  #ids = 0;

  private constructor(stage: FetchStage) {
    this.stage = stage;
  }

  /** The base has these batches, by partition. The stage's group has a filter on it, but the reader is unknown. */
  static async open(...partitions: string[][]): Promise<ViewStage> {
    return ViewStage.before(await FetchStage.open(), ...partitions);
  }

  static before(stage: FetchStage, ...partitions: string[][]): ViewStage {
    const opened = new ViewStage(stage);
    opened.stage.reader = { is: 'unknown' };
    opened.createTopic(BASE, ...partitions);
    return opened;
  }

  createTopic(name: string, ...partitions: string[][]): void {
    const logs = partitions.map(() => new Log());
    for (const [index, patterns] of partitions.entries()) logs[index]!.write(...patterns);
    this.topics.set(name, { id: String(++this.#ids).padStart(32, '0'), logs });
  }

  log(partition = 0): Log {
    return this.topics.get(BASE)!.logs[partition]!;
  }

  /**
   * Creates a view, or changes its filter. The handler hears of it only from the catalog, like another replica. An
   * expression validates all records, so that every `!` is a fault.
   */
  async putView(name: string, filter: string | Definition): Promise<void> {
    const { id: base_id, logs } = this.topics.get(BASE)!;
    const exists = this.topics.has(name);
    if (!exists) this.createTopic(name, ...logs.map(() => []));
    await this.stage.scene.done({
      kind: 'put_view',
      stream: GROUP.stream,
      name,
      topic: BASE,
      base_id,
      topic_id: this.topics.get(name)!.id,
      use: { definition: typeof filter === 'string' ? validatingAll(savedOf(filter)) : filter },
      ...(exists && { replace: true as const }),
    });
  }

  /** Lets the handler see the catalog as it is now, as a client's Metadata request would. */
  async learn(): Promise<void> {
    await this.stage.policies.kafkaTopics(GROUP.stream);
  }

  /** `positions` are by `TOPIC`, or by `TOPIC/PARTITION` for another partition than 0. */
  consumer(library: Library, positions: Record<string, number>): Consumer {
    return new Consumer(this, library, positions);
  }

  /** Like a broker, it answers only the last entry of a partition, and only its first batch may exceed a limit. */
  answer(request: Message): Message[] {
    const entries = new Map<string, Message>();
    for (const { name, id, partitions } of request['topics'])
      for (const one of partitions) entries.set(`${name} ${id} ${one.index}`, { name, id, ...one });
    let bytesSent = 0;
    return [...entries.values()].map(({ name, id, index, offset, bytesMax }) => {
      const log = this.topics.get(name || (this.nameOf(id) ?? ''))?.logs[index];
      if (log === undefined) return { name, id, partitions: [{ index, error: name ? 3 : 100 }] };
      if (offset > log.end) return { name, id, partitions: [{ index, error: 1 }] };
      const sent: Buffer[] = [];
      let room = Math.min(bytesMax, request['bytesMax'] - bytesSent);
      for (const { bytes } of log.batches.filter(({ end }) => end > offset).slice(0, this.batchesMax)) {
        if (bytesSent > 0 && bytes.length > room) break;
        sent.push(bytes);
        room -= bytes.length;
        bytesSent += bytes.length;
      }
      const offsets = { highWatermark: BigInt(log.end), lastStableOffset: BigInt(log.end), logStart: 0n };
      return { name, id, partitions: [{ index, ...offsets, records: Buffer.concat(sent), ...this.stage.more }] };
    });
  }

  nameOf(id: string): string | undefined {
    return [...this.topics].find(([, topic]) => topic.id === id)?.[0];
  }

  /** The partitions of the last request to the broker, as `TOPIC/PARTITION@OFFSET`. */
  get asked(): string[] {
    const { topics } = this.stage.forwarded.at(-1)!;
    return topics.flatMap(({ name, id, partitions }: Message) =>
      partitions.map(({ index, offset }: Message) => `${name || this.nameOf(id)}/${index}@${offset}`),
    );
  }
}

/** One connection of a client. */
export class Consumer {
  readonly positions: Record<string, number>;
  /** The offsets that its program has got. */
  readonly got: Record<string, number[]> = {};
  /** Added to each request, and to each of its partitions. */
  request: Message = {};
  partition: Message = {};
  readonly #views: ViewStage;
  readonly #library: Library;
  readonly #disconnected = new AbortController().signal;

  constructor(views: ViewStage, library: Library, positions: Record<string, number>) {
    this.#views = views;
    this.#library = library;
    this.positions = { ...positions };
    for (const key of Object.keys(positions)) this.got[key] = [];
  }

  /** Fetches once, and returns the reply's partitions. */
  async poll(keys = Object.keys(this.positions)): Promise<Message[]> {
    const views = this.#views;
    const { version, software, showsMarkers } = this.#library;
    const topics = keys.map((key) => {
      const [name, index = 0] = key.split('/') as [string, string?];
      const asked = { index: Number(index), offset: BigInt(this.positions[key]!), bytesMax: 2 ** 20 };
      return { name, id: views.topics.get(name)!.id, partitions: [{ ...asked, ...this.partition }] };
    });
    const call: Partial<FetchCall> = {
      software,
      disconnected: this.#disconnected,
      topicNamed: (id) => views.nameOf(id),
      hasLoginEnded: () => false,
      rateLimitSeeks: async () => undefined,
      isBaseReplaced: async ({ topic, base_id }) => views.topics.get(topic)?.id !== base_id,
    };
    const request = { topics, bytesMax: 2 ** 20, ...this.request };
    const reply = await views.stage.send({ ...call, kind: 'Fetch', version }, request, (asked) => views.answer(asked));
    for (const { name, id, partitions } of reply['topics']) {
      for (const { index, records } of partitions) {
        const key = `${name || views.nameOf(id)}${index === 0 ? '' : `/${index}`}`;
        for (const batch of await readBatches(records)) {
          const offsets = batch.isControl && !showsMarkers ? [] : batch.records.map(({ offset }) => offset);
          // A batch of the broker may begin before the position, but a view's may not.
          const from = key.startsWith(BASE) ? this.positions[key]! : 0;
          this.got[key]!.push(...offsets.filter((offset) => offset >= from));
          this.positions[key] = batch.lastOffset + 1;
        }
      }
    }
    return partitionsOf(reply);
  }

  async polls(count: number): Promise<Record<string, number[]>> {
    for (let round = 0; round < count; round++) await this.poll();
    return this.got;
  }
}
