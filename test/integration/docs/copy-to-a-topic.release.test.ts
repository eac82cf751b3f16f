/** Kafka Connect copies a view with the filter and the files of docs/guides/recipes.md. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Kafka, type KafkaMessage, logLevel, type Message } from 'kafkajs';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { blocksUnder } from '../../docs/pages.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { winnow } from '../../support/command.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { endingWithUs } from '../../support/installed.js';
import { JAVA_OPTIONS } from '../../support/kafka/java.js';
import { startKafkaBroker } from '../../support/kafka/kafka-broker.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { INSTALLS } from '../clients/installs.js';

const BLOCKS = blocksUnder('docs/guides/recipes.md', 'Copy matches to another topic');
const [BASE, VIEW, COPY, CHOSEN] = ['changes', 'safe-changes', 'copy.safe-changes', 'retries'];
const WAIT = { timeout: 150_000, interval: 200 };

const BINARY = Buffer.of(0, 0xff, 0x0a, 0xc3, 0x28);
const FIELDS = [
  { name: 'mode', type: 'string' },
  { name: 'raw', type: 'bytes' },
];
/** Avro with the schema id 1. */
const BINARY_VALUE = Buffer.concat([Buffer.of(0, 0, 0, 0, 1, 8), Buffer.from('safe'), Buffer.of(10), BINARY]);
const EARLIER = String(Date.now() - 3_600_000);

function record(key: Buffer | null, value: Buffer | null, headers: Message['headers'] = {}): Message {
  return { partition: 1, timestamp: EARLIER, key, value, headers };
}

const MATCHES = [
  record(BINARY, BINARY_VALUE),
  record(null, Buffer.from('{ "mode" : "safe",\n"n": 1.50 }'), { twice: [BINARY, Buffer.alloc(0)] }),
  record(BINARY, null, { trace: BINARY }),
];
const REJECTED = record(BINARY, Buffer.from('{"mode":"nominal"}'));
const ABORTED = record(null, Buffer.from('{"mode":"safe","is":"aborted"}'));
const LATER = record(Buffer.alloc(0), Buffer.from('{"mode":"safe","is":"later"}'));

afterAll(removeFolders);

/** Returns what stops it as Ctrl-C does. */
function startConnect(folder: string): () => Promise<void> {
  const jars = `${INSTALLS.mirror.download!.folder}/*`;
  const options = [...JAVA_OPTIONS, '-Dorg.slf4j.simpleLogger.defaultLogLevel=error', '-cp', jars];
  const program = ['org.apache.kafka.connect.cli.ConnectStandalone', 'worker.properties', 'copy.properties'];
  const child = spawn(...endingWithUs('KILL', 'java', [...options, ...program]), { cwd: folder, stdio: 'inherit' });
  const ended = once(child, 'exit');
  const stop = async (): Promise<void> => {
    child.kill('SIGTERM');
    await ended;
  };
  onTestFinished(stop);
  return stop;
}

/** Returns a list that grows with the topic. */
async function recordsOf(kafka: Kafka, topic: string): Promise<Message[]> {
  const records: Message[] = [];
  const add = (partition: number, { timestamp, key, value, headers = {} }: KafkaMessage): void =>
    void records.push({ partition, timestamp, key, value, headers });
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 200 });
  onTestFinished(() => consumer.disconnect());
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ partition, message }) => add(partition, message) });
  return records;
}

it('committed matches arrive once with their stored bytes, also in a chosen topic', { timeout: 480_000 }, async () => {
  const broker = await startKafkaBroker();
  onTestFinished(() => broker.stop());
  const kafka = new Kafka({ brokers: [broker.address], logLevel: logLevel.NOTHING, retry: { retries: 10 } });
  const [admin, producer, aborter] = [kafka.admin(), kafka.producer(), kafka.producer({ transactionalId: 'aborter' })];
  for (const client of [admin, producer, aborter]) {
    await client.connect();
    onTestFinished(() => client.disconnect());
  }
  const topics = [BASE, CHOSEN].map((topic) => ({ topic, numPartitions: 2 }));
  await admin.createTopics({ topics, waitForLeaders: false });
  await vi.waitUntil(async () => (await admin.listTopics()).includes(BASE), WAIT);
  const transaction = await aborter.transaction();
  await transaction.send({ topic: BASE, messages: [ABORTED] });
  await transaction.abort();
  await producer.send({ topic: BASE, messages: MATCHES.flatMap((match) => [REJECTED, match]) });

  const { catalog, remove } = await newCatalog();
  onTestFinished(() => stopServices().then(remove));
  const schemas = newFolder();
  writeUnder(schemas, '1.avsc', JSON.stringify({ type: 'record', name: 'Change', fields: FIELDS }));
  const env = {
    WINNOW_SCHEMAS_FOLDER: schemas,
    WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
    WINNOW_KAFKA_BROKER: broker.address,
  };
  const { address } = await serviceWith(env, { catalog });
  const texts = BLOCKS.map(({ text }) => text);
  const filter = /--where '(.*)'/.exec(texts.join(''))![1]!;
  const made = await winnow([
    'view',
    'create',
    VIEW,
    '--topic',
    BASE,
    '--where',
    filter,
    // The source topic has a tombstone, which only matters to a reader that keeps a table.
    '--as-table',
    'none',
    '--json',
    '--address',
    address,
  ]);
  expect(made).toMatchObject({ code: 0, error: '' });
  const proxy = (JSON.parse(made.out) as { address: string }).address;

  const [worker, copy, rename] = texts
    .filter((text) => /^[\w.]+=/.test(text))
    .map((text) => text.replace('localhost:9092', broker.address).replace('127.0.0.1:9192', proxy));
  const folder = newFolder();
  writeUnder(folder, 'worker.properties', worker!);
  writeUnder(folder, 'copy.properties', copy!);
  const stopConnect = startConnect(folder);
  await vi.waitUntil(async () => (await admin.listTopics()).includes(COPY), WAIT);
  const copied = await recordsOf(kafka, COPY);
  await vi.waitUntil(() => copied.length >= MATCHES.length, WAIT);
  await stopConnect();
  expect(copied).toEqual(MATCHES);

  await producer.send({ topic: BASE, messages: [REJECTED, LATER] });
  writeUnder(folder, 'copy.properties', copy! + rename!);
  startConnect(folder);
  const chosen = await recordsOf(kafka, CHOSEN);
  await vi.waitUntil(() => chosen.length > 0, WAIT);
  expect(chosen).toEqual([LATER]);
  const all = (await admin.listTopics()).filter((topic) => !topic.startsWith('__'));
  expect(all.toSorted()).toEqual([BASE, COPY, CHOSEN, VIEW]);
});
