/** What the listener knows of Kafka's client libraries: how each is recognised, and what it can be sent. */
import type { Marker } from '../../connectors/kafka/client/fetched-batches.js';
import type { FetchCall } from './exchange.js';
import type { FetchRequest } from './fetch-messages.js';

export interface Library {
  /** The batch that moves it past rejected records. Null if its program might see that. */
  readonly marker: Marker | null;
  /** The codecs that it surely has. Some need a plug-in for all but gzip. librdkafka can be built without gzip or zstd. */
  readonly codecs: 'all' | 'gzip' | 'lz4';
  /**
   * What it does if retention has passed its commit. Most get `OFFSET_OUT_OF_RANGE`, and then ask for an offset on the
   * same connection (`here`) or on another. One that `checks` compares its commit with the log's start before any Fetch.
   */
  readonly resets: 'here' | 'elsewhere' | 'checks' | 'unknown';
  /** True if it asks for the end before it asks for its commits, and not only if it has none. */
  readonly asksEndFirst?: true;
  /** True if it drops its metadata, and so rebalances its group, when its connection to a cluster's only broker closes. */
  readonly rebootstraps?: true;
}

/** By `client.software.name`. The first row that fits counts. */
const LIBRARIES: readonly (Library & { readonly software: RegExp })[] = [
  { software: /^apache-kafka-java$/, marker: 'commit', codecs: 'all', resets: 'here', rebootstraps: true },
  // With this name, a program says that it has set `enable.auto.offset.store=false`, so no control record moves its
  // commits. The name also fits the next row, so a replica that doesn't know it stays on the safe side.
  { software: /^librdkafka-manual-store$/, marker: 'commit', codecs: 'lz4', resets: 'here' },
  // When librdkafka closes, it discards the records in its queue, but can commit a control record behind them. Its
  // group would lose those matches. An empty batch moves its fetches, and never its commits or `position()`.
  //
  // A commit of the last match can't show that the queue is empty. A Fetch names no group, and behind a balancer the
  // commits that a replica sees may be those of another program with the same client id.
  //
  // Karafka and ClickHouse give librdkafka their own names.
  { software: /rdkafka|^confluent-kafka-|^karafka$|^ClickHouse$/, marker: 'empty', codecs: 'lz4', resets: 'here' },
  // franz-go.
  { software: /^kgo$/, marker: 'commit', codecs: 'all', resets: 'elsewhere' },
  { software: /^sarama$/, marker: 'commit', codecs: 'all', resets: 'checks' },
  { software: /^kafka-python$/, marker: 'commit', codecs: 'gzip', resets: 'here' },
  { software: /^platformatic-kafka$/, marker: 'commit', codecs: 'gzip', resets: 'unknown', asksEndFirst: true },
];

/** kafkajs, aiokafka, kafka-python 2.0, kafka-go, sarama before 1.46, and the fetches of `@platformatic/kafka`. */
const UNNAMED: Library = { marker: 'commit', codecs: 'gzip', resets: 'unknown' };
const UNKNOWN: Library = { marker: null, codecs: 'gzip', resets: 'unknown' };

/** What a member without a name has shown by the time of its assignment. */
export interface MemberSigns {
  readonly clientId: string;
  readonly hasAskedVersions: boolean;
  readonly usesKip848?: boolean;
  /** The rest is of the first protocol in its JoinGroup. */
  readonly assignor?: string;
  readonly hasNullUserData?: boolean;
  /** True if its subscription says version 1, but lacks the owned partitions. */
  readonly isCutShort?: boolean;
}

export type MemberHabits = Pick<Library, 'resets' | 'asksEndFirst'>;

const UNNAMED_MEMBERS: readonly (MemberHabits & { fits(signs: MemberSigns): boolean | undefined })[] = [
  // `@platformatic/kafka`. All others that speak KIP-848 name themselves.
  {
    resets: 'unknown',
    asksEndFirst: true,
    fits: (one) => one.usesKip848 || (one.isCutShort && one.assignor === 'roundrobin'),
  },
  // sarama before 1.46.
  { resets: 'checks', fits: (one) => one.clientId === 'sarama' || (!one.hasAskedVersions && one.hasNullUserData) },
  // kafka-go.
  { resets: 'checks', fits: (one) => one.isCutShort && one.hasNullUserData },
  // kafkajs, also within NestJS.
  { resets: 'elsewhere', fits: ({ assignor = '' }) => /^(?:RoundRobin|NestReplyPartition)Assigner$/.test(assignor) },
  { resets: 'here', fits: ({ clientId }) => /^(?:kafka-python|aiokafka)-\d/.test(clientId) },
];

/** Unnamed clients hide markers from this version of Fetch on. kafka-go's Reader stays below it. */
const UNNAMED_HIDES_FROM = 11;

/** `software` is undefined if the connection has named none. */
export function libraryOf(software: string | undefined): Library {
  return software === undefined ? UNNAMED : (LIBRARIES.find((row) => row.software.test(software)) ?? UNKNOWN);
}

export function habitsOf(software: string | undefined, signs: MemberSigns): MemberHabits {
  const recognised = software === undefined ? UNNAMED_MEMBERS.find(({ fits }) => fits(signs)) : undefined;
  return recognised ?? libraryOf(software);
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
