/**
 * Resolves the `broker`, `store` or `segments` of a request to a {@link Log}, and adds the operations that all logs
 * share. No other code that reads records needs to tell a store (a folder of log files) from a broker.
 */
import type { Clock } from '../../../core/clock.js';
import { refuse } from '../../../core/error-codes.js';
import type { LogName, ScanQuery, TopicLocation } from '../../../engine/scan/plan/query.js';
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

// Declared here because the engine doesn't use this member, and must not import a connector's types.
declare module '../../../engine/scan/plan/query.js' {
  interface LogName {
    /** With `broker`: set if the topic is a view. The view is then read, not the broker's empty topic of that name. */
    readonly view?: RemoteView | undefined;
  }
}

/** Lets a command replace all stores with its own log. That log can still read the real stores through `storeOf`. */
export type StoreSubstitute = (storeOf: (name: string) => Log) => Log;

export interface LogsOptions extends Omit<StoreLogDeps, 'partitionList'> {
  readonly clock: Clock;
  /** By their configured names. */
  readonly brokers: ReadonlyMap<string, RemoteLog> | undefined;
  readonly inPlaceOfStores: StoreSubstitute | undefined;
  readonly continuationKeys: readonly Uint8Array[];
  /** Aborts when the service begins to shut down. */
  readonly stopped: AbortSignal;
  /** True if finding a partition's offset range has no timeout. */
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

  /** Returns the log. Throws unless `name` names exactly one log, and `source.stream` is valid for that log. */
  of(name: LogName & { readonly source?: TopicName; readonly partitions?: readonly number[] | undefined }): Log {
    checkLogName(name);
    const { store, broker, segments, view, source, partitions } = name;
    if (view !== undefined) return new BrokerLog(broker!, view, this.#ofBrokers);
    if (segments !== undefined) return givenSegments(segments, partitions?.[0] ?? 0);
    return store === undefined ? this.broker(broker!, source?.stream) : this.#storeOf(store);
  }

  /** True if the broker has streams, as Iggy does. False for Kafka, and for a broker that isn't configured. */
  hasStreams(broker: string): boolean {
    return this.#brokers.get(broker)?.hasOneStream === false;
  }

  kafkaClusters(): string[] {
    return [...this.#brokers.keys()].filter((name) => !this.hasStreams(name));
  }

  /** Returns the topics sorted by {@link pathOf}. Kafka's internal topics are left out, unless they are asked for. */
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

  /** Returns the ids of a topic's partitions, ascending. They may come from a short-lived cache. */
  partitions(topic: TopicLocation, asker: RequestContext): Promise<readonly number[]> {
    // Segments given in a request have no name to use as a cache key.
    if (topic.segments !== undefined) return this.#list(topic, asker);
    return this.#listing(topic, asker).ids;
  }

  /** Returns the last result of {@link partitions} without waiting, and starts a new listing if that one is old. */
  knownPartitions(topic: TopicLocation, asker: RequestContext): readonly number[] | undefined {
    return this.#listing(topic, asker).known;
  }

  /** Returns a function that finds the offset ranges of topics, for one topic list, metrics scrape or search. */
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

  /** Throws unless the broker is configured. For Kafka, which has no streams, `stream` must be the broker's name. */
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

  #listing(topic: TopicLocation, asker: RequestContext): IdListing {
    const { source, store, broker } = topic;
    const key = JSON.stringify([source.stream, source.topic, store, broker, asker.rights?.stores]);
    return this.#partitionIds.listing(key, () => this.#list(topic, asker));
  }

  /** Several callers share one listing, so only shutdown aborts it, not the disconnect of one caller. */
  async #list(topic: TopicLocation, asker: RequestContext): Promise<readonly number[]> {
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

/** Returns `stream/topic`. The stream is escaped, so the path is unique even if a name contains a slash. */
export function pathOf({ stream, topic }: TopicName): string {
  return `${stream.replaceAll(/[%/]/g, encodeURIComponent)}/${topic}`;
}
