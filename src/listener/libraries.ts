/** What the listener knows of Kafka's client libraries: how each is recognised, and what it can be sent. */
import type { Marker } from '../kafka/client/fetched-batches.js';
import type { FetchCall } from './exchange.js';
import type { FetchRequest } from './fetch-messages.js';

export interface Library {
  /** The batch that moves it past rejected records. Null if its program might see that. */
  readonly marker: Marker | null;
  /** False if it needs a plug-in for all codecs but gzip. */
  readonly hasEveryCodec: boolean;
  /** True if it compares its commit with the log's start itself, and so sends no Fetch that is out of range. */
  readonly checksCommit: boolean;
}

/** By `client.software.name`. The first row that fits counts. */
const LIBRARIES: readonly (Library & { readonly software: RegExp })[] = [
  { software: /^apache-kafka-java$/, marker: 'commit', hasEveryCodec: true, checksCommit: false },
  // With this name, a program says that it has set `enable.auto.offset.store=false`, so no control record moves its
  // commits. The name also fits the next row, so a replica that doesn't know it stays on the safe side.
  { software: /^librdkafka-manual-store$/, marker: 'commit', hasEveryCodec: true, checksCommit: false },
  // When librdkafka closes, it discards the records in its queue, but can commit a control record behind them. Its
  // group would lose those matches. An empty batch moves its fetches, and never its commits or `position()`.
  //
  // A commit of the last match can't show that the queue is empty. A Fetch names no group, and behind a balancer the
  // commits that a replica sees may be those of another program with the same client id.
  { software: /rdkafka|^confluent-kafka-/, marker: 'empty', hasEveryCodec: true, checksCommit: false },
  // franz-go.
  { software: /^kgo$/, marker: 'commit', hasEveryCodec: true, checksCommit: false },
  { software: /^sarama$/, marker: 'commit', hasEveryCodec: true, checksCommit: true },
  { software: /^kafka-python$/, marker: 'commit', hasEveryCodec: false, checksCommit: false },
  { software: /^platformatic-kafka$/, marker: 'commit', hasEveryCodec: false, checksCommit: false },
];

/** kafkajs, aiokafka, kafka-python 2.0, kafka-go, sarama before 1.46, and the fetches of `@platformatic/kafka`. */
const UNNAMED: Library = { marker: 'commit', hasEveryCodec: false, checksCommit: false };
const UNKNOWN: Library = { marker: null, hasEveryCodec: false, checksCommit: false };

/** Unnamed clients hide markers from this version of Fetch on. kafka-go's Reader stays below it. */
const UNNAMED_HIDES_FROM = 11;

/** `software` is undefined if the connection has named none. */
export function libraryOf(software: string | undefined): Library {
  return software === undefined ? UNNAMED : (LIBRARIES.find((row) => row.software.test(software)) ?? UNKNOWN);
}

/** kafka-go's Client shows the session id −1. It hides a marker's offset too, so its program couldn't move on. */
export function markerFor({ software, version }: FetchCall, { sessionId }: FetchRequest): Marker | null {
  const mayBeKafkaGo = software === undefined && (version < UNNAMED_HIDES_FROM || sessionId < 0);
  return mayBeKafkaGo ? null : libraryOf(software).marker;
}

/**
 * True for kafka-go's Reader, which takes a partition without batches for a broken reply unless the high watermark is
 * its own offset. librdkafka takes exactly that for the end of the partition, so nobody else may be told so.
 */
export function needsOwnWatermark({ software, version }: FetchCall, { partitions, bytesMax }: FetchRequest): boolean {
  const hasOneLimit = partitions.length === 1 && partitions[0]!.bytesMax === bytesMax;
  return software === undefined && (version === 5 || version === 10) && hasOneLimit;
}
