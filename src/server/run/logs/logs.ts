/**
 * Finds the {@link Log} that a name stands for, and adds what is the same for all logs. This is the only place that asks
 * "store or broker?" in order to read.
 */
import type { Clock } from '../../../core/clock.js';
import { refuse } from '../../../core/error-codes.js';
import type { LogName, ScanQuery, TopicPlace } from '../../../engine/scan/plan/query.js';
import type { FoundTopic, TopicName } from '../../../engine/source/files/listed-partition.js';
import type { RemoteLog, RemoteView } from '../../../connectors/remote/remote-log.js';
import type { PlainPage } from '../../../engine/scan/pages/plain-page.js';
import { refuseShutdown } from '../acquire.js';
import type { RequestContext } from '../run-request.js';
import { BrokerLog, type BrokerLogDeps } from './broker-log.js';
import { EmptyTopics } from './empty-topics.js';
import { givenSegments } from './given-segments.js';
import { type Log, type LogCall, type MeasureTopic, MissingTopic, type WantedTopics } from './log.js';
import { type IdListing, PartitionIds } from './partition-ids.js';
import { PartitionList } from './partition-list.js';
import { scannedRange } from './scanned-ranges.js';
import { StoreLog, type StoreLogDeps } from './store-log.js';

export type { FoundTopic, RemoteView };

// The engine plans without this member, and knows no connector.
declare module '../../../engine/scan/plan/query.js' {
  interface LogName {
    /** With `broker`: the view that the topic's name stands for. It is read in place of its empty topic. */
    readonly view?: RemoteView | undefined;
  }
}

/** Lets a command show its own log in place of the stores. It can still read those, with `storeOf`. */
export type InPlaceOfStores = (storeOf: (name: string) => Log) => Log;

export interface LogsOptions extends Omit<StoreLogDeps, 'partitionList'> {
  readonly clock: Clock;
  /** By their configured names. */
  readonly brokers: ReadonlyMap<string, RemoteLog> | undefined;
  readonly inPlaceOfStores: InPlaceOfStores | undefined;
  readonly continuationKeys: readonly Uint8Array[];
  /** Aborts when the service begins to shut down. */
  readonly stopped: AbortSignal;
  /** True if measuring a partition may take any time. */
  readonly isPatient: boolean;
  /** Runs a scan that stays out of the metrics. */
  readPage(query: ScanQuery, asker: RequestContext, disconnected: AbortSignal): Promise<PlainPage>;
}

export class Logs {
  readonly #options: LogsOptions;
  readonly #brokers = new Map<string, BrokerLog>();
  readonly #ofBrokers: BrokerLogDeps;
  readonly #storeOf: (name: string) => Log;
  readonly #partitionIds: PartitionIds;

  constructor(options: LogsOptions) {
    const { clock, brokers = [], inPlaceOfStores } = options;
    this.#options = options;
    this.#partitionIds = new PartitionIds(clock);
    this.#ofBrokers = { ...options, emptyTopics: new EmptyTopics(clock) };
    for (const [name, remote] of brokers) this.#brokers.set(name, new BrokerLog(name, remote, this.#ofBrokers));
    const ofStores = { ...options, partitionList: new PartitionList(clock) };
    const storeOf = (name: string): Log => new StoreLog(name, ofStores);
    const own = inPlaceOfStores?.(storeOf);
    this.#storeOf = (name) => own ?? storeOf(name);
  }

  /** Throws unless the name is that of exactly one log, which may be read under the stream of `source`. */
  of(name: LogName & { readonly source?: TopicName; readonly partitions?: readonly number[] | undefined }): Log {
    checkLogName(name);
    const { store, broker, segments, view, source, partitions } = name;
    if (view !== undefined) return new BrokerLog(broker!, view, this.#ofBrokers);
    if (segments !== undefined) return givenSegments(segments, partitions?.[0] ?? 0);
    return store === undefined ? this.broker(broker!, source?.stream) : this.#storeOf(store);
  }

  /** False also for a broker that isn't configured. */
  hasStreams(broker: string): boolean {
    return this.#brokers.get(broker)?.hasOneStream === false;
  }

  kafkaClusters(): string[] {
    return [...this.#brokers.keys()].filter((name) => !this.hasStreams(name));
  }

  /** Returns the topics in the order of {@link pathOf}. Kafka's own are left out, unless they are asked for. */
  async topics(name: LogName, wanted: WantedTopics & { withInternal?: boolean }, call: LogCall): Promise<FoundTopic[]> {
    const log = this.of(name);
    const isWanted = ({ stream, topic }: FoundTopic): boolean => {
      if (wanted.stream !== undefined && stream !== wanted.stream) return false;
      if (wanted.topic !== undefined) return topic === wanted.topic;
      return wanted.withInternal === true || !isInternal(log, topic);
    };
    const found = await log.topics(wanted, { ...call, arrivedAtMs: this.#options.clock.nowMs() });
    return found.filter(isWanted).toSorted((a, b) => (pathOf(a) < pathOf(b) ? -1 : 1));
  }

  /** Returns the ids of a topic's partitions, ascending, as they were at most a moment ago. */
  partitions(topic: TopicPlace, asker: RequestContext): Promise<readonly number[]> {
    // Segments have no name under which their listing could be shared.
    if (topic.segments !== undefined) return this.#list(topic, asker);
    return this.#listing(topic, asker).ids;
  }

  /** Returns the last result of {@link partitions} without waiting, and starts a new listing if that one is old. */
  knownPartitions(topic: TopicPlace, asker: RequestContext): readonly number[] | undefined {
    return this.#listing(topic, asker).known;
  }

  /** Returns what measures the topics of `log` for one list, scrape or search. */
  measure(log: Log, call: LogCall): MeasureTopic {
    if (log.measure !== undefined) return log.measure(call);
    const { clock, readPage, isPatient } = this.#options;
    const read = (query: ScanQuery): Promise<PlainPage> =>
      readPage(query, { ...call, arrivedAtMs: clock.nowMs() }, call.signal);
    return async (topic, wanted) => {
      const ids = await this.partitions(topic, call);
      if (ids.length === 0)
        throw new MissingTopic({ code: 'not_found', detail: 'No partition of this topic was found.' });
      return { ids, rangeOf: (partition_id) => scannedRange(read, { ...topic, partition_id }, wanted, isPatient) };
    };
  }

  /** Throws unless the broker is configured, and may be read under that stream. */
  broker(name: string, stream = name): BrokerLog {
    const log = this.#brokers.get(name);
    if (log === undefined) {
      const detail = `No broker named ${JSON.stringify(name)} is configured. Use a name from the service's [brokers] section.`;
      return refuse('not_found', detail, { field: '/broker', given: name });
    }
    // Permissions are granted by stream, so a topic must be reachable under only one stream name.
    if (this.hasStreams(name) || stream === name) return log;
    const detail = `Broker ${name} has no stream ${JSON.stringify(stream)}. Set \`source.stream\` to the broker's name, "${name}".`;
    return refuse('not_found', detail, { field: '/source/stream', given: stream });
  }

  #listing(topic: TopicPlace, asker: RequestContext): IdListing {
    const { source, store, broker } = topic;
    const key = JSON.stringify([source.stream, source.topic, store, broker, asker.rights?.stores]);
    return this.#partitionIds.listing(key, () => this.#list(topic, asker));
  }

  /** Callers share a listing, so it doesn't end when one of them is gone. */
  async #list(topic: TopicPlace, asker: RequestContext): Promise<readonly number[]> {
    const { clock, stopped } = this.#options;
    try {
      return await this.of(topic).partitions(topic.source, { ...asker, arrivedAtMs: clock.nowMs(), signal: stopped });
    } catch (thrown) {
      if (stopped.aborted) refuseShutdown();
      throw thrown;
    }
  }
}

/** True for Kafka's own topics, such as `__consumer_offsets`. */
export function isInternal({ hasOneStream }: Log, topic: string): boolean {
  return hasOneStream !== false && topic.startsWith('__');
}

export function checkLogName({ store, broker, segments }: LogName): void {
  if ([store, broker, segments].filter((given) => given !== undefined).length === 1) return;
  refuse('invalid_request', 'Say where the records are with exactly one of `segments`, `store` and `broker`.', {
    field: '/segments',
  });
}

/** No two topics have the same, even with a slash in their names. */
export function pathOf({ stream, topic }: TopicName): string {
  return `${stream.replaceAll(/[%/]/g, encodeURIComponent)}/${topic}`;
}
