/**
 * Finds the topics of a store or a broker, and their partitions.
 *
 * Every member of every group asks with each heartbeat, so they share one listing of partitions for a short time.
 */
import { TOPIC_LISTING_MS, TOPICS_LISTED } from '../core/limits/catalog-limits.js';
import type { Clock } from '../core/clock.js';
import { refuse } from '../core/error-codes.js';
import { RecentlyUsed } from '../core/recently-used.js';
import { topicName } from '../scan/plan/plan-partition.js';
import type { TopicTask } from '../scan/task.js';
import type { FoundTopic } from '../source/files/listed-partition.js';
import type { RemoteLog } from '../source/remote/remote-log.js';
import { whileWanted } from './abort.js';
import type { InputTopics } from './input-topics.js';

export type { FoundTopic };

export type LogName = { readonly store: string } | { readonly broker: string };

export interface WantedTopic {
  readonly stream: string;
  readonly topic: string;
  readonly log: LogName;
  readonly grants?: TopicTask['grants'];
}

interface WantedTopics extends Pick<WantedTopic, 'grants'> {
  readonly stream?: string | undefined;
  readonly topic?: string | undefined;
  readonly withInternal?: boolean;
}

interface Listing {
  readonly ids: Promise<readonly number[]>;
  /** Infinite while the listing runs. */
  staleAtMs: number;
  /** The result of the last listing that succeeded. */
  known: readonly number[] | undefined;
}

interface PartitionsDeps {
  readonly clock: Clock;
  readonly brokers?: ReadonlyMap<string, RemoteLog>;
  /** Their names are no folders. */
  readonly inputs?: InputTopics | undefined;
}

type AskWorker = (task: TopicTask, shard: string) => Promise<unknown>;

export class TopicPartitions {
  readonly #deps: PartitionsDeps;
  readonly #stopped: AbortSignal;
  readonly #askWorker: AskWorker;
  readonly #listings = new RecentlyUsed<Listing>(TOPICS_LISTED, Infinity);

  constructor(deps: PartitionsDeps, stopped: AbortSignal, askWorker: AskWorker) {
    this.#deps = deps;
    this.#stopped = stopped;
    this.#askWorker = askWorker;
  }

  /** Returns the partition ids, ascending. Throws if the store or broker is unknown or fails. */
  list(wanted: WantedTopic, shard: string): Promise<readonly number[]> {
    return this.#listing(wanted, shard).ids;
  }

  /** Returns the last result without waiting, and starts a new listing if that one is old. */
  known(wanted: WantedTopic, shard: string): readonly number[] | undefined {
    return this.#listing(wanted, shard).known;
  }

  /** Returns the topics in the order of {@link pathOf}. Kafka's own are left out, unless they are asked for. */
  async all(
    log: LogName,
    { stream, topic: only, withInternal, grants }: WantedTopics,
    shard: string,
    signal: AbortSignal,
  ): Promise<FoundTopic[]> {
    const found = await ('store' in log
      ? (this.#askWorker({ kind: 'topic', store: log.store, grants }, shard) as Promise<FoundTopic[]>)
      : whileWanted(signal, this.#stopped, (ending) => this.remoteOf(log.broker).topics(only, ending, stream)));
    const showsAll = withInternal === true || ('broker' in log && this.hasStreams(log.broker));
    return found
      .filter((one) => one.stream === (stream ?? one.stream))
      .filter(({ topic }) => (only === undefined ? showsAll || !topic.startsWith('__') : topic === only))
      .toSorted((a, b) => (pathOf(a) < pathOf(b) ? -1 : 1));
  }

  /** Throws `not_found` unless that broker is configured, and may be read under the name of the `stream`. */
  remoteOf(broker: string, stream = broker): RemoteLog {
    const remote = this.#deps.brokers?.get(broker);
    if (remote === undefined) {
      const detail = `No broker named ${JSON.stringify(broker)} is configured. Use a name from the service's [brokers] section.`;
      return refuse('not_found', detail, { field: '/broker', given: broker });
    }
    // Permissions are granted by stream, so a topic must be reachable under only one stream name.
    if (remote.hasStreams || stream === broker) return remote;
    const detail = `Broker ${broker} has no stream ${JSON.stringify(stream)}. Set \`source.stream\` to the broker's name, "${broker}".`;
    return refuse('not_found', detail, { field: '/source/stream', given: stream });
  }

  /** False also for a broker that isn't configured. */
  hasStreams(broker: string): boolean {
    return this.#deps.brokers?.get(broker)?.hasStreams === true;
  }

  #listing(wanted: WantedTopic, shard: string): Listing {
    const { clock } = this.#deps;
    const key = JSON.stringify([wanted.stream, wanted.topic, wanted.log, wanted.grants]);
    const last = this.#listings.get(key);
    if (last !== undefined && clock.nowMs() < last.staleAtMs) return last;
    const found = this.#find(wanted, shard).catch((thrown: unknown) => {
      if (this.#stopped.aborted) refuse('unavailable', 'The service is shutting down. Try again.');
      throw thrown;
    });
    const listing: Listing = { ids: found, staleAtMs: Infinity, known: last?.known };
    const end = (ids: Listing['known']): void => {
      listing.known = ids;
      listing.staleAtMs = clock.nowMs() + TOPIC_LISTING_MS;
    };
    listing.ids.then(end, () => end(listing.known));
    this.#listings.set(key, listing, 0);
    return listing;
  }

  async #find({ log, grants, ...source }: WantedTopic, shard: string): Promise<number[]> {
    if ('store' in log)
      return this.#askWorker(
        { kind: 'topic', store: log.store, topic: this.#deps.inputs ? source : topicName(source), grants },
        shard,
      ) as Promise<number[]>;
    const length = await this.remoteOf(log.broker, source.stream).partitionCount(source, this.#stopped);
    return Array.from({ length }, (_, id) => id);
  }
}

/** No two topics have the same, even with a slash in their names. */
export function pathOf({ stream, topic }: Omit<WantedTopic, 'log'>): string {
  return `${stream.replaceAll(/[%/]/g, encodeURIComponent)}/${topic}`;
}
