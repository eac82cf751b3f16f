/** A Kafka cluster or an Iggy server as a {@link Log}. Its client is a `RemoteLog`. */
import { brokerTitle } from '../../../core/broker-title.js';
import { asRefusal, Refusal, refuse } from '../../../core/error-codes.js';
import type { TopicLocation } from '../../../engine/scan/plan/query.js';
import type { FoundTopic, TopicName } from '../../../engine/source/files/listed-partition.js';
import { type FetchedLog, LogReading } from '../../../connectors/remote/log-reading.js';
import type { Range, RemoteLog, RemotePartition, RemoteTopic } from '../../../connectors/remote/remote-log.js';
import type { Storage } from '../../../connectors/remote/storage.js';
import { peekContinuation } from '../../../api/continuation.js';
import { whileWanted } from '../abort.js';
import type { EmptyTopics } from './empty-topics.js';
import type { FindEnds, Log, LogCall, MeasureTopic, OpenPartition, WantedPartition, WantedTopics } from './log.js';
import { MissingTopic } from './log.js';

const NO_PARTITION = 'The topic has no such partition. If it was deleted, reset the group to earliest there.';

export interface BrokerLogDeps {
  readonly emptyTopics: EmptyTopics;
  readonly continuationKeys: readonly Uint8Array[];
  /** Aborts when the service begins to shut down. */
  readonly stopped: AbortSignal;
}

export class BrokerLog implements Log {
  readonly title: string;
  readonly remote: RemoteLog;
  readonly isDistant = true;
  readonly listsFaultyTopics = true;
  readonly #name: string;
  readonly #deps: BrokerLogDeps;

  constructor(name: string, remote: RemoteLog, deps: BrokerLogDeps) {
    this.title = brokerTitle(name);
    this.remote = remote;
    this.#name = name;
    this.#deps = deps;
  }

  get hasOneStream(): boolean {
    return !this.remote.hasStreams;
  }

  get neverHoldsBack(): boolean {
    return !this.remote.hasTransactions;
  }

  get byteRate(): RemoteLog['byteRate'] {
    return this.remote.byteRate;
  }

  get hasLongRoundTrip(): boolean {
    return this.remote.hasLongRoundTrip === true;
  }

  topics({ stream, topic }: WantedTopics, { signal }: LogCall): Promise<FoundTopic[]> {
    return whileWanted(signal, this.#deps.stopped, (ending) => this.remote.topics(topic, ending, stream));
  }

  async partitions({ stream, topic }: TopicName, { signal }: LogCall): Promise<readonly number[]> {
    const length = await this.remote.partitionCount({ stream, topic }, signal);
    return Array.from({ length }, (_, id) => id);
  }

  /** A broker's partition is one segment that arrives in chunks. */
  async open(wanted: WantedPartition, { signal, baseOfView }: LogCall): Promise<OpenPartition> {
    const { remote } = this;
    const { emptyTopics, stopped } = this.#deps;
    const place = { broker: this.#name };
    return {
      segments: [{ format: remote.format, place, baseOffset: 0, sealed: true, verifyChecksums: true }],
      connect: async (given) => {
        const fetching = given ?? (await whileWanted(signal, stopped, (ending) => this.#connect(wanted, ending)));
        const reading = emptyTopics.readingOf(fetching, { remote, topic: wanted.place.source.topic, baseOfView });
        return { reading, state: fetching.state };
      },
    };
  }

  /** One lookup at the broker returns the offset ranges of all partitions of a topic. */
  measure({ signal, baseOfView }: LogCall): MeasureTopic {
    const { remote } = this;
    const lookup = remote.offsetLookup(signal);
    return async (place, wanted) => {
      const ranges = await lookup.ranges(remoteTopicOf(place), wanted).catch(asRefusal);
      if (ranges instanceof Refusal) throw ranges.code === 'not_found' ? new MissingTopic(ranges.problem) : ranges;
      if (wanted !== undefined)
        await this.#deps.emptyTopics.checkRanges(ranges, { remote, topic: place.source.topic, baseOfView, signal });
      const rangeOf = async (partition: number): Promise<Range> => {
        const range = ranges.partitions[partition] ?? refuse('not_found', NO_PARTITION);
        if (range instanceof Refusal) throw range;
        return range;
      };
      return { ids: [...ranges.partitions.keys()], state: ranges.log, rangeOf };
    };
  }

  wait(topic: TopicLocation, ends: ReadonlyMap<number, number>, signal: AbortSignal): Promise<void> {
    return this.remote.wait(remoteTopicOf(topic), ends, signal);
  }

  ends({ signal }: LogCall): FindEnds {
    const lookup = this.remote.offsetLookup(signal);
    return (topic, identity) => lookup.ends(remoteTopicOf(topic), identity);
  }

  openChunks(
    topic: TopicLocation,
    partition: number,
    signal: AbortSignal,
    isOfSearch?: boolean,
  ): Promise<RemotePartition> {
    return this.remote.open(remoteTopicOf(topic), partition, signal, isOfSearch);
  }

  async mayElect(topic: TopicLocation, signal: AbortSignal): Promise<boolean> {
    return (await this.remote.mayElect?.(remoteTopicOf(topic), signal)) === true;
  }

  wasThrottledSince(atMs: number): boolean {
    return this.remote.throttledUntilMs > atMs;
  }

  async servedViews(topics: readonly string[], signal: AbortSignal): Promise<string[]> {
    return (await this.remote.servedViews?.(topics, signal)) ?? [];
  }

  async storage(topics: readonly TopicName[], until: AbortSignal): Promise<Storage[]> {
    return (await this.remote.storage?.(topics, until)) ?? [];
  }

  async #connect({ place, starts, stored }: WantedPartition, signal: AbortSignal): Promise<FetchedLog> {
    const continued = starts.map((start) =>
      typeof start === 'object' && 'continue' in start
        ? peekContinuation(this.#deps.continuationKeys, start.continue, place.partition_id)?.logIdentity
        : undefined,
    );
    const before = starts.flatMap((start) =>
      typeof start === 'object' && 'offset' in start ? Number(start.offset) - 1 : [],
    );
    const partition = await this.remote.open(remoteTopicOf(place), place.partition_id, signal);
    return { reading: new LogReading(partition), state: await partition.stateFor(stored, continued, signal, before) };
  }
}

function remoteTopicOf({ source, isolation }: TopicLocation): RemoteTopic {
  return { stream: source.stream, topic: source.topic, isCommitted: isolation !== 'uncommitted' };
}
