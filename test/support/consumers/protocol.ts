/**
 * What a test and a driver say to each other, as one JSON object per line. A driver is a process that runs any number
 * of consumers with one client library. They start at the earliest offset and commit automatically.
 */
import type { KafkaRecordRead } from '../kafka/kafka-broker-client.js';

export interface ConsumerOptions {
  readonly address: string;
  readonly topic: string;
  readonly clientId: string;
  readonly group?: string;
  /** Partitions to read without a group. Only Java and librdkafka can do that. */
  readonly assign?: readonly number[];
  /** `classic` by default. The drivers for Java and librdkafka have `consumer`, and the one for Java has `share`. */
  readonly protocol?: 'classic' | 'consumer' | 'share';
  readonly isolation?: 'read_committed' | 'read_uncommitted';
  readonly partitionBytesMax?: number;
  /** How often Node's libraries retry a request. The default outlasts a broker's restart. */
  readonly retries?: number;
  /** How often a consumer looks for new partitions. Five minutes by default, and fixed for `@platformatic/kafka`. */
  readonly metadataMs?: number;
  /** The library's name in ApiVersions. Only librdkafka lets a program choose it. */
  readonly software?: string;
  /** SASL over TLS. `ca` is the path of a PEM file. */
  readonly login?: {
    readonly mechanism: 'PLAIN' | 'SCRAM-SHA-512';
    readonly username: string;
    readonly password: string;
    readonly ca: string;
  };
}

/** The options with their defaults, and the times that all drivers share. */
export type Opening = ConsumerOptions &
  Required<Pick<ConsumerOptions, 'protocol' | 'isolation' | 'partitionBytesMax' | 'retries' | 'metadataMs'>> &
  Readonly<Record<'waitMs' | 'commitMs' | 'heartbeatMs' | 'sessionMs', number>>;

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
