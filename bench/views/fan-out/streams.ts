/**
 * Drives `Router.java`, which fills a derived topic for each reader. Each run has its own topics and application id.
 * The process outlives the runs, so that its code stays compiled.
 */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { INSTALLS } from '../../../test/integration/clients/installs.js';
import { JavaConsumer } from '../../support/java-consumer.js';
import { TOPIC } from '../../../test/support/kafka/guarded-broker.js';
import type { ReadPlan } from './readers.js';

export class Streams {
  readonly #java: JavaConsumer;
  readonly #dataFolder: string;
  readonly #compression: string;
  #runs = 0;

  /** `dataFolder` is the broker's. */
  constructor(address: string, dataFolder: string, compression: string) {
    const jars = INSTALLS.streams.download!.folder;
    if (!existsSync(jars)) throw new Error('--streams needs the jars of Kafka Streams. Run npm run test:setup.');
    this.#java = new JavaConsumer(address, 'views/fan-out/Router.java', jars);
    this.#dataFolder = dataFolder;
    this.#compression = compression;
  }

  get pid(): number {
    return this.#java.pid;
  }

  /** Starts a run, which waits at the plan's first record until `go`. Returns the plan for the derived topics' readers. */
  async prepare(plan: ReadPlan, lingerMs: number): Promise<ReadPlan> {
    this.#runs += 1;
    const { partitions, fromOffset, ca } = plan;
    const routes = plan.wishes.map(({ name }) => {
      const [, fromSlot, toSlot] = name.split('-').map(Number);
      return { topic: this.#topicPrefix + name, fromSlot, toSlot };
    });
    const settings = {
      'application.id': `router-${this.#runs}`,
      'bootstrap.servers': plan.addressOf(0),
      'consumer.isolation.level': 'read_committed',
      'producer.compression.type': this.#compression,
      'producer.linger.ms': lingerMs,
      ...(ca && { 'security.protocol': 'SSL', 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': ca }),
    };
    await this.#java.ask(JSON.stringify({ base: TOPIC, partitions, fromOffset, routes, settings }));
    return { ...plan, topicPrefix: this.#topicPrefix, fromOffset: 0 };
  }

  async go(): Promise<void> {
    await this.#java.ask('go');
  }

  async endRun(): Promise<void> {
    await this.#java.ask('stop');
  }

  /** The size of this run's derived topics on the broker's disk, without their indexes. */
  storedBytes(): number {
    const folders = readdirSync(this.#dataFolder).filter((name) => name.startsWith(this.#topicPrefix));
    return folders
      .map((name) => join(this.#dataFolder, name))
      .flatMap((folder) => readdirSync(folder).map((file) => join(folder, file)))
      .filter((path) => path.endsWith('.log'))
      .reduce((sum, path) => sum + statSync(path).size, 0);
  }

  stop(): Promise<void> {
    return this.#java.stop();
  }

  get #topicPrefix(): string {
    return `derived-${this.#runs}-`;
  }
}
