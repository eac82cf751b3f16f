/** What the proxy knows of Kafka's client libraries: how each is recognised, and what it can be sent. */
import type { Marker } from '../../connectors/kafka/client/fetched-batches.js';
import type { FetchCall } from './exchange.js';
import type { FetchRequest } from './fetch-messages.js';

export interface Library {
  /**
   * The control batch that advances the client's offset past filtered-out records: one with a COMMIT record, or an
   * empty one. Null if the library might show such a batch to the application.
   */
  readonly marker: Marker | null;
  /**
   * The compression codecs that the library is sure to support. Some libraries need a plug-in for all but gzip.
   * librdkafka can be built without gzip or zstd.
   */
  readonly codecs: 'all' | 'gzip' | 'lz4';
  /**
   * True if the library can report `OFFSET_OUT_OF_RANGE` to the program, and otherwise resets on the connection on which
   * it got that error. Only such a client gets the error after retention has passed its offset.
   */
  readonly reportsLoss?: true;
  /** True if it repeats a Fetch at the leader after a follower has answered `OFFSET_OUT_OF_RANGE`. */
  readonly retriesAtLeader?: true;
  /** True if it is known to fetch at its commit without first comparing that commit with the log's start. */
  readonly trustsCommit?: true;
  /** True if it sends JoinGroup and SyncGroup on a connection of their own. */
  readonly joinsApart?: true;
  /**
   * True if it drops its metadata, and so rebalances its group, when its connection to a cluster's only broker closes.
   */
  readonly rebootstraps?: true;
}

/** Matched against `client.software.name`. The first matching row wins. */
const LIBRARIES: readonly (Library & { readonly software: RegExp })[] = [
  {
    software: /^apache-kafka-java$/,
    marker: 'commit',
    codecs: 'all',
    reportsLoss: true,
    retriesAtLeader: true,
    rebootstraps: true,
  },
  // With this name, an application declares that it has set `enable.auto.offset.store=false`, so control records don't
  // advance its commits. The name also matches the next row, so a Winnow replica without this row stays safe.
  { software: /^librdkafka-manual-store$/, marker: 'commit', codecs: 'lz4', reportsLoss: true },
  // When librdkafka closes, it discards the records in its queue, but can commit the offset of a control record that
  // follows them. Its group would lose those matching records. An empty batch advances only its fetch offset, never its
  // commits or `position()`.
  //
  // Seeing a commit of the last matching record doesn't prove that the queue is empty. A Fetch names no group, and
  // behind a balancer the commits that a replica sees may come from another program with the same client id.
  //
  // Karafka and ClickHouse use librdkafka under their own names.
  { software: /rdkafka|^confluent-kafka-|^karafka$|^ClickHouse$/, marker: 'empty', codecs: 'lz4', reportsLoss: true },
  // franz-go.
  { software: /^kgo$/, marker: 'commit', codecs: 'all', trustsCommit: true, joinsApart: true },
  { software: /^sarama$/, marker: 'commit', codecs: 'all' },
  { software: /^kafka-python$/, marker: 'commit', codecs: 'gzip', reportsLoss: true },
  { software: /^platformatic-kafka$/, marker: 'commit', codecs: 'gzip' },
];

/**
 * Libraries that send no name: kafkajs, aiokafka, kafka-python 2.0, kafka-go, sarama before 1.46, and the fetch
 * connections of `@platformatic/kafka`.
 */
const UNNAMED: Library = { marker: 'commit', codecs: 'gzip' };
const UNKNOWN: Library = { marker: null, codecs: 'gzip' };

/** From this Fetch version on, unnamed libraries hide markers from the application. kafka-go's Reader is below it. */
const UNNAMED_HIDES_FROM = 11;

/** `software` is undefined if the connection has sent no library name. */
export function libraryOf(software: string | undefined): Library {
  return software === undefined ? UNNAMED : (LIBRARIES.find((row) => row.software.test(software)) ?? UNKNOWN);
}

/** True if the library may compare its commit with the log's start before any Fetch, and then reset, as sarama does. */
export function mayCheckCommit(software: string | undefined): boolean {
  const { reportsLoss, trustsCommit } = libraryOf(software);
  return !reportsLoss && !trustsCommit;
}

/**
 * Returns the `marker` that this client can be sent, or null if the client may be kafka-go. kafka-go's Client is
 * recognised by the fetch session id −1. It hides a marker's offset too, so the application couldn't advance.
 */
export function markerFor({ software, version }: FetchCall, { sessionId }: FetchRequest): Marker | null {
  const mayBeKafkaGo = software === undefined && (version < UNNAMED_HIDES_FROM || sessionId < 0);
  return mayBeKafkaGo ? null : libraryOf(software).marker;
}

/**
 * True for kafka-go's Reader. It treats a partition without batches as a broken reply, unless the high watermark equals
 * its fetch offset. No other client may get that watermark, because to librdkafka it means end of partition.
 */
export function needsOwnWatermark({ software, version }: FetchCall, { partitions, bytesMax }: FetchRequest): boolean {
  const hasOneLimit = partitions.length === 1 && partitions[0]!.bytesMax === bytesMax;
  return software === undefined && (version === 5 || version === 10) && hasOneLimit;
}
