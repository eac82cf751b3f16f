/** A real broker with a plain port and one for TLS, and topics of orders. Each part is made when a case first needs it. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { appendFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chooseTlsCurve } from '../../../test/support/tls-curve.js';
import { makeIdentity } from '../../../test/support/certificates.js';
import { freePorts } from '../../../test/support/free-ports.js';
import { outputOf } from '../../../test/support/installed.js';
import { KafkaClient } from '../../../test/support/kafka/kafka-broker-client.js';
import { startKafkaBroker } from '../../../test/support/kafka/kafka-broker.js';
import { missingForKafka } from '../../support/java-consumer.js';
import type { COMPRESSIONS } from '../../views/fan-out/producer.js';
import { inputOf, produceFile } from './kcat.js';

export type Compression = (typeof COMPRESSIONS)[number];
export type Transport = 'plain' | 'TLS';

/** One port of the broker. */
export interface Endpoint {
  readonly port: number;
  /** The arguments with which kcat connects. */
  readonly kcat: readonly string[];
  url(path?: string): string;
}

const ORDERS_PER_WRITE = 1000;

/** Says why the stage can't have a broker. Empty if it can. */
export function missingForBroker(): string {
  const probes = { kcat: '-V', ss: '-V', openssl: 'version' };
  const absent = Object.entries(probes).find(([program, flag]) => outputOf(program, flag) === undefined);
  return absent === undefined ? missingForKafka() : `${absent[0]} is not installed`;
}

export class Stage {
  readonly folder = mkdtempSync(join(tmpdir(), 'winnow-costs-'));
  readonly partitions: number;
  readonly #made = new Map<string, Promise<unknown>>();
  readonly #started: { stop(): Promise<void> }[] = [];
  #names = 0;

  constructor(partitions: number) {
    this.partitions = partitions;
    // An interrupted run would leave gigabytes behind.
    for (const signal of ['SIGINT', 'SIGTERM'])
      process.once(signal, () => void this.close().finally(() => process.kill(process.pid, signal)));
  }

  /** Calls `make` only the first time for each key. */
  once<Part>(key: string, make: () => Promise<Part>): Promise<Part> {
    if (!this.#made.has(key)) this.#made.set(key, make());
    return this.#made.get(key) as Promise<Part>;
  }

  newName(prefix: string): string {
    return `${prefix}-${this.#names++}`;
  }

  async endpoint(transport: Transport): Promise<Endpoint> {
    return (await this.#broker()).endpoints[transport];
  }

  async emptyTopic(): Promise<string> {
    const topic = this.newName('orders');
    await (await this.#broker()).admin.createTopic(topic, {}, this.partitions);
    return topic;
  }

  /** Returns the name of a topic with the first `records` orders. */
  topic(compression: Compression, records: number): Promise<string> {
    return this.once(`topic ${compression} ${records}`, async () => {
      const [topic, input] = await Promise.all([this.emptyTopic(), this.#input(records)]);
      await produceFile({ broker: (await this.endpoint('plain')).kcat, topic, compression }, input);
      // Otherwise the first rounds share the machine with writing to the disk.
      execFileSync('sync', ['--file-system', this.folder]);
      return topic;
    });
  }

  close(): Promise<void> {
    return this.once('close', async () => {
      for (const one of this.#started.toReversed()) await one.stop().catch(console.error);
      rmSync(this.folder, { recursive: true });
    });
  }

  #input(records: number): Promise<string> {
    const path = join(this.folder, `input-${records}`);
    return this.once(path, async () => {
      for (let from = 0; from < records; from += ORDERS_PER_WRITE)
        await appendFile(path, inputOf(from, Math.min(records, from + ORDERS_PER_WRITE)));
      return path;
    });
  }

  #broker(): Promise<{ admin: KafkaClient; endpoints: Record<Transport, Endpoint> }> {
    return this.once('broker', async () => {
      const missing = missingForBroker();
      if (missing !== '') throw new Error(missing);
      // The tests' broker has only Java's quick compiler, whose code doesn't use the processor's AES instructions.
      process.env['_JAVA_OPTIONS'] = `-XX:TieredStopAtLevel=4 ${process.env['_JAVA_OPTIONS'] ?? ''}`;
      chooseTlsCurve(this.folder);
      const { cert, both } = makeIdentity(this.folder, 'broker');
      const port = (await freePorts(1))[0]!;
      const broker = await startKafkaBroker({
        ports: { TLS: { port, protocol: 'SSL' } },
        settings: ['ssl.keystore.type=PEM', `ssl.keystore.location=${both}`, 'broker.session.timeout.ms=60000'],
      });
      const admin = KafkaClient.start(broker.address);
      this.#started.push(broker, admin);
      const plain: Endpoint = {
        port: Number(broker.address.split(':')[1]),
        kcat: ['-b', broker.address],
        url: (path = '') => `kafka://${broker.address}${path}`,
      };
      const secure: Endpoint = {
        port,
        kcat: ['-b', `localhost:${port}`, '-X', 'security.protocol=ssl', '-X', `ssl.ca.location=${cert}`],
        url: (path = '') => `kafkas://localhost:${port}${path}?ca=${cert}`,
      };
      return { admin, endpoints: { plain, TLS: secure } };
    });
  }
}
