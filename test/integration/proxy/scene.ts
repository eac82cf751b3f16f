/**
 * Real brokers, `winnow serve` in front of them, and a driver for each client library. What consumers should receive
 * comes from Kafka's own client, which reads straight from the broker, and from `isWanted`.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { type ServiceProcess, startService } from '../../support/service-process.js';
import { cel, type FilterDefinition, Winnow } from '../../../src/client/client.js';
import { type Consumer, Driver, type Library } from '../../support/consumers/driver.js';
import type { ConsumedRecord, ConsumerOptions } from '../../support/consumers/protocol.js';
import { stat } from '../../support/http-service.js';
import { FETCH_MODE, fetchesOnce } from '../../support/kafka/fetch-mode.js';
import { KafkaClient, type KafkaRecordToSend, type ProduceRequest } from '../../support/kafka/kafka-broker-client.js';
import { freePorts } from '../../support/free-ports.js';
import {
  GROUP_SETTINGS,
  type KafkaBroker,
  type KafkaBrokerOptions,
  startKafkaBroker,
} from '../../support/kafka/kafka-broker.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';

export const FILTER = cel`level == "alarm"`;

export function isWanted({ value }: ConsumedRecord): boolean {
  return value !== null && JSON.parse(value).level === 'alarm';
}

/** Waits until `check` stops throwing. */
export function eventually<Result>(check: () => Result | Promise<Result>): Promise<Result> {
  return vi.waitFor(check, { timeout: 90_000, interval: 200 });
}

export interface Topic {
  readonly name: string;
  readonly partitions: readonly number[];
}

export interface Log {
  /** By partition, then by offset. */
  readonly records: readonly ConsumedRecord[];
  readonly ends: Readonly<Record<number, number>>;
}

export type Reading = Omit<ConsumerOptions, 'address' | 'topic' | 'clientId'> & { readonly clientId?: string };

const LOG_LINES_SHOWN = 20;

export interface SceneOptions extends Omit<KafkaBrokerOptions, 'joins'> {
  /** 1 by default, and at most 3. */
  readonly brokers?: number;
}

export class Scene {
  /** By node id, from 1 on. */
  readonly brokers: KafkaBroker[];
  readonly official: KafkaClient;
  readonly folder = mkdtempSync(join(tmpdir(), 'winnow-proxy-'));
  /** The proxy's own port, and those for nodes 1 to 3. */
  readonly ports: readonly number[];
  readonly #options: KafkaBrokerOptions;
  readonly #drivers = new Map<Library, Driver>();
  readonly #consumers: Consumer[] = [];
  #service: ServiceProcess | undefined;
  /** Scenes on a shared broker run in different processes, so their names differ. */
  #names = process.pid * 1000;
  #written = 0;

  private constructor(broker: KafkaBroker, ports: readonly number[], options: KafkaBrokerOptions) {
    this.brokers = [broker];
    this.official = KafkaClient.start(broker.address);
    this.ports = ports;
    this.#options = options;
  }

  /** Starts all but the proxy. */
  static async start({ brokers = 1, settings = [], ...rest }: SceneOptions): Promise<Scene> {
    const options = { ...rest, settings: [...GROUP_SETTINGS, ...settings] };
    return Scene.on(await startKafkaBroker(options), options, brokers);
  }

  /** Like `start`, on a broker that runs already. `options` are those that it was started with. */
  static async on(broker: KafkaBroker, options: KafkaBrokerOptions = {}, brokers = 1): Promise<Scene> {
    const scene = new Scene(broker, await freePorts(4), options);
    await scene.addBrokers(brokers - 1);
    // The first question about a group starts the coordinator. kafkajs would report its loading as a crash.
    await scene.official.committed('nobody');
    return scene;
  }

  async addBrokers(count: number): Promise<void> {
    const nodes = Array.from({ length: count }, (_, index) => this.brokers.length + 1 + index);
    const starts = nodes.map((node) => startKafkaBroker({ ...this.#options, joins: { first: this.broker, node } }));
    this.brokers.push(...(await Promise.all(starts)));
  }

  /** Node 1, which is also the controller. */
  get broker(): KafkaBroker {
    return this.brokers[0]!;
  }

  get address(): string {
    return `127.0.0.1:${this.ports[0]}`;
  }

  get httpAddress(): string {
    return this.#service!.address;
  }

  get winnow(): Winnow {
    return new Winnow({ address: this.#service!.address });
  }

  /** Starts the proxy on the same ports and catalog as before. One that still runs is killed first. */
  async listen(settings: Record<string, string> = {}, main?: string): Promise<void> {
    await this.killProxy();
    this.#service = await this.serve(settings, main);
  }

  /** Starts a service that the caller must stop. `main` may be the command of an earlier release. */
  serve(settings: Record<string, string>, main = 'dist/src/cli/main.js'): Promise<ServiceProcess> {
    const own = {
      WINNOW_CATALOG_FILE: join(this.folder, 'catalog.db'),
      WINNOW_KAFKA_LISTEN: this.address,
      WINNOW_KAFKA_BROKER: this.broker.address,
      WINNOW_KAFKA_SETTLE_TIME: '1s',
      WINNOW_KAFKA_PORTS: [1, 2, 3].map((node) => `${node}=${this.ports[node]}`).join(),
    };
    return startService({ ...TEST_SETTINGS, ...FETCH_MODE, WINNOW_POOL_WORKERS: '2', ...own, ...settings }, [], main);
  }

  /** Makes a certificate for the proxy. Returns its file, and the settings that use it. */
  certificate(): { ca: string; settings: Record<string, string> } {
    const [cert, key] = [join(this.folder, 'cert.pem'), join(this.folder, 'key.pem')];
    const request = 'req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=winnow -addext subjectAltName=IP:127.0.0.1';
    execFileSync('openssl', [...request.split(' '), '-out', cert, '-keyout', key], { stdio: 'pipe' });
    return { ca: cert, settings: { WINNOW_KAFKA_TLS_CERT: cert, WINNOW_KAFKA_TLS_KEY: key } };
  }

  async killProxy(): Promise<void> {
    const service = this.#service;
    if (service === undefined) return;
    this.#service = undefined;
    process.kill(service.pid, 'SIGKILL');
    await expect(service.stop()).rejects.toThrow('SIGKILL');
  }

  async topic(partitions = 1, config: Record<string, string | number> = {}): Promise<Topic> {
    const name = `topic-${++this.#names}`;
    await this.official.createTopic(name, config, partitions);
    const topic = { name, partitions: Array.from({ length: partitions }, (_, partition) => partition) };
    // A partition that isn't ready refuses a producer's first batches, and may then take later ones out of turn.
    await this.log(topic);
    return topic;
  }

  /** Creates a group in the catalog and returns its name. `overrule` names the mistakes that the test means to make. */
  async group(
    topic: Topic,
    label: string,
    filter: FilterDefinition = FILTER,
    overrule: string[] = [],
  ): Promise<string> {
    const name = `${label}-${++this.#names}`;
    await this.winnow.stream('kafka').topic(topic.name).consumerGroup(name).create({ filter, overrule });
    return name;
  }

  /** Creates a view of a topic. Consumers open the result as they would a topic. */
  async view(base: Topic, filter: FilterDefinition = FILTER): Promise<Topic> {
    const name = `view-${++this.#names}`;
    await this.winnow.view(name).create(base.name, filter);
    return { name, partitions: base.partitions };
  }

  async shareGroup(topic: Topic, isolation = 'read_uncommitted'): Promise<string> {
    const group = await this.group(topic, 'share');
    await this.official.configureGroup(group, 'share.auto.offset.reset', 'earliest');
    await this.official.configureGroup(group, 'share.isolation.level', isolation);
    return group;
  }

  /** Returns one record for each character: `x` is wanted and `.` is not. Timestamps go up and down. */
  records(pattern: string): KafkaRecordToSend[] {
    return pattern.split('').map((mark) => {
      const n = this.#written++;
      return {
        key: n % 5 === 0 ? null : `key-${n}`,
        value: JSON.stringify({ n, level: mark === 'x' ? 'alarm' : 'info', text: 'é'.repeat(n % 70) }),
        headers: (
          [
            ['trace', `t${n}`],
            ['empty', null],
          ] as const
        ).slice(0, n % 3),
        timestamp: 1_700_000_000_000 + ((n * 7919) % 100_000),
      };
    });
  }

  /** Appends records to each partition, in batches of about 15. */
  async write(
    topic: Topic,
    pattern: string,
    options: Pick<ProduceRequest, 'config' | 'transaction'> = {},
  ): Promise<void> {
    const config = { 'batch.size': 2000, 'linger.ms': 1000, ...options.config };
    for (const partition of topic.partitions) {
      await this.official.produce({ ...options, topic: topic.name, partition, records: this.records(pattern), config });
    }
  }

  async log(topic: Topic, committed = false): Promise<Log> {
    const records: ConsumedRecord[] = [];
    const ends: Record<number, number> = {};
    for (const partition of topic.partitions) {
      const read = await this.official.read({ topic: topic.name, partition, committed });
      records.push(...read.records.map((record) => ({ ...record, partition })));
      ends[partition] = read.end;
    }
    return { records, ends };
  }

  /** The consumers of a group share a client id, as copies of one program do. */
  open(library: Library, topic: Topic, reading: Reading): Consumer {
    const options = { address: this.address, topic: topic.name, clientId: `program-${reading.group}`, ...reading };
    if (!this.#drivers.has(library)) this.#drivers.set(library, new Driver(library, this.#options.version));
    const consumer = this.#drivers.get(library)!.open(options);
    this.#consumers.push(consumer);
    return consumer;
  }

  /** Says what the consumers and the proxy have done, for the message of a failure. */
  storyOf(consumers: readonly Consumer[]): string {
    const lines = this.#service?.log().split('\n') ?? [];
    // The audit trail would crowd out the warnings.
    const log = lines.filter((line) => !line.includes('"msg":"read"')).slice(-LOG_LINES_SHOWN);
    return [...consumers.map((consumer) => consumer.describe()), "The proxy's log ends with:", ...log].join('\n');
  }

  /** Waits until the consumers have received exactly `records`. A failure says what they and the proxy have done. */
  async expectReceived(consumers: readonly Consumer[], records: readonly ConsumedRecord[]): Promise<void> {
    const errors = (): string[] => consumers.flatMap((consumer) => consumer.errors);
    const story = (): string => this.storyOf(consumers);
    await eventually(() => {
      if (errors().length === 0) expect(receivedBy(consumers).length, story()).toBeGreaterThanOrEqual(records.length);
    });
    expect(errors(), story()).toEqual([]);
    expect(receivedBy(consumers), story()).toEqual(records);
  }

  /** Waits until the group has committed the end of the log, and its consumers have received exactly `wanted`. */
  async expectRead(group: string, consumers: readonly Consumer[], log: Log, wanted = isWanted): Promise<void> {
    await this.expectReceived(consumers, log.records.filter(wanted));
    await this.expectCommitted(group, log.ends);
    expect(receivedBy(consumers)).toEqual(log.records.filter(wanted));
  }

  async expectCommitted(group: string, ends: Log['ends']): Promise<void> {
    await eventually(async () => expect(await this.official.committed(group), `commits of ${group}`).toEqual(ends));
  }

  /** For a replica that has served mostly views: checks that their bases came over the connections that the mode says. */
  async expectFetchMode(address = this.httpAddress): Promise<void> {
    const port = Number(new URL(address).port);
    const bytesOf = (login: string): Promise<number> => stat({ port }, 'winnow_kafka_bytes_fetched_total', { login });
    const [own, client] = [await bytesOf('own'), await bytesOf('client')];
    if (fetchesOnce) expect(own, "the bytes for Winnow's login").toBeGreaterThan(client);
    else expect([own, client > 0]).toEqual([0, true]);
  }

  async expectAcknowledged(shareGroup: string, { partitions }: Topic): Promise<void> {
    await eventually(async () => expect(await this.official.shareLags(shareGroup)).toEqual(partitions.map(() => 0)));
  }

  async closeConsumers(): Promise<void> {
    await Promise.all(this.#consumers.splice(0).map((consumer) => consumer.close()));
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#drivers.values(), this.official].map((program) => program.stop()));
    await Promise.all([this.#service?.stop(), ...this.brokers.map((broker) => broker.stop())]);
    rmSync(this.folder, { recursive: true });
  }
}

/** Sorts by partition. A single consumer's records keep their order within it, so a wrong order shows. */
export function receivedBy(consumers: readonly Consumer[]): ConsumedRecord[] {
  const records = consumers.flatMap((consumer) => consumer.records);
  return records.sort((a, b) => a.partition - b.partition || (consumers.length > 1 ? a.offset - b.offset : 0));
}
