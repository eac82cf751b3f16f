/**
 * Drives Kafka's official client, which is the reference that Winnow is compared with. It runs in one Java process
 * (`test/integration/kafka/OfficialClient.java`) and takes one command at a time.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { spawnJavaProgram } from './java.js';
import { KAFKA_VERSION, kafkaJars } from './kafka-broker.js';

/** A benchmark runs this file from `dist/`, which has no Java. */
const TESTS = join(import.meta.dirname, import.meta.url.endsWith('.ts') ? '../..' : '../../../../test');
const PROGRAM = join(TESTS, 'integration/kafka/OfficialClient.java');

export interface KafkaPartition {
  readonly topic: string;
  /** 0 where it is missing. */
  readonly partition?: number;
}

export interface KafkaRecordToSend {
  readonly key?: string | null;
  readonly value?: string | null;
  readonly headers?: readonly (readonly [string, string | null])[];
  /** Milliseconds; now where it is missing. */
  readonly timestamp?: number;
}

export interface KafkaRecordRead {
  readonly offset: number;
  readonly timestamp: number;
  readonly key: string | null;
  readonly value: string | null;
  readonly headers: readonly (readonly [string, string | null])[];
}

export interface ProduceRequest extends KafkaPartition {
  readonly records: readonly KafkaRecordToSend[];
  /** Begins a transaction with this id, or goes on with it. */
  readonly transaction?: string;
  /** Of the producer, such as `{'compression.type': 'lz4', 'batch.size': 1000}`. */
  readonly config?: Readonly<Record<string, string | number>>;
}

export class KafkaClient {
  private readonly process: ChildProcess;
  private readonly replies: AsyncIterator<string>;
  private last: Promise<unknown> = Promise.resolve();

  private constructor(child: ChildProcess) {
    this.process = child;
    this.replies = createInterface({ input: child.stdout! })[Symbol.asyncIterator]();
  }

  /** `settings` hold for each of its clients, such as `security.protocol=SASL_PLAINTEXT`. */
  static start(address: string, settings: readonly string[] = []): KafkaClient {
    const child = spawnJavaProgram(kafkaJars(KAFKA_VERSION), PROGRAM, [address, ...settings]);
    child.stderr!.pipe(process.stderr, { end: false });
    return new KafkaClient(child);
  }

  /** Its result is the topic's id, which another topic of the same name doesn't get. */
  createTopic(topic: string, config: Readonly<Record<string, string | number>> = {}, partitions = 1): Promise<string> {
    return this.ask({ do: 'createTopic', topic, config, partitions });
  }

  async deleteTopic(topic: string): Promise<void> {
    await this.ask({ do: 'deleteTopic', topic });
  }

  /** `partitions` is the new total. The brokers hear of it a little later. */
  async grow(topic: string, partitions: number): Promise<void> {
    await this.ask({ do: 'grow', topic, partitions });
  }

  /** Deletes the records before an offset; its result is the new start of the log. */
  deleteRecords(partition: KafkaPartition & { readonly before: number }): Promise<number> {
    return this.ask({ do: 'deleteRecords', ...partition });
  }

  /** Its result is the records' offsets, once the broker has them all. */
  produce(request: ProduceRequest): Promise<readonly number[]> {
    return this.ask({ do: 'produce', ...request });
  }

  async endTransaction(transaction: string, end: 'commit' | 'abort'): Promise<void> {
    await this.ask({ do: 'endTransaction', transaction, commit: end === 'commit' });
  }

  /**
   * Reads from an offset, or the start of the log, to the `end`: the last stable offset or, with `committed: false`, the
   * high watermark.
   */
  read(
    request: KafkaPartition & { readonly committed?: boolean; readonly from?: number },
  ): Promise<{ readonly start: number; readonly end: number; readonly records: readonly KafkaRecordRead[] }> {
    return this.ask({ do: 'read', ...request });
  }

  /** The first offset whose record is as young as `time`, in milliseconds. */
  offsetForTime(request: KafkaPartition & { readonly time: number }): Promise<number | null> {
    return this.ask({ do: 'offsetForTime', ...request });
  }

  /** Returns a group's committed offsets by partition. The group must read only one topic. */
  committed(group: string): Promise<Record<number, number>> {
    return this.ask({ do: 'committed', group });
  }

  /** Sets the offset of a group that has no members. */
  async commit(request: KafkaPartition & { readonly group: string; readonly offset: number }): Promise<void> {
    await this.ask({ do: 'commit', ...request });
  }

  /** Returns, for each partition, how many records a share group is not done with, or -1 if that is unknown. */
  shareLags(group: string): Promise<number[]> {
    return this.ask({ do: 'shareLags', group });
  }

  async configureGroup(group: string, name: string, value: string): Promise<void> {
    await this.ask({ do: 'configureGroup', group, name, value });
  }

  /** The brokers hear of it a little later. */
  async configureTopic(topic: string, name: string, value: string): Promise<void> {
    await this.ask({ do: 'configureTopic', topic, name, value });
  }

  /** Gives every client id this quota. */
  async limitFetches(bytesPerSecond: number): Promise<void> {
    await this.ask({ do: 'limitFetches', bytesPerSecond });
  }

  /** Starts to move a partition's copies to these brokers. */
  async move(request: KafkaPartition & { readonly nodes: readonly number[] }): Promise<void> {
    await this.ask({ do: 'move', ...request });
  }

  /** Makes the first of a partition's brokers its leader, if that one is in sync. */
  async elect(partition: KafkaPartition): Promise<void> {
    await this.ask({ do: 'elect', ...partition });
  }

  /** Returns the node that leads each partition. */
  leaders(topic: string): Promise<number[]> {
    return this.ask({ do: 'leaders', topic });
  }

  /** Returns, for each partition, the nodes whose copies are in sync, in ascending order. */
  inSync(topic: string): Promise<number[][]> {
    return this.ask({ do: 'inSync', topic });
  }

  /** Lets a user log in by SCRAM-SHA-256 and SCRAM-SHA-512. */
  async createUser(name: string, password: string): Promise<void> {
    await this.ask({ do: 'createUser', name, password });
  }

  async stop(): Promise<void> {
    if (this.process.exitCode !== null) return;
    const exit = once(this.process, 'exit');
    this.process.stdin!.end();
    await exit;
  }

  /** Commands are answered in turn, so one waits for the one before it. */
  private ask<Result>(command: object): Promise<Result> {
    const answer = this.last.then(async () => {
      this.process.stdin!.write(`${JSON.stringify(command)}\n`);
      const { done, value: line } = await this.replies.next();
      if (done === true) throw new Error("Kafka's client ended");
      const { ok, error } = JSON.parse(line) as { ok: Result; error?: string };
      if (error !== undefined)
        throw new Error(`Kafka's client refuses ${JSON.stringify(command).slice(0, 200)}: ${error}`);
      return ok;
    });
    this.last = answer.catch(() => {});
    return answer;
  }
}
