/**
 * What a test and a driver say to each other, as one JSON object per line. A driver is a process that runs any number
 * of consumers with one client library.
 */
import type { KafkaRecordRead } from '../kafka/kafka-broker-client.js';

type Times = Readonly<Record<'waitMs' | 'commitMs' | 'heartbeatMs' | 'sessionMs', number>>;

export interface ConsumerOptions extends Partial<Times> {
  readonly address: string;
  readonly topic: string;
  readonly clientId: string;
  readonly group?: string;
  /** Partitions to read without joining a group. Only Java and librdkafka can do that. */
  readonly assign?: readonly number[];
  /** `classic` by default. Java and librdkafka have `consumer`, Java has `share`, and Kafka Streams has `streams`. */
  readonly protocol?: 'classic' | 'consumer' | 'share' | 'streams';
  /**
   * Where a partition without a commit starts. `earliest` by default, and always for `@platformatic/kafka`. Java and
   * librdkafka have `error`. Java and Kafka Streams have `by_duration`, which goes back five seconds.
   */
  readonly start?: 'earliest' | 'latest' | 'error' | 'by_duration';
  /**
   * By default, a consumer is set up to commit its `position`, also past rejected records. With `records`, Java commits
   * the offset after each record, and librdkafka and kafkajs keep their own defaults. Go's libraries always do.
   */
  readonly commits?: 'position' | 'records';
  /**
   * A topic to which Java or Kafka Streams writes "GROUP PARTITION OFFSET" for each record, in a transaction that also
   * commits the offset.
   */
  readonly output?: string;
  /** Java's `connections.max.idle.ms`. */
  readonly idleMs?: number;
  readonly isolation?: 'read_committed' | 'read_uncommitted';
  readonly partitionBytesMax?: number;
  /** How often Node's libraries retry a request. The default outlasts a broker's restart. */
  readonly retries?: number;
  /** How often a consumer looks for new partitions. Five minutes by default, and fixed for `@platformatic/kafka`. */
  readonly metadataMs?: number;
  /** The library's name in ApiVersions. Only librdkafka lets a program choose it. */
  readonly software?: string;
  /** SASL, over TLS if `ca` has the path of a PEM file. */
  readonly login?: {
    readonly mechanism: 'PLAIN' | 'SCRAM-SHA-512';
    readonly username: string;
    readonly password: string;
    readonly ca?: string;
  };
}

/** The options with their defaults. */
export type Opening = ConsumerOptions &
  Required<
    Pick<
      ConsumerOptions,
      'protocol' | 'start' | 'commits' | 'isolation' | 'partitionBytesMax' | 'retries' | 'metadataMs'
    >
  > &
  Times;

export type Command =
  | ({ readonly do: 'open' } & Opening)
  | { readonly do: 'seek'; readonly partition: number; readonly offset: number }
  | { readonly do: 'close' };

export interface ConsumedRecord extends KafkaRecordRead {
  readonly partition: number;
}

export type Report =
  | { readonly record: ConsumedRecord }
  /** All partitions that the consumer has now. */
  | { readonly assigned: readonly number[] }
  /** An error that the library showed to its application. */
  | { readonly error: string }
  /** Something that the library did without telling its application, such as a retry. It only explains failures. */
  | { readonly note: string }
  | { readonly closed: true };

/** Every line names its consumer. */
export type Line<Content> = Content & { readonly id: number };

/** A consumer inside the driver for Node's libraries. */
export interface NodeConsumer {
  seek(partition: number, offset: number): Promise<void> | void;
  close(): Promise<void>;
}
