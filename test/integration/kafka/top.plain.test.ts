/** `winnow kafka top`, with kafkajs consumers of a cheap and a costly view on a real broker. */
import { createHash, randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { join } from 'node:path';
import kafkajs from 'kafkajs';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { runHere } from '../../cli/run-here.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';

const PATIENT = { timeout: 60_000, interval: 50 };
const RECORDS = 500;
const broker = sharedBroker();
const kafkaAt = (address: string, clientId = 'app') => new kafkajs.Kafka({ brokers: [address], clientId, logLevel: 0 });
const key = (name: string, grants: string) =>
  `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`;

afterAll(() => stopServices().then(removeFolders));

it.each(['true', 'false'])('shows the costly view first, and a tenant only its own (fetch_once %s)', async (isOn) => {
  const id = randomUUID();
  const [base, cheap, costly] = [`orders-${id}`, `cheap-${id}`, `costly-${id}`];
  const { address, port, kafkaAddress } = await serviceWith({
    WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
    WINNOW_KAFKA_BROKER: broker.address,
    WINNOW_KAFKA_FETCH_ONCE: isOn,
    WINNOW_CATALOG_FILE: join(newFolder(), 'catalog.db'),
    WINNOW_AUTH_KEYS: [key('owner', 'owner:*/*'), key('tenant', `owner:kafka/${cheap}`)].join(),
  });
  const [owner, tenant] = [new Winnow({ address, token: 'owner' }), new Winnow({ address, token: 'tenant' })];
  const admin = kafkaAt(broker.address).admin();
  const producer = kafkaAt(broker.address).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  onTestFinished(async () => void (await Promise.all([admin.disconnect(), producer.disconnect()])));
  await Promise.all([admin.connect(), producer.connect()]);
  await admin.createTopics({ topics: [{ topic: base, numPartitions: 1 }], waitForLeaders: false });
  await vi.waitFor(() => admin.fetchTopicOffsets(base), PATIENT);
  const filters = { [cheap]: 'region == "eu"', [costly]: 'items.all(a, items.all(b, a + b >= 0))' };
  let received = 0;
  for (const [topic, filter_text] of Object.entries(filters)) {
    await owner.view(topic).create(base, { dialect: 'cel', filter_text });
    const consumer = kafkaAt(kafkaAddress!, topic).consumer({ groupId: topic, maxWaitTimeInMs: 100 });
    onTestFinished(() => consumer.disconnect());
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ eachBatch: async ({ batch }) => void (received += batch.messages.length) });
  }
  const value = JSON.stringify({ region: 'eu', items: Array.from({ length: 60 }, (_, at) => at) });
  for (let sent = 0; sent < RECORDS; sent += 100)
    await producer.send({ topic: base, messages: Array.from({ length: 100 }, () => ({ value })) });

  await vi.waitFor(() => expect(received).toBe(2 * RECORDS), PATIENT);
  const read = [costly, cheap].map((view) => ({ view, records_matched: RECORDS, connections: 1 }));
  await vi.waitFor(async () => expect((await owner.kafkaLoad()).views).toMatchObject(read), PATIENT);
  const { views, principals } = await owner.kafkaLoad();
  expect(views![0]!.worker_ms).toBeGreaterThan(2 * views![1]!.worker_ms);
  expect(principals![0]!.bytes_sent).toBeGreaterThan(views![0]!.bytes_sent + views![1]!.bytes_sent);

  expect(await tenant.kafkaLoad({ limit: 1 })).toEqual({
    replica: `${hostname()}:${port}`,
    window_ms: expect.any(Number),
    complete: true,
    omitted: 0,
    views: [expect.objectContaining({ view: cheap })],
  });
  await expect(tenant.kafkaLoad({ only: 'readers' })).rejects.toMatchObject({ code: 'forbidden' });
  for (const wrong of [{ limit: 0 }, { sort: 'size' as 'time' }])
    await expect(owner.kafkaLoad(wrong)).rejects.toMatchObject({ code: 'invalid_request' });

  vi.stubEnv('WINNOW_TOKEN', 'owner');
  onTestFinished(() => void vi.unstubAllEnvs());
  const { out } = await runHere(['kafka', 'top', '--limit', '1', '--address', address]);
  expect(out).toMatch(new RegExp(`^${costly} +127.0.0.1 +${costly} `, 'm'));
  expect(out).toContain('Raise --limit to see 2 more.');
});
