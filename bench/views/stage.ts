/** A real broker, the built service with its Kafka proxy, and Kafka's Java consumer, each in its own process. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type * as Client from '../../src/client/winnow.js';
import { freePorts } from '../../test/support/free-ports.js';
import { startKafkaBroker } from '../../test/support/kafka/kafka-broker.js';
import { orbitDataset } from '../../test/support/datasets/orbit.js';
import { writeSegmentFile } from '../../test/support/datasets/write.js';
import { JavaConsumer } from '../support/java-consumer.js';
import { PATIENT_SETTINGS, type ServiceProcess, startService } from '../../test/support/service-process.js';

/** About 15 kB, which fills a producer's default `batch.size`. */
export const BATCH_RECORDS = 25;

export interface Stage {
  /** `HOST:PORT` of each. */
  readonly broker: string;
  readonly proxy: string;
  /** Writes the change records to a new topic of one partition. */
  fill(topic: string, codec: string): Promise<void>;
  /** Creates a view with that filter, and returns the filter's text. */
  view(topic: string, name: string, percent: number): Promise<string>;
  /** Reads a topic from start to end. With `percent`, the consumer itself selects that share. */
  consume(address: string, topic: string, group: string, percent?: number): Promise<Consumed>;
}

export interface Consumed {
  /** Of the offsets that the consumer kept. */
  readonly checksum: number;
  readonly cpuNs: number;
  /** What arrived, kept or not. */
  readonly records: number;
  readonly bytes: number;
  readonly committedOffset: number;
}

/** `source.slot` is spread evenly from 0 to 9,999. */
const slotBelow = (percent: number): number => Math.round(percent * 100);

const filterOf = (percent: number) => ({ dialect: 'cel', filter: `source.slot < ${slotBelow(percent)}` }) as const;

export interface RunningProxy {
  readonly service: ServiceProcess;
  readonly address: string;
  /** That of `address`, and the one that stands for the broker. */
  readonly ports: readonly number[];
  readonly winnow: Client.Winnow;
}

export interface ProxyOptions {
  /** The folder of another build. */
  readonly dist?: string | undefined;
  /** As environment variables. */
  readonly settings?: Readonly<Record<string, string>>;
  readonly nodeArguments?: readonly string[];
}

/** Starts a service whose proxy stands before `broker`. `catalog` is a file. */
export async function startProxy(broker: string, catalog: string, options: ProxyOptions): Promise<RunningProxy> {
  const { dist = fileURLToPath(new URL('../..', import.meta.url)), nodeArguments } = options;
  const ports = await freePorts(2);
  const address = `127.0.0.1:${ports[0]}`;
  const settings = {
    WINNOW_CATALOG_FILE: catalog,
    WINNOW_KAFKA_LISTEN: address,
    WINNOW_KAFKA_BROKER: broker,
    WINNOW_KAFKA_PORTS: `1=${ports[1]}`,
    ...options.settings,
  };
  // A service may not understand a newer client.
  const client: typeof Client = await import(pathToFileURL(join(dist, 'src/client/winnow.js')).href);
  const service = await startService(settings, nodeArguments, join(dist, 'src/cli/main.js'));
  // A thousand views may all get the same warning.
  const reasons = new Set<string>();
  const onWarning = ({ reason, hint }: { reason: string; hint: string }): void => {
    if (!reasons.has(reason)) console.warn(`${reason}: ${hint}`);
    reasons.add(reason);
  };
  return { service, address, ports, winnow: new client.Winnow({ address: service.address, onWarning }) };
}

export async function onStage<Result>(records: number, work: (stage: Stage) => Promise<Result>): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-proxy-'));
  const started: { stop(): Promise<void> }[] = [];
  try {
    const broker = await startKafkaBroker({ settings: ['auto.create.topics.enable=true'] });
    const consumer = new JavaConsumer(broker.address);
    started.push(consumer, broker);
    const lines = join(folder, 'records.ndjson');
    writeSegmentFile(orbitDataset(), 'ndjson', records, lines);
    const catalog = join(folder, 'catalog.db');
    const {
      service,
      address: proxy,
      winnow,
    } = await startProxy(broker.address, catalog, { settings: PATIENT_SETTINGS });
    started.push(service);
    return await work({
      broker: broker.address,
      proxy,
      async fill(topic, codec) {
        await consumer.ask(`fill ${topic} ${codec} ${lines} ${BATCH_RECORDS}`);
      },
      async view(topic, name, percent) {
        const filter = filterOf(percent);
        await winnow.view(name).create(topic, { ...filter, as_table: 'none' });
        return filter.filter;
      },
      async consume(address, topic, group, percent) {
        const slot = percent === undefined ? 'all' : slotBelow(percent);
        return consumedOf(await consumer.ask(`consume ${address} ${topic} ${group} ${slot}`));
      },
    });
  } finally {
    await Promise.all(started.map((one) => one.stop())).finally(() => rmSync(folder, { recursive: true }));
  }
}

function consumedOf(line: string): Consumed {
  const [checksum = NaN, cpuNs = NaN, records = NaN, bytes = NaN, committedOffset = NaN] = line.split(' ').map(Number);
  return { checksum, cpuNs, records, bytes, committedOffset };
}
