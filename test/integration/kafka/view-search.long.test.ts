/** A search of a view by its name, on a real broker with a time index and compressed batches. */
import kafkajs from 'kafkajs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';

const { CompressionTypes, Kafka, Partitioners } = kafkajs;
const [BASE, VIEW] = ['searched-base', 'searched-view'];
const PLACE = { broker: 'kafka', source: { stream: 'kafka', topic: VIEW } };
const NUMBERS = [...Array(3000).keys()];
const START_MS = Date.now() - 60_000;

let winnow: Winnow;
let removeCatalog: () => Promise<void>;

beforeAll(async () => {
  const { address } = sharedBroker();
  const kafka = new Kafka({ brokers: [address], logLevel: 0, retry: { retries: 20 } });
  const admin = kafka.admin();
  await admin.createTopics({ topics: [{ topic: BASE, numPartitions: 3 }], waitForLeaders: false });
  await admin.disconnect();
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  const messages = NUMBERS.map((n) => ({
    key: `planted ${n}`,
    value: JSON.stringify({ n, card: 'planted' }),
    headers: { trace: 'planted' },
    timestamp: String(START_MS + n),
  }));
  for (let at = 0; at < messages.length; at += 500)
    await producer.send({ topic: BASE, messages: messages.slice(at, at + 500), compression: CompressionTypes.GZIP });
  await producer.disconnect();
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const service = await serviceWith({ WINNOW_KAFKA_LISTEN: '127.0.0.1:0', WINNOW_KAFKA_BROKER: address }, { catalog });
  winnow = new Winnow({ address: service.address });
  await winnow.view(VIEW).create(BASE, { ...cel`n % 7 == 0`, keep: ['n'] });
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
});

it.each(['oldest', 'newest'] as const)('gives the rewritten matches of a time range, %s first', async (order) => {
  const times = { since: new Date(START_MS + 400), until: new Date(START_MS + 2200) };
  const found = [];
  for await (const record of winnow.search({ ...PLACE, ...times, order, filter: cel`n % 2 == 0` })) found.push(record);
  const wanted = NUMBERS.filter((n) => n >= 400 && n < 2200 && n % 14 === 0).map((n) => `{"n":${n}}`);
  expect(found.map((one) => one.payload_json)).toEqual(order === 'newest' ? wanted.toReversed() : wanted);
});

it('has no field of the key or the headers that it hides', async () => {
  expect(await winnow.fields(PLACE)).toMatchObject({ examined: 429, fields: [{ path: 'n' }] });
});

it("is listed without its base's newest time", async () => {
  const listed = [];
  for (const topic of [BASE, VIEW]) for await (const entry of winnow.topics('kafka', { topic })) listed.push(entry);
  expect(listed.map((entry) => entry.newest_timestamp)).toEqual([(START_MS + 2999) * 1000, undefined]);
});
