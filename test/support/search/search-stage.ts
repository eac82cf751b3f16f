/** A runner with one worker, a store, and a mock cluster of two brokers. Nothing is connected. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadConfig } from '../../../src/config/load.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import type { KafkaLog } from '../../../src/connectors/kafka/client/kafka-log.js';
import { LOG_END, LOG_START } from '../../../src/connectors/kafka/client/requests.js';
import { DESCRIBE_CONFIGS } from '../../../src/connectors/kafka/protocol/admin-messages.js';
import { KAFKA_ERRORS } from '../../../src/connectors/kafka/protocol/error-codes.js';
import {
  FETCH,
  LIST_OFFSETS,
  METADATA,
  OFFSET_FOR_LEADER_EPOCH,
} from '../../../src/connectors/kafka/protocol/messages.js';
import { loadModules } from '../../../src/server/pool/modules.js';
import { ScanPool } from '../../../src/server/pool/scan-pool.js';
import { NO_METRICS } from '../../../src/server/run/run-metrics.js';
import type { CommandInputs } from '../../../src/server/run/runner-options.js';
import { type Runtime, startRuntime } from '../../../src/app/runtime.js';
import type { FoundRecord, SearchEnd, SearchEvent, SearchProblem, SearchQuery } from '../../../src/search/query.js';
import { Rooms } from '../../../src/search/room.js';
import { search } from '../../../src/search/search.js';
import { replyMemory } from '../../../src/connectors/remote/reply-memory.js';
import { BrokerFault } from '../../../src/connectors/remote/retries.js';
import { TEST_SETTINGS } from '../test-settings.js';
import type { ModelPartition } from './model-partition.js';

const built = (path: string): URL => new URL(`../../../dist/${path}`, import.meta.url);
const THREADS = { workerUrl: built('workers/scan-worker.js'), threadUrl: built('src/server/pool/thread.js') };

export interface Searched {
  readonly records: FoundRecord[];
  readonly problems: SearchProblem[];
  readonly end: SearchEnd;
}

export interface ModelTopic {
  readonly partitions: ModelPartition[];
  /** Kafka's answer to all that is asked about it. */
  error?: number;
  /** True for the empty topic of a view. */
  readonly refusesWrites?: boolean;
}

export function cel(text: string): SearchQuery['filter'] {
  return { dialect: 'cel', filter_text: text };
}

/** Such as `2:17`. */
export function placeOf({ partition, offset }: { partition: number; offset: number }): string {
  return `${partition}:${offset}`;
}

export class SearchStage {
  readonly folder = mkdtempSync(join(tmpdir(), 'winnow-search-'));
  runtime!: Runtime;
  /** Even partitions are on node 1, and odd ones on node 2. */
  partitions: ModelPartition[] = [];
  topicId = '';
  /** By name. While there are none, every name stands for the topic with `partitions`. */
  readonly named = new Map<string, ModelTopic & { readonly id: string }>();
  /** The nodes that can't be reached. */
  down: number[] = [];
  /** Such as `Fetch 2`. */
  asked: string[] = [];
  fetchedBytes = 0;
  onAsk = (): void => {};
  onFetch = (): void => {};
  /** The time by which readers stall. */
  nowMs = 0;
  readonly rooms = new Rooms({ nowMs: () => this.nowMs });
  private topics = 0;

  static async start(settings: Record<string, string> = {}, inputs?: CommandInputs): Promise<SearchStage> {
    const stage = new SearchStage();
    const places = { WINNOW_BROKERS_MAIN: 'kafka://broker.invalid:1', WINNOW_STORES_DATA: stage.folder };
    const config = loadConfig('', { ...TEST_SETTINGS, ...places, ...settings });
    stage.runtime = await startRuntime({
      config,
      workers: 1,
      modules: await loadModules(config.pool.engine, built('workers/modules.js')),
      schemas: [],
      continuationKeys: [new Uint8Array(32)],
      metrics: NO_METRICS,
      inputs,
      startPool: (options, warmUp) => ScanPool.start({ ...options, ...THREADS, onRestart() {}, onFault() {} }, warmUp),
    });
    (stage.runtime.runner.logs.of({ broker: 'main' }).remote as KafkaLog).send = async (
      address,
      { api, write, read },
    ) => {
      const node = address?.port ?? [1, 2].find((one) => !stage.down.includes(one)) ?? 1;
      stage.asked.push(`${api.name} ${node}`);
      stage.onAsk();
      if (stage.down.includes(node)) throw new BrokerFault("can't be reached", true);
      const reply = stage.answer(api.name, Buffer.from(write(api.newest)), api.newest);
      const shared = replyMemory(reply.length);
      shared.set(reply);
      return read(shared, api.newest);
    };
    return stage;
  }

  async close(): Promise<void> {
    await this.runtime.close();
    rmSync(this.folder, { recursive: true });
  }

  /** Makes a new topic, and forgets all about the last one. */
  topic(
    partitions: ModelPartition[],
    place: 'broker' | 'kafka' | 'iggy' = 'broker',
    batchesEach = 5,
  ): SearchQuery['log'] {
    const topic = `t${(this.topics += 1)}`;
    const topicId = String(this.topics).padStart(32, '0');
    Object.assign(this, { partitions, topicId, down: [], asked: [], fetchedBytes: 0, onAsk() {}, onFetch() {} });
    this.named.clear();
    if (place === 'broker') return { broker: 'main', source: { stream: 'main', topic } };
    partitions.forEach((partition, id) => {
      const folder = place === 'kafka' ? `${topic}-${id}` : `data/${topic}/${id}`;
      partition.write(join(this.folder, folder), place, batchesEach);
    });
    return { store: 'data', source: { stream: 'data', topic } };
  }

  /** Makes several topics, on the broker or as a stream of the store, and forgets all about the last ones. */
  cluster(topics: Record<string, ModelTopic>, place: 'broker' | 'iggy' = 'broker'): SearchQuery['log'] {
    const { topic: stream } = this.topic([]).source;
    for (const [name, topic] of Object.entries(topics)) {
      if (place === 'broker') this.add(name, topic);
      else topic.partitions.forEach((one, id) => one.write(join(this.folder, stream, name, String(id)), place, 5));
    }
    if (place === 'broker') return { broker: 'main', source: { stream: 'main', topic: '' } };
    return { store: 'data', source: { stream, topic: '' } };
  }

  add(name: string, topic: ModelTopic): void {
    this.named.set(name, { ...topic, id: String((this.topics += 1)).padStart(32, '0') });
  }

  events(query: SearchQuery, signal = new AbortController().signal): AsyncGenerator<SearchEvent, void, void> {
    const asker = { shard: 'default', arrivedAtMs: PROCESS_CLOCK.nowMs(), requestId: 'test' };
    // The transactions of a model stay open unless a test ends them, so waiting for them would only take time.
    return search(this.runtime.runner, { transactionWaitMs: 0, ...query }, asker, signal, this.rooms);
  }

  /** Runs a search to its end. It is cancelled once `onEvent` returns true. */
  async search(query: SearchQuery, onEvent?: (event: SearchEvent) => boolean | void): Promise<Searched> {
    const [records, problems, stop] = [[] as FoundRecord[], [] as SearchProblem[], new AbortController()];
    for await (const event of this.events(query, stop.signal)) {
      if (event.kind === 'end') return { records, problems, end: event };
      if (event.kind === 'records') records.push(...event.records);
      if (event.kind === 'problem') problems.push(event);
      if (onEvent?.(event) === true) stop.abort();
    }
    throw new Error('the search has no end');
  }

  private find(name: string | null, id?: string): ModelTopic & { readonly id: string } {
    if (this.named.size === 0) return { id: this.topicId, partitions: this.partitions };
    const found = this.named.get(name ?? '') ?? [...this.named.values()].find((one) => one.id === id);
    return found ?? { id: this.topicId, partitions: [], error: KAFKA_ERRORS.unknownTopic };
  }

  private answer(name: string, body: Buffer, version: number): Uint8Array {
    if (name === 'Metadata') {
      const asked = METADATA.request.read(body, version).topics?.map((one) => one.name) ?? [...this.named.keys()];
      const topics = asked.map((topic) => {
        const { id, partitions, error = 0 } = this.find(topic);
        const led = partitions.map(({ epoch }, index) => ({ index, leaderId: 1 + (index % 2), leaderEpoch: epoch }));
        return { name: topic, id, error, partitions: { decode: () => (error === 0 ? led : []) } };
      });
      const brokers = [1, 2].map((nodeId) => ({ nodeId, host: 'broker.invalid', port: nodeId }));
      return METADATA.reply.write({ brokers, topics }, version);
    }
    if (name === 'DescribeConfigs') {
      const { resources } = DESCRIBE_CONFIGS.request.read(body, version);
      const lock = { name: 'max.message.bytes', value: '1', source: 1 };
      return DESCRIBE_CONFIGS.reply.write(
        {
          results: resources.map((one) => ({
            name: one.name,
            settings: this.find(one.name).refusesWrites ? [lock] : [],
          })),
        },
        version,
      );
    }
    if (name === 'ListOffsets') {
      const { topics, isCommitted } = LIST_OFFSETS.request.read(body, version);
      const answers = topics.map((topic) => ({
        name: topic.name,
        partitions: topic.partitions.map(({ index, timeMs }) => {
          const [log, time] = [this.find(topic.name).partitions[index], Number(timeMs)];
          if (log === undefined) return { index, error: KAFKA_ERRORS.unknownTopic };
          const end = isCommitted ? log.stableEnd : log.end;
          if (time === LOG_START || time === LOG_END) return { index, offset: time === LOG_END ? end : log.start };
          const offset = log.offsetAt(time) ?? end;
          return { index, offset: offset < end ? offset : -1 };
        }),
      }));
      return LIST_OFFSETS.reply.write({ topics: answers.toReversed() }, version);
    }
    if (name === 'OffsetForLeaderEpoch') {
      const { index, epoch: asked } = OFFSET_FOR_LEADER_EPOCH.request.read(body, version).topics[0]!.partitions[0]!;
      const { epochs } = this.partitions[index]!;
      const epoch = epochs.findLast((one) => one.epoch <= asked)?.epoch ?? asked;
      const partitions = [{ index, epoch, endOffset: BigInt(epochs.find((one) => one.epoch > asked)!.first) }];
      return OFFSET_FOR_LEADER_EPOCH.reply.write({ topics: [{ partitions }] }, version);
    }
    this.onFetch();
    const { topics, isCommitted } = FETCH.request.read(body, version);
    const before = this.fetchedBytes;
    const answers = topics.map(({ id, partitions }) => ({
      id,
      partitions: partitions.map(({ index, offset, bytesMax, leaderEpoch }) => {
        const topic = this.find(null, id);
        if (topic.error) return { index, error: topic.error };
        const log = topic.partitions[index]!;
        if (leaderEpoch < log.epoch) return { index, error: 74 };
        return { index, ...this.fetch(log, Number(offset), bytesMax, isCommitted, this.fetchedBytes === before) };
      }),
    }));
    return FETCH.reply.write({ topics: answers.toReversed() }, version);
  }

  /** Like Kafka, it sends the first batch of a reply whole, and cuts the last one. */
  private fetch(
    { batches, aborted, start, end, stableEnd }: ModelPartition,
    from: number,
    bytesMax: number,
    isCommitted: boolean,
    isFirst: boolean,
  ) {
    if (from < start || from > end) return { error: 1 };
    const parts: Uint8Array[] = [];
    let length = 0;
    for (const { last, bytes } of batches) {
      if (isCommitted && last >= stableEnd) break;
      if (last < from || (length > 0 && length >= bytesMax)) continue;
      parts.push(length === 0 && isFirst ? bytes : bytes.subarray(0, bytesMax - length));
      length += parts.at(-1)!.length;
    }
    this.fetchedBytes += length;
    return {
      highWatermark: BigInt(end),
      lastStableOffset: BigInt(stableEnd),
      logStart: BigInt(start),
      aborted: aborted.filter(({ lastOffset }) => lastOffset >= from),
      records: Buffer.concat(parts),
    };
  }
}
